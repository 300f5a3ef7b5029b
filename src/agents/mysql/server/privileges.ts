/** The privileges of Tandem's own account on a server. */
import type { Session } from '../sql/session.ts'
import { flavourOf, isAtLeast } from '../sql/statements.ts'
import { unlessRefused } from './processList.ts'

/** No rows if the account has a role, because the table does not list what a role grants. */
const ownPrivileges = `SELECT PRIVILEGE_TYPE AS name FROM information_schema.USER_PRIVILEGES
  WHERE REPLACE(GRANTEE, CHAR(39 USING ascii), '') = CURRENT_USER() AND COALESCE(CURRENT_ROLE(), 'NONE') = 'NONE'`

/** Those of the needed privileges that the account lacks; none if that cannot be told. Of a list, one is enough. */
export async function lacksOf(session: Session, needed: readonly (string | readonly string[])[]): Promise<string[]> {
  const plain = (name: unknown): string => String(name).replaceAll('_', ' ')
  const held = (await session.query(ownPrivileges)).map(row => plain(row['name']))
  const lists = needed.map(one => [one].flat())
  return held.length === 0 ? [] : lists.flatMap(any => (any.some(name => held.includes(plain(name))) ? [] : any[0]!))
}

/** Without these, a promotion fails half-way, or the former primary does not become a replica. */
export function lacksForRoles(session: Session, version: string): Promise<string[]> {
  const isMariadb = flavourOf(version) === 'MariaDB'
  const orSuper = (name: string): readonly string[] =>
    isMariadb && isAtLeast(version, [11]) ? [name] : [name, 'SUPER']
  const own = isMariadb
    ? ['READ_ONLY ADMIN', ...['REPLICATION SLAVE ADMIN', 'REPLICATION MASTER ADMIN'].map(orSuper)]
    : ['REPLICATION_SLAVE_ADMIN', 'SYSTEM_VARIABLES_ADMIN'].map(orSuper)
  return unlessRefused(lacksOf(session, ['RELOAD', ...own]), [])
}

export const lacksText = (user: string | undefined, node: string, missing: readonly string[]): string =>
  `the account ${user} lacks privileges on ${node} (${missing.join(', ')})`

export const toGrantAll = 'grant it ALL PRIVILEGES ON *.* there'
