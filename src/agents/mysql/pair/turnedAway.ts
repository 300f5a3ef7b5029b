/** A server that answers Tandem with an error is alive, and may serve its clients well. */
import { type Advised, advise, toType } from '../../../common/advice.ts'
import type { ProbeStatus } from '../../../common/types.ts'
import type { Login } from '../server/adviceCommands.ts'
import type { DatabaseState } from '../server/databaseState.ts'
import { type Pair, whyNotRecorded } from './pair.ts'

const inDatabase = (what: string): string => `as an administrator of the database, ${what}`

/** By the words of the server. */
const cures: readonly (readonly [RegExp, (login: { readonly user: string }) => string])[] = [
  [/too many conn|max_\w*connections|exceeded the/i, () => inDatabase('end idle sessions, or raise that limit')],
  [
    /expired|must (reset|SET PASSWORD)/i,
    ({ user }) => inDatabase(`give ${user} a password with PASSWORD EXPIRE NEVER`),
  ],
  [
    /account is (locked|blocked)|user is blocked/i,
    ({ user }) => inDatabase(`unlock ${user} with ALTER USER and ACCOUNT UNLOCK`),
  ],
  [/is blocked because/i, () => inDatabase('empty the host cache with mysqladmin flush-hosts')],
  [
    /you need|command denied|not allowed to connect/i,
    ({ user }) => inDatabase(`grant ${user} all privileges from each node`),
  ],
]

/** What to do about an error with which a server answers Tandem. @param node the node whose files have the account. */
export function cureOfError(error: string, login: Login, node: string): Advised {
  const { user = 'tandem', place = 'agents.ini' } = login
  const cure = cures.find(([words]) => words.test(error))?.[1]
  if (cure !== undefined) return advise(cure({ user }))
  const what = /certificate|TLS|SSL/.test(error) ? 'the files for TLS' : `the password of ${user}`
  const doubt = /certificate|TLS|SSL|access denied/i.test(error)
    ? ''
    : 'look for the cause in the log of the database server; if it refuses the login, '
  return advise(toType(`${doubt}correct ${what} in ${place} on each node; then`, 'tandem reload', node))
}

const fileOf = ({ settings }: Pair): string => `mysqlrole-${settings.name}.seen`

/** Keeps the role until the next boot, for a tandemd that starts again and is turned away. */
export async function noteRole(pair: Pair, { readOnly, replica }: DatabaseState): Promise<void> {
  const { sinceBoot } = pair.host
  const text = `${readOnly ? 'stopped' : replica === undefined ? 'running' : 'unknown'}\n`
  if (sinceBoot.read(fileOf(pair)) === text) return
  if (await whyNotRecorded(sinceBoot.write(fileOf(pair), text))) sinceBoot.remove(fileOf(pair))
}

/** No other database is promoted while this one answers with an error, so its last role still holds. */
export function lastRole(pair: Pair): ProbeStatus {
  const text = pair.host.sinceBoot.read(fileOf(pair))?.trim()
  return text === 'running' || text === 'stopped' ? text : 'unknown'
}
