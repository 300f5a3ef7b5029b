/** How Tandem calls the client and the dump program of a database server. */

import { notInstalled } from '../../../system/installAdvice.ts'
import type { HostPort, MysqlSettings } from '../config/settings.ts'
import { isPinned } from '../sql/session.ts'
import { liftProtection, statementsFor } from '../sql/statements.ts'
import type { DatabaseState } from './databaseState.ts'

/**
 * The first options of a program that logs in to `server`. The option files of the host are not read, because a password or an
 * address in them would win over ours.
 */
export function accountOptions(
  { user, tls }: MysqlSettings,
  server: DatabaseState,
  place: HostPort | { readonly socket: string },
): string[] {
  const isLocal = 'socket' in place
  const files = isLocal ? { ...tls, ca: undefined } : { ...tls, checksServer: isPinned(tls, place.host) }
  return [
    '--no-defaults',
    ...(isLocal ? [`--socket=${place.socket}`] : [`--host=${place.host}`, `--port=${place.port}`, '--protocol=tcp']),
    `--user=${user}`,
    '--max-allowed-packet=1G',
    ...statementsFor(server.version).tlsOptions(server.tls === 'none' ? undefined : files),
  ]
}

/**
 * The options with which the client loads SQL into the server of this node. A server has written that SQL, and the client runs as
 * root. So it obeys no command in it, such as `system`, and sends no file.
 */
export const loadOptions = (settings: MysqlSettings, own: DatabaseState): string[] => [
  ...accountOptions(settings, own, { socket: settings.socket }),
  '--binary-mode',
  '--local-infile=0',
  `--init-command=${liftProtection}`,
]

/** Other users can read the arguments of a process, but not its environment. */
export const passwordEnvironment = ({ password }: MysqlSettings): Record<string, string> =>
  password === undefined ? {} : { MYSQL_PWD: password }

/** Says that a client program is not installed, and which package has it. */
export const clientMissing = (program: string): string =>
  notInstalled(program, {
    apt: program.startsWith('mariadb') ? 'mariadb-client' : 'default-mysql-client',
    dnf: 'mariadb',
  })
