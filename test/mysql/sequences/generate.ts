/** A sequence of faults for a pair, drawn from a seed. The faults may overlap. */
import { between, chance, pick, type Random, whole } from '../../../src/forecast/hosts/random.ts'

export const kinds = [
  'power loss',
  'shutdown',
  'freeze of the host',
  'freeze of the database',
  'freeze of tandemd',
  'cut of all cables',
  'cut from the peer',
  'cut of the heartbeats',
  'cut of the replication',
] as const

export interface Fault {
  readonly kind: (typeof kinds)[number]
  readonly node: string
  readonly atMs: number
  /** For a shutdown, the time for which the host stays off. */
  readonly forMs: number
  /** Of a cut from the peer: only what the peer sends to this node is lost. */
  readonly isOneWay: boolean
}

export interface Sequence {
  readonly faults: readonly Fault[]
  /** The node that loses its power after the faults, and does not come back. */
  readonly gone: string | undefined
}

/** Below `deadtime`, within the turns of fencing, and around `semi_sync_timeout`. */
const lengths = [
  [100, 2_500],
  [2_500, 9_000],
  [9_000, 18_000],
] as const

export function generate(random: Random): Sequence {
  const time = (): number => Math.round(between(random, ...pick(random, lengths)) / 100) * 100
  const node = (): string => (chance(random, 0.55) ? 'db1' : 'db2') // db1 begins as the primary
  let atMs = 0
  const faults = Array.from({ length: whole(random, 2, 4) }, (): Fault => {
    const kind = pick(random, kinds)
    const isOneWay = /^cut (from|of the)/.test(kind) && chance(random, 0.5)
    const fault = { kind, node: node(), atMs, forMs: time(), isOneWay }
    atMs += Math.min(time(), time())
    return fault
  })
  return { faults, gone: chance(random, 0.25) ? node() : undefined }
}

export const tell = ({ faults, gone }: Sequence): string =>
  [
    ...faults.map(
      ({ kind, node, atMs, forMs, isOneWay }) =>
        `${atMs / 1_000} s: ${node}, ${isOneWay ? 'one-way ' : ''}${kind} for ${forMs / 1_000} s`,
    ),
    ...(gone === undefined ? [] : [`then ${gone} dies for good`]),
  ].join('; ')
