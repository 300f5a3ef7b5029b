/** Reads the `alert` lines of ha.cf. Each line says how Tandem sends its messages to people: by mail or with a program. */
import type { Entry } from './entries.ts'
import type { HostFacts } from './inputs.ts'
import type { Word } from './lines.ts'
import { writableByOthers } from './permissions.ts'
import { closestWord, type Diagnostics, rangeOf } from './problem.ts'
import { shownCommand } from './secretParts.ts'
import type { AlertWay } from './settings.ts'

/** The programs that send mail: `server` through the mail server of this host, `relay` through the relay that the line names. */
export const mailPrograms = { server: '/usr/sbin/sendmail', relay: '/usr/bin/curl' } as const

/** Each of these packages contains a program `sendmail`. */
const mailPackages = 'install one of the packages postfix, exim4, nullmailer or msmtp-mta'

const usages = {
  mail: 'alert mail ADDRESS ..., or alert mail ADDRESS ... via RELAY',
  program: 'alert program /path/to/program ARGUMENT ...',
  mon: 'alert mon /usr/lib/mon/alert.d/NAME.alert ARGUMENT ...',
} as const
type Kind = AlertWay['kind']
const kinds = Object.keys(usages) as Kind[]

/**
 * Matches a mail address such as `ops@example.com`, or a local user name. A leading `-` is refused: `sendmail` would see an option.
 */
const address = /^(\w[\w-]*|[\w.!#$%&*+/=?^~{}][\w.!#$%&*+/=?^~{}-]*@[\w[][\w.:[\]-]*)$/
const relay = /^(\[[0-9a-fA-F:]+\]|[A-Za-z0-9][A-Za-z0-9.-]*)(:[1-9]\d{0,4})?$/

export const isMailAddress = (text: string): boolean => address.test(text)
export const isRelay = (text: string): boolean => relay.test(text)

export function readAlerts(entries: readonly Entry[], host: HostFacts, diagnostics: Diagnostics): AlertWay[] {
  return entries
    .filter(entry => entry.directive === 'alert' && entry.isValid)
    .flatMap(entry => {
      const way = readAlert(entry, diagnostics)
      if (way !== undefined) checkProgram(way, entry, host, diagnostics)
      return way ?? []
    })
}

function readAlert({ word, values }: Entry, diagnostics: Diagnostics): AlertWay | undefined {
  const [first, second, ...rest] = values as [Word, ...Word[]]
  const kind = kinds.find(known => known === first.text.toLowerCase())
  if (kind === undefined) {
    const why = 'the first word says how the message is sent'
    const fix = `write ${meantBy(values)}`
    diagnostics.error('HA190', first, { text: `"${first.text}" is not "mail", "program" or "mon"`, why, fix })
    return undefined
  }
  if (second === undefined) {
    const what = kind === 'mail' ? 'an address' : 'a program'
    const fix = `write ${usages[kind]}`
    diagnostics.error('HA109', rangeOf(word, first), {
      text: `alert ${kind} without ${what}`,
      why: `${what} is missing`,
      fix,
    })
    return undefined
  }
  if (kind === 'mail') return readMail([second, ...rest], diagnostics)
  if (second.text.startsWith('/')) return { kind, program: second.text, args: rest.map(({ text }) => text) }
  const fix = 'write the full path'
  diagnostics.error('HA113', second, { text: `"${second.text}" is not a full path`, why: 'it must begin with /', fix })
  return undefined
}

/** The line that the operator probably meant, if the first word is missing or misspelt. */
function meantBy(values: readonly Word[]): string {
  const [first, ...others] = values.map(({ text }) => text) as [string, ...string[]]
  const meant = closestWord(first, kinds)
  if (first.startsWith('/')) return ['alert', first.includes('/mon/') ? 'mon' : 'program', first, ...others].join(' ')
  if (first.includes('@')) return ['alert mail', first, ...others].join(' ')
  return meant === undefined ? usages.mail : ['alert', meant, ...others].join(' ')
}

/** Before another word, `VIA` in capitals is the name of a local user. */
const isRelayOnly = (word: Word | undefined): boolean => word !== undefined && !address.test(word.text)

function readMail(words: readonly Word[], diagnostics: Diagnostics): AlertWay | undefined {
  const at = words.findIndex(({ text }, nth) => text === 'via' || (/^via$/i.test(text) && isRelayOnly(words[nth + 1])))
  const to = at < 0 ? words : words.slice(0, at)
  const [through, ...more] = at < 0 ? [] : words.slice(at + 1)
  const wrong = to.find(({ text }) => !address.test(text))
  if (wrong !== undefined) {
    const fix = 'write addresses such as ops@example.com, with a blank between them'
    diagnostics.error('HA191', wrong, {
      text: `"${wrong.text}" is not a mail address`,
      why: 'nothing can be sent to it',
      fix,
    })
    return undefined
  }
  if (at >= 0 && (to.length === 0 || through === undefined || more.length > 0 || !relay.test(through.text))) {
    const fix =
      'write addresses, then "via", then one host, such as: alert mail ops@example.com via relay.example.com:25'
    const text = '"via" needs an address before it and one mail relay after it'
    const why = 'the relay must be one HOST or HOST:PORT'
    diagnostics.error('HA191', rangeOf(words[at]!, words.at(-1)!), { text, why, fix })
    return undefined
  }
  return { kind: 'mail', to: to.map(({ text }) => text), ...(through === undefined ? {} : { relay: through.text }) }
}

/**
 * Warns if the program for an `alert` line is missing or unsafe to run. This is not an error: the cluster must start without it
 * too.
 */
function checkProgram(way: AlertWay, { values }: Entry, host: HostFacts, diagnostics: Diagnostics): void {
  const program = programOf(way)
  const owned = diagnostics.hasUnlistedWarnings() ? undefined : host.programAt?.(program)
  if (owned === undefined) return
  const at = way.kind === 'mail' ? values[0]! : values[1]!
  const why = 'this alert line sends no messages'
  const [open] = writableByOthers(owned)
  if (open !== undefined) diagnostics.warning('HA192', at, { ...open, why: `Tandem does not run it, so ${why}` })
  const fault = host.programFault?.(program)
  if (fault) return diagnostics.warning('HA192', at, { ...fault, why: 'this alert line may send no messages' })
  if (owned.length > 0) return
  const fix =
    way.kind !== 'mail' ? 'install it, or correct the path' : way.relay ? 'install the package curl' : mailPackages
  diagnostics.warning('HA192', at, { text: `${program} is missing, or cannot be executed`, why, fix })
}

export const programOf = (way: AlertWay): string =>
  way.kind === 'mail' ? mailPrograms[way.relay === undefined ? 'server' : 'relay'] : way.program

/** The line as in ha.cf, without the word `alert` and the arguments of a program. */
export const sayAlert = (way: AlertWay): string =>
  way.kind === 'mail'
    ? `mail ${way.to.join(' ')}${way.relay === undefined ? '' : ` via ${way.relay}`}`
    : `${way.kind} ${shownCommand(way.program, way.args)}`
