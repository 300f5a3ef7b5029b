/** Finds the checks of a group that can move it, and compares them between the files. */
import { type Findings, shown } from './findings.ts'
import type { Both, Check, Tracked } from './model.ts'
import { isBuiltIn, priorityOf } from './priority.ts'
import { both, headOf, trackersOf, type Unit } from './units.ts'

/** A check that becomes `healthy::`. */
export interface Mover {
  readonly check: Check
  /** keepalived goes to BACKUP when it fails, not to FAULT. */
  readonly isWeighted: boolean
}

/** The entries of each node for one check. */
type Uses = Both<readonly Tracked[]>

export const wordsOf = ({ command }: Check): string => command.words.join('\n')

const hasNoWeight = (entries: readonly Tracked[]): boolean => entries.some(({ weight }) => weight.value === 0)

function usesOf(unit: Unit, findings: Findings): readonly Uses[] {
  const [first, second] = both(unit, side => {
    const byCheck = new Map<string, Tracked[]>()
    for (const one of trackersOf(side).flatMap(({ tracked }) => tracked)) {
      const key = `${one.check.source} ${one.check.name}`
      if (isBuiltIn(one, side))
        findings.idle('carrier', one.at, 'keepalived ignores this entry, because it watches this interface anyway')
      else byCheck.set(key, [...(byCheck.get(key) ?? []), one])
    }
    return byCheck
  })
  // The same check may have another name in the other file.
  const renamed = ({ check }: Tracked): string | undefined =>
    [...second.keys()].find(key => !first.has(key) && wordsOf(second.get(key)![0]!.check) === wordsOf(check))
  const uses = [...first].map(([key, entries]): Uses => {
    const same = second.has(key) ? key : (renamed(entries[0]!) ?? key)
    const others = second.get(same) ?? []
    second.delete(same)
    return [entries, others]
  })
  return [...uses, ...[...second.values()].map((entries): Uses => [[], entries])]
}

export function moversOf(unit: Unit, home: 0 | 1, isEqual: boolean, findings: Findings): readonly Mover[] {
  const holders = isEqual ? [0, 1] : [home]
  /** Whether the other node takes the group from its usual holder, while these checks fail there. */
  const moves = (failing: readonly Uses[], despiteNopreempt = false): boolean => {
    const checks = new Set(failing.flat(2).map(({ check }) => check))
    return holders.some(nth => {
      const [side, other] = [unit[nth]!, unit[1 - nth]!]
      return side.instances.some((one, at) => {
        const rival = other.instances[at]!
        const isLower = priorityOf(one, side, check => checks.has(check)) < priorityOf(rival, other)
        return isLower && (despiteNopreempt || rival.preempt.value)
      })
    })
  }
  const all = usesOf(unit, findings)
  const weak = all.filter(uses => !uses.some(hasNoWeight) && !moves([uses]))
  for (const uses of weak) {
    const entries = uses.flat()
    const ignored = holders.flatMap(nth => uses[nth]!).find(one => one.ignored)?.ignored
    const [first, second] = both(unit, side => priorityOf(side.instances[0]!, side))
    const reasons: readonly (readonly [boolean, string])[] = [
      [ignored !== undefined, `keepalived ignores a check with a weight ${ignored}`],
      [
        holders.every(nth => uses[nth]!.length === 0),
        `${unit[home].node} has the higher priority, and does not track it`,
      ],
      [moves([uses], true), 'the other node has nopreempt'],
      [moves(weak), 'only several weights together exceed the difference of the priorities'],
      [true, `its weight does not exceed the difference of the priorities, ${Math.abs(first - second)}`],
    ]
    const [, why] = reasons.find(([is]) => is)!
    const text = `a failure of ${shown(entries[0]!.check.name)} alone never moves the address, because ${why}. So the group does not get the check`
    const fix =
      'if it should move the address, see that it passes today, remove the weight in both files, and import again'
    const at = entries.map(({ weight }) => weight.at)
    findings.fault('weight', at, text, fix)
  }
  return all
    .filter(uses => !weak.includes(uses))
    .map(uses => {
      const entries = [...uses[home], ...uses[1 - home]!]
      const at = entries.map(entry => entry.at)
      compareChecks(uses, unit, home, findings)
      if (hasNoWeight(entries))
        findings.difference(
          'all-sick',
          at,
          'if a check fails on both nodes, keepalived withdraws the address. Tandem keeps it where it is',
          undefined,
          'if both nodes are sick, keepalived withdraws the address; Tandem keeps it',
        )
      if (entries.some(({ weight }) => weight.value !== 0)) {
        const text =
          'Tandem has no weights: a group leaves a node whose check fails for one where fewer fail, and otherwise stays'
        findings.difference(
          'no-weights',
          at,
          `${text}. keepalived compares the priorities, also if both nodes fail, and moves nothing to a node with nopreempt`,
          undefined,
          'there are no weights. keepalived compares them also if both nodes fail, and moves nothing to a node with nopreempt',
        )
      }
      return { check: entries[0]!.check, isWeighted: !hasNoWeight(entries) }
    })
}

const times = { intervalMs: 'interval', timeoutMs: 'timeout', rise: 'rise', fall: 'fall' } as const

function compareChecks(uses: Uses, unit: Unit, home: 0 | 1, findings: Findings): void {
  const [mine, other] = [uses[home][0], uses[1 - home]![0]]
  if (mine === undefined || other === undefined) {
    const { at, check } = (mine ?? other)!
    const [has, lacks] = mine ? [unit[home], unit[1 - home]!] : [unit[1 - home]!, unit[home]]
    const text = `the files differ: only ${has.node} tracks ${shown(check.name)}. Tandem runs the check on both nodes`
    return findings.task(
      'one-sided',
      [at, check.command.at, headOf(lacks).at],
      text,
      `see that it passes on ${lacks.node}`,
    )
  }
  const checks = [mine.check, other.check] as const
  const name = shown(mine.check.name)
  if (wordsOf(mine.check) !== wordsOf(other.check) || mine.check.command.user !== other.check.command.user) {
    const text = `the command of ${name}, or its user, differs between the files, and Tandem's files are the same on both nodes`
    const fix = 'write the same in both: ask 127.0.0.1, or put what differs into a script with the same path'
    const at = checks.map(({ command }) => command.at)
    findings.refusal('differs', at, text, fix)
  }
  if (mine.weight.value !== other.weight.value) {
    const text = `the weight of ${name} differs between the files. Tandem moves the group from either node when the check fails`
    findings.fault('differs', [mine.weight.at ?? mine.at, other.weight.at ?? other.at], text)
  }
  for (const key of Object.keys(times) as (keyof typeof times)[]) {
    const settings = both(checks, check => check[key])
    if (settings[0].value === settings[1].value || settings.every(({ at }) => at === undefined)) continue
    const text = `the ${times[key]} of ${name} differs between the files. The import takes that of ${unit[home].node}`
    const at = both(settings, ({ at }, nth) => at ?? checks[nth].at)
    findings.fault('differs', at, text, 'for another value, edit agents.ini')
  }
}
