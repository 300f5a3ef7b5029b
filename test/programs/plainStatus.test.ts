/** The short way of `tandem status`: it loads little, and does what the long way through commander does. */

import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { expect, test } from 'vitest'
import { onlyIfCalled } from '../../scripts/bundling.mjs'
import { tandem } from '../../src/programs/commands.ts'
import { readPlainStatus } from '../../src/programs/plainCalls.ts'
import { run } from '../../src/programs/run.ts'
import { newTerminal, says, withDaemon } from '../cli/fake.ts'

const status = JSON.parse(readFileSync(new URL('../cli/status/stories/all-well.json', import.meta.url), 'utf8'))
const group = status.groups[0].name

test.each([
  ['--run-dir DIR status', true],
  ['status --run-dir=DIR --no-color', true],
  ['--run-dir /nowhere status --json --run-dir DIR', false],
  [`--run-dir DIR status ${group}`, true],
  [`--run-dir DIR status --plugin ${group}`, true],
  [`--run-dir DIR status ${group} -l`, true],
  ['--run-dir DIR status --links', true],
  [`--run-dir DIR status ${group} --here`, true],
  ['--run-dir DIR status --here', true],
  ['--run-dir DIR status nothing', true],
  ['--run-dir DIR/none status --plugin', true],
  ['--run-dir DIR status --plugin --json', false],
  [`--run-dir DIR status ${group} ${group}`, false],
  ['--run-dir DIR --json status', false],
  ['--run-dir DIR status --jsno', false],
  ['--run-dir DIR status --help', false],
  [`--run-dir DIR status -- ${group}`, false],
  ['--run-dir DIR status --on', false],
  ['status --run-dir', false],
  ['--run-dir status', false],
])('tandem %s gives the same on both ways; short: %s', (line, isShort) =>
  withDaemon(says({ done: true, status }), async ({ runDir }) => {
    const words = line.replaceAll('DIR', runDir).split(' ')
    const shownBy = async (program: typeof tandem) => {
      const printed: string[] = []
      const { terminal } = newTerminal()
      const code = await program(words, {
        ...terminal,
        isTty: true,
        env: { TERM: 'xterm' },
        out: text => printed.push(text),
        err: text => printed.push(`error: ${text}`),
      })
      return { code, printed }
    }
    expect(readPlainStatus(words) !== undefined).toBe(isShort)
    expect(await shownBy((args, terminal) => run('tandem', args, terminal))).toEqual(await shownBy(tandem))
  }),
)

test('the file that every call loads has no agents, no reader of the files, few libraries, and less than 160 kB', async () => {
  const root = fileURLToPath(new URL('../..', import.meta.url))
  const { lazyParts } = await import(`${root}scripts/lazyParts.mjs`)
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['src/programs/tandem.ts'],
    bundle: true,
    platform: 'node',
    write: false,
    metafile: true,
    plugins: [lazyParts(root, 'more.cjs').plugin, onlyIfCalled],
  })
  const { inputs, imports, bytes } = Object.values(metafile.outputs)[0]!
  const paths = Object.keys(inputs)
  expect(paths).toContain('src/cli/status/renderStatus.ts')
  expect(paths.filter(path => /^src\/(agents|daemon|files|forecast|remote|tools)\//.test(path))).toEqual([])
  expect(new Set(paths.flatMap(path => /(?<=node_modules\/)[^/]+/.exec(path) ?? []))).toEqual(new Set(['valibot']))
  expect(imports.filter(({ path }) => /child_process|crypto|http|fs\/promises/.test(path))).toEqual([])
  expect(bytes).toBeLessThan(160_000)
})
