/** The ratios of the comparison, whether they hold, and their table. */
import { cell, type Spread, spread } from '../../test/hosts/stats.ts'
import type { Outages } from './crashes.ts'

/** What became of one contender. */
export interface Side extends Outages {
  readonly name: string
  readonly settings?: string
  /** Why it could not run on this machine. */
  readonly obstacle?: string
}

export interface Duel {
  readonly what: string
  /** The limit for Tandem's median outage, divided by that of the other product. */
  readonly mostRatio: number
  readonly other: Side
  readonly tandem: Side
}

const outage = ({ ms }: Side): Spread | undefined => (ms.length > 0 ? spread(ms) : undefined)

/** Undefined unless both sides have finished all their rounds. */
export function ratioOf({ other, tandem }: Duel): number | undefined {
  const [theirs, ours] = [other, tandem].map(side => (side.failure === undefined ? outage(side) : undefined))
  return theirs && ours && ours.median / theirs.median
}

/** A product that is not installed is no failure. */
export function failuresOf(duel: Duel): string[] {
  const { what, mostRatio, other, tandem } = duel
  const ratio = ratioOf(duel) ?? 0
  return [
    ...[other, tandem].flatMap(({ name, failure }) => (failure === undefined ? [] : `${name}: ${failure}`)),
    ...(ratio > mostRatio ? [`${what}: the ratio ${ratio.toFixed(3)} is above ${mostRatio}`] : []),
  ]
}

function outageCell(side: Side): string {
  const found = outage(side)
  const figure = found ? cell(found) : 'not measured'
  return side.failure === undefined ? figure : `failed after ${side.ms.length} rounds`
}

export function duelsText(duels: readonly Duel[], rounds: number): string {
  const row = (duel: Duel): string => {
    const { what, other, tandem, mostRatio } = duel
    const cells = [what, `${other.name} ${outageCell(other)}`, outageCell(tandem), ratioOf(duel)?.toFixed(2) ?? '–']
    return `| ${cells.join(' | ')} | ${mostRatio} |`
  }
  const note = ({ name, settings, obstacle }: Side): string =>
    obstacle === undefined ? `${name}: ${settings}` : `NOT MEASURED ${name}: ${obstacle}`
  const warning = ({ name, disturbed }: Side): string[] =>
    disturbed
      ? [`WARNING ${name}: the address left its host without a crash (${disturbed} times); is this machine overloaded?`]
      : []
  const sides = duels.flatMap(({ other, tandem }) => [other, tandem])
  return [
    `Outage for a client after a crash of the active host, in ms: median [min..max] of ${rounds}.`,
    '',
    '| case | other product | Tandem | ratio | at most |',
    '|---|---|---|---|---|',
    ...duels.map(row),
    '',
    ...sides.map(note),
    ...sides.flatMap(warning),
    ...duels.flatMap(failuresOf).map(one => `FAILED ${one}`),
  ].join('\n')
}
