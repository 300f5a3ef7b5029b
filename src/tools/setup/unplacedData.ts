/** Finds the services that keep data. Unless an option says where those go, the other node would take over without them. */
import { bringsFolder } from '../../agents/localData.ts'
import { type DataService, dataServiceNamed, dataServiceRunning } from '../../common/serviceFiles.ts'
import type { Machine } from './machine.ts'
import { isService, type Services } from './services.ts'
import { printedLines, type WhyNot } from './steps.ts'

/** `name` is the unit, or else the script or agent. */
export interface Keeper {
  readonly name: string
  readonly service: DataService
}

/** A unit may be an alias, or run a known program under a name of its own. */
async function ofUnit({ remote }: Machine, unit: string): Promise<DataService | undefined> {
  const show = 'systemctl show -p Id,ExecStart -- "$1" 2>/dev/null || :'
  const shown = (await printedLines(remote, show, [unit])).join('\n')
  const programs = [...shown.matchAll(/\bpath=\S*\/(\S+)/g)].map(([, program]) => dataServiceRunning(program!))
  return dataServiceNamed(/^Id=(.*)/m.exec(shown)?.[1] ?? '') ?? programs.find(Boolean)
}

export async function findKeepers(here: Machine, { words, units }: Services): Promise<Keeper[]> {
  const agents = words.filter(isService).map(word => /^(?:ocf::[^:]*:)?([^:]*)/.exec(word)![1]!)
  const found: Keeper[] = []
  for (const name of new Set([...units, ...agents])) {
    const service = dataServiceNamed(name) ?? (units.includes(name) ? await ofUnit(here, name) : undefined)
    // An agent such as `nagios` has been found by its unit.
    const isNew = units.includes(name) || !found.some(one => one.service === service)
    if (service && isNew) found.push({ name, service })
  }
  return found
}

/** Such as `Filesystem::DEVICE::FOLDER`, with which the administrator has said where the data are. */
export const namesFolder = ({ words }: Services, keepers: readonly Keeper[]): boolean =>
  words.some(name => {
    const [agent = '', ...args] = name.split('::')
    if (agent === 'keep') return !keepers.some(({ service }) => service.isDatabase)
    return bringsFolder({ name, agent, args, address: false })
  })

/** For a pair without a disk. */
export function whyUnplaced([keeper]: readonly Keeper[], other: string, hasDatabase: boolean): WhyNot {
  if (keeper === undefined) return undefined
  const options = [
    '--disk DEVICE  move them to a disk that DRBD replicates; --mount FOLDER names their folder',
    ...(keeper.service.getsReplica && !hasDatabase
      ? [`--database     give the database a replica; then leave out --service ${keeper.name}`]
      : []),
    ...(hasDatabase
      ? []
      : [`--data none    ${other} needs no copy: they lie on shared storage, replicate by themselves, or may be lost`]),
  ]
  return `${keeper.name} keeps data, and ${other} would take over without them\nAdd an option that says where they go:\n${options.map(line => `  ${line}`).join('\n')}`
}
