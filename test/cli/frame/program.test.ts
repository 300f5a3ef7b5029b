/** An option that is given twice must not lose its first value. */
import type { Command } from 'commander'
import { expect, test } from 'vitest'
import { commands } from '../../../src/programs/commands.ts'
import { newTerminal, type } from '../fake.ts'

const withChildren = (command: Command): Command[] => [command, ...command.commands.flatMap(withChildren)]
const allCommands = () => withChildren(commands(newTerminal().terminal, () => {}))

const values = ['1', '30m', 'alpha-beta', '127.0.0.1:8080', 'json']

/** The value of the option, or the message that refuses it. */
function given(at: number, flag: string, ...words: string[]) {
  const said: string[] = []
  const command = allCommands()[at]!.exitOverride()
  command.configureOutput({ writeErr: text => said.push(text) })
  try {
    command.parseOptions(words.map(word => `${flag}=${word}`))
    return { value: command.getOptionValue(command.options.find(({ long }) => long === flag)!.attributeName()) }
  } catch {
    return { refusal: said.join('') }
  }
}

test('each option of each command keeps both values, or refuses the second', () => {
  const outcomes = allCommands().flatMap((command, at) =>
    command.options
      .filter(({ required, optional }) => required || optional)
      .map(({ long, argChoices }) => {
        const word = (argChoices ?? values).find(one => given(at, long!, one).refusal === undefined)!
        const [once, twice] = [given(at, long!, word), given(at, long!, word, word)]
        if (twice.refusal?.includes(`${long} is given twice`)) return 'refused'
        return twice.value?.length > once.value?.length ? 'kept' : `${command.name()} ${long}`
      }),
  )
  expect([...new Set(outcomes)].sort()).toEqual(['kept', 'refused'])
})

// With --help, a command that misses the mistake does nothing.
test.each([
  ['--name', 'tandem setup beta --disk /dev/vdb --name a --name b --help'],
  ['--to', 'tandem move web --to alpha --to=beta --help'],
  ['--run-dir', 'tandem --run-dir /nowhere status --run-dir /elsewhere'],
  ['--run-dir', 'tandem --run-dir /nowhere --run-dir=/elsewhere takeover'],
  ['--run-dir', 'hb_takeover --run-dir /nowhere --run-dir /elsewhere'],
  ['--on', 'tandem --on !first status --on=!second'],
])('%s is refused as wrong usage: %s', async (option, line) =>
  expect(await type(line.split(' '))).toMatchObject({
    code: 2,
    err: expect.stringContaining(`${option} is given twice`),
  }),
)
