/**
 * What ends with the resources that stop before a file system does. For units, systemd knows that. What a script or a stop command
 * undoes, such as a container or a loop device, can only be guessed from its text; in doubt it counts as undone.
 */
import type { Resource } from '../../common/types.ts'
import type { Kind } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import type { PerlRequest } from '../base/perl.ts'
import { containerOf, type FoundProcess, unitOf } from './processes.ts'

export interface Service {
  readonly resource: Resource
  readonly kind: Kind
  /** The systemd units that its stop stops. */
  readonly units?: readonly string[]
  /** The script that its stop runs. */
  readonly script?: string | undefined
}

export interface StoppedFirst {
  ends(process: FoundProcess): boolean
  /** Whether the resources, their units or their scripts name this program or path. */
  mention(what: RegExp | string): boolean
}

/** The units that systemd, or Tandem, stops with a unit. */
const followers = ['ConsistsOf', 'BoundBy', 'RequiredBy', 'PropagatesStopTo', 'Triggers']
const properties = [
  'Id',
  ...followers,
  'TriggeredBy',
  'ExecStart',
  'ExecStop',
  'ExecStopPost',
  'RootImage',
  'What',
  'Where',
]

export async function stoppedFirst(
  host: Host,
  request: PerlRequest,
  services: readonly Service[],
): Promise<StoppedFirst> {
  const run = async (file: string, args: readonly string[]): Promise<string> =>
    (await host.run({ ...request, file, args, timeoutMs: request.withinMs ?? 5_000 })).output
  const units = new Set(services.flatMap(service => service.units ?? []))
  let shown = ''
  for (let fresh = [...units]; fresh.length > 0;) {
    const output = await run('systemctl', ['show', '-p', properties.join(','), '--', ...fresh])
    shown += `${output}\n`
    fresh = [...new Set(valuesOf(output, ['Id', ...followers]))].filter(unit => !units.has(unit))
    for (const unit of fresh) units.add(unit)
  }
  const files = [
    // The agents of ClusterLabs mention everything; their names and parameters say more.
    ...services.flatMap(({ script, kind }) => (kind === 'ocf' ? [] : (script ?? []))),
    ...valuesOf(shown, ['ExecStop', 'ExecStopPost']).flatMap(word => /^(?:path=)?(\/[^/]+\/.+)$/.exec(word)?.[1] ?? []),
  ]
  const scripts = files.length === 0 ? '' : await run('grep', ['-Ihsv', '-D', 'skip', '^[[:space:]]*#', '--', ...files])
  const text = [...services.map(({ resource }) => resource.name), ...units, shown, scripts].join('\n')
  const mention = (what: RegExp | string): boolean => (typeof what === 'string' ? text.includes(what) : what.test(text))

  const calls = `${shown}${scripts}`
    .split('\n')
    .filter(line => /\b(systemctl|service|invoke-rc\.d) /.test(line) && !/^(?!Exec)\w+=/.test(line))
  const named = new Set([
    ...calls.flatMap(line => line.split(/[^\w@.-]+/)),
    ...(calls.length > 0 ? services.flatMap(({ resource }) => resource.args) : []),
  ])
  const hasUnit = (unit: string): boolean =>
    units.has(unit) ||
    units.has(unit.replace(/@.*\.service$/, '.socket')) || // a connection of a socket with Accept=yes
    named.has(unit) ||
    named.has(unit.replace(/(@.*)?\.service$/, '')) ||
    named.has(unit.replace(/\.service$/, ''))

  return {
    mention,
    ends(one) {
      if (one.origin === 'manager') return true // a check, for example
      if (one.origin === 'script' && services.some(({ script }) => script !== undefined)) return true
      if (one.pid === 1) return mention(/\.socket\b/) // systemd holds the sockets of units
      const [unit, container] = [unitOf(one.cgroup), containerOf(one)]
      const slices = one.cgroup.split('/').filter(part => part.endsWith('.slice'))
      if ((unit !== undefined && hasUnit(unit)) || slices.some(slice => units.has(slice))) return true
      return container !== undefined && mention(container.tools)
    },
  }
}

/** The words of these properties in the output of `systemctl show`. It quotes a name that has a backslash. */
const valuesOf = (output: string, names: readonly string[]): readonly string[] =>
  output
    .split('\n')
    .flatMap(line => (names.includes(line.split('=')[0]!) ? line.slice(line.indexOf('=') + 1).split(' ') : []))
    .filter(word => word !== '')
    .map(word => (word.startsWith('"') ? word.slice(1, -1).replaceAll('\\\\', '\\') : word))
