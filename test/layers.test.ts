/** Checks the tree of ARCHITECTURE.md: imports point one way, and the pure folders use no clock, random number or module of Node.js. */
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build, transformSync } from 'esbuild'
import { describe, expect, test } from 'vitest'

interface Layer {
  /** A folder of src. */
  readonly name: string
  /** It imports no module of Node.js, no library but `pureLibraries`, and uses none of the globals in `impure`. */
  readonly pure?: true
  /** It needs less than all that is below it: only these folders, and `common`. */
  readonly only?: readonly string[]
}

/** Lowest first. A folder imports only folders that come before it. */
const layers: readonly Layer[] = [
  { name: 'common', pure: true },
  { name: 'membership', pure: true },
  { name: 'resources', pure: true, only: [] },
  { name: 'config', pure: true, only: ['resources'] },
  { name: 'core', pure: true },
  { name: 'system', only: ['config'] },
  { name: 'protocol', only: ['core', 'system'] },
  { name: 'earlier', only: ['config', 'core', 'protocol'] },
  { name: 'views', only: ['membership', 'resources', 'core', 'protocol'] },
  { name: 'forecast', pure: true, only: ['membership', 'resources', 'config', 'core', 'views'] },
  { name: 'agents', only: ['resources', 'config', 'system', 'protocol'] },
  { name: 'beat', only: ['membership', 'config', 'system'] },
  { name: 'web', only: ['config', 'core', 'system', 'protocol', 'views', 'forecast'] },
  { name: 'gearman', only: ['system'] },
  { name: 'files' },
  { name: 'daemon' },
  { name: 'remote', only: ['config', 'system'] },
  { name: 'cli' },
  { name: 'features' },
  { name: 'tools' },
  { name: 'programs' },
]

const pureLibraries = ['ipaddr.js']

/** Globals that pure parts must not use, because a result would then depend on more than the arguments. */
const impure = [
  'Date',
  'performance',
  'Math.random',
  'crypto',
  'setTimeout',
  'setInterval',
  'setImmediate',
  'queueMicrotask',
  'process',
  'console',
  'fetch',
  'globalThis',
  'Intl',
  'require',
]

const root = fileURLToPath(new URL('..', import.meta.url))
const sourcesIn = (folder: string): Sources =>
  new Map(
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter(path => /\.tsx?$/.test(path))
      .map(path => `${folder}/${path}`)
      .map(path => [path, readFileSync(join(root, path), 'utf8')] as const),
  )
const sources = sourcesIn('src')

describe('imports point one way', () => {
  for (const [path, source] of sources) {
    test(path, () => expect(violations(path, source)).toEqual([]))
  }
})

describe('a planted violation is caught', () => {
  const planted: readonly (readonly [path: string, source: string, caught: string])[] = [
    ['src/common/x.ts', `import type { Peer } from '../membership/a.ts'`, 'imports src/membership/a.ts'],
    ['src/membership/x.ts', `import { holdUntil } from '../resources/hold.ts'`, 'imports src/resources/hold.ts'],
    ['src/resources/x.ts', `import type { Peer } from '../membership/a.ts'`, 'imports src/membership/a.ts'],
    ['src/membership/x.ts', `export { a } from '../core/a.ts'`, 'imports src/core/a.ts'],
    ['src/membership/x.ts', `import {\n  a,\n  b,\n} from '../core/a.ts'`, 'imports src/core/a.ts'],
    ['src/resources/x.ts', `import { spawn } from 'node:child_process'`, 'imports node:child_process'],
    ['src/resources/x.ts', `const fs = await import('fs')`, 'imports fs'],
    ['src/config/x.ts', `import 'execa'`, 'imports execa'],
    ['src/core/x.ts', `import { vip } from '../agents/vip.ts'`, 'imports src/agents/vip.ts'],
    ['src/agents/x.ts', `import { step } from '../core/step.ts'`, 'imports src/core/step.ts'],
    ['src/beat/x.ts', `import { a } from '../agents/a.ts'`, 'imports src/agents/a.ts'],
    ['src/daemon/x.ts', `import { a } from '../features/drill/a.ts'`, 'imports src/features/drill/a.ts'],
    ['src/web/x.ts', `import { a } from '../cli/a.ts'`, 'imports src/cli/a.ts'],
    ['src/web/x.ts', `import { a } from '../daemon/a.ts'`, 'imports src/daemon/a.ts'],
    ['src/cli/x.ts', `import { a } from '../../test/simulator/law.ts'`, 'imports test/simulator/law.ts'],
    ['src/loose.ts', `export const a = 1`, 'is in no folder of the table of layers'],
    ['src/core/x.ts', `export const now = () => Date.now()`, 'uses Date'],
    ['src/core/x.ts', `export const die = () => Math.random()`, 'uses Math.random'],
    ['src/membership/x.ts', `setTimeout(() => undefined, 5)`, 'uses setTimeout'],
    ['src/config/x.ts', `export const home = process.env['HOME']`, 'uses process'],
    ['src/config/x.ts', `export const home = globalThis.process.argv`, 'uses globalThis'],
  ]
  for (const [path, source, caught] of planted) {
    test(`${path}: ${source.replaceAll('\n', ' ')}`, () => {
      expect(violations(path, source)).toEqual([`${path} ${caught}`])
    })
  }

  test('code that only resembles a violation is accepted', () => {
    const innocent = `
      // Date and Math.random are fine in a comment, as is "from './agents/x.ts'"
      export const text = 'the process. has no Date'
      export const f = (process: { pid: number }) => process.pid
      export type Clock = Date`
    expect(violations('src/config/x.ts', innocent)).toEqual([])
  })
})

describe('nothing imports in a circle', () => {
  const withPlanted = (planted: Record<string, string>) => new Map([...sources, ...Object.entries(planted)])

  test('no files', () => expect(filesInCircles(sources)).toEqual([]))
  test('no files of the benchmarks', () => expect(filesInCircles(sourcesIn('bench'))).toEqual([]))
  test('no folders, at any depth', () => expect(foldersInCircles(sources)).toEqual([]))

  test('a planted circle of files is caught', () => {
    const planted = {
      'src/cli/a.ts': `import { b } from './b.ts'`,
      'src/cli/b.ts': `import type { C } from './c.ts'`,
      'src/cli/c.ts': `import { a } from './a.ts'`,
      'src/cli/above.ts': `import { a } from './a.ts'`,
    }
    expect(filesInCircles(withPlanted(planted))).toEqual(['src/cli/a.ts', 'src/cli/b.ts', 'src/cli/c.ts'])
  })

  test('a planted pair of folders is caught, although its files make no circle', () => {
    const planted = {
      'src/daemon/one/deep/a.ts': `import { b } from '../../two/b.ts'`,
      'src/daemon/two/c.ts': `import type { D } from '../one/d.ts'`,
    }
    expect(filesInCircles(withPlanted(planted))).toEqual([])
    expect(foldersInCircles(withPlanted(planted))).toEqual(['src/daemon/one/', 'src/daemon/two/'])
  })

  test('a planted folder that imports its parent is caught, if the parent imports it', () => {
    const planted = {
      'src/tools/one/a.ts': `import { b } from './two/b.ts'`,
      'src/tools/one/two/c.ts': `import { d } from '../d.ts'`,
    }
    expect(foldersInCircles(withPlanted(planted))).toEqual(['src/tools/one/*', 'src/tools/one/two/'])
  })
})

test('only src/system starts programs', () => {
  const starts = /^import (?!type )[^']* from '(node:child_process|execa)'|import\('(node:child_process|execa)'/m
  const starters = [...sources].filter(([, source]) => starts.test(source)).map(([path]) => path)
  expect(starters.sort()).toEqual(['src/system/program.ts', 'src/system/runProgram.ts', 'src/system/runner.ts'])
})

test('the bundler finds the same imports as this test', async () => {
  const pure = [...sources.keys()].filter(path => layerOf(path)?.pure === true)
  const { metafile } = await bundle(pure, { packages: 'external' })
  for (const path of pure) {
    const seen = metafile.inputs[path]?.imports.map(edge => edge.path) ?? []
    expect(importsOf(path, sources.get(path) ?? '')).toEqual(expect.arrayContaining(seen))
  }
})

test('the command starts without the heavy packages', async () => {
  const { metafile } = await bundle(['src/programs/tandem.ts'])
  const packages = new Set(
    Object.keys(metafile.inputs).map(path => /node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(path)?.[1]),
  )
  expect(packages).toContain('commander') // shows that package names are found; otherwise the next line would always pass
  for (const heavy of ['mysql2', 'ssh2', 'node-ssh']) expect(packages).not.toContain(heavy)
  expect(Object.keys(metafile.inputs).filter(path => path.startsWith('src/beat/'))).toEqual([])
})

test('only the commands that need them load the XML parser and the simulator', async () => {
  const programs = ['src/programs/tandem.ts', 'src/programs/commands.ts', 'src/programs/tandemd.ts', 'src/beat/main.ts']
  const { metafile } = await bundle(programs, { packages: 'external' })
  const loadedBy = (file: string): Set<string> => {
    const loaded = new Set([file])
    for (const one of loaded)
      for (const { path, kind } of metafile.inputs[one]?.imports ?? []) if (kind !== 'dynamic-import') loaded.add(path)
    return loaded
  }
  expect(loadedBy('src/cli/check/check.ts')).toContain('fast-xml-parser')
  for (const program of programs) expect(loadedBy(program)).not.toContain('fast-xml-parser')
  expect(loadedBy('src/features/simulate/simulate.ts')).toContain('src/forecast/hosts/host.ts')
  for (const program of programs) expect(loadedBy(program)).not.toContain('src/forecast/hosts/host.ts')
})

type Sources = ReadonlyMap<string, string>

function filesInCircles(files: Sources): readonly string[] {
  return circlesIn(new Map([...files].map(([path, source]) => [path, importsOf(path, source)])))
}

/** An import counts for the two folders at which the paths part. `a/*` stands for the files that lie directly in `a`. */
function foldersInCircles(files: Sources): readonly string[] {
  const imports = new Map<string, string[]>()
  for (const [path, source] of files) {
    for (const target of importsOf(path, source).filter(to => to.startsWith('src/') && dirname(to) !== dirname(path))) {
      const [from, to] = [path, target].map(one => `${dirname(one)}/*`.split('/')) as [string[], string[]]
      const depth = from.findIndex((name, at) => name !== to[at]) + 1
      const folderOf = (names: string[]) => names.slice(0, depth).join('/') + (names[depth - 1] === '*' ? '' : '/')
      imports.set(folderOf(from), [...(imports.get(folderOf(from)) ?? []), folderOf(to)])
    }
  }
  return circlesIn(imports)
}

/** Removes all that import nothing that remains, and all that nothing that remains imports, until only circles are left. */
function circlesIn(imports: ReadonlyMap<string, readonly string[]>): readonly string[] {
  const left = new Set(imports.keys())
  const importsOfLeft = (path: string): readonly string[] => imports.get(path)!.filter(to => left.has(to))
  for (let before = 0; before !== left.size;) {
    before = left.size
    for (const path of left) if (importsOfLeft(path).length === 0) left.delete(path)
    const imported = new Set([...left].flatMap(importsOfLeft))
    for (const path of left) if (!imported.has(path)) left.delete(path)
  }
  return [...left].sort()
}

function violations(path: string, source: string): readonly string[] {
  const layer = layerOf(path)
  if (layer === undefined) return [`${path} is in no folder of the table of layers`]
  const wrong = importsOf(path, source).filter(to => !mayImport(layer, to))
  const used = layer.pure ? impureGlobals(source) : []
  return [...wrong.map(to => `${path} imports ${to}`), ...used.map(name => `${path} uses ${name}`)]
}

function layerOf(path: string): Layer | undefined {
  return layers.find(({ name }) => path.startsWith(`src/${name}/`))
}

function mayImport(layer: Layer, to: string): boolean {
  const target = layerOf(to)
  if (target === undefined)
    return pureLibraries.includes(to) || (!layer.pure && !/^(src|test|scripts|bench)\//.test(to))
  if (target === layer || target.name === 'common') return true
  return layers.indexOf(target) < layers.indexOf(layer) && (layer.only?.includes(target.name) ?? true)
}

/**
 * All modules that a file imports, also those imported only for types, which the bundler leaves out. Files of this project are
 * returned as paths from the root, packages as names.
 */
function importsOf(path: string, source: string): readonly string[] {
  const named = source.matchAll(
    /^(?:import|export)\b(?:[^'"`;=()]*\bfrom)?\s*['"]([^'"]+)['"]|\bimport\(\s*['"]([^'"]+)['"]/gm,
  )
  return [...named]
    .map(match => match[1] ?? match[2] ?? '')
    .map(name => (name.startsWith('.') ? join(dirname(path), name) : name))
}

/** Returns the impure globals that the source uses. The compiler finds them: it replaces a global, but not a local variable. */
function impureGlobals(source: string): readonly string[] {
  const standIn = (name: string): string => `IMPURE_${name.replace('.', '_')}`
  const define = Object.fromEntries(impure.map(name => [name, standIn(name)]))
  const { code } = transformSync(source, { loader: 'ts', define })
  return impure.filter(name => new RegExp(`\\b${standIn(name)}\\b`).test(code))
}

function bundle(entryPoints: string[], options: { readonly packages?: 'external' } = {}) {
  return build({
    ...options,
    absWorkingDir: root,
    entryPoints,
    bundle: true,
    platform: 'node',
    format: 'cjs',
    outdir: 'dist',
    write: false,
    metafile: true,
  })
}
