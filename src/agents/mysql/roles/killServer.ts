/** Ends the database server of this node with SIGKILL, so that it says nothing more to its clients. Its unit starts it again. */
import { ownMs, pause } from '../../../system/clock.ts'
import { explain } from '../../../system/ran.ts'
import { type Pair, withOwn } from '../pair/pair.ts'
import { serverAccount } from '../server/logFiles.ts'

export const toKillServer = (node: string): string =>
  `kill its process on ${node}: systemctl kill -s KILL mariadb (or mysql)`

/** Returns why that has failed, or undefined. */
export async function killServer(pair: Pair): Promise<string | undefined> {
  const { host, resource, settings } = pair
  const [row] = await withOwn(pair, session => session.query('SELECT @@pid_file AS file'))
  const file = String(row?.['file'])
  const asServer = { resource, action: 'stop', timeoutMs: settings.answerWithinMs, graceMs: 0, ...serverAccount(pair) }
  const pid = (
    await host.run({ ...asServer, file: 'sh', args: ['-c', '[ -f "$1" ] && head -c 20 -- "$1"', 'sh', file] })
  ).output.trim()
  // The account of the server can write that file, and a server in a container has another number there.
  const runs = (): boolean => /(^|\/)(mariadbd|mysqld)\0/.test(host.read(`/proc/${pid}/cmdline`) ?? '')
  if (!/^[1-9]\d*$/.test(pid) || !runs()) return `${file} does not name the process of the database server`
  const args = ['-c', 'kill -s KILL "$1"', 'sh', pid]
  const ran = await host.run({ ...asServer, file: 'sh', args })
  if (!ran.ok) return explain({ ...ran, command: `kill -s KILL ${pid}` })
  for (const untilMs = ownMs(host.clock) + settings.answerWithinMs; runs(); await pause(host.clock, 20))
    if (ownMs(host.clock) >= untilMs) return `the process ${pid} of the database server does not end`
  return undefined
}
