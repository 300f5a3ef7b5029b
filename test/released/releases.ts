/** A released commit, built from the history of this repository, so that tests can run it beside the present code. */
import { execFileSync, spawnSync } from 'node:child_process'
import { chmodSync, existsSync, lstatSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Need, ofHost } from '../needs.ts'

/** A commit. */
export type Release = string

/** 0.5.0, the neighbour of the present code. */
export const latestRelease: Release = '48f47f51'

/** Tests and scripts run in the root of the repository. */
const root = process.cwd()

/** For `needs`: a shallow clone or an unpacked archive lacks the commit. */
export const history = (release: Release): Need =>
  ofHost(spawnSync('git', ['cat-file', '-e', `${release}^{commit}`], { cwd: root }).status === 0, 'full git history')

/** The folder with the files of the release, built by its own script: `bin/` and `dist/` work. Later calls reuse the folder. */
export function builtRelease(release: Release): string {
  const tree = join(cacheFolder(), release)
  if (existsSync(join(tree, 'dist/meta.json'))) return tree
  const draft = mkdtempSync(`${tree}-`)
  try {
    chmodSync(draft, 0o755) // some programs run as another user
    const archive = execFileSync('git', ['archive', release], { cwd: root, maxBuffer: 1 << 28 })
    execFileSync('tar', ['-x', '-C', draft], { input: archive })
    getLibraries(draft)
    execFileSync(process.execPath, ['scripts/build.mjs'], { cwd: draft, env: { PATH: process.env['PATH'] } })
    rmSync(join(draft, 'node_modules'), { recursive: true })
    renameSync(draft, tree)
  } catch (error) {
    // Another test may have finished the same build first.
    if (!existsSync(join(tree, 'dist/meta.json'))) throw error
  } finally {
    rmSync(draft, { recursive: true, force: true })
  }
  return tree
}

/** Those of its own lock file. vitest.config.ts empties the variable with the certificates that npm may need for its registry. */
function getLibraries(tree: string): void {
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: '/etc/ssl/certs/ca-certificates.crt' }
  execFileSync('npm', ['ci', '--include=dev', '--ignore-scripts', '--prefer-offline'], { cwd: tree, env })
}

/** The Debian package of the release, built by its own script. Later calls reuse it. */
export function packageOf(release: Release): string {
  const folder = join(cacheFolder(), `${release}-deb`)
  if (!existsSync(folder)) {
    const draft = mkdtempSync(`${folder}-`)
    try {
      execFileSync('sh', ['-ec', 'git archive "$1" | tar -x -C "$2"', 'sh', release, draft], { cwd: root })
      getLibraries(draft)
      execFileSync(process.execPath, ['scripts/deb.mjs'], { cwd: draft, maxBuffer: 1 << 28 })
      renameSync(join(draft, 'dist/deb'), folder)
    } finally {
      rmSync(draft, { recursive: true, force: true })
    }
  }
  return join(folder, readdirSync(folder).find(name => /^tandem_.*\.deb$/.test(name))!)
}

/** The same testbed with the programs of a release: `startDaemon(withRelease(testbed, latestRelease), node)`. */
export const withRelease = <Testbed extends { readonly dist: string }>(
  testbed: Testbed,
  release: Release,
): Testbed => ({
  ...testbed,
  dist: join(builtRelease(release), 'dist'),
})

function cacheFolder(): string {
  const uid = process.getuid?.()
  const folder = join(tmpdir(), `tandem-releases-${uid}`)
  mkdirSync(folder, { recursive: true, mode: 0o755 })
  // The name is known in advance, and root runs what is inside.
  const found = lstatSync(folder)
  if (!found.isDirectory() || found.uid !== uid || (found.mode & 0o022) !== 0)
    throw new Error(`${folder} is not a folder that only this user can change: remove it`)
  return folder
}
