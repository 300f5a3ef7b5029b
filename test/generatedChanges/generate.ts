/** Makes a change from a seed: the lines before and after it, what is wrong with an agent, and what happens to a node meanwhile. */
import { between, chance, pick, type Random, randomFor, whole } from '../../src/forecast/hosts/random.ts'

export const nodes = ['alpha', 'beta'] as const
export type Name = (typeof nodes)[number]

export interface Line {
  readonly home: Name
  readonly name: string
  readonly resources: readonly string[]
}

/** No agent lies in both its stop and its status: nobody could notice that. */
export const faults = [
  'start-fails',
  'start-hangs',
  'start-lies',
  'start-half',
  'start-ends',
  'stop-fails',
  'stop-hangs',
  'stop-lies',
  'status-hangs',
  'says-running',
  'says-stopped',
  'broken',
] as const

export interface Fault {
  readonly how: (typeof faults)[number]
  readonly service: string
  readonly on: readonly Name[]
}

export interface Change {
  readonly seed: number
  readonly before: readonly Line[]
  readonly after: readonly Line[]
  readonly edits: readonly string[]
  readonly fault: Fault | undefined
  /** off: shut down before the edit. unseen: and the other node has rebooted since.
   * dies: loses its power that long after the first reload has begun. */
  readonly away: { readonly node: Name; readonly how: 'off' | 'unseen' | 'dies'; readonly afterMs: number } | undefined
  /** The order of the reloads, and the pause between them. */
  readonly order: readonly Name[]
  readonly pauseMs: number
  /** How long the fault stays. */
  readonly lastsMs: number
  /** After a failure the administrator writes the former lines again. */
  readonly givesUp: boolean
  /** An operator has moved the first group away from its home. */
  readonly isMoved: boolean
}

export const isAddress = (resource: string): boolean => resource.startsWith('10.')

/** Two resources that differ in the size are one service. */
export function serviceOf(resource: string): { readonly service: string; readonly size: string } {
  const [, service = '', size = ''] = /(s\d+)::(?:size=)?(\d+)$/.exec(resource) ?? []
  return { service, size }
}

export const textOf = (lines: readonly Line[]): string =>
  lines.map(({ home, name, resources }) => `${home} name=${name} ${resources.join(' ')}\n`).join('')

export const resourcesIn = (lines: readonly Line[]): readonly string[] => lines.flatMap(({ resources }) => resources)

interface Makings {
  readonly random: Random
  service(): string
  address(): string
  name(): string
}

function makings(random: Random): Makings {
  let [services, addresses, names] = [0, 100, 0]
  return {
    random,
    service: () => (chance(random, 0.5) ? `svc::s${++services}::1` : `ocf::test:svc::name=s${++services}::size=1`),
    address: () => `10.77.0.${addresses++}/24/eth0`,
    name: () => `g${++names}`,
  }
}

function newLine({ random, service, address, name }: Makings): Line {
  const services = Array.from({ length: whole(random, 1, 3) }, service)
  const resources = chance(random, 0.85) ? inserted(random, services, address()) : services
  return { home: pick(random, nodes), name: name(), resources }
}

const inserted = (random: Random, list: readonly string[], one: string): readonly string[] =>
  list.toSpliced(whole(random, 0, list.length), 0, one)

/** Each returns undefined if it does not fit the lines. */
type Edit = (lines: readonly Line[], line: Line, make: Makings) => readonly Line[] | undefined

const replaced = (lines: readonly Line[], line: Line, changes: Partial<Line>): readonly Line[] =>
  lines.map(one => (one === line ? { ...line, ...changes } : one))

const without = (line: Line, resource: string): Partial<Line> => ({
  resources: line.resources.filter(one => one !== resource),
})

const edits: Readonly<Record<string, Edit>> = {
  append: (lines, line, { service }) => replaced(lines, line, { resources: [...line.resources, service()] }),
  insert: (lines, line, { random, service }) =>
    replaced(lines, line, { resources: inserted(random, line.resources, service()) }),
  'add address': (lines, line, { random, address }) =>
    replaced(lines, line, { resources: inserted(random, line.resources, address()) }),
  remove: (lines, line, { random }) =>
    line.resources.length > 1 ? replaced(lines, line, without(line, pick(random, line.resources))) : undefined,
  reorder(lines, line, { random }) {
    const one = pick(random, line.resources)
    return replaced(lines, line, { resources: inserted(random, without(line, one).resources!, one) })
  },
  rename: (lines, line, { name }) => replaced(lines, line, { name: name() }),
  parameter(lines, line, { random }) {
    const one = pick(random, line.resources)
    const resized = isAddress(one) ? one : one.replace(/\d+$/, size => `${Number(size) + 1}`)
    return replaced(lines, line, { resources: line.resources.map(other => (other === one ? resized : other)) })
  },
  move(lines, line, { random }) {
    const [one, to] = [pick(random, line.resources), pick(random, lines)]
    if (to === line || line.resources.length < 2) return undefined
    return replaced(replaced(lines, line, without(line, one)), to, { resources: inserted(random, to.resources, one) })
  },
  'add group': (lines, _, make) => [...lines, newLine(make)],
  'remove group': (lines, line) => (lines.length > 1 ? lines.filter(one => one !== line) : undefined),
}

export function generate(seed: number): Change {
  const random = randomFor(seed, 'change')
  const make = makings(random)
  const before = Array.from({ length: whole(random, 1, 2) }, () => newLine(make))
  // By chance alone, the commonest mistake would be rare: a resource is added at the end, and does not start.
  const isCommon = seed % 10 === 0
  const done: string[] = []
  let after: readonly Line[] = before
  for (const wanted = isCommon || chance(random, 0.7) ? 1 : 2; done.length < wanted;) {
    const kind = isCommon ? 'append' : pick(random, [...Object.keys(edits), 'append', 'insert', 'move'])
    const next = edits[kind]!(after, pick(random, after), make)
    if (next === undefined || [before, after].some(lines => textOf(lines) === textOf(next))) continue
    after = next
    done.push(kind)
  }
  const services = resourcesIn([...before, ...after]).filter(one => !isAddress(one))
  const fresh = services.filter(one => !resourcesIn(before).includes(one))
  const { service } = serviceOf(pick(random, fresh.length > 0 && chance(random, 0.7) ? fresh : services))
  const fault = {
    how: pick(random, [...faults, ...faults.slice(0, 5)]),
    service,
    on: pick(random, [nodes, nodes, ['alpha'], ['beta']] as const),
  }
  const common = isCommon
    ? { how: pick(random, faults.slice(0, 5)), service: serviceOf(fresh[0]!).service, on: nodes }
    : undefined
  const away = {
    node: pick(random, nodes),
    how: pick(random, ['off', 'unseen', 'dies', 'dies'] as const),
    afterMs: 1_500 * random() ** 2,
  }
  return {
    seed,
    before,
    after,
    edits: done,
    fault: common ?? (chance(random, 0.65) ? fault : undefined),
    away: chance(random, 0.4) ? away : undefined,
    order: chance(random, 0.5) ? nodes : nodes.toReversed(),
    pauseMs: pick(random, [0, 0, between(random, 0, 2_000)]),
    lastsMs: 150_000 * random() ** 8,
    givesUp: chance(random, 0.4),
    isMoved: chance(random, 0.25),
  }
}
