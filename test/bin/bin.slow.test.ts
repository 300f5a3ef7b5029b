/** The wrapper scripts in bin/, with a small bundle instead of the programs. */
import { spawn, spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, describe, expect, test } from 'vitest'

const root = mkdtempSync(join(tmpdir(), 'tandem-bin-'))
afterAll(() => rmSync(root, { recursive: true, force: true }))

const commands = ['tandem', 'tandemd', 'hb_takeover', 'hb_standby', 'cl_status', 'tandem-drbd-fence']
const tell = 'console.log(JSON.stringify({ pid: process.pid, words: process.argv.slice(2), flags: process.execArgv }))'

/** A copy of bin/; if `built`, with a bundle that prints how it was started. */
function checkout(name: string, built: boolean): string {
  const folder = join(root, name)
  const bin = fileURLToPath(new URL('../../bin', import.meta.url))
  cpSync(bin, join(folder, 'bin'), { recursive: true, verbatimSymlinks: true })
  if (!built) return folder
  mkdirSync(join(folder, 'dist'))
  for (const bundle of ['tandem', 'tandemd']) writeFileSync(join(folder, 'dist', `${bundle}.cjs`), tell)
  return folder
}

describe('without dist/', () => {
  const folder = checkout('fresh', false)
  test.each(commands)('%s prints how to build', command => {
    const { status, stderr } = spawnSync(join(folder, 'bin', command), ['status'], { encoding: 'utf8' })
    expect(status).toBe(1)
    expect(stderr).toContain('run "npm ci && npm run build"')
  })
})

describe('the choice of Node.js', () => {
  const launchers = ['tandem', 'tandemd', 'tandem-gearman', 'tandem-beat', 'tandem-page']
  const folder = checkout('choice', true)
  for (const name of launchers) writeFileSync(join(folder, 'dist', `${name}.cjs`), '')

  /** Writes a stand-in for Node.js, which prints its version and its arguments. Returns its folder. */
  function standIn(where: string, version: string): string {
    mkdirSync(where, { recursive: true })
    const script = `#!/bin/sh\nif [ "$1" = --version ]; then echo ${version}; else echo "${version} $*"; fi\n`
    writeFileSync(join(where, 'node'), script, { mode: 0o755 })
    return where
  }
  const startWith = (version: string, path: string) =>
    spawnSync(path, { encoding: 'utf8', env: { PATH: `${standIn(join(root, version), version)}:/usr/bin:/bin` } })

  test.each(launchers)('%s names a version that is too old', name => {
    for (const version of ['v3.1.0', 'v8.17.0', 'v18.20.4', 'v20.19.2', 'v25.9.0']) {
      const { status, stderr } = startWith(version, join(folder, 'bin', name))
      expect(status).toBe(1)
      expect(stderr).toContain(`is Node.js ${version}; install Node.js 26 or newer`)
    }
  })

  test.each(launchers)('%s starts a version that is new enough', name => {
    for (const version of ['v26.0.0', 'v30.2.1', 'v100.1.0']) {
      const { stdout } = startWith(version, join(folder, 'bin', name))
      expect(stdout).toMatch(new RegExp(`^${version} .*${name}\\.cjs`))
      expect(stdout.includes('--no-maglev')).toBe(stdout.includes('--no-opt'))
    }
  })

  test.each(launchers)('%s prefers the private one', name => {
    const own = checkout(`private ${name}`, true)
    writeFileSync(join(own, 'dist', `${name}.cjs`), '')
    standIn(join(own, 'node'), 'v26.1.0')
    expect(startWith('v12.22.9', join(own, 'bin', name)).stdout).toMatch(/^v26\.1\.0 /)
  })
})

describe('with dist/', () => {
  const folder = checkout('with a space', true)
  const start = (path: string, ...words: string[]) => spawnSync(path, words, { encoding: 'utf8' })

  test.each(commands)('%s passes its arguments on', command => {
    const told = JSON.parse(start(join(folder, 'bin', command), 'a b', '--', '*').stdout)
    expect(told.words.slice(-3)).toEqual(['a b', '--', '*'])
  })

  test('passes on the name by which it was called, also through symbolic links', () => {
    const link = join(root, 'hb_takeover')
    symlinkSync(join(folder, 'bin', 'hb_takeover'), link)
    expect(JSON.parse(start(link).stdout).words).toEqual([`--called=${link}`])
  })

  test('the daemon gets a limit for its memory', () => {
    const { flags } = JSON.parse(start(join(folder, 'bin', 'tandemd')).stdout)
    expect(flags).toContain('--max-old-space-size=64')
    expect(flags).toContain('--max-semi-space-size=1')
  })

  test('the daemon leaves no core file, and knows the limit that its resources had', () => {
    const told =
      'console.log(process.env.TANDEM_CORE_LIMIT, require("node:fs").readFileSync("/proc/self/limits", "utf8"))'
    const other = checkout('core', true)
    writeFileSync(join(other, 'dist', 'tandemd.cjs'), told)
    const limited = `ulimit -S -c 8; exec ${join(other, 'bin', 'tandemd')}`
    const { stdout } = spawnSync('sh', ['-c', limited], { encoding: 'utf8' })
    expect(stdout).toMatch(/^8 /)
    expect(stdout).toMatch(/^Max core file size +0 /m)
  })

  test('the process started is the daemon itself', async () => {
    const child = spawn(join(folder, 'bin', 'tandemd'), ['--foreground'])
    let out = ''
    child.stdout.on('data', data => {
      out += data
    })
    await new Promise(resolve => child.on('close', resolve))
    expect(JSON.parse(out).pid).toBe(child.pid)
  })
})

// The value 0 means one thread for each processor, and the units limit the threads.
test('no program asks Node.js for threads by the number of processors', () => {
  const files = ['bin', 'src'].flatMap(folder => readdirSync(folder, { recursive: true, withFileTypes: true }))
  const texts = files.flatMap(one => (one.isFile() ? readFileSync(join(one.parentPath, one.name), 'utf8') : []))
  expect(new Set(texts.join().match(/--v8-pool-size=\d+/g))).toEqual(new Set(['--v8-pool-size=1']))
})
