/** Two nodes with one hardware address. Their notices reach each other at once. */
import { expect, test } from 'vitest'
import { openNotices } from '../../../src/daemon/control/notices.ts'
import { watchClones } from '../../../src/features/clones/daemon.ts'

const names = ['alpha', 'beta']

function pairWith(macs: Record<string, string>, { kind = 'veth', owner = 'alpha' } = {}) {
  let nowMs = 0
  let quietUntilMs = 0
  const nodes = {}
  function start(name: string): void {
    const notices = openNotices(
      () => ({ members: { peers: new Map() } }),
      node => (nowMs < quietUntilMs ? undefined : nodes[node].notices.note()),
      () => {},
    )
    const watch = watchClones({
      notices,
      serviceInterfaces: () => [{ device: name === 'alpha' ? 'eth0' : 'ens3', index: 2, up: true, mac: macs[name] }],
      host: { run: async () => ({ output: JSON.stringify([{ linkinfo: { info_kind: kind } }]) }) },
      clock: { nowMs: () => nowMs },
    })
    nodes[name] = { notices, watch }
  }
  names.forEach(start)
  /** Returns the problems of both nodes after a minute. */
  async function later() {
    for (const endMs = nowMs + 60_000; nowMs < endMs; nowMs += 1_000)
      for (const self of names) {
        const peers = new Map(names.filter(node => node !== self).map(node => [node, { node, health: 'up' }]))
        const groups = new Map([['web', { assignment: { owner } }]])
        await nodes[self].watch.settled({ config: { self }, members: { peers }, groups })
      }
    return names.map(name => nodes[name].watch.problems())
  }
  const move = () => (quietUntilMs = nowMs + 2_000)
  return { later, start, move, notes: () => names.map(name => nodes[name].notices.note()) }
}

const mac = '52:54:00:12:34:56'

test.each([
  ['alpha', 'beta', 'ens3'],
  ['beta', 'alpha', 'eth0'],
])(
  'with the group on %s, both nodes advise a new address for %s, and that ends the error',
  async (owner, on, device) => {
    const macs = { alpha: mac, beta: mac }
    const pair = pairWith(macs, { owner })
    const [here, there] = await pair.later()
    expect(here).toMatchObject([{ level: 'error', text: expect.stringContaining(`eth0 on alpha and ens3 on beta`) }])
    expect(there).toEqual(here)
    const step = here[0].commands.at(-1)
    expect(step).toMatchObject({
      on,
      command: expect.stringMatching(`^ip link set dev ${device} address 02(:\\w\\w){5}$`),
    })
    macs[on] = step.command.split(' ').at(-1)
    expect(await pair.later()).toEqual([[], []])
    expect(pair.notes()).toEqual([undefined, undefined])
  },
)

test('an address that becomes equal later is found, and again after a restart of a manager or a move', async () => {
  const macs = { alpha: mac, beta: '52:54:00:12:34:57' }
  const pair = pairWith(macs)
  expect(await pair.later()).toEqual([[], []])
  macs.beta = mac
  expect((await pair.later()).flat()).toHaveLength(2)
  pair.start('alpha')
  expect((await pair.later()).flat()).toHaveLength(2)
  pair.move()
  expect((await pair.later()).flat()).toHaveLength(2)
})

test('interfaces of ipvlan may have one address', async () => {
  expect(await pairWith({ alpha: mac, beta: mac }, { kind: 'ipvlan' }).later()).toEqual([[], []])
})
