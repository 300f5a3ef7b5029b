/** For tests in which the test process itself keeps service addresses, in the place of tandemd. */
import type { Host } from '../../src/agents/base/host.ts'
import { type Child, realChild, type SpawnChild } from '../../src/system/longLived.ts'
import { nowMs, whileAnswering } from '../hosts/shell.ts'

/** As `outlast` of nodeTestbed.ts: returns when the keeper and its `ip` have worked for so long. `meanwhile` runs after each answer. */
export const outlastKeeper = (host: Host, ms: number, meanwhile: () => unknown = () => {}): Promise<void> =>
  whileAnswering('the keeper of the addresses', ms, async () => {
    const shown = await host.addresses.show()
    meanwhile()
    return 'problem' in shown ? undefined : nowMs()
  })

export const isRenewer = (file: string): boolean => file.endsWith('bin/lease')

const children = new Map<Child, Promise<void>>()

/** Like `realChild`, but `endChildren` ends the child. A renewer outlives the host that has started it. */
export const ownChild: SpawnChild = (file, args, events) => {
  let onEnd = (): void => {}
  const ended = new Promise<void>(resolve => {
    onEnd = resolve
  })
  const child = realChild(file, args, {
    ...events,
    ended(why, missing) {
      onEnd()
      events.ended(why, missing)
    },
  })
  children.set(child, ended)
  return child
}

/** Call this when the host is closed, or it would start them again. */
export async function endChildren(): Promise<void> {
  for (const child of children.keys()) child.kill()
  await Promise.all(children.values())
  children.clear()
}
