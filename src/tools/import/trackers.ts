/** Reads vrrp_script and vrrp_track_process, and the lines that instances and sync groups both have. */
import { isInterfaceName } from '../../common/addresses.ts'
import { type Entry, flag, inMs, list, numberIn, onOrOff, type Rules, readBlock, value } from './blocks.ts'
import { commandIn, notifyIn, reportDefaultUser, reportPathSearch, userIn } from './commands.ts'
import { type Findings, shown } from './findings.ts'
import type { Check, Command, Notify, Place, Setting, Tracked } from './model.ts'
import type { Defined, Scope, Weight } from './scope.ts'

const usual = { intervalMs: { value: 1_000 }, timeoutMs: { value: 1_000 }, rise: { value: 1 }, fall: { value: 1 } }
const mostTracked = 1_000
const any = Number.POSITIVE_INFINITY

function weightIn(entry: Entry, nth: number, findings: Findings, most = 254): Weight | undefined {
  const weight = numberIn(entry, [-most, most], findings, 'whole', nth)
  const option = entry.words[nth + 1]
  if (option !== undefined && !/^(no)?reverse$/.test(option))
    findings.fault(
      'extra-words',
      entry.at,
      'keepalived ignores what follows the weight',
      'write each setting on its own line',
    )
  return weight && { ...weight, ...(/^(no)?reverse$/.test(option ?? '') && { isReverse: option === 'reverse' }) }
}

function define({ defined, findings }: Scope, one: Defined): void {
  const { source, name, at } = one.check
  if (!defined.has(`${source} ${name}`)) defined.set(`${source} ${name}`, one)
  else
    findings.fault('twice', at, `${shown(name)} is defined twice, and keepalived takes the first`, 'remove one of them')
}

export function readScript({ at, words: [, name = ''], block = [] }: Entry, scope: Scope): void {
  const { findings } = scope
  const times: Partial<Record<keyof typeof usual, Setting<number> | undefined>> = {}
  let weight: Weight = { value: 0 }
  let line: Entry | undefined
  let { user, isUserKnown } = scope
  const asHere = { ...scope }
  const later: (() => void)[] = []
  const seconds = (entry: Entry): Setting<number> | undefined => {
    const found = inMs(numberIn(entry, [0, 4_294], findings, /\.\d+$/.test(entry.words[1]!) ? 'decimal' : 'whole'))
    if (found && found.value % 1_000 !== 0)
      later.push(() =>
        findings.difference(
          'fraction',
          entry.at,
          'keepalived 2.2 takes only the whole seconds, at least 1. Tandem takes the fraction too',
        ),
      )
    return found && { ...found, value: found.value || 1_000 }
  }
  const rules: Rules = {
    script: value((_, entry) => (line = entry), any),
    interval: value((_, entry) => (times.intervalMs = seconds(entry) ?? times.intervalMs)),
    timeout: value((_, entry) => (times.timeoutMs = seconds(entry) ?? times.timeoutMs)),
    rise: value((_, entry) => (times.rise = numberIn(entry, [1, 2 ** 31 - 1], findings))),
    fall: value((_, entry) => (times.fall = numberIn(entry, [1, 2 ** 31 - 1], findings))),
    // keepalived complains about a weight beyond 253, and then takes it.
    weight: value((_, entry) => (weight = weightIn(entry, 1, findings, 2 ** 31 - 1) ?? weight), any),
    user: value((_, entry) => {
      user = userIn(entry.words.slice(1), entry.at, findings)
      isUserKnown = true
    }, 2),
    init_fail: flag(entry => findings.idle('init', entry.at, 'Tandem waits for the first result of a check')),
  }
  readBlock(block, rules, 'in vrrp_script', findings)
  if (line === undefined)
    return findings.fault(
      'no-script',
      at,
      `${shown(name)} has no line "script", so keepalived ignores it`,
      'write that line',
    )
  const read = commandIn(line, findings)
  if (read === undefined) return
  if (read.rest.length > 0) {
    const text =
      'keepalived takes only one word, or one text in quotes, for the command. It ignores the rest, as the import does'
    findings.fault(
      'extra-words',
      line.at,
      text,
      'write script "PROGRAM ARGUMENTS", and each other setting on its own line',
    )
  }
  const intervalMs = times.intervalMs ?? usual.intervalMs
  // keepalived lets a shell open what follows a leading "<".
  const [, opened] = /^<\s*(\/\S*)$/.exec(read.words.join(' ')) ?? []
  const [, host, port] = /^\/dev\/tcp\/([^/]+)\/(\d+)$/.exec(opened ?? '') ?? []
  const tcp = host && `${host.includes(':') ? `[${host}]` : host}:${port}`
  const words = opened !== undefined && tcp === undefined ? ['test', '-r', opened] : read.words
  if (!isUserKnown && tcp === undefined) later.push(() => reportDefaultUser(at, asHere))
  if (tcp)
    later.push(() =>
      findings.difference(
        'tcp',
        line!.at,
        'Tandem opens the port itself. With keepalived that works only where /bin/sh is bash',
      ),
    )
  const check: Check = {
    at,
    name,
    source: 'script',
    command: { at: line.at, words, user: tcp === undefined ? user : undefined },
    tcp,
    intervalMs,
    timeoutMs: times.timeoutMs ?? { value: intervalMs.value },
    rise: times.rise ?? usual.rise,
    fall: times.fall ?? usual.fall,
  }
  if (opened === undefined) later.push(() => reportPathSearch(check.command, findings))
  define(scope, { check, weight, report: () => later.splice(0).map(say => say()) })
}

/** The kernel keeps only so much of the name of a process. */
const longestProcessName = 15

export function readProcess({ at, words: [, name = ''], block = [] }: Entry, scope: Scope): void {
  const { findings } = scope
  let weight: Weight = { value: 0 }
  let command: Command | undefined
  let fall: Setting<number> = usual.fall
  const unfit: Place[] = []
  const delay = value((_, entry) => {
    const seconds = numberIn(entry, [0, 999], findings, 'decimal')
    if (seconds) fall = { ...seconds, value: Math.ceil(seconds.value) + 1 }
  })
  const rules: Rules = {
    process: value((word, entry) => {
      const pattern = word.slice(0, longestProcessName).replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
      command ??= { at: entry.at, words: ['pgrep', '-x', pattern] }
      if (entry.words.length > 2) unfit.push(entry.at)
    }, any),
    weight: value((_, entry) => (weight = weightIn(entry, 1, findings) ?? weight), any),
    quorum: value((word, entry) => word === '1' || unfit.push(entry.at)),
    delay,
    terminate_delay: delay,
    fork_delay: { read: entry => findings.idle('process', entry.at, 'Only for keepalived itself') },
    ...Object.fromEntries(
      ['quorum_max', 'full_command', 'param_match'].map(word => [
        word,
        { read: (entry: Entry) => unfit.push(entry.at) },
      ]),
    ),
  }
  readBlock(block, rules, 'in vrrp_track_process', findings)
  if (command === undefined)
    return findings.fault(
      'no-script',
      at,
      `${shown(name)} names no process, so keepalived ignores it`,
      'write process NAME',
    )
  const report = (): void => {
    const fix = 'write a vrrp_script with pgrep in its place'
    if (unfit.length > 0) findings.refusal('tracker', unfit, 'the import carries over only the name of a process', fix)
    else
      findings.difference(
        'polled',
        at,
        'keepalived hears at once that a process has ended. Tandem runs pgrep each second',
      )
  }
  define(scope, { check: { ...usual, at, name, source: 'process', command, fall }, weight, report })
}

function linkCheck({ at, words: [name = ''] }: Entry, { findings }: Scope): Defined | undefined {
  if (!isInterfaceName(name))
    return void findings.refusal('interface', at, `"${shown(name)}" is not the name of an interface`, 'correct it')
  const command = { at, words: ['grep', '-qx', '1', `/sys/class/net/${name}/carrier`] }
  return { check: { ...usual, at, name, source: 'interface', command }, weight: { value: 0 }, report: () => undefined }
}

export interface Tracking {
  readonly tracked: Tracked[]
  readonly notifies: Notify[]
  alert?: Setting<boolean>
}

export function trackingRules(into: Tracking, scope: Scope): Rules {
  const { findings } = scope
  const track = (source: Check['source']) =>
    list(findings, item => {
      const { at, words } = item
      const [name = '', option] = words
      const key = `${source} ${name}`
      if (++scope.trackedCount > mostTracked)
        return findings.refusal('limit', at, `the file tracks more than ${mostTracked} things`, 'write fewer entries')
      scope.named.add(key)
      const found = source === 'interface' ? linkCheck(item, scope) : scope.defined.get(key)
      const ignore = (why: string, fix: string): void =>
        findings.fault('not-tracked', at, `${why}, so keepalived ignores the entry, as the import does`, fix)
      if (found === undefined) {
        const keyword = source === 'script' ? 'vrrp_script' : 'vrrp_track_process'
        if (source !== 'interface')
          ignore(
            `no ${keyword} ${shown(name)} is defined above this line`,
            `write the ${keyword} above, or remove the entry`,
          )
      } else if (option !== undefined && (option !== 'weight' || words.length < 3))
        ignore(`only "weight NUMBER" may follow ${shown(name)}`, 'write each name on its own line')
      else if (into.tracked.some(({ check }) => check.source === source && check.name === name))
        ignore(`${shown(name)} is tracked twice`, 'remove one entry')
      else {
        const own = option && weightIn({ ...item, at: { ...at, keyword: `${at.keyword} weight` } }, 2, findings)
        const { isReverse, ...weight } = { ...found.weight, ...own }
        const fix = 'write a script that fails when the node should give up the address, and remove "reverse"'
        if (isReverse)
          findings.refusal('reverse', weight.at ?? at, 'with reverse, a check that passes counts against the node', fix)
        found.report()
        into.tracked.push({ at, check: found.check, weight })
      }
    })
  const notify = value((_, entry) => {
    if (into.notifies.some(({ at }) => at.keyword === entry.at.keyword))
      return findings.fault(
        'twice',
        entry.at,
        'it is written twice, and keepalived takes the first',
        'remove one of them',
      )
    const found = notifyIn(entry, scope)
    if (found) into.notifies.push(found)
  }, any)
  return {
    track_script: track('script'),
    track_process: track('process'),
    track_interface: track('interface'),
    ...Object.fromEntries(['', '_master', '_backup', '_fault', '_stop'].map(ending => [`notify${ending}`, notify])),
    smtp_alert: onOrOff(findings, setting => {
      into.alert = setting
    }),
  }
}
