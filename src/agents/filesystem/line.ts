/** What the resources before a file system in its line of haresources mean for it. They have started when it starts. */
import { type Resource, typeOf } from '../../common/types.ts'
import type { BindContext } from '../base/agent.ts'
import { isProblem } from '../base/results.ts'
import { comesWithDrbd, isDrbd } from '../drbd/devices.ts'
import { isBelow } from './mountinfo.ts'
import { type MountSpec, nameOf, parseMountSpec } from './mountSpec.ts'

/** Undefined for a resource that is used outside a line, as in `tandem agent test`. */
export function resourcesBefore({ line, resource }: BindContext): readonly Resource[] | undefined {
  const at = line?.findIndex(({ name }) => name === resource) ?? -1
  return at < 0 ? undefined : line!.slice(0, at).filter(({ address }) => !address)
}

/** What a resource mounts, with Tandem's agent or with that of ClusterLabs; undefined: it is no file system. */
export function mountOf(resource: Resource): MountSpec | undefined {
  if (typeOf(resource) !== 'Filesystem') return undefined
  const { agent, args } = resource
  const value = (key: string): string => args.find(arg => arg.startsWith(`${key}=`))?.slice(key.length + 1) ?? ''
  const spec = parseMountSpec(agent === 'ocf' ? ['device', 'directory', 'fstype', 'options'].map(value) : args)
  return isProblem(spec) ? undefined : spec
}

/** True if the path lies on a file system that one of the resources mounts, so that it cannot be judged before that. */
export const appearsWith = (resources: readonly Resource[], path: string): boolean =>
  resources.flatMap(resource => mountOf(resource) ?? []).some(({ directory }) => isWithin(path, directory))

export const isWithin = (path: string, directory: string): boolean => path === directory || isBelow(path, directory)

/** The resources that might make the device appear. Any script, unit or OCF agent might. */
export const providersOf = ({ source }: MountSpec, resources: readonly Resource[]): readonly Resource[] =>
  resources.filter(resource =>
    isDrbd(typeOf(resource)) ? comesWithDrbd(nameOf(source)) : !['Filesystem', 'keep'].includes(typeOf(resource)),
  )
