/** The commands that the advice about a database has. */
import { type AdviceStep, toType } from '../../../common/advice.ts'
import { shellWord } from '../../../common/shellWord.ts'
import type { MysqlSettings } from '../config/settings.ts'
import type { Flavour } from '../sql/statements.ts'

export type Login = Partial<
  Pick<MysqlSettings, 'socket' | 'place' | 'user' | 'resource' | 'node' | 'addresses' | 'tls'>
>

/** MariaDB deletes it at each start after both threads were stopped. Tandem advises the start of the applier alone only while it receives. */
const deletesRelayLog: Readonly<Record<Flavour, RegExp>> = {
  MariaDB: /^START SLAVE$|; START SLAVE/,
  MySQL: /STOP REPLICA; CHANGE/,
}
const onlyWithPrimary = ' (only while the primary runs, because this can delete the relay log with confirmed commits)'

/** A step that runs statements in the database of `node`. It is typed on this node, because another one may have other paths. */
export function toRun(
  purpose: string,
  login: Login,
  node: string,
  flavour: Flavour,
  ...sql: readonly string[]
): AdviceStep {
  const { place, socket, user = 'tandem', node: self = node, addresses, tls } = login
  const far = self === node ? undefined : addresses?.get(node)
  const skipVerify = flavour === 'MariaDB' && tls?.ca === undefined ? ['--skip-ssl-verify-server-cert'] : []
  const words = [
    flavour === 'MariaDB' ? 'mariadb' : 'mysql',
    ...(place?.startsWith('/') ? [`--defaults-extra-file=${place}`] : ['-u', user, '-p']),
    ...(far ? ['-h', far.host, '-P', String(far.port), ...skipVerify] : socket === undefined ? [] : ['-S', socket]),
    ...['-e', sql.join('; ')],
  ]
  const caveat = deletesRelayLog[flavour].test(sql.join('; ')) ? onlyWithPrimary : ''
  return toType(`${purpose}${caveat}`, words.map(shellWord).join(' '), far ? self : node)
}

/** `tandem mysql VERB`. The resource is named, because haresources may have several. */
export const mysqlCommand = (verb: string, { resource }: Login, ...more: readonly string[]): string =>
  ['tandem', 'mysql', verb, ...(resource === undefined ? [] : [resource]), ...more].map(shellWord).join(' ')

export const toReseed = (login: Login, node: string): AdviceStep =>
  toType('to replace its data by a copy of the primary', mysqlCommand('reseed', login), node)
