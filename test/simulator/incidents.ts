/** Random incidents. Each consists of a few faults or operator commands, and usually of the actions that end the faults. */

import type { NodeId } from '../../src/common/types.ts'
import { damages } from '../../src/core/events.ts'
import { between, chance, pick, type Random, whole } from '../../src/forecast/hosts/random.ts'
import type { Setting } from '../../src/forecast/hosts/setting.ts'
import { agentBehaviours } from '../../src/forecast/hosts/types.ts'

export const round = (ms: number): number => Math.round(ms)

/** Creates the actions of an incident, each with a delay after the start of the incident. */
export type IncidentKind = (random: Random, setting: Setting) => readonly (readonly [words: string, laterMs?: number])[]

export const anyNode = (random: Random, { nodes }: Setting): NodeId => pick(random, nodes)
const twoNodes = (random: Random, { nodes }: Setting): readonly [NodeId, NodeId] => {
  const at = whole(random, 0, nodes.length - 1)
  return [nodes[at]!, nodes[(at + whole(random, 1, nodes.length - 1)) % nodes.length]!]
}
/** A random duration: shorter than deadtime, close to it, or longer. The cluster behaves differently in these three cases. */
export const span = (random: Random, { timing }: Setting): number =>
  round(timing.deadtimeMs * pick(random, [0.1, 0.3, 0.9, 1, 1.1, 1.5, 3]) + between(random, 0, 500))
const scope = (random: Random): string => pick(random, ['all', 'all', 'local', 'foreign', 'failback'])

export const kinds: Readonly<Record<string, IncidentKind>> = {
  crash: (random, s) => {
    const node = anyNode(random, s)
    return [[`crash ${node}`], [`start ${node}`, span(random, s) + 1_000]]
  },
  blackout: (random, s) => [
    ['crash all'],
    ...s.nodes.map(node => [`start ${node}`, round(between(random, 1_000, pick(random, [2_000, 30_000])))] as const),
  ],
  stateLoss: (random, s) => {
    const node = anyNode(random, s)
    const backMs = span(random, s) + 1_000
    return [[`crash ${node}`], [`state ${node} lost`, 500], [`start ${node}`, backMs]]
  },
  kill: (random, s) => [[`kill ${pick(random, ['manager', 'manager', 'beat', 'both'])} ${anyNode(random, s)}`]],
  killForGood: (random, s) => {
    const node = anyNode(random, s)
    return [
      [`kill ${pick(random, ['manager', 'beat', 'both'])} ${node} for good`],
      [`start ${node}`, span(random, s) * 2 + 3_000],
    ]
  },
  pause: (random, s) => {
    const what = `${pick(random, ['manager', 'beat', 'node'])} ${anyNode(random, s)}`
    return [[`pause ${what}`], [`resume ${what}`, span(random, s)]]
  },
  cut: (random, s) => {
    const [a, b] = twoNodes(random, s)
    const way = pick(random, [`${a} ${b}`, `${a} > ${b}`, `${a} > ${b}`])
    return [[`cut ${way}`], [`mend ${way}`, span(random, s)]]
  },
  cutLink: (random, s) => {
    const [a, b] = twoNodes(random, s)
    const link = pick(random, s.links)
    return [[`cut ${a} ${b} ${link}`], [`mend ${a} ${b} ${link}`, span(random, s)]]
  },
  flap: (random, s) => {
    const [a, b] = twoNodes(random, s)
    const everyMs = round(between(random, 200, s.timing.deadtimeMs))
    return Array.from({ length: 6 }, (_, at) => [`${at % 2 === 0 ? 'cut' : 'mend'} ${a} ${b}`, at * everyMs] as const)
  },
  unplug: (random, s) => {
    const node = anyNode(random, s)
    return [[`unplug ${node}`], [`plug ${node}`, span(random, s)]]
  },
  /** A cut of the heartbeat links, and later one of the service network. */
  cutThenService: (random, s) => {
    const [a, b] = twoNodes(random, s)
    const laterMs = span(random, s)
    return [
      [`cut ${a} ${b}`],
      [`service cut ${a} ${b}`, laterMs],
      [`mend ${a} ${b}`, laterMs + span(random, s)],
      [`service mend ${a} ${b}`, laterMs + span(random, s)],
    ]
  },
  cutThenUnplug: (random, s) => {
    const [a, b] = twoNodes(random, s)
    const laterMs = span(random, s)
    return [[`cut ${a} ${b}`], [`unplug ${a}`, laterMs], [`plug ${a}`, laterMs + span(random, s)]]
  },
  ping: (random, s) => {
    const node = anyNode(random, s)
    return s.pings.flatMap(name => [
      [`ping ${node} ${name} lost`] as const,
      [`ping ${node} ${name} back`, span(random, s)] as const,
    ])
  },
  /** A ping node that answers only some of the time. */
  flappingPing: (random, s) => {
    const everyMs = round(between(random, s.timing.keepaliveMs, 2 * s.deadpingMs))
    const affected = pick(random, [[anyNode(random, s)], s.nodes])
    const way = (at: number): string => (at % 2 === 0 ? 'lost' : 'back')
    return affected.flatMap(node =>
      s.pings.flatMap(name =>
        Array.from({ length: 6 }, (_, at) => [`ping ${node} ${name} ${way(at)}`, at * everyMs] as const),
      ),
    )
  },
  /** The service interface has no carrier, on one node or on all. */
  cable: (random, s) => {
    const affected = pick(random, [[anyNode(random, s)], [anyNode(random, s)], s.nodes])
    const lastsMs = pick(random, [500, 2_500, span(random, s) + 5_000])
    return affected.flatMap(node => [[`carrier ${node} out`] as const, [`carrier ${node} in`, lastsMs] as const])
  },
  tools: (random, s) => {
    const node = anyNode(random, s)
    // The kind of fault follows from the seed, so that it uses up no random number.
    return [
      [`tools ${node} ${['missing', 'missing', 'slow', 'hang'][s.seed % 4]}`],
      [`tools ${node} there`, span(random, s) * 2],
    ]
  },
  loss: (random, s) => [[`loss ${pick(random, [0.05, 0.3, 0.6])}`], ['loss 0', span(random, s) * 3]],
  delay: (random, s) => [
    [`delay 1 ${round(between(random, 50, s.timing.deadtimeMs / 2))}`],
    ['delay 0.2 2', span(random, s) * 2],
  ],
  slow: (random, s) => [
    [`slow ${pick(random, [0.05, 0.3])} 200 ${round(between(random, 500, 2 * s.timing.deadtimeMs))}`],
    ['slow 0 0 0', span(random, s) * 3],
  ],
  duplicate: random => [[`duplicate ${pick(random, [0.1, 0.5])}`]],
  replay: random => [[`replay ${pick(random, [0.05, 0.3])}`]],
  fullDisk: (random, s) => {
    const node = anyNode(random, s)
    return [[`state ${node} full`], [`state ${node} ok`, pick(random, [5_000, 45_000])]]
  },
  agents: (random, s) => {
    const node = anyNode(random, s)
    const behaviour = pick(random, [...agentBehaviours.filter(one => one !== 'well'), 'slow'])
    const resource = pick(random, pick(random, s.groups).resources).name
    return [
      [`agents ${node} ${behaviour}${chance(random, 0.5) ? ` ${resource}` : ''}`],
      [`agents ${node} well`, pick(random, [3_000, 30_000])],
    ]
  },
  order: (random, s) => {
    const node = anyNode(random, s)
    const verb = pick(random, ['takeover', 'takeover', 'give-away', 'standby', 'unstandby', 'clear', 'clear'])
    const what =
      verb === 'clear'
        ? chance(random, 0.5)
          ? ` ${pick(random, s.groups).name}`
          : ''
        : verb.includes('standby')
          ? ''
          : ` ${scope(random)}`
    const accepting = verb === 'takeover' && chance(random, 0.15) ? ` ${pick(random, damages)}` : ''
    return verb === 'standby'
      ? [[`order ${node} standby`], [`order ${node} unstandby`, pick(random, [1_000, 20_000])]]
      : [[`order ${node} ${verb}${what}${accepting}`]]
  },
  failingMove: (random, s) => {
    const [from, to] = twoNodes(random, s)
    const behaviour = pick(random, ['start-fails', 'start-lies', 'stop-fails', 'stop-fails', 'stop-hangs', 'stop-lies'])
    const repairMs = pick(random, [2_000, 12_000, 25_000])
    return [
      [`agents ${behaviour.startsWith('stop') ? from : to} ${behaviour}`],
      [`order ${to} takeover all`, 20],
      [`agents ${behaviour.startsWith('stop') ? from : to} well`, repairMs],
      [`order ${pick(random, [from, to])} clear`, repairMs + 500],
    ]
  },
  moves: (random, s) => [
    [`order ${anyNode(random, s)} takeover all`],
    [
      `order ${anyNode(random, s)} ${pick(random, ['takeover', 'give-away'])} ${scope(random)}`,
      pick(random, [20, 500, 5_000]),
    ],
  ],
  leave: (random, s) => {
    const node = anyNode(random, s)
    return [[`leave ${node}`], [`start ${node}`, pick(random, [3_000, 15_000])]]
  },
  clock: (random, s) => [[`clock ${anyNode(random, s)} ${pick(random, ['+3600', '-86400'])}`]],
  fence: random => [[`fence ${pick(random, ['0.5 0', '0 0.5', '0.3 0.3'])}`]],
  config: (random, s) => {
    const node = anyNode(random, s)
    return [
      [`config ${node} differs`],
      [`kill manager ${node}`, 100],
      [`config ${node} agrees`, 20_000],
      [`kill manager ${node}`, 20_100],
    ]
  },
}

/** A random duration for `disarm` or `maintenance`, in seconds. It is long enough for a deadtime and a stop of all groups. */
const suspension = (random: Random, { timing }: Setting): number =>
  Math.ceil((timing.deadtimeMs * pick(random, [2, 3, 5]) + 3_000 + between(random, 0, 20_000)) / 1000)

/** Incidents in which faults happen while fail-over is disarmed or a group is in maintenance. */
export const suspensions: Readonly<Record<string, IncidentKind>> = {
  disarm: (random, s) => [[`order ${anyNode(random, s)} disarm ${suspension(random, s)}`]],
  disarmAndArm: (random, s) => [
    [`order ${anyNode(random, s)} disarm ${suspension(random, s)}`],
    [`order ${anyNode(random, s)} arm`, span(random, s)],
  ],
  /** A restart of the network switch while fail-over is disarmed: all nodes are cut off together, and all return together. */
  switchOff: (random, s) => {
    const backMs = span(random, s) * pick(random, [1, 3])
    return [
      [`order ${anyNode(random, s)} disarm ${suspension(random, s)}`],
      ...s.nodes.map(node => [`unplug ${node}`, 500 + round(between(random, 0, s.timing.keepaliveMs))] as const),
      ...s.nodes.map(node => [`plug ${node}`, backMs + round(between(random, 0, 500))] as const),
    ]
  },
  cutWhileDisarmed: (random, s) => {
    const [a, b] = twoNodes(random, s)
    const way = pick(random, [`${a} ${b}`, `${a} > ${b}`])
    const cutMs = round(between(random, 0, pick(random, [20, 2 * s.timing.keepaliveMs])))
    const orders = ['arm', `disarm ${suspension(random, s)}`, 'maintenance-on * 60', `takeover all`]
    return [
      [`order ${a} disarm ${suspension(random, s)}`],
      [`cut ${way}`, cutMs],
      [`order ${pick(random, [a, b])} ${pick(random, orders)}`, cutMs + span(random, s)],
      [`mend ${way}`, cutMs + span(random, s) * 2],
    ]
  },
  /** Two operators give orders for different groups and times, at once or one after the other, and then a node is cut off. */
  twoMaintenances: (random, s) => {
    const [a, b] = twoNodes(random, s)
    const on = (node: string): string =>
      `order ${node} maintenance-on ${pick(random, s.groups).name} ${suspension(random, s) * pick(random, [1, 2])}`
    const lost = pick(random, [a, b])
    const cutMs = 1_000 + span(random, s)
    return [
      [on(a)],
      [on(b), pick(random, [0, 0, 500])],
      [`unplug ${lost}`, cutMs],
      [chance(random, 0.5) ? on(a) : `order ${b} maintenance-off ${pick(random, s.groups).name}`, cutMs + 100],
      [`plug ${lost}`, cutMs + 1_000 * suspension(random, s)],
    ]
  },
  maintenance: (random, s) => {
    const [a, b] = twoNodes(random, s)
    const what = chance(random, 0.3) ? '*' : pick(random, s.groups).name
    const fault = pick(random, ['crash', 'unplug', 'kill both', 'leave'])
    const back = fault === 'unplug' ? 'plug' : 'start'
    return [
      [`order ${a} maintenance-on ${what} ${suspension(random, s)}`],
      [`${fault} ${pick(random, [a, b])}`, 1_000],
      [`order ${b} maintenance-off ${what}`, span(random, s) + 1_000],
      [`${back} ${a}`, span(random, s) + 2_000],
      [`${back} ${b}`, span(random, s) + 2_000],
    ]
  },
}

/** Less common faults: a lost or hanging state folder, scripts that give wrong answers, and oddities of the network. */
export const mishaps: Readonly<Record<string, IncidentKind>> = {
  restored: (random, s) => {
    const node = anyNode(random, s)
    const offMs = pick(random, [5_000, 30_000])
    return [
      [`state ${node} backup`],
      [`order ${node} takeover all`, 1_000],
      [`kill both ${node}`, 3_000], // a restart raises the start counter, so the backup is outdated
      [`crash ${node}`, offMs],
      [`state ${node} restored`, offMs + 500],
      [`start ${node}`, offMs + 1_000 + span(random, s)],
    ]
  },
  copied: (random, s) => {
    const [node, other] = twoNodes(random, s)
    return [[`crash ${node}`], [`state ${node} copied ${other}`, 500], [`start ${node}`, 1_000 + span(random, s)]]
  },
  hangingDisk: (random, s) => {
    const node = anyNode(random, s)
    const then = pick(random, [`kill beat ${node}`, `order ${node} takeover all`, `order ${node} give-away all`])
    return [[`state ${node} hangs`], [then, span(random, s)], [`state ${node} ok`, pick(random, [3_000, 45_000])]]
  },
  lostPid: (random, s) => {
    const { name, homes } = pick(random, s.groups)
    return [
      [`lose-pid ${homes[0]} ${name}`],
      [`order ${homes[1]} takeover all`, 20],
      [`${pick(random, ['kill manager', 'kill both', 'reload'])} ${homes[0]}`, span(random, s)],
    ]
  },
  steadyDelay: (random, s) => {
    const delayMs = span(random, s)
    return [[`delay ${delayMs} ${delayMs}`], ['delay 0.2 2', pick(random, [10_000, 40_000])]]
  },
  thirdHost: (random, s) => {
    const { name } = pick(random, s.groups)
    const failure = kinds[pick(random, ['crash', 'cut', 'unplug'])]!(random, s)
    return [...failure, [`foreign ${name} on`, span(random, s)], [`foreign ${name} off`, 30_000]]
  },
}

/** A copy of a running node is started by mistake. Sometimes the two machines do not receive each other's heartbeats. */
export const copyOfNode: IncidentKind = (random, s) => {
  const node = anyNode(random, s)
  const copy = `${node}2`
  const meanwhile = Array.from({ length: whole(random, 0, 4) }, () => {
    const one = anyNode(random, s)
    const others = [`kill manager ${one}`, `kill manager ${copy}`, `kill both ${copy}`, 'duplicate 0.3', 'replay 0.1']
    const words = pick(random, [`order ${one} takeover all`, `order ${one} give-away all`, ...others])
    return [words, whole(random, 0, 40_000)] as const
  })
  return [
    [`clone ${node}`],
    ...(chance(random, 0.5) ? [[`cut ${node} ${copy}`] as const] : []),
    [`start ${copy}`, whole(random, 0, 3_000)],
    ...meanwhile,
    [`crash ${copy}`, pick(random, [5_000, 60_000])],
  ]
}
