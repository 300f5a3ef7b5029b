/** The priority that keepalived gives an instance, with the weights of its checks. */
import { owner } from './instance.ts'
import type { Check, Instance, Tracked } from './model.ts'
import type { Side } from './units.ts'

const devices = new WeakMap<Side, ReadonlySet<string>>()

/** keepalived watches the interfaces of the instance and of its addresses anyway, and ignores such an entry. */
export function isBuiltIn({ check }: Tracked, side: Side): boolean {
  if (!devices.has(side))
    devices.set(
      side,
      new Set(side.instances.flatMap(one => [one.interface.value, ...one.addresses.map(({ device }) => device)])),
    )
  return check.source === 'interface' && devices.get(side)!.has(check.name)
}

/** A positive weight counts while its check passes, a negative one while it fails. */
export function priorityOf(instance: Instance, side: Side, fails: (check: Check) => boolean = () => false): number {
  if (instance.priority.value === owner) return owner
  const total = [...instance.tracked, ...(side.syncGroup?.tracked ?? [])]
    .filter(one => one.ignored === undefined && !isBuiltIn(one, side))
    .map(({ check, weight }) => (fails(check) ? Math.min : Math.max)(0, weight.value))
    .reduce((sum, one) => sum + one, instance.priority.value)
  return Math.max(1, Math.min(owner - 1, total))
}
