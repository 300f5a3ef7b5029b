import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { afterAll, beforeAll, expect, test } from 'vitest'

const root = fileURLToPath(new URL('../..', import.meta.url))
const folder = mkdtempSync(join(tmpdir(), 'tandem-debugger-'))
const program = join(folder, 'program.cjs')

beforeAll(async () => {
  const source = join(folder, 'program.ts')
  writeFileSync(source, `import '${root}src/system/noDebugger.ts'\nsetTimeout(() => {}, 3_000)\nconsole.log('started')`)
  await build({ entryPoints: [source], outfile: program, bundle: true, platform: 'node', format: 'cjs' })
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

/** Runs the program, and sends the signal when it has started. Returns its standard error and its exit code. */
function run(signal?: NodeJS.Signals, env: NodeJS.ProcessEnv = {}): Promise<{ err: string; code: number | null }> {
  const child = spawn(process.execPath, [program], { env: { ...process.env, ...env } })
  let err = ''
  child.stderr.on('data', data => {
    err += data
  })
  if (signal !== undefined) child.stdout.once('data', () => child.kill(signal))
  return new Promise(resolve => child.on('close', code => resolve({ err, code })))
}

test('SIGUSR1 opens no debugger and is answered in one line', async () => {
  const { err, code } = await run('SIGUSR1')
  expect(err).toMatch(/^program: SIGUSR1 is ignored[^\n]*\n$/)
  expect(code).toBe(0)
})

test('a debugger that was opened before ends the process', async () => {
  const { err, code } = await run(undefined, { NODE_OPTIONS: '--inspect=127.0.0.1:0' })
  expect(err).toContain('the debugger of Node.js is open to all users of this host')
  expect(code).toBe(1)
})

const programs = ['src/programs/tandemd.ts', 'src/beat/main.ts', 'src/programs/tandem.ts']
test.each(programs)('the program %s imports it before all other files', async entry => {
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [entry],
    bundle: true,
    platform: 'node',
    write: false,
    metafile: true,
  })
  expect(metafile.inputs[entry]?.imports[0]?.path).toBe('src/system/noDebugger.ts')
})
