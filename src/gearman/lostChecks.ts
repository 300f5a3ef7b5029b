/**
 * Schedules the checks again that were open when a connection to Nagios ended. Nagios drops their results, and would notice that
 * only after ten minutes. A job does not name its host or service, so this file finds them in status.dat.
 */
import { constants, open, readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { NagiosConfig } from './nagiosConfig.ts'
import { fieldsOf } from './querySocket.ts'

/**
 * The external commands for all checks that were due at `lostAtS` (seconds since 1970) and have no result in `status`. If the file
 * is older than `lostAtS`, some of them have a result by now; they then run once more.
 */
export function recheckCommands(status: string, lostAtS: number, intervalS: number): string[] {
  const checksHosts = !/^\tactive_host_checks_enabled=0$/m.test(status)
  return [...status.matchAll(/^(host|service)status \{\n(.*?)^\t\}$/gms)].flatMap(([, kind, body = '']) => {
    const { host_name, service_description, ...object } = fieldsOf(body.match(usedLines) ?? [])
    const [lastS, nextS] = [Number(object.last_check), Number(object.next_check)]
    if (object.active_checks_enabled !== '1' || nextS === 0) return []
    if (object.should_be_scheduled !== '1' && lastS >= nextS) return []
    if (kind === 'service')
      return nextS <= lostAtS ? [`SCHEDULE_SVC_CHECK;${host_name};${service_description};${lostAtS}`] : []
    // While Nagios waits for the result of a host, it postpones each further check by one interval, unless that check is forced.
    const everyS = Number(object.check_interval) * intervalS
    const isPostponed = lastS > 0 && lastS + everyS < lostAtS && nextS <= lostAtS + everyS
    return checksHosts && (nextS <= lostAtS || isPostponed)
      ? [`SCHEDULE_FORCED_HOST_CHECK;${host_name};${lostAtS}`]
      : []
  })
}

const usedLines =
  /(?<=^\t)(?:host_name|service_description|(?:last|next)_check|check_interval|active_checks_enabled|should_be_scheduled)=.*/gm

/** Sends the commands, and returns their number. Rejects if Nagios does not read its command file. */
export async function recheck({ statusFile, commandFile, intervalS }: NagiosConfig, lostAtS: number): Promise<number> {
  const commands = recheckCommands(await readFile(statusFile, 'utf8'), lostAtS, intervalS)
  const pipe = await open(commandFile, constants.O_WRONLY | constants.O_NONBLOCK)
  const isFull = (error: NodeJS.ErrnoException): boolean | Promise<never> =>
    error.code === 'EAGAIN' || Promise.reject(error)
  try {
    // One write for each line: a pipe does not mix short writes with those of other programs.
    for (const command of commands)
      while (await pipe.write(`[${lostAtS}] ${command}\n`).then(() => false, isFull)) await sleep(20)
  } finally {
    await pipe.close()
  }
  return commands.length
}
