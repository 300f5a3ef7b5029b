/** The steps with which an operator repairs a file system after a failed start. */
import { type AdviceStep, type Advised, advise, toType } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import { type GroupName, type Resource, typeOf } from '../../common/types.ts'
import { isStorage } from '../../resources/safetyClass.ts'
import { isDrbd } from '../drbd/devices.ts'
import { providersOf } from './line.ts'
import type { MountSpec } from './mountSpec.ts'

/** The group of a file system, and the resources that start before it. */
export interface Place {
  readonly group: GroupName
  readonly before: readonly Resource[]
}

/**
 * The failed start has stopped what provides the device, and Tandem would begin its next attempt during the repair.
 * @param place undefined outside a group, as in `tandem agent test`.
 */
export function repairAdvice(command: string, spec: MountSpec, place: Place | undefined): Advised {
  if (place === undefined) return advise(toType('to repair the file system on one node only', command))
  const providers = providersOf(spec, place.before).filter(isStorage)
  return advise(
    toType('to repair the file system on one node only', `tandem maintenance on ${shellWord(place.group)} --for 24h`),
    ...providers.map(one => byHand(one, 'start')),
    then(command),
    ...providers.toReversed().map(one => byHand(one, 'stop')),
    then(`tandem maintenance off ${shellWord(place.group)}`),
  )
}

const then = (command: string): AdviceStep => ({ text: 'then', command })

function byHand(resource: Resource, action: 'start' | 'stop'): AdviceStep | string {
  if (!isDrbd(typeOf(resource))) return `then ${action} ${resource.name} by hand`
  const { agent, args } = resource
  const names = agent === 'ocf' ? args.flatMap(arg => /^drbd_resource=(.+)/.exec(arg)?.[1] ?? []) : args.filter(Boolean)
  return then(`drbdadm ${action === 'start' ? 'primary' : 'secondary'} ${names.map(shellWord).join(' ') || 'all'}`)
}
