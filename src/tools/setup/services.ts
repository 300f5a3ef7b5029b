/** The services of the new group: whether each machine has them, and whether it starts them at boot. */
import { builtin, builtins } from '../../agents/builtins.ts'
import { usualFolders } from '../../common/folders.ts'
import { ownNameOf, packageOfService } from '../../common/packages.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import { closestWord } from '../../config/problem.ts'
import { failureOf } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { patient, type Step, script, undoneBy } from './steps.ts'

/** What a machine has that haresources can name. */
export interface Installed {
  /** The systemd services without `.service`, each with its state, such as `enabled`. */
  readonly units: ReadonlyMap<string, string>
  readonly scripts: readonly string[]
}

/** Returns the problem if the list does not come. On a busy host it can take minutes. */
export async function findInstalled({ remote, name }: Machine): Promise<Installed | string> {
  // A busy systemd may not answer in time. The second way reads the folders itself, but lacks generated units.
  const listing = `list() { systemctl "$@" list-unit-files --type=service --no-legend; }
list || [ ! -d /run/systemd/system ] || list --root=/; ls ${usualFolders.configDir}/resource.d; :`
  const result = await remote.run(['sh', '-c', listing], patient)
  if (result.code !== 0) return `cannot list the services of ${name}: ${failureOf(result)}`
  const { stdout } = result
  const units = [...stdout.matchAll(/^(\S+)\.service +(\S+)/gm)]
  return {
    units: new Map(units.map(([, name = '', state = '']) => [name, state])),
    scripts: stdout.match(/^\S+$/gm) ?? [],
  }
}

/** The usual units that a built-in agent runs, each with its word in haresources. */
const ofAgents = new Map(builtins.flatMap(({ service }) => Object.entries(service?.usual ?? {})))

/** Services that a pair is often built for, in the order of their start. Databases are missing: their data need more than this. */
const usualServices = ['named', 'squid', 'haproxy', 'nginx', 'apache2', 'httpd', ...ofAgents.keys(), 'icinga2']

/** The default answer: the usual services that this host starts at boot. */
export const suggestServices = ({ units }: Installed): string =>
  usualServices
    .filter(unit => units.get(unit) === 'enabled')
    .map(unit => ofAgents.get(unit) ?? unit)
    .join(' ') || 'none'

export interface Services {
  /** As haresources has them. */
  readonly words: readonly string[]
  readonly units: readonly string[]
  /** The packages that each machine of the pair lacks. */
  readonly packages: readonly (readonly string[])[]
}

/** Whether a word of haresources is more than an address or a check. */
export const isService = (word: string): boolean => !/^(healthy|notify|IPaddr2?|IPv6addr)::/.test(word)

/** The unit that a word of haresources starts; undefined for other resources, which `tandem check` judges. */
function unitOf(word: string, { units, scripts }: Installed, { installer }: Machine): string | undefined {
  const [agent = '', ...args] = word.split('::')
  if (scripts.includes(agent)) return undefined
  const ours = builtin(agent)
  if (ours) return ours.service?.unitOf(agent, args, installer, unit => units.has(unit))
  const unit = args.length === 0 ? agent : agent === 'systemd' ? args[0] : undefined
  return unit?.replace(/\.service$/, '')
}

/** Reads the names of services, or `none`. Returns the problem if a machine lacks one and its package is unknown. */
export function readServices(text: string, pair: Pair, installed: readonly Installed[]): Services | string {
  const words = text.split(/[\s,]+/).filter(word => word !== '' && word !== 'none')
  const units = words.flatMap(word => unitOf(word, installed[0]!, pair[0]) ?? [])
  const lacking = installed.map(has => units.filter(unit => !has.units.has(unit.replace(/@.*/, '@'))))
  const packages = lacking.map((some, at) => some.map(unit => packageOfService(pair[at]!.installer, unit)))
  const unknown = lacking.flat()[packages.flat().indexOf(undefined)]
  if (unknown === undefined) return { words, units, packages: packages as string[][] }
  const where = listed(pair.filter((_, at) => lacking[at]!.includes(unknown)).map(({ name }) => name))
  const isNowhere = lacking.every(some => some.includes(unknown))
  const { installer } = pair[0]
  const known = [...usualServices.filter(unit => !ownNameOf(installer, unit)), ...installed[0]!.units.keys()]
  const meant = isNowhere ? (ownNameOf(installer, unknown) ?? closestWord(unknown, known)) : undefined
  return `there is no service "${unknown}" on ${where}; ${meant ? `did you mean ${meant}?` : 'install it there first, or correct its name'}`
}

/** systemctl does not wait for the parts of a unit, such as the clusters of PostgreSQL, unless they are named too. */
const stopWithParts = `parts=$(systemctl show --value -p ConsistsOf -- "$@" 2>/dev/null) || :
systemctl -q disable --now -- "$@"; [ -z "$(echo $parts)" ] || systemctl -q stop -- $parts; sync`

/**
 * Returns the step that stops the units and disables them, or the problem. The undo enables and starts those again that are so
 * now.
 */
export async function handOverStep({ remote, name }: Machine, units: readonly string[]): Promise<Step | string> {
  const shown = await remote.run(['systemctl', 'show', '-p', 'UnitFileState,ActiveState', '--', ...units])
  if (shown.code !== 0) return failureOf(shown)
  const before = shown.stdout.split('\n\n')
  const restore = (verb: string, state: string): string[] => {
    const some = units.filter((_, at) => before[at]?.split('\n').includes(state))
    return some.length === 0 ? [] : [`systemctl -q ${verb} -- ${some.map(shellWord).join(' ')}`]
  }
  const them = units.length > 1 ? 'them' : 'it'
  return {
    node: name,
    says: `stop ${listed(units)}, and disable ${them} at boot; from now on Tandem starts ${them}`,
    run: () => script(remote, stopWithParts, units, patient),
    ...undoneBy(
      remote,
      [...restore('enable', 'UnitFileState=enabled'), ...restore('start', 'ActiveState=active')].join('\n'),
    ),
  }
}
