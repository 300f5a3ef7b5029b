/**
 * Lists what users and their scripts rely on, for the source tree of any version: commands, options, exit codes, JSON fields,
 * metrics, routes, directives and keys. Each is one line, such as `option tandem status --json`.
 */
import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { promisify } from 'node:util'
import { build } from 'esbuild'
import { isInterfaceDeclaration, isObjectLiteralExpression, isTypeAliasDeclaration, type Node } from 'typescript/ast'
import { API, type Checker, type Type } from 'typescript/sync'

/** The list of the latest release. */
export const releasedList = resolve('test/released/surface.txt')

/** @param change edits the copy of the tree that is examined. */
export async function surfaceOf(tree: string, change?: (copy: string) => void): Promise<string[]> {
  const copy = mkdtempSync(join(tmpdir(), 'tandem-surface-'))
  try {
    for (const name of ['src', 'bin', 'docs', 'package.json', 'tsconfig.json'])
      cpSync(join(tree, name), join(copy, name), { recursive: true, verbatimSymlinks: true })
    symlinkSync(resolve('node_modules'), join(copy, 'node_modules'))
    change?.(copy)
    const sources = new Map(
      readdirSync(join(copy, 'src'), { recursive: true, encoding: 'utf8' })
        .filter(name => name.endsWith('.ts') && !name.startsWith('web/browser/'))
        .map(name => [join(copy, 'src', name), readFileSync(join(copy, 'src', name), 'utf8')]),
    )
    const lines = [
      ...readdirSync(join(copy, 'bin'), { withFileTypes: true }).flatMap(one =>
        one.isDirectory() ? [] : `program ${one.name}`,
      ),
      ...(await fromTables(copy, sources)),
      ...(await fromParseArgs(copy)),
      ...fromTypes(copy, sources),
    ]
    return [...new Set(lines)].sort()
  } finally {
    rmSync(copy, { recursive: true, force: true })
  }
}

type Sources = ReadonlyMap<string, string>

/** Bundles the text, runs it, and returns the lines that it prints. */
async function output(copy: string, contents: string, ...words: string[]): Promise<string[]> {
  const outfile = join(copy, 'dist/probe.cjs')
  const options = { bundle: true, platform: 'node', packages: 'external', logLevel: 'error' } as const
  await build({ ...options, stdin: { contents, resolveDir: copy }, outfile })
  const { stdout } = await promisify(execFile)(process.execPath, [outfile, ...words], { cwd: copy })
  return stdout.trimEnd().split('\n')
}

/** The exports that surfaceProbe.ts needs. They are searched by name, because they are in other files in each version. */
const tables = [
  ...['commands', 'gearmanCommand', 'run', 'exit', 'directives', 'renamed'],
  ...['operationKeys', 'builtins', 'metrics', 'newRoutes'],
]

function fromTables(copy: string, sources: Sources): Promise<string[]> {
  const found = tables.flatMap(name => {
    const exported = new RegExp(`^export (const|(async )?function) ${name}\\b`, 'm')
    const paths = [...sources.keys()].filter(path => exported.test(sources.get(path)!))
    const path = name === 'run' ? paths.find(one => /(cli|programs)\/run\.ts$/.test(one)) : paths[0]
    return path === undefined ? [] : `${name}: require(${JSON.stringify(path)}).${name}`
  })
  const probe = JSON.stringify(resolve('test/released/surfaceProbe.ts'))
  return output(copy, `require(${probe}).printSurface({ ${found.join(', ')} })`)
}

/** Starts each program that reads its options with `parseArgs`, and ends it at that call. */
async function fromParseArgs(copy: string): Promise<string[]> {
  const programs = {
    tandemd: 'programs/tandemd.ts',
    'tandem-beat': 'beat/main.ts',
    'tandem-page': 'web/server/main.ts',
    'tandem-drbd-fence': 'programs/tandem.ts',
  }
  const lines: string[] = []
  for (const [program, file] of Object.entries(programs)) {
    const main = join(copy, 'src', file)
    const spy = `require('node:util').parseArgs = ({ options }) => {
      for (const [name, { short, type }] of Object.entries(options))
        for (const flag of ['--' + name, ...(short ? ['-' + short] : [])])
          console.log('option ${program} ' + flag + (type === 'string' ? ' VALUE' : ''))
      process.exit()
    }`
    lines.push(...(await output(copy, `${spy}; require(${JSON.stringify(main)})`, `--called=${program}`)))
  }
  return lines
}

/** Asks the compiler for the fields of each object that names a schema. So fields count that only rare states have. */
function fromTypes(copy: string, sources: Sources): string[] {
  const config = join(copy, 'tsconfig.json')
  writeFileSync(config, JSON.stringify({ ...JSON.parse(readFileSync(config, 'utf8')), include: ['src'] }))
  const api = new API({ cwd: copy })
  try {
    const { program, checker } = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config)!
    const lines: string[] = []
    const known = new Map<number, readonly string[]>()
    for (const [path, text] of sources) {
      if (!/'tandem\/[a-z-]+\/v1'|factsSchema/.test(text)) continue
      const visit = (node: Node): void => {
        // The type of the status is derived from its valibot schema.
        if (isTypeAliasDeclaration(node) && node.name.text === 'Status')
          lines.push(
            ...fieldsOf(checker, checker.getTypeAtLocation(node.name)!, known).map(one => `field status ${one}`),
          )
        const members = isObjectLiteralExpression(node)
          ? node.properties
          : isInterfaceDeclaration(node)
            ? node.members
            : []
        for (const { pos, end } of members) {
          const name = /^\s*(?:readonly )?schema: (?:'tandem\/)?([a-z-]+)(?:\/v1'|Schema)$/.exec(
            text.slice(pos, end),
          )?.[1]
          if (name === undefined) continue
          const type = checker.getTypeAtLocation(isInterfaceDeclaration(node) ? node.name : node)!
          lines.push(...fieldsOf(checker, type, known).map(field => `field ${name} ${field}`))
        }
        node.forEachChild(visit)
      }
      visit(program.getSourceFile(path)!)
    }
    return lines
  } finally {
    api.close()
  }
}

/** Paths such as `.groups[].epoch.counter`. */
function fieldsOf(checker: Checker, type: Type, known: Map<number, readonly string[]>): readonly string[] {
  if (!known.has(type.id)) {
    known.set(type.id, []) // ends a type that contains itself
    known.set(
      type.id,
      pathsOf(checker, type, one => fieldsOf(checker, one, known)),
    )
  }
  return known.get(type.id)!
}

function pathsOf(checker: Checker, type: Type, inside: (one: Type) => readonly string[]): string[] {
  if (type.isUnionType()) return type.getTypes().flatMap(inside)
  // An intersection with a string is a branded name.
  if (type.isIntersectionType())
    return type.getTypes().every(one => one.isObjectType()) ? type.getTypes().flatMap(inside) : []
  if (!type.isObjectType()) return []
  if (checker.isArrayLikeType(type))
    return checker.getIndexInfosOfType(type).flatMap(({ valueType }) => inside(valueType).map(path => `[]${path}`))
  return [
    ...checker.getIndexInfosOfType(type).flatMap(({ valueType }) => inside(valueType).map(path => `.*${path}`)),
    ...checker
      .getPropertiesOfType(type)
      .flatMap(field => ['', ...inside(checker.getTypeOfSymbol(field)!)].map(path => `.${field.name}${path}`)),
  ]
}
