/** corpus/COMMIT/state holds the state folder that the daemon of each release left after the day of scenario.ts. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test, vi } from 'vitest'
import { memoryFiles } from '../../src/agents/mysql/pair/memory.ts'
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { openProvenFile } from '../../src/daemon/fencing/powerSwitch.ts'
import { savedOf } from '../../src/daemon/state/savedState.ts'
import { openStateFile } from '../../src/daemon/state/stateFile.ts'
import { openAlertFile } from '../../src/features/alerts/outbox.ts'
import { openDrillFile } from '../../src/features/drill/drillFile.ts'
import { newRecentHistory } from '../../src/features/history/recentHistory.ts'
import { openGapMeter } from '../../src/features/timing/gapMeter.ts'
import { readChange, restoreScripts } from '../../src/files/change.ts'
import { filesCopy } from '../../src/files/configuration.ts'
import { notePresentVersions, readPastVersions } from '../../src/files/pastVersions.ts'
import type { HistoryRecord } from '../../src/protocol/record.ts'
import { monotonicClock } from '../../src/system/clock.ts'
import { textFiles } from '../../src/system/durableFiles.ts'
import { type } from '../cli/fake.ts'
import { latestRelease, type Release } from './releases.ts'

/** Oldest first. */
const releases = ['3e9415d7', 'd90248b0', 'ae836c3c', 'b628d2e5', 'a8ccc9b9', '11387bad', latestRelease]

const root = mkdtempSync(join(tmpdir(), 'tandem-stored-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))

function stateOf(release: Release): string {
  const folder = mkdtempSync(join(root, release))
  cpSync(new URL(`corpus/${release}/state`, import.meta.url), folder, { recursive: true })
  return folder
}
const text = (folder: string, name: string): string => readFileSync(join(folder, name), 'utf8')
const json = (folder: string, name: string) => JSON.parse(text(folder, name))
const copiesIn = (folder: string): string[] => readdirSync(folder).filter(name => name.includes('.unread-'))

describe.each(releases)('of %s', release => {
  test('state.json opens whole', async () => {
    const folder = stateOf(release)
    const { kept, trouble, refused } = await openStateFile(folder)
    expect([trouble, refused, copiesIn(folder)]).toEqual([undefined, undefined, []])
    const saved = savedOf(kept, kept.suspension!.writtenAt)
    expect(saved.newestData).toContain('svc::web')
    expect(saved.suspension).toMatchObject({ groups: ['svc::db'], maintainedWhy: 'backup' })
    expect(saved.operatorStops.get('svc::extra' as GroupName)).toEqual({
      count: 1,
      why: expect.stringMatching(/audit$/),
    })
    expect(saved.failures.get('svc::broken' as GroupName)?.failed).toContain('no luck with broken')
    expect(saved.failures.get('svc::weak' as GroupName)?.givenUp).toBe('svc::weak')
  })

  test('state.json still has each value after a write', async () => {
    const folder = stateOf(release)
    // The first release has only the former names of these three, and the later ones have both.
    const { lastMan, truce, wear, ...before } = json(folder, 'state.json')
    const file = await openStateFile(folder)
    await file.save({})
    const after = json(folder, 'state.json')
    expect(after).toMatchObject({ ...before, version: 6, readableBy: 5, newestData: lastMan ?? before.newestData })
    if (before.suspension === undefined)
      expect([after.suspension, after.failures]).toMatchObject([
        truce,
        JSON.parse(JSON.stringify(wear).replaceAll('"worn"', '"givenUp"')),
      ])
    expect(await openStateFile(folder)).toMatchObject({ trouble: undefined, kept: file.kept })
  })

  const recordsOf = (folder: string): HistoryRecord[] =>
    text(folder, 'records.jsonl')
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line))
  const tandem = (folder: string, line: string) =>
    type(['tandem', '--run-dir', join(root, 'none'), ...line.split(' '), '--state-dir', folder], { columns: 200 })

  test('the history shows each record as it was written', async () => {
    const folder = stateOf(release)
    const { out, err } = await tandem(folder, 'history --format json --verbose --limit 1000')
    expect(JSON.parse(out).records).toEqual(recordsOf(folder))
    expect(err).not.toContain('damaged')
  })

  test('a move is explained with all its facts, and has its timeline', async () => {
    const folder = stateOf(release)
    const { out } = await tandem(folder, 'explain svc::web')
    expect(out.replace(/\s+/g, ' ')).toMatch(
      /alpha dead, .*its groups may be taken.* leave it on alpha: alpha (is dead|died)/,
    )
    const event = /tandem timeline '?([^'\s]+)/.exec(out)![1]
    const { state, phases } = JSON.parse((await tandem(folder, `timeline ${event} --format json`)).out)
    expect([state, phases[0].name, phases.at(-1).name]).toEqual(['done', 'detect', 'start'])
  })
})

test('a move by the rule "rival" of the first release counts as a fail-over', () => {
  const lines = text(stateOf('3e9415d7'), 'records.jsonl').split('\n')
  const recent = newRecentHistory()
  recent.add(JSON.parse(lines.find(line => line.includes('"owner-dead"'))!.replace('"owner-dead"', '"rival"')))
  expect(recent.withFailover({} as never).lastFailover?.from).toBe('alpha')
})

test('a consent to a loss of data that the first release has used up is no consent', () => {
  const files = textFiles(mkdtempSync(join(root, 'agents')))
  writeFileSync(files.path('mysqlrole-main.accepted.json'), 'null\n')
  expect(memoryFiles({ lasting: files, sinceBoot: files, clock: monotonicClock }, 'main').accepted()).toBeUndefined()
})

describe.each(releases.slice(1))('the other files of %s', release => {
  const folder = stateOf(release)
  const unexpected = (said: string): never => expect.unreachable(said)

  test('drills.json', async () => {
    const file = openDrillFile(folder, unexpected)
    await file.loaded
    expect(file.drills()).toHaveLength(1)
    expect(file.drills()).toMatchObject(json(folder, 'drills.json').drills)
  })

  test('alerts.json', async () => {
    const { queued, told } = json(folder, 'alerts.json')
    expect(queued.length).toBeGreaterThan(0)
    expect(await openAlertFile(join(folder, 'alerts.json'), unexpected).load()).toMatchObject({ queued, told })
  })

  test('gaps.json', () => {
    const days = json(folder, 'gaps.json')
    const meter = openGapMeter(
      folder,
      () => 0,
      () => Date.parse(days[0].day),
    )
    expect(meter.days(1, days[0].keepaliveMs)).toMatchObject(days)
  })

  test('fencing.json', async () => {
    const stored = json(folder, 'fencing.json')
    const file = await openProvenFile(join(folder, 'fencing.json'), unexpected)
    const [line, boot] = Object.entries(stored.on)[0]!
    expect([file.bootOf(line), file.offBootOf('alpha' as NodeId)]).toEqual([boot, stored.off.alpha])
  })

  test('the copy of the configuration, and the versions of its files', () => {
    const copy = filesCopy(folder).read()!
    expect([copy.files.haCf.text, copy.keys]).toEqual([
      text(folder, 'files/ha.cf'),
      text(folder, 'files/authkeys.sha256'),
    ])
    expect(readPastVersions(folder, unexpected)).toEqual(json(folder, 'versions.json'))
  })
})

describe.each(releases.slice(1))('what cannot be understood in the files of %s is reported and copied', release => {
  function withFile(name: string, change: (text: string) => string): { folder: string; content: string } {
    const folder = stateOf(release)
    const content = change(text(folder, name))
    writeFileSync(join(folder, name), content)
    return { folder, content }
  }

  test.each<[string, (text: string) => string, string]>([
    ['an unknown key', one => one.replace('"newestData"', '"newest"'), 'newest: unknown'],
    ['an unknown key inside a value', one => one.replace('"givenUp"', '"tired"'), '].tired: unknown'],
    [
      'a wrong value under a first name',
      one => one.replace(/"(newestData|lastMan)":\[.*?]/g, '"lastMan":7'),
      'newestData: Invalid',
    ],
    ['half a file', one => one.slice(0, 100), 'starts as if it were new'],
    ['a list', () => '[]', 'generation: Invalid'],
  ])('in state.json: %s', async (_, change, said) => {
    const { folder, content } = withFile('state.json', change)
    await openStateFile(folder)
    const file = await openStateFile(folder)
    await file.save({})
    expect(copiesIn(folder).map(name => text(folder, name))).toEqual([content])
    expect(file.trouble).toContain(said)
    expect(file.trouble).toContain(join(folder, copiesIn(folder)[0]!))
  })

  test.each<[string, (folder: string, say: (text: string) => void) => Promise<unknown>]>([
    ['drills.json', (folder, say) => openDrillFile(folder, say).loaded],
    ['alerts.json', (folder, say) => openAlertFile(join(folder, 'alerts.json'), say).load()],
    ['gaps.json', async (folder, say) => openGapMeter(folder, Date.now, Date.now, say)],
    ['fencing.json', (folder, say) => openProvenFile(join(folder, 'fencing.json'), say)],
  ])('half of %s', async (name, open) => {
    const { folder, content } = withFile(name, one => one.slice(0, 20))
    const said: string[] = []
    await open(folder, one => said.push(one))
    await vi.waitFor(() => expect(said).not.toEqual([]), 20_000)
    expect(copiesIn(folder).map(one => text(folder, one))).toEqual([content])
    expect(said).toEqual([expect.stringContaining(`${name} cannot be read`)])
  })
})

describe('the records of a change', () => {
  function folderWith(name: string, content: string): string {
    const folder = mkdtempSync(join(root, 'change'))
    writeFileSync(join(folder, 'ha.cf'), '')
    writeFileSync(join(folder, name), content, { mode: 0o600 })
    return folder
  }
  const readers = {
    'change.json': readChange,
    'versions.json': (folder: string, say: (text: string) => void) => notePresentVersions(folder, folder, say),
    'former-scripts.json': (folder: string, say: (text: string) => void) =>
      restoreScripts({ stateDir: folder, configDir: folder }, '1', say),
  }
  // The corpus has no unfinished change. All releases write these fields.
  const least = { id: '1', name: 'push', advice: 'type: tandem push', by: 'alpha', time: '2026-01-01T00:00:00.000Z' }
  const files = { 'resource.d/web': { base64: btoa('former'), mode: 0o755 }, 'agents.ini': null }
  const digests = { nodeCount: 2, configDigest: 1, groupsDigest: 2 }
  const most = { ...least, node: 'beta', key: 2, wanted: { a: 'b' }, prepared: { files, from: { a: 'c' }, digests } }

  test.each([least, most, { ...least, ofLaterRelease: true }])('change.json opens whole (%#)', change => {
    expect(readChange(folderWith('change.json', JSON.stringify(change)), expect.unreachable)).toEqual(change)
  })

  test('former-scripts.json brings the scripts back', async () => {
    const folder = folderWith('former-scripts.json', JSON.stringify({ id: '1', files }))
    await readers['former-scripts.json'](folder, expect.unreachable)
    expect(text(folder, 'resource.d/web')).toBe('former')
  })

  test.each([
    ['change.json', '{"authkeys": secret', 'it is not valid JSON'],
    ['change.json', 'null', 'its content has the wrong form'],
    ['change.json', JSON.stringify({ ...least, advice: undefined }), 'advice is missing or wrong'],
    ['versions.json', '{"ha.cf":["a', 'it is not valid JSON'],
    ['versions.json', '{"ha.cf":7}', 'ha.cf is missing or wrong'],
    ['former-scripts.json', '', 'it is not valid JSON'],
    ['former-scripts.json', '{"id":"1","files":{"web":"secret"}}', 'files.web is missing or wrong'],
  ] as const)('%s with %s is reported and copied, and stays secret', async (name, content, why) => {
    const folder = folderWith(name, content)
    const said: string[] = []
    expect(await readers[name](folder, one => said.push(one))).toBeUndefined()
    expect(said).toEqual([expect.stringContaining(`${name} cannot be read (${why})`)])
    expect(said[0]).not.toContain('secret')
    expect(copiesIn(folder).map(one => [text(folder, one), statSync(join(folder, one)).mode & 0o777])).toEqual([
      [content, 0o600],
    ])
  })
})
