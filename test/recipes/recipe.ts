/** A recipe of etc-examples/, with the values of the virtual machines in the places that its README names. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { guests, type Machine } from '../lab/lab.ts'
import { suite } from './debian.ts'

export interface Step {
  /** The words before the commands. */
  readonly text: string
  readonly on: readonly Machine[]
  readonly commands: readonly string[]
}

export interface Recipe {
  readonly files: ReadonlyMap<string, string>
  /** Those of all `apt-get install` commands. */
  readonly packages: readonly string[]
  /** The numbered steps, without `apt-get install`. */
  readonly steps: readonly Step[]
}

const adapted = (text: string): string =>
  text
    .replace(/\b(?:db|lb|nfs)([12])\b/g, 'n$1')
    .replaceAll('10.0.0.', '10.77.0.')
    .replaceAll('10.1.0.', '10.77.1.')
    .replaceAll('YOUR SECRET', 'ed3a90c1')
    .replaceAll('/dev/vg0/shared', '/dev/ubdb')
    .replaceAll('fence-agents-redfish', suite === 'bookworm' ? 'fence-agents' : '$&')

const places: Readonly<Record<string, readonly Machine[]>> = {
  'On both': guests,
  'On the first server': ['n1'],
  'On each client': ['client'],
}

const install = 'apt-get install '

function readStep(step: string): Step {
  const text = step.split('\n\n')[0]!.replace(/\s+/g, ' ')
  const on = places[text.split(':')[0]!]
  const commands = [...step.matchAll(/^ {8}(.+)$/gm)].map(([, command]) => command!)
  if (on === undefined || commands.length === 0)
    throw new Error(`"${text}": a step needs commands, and begins with one of: ${Object.keys(places).join(', ')}`)
  return { text, on, commands }
}

export function readRecipe(name: string): Recipe {
  const folder = join(import.meta.dirname, '../../etc-examples', name)
  const files = new Map(readdirSync(folder).map(file => [file, adapted(readFileSync(join(folder, file), 'utf8'))]))
  const [, ...numbered] = files.get('README.md')!.split(/^\d+\. /m)
  const steps = numbered.map(readStep)
  const installs = steps.flatMap(({ commands }) => commands.filter(command => command.startsWith(install)))
  return {
    files,
    packages: installs.flatMap(command => command.slice(install.length).split(' ')),
    steps: steps.map(step => ({ ...step, commands: step.commands.filter(command => !installs.includes(command)) })),
  }
}
