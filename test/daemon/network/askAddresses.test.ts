/** The rounds of the waiting node. They skip what has not changed, and must still notice all that has. */
import { expect, test } from 'vitest'
import { askAddresses } from '../../../src/daemon/network/askAddresses.ts'
import { networkUpdater, noNetwork } from '../../../src/daemon/network/interfaces.ts'
import { openProber } from '../../../src/daemon/network/prober.ts'
import { fakeChildren, fakeClock } from '../../agents/fakes.ts'
import { db, groups, wellCore } from '../cores.ts'
import { ownHardware } from './fakeProbes.ts'

const answersTo = (text: string): string[] =>
  [...text.matchAll(/^(\d+) 1 0 (\w+)/gm)].map(
    ([, key, how]) => `${key} 0 ${how} ${how === 'echo' ? 64 : '02:00:00:00:00:02'} 0`,
  )

/** beta runs db, whose address has answered for some rounds. */
async function asking(args = ['10.0.0.9'], heard = (text: string) => text) {
  const [core, clock] = [wellCore(), fakeClock()]
  const world = { answers: true, own: '10.0.0.1', routers: [] }
  const perl = fakeChildren((text, events) => (world.answers ? answersTo(heard(text)) : ['hello']).forEach(events.line))
  const update = networkUpdater(() => ({
    eth0: [
      { address: world.own, cidr: `${world.own}/24`, mac: ownHardware, family: 'IPv4', netmask: '', internal: false },
    ],
  }))
  const client = askAddresses({
    groups: [{ ...groups[1]!, resources: [{ name: 'ip', agent: 'IPaddr2', args, address: true }] }],
    clock,
    prober: openProber(clock, perl.spawn),
    tryConnect: () => () => {},
    state: core.cluster,
    post: core.post,
    say() {},
    network: () => update(noNetwork),
    addressesOf: () => [],
    hardwareOf: () => undefined,
    routers: () => world.routers,
    onNewHardware() {},
    lasting: { read: () => undefined, write: async () => {} },
    notes: { read: () => undefined, write: async () => {} },
  })
  client.look(core.cluster())
  await clock.advance(10_000)
  perl.written.length = 0
  return { core, clock, world, perl, client, told: () => core.cluster().groups.get(db)!.answers }
}

test('the probes of a round are one write', async () => {
  const { clock, perl } = await asking()
  await clock.advance(2_000)
  expect(perl.written).toEqual([expect.stringMatching(/ link 10.0.0.9 eth0 10.0.0.1 \n.* echo 10.0.0.9 +\n$/)])
})

test('the core learns of the first answer, of a silence, and of its end', async () => {
  const { clock, world, told } = await asking()
  expect(told()).toEqual({ answered: true })
  world.answers = false
  await clock.advance(8_000)
  expect(told()?.silentIn).toBeDefined()
  world.answers = true
  await clock.advance(600)
  expect(told()).toEqual({ answered: true })
})

test('the core learns at once that an operator has excused a silence', async () => {
  const { clock, world, client, told } = await asking()
  world.answers = false
  await clock.advance(8_000)
  client.excuse([db])
  await clock.advance(0)
  expect(told()?.silentIn).toBeUndefined()
})

test('an address is not silent because the host that answers ARP for it turns out to be a router', async () => {
  const { clock, world, told } = await asking()
  world.routers = ['02:00:00:00:00:02']
  await clock.advance(8_000)
  expect(told()).toEqual({ answered: true })
  world.answers = false
  await clock.advance(8_000)
  expect(told()?.silentIn).toBeDefined()
})

test('an address is not silent because each round begins before the last answers are read', async () => {
  const { clock, world, perl, told } = await asking()
  world.answers = false
  for (let round = 0; round < 30; round += 1) {
    const waiting = perl.written.splice(0).join('')
    clock.stall(3_000)
    await clock.advance(0)
    answersTo(waiting).forEach(perl.events!.line)
    expect(told()).toEqual({ answered: true })
  }
})

test('the next round asks from a new address of this host', async () => {
  const { clock, world, perl } = await asking()
  world.own = '10.0.0.3'
  await clock.advance(2_000)
  expect(perl.written).toEqual([expect.stringContaining('eth0 10.0.0.3')])
})

test('an address is asked only while its group runs', async () => {
  const { core, clock, client, perl } = await asking()
  core.hear({ db: { state: 'stopping' } })
  client.look(core.cluster())
  await clock.advance(4_000)
  expect(perl.written).toEqual([])
  core.hear()
  client.look(core.cluster())
  await clock.advance(300)
  expect(perl.written).toHaveLength(1)
})

test('an address of another subnet is confirmed only by a ping through the router', async () => {
  const findings = async (heard?: (text: string) => string) =>
    (await asking(['192.168.0.10/24/eth0'], heard)).client.asked(db).map(({ finding }) => finding)
  expect(await findings()).toEqual(['answers'])
  expect(await findings(text => text.replace(/^.* echo \S+ +$/gm, ''))).toEqual(['not-routed'])
})
