import type { Mutant } from './list.ts'

const mutants: readonly Mutant[] = [
  {
    name: 'a node uses its short turn although the peer states another one',
    rule: 'short-turn-is-stated-by-both',
    part: 'report?.fenceTurnMs === fenceTurnMs',
    becomes: 'report?.fenceTurnMs !== undefined',
  },
  {
    name: 'a node uses a short turn that the peer has not confirmed',
    rule: 'short-turn-is-confirmed',
    part: 'peer.report?.sharesTurn === true && knowsOurSettings(c, peer)',
    becomes: 'true',
  },
  {
    name: 'a node goes first for 30 s although the peer may count on a short turn',
    rule: 'unsettled-turn-comes-later',
    becomes: 'return 0',
  },
  {
    name: 'both nodes have the same short turn',
    rule: 'short-turns-follow-each-other',
    part: ' + first * shortMs',
    becomes: '',
  },
  {
    name: 'a node that has missed its short turn uses the rest of the 30 s',
    rule: 'short-turn-replaces-turn-0',
    part: '? 1 : 0',
    becomes: '? 0 : 0',
  },
  {
    name: 'orders go on until the other node may begin its short turn',
    rule: 'orders-end-within-short-turn',
    part: 'ordersWithinMs(shortMs, skewMs)',
    becomes: 'shortMs',
  },
  {
    name: 'orders begin before the short turn',
    rule: 'orders-wait-for-short-turn',
    part: 'isOffBeforeShortTurn()',
    becomes: 'isOff(endMs)',
  },
]

export const fenceTurnMutants = mutants.map(mutant => ({ ...mutant, isFencer: 'changingTurns' as const }))
