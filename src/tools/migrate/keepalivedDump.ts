/** Reads the dump that keepalived writes at SIGUSR1, and compares it with its files. Does no I/O. */
import { fullPrefix } from '../../common/hostNetwork.ts'
import { placeText } from '../import/findings.ts'
import { owner } from '../import/instance.ts'
import type { NodeModel } from '../import/model.ts'
import { asShown } from './addressForms.ts'

/** The interface of the addresses in a stand-in. No host has it. */
export const nowhere = 'tandem-none'

export interface Dumped {
  readonly name: string
  /** MASTER, BACKUP, FAULT or INIT. */
  readonly state: string
  /** The address of the node whose advertisements a BACKUP has heard. */
  readonly master?: string
  readonly priority: number
  readonly preempt: boolean
  /** As `ADDRESS/MASK`, sorted. */
  readonly addresses: readonly string[]
  readonly isStandIn: boolean
  /** keepalived drops the packets to the addresses: in this table of nftables, or else with iptables. */
  readonly drops?: { readonly table?: string | undefined }
}

/** Undefined while keepalived is still writing: the interfaces follow the instances. */
export function readDump(text: string): readonly Dumped[] | undefined {
  if (!/^-+< Interfaces >-+$/m.test(text)) return undefined
  const section = text.split(/^(?=-+< )/m).find(one => /^-+< VRRP Topology >/.test(one)) ?? ''
  return section
    .split(/^ VRRP Instance = /m)
    .slice(1)
    .map(one => readInstance(one, /^ nftables table name = (.*)$/m.exec(text)?.[1]))
}

function readInstance(text: string, table: string | undefined): Dumped {
  const field = (name: string): string => new RegExp(`^ {3}${name} = (.*)$`, 'm').exec(text)?.[1] ?? ''
  const lines = [...text.matchAll(/^ {3}Virtual IP.*\n((?: {4}.*\n)*)/gm)].flatMap(([, list = '']) => [
    ...list.matchAll(/^ +([\da-f.:]+)(?:\/(\d+))? .*?\bdev (\S+)/gm),
  ])
  return {
    name: text.slice(0, text.indexOf('\n')),
    state: field('State'),
    ...(Number(field('Master priority')) > 0 &&
      /[1-9a-f]/.test(field('Master router')) && { master: field('Master router') }),
    priority: Number(field('Priority')),
    preempt: field('Preempt') === 'enabled',
    addresses: lines.map(([, address = '', mask]) => `${asShown(address)}/${mask ?? fullPrefix(address)}`).sort(),
    isStandIn: lines.some(([, , , device]) => device === nowhere),
    ...(field('Accept') === 'disabled' && Number(field('Priority')) !== owner && { drops: { table } }),
  }
}

export const whyNoDump = ({ dumpFileAt }: NodeModel): string =>
  dumpFileAt === undefined
    ? 'keepalived writes no /tmp/keepalived.data at SIGUSR1, so its state is unknown; look at its log'
    : `${placeText(dumpFileAt)}: with state_dump_file, keepalived writes its state where this command does not look; remove the line, and reload keepalived`

/** Each text says in what the running keepalived differs from its files. */
export function differencesFrom(dump: readonly Dumped[], { instances, dropTable }: NodeModel): readonly string[] {
  const onlyRunning = dump.filter(({ name }) => instances.every(one => one.name !== name))
  const differing = instances.flatMap(({ name, priority, preempt, addresses }) => {
    const running = dump.find(one => one.name === name)
    if (running === undefined) return `the instance ${name} is in the file, but does not run`
    const written = addresses.map(({ address, mask }) => `${asShown(address)}/${mask}`).sort()
    // Of an address that is written twice, the import has only the first form.
    const isRepeated = (one: string): boolean =>
      running.addresses.some(
        other => other !== one && written.includes(other) && other.split('/')[0] === one.split('/')[0],
      )
    const once = running.addresses.filter(one => written.includes(one) || !isRepeated(one))
    const facts = [
      ['the addresses', [...new Set(once)].join(' '), [...new Set(written)].join(' ')],
      ['the priority', running.priority, priority.value],
      ['preemption', running.preempt ? 'on' : 'off', preempt.value ? 'on' : 'off'],
      ['the nftables table', running.drops?.table ?? dropTable, dropTable],
    ] as const
    return facts.flatMap(([what, now, inFile]) =>
      now === inFile ? [] : `${name} runs with ${what} ${now}, but the file has ${inFile}`,
    )
  })
  return [...onlyRunning.map(({ name }) => `the instance ${name} runs, but is not in the file`), ...differing]
}
