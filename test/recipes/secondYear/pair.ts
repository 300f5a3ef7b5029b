/** A pair that `tandem setup` has made, a client that writes to it all the time, and a reader who types "The second year". */
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { expect } from 'vitest'
import { openPage, type Page, type Printed } from '../../docs/page.ts'
import { adapt } from '../../docs/terminal.ts'
import { until } from '../../hosts/shell.ts'
import type { GuestName } from '../../lab/lab.ts'
import { oldRows, type Product } from '../lived/products.ts'
import type { Site } from '../lived/site.ts'
import { patienceMs, report, seconds } from '../site.ts'

const address = '10.77.0.100'

const hostOf = (name: string) => ({ alpha: 'n1', beta: 'n2' })[name] as GuestName

/** Nobody sits at a terminal, so the commands get the answers of one who agrees. */
const agreeing = (command: string): string =>
  command
    .replace(/\bapt (?=\w)/g, 'DEBIAN_FRONTEND=noninteractive apt -y -o Dpkg::Options::=--force-confold ')
    .replace(/^tandem (push|add|node replace).*/, '$& --yes')
    .replace(/\bssh (?=\w+ true$)/, 'ssh -o StrictHostKeyChecking=accept-new ')

/** For "the same on the other node". */
export const swapped = (text: string): string =>
  text.replace(/\b(alpha|beta)\b/g, name => (name === 'alpha' ? 'beta' : 'alpha'))

/** What the client has noticed. */
interface Noticed {
  readonly failed: number
  /** The longest time between two confirmed writes. */
  readonly pauseMs: number
}

function startClient(site: Site, product: Product) {
  const confirmed: number[] = []
  let [failed, pauseMs, lastMs, isOn] = [0, 0, performance.now(), true]
  const writing = (async () => {
    for (let id = 1e6; isOn; id++) {
      const sentMs = performance.now()
      const write = product.write({ address, port: product.port, id, hasTls: false, key: '' })
      // A slow login is no outage. The pause shows it.
      const [file, ...words] = site.outside(
        write.map(word => word.replace(/(connect.timeout)=2/, `$1=${site.isSlow ? 15 : 5}`)),
      )
      if ((await execa(file!, words, { reject: false, timeout: 20_000 })).failed) failed++
      else {
        confirmed.push(id)
        pauseMs = Math.max(pauseMs, performance.now() - lastMs)
        lastMs = performance.now()
      }
      // A login takes a virtual machine much of its only processor.
      await sleep(site.isSlow ? Math.min(3_000, 300 + 4 * (performance.now() - sentMs)) : 200)
    }
  })()
  return {
    confirmed,
    /** Waits for more confirmed writes, and returns what has happened since the last call. */
    async noticed(during: string): Promise<Noticed> {
      const wanted = confirmed.length + 3
      await until(`confirmed writes after ${during}`, patienceMs, () => confirmed.length >= wanted)
      const noticed = { failed, pauseMs }
      report(`${during}: ${failed} writes have failed, and the longest pause was ${seconds(pauseMs)}`)
      failed = pauseMs = 0
      return noticed
    },
    stop() {
      isOn = false
      return writing
    },
  }
}

export type Pair = Awaited<ReturnType<typeof makePair>>

interface Making {
  /** Of `tandem setup`. */
  readonly options: string
  /** A script for alpha, with the functions of the product, before the setup. */
  readonly before?: string
  /** What happens in place of the command `reboot`. */
  reboot?(host: GuestName): Promise<void>
}

export async function makePair(site: Site, product: Product, { options, before = '', reboot }: Making) {
  const sh = (host: GuestName, script: string) =>
    site.sh(host, `set -e; export DEBIAN_FRONTEND=noninteractive; ${product.functions}\n${script}`)

  async function type(host: GuestName, line: string): Promise<Printed> {
    let output = ''
    const code = await site.type(host, line, text => {
      output += text
    })
    return { code: code ?? null, output }
  }

  async function must(host: GuestName, line: string): Promise<string> {
    const { code, output } = await type(host, line)
    expect(code, `${line}\n${output}`).toBe(0)
    return output
  }

  async function typeOn(name: string, command: string): Promise<Printed> {
    report(`${name}# ${command}`)
    const printed = await type(hostOf(name), agreeing(command).replace(/\breboot$/, 'sync'))
    if (process.env['TANDEM_SHOW']) report(printed.output.split('\n').slice(-60).join('\n'))
    if (printed.code === 0 && /\breboot$/.test(command)) await reboot!(hostOf(name))
    return printed
  }

  await sh('n1', `${before}\nstart\n${product.fill}\ndpkg --install ${site.deb}`)
  await must('n1', `tandem setup beta --address ${address} --yes ${options}`)
  const client = startClient(site, product)

  const isPromised = async (host: GuestName, active: string): Promise<boolean> => {
    const { output } = await type(host, 'tandem status --json')
    const [group] = output.startsWith('{') ? JSON.parse(output).groups : []
    const isAble = options.includes('--person-decides') ? group?.state === 'running' : group?.takeover?.promised
    return group?.on[0] === active && isAble === true
  }

  return {
    site,
    sh,
    type,
    must,
    noticed: client.noticed,
    /** Types all commands of a section, in their order. `before` is called with each one. */
    async play(
      section: string,
      edit = (text: string) => text,
      before = async (_command: string): Promise<unknown> => undefined,
    ) {
      const page: Page = openPage(
        'docs/tasks/second-year.md',
        async (name, command) => {
          await before(command)
          return typeOn(name, command)
        },
        { sections: [section], adapt: text => edit(adapt(text)) },
      )
      await page.playAll()
    },
    /** Both nodes say that the group runs on this one, and that the other one would take over. */
    untilAble: (active: string) =>
      until(
        `the promise of a take-over from ${active}`,
        patienceMs,
        async () => (await isPromised('n1', active)) && isPromised('n2', active),
        site.isSlow ? 5_000 : 1_000,
      ),
    async expectAllWrites(host: GuestName) {
      const wanted = [...Array.from({ length: oldRows }, (_, at) => at + 1), ...client.confirmed]
      const stored = new Set((await sh(host, product.read)).split('\n').map(Number))
      expect(
        wanted.filter(id => !stored.has(id)),
        'confirmed writes that are lost',
      ).toEqual([])
      report(`${wanted.length - oldRows} writes were confirmed, and none is lost`)
    },
    stopClient: client.stop,
  }
}
