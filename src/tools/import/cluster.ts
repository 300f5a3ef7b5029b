/** Makes ha.cf, whose lines hold for all groups. */
import { exactSpan } from '../../common/duration.ts'
import { listed } from '../../common/words.ts'
import { isMailAddress, isRelay } from '../../config/alerts.ts'
import { haCfFor, type Wishes } from '../setup/texts.ts'
import { type Pace, timesOf } from '../setup/times.ts'
import { type Findings, shown } from './findings.ts'
import { linksOf } from './links.ts'
import type { Both, NodeModel, Place } from './model.ts'
import type { HomeRule } from './order.ts'
import { headOf, type Unit } from './units.ts'

export interface ClusterOptions {
  /** By default that of `tandem setup` for groups without data. The shorter one needs a trial on the nodes. */
  readonly pace?: Pace | undefined
  readonly ping?: string | undefined
  /** In place of the links that the files give. */
  readonly links?: Wishes['links'] | undefined
}

export function writeHaCf(
  nodes: Both<NodeModel>,
  all: readonly { readonly unit: Unit; readonly order: HomeRule }[],
  { pace = 'withoutData', ping, links: given }: ClusterOptions,
  findings: Findings,
): { readonly haCf: string; readonly autoFailback: boolean } {
  const { deadtimeMs } = timesOf[pace]
  const units = all.map(({ unit }) => unit)
  const found = linksOf(units, given ? { ...findings, task: () => undefined, difference: () => undefined } : findings)
  for (const { advertMs, at } of units.flat().flatMap(({ instances }) => instances)) {
    const span = `${exactSpan(3 * advertMs.value)} to ${exactSpan(4 * advertMs.value)}`
    const times = `keepalived takes over after ${span} of silence, Tandem after ${exactSpan(deadtimeMs)}`
    findings.difference(
      'times',
      advertMs.at ?? at,
      ping === undefined ? `${times}. A node that boots alone waits up to initdead for the other` : times,
      'tandem timing says later which times suit the servers',
      `a take-over comes after ${exactSpan(deadtimeMs)} of silence; with keepalived after ${span}`,
    )
  }
  const interfaces = units.flat().flatMap(({ instances }) => instances.map(one => one.interface.at ?? one.at))
  if (interfaces.length > 0) reportPing(interfaces, ping, given ?? found.links, findings)
  const returning = all.filter(({ order }) => order.returns.value)
  const autoFailback = returning.length === all.length
  if (!autoFailback && returning.length > 0) {
    const names = listed(returning.map(({ unit, order }) => shown(headOf(unit[order.home]).name)))
    const text = `auto_failback is one setting for all groups, and it is off. So ${names} will not return to the home either`
    findings.difference(
      'failback',
      all.map(({ order }) => order.returns.at),
      text,
      'if all should return, write auto_failback on in ha.cf',
    )
  }
  const delays = autoFailback ? all.map(({ order }) => order.delayMs) : []
  const delayMs = Math.max(0, ...delays.map(({ value }) => value))
  const waitMs = Math.max(delayMs, deadtimeMs)
  for (const { order } of autoFailback ? all : []) {
    const text = `a group returns when its home has been up and healthy for ${exactSpan(waitMs)}, and later after a short stay there`
    findings.difference(
      'failback-wait',
      order.delayMs.at ?? order.returns.at,
      `${text}. keepalived waits ${order.delayMs.value ? exactSpan(order.delayMs.value) : 'only for its packets'}`,
      undefined,
      `a group returns when its home has been up and healthy for ${exactSpan(waitMs)}`,
    )
  }
  for (const { order } of autoFailback ? [] : returning)
    if (order.delayMs.at)
      findings.difference('delay', order.delayMs.at, 'it is not carried over, because auto_failback is off')
  const haCf = haCfFor({
    nodes: nodes.map(({ name }) => name),
    ...(given ? { links: given } : found),
    ping,
    pace,
    hasNoData: true,
    autoFailback,
    failbackDelayMs: delayMs > deadtimeMs ? delayMs : undefined,
  })
  return { haCf: haCf + alertLines(nodes, findings), autoFailback }
}

function reportPing(at: readonly Place[], ping: string | undefined, links: Wishes['links'], findings: Findings): void {
  if (ping === undefined) {
    const text =
      'without a ping node, a node that loses its cable takes the other for dead: it holds all addresses, and calls the script for MASTER. keepalived goes to FAULT there'
    findings.difference(
      'no-ping',
      at,
      text,
      'add --ping ADDRESS, with a host that is always on, such as the router',
      'add --ping ROUTER, or a node that loses its cable holds all addresses',
    )
  } else if (links.length === 0) {
    const text =
      "a node that boots alone starts the other one's groups only if it knows an address of that node, and bcast names none"
    findings.task(
      'hosts',
      at,
      text,
      'write both nodes into /etc/hosts on each; or write ucast lines in ha.cf',
      'write both nodes into /etc/hosts, or one that boots alone may not take over',
    )
  }
}

function alertLines(nodes: Both<NodeModel>, findings: Findings): string {
  const lines = new Set<string>()
  for (const { instances, syncGroups, mail } of nodes) {
    const at = [...instances, ...syncGroups].flatMap(({ mails }) => mails ?? [])
    const { to, relay } = mail
    if (at.length === 0) continue
    if (relay === undefined || to.length === 0)
      findings.fault(
        'mail',
        at,
        'without smtp_server and notification_email, keepalived sends no mail',
        'for mails, write an alert line in ha.cf',
      )
    else if (!isRelay(relay) || !to.every(isMailAddress))
      findings.task(
        'mail',
        at,
        'Tandem cannot use the mail addresses or the server',
        'write in ha.cf: alert mail ADDRESS via RELAY',
      )
    else {
      lines.add(`alert mail ${to.join(' ')} via ${relay}\n`)
      findings.difference(
        'mail',
        at,
        'Tandem mails about failures of all groups, from both nodes, but not about planned moves. It needs curl for that',
      )
    }
  }
  return [...lines].join('')
}
