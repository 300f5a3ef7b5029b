/** Finds the agent of Pacemaker, with its parameters, that does the work of a resource in haresources. */
import { basename } from 'node:path'
import { scriptTimeouts, type Timeouts } from '../../agents/base/agent.ts'
import type { OcfPart, PacemakerContext, PacemakerForm } from '../../agents/base/pacemaker.ts'
import { isProblem, type ResourceProblem } from '../../agents/base/results.ts'
import { ocfPath, parseOcf, translate } from '../../agents/ocf/ocf.ts'
import { builtinFor, earlyContext, resolve } from '../../agents/resolve.ts'
import { unitTimeouts } from '../../agents/systemd/limits.ts'
import { runsSystemd, unitExists } from '../../agents/systemd/lookup.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Resource } from '../../common/types.ts'
import { isPasswordName } from '../../common/untrustedText.ts'
import { pairs, placeholder } from './shell.ts'

export interface Primitive {
  /** A proposal for the identifier. */
  readonly name: string
  /** Such as `ocf:heartbeat:IPaddr2`. */
  readonly agent: string
  /** Each is `name=value`. */
  readonly parameters: readonly string[]
  /** The agent runs on all nodes of the group, and the group needs the one that is promoted. */
  readonly isPromotable?: true
  /** The agent is not installed on this host, so pcs cannot check it and needs `--force`. */
  readonly isMissing?: boolean
}

export interface Translation {
  /** Empty: Pacemaker has no such agent. */
  readonly primitives: readonly Primitive[]
  readonly note?: string | undefined
  /** The time limits of Tandem for this agent, unless agents.ini has others. */
  readonly timeouts: Timeouts
}

export interface Surroundings extends PacemakerContext {
  readonly configDir: string
}

type Found = Omit<Translation, 'timeouts'> | ResourceProblem

function unit(name: string, files: Surroundings['files']): Primitive {
  // pcs asks the running systemd about a unit.
  const isMissing = !runsSystemd(files) || ![name, `${name}.service`].some(one => unitExists(one, files.exists))
  const short = name.replace(/\.service$/, '')
  return { name: short, agent: `systemd:${short}`, parameters: [], isMissing }
}

function ocf({ name, provider, type, parameters, isPromotable }: OcfPart): Primitive {
  const shown = Object.entries(parameters).map(([key, value]) => [
    key,
    value !== undefined && isPasswordName(key) ? placeholder : value,
  ])
  const agent = `ocf:${provider}:${type}`
  return { name, agent, parameters: pairs(Object.fromEntries(shown)), ...(isPromotable && { isPromotable }) }
}

function checkedOcf(part: OcfPart, files: Surroundings['files']): Primitive {
  return { ...ocf(part), isMissing: !files.isExecutable(ocfPath(part)) }
}

function ofBuiltin(form: PacemakerForm | ResourceProblem, files: Surroundings['files']): Found {
  if (isProblem(form)) return form
  const primitives = form.parts.map(part => {
    if ('unit' in part) return unit(part.unit, files)
    // The agents of the provider heartbeat are installed with Pacemaker.
    return part.provider === 'heartbeat' ? ocf(part) : checkedOcf(part, files)
  })
  return { primitives, note: form.note }
}

export function translateResource(resource: Resource, around: Surroundings): Translation {
  const { agent, args } = resource
  const { configDir, files, group } = around
  const ours = builtinFor(resource)
  const mayBeScript = ours === undefined || ours.meta.yieldsToScript
  const bound = mayBeScript ? resolve(resource, earlyContext(resource, group.homes[0]!, configDir), files) : undefined
  const here = bound === undefined || isProblem(bound) ? undefined : bound
  const result = (found: Found, timeouts: Timeouts): Translation =>
    isProblem(found)
      ? { primitives: [], note: `${resource.name} is left out: ${found.problem}.`, timeouts }
      : { ...found, timeouts }

  if (here?.kind === 'resource.d' || here?.kind === 'lsb') return result(script(here.from!, args), scriptTimeouts)
  if (ours !== undefined) return result(ofBuiltin(ours.inPacemaker(resource, around), files), ours.meta.timeouts)
  const wanted = agent === 'ocf' ? parseOcf(args) : translate(agent, args)
  if (wanted !== undefined)
    return result(
      isProblem(wanted) ? wanted : { primitives: [checkedOcf({ ...wanted, name: wanted.type }, files)] },
      scriptTimeouts,
    )
  if (agent === 'systemd' || here?.kind === 'systemd')
    return result({ primitives: [unit(agent === 'systemd' ? (args[0] ?? '') : agent, files)] }, unitTimeouts)
  const note = `${agent} is not installed on this host. The class "service" takes a systemd unit or an init script of this name${args.length > 0 ? `, but cannot pass the arguments ${args.join(' ')}` : ''}.`
  return {
    primitives: [{ name: agent, agent: `service:${agent}`, parameters: [], isMissing: true }],
    note,
    timeouts: unitTimeouts,
  }
}

/** Pacemaker runs scripts only from /etc/init.d, and passes no arguments but the action. */
function script(path: string, args: readonly string[]): Found {
  const name = [basename(path), ...args].join('-').replace(/[^\w.-]+/g, '_')
  const isMissing = path !== `/etc/init.d/${name}`
  const note = `On each node, write a script /etc/init.d/${name} with the line "exec ${[path, ...args].map(shellWord).join(' ')} $1". Its "status" must exit with 0 if it runs, and with 3 if it is stopped.`
  return { primitives: [{ name, agent: `lsb:${name}`, parameters: [], isMissing }], note: isMissing ? note : undefined }
}
