/** The files of the agent: those that release d90248b0 wrote beside MySQL 8.4, and damaged ones. */

import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { memoryFiles, type Sighting } from '../../../src/agents/mysql/pair/memory.ts'
import { decidePromotion, type Situation } from '../../../src/agents/mysql/pair/promotionRule.ts'
import { statusOf } from '../../../src/agents/mysql/upkeep/status.ts'
import { nextTask } from '../../../src/agents/mysql/upkeep/upkeep.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { textFiles } from '../../../src/system/durableFiles.ts'
import { healthySighting, mariadb, mysqlReplica, situation } from './fixtures.ts'
import { said } from './said.ts'

const file = 'mysqlrole-main.json'
const stored = (name: string): string => readFileSync(new URL(`d90248b0/${name}.txt`, import.meta.url), 'utf8')

function open(lastingFolder = 'state') {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-records-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  const [lasting, sinceBoot] = [textFiles(join(dir, lastingFolder)), textFiles(join(dir, 'run'))]
  return { lasting, sinceBoot, files: memoryFiles({ lasting, sinceBoot, clock: monotonicClock }, 'main') }
}

async function sightingIn(name: string): Promise<Sighting> {
  const { sinceBoot, files } = open()
  await sinceBoot.write(file, stored(name))
  return files.sighting()!
}

describe('files of d90248b0', () => {
  test('open whole', async () => {
    const { lasting, sinceBoot, files } = open()
    await lasting.write(file, stored('primary'))
    await sinceBoot.write(file, stored('sighting'))
    await sinceBoot.write('mysqlrole-main.answers.json', stored('answers'))
    expect([files.memory(), files.sighting(), files.answers()]).toEqual(
      ['primary', 'sighting', 'answers'].map(name => JSON.parse(stored(name))),
    )
  })

  test('a sighting allows the takeover', async () => {
    const sighting = await sightingIn('sighting')
    expect(decidePromotion(situation({ sighting, own: mysqlReplica(sighting.has) }))).toMatchObject({ do: 'promote' })
  })

  test('a sighting that was cut off proves nothing, also after it was saved again', async () => {
    const { files } = open()
    await files.saveSighting(await sightingIn('cut-off-sighting'))
    const sighting = files.sighting()!
    expect(sighting).toMatchObject(JSON.parse(stored('cut-off-sighting')))
    expect(decidePromotion(situation({ sighting, own: mysqlReplica(sighting.has) }))).toMatchObject({
      why: expect.stringContaining('cut off'),
    })
  })

  test.each([
    ['3600', undefined],
    ['10', 'not-in-sync'],
    [undefined, 'not-in-sync'],
  ])('with relay_log_recovery, an uptime of %s s tells whether the server has restarted', async (uptime, refused) => {
    const sighting = await sightingIn('sighting')
    const own = mysqlReplica(sighting.has, {
      variables: { relay_log_recovery: 'ON' },
      status: uptime ? { uptime } : {},
    })
    const decision = decidePromotion(situation({ sighting, own, nowMs: sighting.atMs + 20_000 }))
    expect('refused' in decision ? decision.refused : undefined).toBe(refused)
  })
})

test('a long GTID set in a new sighting counts as whole', async () => {
  const { files } = open()
  const sighting = JSON.parse(stored('cut-off-sighting')) as Sighting
  await files.saveSighting(sighting)
  expect(files.sighting()).toEqual(sighting)
})

describe.each(['', '{"role": "rebui', '[]', '7', '{"role": "king"}', '{"role": "primary", "successors": 1}'])(
  'a file with the text %j',
  text => {
    test('is a damaged role: the database is neither promoted nor made a replica, until it has a new role', async () => {
      const { lasting, files } = open()
      await lasting.write(file, text)
      await files.remember({ role: 'unknown' })
      const now = (primary: boolean): Situation =>
        situation({
          memory: files.memory(),
          own: mariadb(),
          others: new Map([['alpha', mariadb({ readOnly: !primary })]]),
        })
      const named = expect.stringContaining(`${lasting.path(file)} is damaged`)
      expect(decidePromotion(now(false))).toEqual({ refused: 'unknown', why: named })
      expect(nextTask(now(true), 'not-held')).toEqual({ do: 'nothing' })
      expect(said(statusOf(now(true), 'not-held'))).toEqual([named])
      await files.begin('replica')
      expect(files.memory()).toEqual({ role: 'replica' })
    })

    test('is a damaged sighting, and no consent', async () => {
      const { sinceBoot, files } = open()
      await sinceBoot.write(file, text)
      await sinceBoot.write('mysqlrole-main.accepted.json', text)
      expect(files.accepted()).toBeUndefined()
      expect(
        decidePromotion(situation({ sighting: files.sighting(), damagedSighting: files.damagedSighting() })),
      ).toEqual({
        refused: 'not-in-sync',
        why: `${sinceBoot.path(file)}, the record of what alpha had, is damaged`,
      })
    })
  },
)

test('with damaged answers, each node that could take over still can', async () => {
  const { sinceBoot, files } = open()
  await files.remember({ role: 'primary', successors: ['beta'] })
  await sinceBoot.write('mysqlrole-main.answers.json', '{"beta":')
  expect(Object.keys(files.answers())).toEqual(['beta'])
})

test('a command without a state folder does not take the sighting for a damaged role', async () => {
  const { files } = open('run')
  await files.saveSighting(healthySighting)
  expect(files.memory().damaged).toBeUndefined()
})

test('a record on a read-only folder no longer says that this is the only primary', async () => {
  const pages = new Map([['mysqlrole-main.json', '{"role": "primary", "successors": []}']])
  const refuse = () => {
    throw new Error('EROFS')
  }
  const lasting = { read: (name: string) => pages.get(name), write: refuse, remove: refuse, path: String }
  const kept = new Map<string, string>()
  const sinceBoot = {
    read: (name: string) => kept.get(name),
    write: async (name: string, text: string) => void kept.set(name, text),
    remove: (name: string) => void kept.delete(name),
    path: String,
  }
  const files = memoryFiles({ lasting, sinceBoot, clock: { nowMs: () => 0, after: () => () => undefined } }, 'main')
  await expect(files.remember({ successors: ['beta'] })).rejects.toThrow('EROFS')
  expect(files.memory().role).toBe('unknown')
})
