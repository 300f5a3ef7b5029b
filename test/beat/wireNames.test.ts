/**
 * The names in the lines on beat.sock never change. `golden/` has a line of each type with every field and flag, as released
 * programs write it. Add new fields there, but change no name.
 */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { type FromBeat, fromWire, toWire, type WireReport } from '../../src/beat/lines.ts'
import { listen } from '../../src/beat/managerSocket.ts'
import { readFromBeat, readLine } from '../../src/beat/readLine.ts'
import { formatLine, parseLine } from '../../src/beat/wireNames.ts'
import { inEachHello } from '../../src/common/release05.ts'
import { claimFlags, nodeFlags } from '../../src/common/types.ts'
import { keepHeartbeatProcess } from '../../src/daemon/heartbeat/heartbeatProcess.ts'
import { eventually } from '../eventually.ts'

const golden = (name: string) => readFileSync(new URL(`golden/${name}.jsonl`, import.meta.url), 'utf8')
const linesOf = (text: string) => text.trimEnd().split('\n')
const [toBeat, fromBeat] = [golden('toBeat'), golden('fromBeat')]
const reportLine = linesOf(toBeat)[1]!

/** For each field at any depth: its path, and a copy of `value` in which that field is invalid. */
function spoiled(value: unknown, path = ''): [string, unknown][] {
  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([key, part]) => {
    const parts: [string, unknown][] = [[`${path}/${key}`, [[[]]]], ...spoiled(part, `${path}/${key}`)]
    const copy = () => (Array.isArray(value) ? [...value] : { ...value })
    return parts.map(([where, bad]): [string, unknown] => [where, Object.assign(copy(), { [key]: bad })])
  })
}

describe.each([
  ['the manager', toBeat, readLine, ['/settings/timing/initdeadMs']],
  [
    'the heartbeat process',
    fromBeat,
    (text: string) => readFromBeat(parseLine(text)),
    Object.keys(inEachHello).map(name => `/${name}`),
  ],
] as const)('the lines of %s', (_, text, read, unused) => {
  test('are read, and written again as they were', () => {
    expect(linesOf(text).map(read).map(formatLine).join('')).toBe(text)
  })

  // The compiler ties the checks to the types. So a field that no check looks at has not reached the code under its name there.
  test('have no field that the reader overlooks', () => {
    const overlooked = linesOf(text)
      .flatMap(line => spoiled(JSON.parse(line)))
      .filter(([, line]) => !('problem' in read(JSON.stringify(line))))
    expect(overlooked.map(([path]) => path)).toEqual(unused)
  })
})

test('a report loses no field on its way through the code', () => {
  const line = readLine(reportLine) as { report: WireReport }
  expect(JSON.parse(formatLine({ ...line, report: toWire(fromWire(line.report)!) }))).toEqual(JSON.parse(reportLine))
})

test('each flag keeps its name at its place, and so its bit in a heartbeat', () => {
  const { report } = JSON.parse(reportLine)
  const flagsOf = (object: object) => Object.entries(object).flatMap(([name, value]) => (value === true ? name : []))
  const sent = (flags: readonly string[]) =>
    Object.keys(JSON.parse(formatLine(Object.fromEntries(flags.map(flag => [flag, true])))))
  const [ofNode, ofClaim] = [flagsOf(report), flagsOf(report.claims[0][1])]
  expect(sent(nodeFlags).slice(0, ofNode.length)).toEqual(ofNode)
  expect(sent(claimFlags).slice(0, ofClaim.length)).toEqual(ofClaim)
})

test('only the flags of 0.5.0 are required', () => {
  const line = readLine(reportLine) as { report: WireReport }
  const isRefused = (change: object) =>
    'problem' in readLine(formatLine({ ...line, report: { ...line.report, ...change } }))
  const [group, claim] = line.report.claims![0]!
  expect(nodeFlags.filter(flag => isRefused({ [flag]: undefined }))).toEqual(nodeFlags)
  expect(claimFlags.filter(flag => isRefused({ claims: [[group, { ...claim, [flag]: undefined }]] }))).toEqual(
    claimFlags.slice(0, claimFlags.indexOf('unprotected')),
  )
})

test('values are not translated', () => {
  const texts = ['calm', 'mayBatch', '{"calm":1,"mayBatch":2}', '"type":"turn"', '"type":"readMark"']
  expect(JSON.parse(formatLine({ texts }))).toEqual({ texts })
  expect(parseLine(JSON.stringify({ texts }))).toEqual({ texts })
})

describe('the socket is the border', () => {
  function newFolder(): string {
    const folder = mkdtempSync(join(tmpdir(), 'tandem-lines-'))
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
    return folder
  }
  const ignore = () => undefined

  test('in the heartbeat process', async () => {
    const folder = newFolder()
    const lines = linesOf(fromBeat).map(parseLine) as FromBeat[]
    const beat = await listen(folder, { onConnect: () => beat.tell(lines), onLine: ignore })
    onTestFinished(beat.close)
    let received = ''
    connect(join(folder, 'beat.sock')).on('data', chunk => (received += chunk))
    await eventually(() => expect(received).toBe(fromBeat))
  })

  test('in the manager', async () => {
    const folder = newFolder()
    let received = ''
    const server = createServer(socket => socket.on('data', chunk => (received += chunk)).write(fromBeat))
    await new Promise<void>(done => server.listen(join(folder, 'beat.sock'), done))
    const lines: unknown[] = []
    const listener = { onLine: (line: unknown) => lines.push(line), onLost: ignore, say: ignore }
    const beat = keepHeartbeatProcess(folder, undefined, false, listener)
    onTestFinished(() => {
      beat.close()
      server.close()
    })
    await eventually(() => expect(lines).toEqual(linesOf(fromBeat).map(parseLine)))
    for (const line of linesOf(toBeat)) beat.send(readLine(line))
    await eventually(() => expect(received).toBe(toBeat))
  })
})
