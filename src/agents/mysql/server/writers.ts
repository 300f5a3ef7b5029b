/** Who can write to a read-only MariaDB. A replica confirms such a write, and the primary never gets it. MySQL has super_read_only. */
import { listed } from '../../../common/words.ts'
import { quotedName, systemSchemas } from '../sql/statements.ts'

export interface SqlWriter {
  /** As in the key `accept_writers`: USER@HOST, or DATABASE.PROCEDURE. */
  readonly name: string
  readonly text: string
  /** The statement that ends it. */
  readonly cure: string
}

const access = "CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED)"

/** READ_ONLY ADMIN. An account that was last changed before 10.11 has it together with SUPER. */
const passes = `${access} & 1 << 33 OR ${access} & 1 << 15 AND COALESCE(JSON_VALUE(Priv, '$.version_id'), 0) + 0 < 101100`

/** Names go as hexadecimal text, which neither a collation nor the client program changes. */
const hex = (column: string): string => `HEX(CONVERT(${column} USING utf8mb4))`

/** Each row has one word for `writersIn`. A procedure commits with the rights of its definer; a function, trigger or view does not. */
export const writersQuery = `WITH RECURSIVE able (user, host, role) AS (
    SELECT User, Host, CAST(NULL AS CHAR(128) CHARSET utf8mb4) FROM mysql.global_priv WHERE ${passes}
    UNION SELECT m.User, m.Host, able.user FROM mysql.roles_mapping m JOIN able ON m.Role = able.user AND able.host = '')
  SELECT CONCAT_WS(':', 'account', ${hex('able.user')}, ${hex('able.host')}, ${hex('role')}) AS writer
    FROM able JOIN mysql.global_priv p ON p.User = able.user AND p.Host = able.host
    WHERE (able.host <> '' OR able.user = 'PUBLIC') AND Priv NOT LIKE '%"account_locked":true%'
  UNION SELECT CONCAT_WS(':', 'procedure', ${hex('db')}, ${hex('name')}, ${hex('definer')}) FROM mysql.proc
    JOIN able ON ${hex('definer')} = ${hex("CONCAT(able.user, '@', able.host)")}
    WHERE type = 'PROCEDURE' AND security_type = 'DEFINER' AND db NOT IN (${systemSchemas.map(name => `'${name}'`).join()})
    AND UPPER(CONVERT(body_utf8 USING utf8mb4)) REGEXP '[[:<:]](INSERT|UPDATE|DELETE|REPLACE|TRUNCATE|CALL|EXECUTE)[[:>:]]'
  ORDER BY 1`

/** The packages make these for the administrator of the host, and each server has them. */
const isOfServer = (name: string): boolean => /^(root|mysql|debian-sys-maint)@(localhost|127\.0\.0\.1|::1)$/.test(name)

/** @param own the account of Tandem, which is left out. */
export function writersIn(words: readonly string[], own: string, accepted: readonly string[] = []): SqlWriter[] {
  const all = words.flatMap((word): SqlWriter | [] => {
    const [kind, ...parts] = word.split(':')
    const [first = '', second = '', by] = parts.map(part => Buffer.from(part, 'hex').toString())
    if (kind === 'procedure') {
      const name = `${first}.${second}`
      const cure = `ALTER PROCEDURE ${quotedName(first)}.${quotedName(second)} SQL SECURITY INVOKER`
      return { name, text: `the procedure ${name} (as ${by})`, cure }
    }
    const [name, account] = second
      ? [`${first}@${second}`, `${quotedName(first)}@${quotedName(second)}`]
      : [first, first]
    if (first === own || isOfServer(name)) return []
    return by === undefined
      ? { name, text: second ? name : 'each account (PUBLIC)', cure: `REVOKE READ_ONLY ADMIN ON *.* FROM ${account}` }
      : { name, text: `${name} (by the role ${by})`, cure: `REVOKE ${quotedName(by)} FROM ${account}` }
  })
  return all.filter(({ name }) => !accepted.includes(name))
}

export const mostWriters = 20

export function writersText(writers: readonly SqlWriter[]): string {
  const more = writers.length > mostWriters ? [`${writers.length - mostWriters} more`] : []
  const names = listed([...writers.slice(0, mostWriters).map(({ text }) => text), ...more])
  return `besides root, ${names} can write to a read-only MariaDB; after a move, the former primary would confirm such writes, and the new one would lack them`
}

export const toAcceptWriters = (writers: readonly SqlWriter[], accepted: readonly string[] = []): string =>
  `if they reach the database only through the service address, write in agents.ini on all nodes: accept_writers = ${[...new Set([...accepted, ...writers.map(({ name }) => name)])].join(' ')}`
