/** Programs that Debian lacks, or has in one version only. micromamba installs them from conda-forge into a temporary folder. */
import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { runStep } from './steps.mjs'

/**
 * Resolves to the path of the program, or to the reason why it cannot be had.
 * @param {string} wanted a package, perhaps with a version: `nodejs=24`
 * @param {string} name
 * @returns {Promise<{ path: string } | { lack: import('../test/needs.ts').Lack }>}
 */
export async function fromConda(wanted, name) {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-conda-'))
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }))
  chmodSync(folder, 0o755) // some tests start programs as another user
  const home = join(folder, name)
  const got = await runStep({
    name: `fetch ${wanted}`,
    command: ['micromamba', 'create', '-q', '-y', '-p', home, '--override-channels', '-c', 'conda-forge', wanted],
    limitSeconds: 600,
  })
  const path = join(home, 'bin', name)
  if (got.ok && existsSync(path)) return { path }
  console.error(got.output.trim().slice(-400))
  const why = got.why.includes('ENOENT') ? 'micromamba is missing' : `micromamba cannot get ${wanted}`
  return { lack: { kind: 'program', why } }
}
