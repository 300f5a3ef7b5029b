/**
 * Whether a node has every confirmed write, so that the copy of another one may be made from it. Does no I/O.
 *
 * The core starts a group with replicated data only on such a node, or after an order that accepts the loss. So a node that serves has
 * passed that test. What the serving cannot show is checked here: the node may read from the disk of its partner, or be about to stop.
 */
import { withFix } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { GroupStatus, Status } from '../../protocol/status.ts'
import { isServing } from '../../views/groupStates.ts'
import type { WhyNot } from '../setup/steps.ts'

export const groupIn = ({ groups }: Pick<Status, 'groups'>, name: string): GroupStatus | undefined =>
  groups.find(group => group.name === name)

/** @param status of the node that is to give its data. */
export function whyNotServing(status: Status, name: string): WhyNot {
  const { node } = status
  const group = groupIn(status, name)
  if (group === undefined) return `tandemd on ${node} does not know ${name}; type there: tandem reload`
  if (isServing(group) && group.on.join() === node && group.runsHere !== false && !group.frozen) return undefined
  const text = `${name} does not serve on ${node} (${group.why ?? group.state})`
  return withFix({ text, fix: group.fix ?? `to see what to do, type: tandem status ${shellWord(name)}` })
}

export function whyUnproven(status: Status, name: string): WhyNot {
  const { node, drbd = [] } = status
  const { invalidOn, allDataOn, outdatedOn = [], newestOn } = groupIn(status, name) ?? {}
  const idle = whyNotServing(status, name)
  const end = idle === undefined ? '; to see what to do, type: tandem status' : `, and ${idle}`
  if (invalidOn?.includes(node)) return `the copy of ${name} on ${node} is invalid${end}`
  if (allDataOn?.includes(node) === false || outdatedOn.includes(node))
    return `the copy of ${name} on ${node} lacks confirmed writes${end}`
  if (idle !== undefined)
    return allDataOn !== undefined || newestOn?.join() === node
      ? undefined
      : `nothing shows that ${node} has every confirmed write${end}`
  const bad = drbd.find(({ group, disk, suspended }) => group === name && (disk !== 'UpToDate' || suspended))
  return (
    bad &&
    `the disk of ${bad.resource} on ${node} is ${bad.suspended ? 'frozen' : `${bad.disk}, so it has no whole copy`}${end}`
  )
}

/** The generation of meta data that have never been connected or primary. */
export const justCreated = '0000000000000004'

/** The last bit of a generation is the role. */
export const generationOf = (uuid: string): string => (BigInt(`0x${uuid}`) & ~1n).toString(16).padStart(16, '0')

/**
 * Whether a copy of DRBD with this generation has only writes that the other copy has had too. A node that writes without its peer
 * begins a new generation, and remembers the former ones.
 * @param lines of `drbdadm get-gi` for the other copy.
 */
export const isAncestor = (generation: string, lines: readonly string[]): boolean =>
  generation === justCreated ||
  (!/^0+$/.test(generation) &&
    lines.some(line => line.match(/\b[0-9a-f]{16}\b/gi)?.some(uuid => generationOf(uuid) === generation)))
