/**
 * `npm run release -- TAG --key KEY`: builds the Debian packages, the RPMs and the npm tarball from a tag of git, into a folder that is
 * also a signed apt repository. Earlier releases in that folder stay. The files of the checkout do not count, only those of the tag.
 */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { inspectNode } from './privateNode.mjs'
import { earlierPackages, findKey, publish } from './repository.mjs'
import { root } from './steps.mjs'
import { provideTools, runTool } from './tools.mjs'

const usage = `usage: npm run release -- TAG --key KEY [--node PROGRAM...] [--node-version X] [--out DIR]
  TAG               a tag of git: v and the version, as in v1.2.3
  --key KEY         the secret key in your GnuPG that signs: its fingerprint or mail address
  --node PROGRAM    bin/node of an archive from nodejs.org; repeat it for each processor (the Node.js that runs this)
  --node-version X  for a security fix of Node.js: the version that replaces the one in .node-version of the tag
  --out DIR         the folder to publish (release)`

function unpackTag(tag, tree) {
  const ref = `refs/tags/${tag}`
  if (spawnSync('git', ['show-ref', '--verify', '--quiet', ref], { cwd: root }).status !== 0)
    throw new Error(`this checkout has no tag ${tag}; to list its tags, type: git tag`)
  mkdirSync(tree)
  runTool('git', ['-c', 'core.autocrlf=false', '-c', 'tar.umask=022', 'archive', '--output', `${tree}.tar`, ref])
  runTool('tar', ['-xpf', `${tree}.tar`, '-C', tree])
  const { version } = JSON.parse(readFileSync(join(tree, 'package.json'), 'utf8'))
  if (tag !== `v${version}`)
    throw new Error(
      `package.json in the tag ${tag} has the version ${version}; name the tag v${version}, or raise the version`,
    )
}

/** Throws unless each program is the pinned Node.js, with its licence, for another processor. */
function checkNodes(programs, tree, newVersion) {
  const pinned = readFileSync(join(tree, '.node-version'), 'utf8').trim()
  if (newVersion !== undefined && newVersion.localeCompare(pinned, 'en', { numeric: true }) < 0)
    throw new Error(
      `--node-version ${newVersion} is older than the ${pinned} of the tag, so apt would not upgrade to it`,
    )
  const nodes = programs.map(program => inspectNode(program))
  for (const { program, version, licence } of nodes) {
    if (licence === undefined)
      throw new Error(
        `${program} has no LICENSE beside its folder, and a release must include that; give --node the program bin/node of an unpacked archive from nodejs.org`,
      )
    if (version !== (newVersion ?? pinned))
      throw new Error(
        `${program} is Node.js ${version}, but the release has ${newVersion ?? pinned}; give --node that one, or for a security fix add --node-version ${version}`,
      )
  }
  const processors = nodes.map(({ processor }) => processor.deb)
  if (new Set(processors).size < nodes.length) throw new Error('two programs of --node are for the same processor')
  for (const name of ['amd64', 'arm64'].filter(one => !processors.includes(one)))
    console.error(`warning: no --node is for ${name}, so apt on such a server will not get this release`)
}

/** With the scripts and the libraries of the tag. */
function build(tree, out, key, programs) {
  // These would make a package for tests.
  const { TANDEM_VERSION, TANDEM_NEXT, ...env } = process.env
  const inTree = { cwd: tree, env }
  runTool('npm', ['ci', '--include=dev', '--ignore-scripts'], inTree)
  // The last build leaves its package with Heartbeat's commands, which fits all kinds.
  for (const kind of [...programs.map(program => ['--node', program]), ['--without-node']]) {
    runTool(process.execPath, ['scripts/deb.mjs', '--out', out, ...kind], inTree)
    runTool(process.execPath, ['scripts/rpm.mjs', '--out', out, '--sign', key, ...kind], inTree)
  }
  runTool('npm', ['pack', '--loglevel=error', '--pack-destination', out], inTree)
}

const folder = mkdtempSync(join(tmpdir(), 'tandem-release-'))
try {
  const text = { type: 'string' }
  const { values, positionals } = parseArgs({
    options: {
      key: text,
      out: text,
      node: { ...text, multiple: true },
      'node-version': text,
      help: { type: 'boolean' },
    },
    allowPositionals: true,
  })
  if (values.help) console.log(usage)
  else {
    if (positionals.length !== 1 || !values.key) throw new Error(`name one tag, and the key\n${usage}`)
    // npm runs its scripts in the root of the checkout.
    const typed = path => resolve(process.env.INIT_CWD ?? '.', path)
    const out = values.out === undefined ? join(root, 'release') : typed(values.out)
    const programs = values.node?.map(typed) ?? [process.execPath]
    const [tree, made] = [join(folder, 'tree'), join(folder, 'made')]
    process.umask(0o022)
    unpackTag(positionals[0], tree)
    provideTools(['apt-utils', 'debhelper', 'dpkg-dev', 'gpg', 'gpg-agent', 'rpm'])
    const key = findKey(values.key)
    const earlier = earlierPackages(out, key)
    checkNodes(programs, tree, values['node-version'])
    build(tree, made, key, programs)
    publish(made, out, earlier, key)
    console.log(
      `\n${out} has the release, signed with the key ${key}. docs/tasks/install.md says how to publish that folder.`,
    )
  }
} catch (error) {
  console.error(`npm run release: ${error.message}`)
  process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}
