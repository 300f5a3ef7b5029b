/**
 * Finds uses of functions that the oldest supported Node.js lacks, in all bundles, also in code that no test runs. It asks an old and a
 * new Node.js what they have, and searches the text for the difference. It cannot see a new option of an old function.
 */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** Prints names such as `URLPattern`, `Object.groupBy`, `fs:glob`, `node:sqlite`, and `Set#union` for a method. */
const listNames = `
const names = new Set()
const members = value => (Object(value) === value ? Object.getOwnPropertyNames(value) : [])
const read = (owner, name) => { try { return owner[name] } catch {} }
function add(name, value) {
  for (const member of members(value)) names.add(name + '.' + member)
  for (let from = value?.prototype; from; from = Object.getPrototypeOf(from))
    for (const member of members(from)) names.add(name + '#' + member)
}
for (const name of members(globalThis)) {
  names.add(name)
  if (!/^global/.test(name)) add(name, read(globalThis, name))
}
for (const name of require('node:module').builtinModules.filter(one => !/^_|^(sys|repl|constants)$/.test(one))) {
  const short = name.replace('node:', '')
  names.add('node:' + short)
  const all = require(name)
  for (const member of members(all)) {
    names.add(short + ':' + member)
    if (/^[A-Z]/.test(member)) add(member, read(all, member))
  }
}
console.log(JSON.stringify([...names]))`

/** What a list of members does not show. */
const alsoNewer = [
  ['.parentPath', /\.parentPath\b/],
  [
    'a method of iterators',
    /\.(keys|values|entries)\(\)\s*\.(map|filter|find|some|every|reduce|flatMap|forEach|take|drop|toArray)\(/,
  ],
]

/** Add a line only after reading the code. */
const harmless = new Set([
  'get-stream/source/array-buffer.js: .resize', // asks first whether it exists
  'mysql2/lib/tracing.js: process:getBuiltinModule', // the same
  'mysql2/lib/parsers/parser_cache.js: .resize', // of its own cache
  'mysql2/lib/statement_cache.js: .resize', // the same
  'sql-escaper/lib/index.js: Temporal', // only in a string
  'sql-escaper/lib/index.js: Temporal.PlainDateTime', // the same
  'src/cli/frame/program.ts: .version', // of commander
  'src/gearman/options.ts: .version', // the same
  'ssh2/lib/protocol/crypto/poly1305.js: .grow', // of WebAssembly.Memory
])

/** Calls of Tandem's own methods that have the name of a newer function, and are defined in another file. */
const ownCalls = /\bfindings\.difference\(/g

/** @param {string} program a Node.js */
function namesOf(program) {
  // From a file, because `node -e` adds all modules to the global names.
  const polyfills = readFileSync(fileURLToPath(new URL('polyfills.mjs', import.meta.url)), 'utf8')
  const folder = mkdtempSync(join(tmpdir(), 'tandem-names-'))
  try {
    writeFileSync(join(folder, 'names.cjs'), `{${polyfills}}\n${listNames}`)
    const options = { encoding: 'utf8', maxBuffer: 1 << 26 }
    return new Set(JSON.parse(execFileSync(program, ['--no-warnings', join(folder, 'names.cjs')], options)))
  } finally {
    rmSync(folder, { recursive: true })
  }
}

/** The text does not tell the class of an object, so `Set#union` becomes `.union`. */
const asCalled = name => name.replace(/.*#/, '.')

/** The names that the code uses, in the forms of `listNames` and `asCalled`. */
function usedIn(code) {
  const used = new Set()
  const all = pattern => [...code.matchAll(pattern)]
  const builtin = String.raw`(?:__toESM\()?require\("(?:node:)?([\w/]+)"\)`
  for (const [, name] of all(/require\("(node:[\w/]+)"\)/g)) used.add(name)
  for (const [, name] of all(/(?<![\w$./-])([A-Z]\w+|navigator|crypto)[.(]/g))
    if (!new RegExp(String.raw`\b(var|let|const|class|function) ${name}\b|\b${name}\s*[,}=]`).test(code)) used.add(name)
  for (const [, owner, name] of all(/(?<![\w$])(?=([A-Z]\w+|process|performance)\.(\w+))/g))
    used.add(`${owner}.${name}`)
  for (const [, name] of all(/\.(\w+)\(/g)) used.add(`.${name}`)
  for (const [, from, name] of all(new RegExp(String.raw`${builtin}\.(\w+)`, 'g'))) used.add(`${from}:${name}`)
  for (const [, list, from] of all(new RegExp(String.raw`\{([^{}]*)\} = ${builtin}`, 'g')))
    for (const name of list.match(/(?<=^\s*|,\s*)\w+/g) ?? []) used.add(`${from}:${name}`)
  for (const [, variable, from] of all(new RegExp(String.raw`(\w+) = ${builtin}(?!\.)`, 'g')))
    for (const [, name] of all(new RegExp(String.raw`\b${variable}\.(?:default\.)?(\w+)`, 'g')))
      used.add(`${from}:${name}`)
  return used
}

/** Returns a function that lists what a bundle uses and `oldest` lacks, as `FILE: NAME`. Both arguments are paths of Node.js. */
export function newerFunctions(oldest, newest) {
  const old = namesOf(oldest)
  const oldMethods = new Set([...old].map(asCalled))
  // The methods of a new class need no search: the class itself is found.
  const isNewer = name =>
    name.includes('#') ? old.has(name.replace(/#.*/, '.prototype')) && !oldMethods.has(asCalled(name)) : !old.has(name)
  const newer = [...namesOf(newest)].filter(isNewer).map(asCalled)
  return bundle => {
    // esbuild writes the name of each source file as a comment before its code.
    const parts = bundle.split(/^\/\/ ((?:\.\.\/)*(?:src|scripts|\S*node_modules)\/\S+)$/m)
    const found = new Set()
    for (let at = 1; at < parts.length; at += 2) {
      const code = parts[at + 1].replace(/^\s*(\/\/|\/?\*).*$/gm, '').replace(ownCalls, '(')
      const used = usedIn(code)
      // A method that the bundle defines itself is most likely the one that is called.
      const isOwn = name =>
        name.startsWith('.') && new RegExp(String.raw`[\s.]${name.slice(1)}(: | = |\(.*\) \{$)`, 'm').test(code)
      const names = [
        ...newer.filter(name => used.has(name) && !isOwn(name)),
        ...alsoNewer.filter(([, pattern]) => pattern.test(code)).map(([name]) => name),
      ]
      for (const name of names) found.add(`${parts[at].replace(/^.*node_modules\//, '')}: ${name}`)
    }
    return [...found].filter(one => !harmless.has(one))
  }
}
