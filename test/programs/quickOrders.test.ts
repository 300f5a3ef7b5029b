/** Orders load little, and do what they do in the whole tree of commands. */
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { expect, test } from 'vitest'
import { commandTree } from '../../src/cli/frame/program.ts'
import { tandem } from '../../src/programs/commands.ts'
import { isOrder, orderNames } from '../../src/programs/orderNames.ts'
import { orders } from '../../src/programs/orders.ts'
import { readPlainMove } from '../../src/programs/plainCalls.ts'
import { run } from '../../src/programs/run.ts'
import { newTerminal, says, withDaemon } from '../cli/fake.ts'

test('the names are those of the commands in the small bundle', () => {
  const { commands } = commandTree(orders, newTerminal().terminal, () => {})
  expect(commands.map(command => command.name()).sort()).toEqual(orderNames.toSorted())
})

test.each<[string, boolean]>([
  ...orderNames.flatMap(name => ['--help', '--nothing'].map((word): [string, boolean] => [`${name} ${word}`, true])),
  ['--run-dir DIR move web --to beta', true],
  ['--no-color --run-dir=DIR takeover --timeout 3', true],
  ['standby --run-dir DIR', true],
  ['--run-dir DIR move web', true],
  ['--run-dir DIR stop', true],
  ['--run-dir DIR takeover --version', true],
  ['--run-dir DIR maintenance of', true],
  ['--on ! clear', true],
  ['--help move', false],
  ['help move', false],
  ['mvoe', false],
  ['--run-dir move', false],
])('tandem %s gives the same on both ways; short: %s', (line, isShort) =>
  withDaemon(says({ done: true, code: 0, text: 'done' }), async ({ runDir }) => {
    const words = line.replaceAll('DIR', runDir).split(' ')
    const shownBy = async (program: typeof tandem) => {
      const printed: string[] = []
      const out = (text: string): number => printed.push(text)
      const code = await program(words, { ...newTerminal().terminal, out, err: text => out(`error: ${text}`) })
      return { code, printed }
    }
    expect(isOrder(words)).toBe(isShort)
    expect(await shownBy((args, terminal) => run('tandem', args, terminal))).toEqual(await shownBy(tandem))
  }),
)

test.each([
  ['move web --to Beta', true],
  ['takeover', true],
  ['takeover foreign --no-color', true],
  ['standby', true],
  ['standby all', true],
  ['standby local', false],
  ['takeover web', false],
  ['takeover all local', false],
  ['takeover --dry-run', false],
  ['move web --to beta --dry-run', false],
  ['move --dry-run --to beta', false],
  ['move web --to --quiet', false],
  ['move web --to', false],
])('tandem %s sends the request that commander would; without it: %s', (line, isPlain) =>
  withDaemon(says({ done: true, code: 0, text: 'done' }), async ({ runDir, asked }) => {
    const words = ['--run-dir', runDir, ...line.split(' ')]
    const sentBy = async (program: typeof tandem) => [await program(words, newTerminal().terminal), ...asked.splice(0)]
    const sent = await sentBy((args, terminal) => run('tandem', args, terminal))
    expect(readPlainMove(words) !== undefined).toBe(isPlain)
    expect(sent).toEqual(await sentBy(tandem))
    if (isPlain) expect(sent).toMatchObject([0, { verb: 'order' }])
  }),
)

test('the bundle of the orders has no agents, no reader of the files, and less than 300 kB', async () => {
  const root = fileURLToPath(new URL('../..', import.meta.url))
  const { lazyParts } = await import(`${root}scripts/lazyParts.mjs`)
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: ['src/programs/orders.ts'],
    bundle: true,
    platform: 'node',
    write: false,
    metafile: true,
    plugins: [lazyParts(root, 'more.cjs').plugin],
  })
  const { inputs, imports, bytes } = Object.values(metafile.outputs)[0]!
  expect(Object.keys(inputs).filter(path => /^src\/(agents|daemon|files|forecast|tools)\/|execa/.test(path))).toEqual(
    [],
  )
  expect(imports.filter(({ path }) => /crypto|http|fs\/promises/.test(path))).toEqual([])
  expect(bytes).toBeLessThan(300_000)
})
