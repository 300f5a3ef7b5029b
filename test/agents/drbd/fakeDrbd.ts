/** A host with a simulated DRBD resource r0, with the exit codes and messages of the real tools. */

import type { BindContext } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { isProblem } from '../../../src/agents/base/results.ts'
import type { DrbdBound } from '../../../src/agents/drbd/copies.ts'
import { drbd as agent } from '../../../src/agents/drbd/drbd.ts'
import type { DrbdFollower } from '../../../src/agents/drbd/events.ts'
import { absorbLine, type DrbdStates } from '../../../src/agents/drbd/state.ts'
import type { Outcome } from '../../../src/common/types.ts'
import type { TextFiles } from '../../../src/system/durableFiles.ts'
import type { End, Ran } from '../../../src/system/ran.ts'
import type { RunRequest } from '../../../src/system/runner.ts'
import { type FakeClock, fakeClock } from '../fakes.ts'

export interface FakeDrbd {
  role: string
  disk: string
  connection: string
  peerRole: string
  peerDisk: string
  replication: string
  /** Why I/O is frozen, or `no`. */
  suspended: string
  /** Module 8.4 prints the word `peer`. */
  peerName: string
  isUp: boolean
  loaded: boolean
  /** Of the kernel module. */
  version: 8 | 9
  log: string
  /** How the followed events differ from the real state; undefined: there were no events. */
  followed: Partial<FakeDrbd> | undefined
  /** Replaces the answer of a command, by its first two words: `drbdadm primary`. */
  readonly answers: Map<string, () => { readonly code: number; readonly output: string } | 'hangs'>
}

export interface FakeHost {
  readonly host: Host
  readonly drbd: FakeDrbd
  readonly clock: FakeClock
  readonly runs: string[]
  readonly notes: string[]
  /** Advances the clock until the work has ended. */
  finish<T>(work: Promise<T>, withinMs?: number): Promise<T>
  /** Calls those who follow the events of r0. */
  changed(): void
}

export function fakeHost(more: Partial<FakeDrbd> = {}): FakeHost {
  const clock = fakeClock()
  const runs: string[] = []
  const notes: string[] = []
  const followers = new Set<(name: string) => void>()
  const drbd: FakeDrbd = {
    role: 'Secondary',
    disk: 'UpToDate',
    connection: 'Connected',
    peerRole: 'Secondary',
    peerDisk: 'UpToDate',
    replication: 'Established',
    suspended: 'no',
    peerName: 'peer',
    isUp: true,
    loaded: true,
    version: 8,
    log: '',
    followed: undefined,
    answers: new Map(),
    ...more,
  }
  const events = {
    states() {
      let states: DrbdStates = new Map()
      const text = drbd.followed === undefined ? '' : snapshot({ ...drbd, ...drbd.followed })
      for (const line of text.split('\n')) states = absorbLine(states, line)[0]
      return states
    },
    following: true,
    follow(_name: string, call: (name: string) => void) {
      followers.add(call)
      return () => followers.delete(call)
    },
    close: () => {},
  }
  const host = {
    clock,
    use: () => events,
    lasting: filesInMemory(),
    sinceBoot: filesInMemory(),
    exists: (path: string) => (path === '/proc/drbd' ? drbd.loaded : !path.endsWith('/drbd.service')),
    read: (path: string) => (path === '/proc/drbd' ? `version: ${drbd.version}.0\n` : undefined),
    note: (text: string) => notes.push(text),
    alone: (_name: string, work: () => Promise<unknown>) => work(),
    async run({ file, args, timeoutMs }: RunRequest): Promise<Ran> {
      const command = [file, ...args].join(' ')
      runs.push(file === 'perl' ? 'perl' : command)
      const key = file === 'perl' ? 'perl' : `${file} ${args[0] ?? ''}`.trim()
      const answer = drbd.answers.get(key)?.() ?? tool(drbd, key)
      if (answer === 'hangs') {
        await new Promise<void>(resolve => void clock.after(timeoutMs, resolve))
        return { command, ok: false, output: '', end: { by: 'timeout', afterMs: timeoutMs } }
      }
      const end: End = { by: 'exit', code: answer.code }
      return { command, ok: answer.code === 0, output: answer.output, end }
    },
  } as unknown as Host
  return {
    host,
    drbd,
    clock,
    runs,
    notes,
    async finish(work, withinMs = 300_000) {
      let over = false
      const ended = work.finally(() => {
        over = true
      })
      for (let passedMs = 0; !over && passedMs < withinMs; passedMs += 100) await clock.advance(100)
      if (!over) throw new Error(`still running after ${withinMs} ms`)
      return ended
    },
    changed() {
      for (const call of [...followers]) call('r0')
    },
  }
}

export function filesInMemory(): TextFiles {
  const texts = new Map<string, string>()
  return {
    path: name => name,
    read: name => texts.get(name),
    write: async (name, text) => void texts.set(name, text),
    remove: name => void texts.delete(name),
  }
}

const fine = { code: 0, output: '' }

function tool(drbd: FakeDrbd, key: string) {
  switch (key) {
    case 'drbdsetup events2':
      return { code: 0, output: `${snapshot(drbd)}exists -\n` }
    case 'drbdsetup show':
      return {
        code: 0,
        output: '    net {\n        timeout  20; # x\n  ping-int  2; # seconds\n  ping-timeout  5; # default\n',
      }
    case 'modprobe drbd':
      drbd.loaded = true
      return fine
    case 'dmesg':
      return { code: 0, output: drbd.log }
    case 'drbdadm sh-dev':
      return { code: 0, output: '/dev/drbd0\n' }
    case 'drbdadm sh-resources':
      return { code: 0, output: 'r0\n' }
    case 'drbdadm up':
    case 'drbdadm adjust':
    case 'drbdadm attach':
      drbd.isUp = true
      if (drbd.disk === 'Diskless') drbd.disk = 'UpToDate'
      return fine
    case 'drbdadm primary':
    case 'drbdsetup primary':
      return primary(drbd)
    case 'drbdadm secondary':
    case 'drbdsetup secondary':
      if (!drbd.isUp) return { code: 10, output: '0: Failure: (127) Device minor not allocated\n' }
      drbd.role = 'Secondary'
      return fine
    default:
      throw new Error(`the simulated tools have no command ${key}`)
  }
}

function primary(drbd: FakeDrbd) {
  if (!drbd.isUp) return { code: 10, output: '0: Failure: (127) Device minor not allocated\n' }
  if (drbd.connection === 'Connected' && drbd.peerRole === 'Primary')
    return { code: 11, output: '0: State change failed: (-1) Multiple primaries not allowed by config\n' }
  if (drbd.disk !== 'UpToDate')
    return { code: 17, output: '0: State change failed: (-2) Need access to UpToDate data\n' }
  drbd.role = 'Primary'
  return fine
}

/** As module 8.4 prints it, and 9 with the name of the peer. */
export function snapshot(drbd: FakeDrbd): string {
  if (!drbd.isUp) return ''
  const id = drbd.connection === 'StandAlone' ? 'peer-node-id:0' : `peer-node-id:0 conn-name:${drbd.peerName}`
  const isThere = drbd.connection === 'Connected'
  return `exists resource name:r0 role:${drbd.role} suspended:${drbd.suspended}
exists connection name:r0 ${id} connection:${drbd.connection} role:${isThere ? drbd.peerRole : 'Unknown'}
exists device name:r0 volume:0 minor:0 disk:${drbd.disk}
exists peer-device name:r0 ${id} volume:0 replication:${isThere ? drbd.replication : 'Off'} peer-disk:${isThere || drbd.peerDisk === 'Outdated' ? drbd.peerDisk : 'DUnknown'} resync-suspended:no
`
}

export const context: BindContext = {
  resource: 'drbddisk::r0',
  group: 'web' as BindContext['group'],
  node: 'alpha' as BindContext['node'],
  configDir: '/etc/ha.d',
  directives: new Map(),
}

export function bindDrbd(args: readonly string[] = ['r0'], more: Partial<BindContext> = {}): DrbdBound {
  const bound = agent.bind(args, { ...context, ...more })
  if (isProblem(bound)) throw new Error(bound.problem)
  return bound as DrbdBound
}

export const whyOf = (outcome: Outcome): string => (outcome.ok ? 'it succeeded' : outcome.why)

export const withEvents = (host: Host, events: DrbdFollower): Host => ({ ...host, use: () => events as never })
