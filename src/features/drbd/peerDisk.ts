/** Finds out whether a peer of DRBD 9 has `disk none` by configuration. It asks DRBD itself, so it works without tandemd. */
import { type DrbdHost, readResources } from '../../agents/drbd/config.ts'
import { absorbLine, type DrbdStates, isDisklessPeer, isSnapshotEnd } from '../../agents/drbd/state.ts'
import { beginningOf, fixedEnvironment, runBriefly } from '../../system/program.ts'
import type { Terminal } from '../../system/terminal.ts'

interface Peer {
  readonly resource: string
  readonly peer: string
  /** DRBD's number of the peer. If it is known, the name does not count. */
  readonly nodeId: string | undefined
}

/** `disputed`: the files were changed, and DRBD still runs with the old ones. */
type PeerDisk = 'none' | 'disk' | 'disputed' | 'unknown'

/** With some kernels, `drbdsetup` has to wait for the very promotion that has called the handler. */
const limitMs = 3_000

/** Asks the running DRBD and its files. The peer has no disk only if one of them says so, and the other does not object. */
export async function askAboutDisk(peer: Peer, env: Terminal['env']): Promise<PeerDisk> {
  if (/^version: 8/m.test(beginningOf('/proc/drbd'))) return 'unknown'
  const file = env['DRBD_CONF']
  const ofFile = file && file !== '/etc/drbd.conf' ? ['-c', file] : []
  const [events, dump] = await Promise.all([
    outputOf('drbdsetup', ['events2', '--now', peer.resource], env),
    outputOf('drbdadm', [...ofFile, 'dump', peer.resource], env),
  ])
  const answers = [isDisklessInKernel(events, peer), isDisklessInFiles(dump, peer)]
  if (answers.includes(false)) return answers.includes(true) ? 'disputed' : 'disk'
  return answers.includes(true) ? 'none' : 'unknown'
}

function isDisklessInKernel(events: string, { resource, peer, nodeId }: Peer): boolean | undefined {
  const lines = events.split('\n')
  if (!lines.some(isSnapshotEnd)) return undefined // a volume with a disk may be missing
  const states = lines.reduce<DrbdStates>((before, line) => absorbLine(before, line)[0], new Map())
  const connections = [...(states.get(resource)?.connections ?? [])]
  const [, found] = connections.find(([id, one]) => (nodeId === undefined ? one.peer === peer : id === nodeId)) ?? []
  if (found === undefined) return undefined
  if (isDisklessPeer(found)) return true
  return [...found.volumes.values()].some(({ isClient }) => isClient === false) ? false : undefined
}

function isDisklessInFiles(dump: string, { resource, peer, nodeId }: Peer): boolean | undefined {
  const isPeer = (host: DrbdHost): boolean =>
    nodeId === undefined ? host.names.includes(peer) : host.nodeId === nodeId
  return readResources(dump).get(resource)?.hosts.find(isPeer)?.isDiskless
}

/** What a program prints; empty if it fails or hangs. */
function outputOf(file: string, args: readonly string[], env: Terminal['env']): Promise<string> {
  const PATH = [env['PATH'], fixedEnvironment()['PATH']].filter(Boolean).join(':')
  return runBriefly(file, args, { env: { ...env, PATH }, limitMs }).then(({ output }) => output)
}
