/** Writes scripts for play.pl, and tells what bin/last-resort has done. Times are milliseconds since its start. */
import { eventsIn, playerOf } from '../perlScenes.ts'

/** A key of FakeSystem.pm and its value. Without a value, the fact ends. */
export type Fact = readonly [key: string, value?: string | number]

const line = (...words: readonly (string | number | undefined)[]) =>
  `${words
    .filter(word => word !== undefined)
    .join('\t')
    .replaceAll('\n', '\\n')}\n`

export const at = (ms: number, ...facts: readonly Fact[]) => facts.map(fact => line('set', ms, ...fact)).join('')
/** The facts change so long after each event that begins with these words. */
export const on = (event: string, afterMs: number, ...facts: readonly Fact[]) =>
  facts.map(fact => line('on', event, afterMs, ...fact)).join('')

/** The clock of FakeSystem.pm at the start. */
const zeroMs = 1_000_000

export const runs = (pid: number, startMs = -5_000, state = 'S'): Fact => [
  `/proc/${pid}/stat`,
  `${pid} (a) b) ${state} ${'0 '.repeat(18)}${(zeroMs + startMs) / 10} 0`,
]
export const ends = (pid: number): Fact => [`/proc/${pid}/stat`]
/** How the run folder names a process that `runs`. */
export const named = (pid: number) => `${pid} ${(zeroMs - 5_000) / 10}`

export const file = (name: string, text?: string): Fact => [`/run/tandem/${name}`, text]
export const alive = (ms: number) => file('alive', `  ${((zeroMs + ms) / 1_000).toFixed(2)}`)
export const ended = (how: 'restarted' | 'paused' | 'crashed' | 'hung') => file(how, '')
export const tandemd = (state: string): Fact => ['tandemd.service ActiveState', state]
export const takes = (command: string, ms: number): Fact => [`takes ${command}`, ms]
export const fails = (command: string): Fact => [`fails ${command}`, 1]
export const works = (command: string): Fact => [`fails ${command}`]

export const beatPid = 70
export const web = 'group web\nprogram 20000 0 /web stop'
export const address = 'group ip\naddress 10.0.0.9'

/** Keepalive, deadtime, grace, and the limits for a hang of tandemd, a hang of tandem-beat and a restart. */
const usualTimes = '1000 10000 14000 11000 2500 10000'

export const held = (groups = web, { times = usualTimes, beat = beatPid } = {}) =>
  file('held', `timing ${times}\nbeat ${named(beat)}\n${groups}\n`)

/** tandemd has just ended, and systemd is starting it again. tandem-beat runs. Later facts replace earlier ones. */
export const host = (...facts: readonly Fact[]) =>
  at(
    0,
    held(),
    alive(0),
    tandemd('activating'),
    runs(beatPid),
    ['listens /run/tandem-beat/beat.sock', 0],
    ['device eth0', 1],
    ['address eth0 10.0.0.1/24', 1],
    ['address eth0 10.0.0.9/24', 1],
    ...facts,
  ) + on('done systemctl --no-block stop tandemd', 0, tandemd('inactive'))

function seenIn(text: string) {
  const events = eventsIn(text).toSorted((one, other) => one.atMs - other.atMs)
  const lines = events.map(({ kind, what }) => `${kind} ${what}`)
  const of = (wanted: string) => events.filter(({ kind }) => kind === wanted).map(({ what }) => what)
  const msOf = (start: string) => events[lines.findIndex(line => line.startsWith(start))]?.atMs
  return {
    of,
    /** The events that match, in order. */
    story: (pattern: RegExp) => lines.filter(line => pattern.test(line)),
    /** The time of the first event that begins with these words. */
    msOf,
    /** When the program gave up the wait; undefined if it stopped nothing. */
    gaveUpMs: msOf('say the daemons of Tandem'),
    code: Number(of('exit')[0]),
  }
}

export type Seen = ReturnType<typeof seenIn>

export const playAll = playerOf('test/bin/last-resort/play.pl', seenIn)
