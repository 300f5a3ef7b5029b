/** Makes the ordinary work on a pair from a seed. */
import { chance, pick, type Random, randomFor, whole } from '../../../src/forecast/hosts/random.ts'

export const units = ['tandemd', 'tandem-beat', 'tandem-lease'] as const
export const deadtimes = [1, 4, 10] as const
export type Deadtime = (typeof deadtimes)[number]
export type Role = 'active' | 'waiting' | 'witness'

export type Action = { readonly on: Role } & (
  | { readonly kind: 'upgrade'; readonly of: 'perl' | 'node' | 'libc' }
  | { readonly kind: 'restart'; readonly units: readonly string[]; readonly times: number }
  | { readonly kind: 'slow starts' | 'slow agents'; readonly seconds: number }
  | { readonly kind: 'new times'; readonly deadtime: Deadtime }
  | { readonly kind: 'good push'; readonly restartsShop: boolean }
  | { readonly kind: 'bad push'; readonly how: 'fails' | 'ends'; readonly lasts: boolean }
  | { readonly kind: 'maintenance'; readonly meanwhile: readonly Action[] }
  | { readonly kind: 'peer off'; readonly meanwhile: readonly Action[]; readonly lasts: boolean }
  | { readonly kind: 'back and forth' | 'reboot' | 'standby' | 'key rotation' | 'snapshot' | 'firewall reload' }
)

export interface Year {
  readonly deadtime: Deadtime
  readonly hasWitness: boolean
  readonly actions: readonly Action[]
}

/** What needs no other host. */
function localAction(random: Random, on: Role): Action {
  const some = whole(random, 1, 7)
  const restart = {
    kind: 'restart',
    units: units.filter((_, at) => some & (1 << at)),
    times: pick(random, [1, 1, 3]),
  } as const
  const upgrade = { kind: 'upgrade', of: pick(random, ['perl', 'node', 'libc'] as const) } as const
  return {
    on,
    ...pick(random, [restart, restart, upgrade, upgrade, { kind: 'snapshot' }, { kind: 'firewall reload' }] as const),
  }
}

export function generate(seed: number, count: number): Year {
  const random = randomFor(seed, 'year')
  const hasWitness = seed % 2 === 0
  const node = (): Role => pick(random, ['active', 'active', 'waiting'] as const)
  const host = (): Role => (hasWitness && chance(random, 0.2) ? 'witness' : node())
  const several = (on: () => Role) => Array.from({ length: whole(random, 1, 2) }, () => localAction(random, on()))
  const makers: readonly (() => Action)[] = [
    ...Array.from({ length: 5 }, () => () => localAction(random, host())),
    () => ({ on: host(), kind: pick(random, ['back and forth', 'reboot'] as const) }),
    () => ({ on: node(), kind: pick(random, ['standby', 'key rotation'] as const) }),
    () => ({
      on: node(),
      kind: pick(random, ['slow starts', 'slow agents'] as const),
      seconds: pick(random, [0, 0.4, 2]),
    }),
    () => ({ on: node(), kind: 'new times', deadtime: pick(random, deadtimes) }),
    () => ({ on: node(), kind: 'good push', restartsShop: chance(random, 0.3) }),
    () => ({
      on: node(),
      kind: 'bad push',
      how: pick(random, ['fails', 'ends'] as const),
      lasts: chance(random, 0.15),
    }),
    () => ({ on: node(), kind: 'maintenance', meanwhile: several(host) }),
    () =>
      hasWitness && chance(random, 0.5)
        ? { on: 'witness', kind: 'peer off', meanwhile: several(node), lasts: false }
        : { on: 'waiting', kind: 'peer off', meanwhile: several(() => 'active'), lasts: chance(random, 0.3) },
  ]
  return {
    deadtime: deadtimes[seed % 3]!,
    hasWitness,
    actions: Array.from({ length: count }, () => pick(random, makers)()),
  }
}
