/**
 * Writes a stand-in for keepalived.conf. A keepalived that starts removes its addresses and waits, so it cannot adopt them; but a
 * reload keeps its state. With the stand-in it becomes MASTER or BACKUP while Tandem still has the addresses. They are on an interface
 * that does not exist, so it adds none, and yet its advertisements are the real ones. It calls no notify script. Does no I/O.
 */
import type { Entry } from '../import/blocks.ts'
import { nowhere } from './keepalivedDump.ts'

/** Whether this node is to hold the addresses of an instance, and whether it has them now. The higher claim becomes MASTER. */
const priorities = { holds: 254, has: 253, 'may hold': 2, waits: 1 } as const
export type StandInClaim = keyof typeof priorities

const tells = /^(notify(_\w+)?|smtp_alert)$/
const elects = /^(state|priority|nopreempt|preempt|preempt_delay)$/
const adds = /^virtual_(routes|rules)$/
const lists = /^virtual_ipaddress(_excluded)?$/

const keywordOf = ({ words }: Entry): string => words[0] ?? ''

/** @param claims by the name of the instance. The other instances stay as they are. */
export function standInText(entries: readonly Entry[], claims: ReadonlyMap<string, StandInClaim>): string {
  const linesOf = (entry: Entry): readonly string[] => {
    const [keyword, name = ''] = entry.words
    const { block = [] } = entry
    const claim = keyword === 'vrrp_instance' ? claims.get(name) : undefined
    if (claim !== undefined) return wrapped(entry, instanceLines(block, claim))
    const members = keyword === 'vrrp_sync_group' ? (block.find(one => keywordOf(one) === 'group')?.block ?? []) : []
    if (!members.some(({ words }) => words.some(word => claims.has(word)))) return printed(entry)
    return wrapped(entry, [...block.filter(one => !tells.test(keywordOf(one))).flatMap(printed), 'smtp_alert off'])
  }
  const head = [
    '# A stand-in, written by tandem migrate for a moment. The real file is beside it: its name begins with a dot, and ends with .real',
    ...['global_defs {', '  dynamic_interfaces', '}'],
  ]
  return `${[...head, ...entries.flatMap(linesOf)].join('\n')}\n`
}

function instanceLines(block: readonly Entry[], claim: StandInClaim): readonly string[] {
  const kept = block.filter(one => ![tells, elects, adds].some(form => form.test(keywordOf(one))))
  const placeless = (list: Entry) =>
    wrapped(list, list.block?.map(one => `${keywordOf(one)} dev ${nowhere} no_track`) ?? [])
  return [
    `state ${priorities[claim] > 2 ? 'MASTER' : 'BACKUP'}`,
    `priority ${priorities[claim]}`,
    'smtp_alert off',
    ...kept.flatMap(one => (lists.test(keywordOf(one)) ? placeless(one) : printed(one))),
  ]
}

/** The reader has taken the backslash from each `\#` and `\!` outside quotes. */
const textOf = ({ written }: Entry): string =>
  written.replace(/"(?:\\.|[^"])*"?|[#!]/g, found => (found.startsWith('"') ? found : `\\${found}`))

const wrapped = (entry: Entry, lines: readonly string[]): readonly string[] => [`${textOf(entry)} {`, ...lines, '}']

const printed = (entry: Entry): readonly string[] =>
  entry.block === undefined ? [textOf(entry)] : wrapped(entry, entry.block.flatMap(printed))
