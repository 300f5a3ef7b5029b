/** Two hosts, which are network namespaces with two cables between them. The test acts as the manager of each heartbeat process. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { BeatSettings, BeatStats, FromBeat, ToBeat } from '../../src/beat/lines.ts'
import { readFromBeat } from '../../src/beat/readLine.ts'
import { formatLine, parseLine } from '../../src/beat/wireNames.ts'
import type { LinkName, NodeId } from '../../src/common/types.ts'
import type { Link } from '../../src/config/settings.ts'
import { asUnit, copyPrograms, launcher } from '../hosts/installed.ts'
import { patienceMs } from '../hosts/shell.ts'
import { quiet } from '../membership/beat-world.ts'

export const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6
export const secret = '5a'.repeat(32)
export const timing = { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 2000, initdeadMs: 5000 }

export const hostNames = ['alice', 'bob'] as const
export type HostName = (typeof hostNames)[number]
export const peerOf = (name: HostName): HostName => (name === 'alice' ? 'bob' : 'alice')
const numbers: Record<HostName, number> = { alice: 1, bob: 2 }

export interface BeatTestbed {
  readonly dir: string
  /** Runs a program in the namespace of that host, and returns its output. */
  run(name: HostName, file: string, ...args: string[]): string
  start(name: HostName, runDir?: string): Promise<Beat>
  /** Sets an interface of the host down. The kernel then removes its IPv6 addresses. */
  setDown(name: HostName, index: number): void
  /** Sets the interface up, and adds its IPv6 addresses again. */
  setUp(name: HostName, index: number): void
  remove(): void
}

export interface Beat {
  readonly process: ChildProcess
  readonly runDir: string
  readonly errors: () => string
  readonly ended: Promise<number | null>
}

export async function openBeatTestbed(): Promise<BeatTestbed> {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-beat-'))
  const program = launcher({ dist: copyPrograms(join(dir, 'tandem')) }, 'tandem-beat')
  const namespaceOf = (name: HostName) => `tb${process.pid}${name}`
  const ip = (...args: string[]) => execFileSync('ip', args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'pipe'] })
  const run = (name: HostName, file: string, ...args: string[]) => ip('netns', 'exec', namespaceOf(name), file, ...args)
  const started: ChildProcess[] = []
  const setUp = (name: HostName, index: number) => {
    const device = `eth${index}`
    run(name, 'ip', 'link', 'set', device, 'up')
    for (const address of [`fd07:${index}::${numbers[name]}/64`, `fe80::7:${numbers[name]}/64`]) {
      run(name, 'ip', 'addr', 'replace', address, 'dev', device, 'nodad')
    }
  }
  const remove = () => {
    for (const child of started) child.kill('SIGKILL')
    for (const name of hostNames) {
      try {
        ip('netns', 'delete', namespaceOf(name))
      } catch {
        // It was not created.
      }
    }
    rmSync(dir, { recursive: true, force: true })
  }
  try {
    for (const name of hostNames) {
      ip('netns', 'add', namespaceOf(name))
      run(name, 'sh', '-c', 'for f in all default; do echo 0 >/proc/sys/net/ipv6/conf/$f/accept_dad; done')
      run(name, 'ip', 'link', 'set', 'lo', 'up')
    }
    for (const [index, device] of ['eth0', 'eth1'].entries()) {
      const end = ['peer', 'name', device, 'netns', namespaceOf('bob')]
      ip('link', 'add', device, 'netns', namespaceOf('alice'), 'type', 'veth', ...end)
      for (const name of hostNames) {
        run(name, 'ip', 'addr', 'add', `10.7.${index}.${numbers[name]}/24`, 'brd', '+', 'dev', device)
        setUp(name, index)
      }
    }
  } catch (error) {
    remove()
    throw error
  }
  return {
    dir,
    run,
    remove,
    setUp,
    setDown: (name, index) => run(name, 'ip', 'link', 'set', `eth${index}`, 'down'),
    start: (name, runDir = mkdtempSync(join(dir, `${name}-`))) => {
      const args = ['netns', 'exec', namespaceOf(name), ...asUnit, program, '--run-dir', runDir]
      const child = spawn('ip', args, { stdio: ['ignore', 'inherit', 'pipe'] })
      started.push(child)
      let errors = ''
      child.stderr!.setEncoding('utf8').on('data', text => {
        errors += text
      })
      const ended = new Promise<number | null>(resolve => child.on('exit', resolve))
      return Promise.resolve({ process: child, runDir, errors: () => errors, ended })
    },
  }
}

export const addressOf = (name: HostName, index = 0): string => `10.7.${index}.${numbers[name]}`

/** One link of each kind. Only the peer address of `ucast` differs between the hosts. */
export const linksOf: Readonly<Record<string, (name: HostName) => Link>> = {
  bcast: () => ({ kind: 'bcast', name: 'bcast eth0' as LinkName, device: 'eth0', port: 694 }),
  ucast: name => ucast('eth0', addressOf(peerOf(name))),
  mcast: () => mcast('225.0.0.7'),
  'ucast IPv6': name => ucast('eth0', `fd07::${numbers[peerOf(name)]}`),
  'ucast link-local': name => ucast('eth0', `fe80::7:${numbers[peerOf(name)]}`),
  'mcast IPv6': () => mcast('ff02::7:7'),
}

export function ucast(device: string, peer: string): Link {
  return { kind: 'ucast', name: `ucast ${device} ${peer}` as LinkName, device, peer, port: 694 }
}

export function mcast(group: string, device = 'eth0'): Link {
  const name = `mcast ${device} ${group} 694 1 0` as LinkName
  return { kind: 'mcast', name, device, group, port: 694, ttl: 1, loop: false }
}

export interface Manager {
  readonly lines: FromBeat[]
  send(line: ToBeat): void
  /** The first line that meets the condition. It may have arrived before the call. */
  until<Line extends FromBeat>(
    what: string,
    condition: (line: FromBeat) => line is Line,
    fromIndex?: number,
  ): Promise<Line>
  stats(): Promise<BeatStats>
  close(): void
}

export type LineOf<Type extends FromBeat['type']> = Extract<FromBeat, { type: Type }>
export const ofType =
  <Type extends FromBeat['type']>(type: Type, condition: (line: LineOf<Type>) => boolean = () => true) =>
  (line: FromBeat): line is LineOf<Type> =>
    line.type === type && condition(line as LineOf<Type>)

/** Connects to the heartbeat process as its manager. Waits until it listens. */
export async function connectManager(beat: Beat): Promise<Manager> {
  const socket = await connected(join(beat.runDir, 'beat.sock'), nowMs() + patienceMs)
  const lines: FromBeat[] = []
  const waiting = new Set<() => void>()
  let rest = ''
  socket.setEncoding('utf8').on('data', (chunk: unknown) => {
    const parts = (rest + String(chunk)).split('\n')
    rest = parts.pop() ?? ''
    for (const part of parts) lines.push(validated(part))
    for (const check of waiting) check()
  })
  socket.on('error', () => {})
  const manager: Manager = {
    lines,
    send: line => socket.write(formatLine(line)),
    until: (what, condition, fromIndex = 0) =>
      new Promise((resolve, reject) => {
        const limit = setTimeout(() => {
          waiting.delete(check)
          const last = lines.slice(-5).map(line => JSON.stringify(line))
          reject(new Error(`no ${what} within ${patienceMs} ms; last: ${last.join(' ')}; stderr: ${beat.errors()}`))
        }, patienceMs)
        function check(): void {
          const found = lines.slice(fromIndex).find(condition)
          if (found === undefined) return
          clearTimeout(limit)
          waiting.delete(check)
          resolve(found)
        }
        waiting.add(check)
        check()
      }),
    async stats() {
      const from = lines.length
      manager.send({ type: 'stats?' })
      return (await manager.until('stats', ofType('stats'), from)).stats
    },
    close: () => socket.destroy(),
  }
  return manager
}

/** Every line of the heartbeat process must be valid for the manager. */
function validated(text: string): FromBeat {
  const line = readFromBeat(parseLine(text))
  if ('problem' in line) throw new Error(`the manager would refuse this line (${line.problem}): ${text}`)
  return line
}

async function connected(path: string, untilMs: number): Promise<Socket> {
  for (;;) {
    const socket = connect(path)
    const ok = await new Promise<boolean>(resolve => {
      socket.once('connect', () => resolve(true))
      socket.once('error', () => resolve(false))
    })
    if (ok) return socket
    if (nowMs() > untilMs) throw new Error(`no process listens on ${path}`)
    await new Promise(resolve => setTimeout(resolve, 20))
  }
}

export function settingsOf(self: HostName, links: readonly Link[], changes: Partial<BeatSettings> = {}): BeatSettings {
  return {
    clusterName: 'lab',
    self: self as string as NodeId,
    nodes: hostNames.map(name => name as string as NodeId),
    timing,
    links,
    gen: 1,
    genGuessed: false,
    keys: { send: 1, secrets: { 1: secret } },
    groups: [],
    ...changes,
  }
}

/** Sends the settings and a first report. After that, the heartbeat process sends heartbeats. */
export function startHeartbeats(manager: Manager, settings: BeatSettings): void {
  manager.send({ type: 'settings', settings })
  manager.send({ type: 'report', report: { ...quiet, dead: [], idle: [], claims: [] }, activeAtMs: nowMs() })
}
