/**
 * `npm run deb`: builds the Debian packages in dist/deb. It bundles the programs, copies only the needed files, and runs
 * dpkg-buildpackage in that copy. The same checkout always gives identical packages.
 *   --node PROGRAM    build the package `tandem` with this self-contained Node.js in it, for systems whose own is too old
 *   --node-license FILE   the LICENSE of that Node.js, if it is not where the archives of nodejs.org have it
 *   --out DIR         write the packages to another folder
 *   --version X       use another version than that of package.json, for tests of an upgrade
 *   --next            use higher versions of protocol and files on disk (scripts/nextVersion.mjs), for tests of an upgrade
 */
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { copyNode, inspectNode } from './privateNode.mjs'
import { root } from './steps.mjs'
import { provideTools, runTool } from './tools.mjs'

const { values } = parseArgs({
  options: {
    out: { type: 'string', default: join(root, 'dist/deb') },
    node: { type: 'string' },
    'node-license': { type: 'string' },
    version: { type: 'string' },
    next: { type: 'boolean' },
  },
})

/** The files and folders that dpkg-buildpackage needs. */
const parts = ['LICENSE', 'bin', 'debian', 'dist']

/** Replaces text in a file of the copy. */
function edit(file, pattern, replacement) {
  const text = readFileSync(file, 'utf8')
  if (!pattern.test(text)) throw new Error(`${file} has no text like ${pattern}: adapt scripts/deb.mjs`)
  writeFileSync(file, text.replace(pattern, replacement))
}

/** Makes `tandem` a package for one architecture, which needs the libraries of this Node.js instead of the package nodejs. */
function addNode(tree, node) {
  const debian = name => join(tree, 'debian', name)
  copyNode(node, join(tree, 'node'))
  appendFileSync(debian('tandem.install'), 'node usr/lib/tandem\n')
  edit(debian('control'), /^Architecture: all/m, 'Architecture: any')
  edit(debian('control'), /nodejs \(.*?\)/, `$\{shlibs:Depends}`)
  edit(
    debian('control'),
    /^ It is idle until/m,
    ` It includes Node.js ${node.version}, which only Tandem uses.\n .\n$&`,
  )
  // With the version of Node.js in its own, a package with a security fix of Node.js is an upgrade.
  edit(debian('changelog'), /\((.*?)\)/, `($1+node${node.version})`)
  const stanza = `Files: node/*
Copyright: Node.js contributors, and others
License: Node.js
 The licences of Node.js and its parts are in /usr/lib/tandem/node/LICENSE.
Comment: Node.js ${node.version}, SHA-256 ${node.sha256}`
  appendFileSync(join(tree, 'dist/pages/copyright'), `\n${stanza}\n`)
}

function pack(folder, out, node) {
  const tree = join(folder, 'tandem')
  mkdirSync(tree)
  for (const part of parts)
    cpSync(join(root, part), join(tree, part), {
      recursive: true,
      verbatimSymlinks: true,
      filter: path => !/\/dist\/(deb|rpm|results|spaced|passing-\d+)(\/|$)|\.map$/.test(path.slice(root.length - 1)),
    })
  const version = values.version ?? JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version
  edit(join(tree, 'debian/changelog'), /\(.*?\)/, `(${version})`)
  if (node !== undefined) addNode(tree, node)
  // Fixed umask, language and time zone, so that the packages do not depend on the build machine.
  const env = { PATH: process.env.PATH, HOME: folder, LC_ALL: 'C.UTF-8', TZ: 'UTC', DEB_BUILD_OPTIONS: 'nocheck' }
  // -B: only the package with Node.js. The highest compression would take minutes for it.
  const build = `dpkg-buildpackage ${node === undefined ? '-b' : '-B'} -us -uc --no-check-builddeps`
  const level = node === undefined ? {} : { DPKG_DEB_COMPRESSOR_LEVEL: '1' }
  runTool('sh', ['-c', `umask 022; chmod -R u+rwX,go+rX,go-w .; exec ${build}`], {
    cwd: tree,
    env: { ...env, ...level },
  })
  mkdirSync(out, { recursive: true })
  // The packages of the other kind stay.
  const isOurs = name =>
    /^tandem.*\.(deb|changes|buildinfo)$/.test(name) && name.includes('+node') === (node !== undefined)
  for (const name of readdirSync(out).filter(isOurs)) rmSync(join(out, name))
  const made = readdirSync(folder).filter(isOurs)
  for (const name of made) cpSync(join(folder, name), join(out, name))
  return made.filter(name => name.endsWith('.deb')).map(name => join(out, name))
}

const folder = mkdtempSync(join(tmpdir(), 'tandem-deb-'))
try {
  provideTools(['dpkg-dev', 'debhelper'])
  if (!existsSync(join(root, 'node_modules/esbuild'))) throw new Error('esbuild is missing; type: npm ci')
  if (values.node === undefined && values['node-license'] !== undefined)
    throw new Error('--node-license needs --node PROGRAM')
  const node = values.node === undefined ? undefined : inspectNode(values.node, values['node-license'])
  const env = {
    ...process.env,
    ...(values.version && { TANDEM_VERSION: values.version }),
    ...(values.next && { TANDEM_NEXT: '1' }),
  }
  runTool(process.execPath, ['scripts/build.mjs'], { env })
  console.log(pack(folder, resolve(values.out), node).join('\n'))
} catch (error) {
  console.error(`npm run deb: ${error.message}`)
  process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}
