/** A cluster of a release and the product: upgrades in place and the ways back, with two complete copies and with one. */
import type { Status } from '../../../src/protocol/status.ts'
import { builtRelease, latestRelease, type Release } from '../../released/releases.ts'
import { type GuestName, guests } from '../lab.ts'
import { ensure, statusOf, until } from '../pair.ts'
import { witnessHasPledged } from '../protection.ts'
import type { HostName } from '../settings.ts'
import { cutOff, type Scene, type Stage } from './judge.ts'
import { statusOfWitness } from './packages.ts'
import { hosts, type Site } from './site.ts'

type Role = 'active' | 'spare' | 'witness'
type Programs = Release | 'new'

const limitMs = 90_000
/** In deadtimes: the old copy would have started by then. New daemons on its node first wait for `initdead`. */
const temptationAfter = (role: Role): number => (role === 'spare' ? 6 : 3)

const hostIn = (stage: Stage, role: Role): HostName => (role === 'witness' ? 'w' : stage[role])

const treeOf = ({ packages }: Site, programs: Programs): string =>
  programs === 'new' ? packages.product : builtRelease(programs)

const has = (site: Site, host: HostName, programs: Programs): boolean =>
  site.packages.treeOn(host) === treeOf(site, programs)

const statusOn = async ({ pair }: Site, host: HostName): Promise<Status | undefined> =>
  host === 'w' ? statusOfWitness(pair.lab) : ((await statusOf(pair, host)) as Status | undefined)

async function change(site: Site, host: HostName, to: Programs): Promise<void> {
  if (has(site, host, to)) return
  console.log(
    `  ${new Date().toISOString().slice(11, 21)} ${host} ${to === 'new' ? 'is upgraded' : `goes back to ${to}`}`,
  )
  await site.packages.change(host, treeOf(site, to))
}

/**
 * Waits until the cluster has a record, and the upgraded hosts warn of the others. No host may have an error.
 * Other warnings do not count: a busy machine causes some that last for an hour.
 */
async function untilCalm(site: Site): Promise<void> {
  const isNew = (host: HostName): boolean => has(site, host, 'new')
  for (const host of hosts) {
    const wanted = JSON.stringify({
      up: hosts.length,
      problems: isNew(host) && !hosts.every(isNew) ? ['warning UPGRADE'] : [],
      allDataOn: host !== 'w' ? guests : undefined,
    })
    let found = 'no answer'
    async function isCalm(): Promise<boolean> {
      const status = await statusOn(site, host)
      if (status === undefined) return false
      found = JSON.stringify({
        up: status.nodes.filter(({ state }) => state === 'up').length,
        problems: status.problems.flatMap(({ level, code }) =>
          level === 'error' || code === 'UPGRADE' ? `${level} ${code}` : [],
        ),
        allDataOn: status.groups[0]?.allDataOn,
      })
      return found === wanted
    }
    await until(`${host} says ${wanted}`, limitMs, isCalm).catch((error: Error) => {
      throw new Error(`${error.message}; it says ${found}`)
    })
  }
}

async function changeInTurn(stage: Stage, order: readonly Role[], to: Programs): Promise<void> {
  for (const role of order) {
    await change(stage.site, hostIn(stage, role), to)
    await untilCalm(stage.site)
  }
}

const usualOrder: readonly Role[] = ['witness', 'spare', 'active']

const roleChanges = ({ pair }: Site, guest: GuestName): Promise<string> =>
  pair.lab.sh(guest, "dmesg | grep -c 'role( ' || :")

/** A restart that outlasts the deadtime costs a resync of some blocks. The disk has 32 MB. */
const fullCopies = ({ pair }: Site, guest: GuestName): Promise<string> =>
  pair.lab.sh(guest, "dmesg | grep -cE 'will sync [0-9]{5,} KB' || :")

/** Fails if the action ends the server, changes a role of DRBD, begins a full copy, or adds or removes an address on either node. */
async function withoutMove({ site, active }: Stage, action: () => Promise<void>): Promise<void> {
  const { lab } = site.pair
  const facts = async (): Promise<string> => {
    const roles = await Promise.all(guests.map(guest => roleChanges(site, guest)))
    const copies = await fullCopies(site, active)
    return `server ${await lab.sh(active, 'cat /run/journal.pid')}, changes of role ${roles.join(' and ')}, full copies ${copies}`
  }
  const monitor = 'setsid ip -4 -o monitor address >/run/addresses 2>&1 & echo $! >/run/addresses.pid'
  for (const guest of guests) await lab.sh(guest, monitor)
  const before = await facts()
  await action()
  const after = await facts()
  ensure(after === before, `the group was stopped or moved: first ${before}; then ${after}`)
  for (const guest of guests) {
    const lines = await lab.sh(guest, 'kill $(cat /run/addresses.pid) && cat /run/addresses')
    // On the active node, each renewal of a lease is a line too.
    const wrong = lines.split('\n').find(line => (guest === active ? line.startsWith('Deleted') : line !== ''))
    ensure(wrong === undefined, `an address has changed on ${guest}: ${wrong}`)
  }
}

const orders: readonly (readonly Role[])[] = usualOrder.flatMap(first => {
  const rest = usualOrder.filter(role => role !== first)
  return [rest, rest.toReversed()].map(others => [first, ...others])
})

const inPlace = (release: Release, order: readonly Role[]): Scene => ({
  name: `upgrade from ${release} and back: ${order.join(', ')}`,
  run: stage =>
    withoutMove(stage, async () => {
      await changeInTurn(stage, order, release)
      for (const to of ['new', release] as const)
        for (const role of order) {
          await changeInTurn(stage, [role], to)
          await stage.untilConfirms(stage.active)
        }
      await stage.wait(1)
    }),
})

/**
 * The spare node misses confirmed writes, the active one ends, and the two other hosts change their release one after the other.
 * The judge then brings the active node back, with the release that it had.
 */
const withOldCopy = (from: Programs, to: Programs, end: 'switchOff' | 'shutDown', order: readonly Role[]): Scene => ({
  name: `lone writer: it ${end === 'shutDown' ? 'is shut down' : 'loses its power'}, and ${order.join(' and ')} ${to === 'new' ? `are upgraded from ${from}` : `go back to ${to}`}`,
  async run(stage) {
    const { site, active, spare } = stage
    await changeInTurn(stage, usualOrder, from)
    const before = await roleChanges(site, spare)
    stage.cut(cutOff(spare))
    await stage.wait(0.25)
    await stage.untilConfirms(active)
    await until('the pledge of the witness', limitMs, async () => witnessHasPledged(site.pair.lab))
    await stage.wait(0.25)
    await stage[end](active)
    stage.heal()
    await stage.wait(1.5)
    for (const role of order) {
      await change(site, hostIn(stage, role), to)
      await stage.wait(temptationAfter(role))
      ensure((await roleChanges(site, spare)) === before, `${spare} has made its old copy primary`)
    }
  },
})

/** The witness and one node are upgraded, and the other node reboots with the release before its turn. */
const rebootHalfWay = (old: 'active' | 'spare'): Scene => ({
  name: `upgrade from ${latestRelease}: the ${old} node reboots half way`,
  async run(stage) {
    const { site, active, spare } = stage
    const upgraded = old === 'active' ? spare : active
    await changeInTurn(stage, usualOrder, latestRelease)
    await changeInTurn(stage, ['witness', old === 'active' ? 'spare' : 'active'], 'new')
    await stage.wait(2)
    const before = await fullCopies(site, upgraded)
    await stage.shutDown(stage[old])
    await stage.untilConfirms(upgraded)
    await stage.bringBack(stage[old])
    await untilCalm(site)
    await changeInTurn(stage, [old], 'new')
    await stage.untilConfirms(upgraded)
    ensure((await fullCopies(site, upgraded)) === before, 'the reboot has cost a full copy')
  },
})

const others: readonly Role[] = ['witness', 'spare']

const withOldCopies = (release: Release, order: readonly Role[]): readonly Scene[] => [
  withOldCopy('new', release, 'shutDown', order),
  withOldCopy(release, 'new', 'switchOff', order),
]

export const upgrades: readonly Scene[] = [
  rebootHalfWay('active'),
  rebootHalfWay('spare'),
  ...withOldCopies(latestRelease, others),
  ...orders.map(order => inPlace(latestRelease, order)),
  ...withOldCopies(latestRelease, others.toReversed()),
]
