/** Turns the notify lines of a group into sections `[notify::NAME]`, with the arguments that keepalived gave. */
import type { Findings } from './findings.ts'
import type { Instance, Notify, Place, Tracker } from './model.ts'
import { type Mover, wordsOf } from './movers.ts'
import { priorityOf } from './priority.ts'
import { both, type Side, trackersOf, type Unit } from './units.ts'

export interface Hook {
  readonly at: Place
  /** The wish for its name. */
  readonly name: string
  readonly user: string | undefined
  /** Such as `on_active` or `on_active.alpha`. */
  readonly calls: readonly { readonly key: string; readonly words: readonly string[]; readonly at: Place }[]
}

type State = Exclude<Notify['on'], 'any'>

export function hooksOf(unit: Unit, movers: readonly Mover[], findings: Findings): readonly Hook[] {
  // With a weight, a failing check only lowers the priority, and keepalived goes to BACKUP.
  const onlyWeighted = movers.length > 0 && movers.every(({ isWeighted }) => isWeighted)
  const events: readonly (readonly [string, State])[] = [
    ['on_active', 'master'],
    ['on_waiting', 'backup'],
    ['on_sick', onlyWeighted ? 'backup' : 'fault'],
    ['on_exit', 'stop'],
  ]
  const trackers = both(unit, trackersOf)
  const hooks: Hook[] = []
  for (let nth = 0; nth < Math.max(...trackers.map(({ length }) => length)); nth++) {
    const pair = both(trackers, all => all[nth])
    const { name } = (pair[0] ?? pair[1])!
    const all = pair.flatMap(one => one?.notifies ?? [])
    // keepalived calls the script for one state before the one for all.
    for (const isGeneric of [false, true]) {
      const lines = all.filter(({ on }) => (on === 'any') === isGeneric)
      for (const user of new Set(lines.map(one => one.user))) {
        const calls = events.flatMap(([key, state]) => {
          const found = both(pair, (tracker, side) => {
            const line = tracker?.notifies.find(one => one.user === user && one.on === (isGeneric ? 'any' : state))
            const more =
              line && isGeneric ? argumentsOf(tracker!, unit[side], state, key === 'on_sick' ? movers : []) : []
            return line && { words: [...line.words, ...more], at: line.at }
          })
          if (found[0] && found[0].words.join('\n') === found[1]?.words.join('\n')) return [{ key, ...found[0] }]
          return found.flatMap((one, side) => (one ? [{ key: `${key}.${unit[side]!.node}`, ...one }] : []))
        })
        const hasBoth = isGeneric && lines.length < all.length
        if (calls.length > 0) hooks.push({ at: calls[0]!.at, name: hasBoth ? `${name}-all` : name, user, calls })
      }
    }
    both(pair, (tracker, side) => {
      for (const { at, on } of tracker?.notifies ?? [])
        if (!pair[1 - side]?.notifies.some(other => other.on === on))
          findings.fault(
            'differs',
            at,
            `the files differ: only ${unit[side].node} has this line, so only that node calls the script`,
          )
    })
    report(all, unit, movers, onlyWeighted, findings)
  }
  return hooks
}

/** @param failing the checks that count as failed. Which of several has failed is not known, so the first stands for all. */
function argumentsOf(tracker: Tracker, side: Side, state: State, failing: readonly Mover[]): readonly string[] {
  const word = state.toUpperCase()
  if (tracker === side.syncGroup) return ['GROUP', tracker.name, word, '0']
  const failed = state === 'backup' ? failing[0]?.check : undefined
  const priority = priorityOf(
    tracker as Instance,
    side,
    check => failed !== undefined && wordsOf(check) === wordsOf(failed),
  )
  return ['INSTANCE', tracker.name, word, String(priority)]
}

function report(
  lines: readonly Notify[],
  unit: Unit,
  movers: readonly Mover[],
  onlyWeighted: boolean,
  findings: Findings,
): void {
  if (lines.length === 0) return
  const at = (...states: Notify['on'][]): readonly Place[] =>
    lines.filter(({ on }) => states.includes(on)).map(one => one.at)
  const say = (kind: string, places: readonly Place[], text: string, fix?: string): void => {
    if (places.length > 0) findings.difference(kind, places, text, fix)
  }
  say(
    'hooks',
    lines.map(one => one.at),
    'Tandem calls these as hooks: one after the other, with a time limit, and not when it finds the group running at its start',
    'for a script that runs long, write a timeout in its section of agents.ini',
  )
  if (onlyWeighted) {
    const text =
      'a check with a weight leads to BACKUP, so a sick node calls the script for BACKUP, also if it was waiting already'
    say(
      'sick-is-backup',
      at('backup', 'any', 'fault'),
      `${text}. So does a node without carrier: nothing is called for FAULT`,
    )
  } else if (movers.some(({ isWeighted }) => isWeighted))
    say(
      'sick-is-fault',
      at('backup', 'any', 'fault'),
      'a sick node calls the script for FAULT, also after a check with a weight, which led to BACKUP',
    )
  else
    say(
      'sick-holder',
      at('any', 'fault'),
      'the script for FAULT is called only on a sick node that does not run the group',
    )
  if (unit.some(side => trackersOf(side).some(({ tracked }) => tracked.some(({ weight }) => weight.value !== 0))))
    say('priority-argument', at('any'), 'the priority among the arguments is a fixed number for each node and state')
}
