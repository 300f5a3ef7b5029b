/** What the parts of `tandem close` plan with, and what they share. */
import { isIP } from 'node:net'
import { allInOrder } from '../../common/failure.ts'
import { isLinkLocal, subnetContains } from '../../common/hostNetwork.ts'
import { isWildcard, listensOn } from '../../common/listening.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Group } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { Machine } from '../setup/machine.ts'
import type { Pair } from '../setup/networks.ts'
import { shell } from '../setup/shell.ts'
import { printedLines, type Step, withArgs } from '../setup/steps.ts'
import type { Listener } from '../setup/survey.ts'

export interface Site {
  /** The node that runs the group, and the other one. */
  readonly pair: Pair
  readonly group: Group
  /** The service addresses, and those of `--listen`. */
  readonly needed: readonly string[]
}

export interface ClosePlan {
  readonly steps: readonly Step[]
  /** Sentences on what the clients will notice. */
  readonly about: readonly string[]
}

/** A script for any node. */
export const handOver = ({ name }: Group, to: Machine): string => `(${withArgs(shell('hand-over'), [name, to.name])})`

export const isSameList = (a: readonly string[], b: readonly string[]): boolean =>
  a.toSorted().join() === b.toSorted().join()

/** ss(8) prints `[::ffff:10.0.0.1]:3306`. */
const addressIn = (place: string): string => place.replace(/^\[(::ffff:)?|(%[^\]:]*)?\]?(%[^:]*)?:\d+$/g, '')

/** Names the clients that the machine would shut out: those that are connected, and those that it lets in from a network that it leaves. */
async function shutOutOn(
  machine: Machine,
  { port, clientNames }: Listener,
  list: readonly string[],
): Promise<string[]> {
  const isOpen = (address: string): boolean =>
    listensOn(list, address) || (list.includes('localhost') && ['127.0.0.1', '::1'].includes(address))
  const sockets = await printedLines(machine.remote, `ss -Htn state connected "sport = :$1" | awk '{ print $4, $5 }'`, [
    `${port}`,
  ])
  const connected = sockets.map(line => line.split(' ').map(addressIn) as [string, string])
  const own = machine.interfaces.flatMap(({ addresses }) => addresses).filter(({ address }) => !isLinkLocal(address))
  const isIn = (one: (typeof own)[number], client: string): boolean => subnetContains(one.address, one.prefix, client)
  const allowed = clientNames.flatMap(name => {
    // As `10.1.*` or `10.1.0.0/16`.
    const client = name.replace(/\/.*/, '').replace(/\*$/, () =>
      ['1', '0', '0']
        .slice(0, 5 - name.split('.').length)
        .reverse()
        .join('.'),
    )
    const near = isIP(client) ? own.filter(one => one.device !== 'lo' && isIn(one, client)) : []
    return near.length > 0 && !near.some(({ address }) => isOpen(address)) ? [[near[0]!.address, name] as const] : []
  })
  return [...connected.filter(([local]) => !isOpen(local)), ...allowed].map(
    ([local, client]) => `${client}, if it uses ${local}; to keep that, add: --listen ${shellWord(local)}`,
  )
}

/** @param lists where the server will listen on each machine of the pair. */
export async function aboutListening(
  pair: Pair,
  listener: Listener,
  lists: readonly (readonly string[])[],
): Promise<string[]> {
  const all = [...new Set(lists.flat())]
  if (all.some(isWildcard)) return [`By its own settings, ${listener.title} goes on listening in each network.`]
  const clients = new Set((await allInOrder(pair.map((one, at) => shutOutOn(one, listener, lists[at]!)))).flat())
  return [
    `Afterwards ${listener.title} listens only on ${listed(all)}.`,
    ...(clients.size === 0
      ? ['No client is connected to another address now, and none is let in from another network of the nodes.']
      : [...clients].map(one => `This shuts out ${one}`)),
  ]
}
