/**
 * Prepares a fresh clone for the testbed: installs missing programs and node_modules, builds Tandem, and gets the right to create
 * namespaces. Plain JavaScript without dependencies, because node_modules may be missing.
 */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { forHosts, provide } from '../../scripts/programs.mjs'

export const root = fileURLToPath(new URL('../..', import.meta.url)).replace(/\/$/, '')

/** Prints the text and exits with code 1. */
function fail(text) {
  console.error(text)
  process.exit(1)
}

function runs(file, args) {
  return spawnSync(file, args, { stdio: 'ignore', env: withSbin() }).status === 0
}

function withSbin() {
  return { ...process.env, PATH: `${process.env.PATH ?? ''}:/usr/sbin:/sbin` }
}

/** Installs what is missing, and gets the right to create namespaces. Prints the progress to standard error. */
export async function prepareHosts() {
  process.env.PATH = withSbin().PATH
  const missing = provide(forHosts)
  if (missing.length > 0) fail(`packages are missing; type as root: apt-get install ${missing.join(' ')}`)
  if (!existsSync(`${root}/node_modules/esbuild`)) {
    console.error('installing node_modules (npm ci)')
    const done = spawnSync('npm', ['ci'], { cwd: root, stdio: ['ignore', 2, 2] })
    if (done.status !== 0) fail('npm ci failed, see the messages above')
  }
  await becomeRoot()
}

/** A bundled file still finds the programs beside its source. */
const ownFolders = {
  name: 'own folders',
  setup: ({ onLoad }) =>
    onLoad({ filter: /\.(ts|mjs)$/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replaceAll('import.meta.dirname', JSON.stringify(dirname(path))),
      loader: 'default',
    })),
}

/** Prepares the hosts, builds Tandem and `folder/entry.ts`, and imports that. */
export async function prepare(entry, folder = 'bench') {
  await prepareHosts()
  const built = spawnSync(process.execPath, [`${root}/scripts/build.mjs`], { cwd: root, stdio: ['ignore', 2, 2] })
  if (built.status !== 0) fail('the build failed, see the messages above')
  const { build } = await import('esbuild')
  const outfile = `${root}/dist/bench/${entry}.mjs`
  await build({
    entryPoints: [`${root}/${folder}/${entry}.ts`],
    outfile,
    bundle: true,
    platform: 'node',
    target: 'node26',
    format: 'esm',
    packages: 'external',
    logLevel: 'warning',
    define: { __dirname: JSON.stringify(root) }, // the source finds the programs of bin/ by it
    plugins: [ownFolders],
  })
  return import(outfile)
}

/** If the user is not root, runs this program again as root of a new user namespace, and does not return. */
function becomeRoot() {
  if (process.getuid() === 0) return Promise.resolve()
  const own = ['--user', '--map-root-user', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
  if (
    !runs('unshare', [...own, 'unshare', '--pid', '--fork', '--mount', '--uts', 'mount', '-t', 'proc', 'proc', '/proc'])
  ) {
    fail(
      'The testbed needs root or user namespaces. Run this command as root, or allow user namespaces:\n' +
        '  sysctl kernel.unprivileged_userns_clone=1 user.max_user_namespaces=10000\n' +
        '  sysctl kernel.apparmor_restrict_unprivileged_userns=0    (if the system has this setting)\n' +
        'In a container, /proc must not be masked (docker run --privileged).',
    )
  }
  console.error('not root: continuing in a user namespace')
  const again = spawn('unshare', [...own, process.execPath, ...process.argv.slice(1)], { stdio: 'inherit' })
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => again.kill(name))
  again.on('exit', code => process.exit(code ?? 1))
  return new Promise(() => {})
}
