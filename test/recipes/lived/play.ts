/** Makes a pair of a server while a client outside writes, and judges by what that client and the administrator were told. */
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { expect } from 'vitest'
import { until } from '../../hosts/shell.ts'
import { type GuestName, guests } from '../../lab/lab.ts'
import type { Server } from './generate.ts'
import { oldRows, products } from './products.ts'
import { openSite, type Site, treeOf } from './site.ts'

const address = '10.77.0.100'
const patienceMs = 180_000

export type Pair = Awaited<ReturnType<typeof openPair>>

/** The two servers before the setup. */
export async function openPair(server: Server, deb: string, open = openSite) {
  const product = products[server.kind.split(' ')[0] as keyof typeof products]
  const site = await open(product, deb, server.beta === 'bare')
  try {
    return await live(site, server)
  } catch (error) {
    await site.close()
    throw error
  }
}

async function live(site: Site, server: Server) {
  const product = products[server.kind.split(' ')[0] as keyof typeof products]
  const sh = (host: GuestName, script: string) =>
    site.sh(host, `set -e; export DEBIAN_FRONTEND=noninteractive; ${product.functions}\n${script}`)
  // The service may have failed at the boot, before the host had its names.
  await sh('n1', `start\n${product.fill}`)
  for (const { script } of server.traits) await sh('n1', script)
  await sh('n1', 'stop; start')
  if (server.beta === 'cloned') await site.clone()
  await sh(
    'n1',
    `dpkg --install ${site.deb}; for unit in $(ls /etc/systemd/system | grep ^app-); do systemctl start $unit; done`,
  )

  for (const { last } of server.traits) if (last) await sh('n1', last)

  const port = server.traits.find(one => one.port)?.port ?? product.port
  const confirmed: { readonly id: number; readonly to: string; readonly sentMs: number }[] = []
  let isOn = true
  const key = `${treeOf(product)}/root/.ssh/id_ed25519`
  const hasTls = server.traits.some(one => one.needsTls)
  // The application tries both addresses, until the service address works.
  const isUsed = (to: string) => isOn && (to === address || !confirmed.some(one => one.to === address))
  const writing = ['10.77.0.1', address].map(async (to, nth) => {
    for (let id = (nth + 1) * 1e6; isUsed(to);) {
      const sentMs = performance.now()
      const [file, ...words] = site.outside(product.write({ address: to, port, id: ++id, hasTls, key }))
      if (!(await execa(file!, words, { reject: false, timeout: 20_000 })).failed) confirmed.push({ id, to, sentMs })
      // A login takes a virtual machine a second of its only processor, and the setup needs some of that too.
      await sleep(
        Math.max(product === products.nagios ? 1_000 : 300, Math.min(5_000, 4 * (performance.now() - sentMs))),
      )
    }
  })

  async function type(line: string, host: GuestName = 'n1', onOutput = (_said: string) => {}) {
    let said = ''
    const code = await site.type(host, line, text => {
      said += text
      onOutput(said)
    })
    return { code, said, flat: said.replace(/\s+/g, ' ') }
  }

  const status = async (host: GuestName) => JSON.parse((await type('tandem status --json', host)).said)

  function untilWrites() {
    const sinceMs = performance.now()
    return until('a confirmed write', patienceMs, () =>
      confirmed.some(({ to, sentMs }) => to === address && sentMs > sinceMs),
    )
  }

  async function expectAllWrites(host: GuestName) {
    const wanted = [...Array.from({ length: oldRows }, (_, at) => at + 1), ...confirmed.map(({ id }) => id)]
    const stored = new Set((await sh(host, product.read)).split('\n').map(Number))
    expect(
      wanted.filter(id => !stored.has(id)),
      'confirmed writes that are lost',
    ).toEqual([])
  }

  const data =
    server.kind === 'mariadb' || server.kind === 'mysql'
      ? '--database'
      : `--disk ${site.disk} --service ${product.unit}`
  const options = [
    ...server.traits.flatMap(one => one.options ?? []),
    ...(server.beta === 'cloned' ? ['--erase beta=databases'] : []),
  ]

  return {
    site,
    product,
    sh,
    type,
    status,
    untilWrites,
    expectAllWrites,
    writes: () => confirmed.length,
    command: `tandem setup beta --address ${address} --person-decides --yes ${data} ${options.join(' ')}`,
    /** All that a refusal must leave as it is. */
    traces: () =>
      Promise.all(
        guests.map(host =>
          site.sh(
            host,
            `find /etc /srv /var/lib -maxdepth 2 ! -path '/var/lib/*/*' ! -path '/srv/*/*' | sort; cat /var/lib/dpkg/status /etc/passwd | cksum; wipefs --no-act ${site.disk}`,
          ),
        ),
      ),
    /** alpha loses its power, and the administrator types what the status of beta says. */
    async crash() {
      await site.cutPower('n1')
      let order: string | undefined
      await until('the advice to take over', patienceMs, async () => {
        order = /tandem (?:fence confirm|takeover)[\w -]*/.exec(JSON.stringify(await status('n2')))?.[0]
        return order !== undefined || sleep(1_000, false)
      })
      await type(order!, 'n2')
      await untilWrites()
    },
    async close() {
      isOn = false
      await Promise.all(writing)
      await site.close()
    },
  }
}

/** Returns a line about the outcome, which begins with `pair` or `refused`. Throws after any other outcome. */
export async function play(server: Server, pair: Pair): Promise<string> {
  const { sh, product } = pair
  const before = await pair.traces()
  const { code, said, flat } = await pair.type(`${pair.command} --prove`)
  if (process.env['TANDEM_SAID']) console.log(said.slice(said.indexOf('No data are lost')))
  if (code === 4) {
    expect(await pair.traces(), said).toEqual(before)
    const why = flat.slice(flat.lastIndexOf('tandem: '))
    const names = server.traits.map(({ name }) => name)
    expect(
      server.traits.some(
        ({ isRare, clashesWith = '', named }) => (isRare || names.includes(clashesWith)) && named?.test(why),
      ),
      `a refusal without its cause:\n${said}`,
    ).toBe(true)
    return `refused: ${why}`
  }
  expect(code, said).toBe(0)
  for (const { named, isOfAlpha } of server.traits)
    if (named && !(isOfAlpha && server.beta === 'cloned')) expect(flat).toMatch(named)
  expect(flat).toMatch(/beta can take over/)
  await pair.untilWrites()
  expect(await sh('n1', product.leftovers)).toBe('')
  await sh(
    'n1',
    `${product.backup}\nfor unit in $(ls /etc/systemd/system | grep ^app-); do systemctl is-active $unit; done`,
  )
  for (const host of guests) {
    expect(await sh(host, `journalctl -q -u tandemd | grep 'has failed' || :`), 'needless restarts').toBe('')
    const { groups, problems } = await pair.status(host)
    expect([groups[0].state, groups[0].takeover.untried]).toEqual(['running', undefined])
    // Only a unit that depends on the service may leave a warning, and a host that is as slow as the warning says.
    const allowed = ['READY', ...(pair.site.isSlow ? ['SLOW-STOP', 'SLOW-MANAGER', 'LATE'] : [])]
    const others = problems.filter(({ text }) => !text.includes('shop.visits has the engine MyISAM'))
    expect.soft(others.filter(({ level, code }) => level === 'error' || !allowed.includes(code))).toEqual([])
  }
  for (const { onBoth } of server.traits) for (const host of guests) if (onBoth) await sh(host, onBoth)
  for (const { load } of server.traits) if (load) await sh('n1', load)
  await pair.crash()
  await pair.expectAllWrites('n2')
  expect(await sh('n2', product.leftovers)).toBe('')
  await sh('n2', product.backup)
  for (const { holds } of server.traits) if (holds) await sh('n2', holds)
  return `pair: ${pair.writes()} writes, none lost`
}
