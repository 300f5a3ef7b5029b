/** A state of the search: the actual state of the hosts, the datagrams in flight, and how many faults may still happen. */

import type { Job, NodeId } from '../../src/common/types.ts'
import type { Saved } from '../../src/core/events.ts'
import type { Cluster } from '../../src/core/state.ts'
import type { BeatState } from '../../src/membership/beatState.ts'
import type { Datagram } from '../../src/membership/datagram.ts'
import type { At, Bounds, Setting } from './setting.ts'

/** The actual state of one resource on one node. */
export interface Instance {
  /** When it ends. Minus infinity: it is not live. Infinity: it runs until it is stopped. */
  readonly untilMs: number
  /** The running manager renews its lease. */
  readonly renewed: boolean
  /** Its node did not hear the other node when this lease was allowed. */
  readonly peerUnheard: boolean
}

/** A running job of an agent. */
export interface Work {
  readonly job: Job
  readonly sinceMs: number
  /** The resources that it starts are live. */
  readonly acted: boolean
}

/** A datagram in flight. */
export interface Flight {
  readonly datagram: Datagram
  /** It may take longer than a quantum. */
  readonly slow: boolean
}

/** The copy of the replicated data on a node. It outlasts a loss of power. */
export interface Copy {
  /** It has every confirmed write. */
  readonly isComplete: boolean
  /** It may confirm writes without the other copy, and asks nobody again until they have been connected. */
  readonly isAlone: boolean
}

/** One direction between two hosts. */
export type Way = readonly [from: At, to: At]

/** What is held up on a host. */
export interface Stall {
  readonly at: At
  readonly what: 'disk' | 'syncCheck' | 'datagrams'
}

/** One of the hosts. */
export interface Side {
  powered: boolean
  paused: boolean
  /** Its timer has fired in this quantum, or it had none. */
  timerFired: boolean
  beat: BeatState | undefined
  cluster: Cluster | undefined
  saved: Saved | undefined
  /** A state that the disk is writing. */
  saving: { readonly saved: Saved; readonly sinceMs: number } | undefined
  /** When it last lost its power or its manager. */
  downAtMs: number
  /** Its manager ended more than a quantum ago, and a new one must start in this quantum. */
  overdue: boolean
  gen: number
  work: Work | undefined
  instances: readonly Instance[]
  /** Until when the manager has allowed addresses. */
  allowedMs: number
  allowedUnheard: boolean
  /** The other node has requested to switch it off. */
  fenceRequested: boolean
  /** When its service cable was pulled out; undefined: it is plugged in. */
  noCarrierSinceMs: number | undefined
  copy: Copy
  /** The agent has seen the copies in sync at that time, and has not told the manager yet. */
  syncCheck: { readonly atMs: number } | undefined

  // Records for the rule checks.
  /** When it last accepted a datagram of the other node, and when one that showed a working manager. */
  heardAtMs: number
  provedAtMs: number
  bornAtMs: number
  /** The other node had been silent for a deadtime when the last start began. */
  startedAfterSilence: boolean
  /** It declared the other node dead although that one was sending. */
  cutFrom: boolean
  /** The last claim that it accepted from the other node was `blocked`. */
  knowsBlocked: boolean
  /** The number of resources, from the first one, that were started successfully and not stopped since. */
  up: number
}

/** The node that started the group for a certain move. */
export interface Activation {
  readonly counter: number
  readonly minter: NodeId
  readonly at: At
}

export interface World {
  nowMs: number
  sides: [Side, Side, Side]
  /** The datagrams in flight to each node, oldest first. */
  flights: [readonly Flight[], readonly Flight[], readonly Flight[]]
  /** The ways on which no datagrams arrive. */
  cut: readonly Way[]
  stall: Stall | undefined
  /** The copies are connected and equal, and each write waits for both. */
  isLinked: boolean
  /** How many faults of each kind may still happen. */
  faultsLeft: Bounds
  /** The node whose agents fail, and the kind of job at which they fail. */
  failing: { readonly at: At; readonly op: Job['op'] } | undefined
  activations: readonly Activation[]
}

/** The first instant. It is late enough that no age gets below zero. */
const firstMs = 1_000_000_000

const nothingThere: Instance = { untilMs: Number.NEGATIVE_INFINITY, renewed: false, peerUnheard: false }

export const notRunning = (setting: Setting): readonly Instance[] => setting.group.resources.map(() => nothingThere)

function newSide(setting: Setting): Side {
  return {
    powered: false,
    paused: false,
    timerFired: true,
    beat: undefined,
    cluster: undefined,
    saved: undefined,
    saving: undefined,
    downAtMs: Number.NEGATIVE_INFINITY,
    overdue: false,
    gen: 0,
    work: undefined,
    instances: notRunning(setting),
    allowedMs: Number.NEGATIVE_INFINITY,
    allowedUnheard: false,
    fenceRequested: false,
    noCarrierSinceMs: undefined,
    copy: { isComplete: true, isAlone: false },
    syncCheck: undefined,
    heardAtMs: Number.NEGATIVE_INFINITY,
    provedAtMs: Number.NEGATIVE_INFINITY,
    bornAtMs: Number.NEGATIVE_INFINITY,
    startedAfterSilence: false,
    cutFrom: false,
    knowsBlocked: false,
    up: 0,
  }
}

/** All hosts are switched off and have never run. */
export const allOff = (setting: Setting): World => ({
  nowMs: firstMs,
  sides: [newSide(setting), newSide(setting), newSide(setting)],
  flights: [[], [], []],
  cut: [],
  stall: undefined,
  isLinked: false,
  faultsLeft: setting.bounds,
  failing: undefined,
  activations: [],
})

export const isLive = (instance: Instance, nowMs: number): boolean => instance.untilMs > nowMs

export const isCut = ({ cut }: World, from: At, to: At): boolean => cut.some(way => way[0] === from && way[1] === to)

export const isStalled = ({ stall }: World, at: At, what: Stall['what']): boolean =>
  stall?.at === at && stall.what === what

export const isRunning = (side: Side): boolean => side.powered && !side.paused
