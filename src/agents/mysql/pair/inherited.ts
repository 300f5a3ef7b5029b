/**
 * What a MariaDB that has taken over by the record knows about the former primary: where in its binary log the commits begin of which
 * no client was told. The node of the former primary cannot know that, because an operator may have given up confirmed commits.
 */
import * as v from 'valibot'
import { parseJson } from '../../../system/storedFile.ts'
import type { DatabaseState, LogPosition } from '../server/databaseState.ts'
import type { Pair } from './pair.ts'

const Inherited = v.object({
  version: v.literal(1),
  file: v.pipe(v.string(), v.nonEmpty()),
  offset: v.pipe(v.number(), v.safeInteger()),
  /** Of the server that has taken over. After a restart it may have other data. */
  startedAtS: v.number(),
})

const fileOf = ({ settings }: Pair): string => `mysqlrole-${settings.name}.inherited.json`

/** Call this for a replica that receives no more, and has applied every confirmed commit. */
export const rememberInherited = (pair: Pair, { replica, startedAtS }: DatabaseState): Promise<void> =>
  pair.host.sinceBoot.write(fileOf(pair), JSON.stringify({ version: 1, ...replica?.readTo, startedAtS }))

export function forgetInherited(pair: Pair): void {
  if (pair.host.sinceBoot.read(fileOf(pair)) !== undefined) pair.host.sinceBoot.remove(fileOf(pair))
}

/** Tells the partner, for as long as the record leaves it out. */
export function tellInherited(pair: Pair): void {
  const { host, resource } = pair
  const standing = host.cluster?.recordOf?.(resource)?.standing()
  if (standing === 'both' || standing === 'partner') forgetInherited(pair)
  host.cluster?.notices?.post(resource, standing === 'self' ? host.sinceBoot.read(fileOf(pair)) : undefined)
}

/** Where the unconfirmed commits of this node begin; undefined unless the record and the node of that primary say so. */
export function unconfirmedFrom(
  { host, resource }: Pair,
  [node, primary]: readonly [string, DatabaseState],
): LogPosition | undefined {
  if (host.cluster?.recordOf?.(resource)?.standing() !== 'partner') return undefined
  const told = parseJson(Inherited, host.cluster.notices?.of(node, resource))
  return told?.startedAtS === primary.startedAtS ? told : undefined
}
