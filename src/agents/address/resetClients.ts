/**
 * Resets the TCP connections of addresses that leave this node. An idle client would otherwise wait for hours, because only its next
 * packet tells it that the next node does not know the connection.
 */
import { isLinkLocal, type ShownAddress } from '../../common/hostNetwork.ts'
import { atDeadline, type Clock } from '../../system/clock.ts'
import type { SpawnChild } from '../../system/longLived.ts'

type Leaving = Pick<ShownAddress, 'address' | 'device'>

/** Prepares the resets while the addresses still answer, because the start of `ss` takes longer than its work. */
export type ResetClients = (addresses: readonly Leaving[]) => {
  /** Never fails: without `ss`, or in a kernel without CONFIG_INET_DIAG_DESTROY, nothing happens. */
  send(): Promise<void>
  cancel(): void
}

/** The move waits for `ss`, which needs about 0.1 ms for each connection. */
export const resetLimitMs = 50

/**
 * The `ip` command that must come first. The kernel sends a reset only from an IPv4 address that it still has, and a client that
 * returned at once would get a new connection to this node, and hang on that. Without its local route, an address sends but receives nothing.
 */
export const deafenLine = ({ address, device }: Leaving): string =>
  `route del table local local ${address} dev ${device}\n`

const filterFor = ({ address, device }: Leaving): readonly string[] => [
  ...['(', 'src', address.includes(':') ? `[${address}]` : address],
  ...(isLinkLocal(address) ? ['and', 'dev', device] : []),
  ')',
]

/** `ss` would also close the sockets that listen. And a service that has closed a connection has told its client already. */
const states = ['state', 'established', 'state', 'close-wait']

export const resetClients =
  (clock: Clock, spawnChild: SpawnChild): ResetClients =>
  addresses => {
    if (addresses.length === 0) return { send: async () => {}, cancel() {} } // no filter would mean all connections
    const filter = addresses.flatMap(one => ['or', ...filterFor(one)]).slice(1)
    let end = (): void => {}
    const ended = new Promise<void>(resolve => {
      end = resolve
    })
    // `ss` waits for the end of its input, which could add to the filter.
    const args = ['--kill', '--tcp', '--numeric', '--filter', '-', ...states, ...filter]
    const child = spawnChild('ss', args, { line() {}, complaint() {}, ended: () => end() })
    function cancel(): void {
      child.kill()
      end()
    }
    return {
      cancel,
      send() {
        child.endInput?.()
        return ended.then(atDeadline(clock, resetLimitMs, cancel))
      },
    }
  }
