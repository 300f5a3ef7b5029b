/** keepalived is the referee of the reader: the import takes from a file what the dump shows, or names the line at which it does not. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { newFindings, placeText } from '../../src/tools/import/findings.ts'
import { localReader } from '../../src/tools/import/localReader.ts'
import type { Place } from '../../src/tools/import/model.ts'
import { readNode } from '../../src/tools/import/node.ts'
import { differencesFrom, readDump } from '../../src/tools/migrate/keepalivedDump.ts'
import { needs } from '../needs.ts'
import { dumpIn, factsOf } from '../referee/dump.ts'
import { oddFiles } from '../referee/oddFiles.ts'
import { seed } from '../seed.ts'
import { rounds } from '../size.ts'

function folderWith(files: (folder: string) => Readonly<Record<string, string>>): string {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-referee-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  for (const [name, text] of Object.entries(files(folder))) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
  return folder
}

async function read(folder: string) {
  const findings = newFindings()
  const input = { name: 'alpha', path: join(folder, 'keepalived.conf'), reader: localReader(true) }
  return { reading: await readNode(input, findings), findings: findings.list() }
}

const lineAt = ({ file, line }: Place): string => readFileSync(file, 'utf8').split('\n')[line - 1] ?? ''

/** Where the import differs from the dump. `isNamed`: it says so, with the line. */
async function differencesIn(folder: string, dump: string): Promise<readonly { text: string; isNamed: boolean }[]> {
  const { reading, findings } = await read(folder)
  const refusals = findings.filter(({ level }) => level === 'refusal')
  if (refusals.length > 0)
    return refusals.flatMap(({ kind, at }) =>
      at.map(place => ({ text: `refused (${kind}): ${lineAt(place).trim()}`, isNamed: lineAt(place).trim() !== '' })),
    )
  const named = findings.flatMap(({ level, at }) => (level === 'idle' ? [] : at.map(placeText)))
  return [
    // With one of these, tandem migrate would advise a reload that cannot help.
    ...differencesFrom(readDump(dump)!, reading.model).map(text => ({ text, isNamed: false })),
    ...factsOf(dump, reading)
      .filter(({ dumped, read }) => dumped !== read)
      .map(({ what, dumped, read, at }) => ({
        text: `${what}: keepalived has "${dumped}", the import "${read}"`,
        isNamed: at.some(place => place !== undefined && named.includes(placeText(place))),
      })),
  ]
}

describe('the import and the dump of keepalived', needs('root', 'keepalived'), () => {
  test.for([
    ['that keepalived -t accepts', false, 0.9],
    ['with mistakes, on which keepalived runs all the same', true, 0.75],
  ] as const)('generated files %s', { timeout: 3_000_000 }, async ([which, hasMistakes, leastShare]) => {
    const wanted = rounds({ short: 100, long: 500 })
    const [told, unnamed] = [[] as string[], [] as string[]]
    let [made, taken, agreed] = [0, 0, 0]
    while (taken < wanted) {
      expect(made, 'keepalived takes hardly any file').toBeLessThan(10 * (taken + 10))
      const nth = 100_000 * seed + made++
      const folder = folderWith(path => oddFiles(nth, path, hasMistakes))
      const dump = await dumpIn(folder, !hasMistakes)
      if (dump === undefined) continue
      const differences = await differencesIn(folder, dump)
      taken++
      if (differences.length === 0) agreed++
      for (const { text, isNamed } of differences) (isNamed ? told : unnamed).push(`file ${nth}: ${text}`)
    }
    console.log([`${agreed} of ${taken} files ${which} agree; ${made} were made`, ...told].join('\n  '))
    expect(unnamed).toEqual([])
    // A smaller sample scatters more.
    expect(agreed / taken).toBeGreaterThanOrEqual(taken >= 500 ? leastShare : leastShare - 0.05)
  })
})
