/** The manager's end of its socket to the heartbeat process, which is played here. */
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, expect, test } from 'vitest'
import type { ToBeat } from '../../../src/beat/lines.ts'
import { formatLine, parseLine } from '../../../src/beat/wireNames.ts'
import type { Event } from '../../../src/core/events.ts'
import { type HeartbeatClient, openHeartbeatClient } from '../../../src/daemon/heartbeat/heartbeatClient.ts'
import type { StateFile, StoredState } from '../../../src/daemon/state/stateFile.ts'
import { readJsonLines } from '../../../src/system/jsonLines.ts'
import { settingsOf } from '../../config/reading.ts'
import { eventually } from '../../eventually.ts'

const closers: (() => void)[] = []
afterEach(() => {
  for (const close of closers.splice(0).reverse()) close()
})

interface Played {
  readonly link: HeartbeatClient
  /** What the manager has told the beat, what went to its core, and to its log. */
  readonly told: ToBeat[]
  readonly events: Event[]
  readonly log: string[]
  readonly saved: Partial<StoredState>[]
  say(line: object): void
  connection(): Socket
}

async function play(disk: Partial<StateFile> = {}): Promise<Played> {
  const runDir = mkdtempSync(join(tmpdir(), 'tandem-link-'))
  closers.push(() => rmSync(runDir, { recursive: true, force: true }))
  const [told, events, log, saved]: [ToBeat[], Event[], string[], Partial<StoredState>[]] = [[], [], [], []]
  let manager: Socket | undefined
  const server = createServer(socket => {
    manager = socket
    readJsonLines(
      socket,
      1 << 20,
      line => told.push(parseLine(JSON.stringify(line)) as ToBeat),
      () => undefined,
    )
  })
  await new Promise<void>(resolve => server.listen(join(runDir, 'beat.sock'), resolve))
  closers.push(() => server.close())
  const link = openHeartbeatClient({
    settings: settingsOf({}),
    presentKeys: settingsOf({}).keys,
    onNoKeys: () => undefined,
    stateFile: {
      kept: { generation: 4, epochCeiling: 0, standby: false, newestData: [], halts: [] },
      trouble: undefined,
      refused: undefined,
      guessed: false,
      save: change => {
        saved.push(change)
        return Promise.resolve()
      },
      watch: () => undefined,
      test: () => Promise.resolve(undefined),
      ...disk,
    },
    journal: {
      say: (_, text) => log.push(text),
      write: () => undefined,
      flush: () => undefined,
      use: () => undefined,
      close: () => undefined,
    },
    runDir,
    program: undefined,
    post: event => events.push(event),
  })
  closers.push(link.close)
  await eventually(() => expect(manager).toBeDefined())
  const connection = (): Socket => manager!
  return { link, told, events, log, saved, connection, say: line => manager?.write(formatLine(line)) }
}

const hello = { type: 'hello', pid: 9, hasSettings: false, realtime: false }

test('invalid lines change nothing, and are logged once', async () => {
  const { events, log, saved, say } = await play()
  say({ type: 'gen', gen: 2 ** 53 })
  say({ type: 'heard' })
  say({ type: 'readMark', atMs: 1, lateMs: 0 })
  await eventually(() => expect(events).toEqual([{ type: 'readMark', atMs: 1, lateMs: 0 }]))
  expect(saved).toEqual([])
  expect(log).toEqual([
    expect.stringMatching(/^ignored an invalid message of the heartbeat process: gen: gen is 9007199254740992/),
  ])
})

test('what the heartbeat process finds out about other nodes reaches the core', async () => {
  const { events, say } = await play()
  const found = [
    { type: 'link', peer: 'beta', link: 'eth0', up: false },
    { type: 'unproven', peer: 'beta', atMs: 7, nodes: ['alpha', 'beta'] }, // beta is alive, and does not hear this node
    { type: 'twin', atMs: 8 }, // another machine has the name of this node
  ]
  for (const line of found) say(line)
  await eventually(() => expect(events).toEqual(found))
})

test('the core learns when heartbeats with a wrong signature begin to arrive', async () => {
  const { events, say } = await play()
  const trouble = { type: 'trouble', code: 'wrong-key', text: 'not signed with a key of this node' }
  for (const line of [{ ...trouble, code: 'version' }, trouble, trouble]) say(line)
  say({ type: 'twin', atMs: 8 })
  await eventually(() =>
    expect(events).toEqual([
      { type: 'wrong-key', is: true },
      { type: 'twin', atMs: 8 },
    ]),
  )
})

test('the end of the connection is an error only if this manager did not end it', async () => {
  const { link, log, connection } = await play()
  link.close()
  await eventually(() => expect(connection().destroyed).toBe(true))
  await new Promise(setImmediate)
  expect(log).toEqual([])
  const other = await play()
  other.connection().destroy()
  await eventually(() =>
    expect(other.log).toEqual([expect.stringContaining('the connection to the heartbeat process')]),
  )
})

test('the first generation follows the highest one', async () => {
  const kept = { generation: 2 ** 48 - 1, epochCeiling: 0, standby: false, newestData: [], halts: [] }
  const { saved, say } = await play({ kept })
  say(hello)
  await eventually(() => expect(saved).toEqual([{ generation: 1 }]))
})

test('the generation of a running heartbeat process is saved if the former manager could not do that', async () => {
  const { saved, told, say } = await play()
  const running = { ...hello, hasSettings: true, boot: 'b'.repeat(32) }
  say({ ...running, gen: 4 })
  await eventually(() => expect(told.map(({ type }) => type)).toEqual(['settings', 'terms']))
  expect(saved).toEqual([])
  say({ ...running, gen: 9 }) // with a lower one the next start would be refused by the peers
  await eventually(() => expect(saved).toEqual([{ generation: 9 }]))
})

test('a new heartbeat process waits at most a second for a disk that hangs', async () => {
  const limitsMs: (number | undefined)[] = []
  const { told, log, say } = await play({
    async save(_, withinMs) {
      limitsMs.push(withinMs)
      throw new Error('the disk does not answer')
    },
  })
  say(hello)
  await eventually(() => expect(told.map(({ type }) => type)).toEqual(['settings', 'terms']))
  expect(limitsMs[0]).toBeLessThanOrEqual(1_000)
  expect(told[0]).toMatchObject({ type: 'settings', settings: { genGuessed: true } })
  expect(log).toContain(
    'the generation (count of starts) cannot be saved (the disk does not answer): check the disk; heartbeats start anyway',
  )
})

test('a heartbeat process that is lost while its generation is saved does not count as connected', async () => {
  let finish: (() => void) | undefined
  const save = () =>
    new Promise<void>(resolve => {
      finish = resolve
    })
  const { link, told, say, connection } = await play({ save })
  say(hello)
  await eventually(() => expect(finish).toBeDefined())
  const lost = connection()
  lost.destroy()
  await eventually(() => expect(connection()).not.toBe(lost))
  finish!()
  await new Promise(setImmediate)
  expect(link.status().state).toBe('down')
  say({ type: 'readMark', atMs: 1, lateMs: 0 })
  await eventually(() => expect(told).toMatchObject([{ type: 'alive' }])) // and no settings before its hello
})
