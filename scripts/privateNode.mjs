/** The private Node.js of a package: checks the program that the builder names, and copies it with its licence and its origin. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'

const advice = 'name bin/node of an unpacked archive from nodejs.org'

/** The libraries of glibc and of gcc. Every distribution has them, and the package depends on them. */
const everywhere = /^(lib(c|m|dl|rt|pthread|gcc_s|atomic|stdc\+\+)\.so|ld-linux|ld64\.so)/

const question = `JSON.stringify({
  version: process.versions.node,
  arch: process.arch,
  program: process.execPath,
  outside: Object.values(process.config.variables).flat().filter(one => /^NODE_SHARED_BUILTIN_/.test(one)),
})`

/**
 * Throws an error that says why the program cannot be packed.
 *
 * @param {string} binary
 * @param {string} [licenceFile] by default the one that came with the program
 * @returns {{ program: string, licence: string, version: string, arch: string, sha256: string, libraries: string[] }}
 */
export function inspectNode(binary, licenceFile) {
  if (!existsSync(binary)) throw new Error(`${binary} does not exist; ${advice}`)
  const program = realpathSync(binary)
  const bytes = statSync(program).isFile() ? readFileSync(program) : Buffer.alloc(0)
  if (bytes.toString('latin1', 0, 4) !== '\x7fELF') throw new Error(`${binary} is not a compiled program; ${advice}`)
  const libraries = librariesOf(program)
  const missing = libraries.filter(name => !everywhere.test(name))
  if (missing.length > 0) throw new Error(`${binary} is not self-contained: it needs ${missing.join(', ')}; ${advice}`)
  const { version, arch } = ask(program, binary)
  const sha256 = createHash('sha256').update(bytes).digest('hex')
  return { program, licence: licenceOf(program, licenceFile), version, arch, sha256, libraries }
}

/** Writes the files `node`, `LICENSE` and `ORIGIN`. The launchers in bin/ look for them in the folder `node` beside `bin`. */
export function copyNode({ program, licence, version, arch, sha256 }, folder) {
  mkdirSync(folder, { recursive: true })
  copyFileSync(program, join(folder, 'node'))
  copyFileSync(licence, join(folder, 'LICENSE'))
  writeFileSync(join(folder, 'ORIGIN'), `Node.js ${version} for ${arch}\nSHA256 (node) = ${sha256}\n`)
  for (const name of ['node', 'LICENSE', 'ORIGIN']) chmodSync(join(folder, name), name === 'node' ? 0o755 : 0o644)
}

function librariesOf(program) {
  const env = { PATH: process.env.PATH, LC_ALL: 'C' }
  const { status, stdout, stderr, error } = spawnSync('readelf', ['--dynamic', program], { encoding: 'utf8', env })
  if (error !== undefined) throw new Error('the program readelf is missing; install the package binutils')
  if (status !== 0) throw new Error(`${stderr.trim()}; ${advice}`)
  return [...stdout.matchAll(/\(NEEDED\).*\[(.+)\]/g)].map(([, name]) => name)
}

function ask(program, binary) {
  const { stdout, stderr, error } = spawnSync(program, ['-p', question], { encoding: 'utf8', env: {}, timeout: 60_000 })
  if (!stdout?.startsWith('{"version":')) {
    const why = error?.code ?? stderr.trim().split('\n')[0]
    throw new Error(`${binary} is not a Node.js that runs on this machine${why ? ` (${why})` : ''}; ${advice}`)
  }
  const about = JSON.parse(stdout)
  const [major, minor] = about.version.split('.').map(Number)
  if (major < 18 || (major === 18 && minor < 19))
    throw new Error(`${binary} is Node.js ${about.version}; Tandem needs 18.19 or newer`)
  if (about.program !== program) throw new Error(`${binary} only starts ${about.program}; name that program`)
  if (about.outside.length > 0)
    throw new Error(`${binary} is not self-contained: it reads parts of itself from other files; ${advice}`)
  return about
}

function licenceOf(program, named) {
  const home = dirname(dirname(program))
  const places = named
    ? [named]
    : ['LICENSE', 'bin/LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/node/LICENSE'].map(name => join(home, name))
  const found = places.find(
    file => existsSync(file) && statSync(file).isFile() && /Node\.js/.test(readFileSync(file, 'utf8')),
  )
  if (found === undefined)
    throw new Error(
      `${places[0]} is missing, or is not the licence of Node.js, which the package must include; name that file with --node-license FILE`,
    )
  return found
}
