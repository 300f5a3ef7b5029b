/** Files that the latest release has run never keep tandemd from starting. That release and the present code judge generated files. */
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
import { history, latestRelease } from './releases.ts'
import { releasedList } from './surface.ts'

installed({ '/usr/bin/curl': 'exit 0', '/usr/sbin/nft': 'exit 0' })

interface Case {
  readonly title: string
  readonly oddities: readonly string[]
  readonly whyNoStart: string | undefined
  readonly hasOtherDigests: boolean
  /** Whether the `check` of the release accepts the files. */
  readonly wasAccepted: boolean
  readonly refusals: readonly Code[]
  readonly haCf: string
}

const errorsIn = ({ problems }: ReadFiles) => problems.filter(({ level }) => level === 'error')
const digestsOf = ({ settings }: ReadFiles): string => `${settings?.configDigest} ${settings?.groupsDigest}`

// Only root may own the keys.
describe('500 configurations that the release runs', needs('root', history(latestRelease)), () => {
  const cases: Case[] = []
  let folder = ''
  afterAll(() => rmSync(folder, { recursive: true, force: true }))

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'tandem-generated-'))
    const dir = join(folder, 'ha.d')
    const readAsReleased = await readerOf(latestRelease)
    for (let nth = 0; cases.length < 500; nth++) {
      expect(nth, 'the release refuses too many of the generated files').toBeLessThan(1_000)
      const oddities = writeConfiguration(dir, nth)
      const was = readAsReleased(dir, undefined)
      // The release may read a CR alone as a blank. Its `check` refuses those files, and the changelog asks to mend them first.
      const joinsLines = was.problems.some(({ text }) => text.includes('carriage return (CR) alone'))
      if (was.settings === undefined || joinsLines) continue
      // As `startUp` does, on a node without a copy of older files.
      const now = readPresent(dir, undefined)
      const start = settingsAtStart(now, filesCopy(join(folder, 'none')), undefined, false, nothingSaved)
      if (start) boot(coreConfig(start.settings), nothingSaved, 0)
      const refusals = errorsIn(readPresent(dir, undefined, undefined, true)).map(({ code }) => code)
      cases.push({
        title: `${nth} (${oddities.join('; ')})`,
        oddities,
        wasAccepted: readAsReleased(dir, undefined, undefined, true).settings !== undefined,
        whyNoStart: start
          ? undefined
          : errorsIn(now)
              .map(({ code, text }) => `${code} ${text}`)
              .join('; '),
        hasOtherDigests: start !== undefined && digestsOf(was) !== digestsOf(now),
        refusals,
        haCf: now.files.haCf.text?.slice(0, 5_000) ?? '',
      })
      await new Promise(setImmediate)
    }
  })

  const listed = (say: (one: Case) => string | false | undefined): string[] =>
    cases.flatMap(one => (say(one) ? `${one.title}: ${say(one)}` : []))

  test('the daemon starts with each', () => {
    expect(listed(({ whyNoStart }) => whyNoStart)).toEqual([])
  })

  test('a node of that release sees no difference in the files', () => {
    expect(listed(one => one.hasOtherDigests && 'other digests')).toEqual([])
  })

  test('check refuses nothing that the release accepts, and nothing harmless', () => {
    const isHarmless = ({ oddities }: Case): boolean => oddities.every(name => /^(harmless|nothing)/.test(name))
    expect(listed(one => (one.wasAccepted || isHarmless(one)) && one.refusals.join())).toEqual([])
  })

  test('they have each directive that can be used, and each oddity', () => {
    const written = new Set(cases.flatMap(({ haCf }) => haCf.match(/^\w+/gm) ?? []))
    // No release accepts a directive that came after it.
    const released = readFileSync(releasedList, 'utf8').split('\n')
    const usable = Object.entries(directives).filter(
      ([name, { support }]) => support.is !== 'refused' && released.includes(`directive ${name}`),
    )
    expect(usable.length).toBeGreaterThan(0)
    expect(usable.map(([name]) => name).filter(name => !written.has(name))).toEqual([])
    expect(Object.keys(oddities).filter(name => !cases.some(one => one.oddities.includes(name)))).toEqual([])
  })
})
