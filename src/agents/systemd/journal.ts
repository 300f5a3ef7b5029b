/** Finds the line of the journal that says why a unit did not start. */
import { lastLine } from '../../system/ran.ts'
import type { Asker } from './show.ts'

/** What systemd writes at each start or failure. */
const routine =
  /^(-- |(Starting|Started|Stopping|Stopped|Finished|Mounting|Failed to (start|mount|listen on)|Assertion failed for|Dependency failed for) )|^\S+: (Failed with result|Consumed|Scheduled restart|Deactivated)/
const complaint = /error|fatal|emerg|panic|fail|cannot|can't|could not|unable|denied|invalid|no such|not found|in use/i

/** Databases mark the level of each line, and their notes have words of complaint too. */
const grave = /\[ERROR\]|\b(FATAL|PANIC): |invalid value for parameter/

/** The first grave line or complaint of the program; else its last line; else the first remark of systemd. */
export function usefulLine(unit: string, journal: string): string | undefined {
  const lines = journal.split('\n').filter(line => line.trim() !== '' && !routine.test(line))
  const own = lines.filter(line => !line.startsWith(`${unit}: `))
  const first = (pattern: RegExp): string | undefined => own.find(one => pattern.test(one))
  const line = first(grave) ?? first(complaint) ?? own.at(-1) ?? lines[0]?.slice(unit.length + 2)
  return line === undefined ? undefined : lastLine(line)
}

/** @param sinceMs a time of the monotonic clock */
export async function journalLine({ host, resource }: Asker, unit: string, sinceMs: number) {
  const journalctl = (timeoutMs: number, ...args: readonly string[]) =>
    host.run({ resource, action: 'log', file: 'journalctl', args, timeoutMs, graceMs: 200 })
  await journalctl(5_000, '--sync') // the last lines may still be on their way
  const since = `--since=@${Math.floor((Date.now() - (host.clock.nowMs() - sinceMs)) / 1_000)}`
  const ran = await journalctl(15_000, '--quiet', '--no-pager', '--output=cat', '--lines=40', since, '-u', unit)
  return ran.ok ? usefulLine(unit, ran.output) : undefined
}
