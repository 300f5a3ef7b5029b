/** The services of the new group: whether each machine has them, and whether it starts them at boot. */
import { builtin, builtins } from '../../agents/builtins.ts'
import { caught, Failure, failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { ownNameOf, packageOfService } from '../../common/packages.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import { closestWord } from '../../config/problem.ts'
import { failureOf, type Remote } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { shell } from './shell.ts'
import { patient, printedLines, type Step, script, undoneBy } from './steps.ts'

/** What a machine has that haresources can name. */
export interface Installed {
  /** The systemd services without `.service`, each with its state, such as `enabled`. */
  readonly units: ReadonlyMap<string, string>
  readonly scripts: readonly string[]
  /** The unit for each name that `systemctl enable` has added. */
  readonly aliases?: ReadonlyMap<string, string>
}

/** On a busy host the list can take minutes. */
export async function findInstalled({ remote, name }: Machine): Promise<Installed> {
  // A busy systemd may not answer in time. The second way reads the folders itself, but lacks generated units.
  const listing = `list() { systemctl "$@" list-unit-files --type=service --no-legend; }
list || [ ! -d /run/systemd/system ] || list --root=/; ls ${usualFolders.configDir}/resource.d
find /etc/systemd/system -maxdepth 1 -type l -name '*.service' -printf 'alias %f %l\\n' 2>/dev/null; :`
  const result = await remote.run(['sh', '-c', listing], patient)
  if (result.code !== 0) throw failure`cannot list the services of ${name}: ${failureOf(result)}`
  const { stdout } = result
  const units = [...stdout.matchAll(/^(\S+)\.service +(\S+)/gm)]
  const links = [...stdout.matchAll(/^alias (\S+)\.service \S*\/(\S+)\.service$/gm)]
  return {
    aliases: new Map(links.flatMap(([, alias = '', unit = '']) => (alias === unit ? [] : [[alias, unit]]))),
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
export function unitOfWord(word: string, { units, scripts }: Installed, { installer }: Machine): string | undefined {
  const [agent = '', ...args] = word.split('::')
  if (scripts.includes(agent)) return undefined
  const ours = builtin(agent)
  if (ours) return ours.service?.unitOf(agent, args, installer, unit => units.has(unit))
  const unit = args.length === 0 ? agent : agent === 'systemd' ? args[0] : undefined
  return unit?.replace(/\.service$/, '')
}

/** Without these, nobody would reach the waiting node. */
const ofEachHost = /^(sshd?|tandem(d|-beat|-lease)|dbus|networking|NetworkManager|systemd-(networkd|journald|udevd))$/

/** Reads the names of services, or `none`. Throws if this host lacks one and its package is unknown. */
export function readServices(text: string, pair: Pair, installed: readonly Installed[]): Services {
  const words = text.split(/[\s,]+/).filter(word => word !== '' && word !== 'none')
  const units = words.flatMap(word => unitOfWord(word, installed[0]!, pair[0]) ?? [])
  const own = units.find(unit => ofEachHost.test(unit))
  if (own !== undefined) throw failure`each node needs its own ${own} all the time, so that is no service of a group`
  const { aliases = new Map<string, string>() } = installed[0]!
  const alias = units.find(unit => aliases.has(unit))
  if (alias !== undefined)
    throw failure`${alias} is a second name, which ends when Tandem takes the service over; write ${aliases.get(alias)}`
  const lacking = installed.map(has => units.filter(unit => !has.units.has(unit.replace(/@.*/, '@'))))
  const packages = lacking.map((some, at) => some.flatMap(unit => packageOfService(pair[at]!.installer, unit) ?? []))
  // The other machine gets any unit of this host, by the survey.
  const unknown = lacking[0]!.find(unit => packageOfService(pair[0].installer, unit) === undefined)
  if (unknown === undefined) return { words, units, packages }
  const where = listed(pair.filter((_, at) => lacking[at]!.includes(unknown)).map(({ name }) => name))
  const isNowhere = lacking.every(some => some.includes(unknown))
  const { installer } = pair[0]
  const known = [...usualServices.filter(unit => !ownNameOf(installer, unit)), ...installed[0]!.units.keys()]
  const meant = isNowhere ? (ownNameOf(installer, unknown) ?? closestWord(unknown, known)) : undefined
  throw failure`there is no service "${unknown}" on ${where}; ${meant ? `did you mean ${aliases.get(meant) ?? meant}?` : 'install it there first, or correct its name'}`
}

/** The drop-ins of guard-units.sh, as a pattern of the shell. */
export const guardFiles = '/etc/systemd/system.control/*.d/tandem-setup.conf'

export const endGuard = (remote: Remote): Promise<void> => script(remote, shell('end-guard'), [], patient)

/** The active services that stop with these units. */
export async function dependentsOf(remote: Remote, units: readonly string[]): Promise<string[]> {
  const found = await printedLines(remote, shell('active-neighbours'), units, patient)
  return found.filter(unit => unit.endsWith('.service'))
}

/** A unit that does not start must not keep the others from it. The service runs, so none starts a second copy. */
export const startAgain = (remote: Remote, units: readonly string[]): Promise<unknown> =>
  caught(script(remote, 'for unit; do systemctl -q start --no-block -- "$unit" || :; done', units))

/** Such as postgresql@17-main, which a boot would start although postgresql is disabled. */
const enabledInstances = `for unit; do for part in $(systemctl show --value -p ConsistsOf -- "$unit" 2>/dev/null); do
  case $part in "$unit"@*.service) [ "$(systemctl is-enabled -- "$part")" != enabled ] || echo "\${part%.service}" ;; esac
done; done`

/**
 * Returns the step that stops the units and disables them. The undo enables and starts those again that are so
 * now. With `mount`, systemd starts them only while a disk is mounted there, until `endGuard`.
 */
export async function handOverStep({ remote, name }: Machine, units: readonly string[], mount?: string): Promise<Step> {
  const instances = await printedLines(remote, enabledInstances, units, patient)
  const shown = await remote.run(['systemctl', 'show', '-p', 'UnitFileState,ActiveState', '--', ...units])
  if (shown.code !== 0) throw new Failure(failureOf(shown))
  const others = await printedLines(remote, shell('active-neighbours'), units, patient)
  const before = shown.stdout.split('\n\n')
  const thatAre = (state: string): string[] => units.filter((_, at) => before[at]?.split('\n').includes(state))
  const systemctl = (verb: string, some: readonly string[], end = ''): string[] =>
    some.length === 0 ? [] : [`systemctl -q ${verb} -- ${some.map(shellWord).join(' ')}${end}`]
  const isSocket = (unit: string): boolean => unit.endsWith('.socket')
  const undo = [
    // Refused starts count towards the start limit.
    ...(mount === undefined ? [] : [shell('end-guard'), ...systemctl('reset-failed', [...units, ...others], ' || :')]),
    ...systemctl('enable', [...thatAre('UnitFileState=enabled'), ...instances]),
    // A socket does not start once its service runs. No other unit may keep the undo from going on.
    ...systemctl('start', others.filter(isSocket), ' || :'),
    ...systemctl('start', thatAre('ActiveState=active')),
    ...systemctl('start', others, ' || :'),
  ]
  const them = units.length > 1 ? 'them' : 'it'
  return {
    node: name,
    says: `stop ${listed(units)}, and disable ${listed([them, ...instances])} at boot; from now on Tandem starts ${them}`,
    async run() {
      if (mount !== undefined) await script(remote, shell('guard-units'), [mount, ...units], patient)
      await script(remote, shell('stop-units'), [...units, ...instances], patient)
    },
    ...undoneBy(remote, undo.join('\n')),
  }
}
