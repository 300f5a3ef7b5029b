/** Files that a release has run never keep tandemd from starting. Each release and the present code judge generated files. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { directives } from '../../src/config/directives.ts'
import type { Code } from '../../src/config/problem.ts'
import { nothingSaved } from '../../src/core/state.ts'
import { boot } from '../../src/core/step.ts'
import { coreConfig } from '../../src/daemon/state/settingsFor.ts'
import { filesCopy, type ReadFiles, readPresent, settingsAtStart } from '../../src/files/configuration.ts'
import { installed } from '../madeUpHost/host.ts'
import { needs } from '../needs.ts'
import { oddities, writeConfiguration } from './configurations.ts'
import { readerOf } from './readers.ts'
import { history, latestRelease, type Release, releases } from './releases.ts'
import { listOf } from './surface.ts'

installed({ '/usr/bin/curl': 'exit 0', '/usr/sbin/nft': 'exit 0' })

/** What `check` refuses although a release has accepted it, and the wrong result that this corrects. */
const newRefusals: Partial<Record<Code, string>> = {
  HA006: 'a log or the like, pasted into the file, was read as settings or hid them',
  HA007: 'a program got –v as a file name, or a word had a character that nobody can see',
  HA008: 'a line that the editor shows was part of the line or comment before it',
  HA009: 'all settings of agents.ini were silently replaced by the defaults',
  HA010: 'a path, argument or password was cut off at the #',
  HA114: 'deadtime 10,5 meant 5 s',
  HA115: 'the program got the quotes or the backslash as arguments',
  HA213: 'two nodes mounted one file system',
  HA227: 'the script could not be started, which showed only at a take-over',
  HA228: 'two groups became one, with a node as a resource',
  HA231: 'the group could not start, because there is no script of the name healthy',
  HA416: 'a password was cut off, or had its quotes in it',
  HA417: 'a password had typographic quotes or an invisible character in it, or a section had no effect',
  HA418: 'the password of an option file was cut off',
}

interface Case {
  readonly title: string
  readonly oddities: readonly string[]
  /** The releases whose daemon starts with the files. */
  readonly ranBy: readonly Release[]
  /** Those whose `check` accepts files that the present one refuses. */
  readonly checkedBy: readonly Release[]
  readonly whyNoStart: string | undefined
  readonly otherDigests: readonly Release[]
  readonly refusals: readonly Code[]
  readonly haCf: string
}

const errorsIn = ({ problems }: ReadFiles) => problems.filter(({ level }) => level === 'error')
const digestsOf = ({ settings }: ReadFiles): string => `${settings?.configDigest} ${settings?.groupsDigest}`

// Only root may own the keys.
describe('500 configurations that a release accepts', needs('root', history('d90248b0')), () => {
  const cases: Case[] = []
  let folder = ''
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'tandem-generated-'))
    const dir = join(folder, 'ha.d')
    const readers = await Promise.all(
      releases.slice(1).map(async release => ({ release, read: await readerOf(release) })),
    )
    for (let nth = 0; cases.length < 500; nth++) {
      expect(nth, 'the releases refuse too many of the generated files').toBeLessThan(1_000)
      const oddities = writeConfiguration(dir, nth)
      const ran = readers.map(one => ({ ...one, was: one.read(dir, undefined) })).filter(({ was }) => was.settings)
      if (ran.length === 0) continue
      // As `startUp` does, on a node without a copy of older files.
      const now = readPresent(dir, undefined)
      const start = settingsAtStart(now, filesCopy(join(folder, 'none')), undefined, false, nothingSaved)
      if (start) boot(coreConfig(start.settings), nothingSaved, 0)
      const refusals = errorsIn(readPresent(dir, undefined, undefined, true)).map(({ code }) => code)
      cases.push({
        title: `${nth} (${oddities.join('; ')})`,
        oddities,
        ranBy: ran.map(({ release }) => release),
        checkedBy: ran
          .filter(({ read }) => refusals.length > 0 && read(dir, undefined, undefined, true).settings)
          .map(({ release }) => release),
        whyNoStart: start
          ? undefined
          : errorsIn(now)
              .map(({ code, text }) => `${code} ${text}`)
              .join('; '),
        otherDigests: ran.filter(({ was }) => start && digestsOf(was) !== digestsOf(now)).map(({ release }) => release),
        refusals,
        haCf: now.files.haCf.text?.slice(0, 5_000) ?? '',
      })
      await new Promise(setImmediate)
    }
  })

  const listed = (say: (one: Case) => string | false | undefined): string[] =>
    cases.flatMap(one => (say(one) ? `${one.title}: ${say(one)}` : []))

  test('the daemon starts with each', () => {
    expect(listed(({ whyNoStart, ranBy }) => whyNoStart && `${whyNoStart}; ran by ${ranBy}`)).toEqual([])
  })

  test('a node of that release sees no difference in the files', () => {
    // For d90248b0 a haresources with CR alone is one line, which cannot run. CHANGELOG.md says that.
    const isKnown = ({ oddities }: Case, release: Release) => release === 'd90248b0' && oddities.includes('CR alone')
    expect(listed(one => one.otherDigests.filter(release => !isKnown(one, release)).join())).toEqual([])
  })

  test('check refuses only what gave a wrong result', () => {
    const refused = new Set(cases.flatMap(({ checkedBy, refusals }) => (checkedBy.length > 0 ? refusals : [])))
    refused.delete('HA004') // only says that the list of other errors ends
    expect([...refused].sort()).toEqual(Object.keys(newRefusals))
    const isHarmless = ({ oddities }: Case): boolean => oddities.every(name => /^(harmless|nothing)/.test(name))
    expect(listed(one => isHarmless(one) && one.refusals.join())).toEqual([])
  })

  test('CHANGELOG.md names each of these refusals', () => {
    const changes = readFileSync('CHANGELOG.md', 'utf8')
    expect(Object.keys(newRefusals).filter(code => !changes.includes(code))).toEqual([])
  })

  test('they have each directive that can be used, and each oddity', () => {
    const written = new Set(cases.flatMap(({ haCf }) => haCf.match(/^\w+/gm) ?? []))
    // No release accepts a directive that came after it.
    const released = readFileSync(listOf(latestRelease), 'utf8').split('\n')
    const usable = Object.entries(directives).filter(
      ([name, { support }]) => support.is !== 'refused' && released.includes(`directive ${name}`),
    )
    expect(usable.length).toBeGreaterThan(0)
    expect(usable.map(([name]) => name).filter(name => !written.has(name))).toEqual([])
    expect(Object.keys(oddities).filter(name => !cases.some(one => one.oddities.includes(name)))).toEqual([])
  })
})
