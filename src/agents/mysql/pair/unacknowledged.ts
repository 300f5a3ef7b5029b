/**
 * Commits that the primary has confirmed without an acknowledgement of its replica, although semi-sync is on: MariaDB does that at
 * each KILL of a waiting session. A pair without a record of who has the data tells the replica's node by a notice.
 */
import type { Host } from '../../base/host.ts'
import type { MysqlSettings } from '../config/settings.ts'
import type { DatabaseState } from '../server/databaseState.ts'

interface Site {
  readonly host: Pick<Host, 'sinceBoot' | 'cluster'>
  readonly resource: string
  readonly settings: MysqlSettings
}

const fileOf = ({ settings }: Site): string => `mysqlrole-${settings.name}.unacknowledged`

/** Each run of the server counts from 0. */
const countOf = ({ startedAtS, semiSync }: DatabaseState): string => `${startedAtS} ${semiSync?.unacknowledged ?? 0}\n`

/** Whether there were such commits since the replica was last found complete. */
export function hasUnacknowledged(site: Site, own: DatabaseState): boolean {
  const known = site.host.sinceBoot.read(fileOf(site))
  return known?.startsWith(`${own.startedAtS} `) ? known !== countOf(own) : (own.semiSync?.unacknowledged ?? 0) > 0
}

/** The replica has all commits of `own`. A file, so that a restart of tandemd neither forgets such commits nor counts them again. */
export async function settleUnacknowledged(site: Site, own: DatabaseState): Promise<void> {
  // Without the file, the next look only asks the replica again.
  if (hasUnacknowledged(site, own)) await site.host.sinceBoot.write(fileOf(site), countOf(own)).catch(() => undefined)
}

const topicOf = ({ resource }: Site): string => `${resource} alone`

export const sayAlone = (site: Site, isAlone: boolean): void =>
  site.host.cluster?.notices?.post(topicOf(site), isAlone ? 'yes' : undefined)

/** Whether that node says that its database may have confirmed commits which the replica lacks. A dead node says nothing. */
export const saysAlone = (site: Site, node: string): boolean =>
  site.host.cluster?.notices?.of(node, topicOf(site)) !== undefined
