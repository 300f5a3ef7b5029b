/**
 * `npm run deb`: builds the Debian packages in dist/deb. It bundles the programs, copies only the needed files, and runs
 * dpkg-buildpackage in that copy. The same checkout always gives identical packages.
 *   --node PROGRAM    pack this Node.js in place of the one that runs the build; it may be for another processor
 *   --node-license FILE   the LICENSE of that Node.js, if it is not where the archives of nodejs.org have it
 *   --without-node    build the package for all processors, which needs the package nodejs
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
import { chosenNode, copyNode, copyrightOf, nodeOptions } from './privateNode.mjs'
import { root } from './steps.mjs'
import { provideTools, runTool } from './tools.mjs'

const { values } = parseArgs({
  options: {
    out: { type: 'string', default: join(root, 'dist/deb') },
    ...nodeOptions,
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
  edit(debian('control'), /nodejs \(.*?\)/, node.depends.join(', '))
  edit(
    debian('control'),
    /^ It is idle until/m,
    ` It includes Node.js ${node.version}, which only Tandem uses.\n .\n$&`,
  )
  // With the version of Node.js in its own, a package with a security fix of Node.js is an upgrade.
  edit(debian('changelog'), /\((.*?)\)/, `($1+node${node.version})`)
  appendFileSync(join(tree, 'dist/pages/copyright'), copyrightOf(node))
  const tags = [
    'embedded-library',
    'unstripped-binary-or-object',
    'hardening-no-fortify-functions',
    'spelling-error-in-binary',
  ]
  const overrides = tags.map(tag => `tandem: ${tag} *[usr/lib/tandem/node/node]\n`).join('')
  appendFileSync(debian('tandem.lintian-overrides'), `# Node.js is packed as its makers have built it.\n${overrides}`)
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
  const build = `dpkg-buildpackage -b -us -uc --no-check-builddeps ${node ? `--host-arch ${node.processor.deb}` : ''}`
  // The highest compression would take minutes for Node.js.
  const compression = node && { DPKG_DEB_COMPRESSOR_LEVEL: '1' }
  runTool('sh', ['-c', `umask 022; chmod -R u+rwX,go+rX,go-w .; exec ${build}`], {
    cwd: tree,
    env: { ...env, ...compression },
  })
  mkdirSync(out, { recursive: true })
  const made = readdirSync(folder).filter(name => /^tandem.*\.(deb|changes|buildinfo)$/.test(name))
  // Older packages of the same kind go, so that tandem_*_amd64.deb names one version.
  const kindOf = name => name.replace(/_.*_/, '_')
  for (const name of readdirSync(out)) if (made.map(kindOf).includes(kindOf(name))) rmSync(join(out, name))
  for (const name of made) cpSync(join(folder, name), join(out, name))
  return made.filter(name => name.endsWith('.deb')).map(name => join(out, name))
}

const folder = mkdtempSync(join(tmpdir(), 'tandem-deb-'))
try {
  provideTools(['dpkg-dev', 'debhelper'])
  if (!existsSync(join(root, 'node_modules/esbuild'))) throw new Error('esbuild is missing; type: npm ci')
  const node = chosenNode(values)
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
