/**
 * Services that fail and recover for a real Nagios, and the count of the notifications about that. Each change of a service is an
 * event with a number. The check prints this number, so each mail shows which event it is about.
 */
import { chmodSync, mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { peek, until } from '../hosts/shell.ts'

export interface Count {
  readonly events: number
  /** The numbers of the events without a mail. */
  readonly missing: readonly number[]
  /** The number of an event, once for each mail about it after the first. */
  readonly doubled: readonly number[]
}

export interface Events {
  /** Definitions of a host, its services and a contact. They need the commands notify-host-by-email and notify-service-by-email. */
  readonly objects: string
  /** The path of a replacement for `mail`. It reads the mail, waits, and only then records it as sent. */
  readonly mailer: string
  setMailerDelay(ms: number): void
  /** Makes the next service fail or recover. Returns the number of the event. */
  next(): number
  /** Causes one event a second, until `finish`. */
  begin(): void
  /** Causes no more events, and waits for their mails. An event that has none after `limitMs` counts as missing. */
  finish(limitMs?: number): Promise<Count>
  /** Whether the mailer has begun to send a mail about this event. */
  isBegun(event: number): boolean
  /** When the first mail about this event was sent, by the wall clock; undefined: not yet. */
  sentAtMs(event: number): number | undefined
}

/** With one event a second, a service keeps its state for this many seconds: long enough for a take-over and two checks. */
const services = 30

/** Lines for nagios.cfg with which the intervals of `Events.objects` are seconds. */
export const quickChecks = `interval_length=1
check_workers=2
enable_flap_detection=0
check_for_updates=0
use_syslog=0
cached_service_check_horizon=0
`

/** @param dir a new folder that the user nagios can reach under the same path on all hosts. */
export function openEvents(dir: string): Events {
  mkdirSync(dir)
  chmodSync(dir, 0o777)
  const put = (name: string, text: string): void => {
    writeFileSync(join(dir, 'new'), text, { mode: 0o755 })
    renameSync(join(dir, 'new'), join(dir, name))
  }
  const lines = (name: string): number[][] =>
    (peek(join(dir, name))?.match(/^\d+.*$/gm) ?? []).map(line => line.split(' ').map(Number))
  const setMailerDelay = (ms: number): void => put('delay', `${ms / 1_000}\n`)
  for (let service = 0; service < services; service++) put(`s${service}`, 'echo fine\n')
  put('mail', mailerScript(dir))
  setMailerDelay(300)

  let events = 0
  let timer: NodeJS.Timeout | undefined
  function next(): number {
    const fails = Math.floor(events / services) % 2 === 0
    put(`s${events % services}`, `echo event ${events + 1}; exit ${fails ? 2 : 0}\n`)
    return ++events
  }
  function count(): Count {
    const sent = lines('sent').map(([event]) => event!)
    const all = Array.from({ length: events }, (_, at) => at + 1)
    const doubled = sent.filter((event, at) => sent.indexOf(event) < at)
    return { events, missing: all.filter(event => !sent.includes(event)), doubled }
  }
  return {
    objects: objectsFor(dir),
    mailer: join(dir, 'mail'),
    setMailerDelay,
    next,
    begin() {
      timer = setInterval(next, 1_000).unref()
    },
    async finish(limitMs = 20_000) {
      clearInterval(timer)
      await until('all mails', limitMs, () => count().missing.length === 0, 100).catch(() => undefined)
      return count()
    },
    isBegun: event => lines('begun').some(([begun]) => begun === event),
    sentAtMs: event => lines('sent').find(([sent]) => sent === event)?.[1],
  }
}

const mailerScript = (dir: string): string => `#!/bin/sh
event=$(sed -n 's/^event //p')
read -r delay <${dir}/delay
echo "$event" >>${dir}/begun
sleep "$delay"
echo "$event $(date +%s%3N)" >>${dir}/sent
`

/** One definition of an object file. */
export const define = (type: string, values: Readonly<Record<string, string | number>>): string =>
  `define ${type} {\n${Object.entries(values)
    .map(([name, value]) => `  ${name} ${value}\n`)
    .join('')}}\n`

export const contact = define('contact', {
  contact_name: 'admin',
  email: 'admin@example.com',
  host_notification_options: 'd,r',
  service_notification_options: 'w,u,c,r',
  host_notification_commands: 'notify-host-by-email',
  service_notification_commands: 'notify-service-by-email',
})

function objectsFor(dir: string): string {
  const service = (_: unknown, at: number): string =>
    define('service', {
      host_name: 'server',
      service_description: `s${at}`,
      check_command: `read-state!s${at}`,
      max_check_attempts: 2,
      check_interval: 2,
      retry_interval: 1,
      notification_interval: 0,
      contacts: 'admin',
    })
  return [
    define('command', { command_name: 'read-state', command_line: `/bin/sh ${dir}/$ARG1$` }),
    contact,
    define('host', { host_name: 'server', max_check_attempts: 1, contacts: 'admin' }),
    ...Array.from({ length: services }, service),
  ].join('')
}
