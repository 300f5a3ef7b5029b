import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { openPage } from '../docs/page.ts'
import { adapt } from '../docs/terminal.ts'
import { until } from '../hosts/shell.ts'
import { report } from '../recipes/site.ts'
import type { Host, Hosts } from './host.ts'
import { address, type Service } from './service.ts'

const patienceMs = 120_000

export type Cluster = Awaited<ReturnType<typeof openCluster>>

/** A client on gamma, with a ledger of the words that the service has confirmed. */
function clientOf({ gamma }: Hosts, service: Service, usual: string) {
  const stored: string[] = []
  let count = 0

  async function write(server = usual) {
    const word = `word${count++}`
    await gamma.run(`server=${server} word=${word}\n${service.write}`)
    stored.push(word)
  }

  /** The client logs in, and gets all that it has stored. */
  async function expectWords(server = usual) {
    let missing: unknown
    const hasAll = async () => {
      const lacking = (text: string) => stored.filter(word => !text.match(/word\d+/g)?.includes(word))
      missing = await gamma.run(`server=${server}\n${service.read}`).then(lacking, String)
      return `${missing}` === ''
    }
    await until('the stored words', patienceMs, hasAll, 1_000).catch(() => {})
    expect(missing).toEqual([])
  }

  /** Calls `request` again and again during the work. Returns the number of times that the service has gone away. */
  async function outagesDuring(work: () => Promise<unknown>, request = () => write()): Promise<number> {
    let [outages, isUp, isOn] = [0, true, true]
    const asking = (async () => {
      for (; isOn; await sleep(300)) {
        const failed = await request().then(() => undefined, String)
        if (failed && isUp) report(`outage ${++outages}, at ${new Date().toISOString()}: ${failed.slice(-200)}`)
        isUp = !failed
      }
    })()
    await work().finally(() => {
      isOn = false
      return asking
    })
    return outages
  }

  return { write, expectWords, outagesDuring }
}

/** The service runs on alpha, and has stored one word. Only alpha has Tandem. */
export async function openCluster(hosts: Hosts, service: Service, deb = hosts.deb) {
  const { alpha, gamma } = hosts

  /** @param later the address at which its client will find it. */
  async function install(one: Service, later = address) {
    await Promise.all([alpha.run(one.install), gamma.run(one.client ?? '')])
    const client = clientOf(hosts, one, later)
    await client.write('10.77.0.1')
    await client.expectWords('10.77.0.1')
    return client
  }

  async function must(host: Host, line: string, wanted = 0) {
    const { code, output } = await host.type(line)
    if (process.env['TANDEM_SHOW']) report(`${host.name}# ${line}\n${output}`)
    expect(code, `${host.name}# ${line}\n${output}`).toBe(wanted)
    return output
  }

  async function status(host: Host): Promise<Status | undefined> {
    const { output } = await host.type('tandem status --json')
    return output.startsWith('{') ? JSON.parse(output) : undefined
  }

  async function untilStatus(host: Host, what: string, is: (status: Status) => unknown, limitMs = patienceMs) {
    const look = () => status(host).then(now => Boolean(now && is(now)))
    return until(what, limitMs, look, 1_000).catch(async (error: Error) => {
      throw new Error(`${error.message}\n${(await host.type('tandem status')).output}`)
    })
  }

  await alpha.run(`dpkg --install ${deb}`)
  return {
    ...hosts,
    ...(await install(service)),
    install,
    must,
    status,
    untilStatus,
    setupLine: `tandem setup beta --address ${address} --witness gamma --disk ${hosts.disk} ${service.options} --yes`,
    /**
     * Kills a command a moment after it has announced a step. Returns false if it has come to its end first.
     * @param at the first words of the step, or its place among those that no earlier call has reached.
     */
    async breakOff(host: Host, line: string, at: string | number, afterS = 0.2) {
      const steps = `grep -E '^(alpha|beta|gamma): ' /tmp/said | grep -v '^[a-z]*: undo' | cut -c1-30`
      const found =
        typeof at === 'string' ? `grep '^${at}' /tmp/said` : `${steps} | grep -vxFf /tmp/reached | sed -n ${at}p`
      const { code, output } = await host.type(`: >/tmp/said; touch /tmp/reached; ${line} >/tmp/said 2>&1 & pid=$!
        while kill -0 $pid 2>/dev/null && [ -z "$(${found})" ]; do sleep 0.05; done; sleep ${afterS}; kill -9 $pid 2>/dev/null
        ${steps} >>/tmp/reached; cat /tmp/said; wait $pid 2>/dev/null`)
      report(code === 137 ? `killed at: ${output.trim().split('\n').at(-1)}` : output)
      expect([0, 137], output).toContain(code)
      return code === 137
    },
    /** Types the commands of a section of a page, as one who agrees to each question. */
    async follow(path: string, section: string) {
      async function type(name: string, command: string) {
        const agreeing = command
          .replace(/^apt /, 'DEBIAN_FRONTEND=noninteractive apt -y ')
          .replace(/\btandem (setup|sync|add|patch|push)(?!.*--dry-run).*/, '$& --yes')
        const { code = null, output } = await hosts[name as 'alpha'].type(agreeing)
        if (process.env['TANDEM_SHOW']) report(`${name}# ${agreeing}\n${output}`)
        return { code, output }
      }
      await openPage(path, type, { sections: [section], adapt }).playAll()
    },
    untilWell: (on: Host) =>
      untilStatus(
        on,
        `"all well" with the group on ${on.name}`,
        now => now.state === 'ok' && now.groups[0]!.on[0] === on.name,
      ),
    /** Both nodes know the parts of the group, and have found them alike. */
    untilCompared: (host: Host) =>
      until(
        'the comparison',
        patienceMs,
        () =>
          host.run('test -e /var/lib/tandem/alike').then(
            () => true,
            () => false,
          ),
        1_000,
      ),
  }
}
