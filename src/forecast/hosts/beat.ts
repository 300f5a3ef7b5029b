/** Simulates the heartbeat process of a host. It runs the real code, and can be paused and killed. */
import { fnv1a } from '../../common/digest.ts'
import type { LinkName, Report } from '../../common/types.ts'
import type { BeatEffect, BeatEvent, BeatLine } from '../../membership/beatState.ts'
import { type Codebook, codebook } from '../../membership/codebook.ts'
import type { Datagram } from '../../membership/datagram.ts'
import { beatStep, nextBeatMs } from '../../membership/heartbeat.ts'
import { decode, encode } from '../../membership/packet.ts'
import { renewForBeat, showAlive } from './renewer.ts'
import type { Files } from './setting.ts'
import type { Beat, BeatOrder, SentDatagram, SimHost } from './types.ts'

/** How many datagrams the socket, and how many messages a pipe, can hold for a paused process. Further ones are lost. */
const socketLimit = 300
export const pipeLimit = 1_000

export function resumeBeat(host: SimHost): void {
  const { beat } = host
  if (beat === undefined || !beat.paused) return
  beat.paused = false
  host.world.rules.beatListens?.(host, true)
  // Handle the waiting datagrams before the timer, as the real heartbeat process does after a pause.
  for (const { sent, link } of beat.unreadDatagrams.splice(0)) receive(host, link, sent)
  while (beat.unreadOrders.length > 0 && host.beat === beat) {
    handleOrder(host, beat, beat.unreadOrders[0]!)
    beat.unreadOrders.shift() // remove it only now: while the queue is not empty, new messages wait behind this one
  }
  stepBeat(host, { type: 'timer' })
}

/** A datagram arrives at the socket. */
export function receive(host: SimHost, link: LinkName, sent: SentDatagram): void {
  const { beat } = host
  if (beat === undefined) return
  if (beat.paused) {
    if (beat.unreadDatagrams.length < socketLimit) beat.unreadDatagrams.push({ sent, link })
    return
  }
  const datagram = decodeWith(beat.codebook, sent)
  if (datagram !== undefined) stepBeat(host, { type: 'datagram', datagram, link })
}

/** Sends a message from the manager to its heartbeat process. */
export function sendToBeat(host: SimHost, event: BeatEvent): void {
  const { beat, files } = host
  if (beat === undefined) return
  if (!beat.paused && beat.unreadOrders.length === 0) handleOrder(host, beat, { event, files })
  else if (beat.unreadOrders.length < pipeLimit) beat.unreadOrders.push({ event, files })
}

function handleOrder(host: SimHost, beat: Beat, { event, files }: BeatOrder): void {
  if (event.type === 'settings') beat.codebook = codebookOf(files)
  stepBeat(host, event)
}

function stepBeat(host: SimHost, event: BeatEvent): void {
  const { beat, world } = host
  if (beat === undefined) return
  world.steps++
  const [state, effects] = beatStep(beat.state, event, host.localMs)
  beat.state = state
  for (const effect of effects) {
    perform(host, beat, effect, event)
    if (host.beat !== beat) return
  }
  wakeBeat(host, beat, nextBeatMs(state) + host.clockZeroMs)
}

function perform(host: SimHost, beat: Beat, effect: BeatEffect, cause: BeatEvent): void {
  const { world } = host
  switch (effect.type) {
    case 'send':
      world.rules.datagramSent(host, effect.datagram)
      for (const { label } of world.machines)
        if (label !== host.label)
          world.network.send(host.label, label, { datagram: effect.datagram, codebook: beat.codebook })
      return
    case 'tell':
      return sendToManager(host, effect.line, cause)
    case 'exit':
      host.beat = undefined
      world.rules.beatListens?.(host, false)
      return cause.type === 'end' ? undefined : host.beatEnded()
    case 'lease':
      return renewForBeat(host, effect.untilMs, effect.cuts)
    case 'ping':
      return host.pingForBeat()
  }
}

function sendToManager(host: SimHost, line: BeatLine, cause: BeatEvent): void {
  const { disk, manager, world } = host
  if (line.type === 'heard' && cause.type === 'datagram') world.rules.datagramAccepted?.(host, cause.datagram)
  if (line.type === 'gen') {
    if (manager !== undefined && disk.writable) disk.gen = Math.max(disk.gen, line.gen)
    return
  }
  if (line.type === 'trouble') return world.rules.beatTrouble?.(host, line.code)
  host.feed(line)
}

function wakeBeat(host: SimHost, beat: Beat, dueMs: number): void {
  const atMs = Math.max(dueMs, host.world.nowMs + 0.001) // rounding of the two clocks can give a time just before now
  if (beat.wakeAtMs <= atMs || atMs === Number.POSITIVE_INFINITY) return
  beat.wakeAtMs = atMs
  host.world.at(atMs, () => {
    if (host.beat !== beat || beat.wakeAtMs !== atMs) return
    beat.wakeAtMs = Number.POSITIVE_INFINITY
    if (beat.paused) return
    showAlive(host, beat.state)
    stepBeat(host, { type: 'timer' })
  })
}

const codebooks = new Map<string, Codebook>()

/**
 * Returns the codebook: the numbers that stand for these nodes and groups in heartbeats. The same lists give the same object, so
 * that `===` can compare codebooks.
 */
export function codebookOf({ nodes, groups }: Files): Codebook {
  const names = groups.map(({ name }) => name)
  const key = JSON.stringify([nodes, names])
  const known = codebooks.get(key) ?? codebook('c', nodes, names, fnv1a)
  codebooks.set(key, known)
  return known
}

/** A witness has no groups, so each of its heartbeats meets another codebook. Most repeat their report, which is decoded only once. */
const decoded = new WeakMap<Report, { readonly from: Codebook; readonly to: Codebook; readonly report: Report }>()

/**
 * Returns the datagram as the receiver decodes it, or undefined if the receiver refuses it. If both nodes have the same codebook
 * (numbers for the names of nodes and groups), encoding and decoding would change nothing, so both are skipped.
 */
function decodeWith(own: Codebook, { datagram, codebook }: SentDatagram): Datagram | undefined {
  if (own === codebook) return datagram
  const known = decoded.get(datagram.report)
  if (known?.from === codebook && known.to === own) return { ...datagram, report: known.report }
  const read = decode(own, encode(codebook, 1, datagram))
  if ('refused' in read) return undefined
  // With another list of nodes, the echoes change too.
  if (read.report.nodes === own.nodes) decoded.set(datagram.report, { from: codebook, to: own, report: read.report })
  return read
}
