/**
 * All events that can happen next in a world. For a pair, the search tries them in every order.
 *
 * Three hosts have too many orders: the search would not get to the end of one take-over. So there, datagrams arrive and timers fire
 * as part of the event before, and of the other usual events only the first in the list happens. Each fault, and each end of one, is
 * still tried between any two events, and a stall puts an event off for any time.
 */
import { care, connect, endSyncCheck, mayConnect, serve } from './copies.ts'
import { check } from './law.ts'
import { type At, type Bounds, hostsOf, nodes, other, pair, type Setting, trio } from './setting.ts'
import { Transition } from './transition.ts'
import { isRunning, isStalled, type Stall, type Way, type World } from './world.ts'

interface Choice {
  readonly words: string
  readonly may: (world: World, setting: Setting) => boolean
  readonly happen: (t: Transition) => void
  readonly fault?: keyof Bounds
  /** It ends a fault. With a witness, the search counts it like a fault, so that states with few of both come first. */
  readonly isRepair?: true
}

const canReceive = (world: World, at: At): boolean =>
  isRunning(world.sides[at]) && world.flights[at].length > 0 && !mustStart(world, at)
const isConnected = ({ cut }: World): boolean => cut.length === 0

/**
 * A quantum can end when the timers of all running nodes have fired, all datagrams except the slow ones have arrived, and the
 * jobs and disk writes of the previous quantum have ended.
 */
function mayPass(world: World): boolean {
  const { nowMs } = world
  return pair.every(at => {
    const side = world.sides[at]
    if (!isRunning(side)) return true
    const isFromBefore = (sinceMs: number | undefined) => sinceMs !== undefined && sinceMs < nowMs
    return (
      side.timerFired &&
      world.flights[at].every(flight => flight.slow) &&
      !isFromBefore(side.work?.sinceMs) &&
      !isFromBefore(side.saving?.sinceMs)
    )
  })
}

/** After its first failure an agent can fail again at the same kind of job. */
const isFailing = ({ failing, sides }: World, at: At): boolean =>
  failing?.at === at && failing.op === sides[at].work?.job.op

/** A restart takes at least one quantum. It must not fall on the instant of a heartbeat, which would then seem newer than it. */
const mayStart = ({ sides, nowMs }: World, at: At): boolean =>
  sides[at].cluster === undefined && sides[at].downAtMs < nowMs && sides[at].heardAtMs < nowMs

/** After more than a quantum without a manager, the new one starts before the next datagram arrives. */
const mustStart = (world: World, at: At): boolean => mayStart(world, at) && world.sides[at].overdue

const waysFrom = (at: At): readonly Way[] => trio.filter(to => to !== at).map(to => [at, to])
const bothWays = (ways: readonly Way[]): readonly Way[] =>
  ways.flatMap(([from, to]): Way[] => [
    [from, to],
    [to, from],
  ])

const cutOf = (words: string, ways: readonly Way[]): Choice => ({
  words,
  may: isConnected,
  happen: t => {
    t.world.cut = ways
  },
  fault: 'cuts',
})

/** The events that are only for a pair. */
const inPair = (at: At): readonly Choice[] => {
  const self = nodes[at]
  const running = (world: World): boolean => isRunning(world.sides[at])
  return [
    {
      words: `${self}: timer`,
      may: world => running(world) && (!world.sides[at].timerFired || mayPass(world)),
      happen: t => {
        if (t.side(at).timerFired) t.pass()
        t.turn(at)
      },
    },
    {
      words: `${self}: a datagram arrives`,
      may: world => canReceive(world, at),
      happen: t => t.receive(at, t.take(at, 'oldest').datagram),
    },
    {
      words: `${self}: a datagram arrives before an older one`,
      may: world => canReceive(world, at) && world.flights[at].length > 1,
      happen: t => t.receive(at, t.take(at, 'newest').datagram),
      fault: 'overtakings',
    },
    {
      words: `${self}: a datagram is lost`,
      may: world => canReceive(world, at),
      happen: t => void t.take(at, 'oldest'),
      fault: 'losses',
    },
    {
      words: `${self}: a datagram is delayed`,
      may: world => canReceive(world, at) && !world.flights[at].at(-1)!.slow,
      happen: t => {
        t.world.flights[at] = t.world.flights[at].map(flight => ({ ...flight, slow: true }))
      },
      fault: 'delays',
    },
    {
      words: `${self}: the agent has begun to start the resource`,
      may: world => running(world) && world.sides[at].work?.acted === false,
      happen: t => t.act(at),
    },
  ]
}

const ofHost = (at: At): readonly Choice[] => {
  const self = nodes[at]
  const running = (world: World): boolean => isRunning(world.sides[at])
  const hasManager = (world: World): boolean => running(world) && world.sides[at].cluster !== undefined
  return [
    {
      words: `${self}: the agent succeeds`,
      may: (world, { witness }) =>
        running(world) && world.sides[at].work !== undefined && (!witness || world.sides[at].work.acted),
      happen: t => t.finish(at, true),
    },
    {
      words: `${self}: the agent fails`,
      may: world => running(world) && world.sides[at].work !== undefined && world.failing === undefined,
      happen: t => {
        t.world.failing = { at, op: t.side(at).work!.job.op }
        t.finish(at, false)
      },
      fault: 'failures',
    },
    {
      words: `${self}: the agent fails again`,
      may: world => running(world) && isFailing(world, at),
      happen: t => t.finish(at, false),
    },
    {
      words: `${self}: the state is on disk`,
      may: world => running(world) && world.sides[at].saving !== undefined && !isStalled(world, at, 'disk'),
      happen: t => t.saved(at),
    },
    {
      words: `${self}: power off`,
      may: world => world.sides[at].powered,
      happen: t => t.powerOff(at),
      fault: 'crashes',
    },
    {
      words: `${self}: power on`,
      may: ({ sides, nowMs }) => !sides[at].powered && sides[at].downAtMs < nowMs,
      happen: t => t.powerOn(at),
      isRepair: true,
    },
    {
      words: `${self}: is paused`,
      may: running,
      happen: t => {
        t.side(at).paused = true
      },
      fault: 'pauses',
    },
    {
      words: `${self}: resumes`,
      may: world => world.sides[at].paused,
      happen: t => {
        t.side(at).paused = false
      },
      isRepair: true,
    },
    {
      words: `${self}: the manager is killed`,
      may: hasManager,
      happen: t => t.killManager(at),
      fault: 'managerDeaths',
    },
    {
      words: `${self}: a new manager starts`,
      may: world => running(world) && mayStart(world, at),
      happen: t => t.startManager(at),
    },
    cutOf(`${self}: its datagrams no longer arrive`, waysFrom(at)),
    {
      words: `${self}: order takeover`,
      may: world => at !== 2 && hasManager(world),
      happen: t => t.feed(at, { type: 'order', id: 1, order: { verb: 'takeover', scope: 'all' } }),
      fault: 'orders',
    },
    {
      words: `${self}: order standby`,
      may: world => at !== 2 && hasManager(world),
      happen: t => t.feed(at, { type: 'order', id: 1, order: { verb: 'standby' } }),
      fault: 'orders',
    },
    {
      words: `${self}: the service cable is pulled`,
      may: world => running(world) && world.sides[at].noCarrierSinceMs === undefined,
      happen: t => t.setCable(at, true),
      fault: 'cables',
    },
    {
      words: `${self}: the service cable is plugged in`,
      may: world => running(world) && world.sides[at].noCarrierSinceMs !== undefined,
      happen: t => t.setCable(at, false),
    },
    {
      words: `${self}: is switched off by ${nodes[other(at)]}`,
      may: world => world.sides[at].fenceRequested && !world.sides[other(at)].paused,
      happen: t => {
        t.powerOff(at)
        t.feed(other(at), { type: 'fenced', node: self })
      },
    },
  ]
}

/** The events that need a witness. */
const withWitness = (at: At): readonly Choice[] => {
  const self = nodes[at]
  const side = (world: World) => world.sides[at]
  const stall = (what: Stall['what'], words: string, may: (world: World) => boolean): Choice => ({
    words: `${self}: ${words}`,
    may: world => world.stall === undefined && isRunning(side(world)) && may(world),
    happen: t => {
      t.world.stall = { at, what }
    },
    fault: 'stalls',
  })
  return [
    {
      words: `${self}: the agent reports the copies in sync`,
      may: world => isRunning(side(world)) && side(world).syncCheck !== undefined && !isStalled(world, at, 'syncCheck'),
      happen: t => endSyncCheck(t, at),
    },
    {
      words: `${self}: begins to shut down`,
      may: world => isRunning(side(world)) && side(world).cluster !== undefined && !side(world).cluster!.leaving,
      happen: t => t.feed(at, { type: 'leave' }),
      fault: 'shutdowns',
    },
    {
      words: `all hosts lose power, and all but ${self} return`,
      may: () => true,
      happen: t => {
        for (const host of trio) t.powerOff(host)
        t.pass()
        for (const host of trio) if (host !== at) t.powerOn(host)
      },
      fault: 'blackouts',
    },
    stall('disk', 'the disk stalls', world => side(world).saving !== undefined),
    stall('syncCheck', 'the in-sync check stalls', world => side(world).syncCheck !== undefined),
    stall('datagrams', 'its datagrams are held up', () => true),
    cutOf(`${self}: is cut off`, bothWays(waysFrom(at))),
    ...(at === 2 ? [] : [cutOf(`${self}: is cut off from the witness`, bothWays([[at, 2]]))]),
  ]
}

const ofCable: readonly Choice[] = [
  cutOf('the cable is cut', bothWays([[0, 1]])),
  {
    words: 'the cable is mended',
    may: world => !isConnected(world),
    happen: t => {
      t.world.cut = []
    },
    isRepair: true,
  },
]

const ofPair: readonly Choice[] = [
  ...pair.flatMap(at => [...inPair(at), ...ofHost(at)]),
  ...ofCable,
  {
    words: 'no node runs, and time passes',
    may: world => !world.sides.some(isRunning) && world.sides.some(side => side.paused),
    happen: t => t.pass(),
  },
]

const ofTrio: readonly Choice[] = [
  ...trio.flatMap(at => [...ofHost(at), ...withWitness(at)]),
  ...ofCable,
  {
    words: 'the link between the copies breaks',
    may: world => world.isLinked,
    happen: t => {
      t.world.isLinked = false
    },
    fault: 'breaks',
  },
  { words: 'the copies connect', may: mayConnect, happen: connect, isRepair: true },
  {
    words: 'the stall ends',
    may: world => world.stall !== undefined,
    happen: ({ world }) => {
      world.stall = undefined
      for (const at of trio) world.flights[at] = world.flights[at].map(flight => ({ ...flight, slow: false }))
    },
    isRepair: true,
  },
  { words: 'time passes', may: () => true, happen: t => t.pass() },
]

/** All events of a setting. The index in this list identifies an event. */
const allOf = ({ witness }: Setting): readonly Choice[] => (witness ? ofTrio : ofPair)

export const wordsOf = (setting: Setting, choice: number): string => allOf(setting)[choice]!.words
export const choiceOf = (setting: Setting, words: string): number =>
  allOf(setting).findIndex(choice => choice.words === words)

/** The events that can happen now: either only faults, or only normal events. */
export function choices(setting: Setting, world: World, faults: boolean): readonly number[] {
  const all = allOf(setting)
  const found: number[] = []
  for (let index = 0; index < all.length; index++) {
    const { may, fault, isRepair } = all[index]!
    const counts = fault !== undefined || (setting.witness && isRepair === true)
    if (counts !== faults || (fault !== undefined && world.faultsLeft[fault] <= 0) || !may(world, setting)) continue
    found.push(index)
    if (setting.witness && !faults) break
  }
  return found
}

/** Returns the world after the event. Throws a `Violation` if a rule is violated. */
export function happen(setting: Setting, before: World, choice: number, log?: (line: string) => void): World {
  const { happen, fault } = allOf(setting)[choice]!
  const t = new Transition(setting, before, log)
  if (fault !== undefined) t.world.faultsLeft = { ...before.faultsLeft, [fault]: before.faultsLeft[fault] - 1 }
  happen(t)
  for (let steps = 0; setting.witness && followUp(t); steps++)
    check(steps < 1_000, 'L4', () => 'the hosts answer each other without end')
  return t.world
}

/** With a witness: does the next thing that follows an event at once. Returns false if nothing is left. */
function followUp(t: Transition): boolean {
  for (const at of pair) serve(t, at)
  const running = hostsOf(t.setting).filter(at => isRunning(t.side(at)))
  const due = running.find(at => !t.side(at).timerFired)
  if (due !== undefined) {
    t.turn(due)
    if (due !== 2) care(t, due)
    return true
  }
  for (const at of running) {
    const flight = t.world.flights[at].find(({ slow }) => !slow)
    if (flight === undefined) continue
    t.receive(at, t.take(at, flight).datagram)
    return true
  }
  return false
}
