/** The services of the new group: whether each machine has them, and whether it starts them at boot. */
import { builtin, builtins } from '../../agents/builtins.ts'
import { usualFolders } from '../../common/folders.ts'
import { ownNameOf, packageOfService } from '../../common/packages.ts'
import { listed } from '../../common/words.ts'
import { closestWord } from '../../config/problem.ts'
import { failureOf } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { type Step, script } from './steps.ts'

/** What a machine has that haresources can name. */
export interface Installed {
  /** The systemd services without `.service`, each with its state, such as `enabled`. */
  readonly units: ReadonlyMap<string, string>
  readonly scripts: readonly string[]
}

export async function findInstalled({ remote }: Machine): Promise<Installed> {
  const listing = `systemctl list-unit-files --type=service --no-legend; ls ${usualFolders.configDir}/resource.d`
  const { stdout } = await remote.run(['sh', '-c', listing])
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

/** Stops the units and disables them. The undo enables and starts those again that were so before. */
export function handOverStep({ remote, name }: Machine, units: readonly string[]): Step {
  const systemctl = (verb: string, some: readonly string[]) =>
    some.length === 0 ? undefined : script(remote, `systemctl -q ${verb} -- "$@"`, some, { timeoutMs: 300_000 })
  let before: string[] = []
  const were = (state: string): string[] => units.filter((_, at) => before[at]?.split('\n').includes(state))
  return {
    node: name,
    says: `stop ${listed(units)}, and disable ${units.length > 1 ? 'them' : 'it'} at boot; from now on Tandem starts ${units.length > 1 ? 'them' : 'it'}`,
    async run() {
      const shown = await remote.run(['systemctl', 'show', '-p', 'UnitFileState,ActiveState', '--', ...units])
      if (shown.code !== 0) return failureOf(shown)
      before = shown.stdout.split('\n\n')
      return systemctl('disable --now', units)
    },
    undo: async () =>
      (await systemctl('enable', were('UnitFileState=enabled'))) ??
      (await systemctl('start', were('ActiveState=active'))),
  }
}
