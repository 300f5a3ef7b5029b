/** Scripts with random orders and faults. Each marks the time until which the address was allowed to answer. */
import { chance, pick, randomFor, whole } from '../../../src/forecast/hosts/random.ts'
import { byLifetime, exact, keeping, one, other, terms } from './play.ts'

export function generate(seed: number) {
  const random = randomFor(seed, 'renewer')
  const timing = pick(random, [exact, exact, byLifetime])
  const leaseMs = timing.exactLease ? 850 : 7_000
  const some = (mostMs: number) => Array.from({ length: whole(random, 1, 4) }, () => whole(random, 1, mostMs)).join(' ')
  const granting = (line: string, ms: number) => `mark allowed-${ms}\n${line.replace('MS', `+${ms}`)}`
  const lease = () => (chance(random, 0.1) ? whole(random, 1, 12_000) : whole(random, leaseMs / 2, leaseMs))
  const usual = [() => granting('beat until MS', lease()), () => granting('tandemd renew MS 0\ntandemd look', lease())]
  const rare = [
    () => granting('beat cut MS', lease()),
    () => `freeze ${whole(random, 1, leaseMs)}`,
    () =>
      `fault ${pick(random, ['freeze-before', 'delay'])}-${pick(random, ['ticket', 'leased', 'guard'])} ${some(120)}`,
    () => `fault ${pick(random, ['lose-frame', 'refuse-removal', 'interrupt-list', 'stop-child'])} ${some(1)}`,
    () => `fault wait-for-lock ${some(300)}`,
    () => `tandemd keep ${one} ${pick(random, ['leased', 'leased', 'maintained', 'stopping'])} ${other} leased`,
    () => `tandemd keep ${one} leased\ntandemd hello`,
    () => `tandemd ${pick(random, ['again', 'left', 'pings 10.0.0.1\nbeat ping'])}`,
    () => terms(timing),
    () => 'hand-over',
    () => `start\n${granting(`${terms(timing)}tandemd renew MS 0`, lease())}\ntandemd keep ${one} leased`,
  ]
  const steps = Array.from({ length: whole(random, 5, 60) }, () => [
    pick(random, chance(random, 0.7) ? usual : rare)(),
    `wait ${whole(random, 0, leaseMs / 4)}`,
  ])
  const end = `${pick(random, ['kill', ''])}\nwait 30000`
  return { timing, script: [`mark allowed-${leaseMs}`, keeping(timing, leaseMs), ...steps.flat(), end].join('\n') }
}
