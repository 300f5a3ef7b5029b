/** The Node.js in a package: checks the program, and copies it with its licence and its origin. It may be for another processor. */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import {
  chmodSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'

const advice = 'give --node the program bin/node of an unpacked archive from nodejs.org'

/** The libraries of glibc and of gcc, which every distribution has, each with its Debian package. */
const everywhere = [
  [/^(lib(c|m|dl|rt|pthread)\.so|ld-linux|ld64\.so)/, 'libc6'],
  [/^libatomic\.so/, 'libatomic1'],
  [/^libgcc_s\.so/, 'libgcc-s1'],
  [/^libstdc\+\+\.so/, 'libstdc++6'],
]
const packageOf = library => everywhere.find(([pattern]) => pattern.test(library))?.[1]

/** By the field e_machine of ELF, in little endian: the names that Debian and RPM have for the processor. */
const processors = new Map([
  [62, { deb: 'amd64', rpm: 'x86_64' }],
  [183, { deb: 'arm64', rpm: 'aarch64' }],
  [21, { deb: 'ppc64el', rpm: 'ppc64le' }],
  [0x1600, { deb: 's390x', rpm: 's390x' }],
])

/** For parseArgs. */
export const nodeOptions = {
  node: { type: 'string' },
  'node-license': { type: 'string' },
  'without-node': { type: 'boolean' },
}

/** The Node.js that these options choose; undefined: none. */
export function chosenNode({ node, 'node-license': licence, 'without-node': isWithout }) {
  if (!isWithout) return inspectNode(node ?? process.execPath, licence)
  if ((node ?? licence) !== undefined) throw new Error('--without-node contradicts --node and --node-license')
  return undefined
}

/**
 * Throws an error that says why the program cannot be packed.
 *
 * @param {string} binary
 * @param {string} [licenceFile] by default the one that came with the program, if there is one
 */
export function inspectNode(binary, licenceFile) {
  const refuse = why => new Error(`${binary} ${why}; ${advice}`)
  if (!existsSync(binary)) throw refuse('does not exist')
  const program = realpathSync(binary)
  const bytes = statSync(program).isFile() ? readFileSync(program) : Buffer.alloc(0)
  if (bytes.toString('latin1', 0, 4) !== '\x7fELF') throw refuse('is not a compiled program')
  const { libraries, glibc } = needsOf(program)
  const missing = libraries.filter(name => !packageOf(name))
  if (missing.length > 0) throw refuse(`is not self-contained: it needs ${missing.join(', ')}`)
  // The text of process.release.sourceUrl.
  const [, version] = /\/release\/v[\d.]+\/node-v([\d.]+)\.tar\.gz\0/.exec(bytes.toString('latin1')) ?? []
  if (version === undefined) throw refuse('is not a Node.js')
  if (Number.parseInt(version, 10) < 26) throw refuse(`is Node.js ${version}, and Tandem needs 26 or newer`)
  if (bytes.includes('NODE_SHARED_BUILTIN_'))
    throw refuse('is not self-contained: it reads parts of itself from other files')
  const processor = processors.get(bytes.readUInt16LE(18))
  if (processor === undefined) throw refuse('is for a processor that Tandem has no package for')
  return {
    program,
    licence: licenceOf(program, licenceFile),
    version,
    processor,
    sha256: createHash('sha256').update(bytes).digest('hex'),
    depends: [...new Set(libraries.map(packageOf))]
      .sort()
      .map(name => (name === 'libc6' ? `libc6 (>= ${glibc})` : name)),
  }
}

/** Writes the files `node`, `ORIGIN` and `LICENSE`. The launchers in bin/ look for them in the folder `node` beside `bin`. */
export function copyNode({ program, licence, version, processor, sha256 }, folder) {
  mkdirSync(folder, { recursive: true })
  copyFileSync(program, join(folder, 'node'))
  if (licence !== undefined) copyFileSync(licence, join(folder, 'LICENSE'))
  writeFileSync(join(folder, 'ORIGIN'), `Node.js ${version} for ${processor.deb}\nSHA256 (node) = ${sha256}\n`)
  for (const name of readdirSync(folder)) chmodSync(join(folder, name), name === 'node' ? 0o755 : 0o644)
}

/** Its stanza for the copyright file of the package. */
export const copyrightOf = ({ licence, version, sha256 }) => `
Files: node/*
Copyright: Node.js contributors, and others
License: Node.js
 Node.js has the MIT licence, and its parts have their own. They are in
 ${licence === undefined ? `https://github.com/nodejs/node/blob/v${version}/LICENSE` : '/usr/lib/tandem/node/LICENSE'}
Comment: Node.js ${version}, SHA-256 ${sha256}
`

/** The libraries that the program loads, and the newest version of glibc whose functions it calls. */
function needsOf(program) {
  const options = { encoding: 'utf8', env: { PATH: process.env.PATH, LC_ALL: 'C' }, maxBuffer: 1 << 28 }
  const { status, stdout, stderr, error } = spawnSync('readelf', ['--dynamic', '--version-info', program], options)
  if (error !== undefined) throw new Error('the program readelf is missing; install the package binutils')
  if (status !== 0) throw new Error(`${stderr.trim()}; ${advice}`)
  const versions = stdout.match(/(?<=Name: GLIBC_)[\d.]+/g) ?? []
  return {
    libraries: stdout.match(/(?<=\(NEEDED\).*\[).+(?=\])/g) ?? [],
    glibc: versions.sort((a, b) => a.localeCompare(b, 'en', { numeric: true })).at(-1),
  }
}

function licenceOf(program, named) {
  const isLicence = file => existsSync(file) && statSync(file).isFile() && /Node\.js/.test(readFileSync(file, 'utf8'))
  if (named !== undefined && !isLicence(named)) throw new Error(`${named} is missing, or is not the licence of Node.js`)
  const home = dirname(dirname(program))
  const places = ['LICENSE', 'bin/LICENSE', 'share/doc/nodejs/LICENSE', 'share/doc/node/LICENSE']
  return named ?? places.map(name => join(home, name)).find(isLicence)
}
