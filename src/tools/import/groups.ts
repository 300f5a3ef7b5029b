/** Makes the lines of haresources and the sections of agents.ini. Each line remembers the line of keepalived that it comes from. */
import { shellWord } from '../../common/shellWord.ts'
import { writeDuration } from '../../config/values.ts'
import type { Findings } from './findings.ts'
import { type Hook, hooksOf } from './hooks.ts'
import type { Address, Check, ImportedGroup, Place } from './model.ts'
import type { HomeRule } from './order.ts'
import { both, headOf, type Unit } from './units.ts'

export interface Piece {
  readonly text: string
  readonly at: Place
}

export interface Written {
  readonly groups: readonly ImportedGroup[]
  /** The words of each line. */
  readonly haResources: readonly (readonly Piece[])[]
  /** The lines of each section. */
  readonly agentsIni: readonly (readonly Piece[])[]
}

/** Gives names that Tandem allows, each only once. */
function namer(): (wish: string) => string {
  const taken = new Set<string>()
  return wish => {
    const stem =
      wish
        .replace(/[^\w.-]/g, '_')
        .replace(/^[_.-]+/, '')
        .slice(0, 28) || 'vrrp'
    // `all` means every group in commands.
    let name = stem === 'all' ? 'all-1' : stem
    for (let count = 2; taken.has(name.toLowerCase()); count++) name = `${stem}-${count}`
    taken.add(name.toLowerCase())
    return name
  }
}

/** With virtual_server, an address is of no use on a node without keepalived. The check outlasts a restart of it. */
export const balancerCheck = 'healthy::keepalived'
const balancerLines = [
  '# keepalived serves virtual_server',
  `[${balancerCheck}]`,
  'check = command pidof keepalived',
  'monitor_interval = 2s',
  'fall = 3',
]

/** @param balancerAt a line virtual_server, if both nodes have one */
export function writeGroups(
  all: readonly { readonly unit: Unit; readonly order: HomeRule }[],
  balancerAt: Place | undefined,
  findings: Findings,
): Written {
  const [groupName, checkName, hookName] = [namer(), namer(), namer()]
  const agentsIni: (readonly Piece[])[] = []
  const balancer = balancerAt ? [{ text: `healthy::${checkName('keepalived')}`, at: balancerAt }] : []
  const sections = new Map<string, string>()
  const resourceOf = (check: Check): string => {
    const lines = checkLines(check)
    const key = [check.name, ...lines.map(({ text }) => text)].join('\n')
    if (!sections.has(key)) {
      sections.set(key, `healthy::${checkName(check.source === 'interface' ? `link-${check.name}` : check.name)}`)
      agentsIni.push([{ text: `[${sections.get(key)}]`, at: check.at }, ...lines])
    }
    return sections.get(key)!
  }
  const lines = all.map(({ unit, order }) => {
    const { at, name: wish } = headOf(unit[order.home])
    const [name, home] = [groupName(wish), unit[order.home].node]
    const addresses = addressWords(unit, findings)
    const checks = order.movers.map(({ check }) => ({ resource: resourceOf(check), check }))
    const hooks = hooksOf(unit, order.movers, findings).map(hook => {
      const text = `notify::${hookName(hook.name)}`
      agentsIni.push([{ text: `[${text}]`, at: hook.at }, ...hookLines(hook)])
      return { text, at: hook.at }
    })
    const group: ImportedGroup = {
      name,
      home,
      returns: order.returns.value,
      instances: both(unit, ({ instances }) => instances),
      addresses: addresses.map(({ text }) => text),
      checks,
      hooks: hooks.map(({ text }) => text),
    }
    const healthy = checks.map(({ resource, check }) => ({ text: resource, at: check.at }))
    return {
      group,
      words: [{ text: home, at }, { text: `name=${name}`, at }, ...addresses, ...healthy, ...hooks, ...balancer],
    }
  })
  if (balancerAt) agentsIni.push(balancerLines.map(text => ({ text, at: balancerAt })))
  return { groups: lines.map(({ group }) => group), haResources: lines.map(({ words }) => words), agentsIni }
}

function addressWords(unit: Unit, findings: Findings): readonly Piece[] {
  return unit[0].instances.flatMap(({ addresses }, nth) => {
    const others = new Map<string, Address>()
    for (const one of unit[1].instances[nth]!.addresses)
      others.set(one.address, one).set(`${one.address}%${one.device}`, one)
    return addresses.map(one => {
      const other = others.get(`${one.address}%${one.device}`) ?? others.get(one.address) ?? one
      const { address, family, mask, device, label, at } = one
      const isSameDevice = device === other.device
      const places = [at, other.at]
      if (!isSameDevice) {
        const text =
          'the interface of the address has different names, so haresources names none. Each node takes the one with its subnet, or else with its route'
        findings.difference('device', places, text)
      }
      const keepsLabel =
        isSameDevice && label === other.label && label?.startsWith(`${device}:`) && /^[^:]+:[\w.-]+$/.test(label)
      if (!keepsLabel && [one, other].some(each => (each.label ?? each.device) !== each.device))
        findings.difference(
          'label',
          places,
          'the address gets no label: Tandem needs the form INTERFACE:NAME, and the same on both nodes',
        )
      if (family === 6 && mask < 128) {
        const text = `the address may have been the source of outgoing connections. Tandem marks it as deprecated, so they come from the host's own`
        findings.difference('source', places, text, 'let other hosts accept the addresses of both nodes')
      }
      const where = isSameDevice ? `/${keepsLabel ? label : device}` : ''
      return { text: `${family === 6 ? `[${address}]` : address}/${mask}${where}`, at }
    })
  })
}

const commandText = (words: readonly string[]): string => `command ${words.map(shellWord).join(' ')}`
const timeText = (ms: number): string => writeDuration(ms).replace(/\d$/, '$&s')

function checkLines({ at, command, tcp, intervalMs, timeoutMs, rise, fall }: Check): readonly Piece[] {
  return [
    { text: `check = ${tcp ? `tcp://${tcp}` : commandText(command.words)}`, at: command.at },
    ...(command.user ? [{ text: `check_user = ${command.user}`, at: command.at }] : []),
    { text: `monitor_interval = ${timeText(intervalMs.value)}`, at: intervalMs.at ?? at },
    { text: `check_timeout = ${timeText(timeoutMs.value)}`, at: timeoutMs.at ?? at },
    { text: `rise = ${rise.value}`, at: rise.at ?? at },
    { text: `fall = ${fall.value}`, at: fall.at ?? at },
  ]
}

const hookLines = ({ at, user, calls }: Hook): readonly Piece[] => [
  ...calls.map(({ key, words, at }) => ({ text: `${key} = ${commandText(words)}`, at })),
  ...(user ? [{ text: `user = ${user}`, at }] : []),
]
