/** Each mutant changes the line of a Perl module that ends with its label `# rule: NAME`. A scene must then fail. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { mutate, ruleLines } from '../mutants/list.ts'
import type { PlayAll, Scene } from './perlScenes.ts'

/** The label, what the code becomes, and the part of the line that is replaced. */
export type PerlMutant = readonly [rule: string, becomes: string, part?: string]

function copyOfModules(): string {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-mutant-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  cpSync('bin/modules', folder, { recursive: true })
  return folder
}

function fails(judge: () => void): boolean {
  try {
    judge()
    return false
  } catch {
    return true
  }
}

/** @param scenesOf the scenes that must catch the mutants of a module in bin/modules/FAMILY. */
export function testMutants<Seen>(
  family: string,
  mutants: readonly PerlMutant[],
  scenesOf: (module: string) => readonly Scene<Seen>[],
  playAll: PlayAll<Seen>,
): void {
  const modules = readdirSync(join('bin/modules', family)).map(name => ({
    name,
    text: readFileSync(join('bin/modules', family, name), 'utf8'),
  }))

  test('each label occurs once, and a mutant uses it', () => {
    const labels = modules.flatMap(({ text }) => [...text.matchAll(ruleLines)].map(([, , , rule]) => rule))
    expect(labels.toSorted()).toEqual([...new Set(mutants.map(([rule]) => rule))].toSorted())
  })

  /** A mutant that crashes or warns makes this throw: it has not tested its rule. */
  function failing(scenes: readonly Scene<Seen>[], folder: string): string[] {
    const played = playAll(
      scenes.map(([, script]) => script),
      folder,
    )
    return scenes.filter(([, , judge], at) => fails(() => judge(played[at]!))).map(([title]) => title)
  }

  test('no scene fails with an unchanged copy of the modules', () => {
    expect(failing([...new Set(modules.flatMap(({ name }) => scenesOf(name)))], copyOfModules())).toEqual([])
  })

  test.for(mutants)('a scene fails without the rule %s', ([rule, becomes, part]) => {
    const folder = copyOfModules()
    const changed = modules.flatMap(({ name, text }) => {
      const mutated = mutate(text, { name: rule, rule, becomes, part })
      return mutated === text ? [] : { name, mutated }
    })
    expect(changed).toHaveLength(1)
    const { name, mutated } = changed[0]!
    writeFileSync(join(folder, family, name), mutated)
    expect(failing(scenesOf(name), folder)).not.toEqual([])
  })
}
