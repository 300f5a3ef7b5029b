/** The limit of open files that a started program gets. Node.js raises its own. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { buildSync } from 'esbuild'
import { afterAll, expect, test } from 'vitest'

const dir = mkdtempSync(`${tmpdir()}/tandem-limits-`)
afterAll(() => rmSync(dir, { recursive: true }))
mkdirSync(`${dir}/bin`)

const contents = `
import { monotonicClock } from './src/system/clock.ts'
import { runner } from './src/system/runner.ts'
const request = { resource: 'a', action: 'start', file: 'sh', args: ['-c', 'ulimit -S -n; ulimit -H -n'], timeoutMs: 60000 }
runner('${dir}/agents', monotonicClock)(request).then(({ output }) => process.stdout.write(output))
`

test.each([
  ['tandemd', 256],
  ['tandemd', 2_000],
  ['tandem', 256],
])('what %s starts has the limit %i of its caller', (name, limit) => {
  copyFileSync(`bin/${name}`, `${dir}/bin/${name}`)
  cpSync('bin/modules', `${dir}/bin/modules`, { recursive: true })
  const stdin = { contents, resolveDir: process.cwd() }
  buildSync({ stdin, outfile: `${dir}/dist/${name}.cjs`, bundle: true, platform: 'node', logLevel: 'error' })
  const command = `ulimit -S -n ${limit}; ulimit -H -n 4000; exec sh ${dir}/bin/${name}`
  expect(execFileSync('sh', ['-c', command], { encoding: 'utf8' })).toBe(`${limit}\n4000\n`)
})
