/**
 * The process of the simulated nodes: all nodes of a cluster except the real one. Each node sends from its own socket and address.
 * A received datagram is checked and decoded once for all nodes. The process runs in the network of the simulated nodes;
 * `requests.ts` describes its protocol.
 */

import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { createSocket, type Socket } from 'node:dgram'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { startAlarm } from '../../src/beat/eventLoop.ts'
import { signed, verified } from '../../src/beat/keys.ts'
import { fnv1a } from '../../src/common/digest.ts'
import type { NodeId, Report } from '../../src/common/types.ts'
import type { Saved } from '../../src/core/events.ts'
import { nothingSaved } from '../../src/core/state.ts'
import { codebook } from '../../src/membership/codebook.ts'
import type { Datagram } from '../../src/membership/datagram.ts'
import { decode, encode } from '../../src/membership/packet.ts'
import { type ReportCache, sameReport } from '../../src/membership/report.ts'
import { ownRound } from '../../src/system/clock.ts'
import { nowMs } from '../../test/hosts/shell.ts'
import { seeded } from '../../test/seed.ts'
import { newHold } from './hold.ts'
import { ownersDiffer, type Peer, startPeer } from './peer.ts'
import { keysOf, senderFrom, settingsOf } from './peerSetup.ts'
import type { PeersOptions, PeersReport, PeersRequest } from './requests.ts'

const random = seeded('bench simulated/main')

const emptyDisk: Saved = nothingSaved

async function main({ configDir, broadcast, peers }: PeersOptions): Promise<void> {
  const settings = new Map(peers.map(({ name }) => [name, settingsOf(configDir, name)]))
  const [common] = settings.values()
  if (common === undefined) throw new Error('the list of simulated nodes is empty')
  const link = common.links[0]!
  const keys = keysOf(common)
  const book = codebook(
    common.clusterName,
    common.nodes,
    common.groups.map(({ name }) => name),
    fnv1a,
  )
  const sockets = new Map<string, Socket>()
  for (const { name, address } of peers) sockets.set(name, await senderFrom(address))

  const on = new Map<string, Peer>()
  const disks = new Map<string, { gen: number; saved: Saved }>()
  const refused: Record<string, number> = {}
  const troubles = new Set<string>()
  let votes: PeersReport['votes'][number][] = []
  let agreed: PeersReport['agreed'][number][] = []
  let lateMaxMs = 0
  let longestBytes = 0

  const ip = spawn('ip', ['-batch', '-'], { stdio: ['pipe', 'ignore', 'inherit'] })
  ip.on('exit', () => troubles.add('ip has ended, so the service addresses of the simulated nodes are not configured'))
  ip.stdin.on('error', () => {}) // its end is reported

  const alarm = startAlarm(nowMs, runDueWork)
  let isPlanned = false

  /** Asks all nodes for their next work, but only once for a burst of events. */
  function plan(): void {
    if (isPlanned) return
    isPlanned = true
    setImmediate(() => {
      isPlanned = false
      alarm.set(Math.min(...[...on.values()].map(peer => peer.nextMs())))
    })
  }

  function runDueWork(): void {
    for (const peer of on.values()) {
      const dueMs = peer.nextMs()
      if (dueMs > nowMs()) continue
      peer.runDueWork()
      lateMaxMs = Math.max(lateMaxMs, nowMs() - dueMs)
    }
    plan()
  }

  const lately: ReportCache = new Map()
  const reports = new Map<NodeId, Report>()
  const receiver = createSocket({ type: 'udp4', reuseAddr: true, recvBufferSize: 4 << 20 })
  receiver.on('message', bytes => {
    longestBytes = Math.max(longestBytes, bytes.length)
    const datagram = read(bytes)
    if (datagram !== undefined) hold.take(datagram)
  })

  const hold = newHold<Datagram>({
    nowMs,
    after: (ms, call) => void setTimeout(call, ms),
    soon: call => void setImmediate(call),
    isFromPeer: ({ from }) => settings.has(from),
    deliver(datagram) {
      for (const peer of on.values()) peer.receive(datagram, link.name)
      plan()
    },
  })

  function read(bytes: Buffer): Datagram | undefined {
    const checked = verified(keys, bytes)
    const result = 'refused' in checked ? checked : decode(book, checked, lately)
    if ('refused' in result) {
      refused[result.refused] = (refused[result.refused] ?? 0) + 1
      return undefined
    }
    if (result.report === undefined) {
      troubles.add(`the node list of ${result.from} differs`)
      return result
    }
    // Use the same object for an unchanged report, as tandemd does.
    const known = reports.get(result.from)
    const report = known !== undefined && sameReport(known, result.report) ? known : result.report
    reports.set(result.from, report)
    if (known !== undefined && known !== report && !settings.has(result.from)) recordChanges(result.from, known, report)
    return { ...result, report }
  }

  /** Records votes and confirmations of the real node. */
  function recordChanges(by: NodeId, was: Report, is: Report): void {
    for (const dead of is.dead) if (!was.dead.has(dead)) votes.push({ by, dead, atMs: nowMs() })
    if (ownersDiffer(was, is)) agreed.push({ by, atMs: nowMs() })
  }

  function start(name: string): void {
    const own = settings.get(name)!
    const { gen, saved } = disks.get(name) ?? { gen: 0, saved: emptyDisk }
    disks.set(name, { gen: gen + 1, saved })
    const socket = sockets.get(name)!
    let unsent: Datagram | undefined
    const environment = {
      nowMs,
      after(ms: number, call: () => void): void {
        setTimeout(() => {
          call()
          plan()
        }, ms)
      },
      // On a real node, heartbeats do not wait for the manager. Here they must at least not wait for fifteen managers in a row.
      afterInput(call: () => void): void {
        void ownRound().then(() => {
          call()
          plan()
        })
      },
      // Each datagram costs this process what it would cost fifteen machines. Of those of one round, the last says all.
      send(datagram: Datagram): void {
        if (unsent === undefined)
          setImmediate(() => {
            socket.send(signed(keys, encode(book, keys.send, unsent!)), link.port, broadcast)
            unsent = undefined
          })
        unsent = datagram
      },
      configure: (verb: 'add' | 'del', address: string): void =>
        void ip.stdin.write(`address ${verb} ${address}/32 dev eth0\n`),
      voted(dead: NodeId): void {
        votes.push({ by: name, dead, atMs: nowMs() })
        hold.begin()
      },
      agreed: (): void => void agreed.push({ by: name, atMs: nowMs() }),
      trouble: (text: string): void => void troubles.add(text),
    }
    on.set(name, startPeer(environment, own, gen + 1, randomBytes(16).toString('hex'), saved))
    plan()
  }

  function handle(request: PeersRequest): PeersReport {
    if (request.verb === 'crash') {
      const saved = on.get(request.name)!.powerOff()
      disks.set(request.name, { gen: disks.get(request.name)!.gen, saved })
      on.delete(request.name)
    }
    const atMs = nowMs()
    if (request.verb === 'boot') start(request.name)
    if (request.verb === 'takeover-local') on.get(request.name)!.order({ verb: 'takeover', scope: 'local' })
    if (request.verb === 'forget') {
      votes = []
      agreed = []
      lateMaxMs = 0
    }
    plan()
    const pendingWork = [...on].flatMap(([name, peer]) => {
      const pending = peer.pendingWork()
      return pending === undefined ? [] : [[name, pending] as const]
    })
    const state = { pendingWork: Object.fromEntries(pendingWork), troubles: [...troubles] }
    return { atMs, ...state, refused, lateMaxMs, votes, agreed, longestBytes }
  }

  receiver.bind(link.port, broadcast)
  await once(receiver, 'listening')
  console.log('ready')
  createInterface({ input: process.stdin })
    .on('line', line => console.log(JSON.stringify(handle(JSON.parse(line) as PeersRequest))))
    .on('close', () => process.exit(0))
  // Spreads the heartbeats over the interval. A late start must not delay the others: the first nodes would find no quorum.
  for (const { name } of peers) setTimeout(() => start(name), random() * common.timing.keepaliveMs)
}

main(JSON.parse(process.argv[2] ?? '{}') as PeersOptions).catch((error: Error) => {
  console.error(error.message)
  process.exit(1)
})
