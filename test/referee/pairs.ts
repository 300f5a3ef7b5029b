/** Seeded pairs of keepalived.conf, and seeded faults for them. Pure. */
import { chance, pick, randomFor } from '../../src/forecast/hosts/random.ts'

export const names = ['alpha', 'beta'] as const
export type Name = (typeof names)[number]

/** The seed counts through these, so that any twenty seeds in a row have each. */
const layouts = ['one instance', 'two instances', 'sync group', 'IPv6', 'several addresses'] as const
const checks = [
  'no weight',
  'negative weight',
  'no weight',
  'positive weight',
  'small weight',
  'untracked',
  'none',
] as const
const returns = ['preempt', 'nopreempt', 'preempt', 'equal priorities', 'preempt_delay', 'void nopreempt'] as const

export interface Pair {
  readonly layout: (typeof layouts)[number]
  readonly check: (typeof checks)[number]
  readonly comeback: (typeof returns)[number]
  readonly notify: 'for each state' | 'for all states' | 'none'
  readonly isUnicast: boolean
  /** The import gets a ping node. */
  readonly hasPing: boolean
  /** The node with the higher priority for the first instance. */
  readonly first: Name
}

export function pairOf(seed: number): Pair {
  const layout = layouts[seed % layouts.length]!
  const comeback = returns[seed % returns.length]!
  const mayKeep = comeback === 'nopreempt' || comeback === 'equal priorities'
  return {
    layout,
    check: checks[seed % checks.length]!,
    // Otherwise the order of the starts would decide who holds the second instance.
    comeback: layout === 'two instances' && mayKeep ? 'preempt' : comeback,
    notify: pick(randomFor(seed, 'notify'), ['for each state', 'for all states', 'for all states', 'none'] as const),
    isUnicast: layout !== 'IPv6' && chance(randomFor(seed, 'unicast'), 0.4),
    hasPing: seed % 4 !== 0,
    first: pick(randomFor(seed, 'first'), names),
  }
}

export const pairText = ({ layout, check, comeback, notify, isUnicast, hasPing }: Pair): string =>
  `${layout}, check: ${check}, ${comeback}, notify: ${notify}${isUnicast ? ', unicast' : ''}${hasPing ? '' : ', no ping node'}`

const addressLines: Record<Pair['layout'], readonly (readonly string[])[]> = {
  'one instance': [['10.77.0.100']],
  'two instances': [['10.77.0.100/24'], ['10.77.0.101/24 dev eth0']],
  'sync group': [['10.77.0.100/24'], ['10.77.0.101']],
  IPv6: [['fd77::100/64']],
  'several addresses': [['10.77.0.100/24 dev eth0 label eth0:1', '10.77.0.101', '192.0.2.7/28']],
}

export const addressesOf = ({ layout }: Pair): string[] =>
  addressLines[layout].flat().map(line => line.split(/[/ ]/)[0]!)

const weights: Partial<Record<Pair['check'], number>> = {
  'negative weight': -60,
  'positive weight': 60,
  'small weight': -5,
}

/** @param scripts the folder of `check` and `notify`. */
export function confOf(pair: Pair, node: Name, scripts: string): string {
  const { layout, check, comeback, notify, isUnicast, first } = pair
  const block = (head: string, ...lines: (string | false | readonly (string | false)[])[]): string[] => [
    `${head} {`,
    ...lines.flat().flatMap(line => (line ? `    ${line}` : [])),
    '}',
  ]
  const notifies = (name: string): string[] =>
    notify === 'for all states'
      ? [`notify ${scripts}/notify`]
      : notify === 'none'
        ? []
        : ['master', 'backup', 'fault', 'stop'].map(on => `notify_${on} "${scripts}/notify own ${name} ${on}"`)
  const own = names.indexOf(node)
  const instances = addressLines[layout].map((addresses, at) => {
    const isHigher = (node === first) !== (layout === 'two instances' && at === 1)
    const isMaster = isHigher && (comeback === 'preempt' || comeback === 'void nopreempt')
    return block(
      `vrrp_instance VI_${at + 1}`,
      `state ${isMaster ? 'MASTER' : 'BACKUP'}`,
      'interface eth0',
      `virtual_router_id ${51 + at}`,
      `priority ${isHigher && comeback !== 'equal priorities' ? 150 : 100}`,
      comeback.endsWith('nopreempt') && isHigher && 'nopreempt',
      comeback === 'preempt_delay' && 'preempt_delay 5',
      isUnicast && [`unicast_src_ip 10.77.0.${1 + own}`, ...block('unicast_peer', `10.77.0.${2 - own}`)],
      block('virtual_ipaddress', addresses),
      check !== 'none' && check !== 'untracked' && block('track_script', 'works'),
      layout !== 'sync group' && notifies(`VI_${at + 1}`),
    )
  })
  const weight = weights[check]
  const script = block(
    'vrrp_script works',
    `script "${scripts}/check"`,
    'timeout 5',
    weight !== undefined && `weight ${weight}`,
  )
  return `${[
    ...block('global_defs', 'script_user root'),
    ...(check === 'none' ? [] : script),
    ...(layout === 'sync group' ? block('vrrp_sync_group BOTH', block('group', 'VI_1', 'VI_2'), notifies('BOTH')) : []),
    ...instances.flat(),
  ].join('\n')}\n`
}

export type Condition = 'well' | 'crashed' | 'shut down' | 'unplugged' | 'sick'
export type Conditions = Readonly<Record<Name, Condition>>

/** After each step one node has another condition. A node has one fault at a time, and one of the two is always on. */
export function faultsOf(seed: number, { check }: Pair, count: number): Conditions[] {
  const random = randomFor(seed, 'faults')
  const steps: Conditions[] = []
  for (let now: Conditions = { alpha: 'well', beta: 'well' }; steps.length < count;) {
    const node = pick(random, names)
    const other = now[node === 'alpha' ? 'beta' : 'alpha']
    if (now[node] === 'well' && other !== 'well' && chance(random, 0.6)) continue
    const faults: Condition[] = [
      ...(other === 'crashed' || other === 'shut down' ? [] : (['crashed', 'shut down'] as const)),
      'unplugged',
      ...(check === 'none' ? [] : (['sick', 'sick'] as const)),
    ]
    now = { ...now, [node]: now[node] === 'well' ? pick(random, faults) : 'well' }
    steps.push(now)
  }
  return steps
}
