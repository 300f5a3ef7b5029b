/** The services that Nagios checks in the guests. Each change of a service is an event, and has a number that its mail repeats. */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Lab } from '../../lab/lab.ts'
import { define } from '../events.ts'

export const serviceCount = 8
export const checkEveryMs = 3_000

export interface Services {
  /** Lets the next service fail or recover. Returns the number of the event. */
  change(): number
}

/** The check of a service is a script in the folder that this machine shares with the guests. */
export function openServices(lab: Lab): Services {
  const folder = join(lab.dir, 'share/services')
  const set = (service: number, script: string): void => {
    writeFileSync(join(folder, 'next'), script)
    renameSync(join(folder, 'next'), join(folder, String(service)))
  }
  mkdirSync(folder)
  for (let service = 0; service < serviceCount; service += 1) set(service, 'echo well\n')
  let events = 0
  return {
    change() {
      const event = events++
      const fails = Math.floor(event / serviceCount) % 2 === 0
      set(event % serviceCount, `echo event ${event}; exit ${fails ? 2 : 0}\n`)
      return event
    },
  }
}

const service = (name: string, values: Parameters<typeof define>[1]): string =>
  define('service', { use: 'generic-service', host_name: 'lab', service_description: name, ...values })

const checked = (_: unknown, nth: number): string =>
  service(`service-${nth}`, {
    check_command: `script!${nth}`,
    check_interval: checkEveryMs / 60_000,
    max_check_attempts: 1,
    notification_interval: 0,
    flap_detection_enabled: 0,
  })

const forSample = (_: unknown, nth: number): string =>
  service(`sample-${nth}`, {
    check_command: 'script!none',
    active_checks_enabled: 0,
    initial_state: 'c',
    notifications_enabled: 0,
  })

/**
 * The object definitions. They use Debian's templates, and so its contact and its notification commands.
 *
 * @param samples the number of further services, which are always critical and never notify: see samples.ts
 */
export const objects = (samples: number): string =>
  [
    define('command', { command_name: 'script', command_line: '/bin/sh /lab/share/services/$ARG1$' }),
    define('host', { use: 'generic-host', host_name: 'lab', max_check_attempts: 1, contact_groups: 'admins' }),
    ...Array.from({ length: serviceCount }, checked),
    ...Array.from({ length: samples }, forSample),
  ].join('')
