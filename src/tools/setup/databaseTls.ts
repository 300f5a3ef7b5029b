/**
 * Gives the two servers of a database pair their certificate, unless they have one of their own. Both servers and Tandem show it, and
 * trust it alone. It signs itself: a client of MariaDB 11.4 accepts that by its password, but not an authority that it does not know.
 */
import { isIP } from 'node:net'
import { posix } from 'node:path'
import { flavourOf } from '../../agents/mysql/sql/statements.ts'
import { orElse } from '../../common/failure.ts'
import { unlessThrows } from '../../common/unlessThrows.ts'
import { certificatesIn, newCertificate, newPrivateKey } from '../../system/certificates.ts'
import type { Machine } from './machine.ts'
import { query, type RunningServer } from './mariadb.ts'
import type { Pair } from './networks.ts'
import { withTrust } from './shell.ts'
import { type NewFile, printedLines, readTexts, restoreLine, type Step, undoneBy, writeFiles } from './steps.ts'

/** AppArmor and SELinux let the servers read there. */
const folder = '/etc/mysql/tandem-tls'

/** In the order of their writing. `ca` has the former certificates too, because a server shows its old one until it reads the new one. */
export const tlsFiles = { key: `${folder}/key.pem`, ca: `${folder}/trusted.pem`, cert: `${folder}/cert.pem` } as const

/** For the server with `_`, and for its clients with `-`. */
export const tlsLines = (joint: '_' | '-'): string[] =>
  Object.entries(tlsFiles).map(([name, path]) => `ssl${joint}${name} = ${path}`)

export const hasPairCertificate = ({ variables }: Pick<RunningServer, 'variables'>): boolean =>
  variables.get('ssl_cert') === tlsFiles.cert

/** Not the one that MySQL makes for itself, unless an account needs a certificate of the same authority. */
export async function hasOwnCertificate(server: RunningServer): Promise<boolean> {
  const { machine, variables, user } = server
  const path = variables.get('ssl_cert') ?? ''
  if (['', 'NULL'].includes(path) || hasPairCertificate(server) || variables.get('have_ssl') === 'DISABLED')
    return false
  const file = posix.resolve(variables.get('datadir') ?? '/', path)
  const pem = await printedLines(machine.remote, withTrust('read_as "$1" "$2"'), [user, file]).catch(orElse([]))
  const subject = unlessThrows(() => certificatesIn(pem.join('\n'))[0]?.subject) ?? ''
  if (!subject.includes('_Auto_Generated_Server_Certificate')) return true
  return (await query(machine.remote, "SELECT 1 FROM mysql.user WHERE ssl_type IN ('X509', 'SPECIFIED')")).length > 0
}

const reloads = { MariaDB: 'FLUSH LOCAL SSL', MySQL: 'SET sql_log_bin = 0; ALTER INSTANCE RELOAD TLS' }

/**
 * The steps that give both machines the same files, with a certificate that names the addresses. The one of the first machine stays if it does.
 * @param running the machines whose servers use these files now, and must accept a new certificate before any client shows it.
 * @param more addresses that a new certificate names too, for other clients.
 */
export async function certificateSteps(
  pair: Pair,
  { user, variables }: RunningServer,
  addresses: readonly string[],
  running: readonly Machine[] = [],
  more: readonly string[] = [],
): Promise<Step[]> {
  const paths = Object.values(tlsFiles)
  const had = new Map<Machine, (string | undefined)[]>()
  for (const machine of pair) had.set(machine, await readTexts(machine.remote, paths))
  const [oldKey, oldTrusted = '', oldCert = ''] = had.get(pair[0])!
  const [known] = unlessThrows(() => certificatesIn(oldCert)) ?? []
  const key = oldKey ?? newPrivateKey()
  const stays = oldKey !== undefined && known !== undefined && addresses.every(one => !isIP(one) || known.checkIP(one))
  const names = [...new Set(['localhost', '127.0.0.1', '::1', ...pair.map(({ name }) => name), ...addresses, ...more])]
  const cert = stays ? oldCert : newCertificate(key, names)
  const files: NewFile[] = [
    { path: tlsFiles.key, text: key, mode: '400', owner: user },
    { path: tlsFiles.ca, text: oldTrusted.includes(cert) ? oldTrusted : `${cert}${oldTrusted}`, mode: '644' },
    { path: tlsFiles.cert, text: cert, mode: '644' },
  ]
  const write = (machine: Machine, some: readonly NewFile[], what: string): Step[] => {
    const before = (path: string): string | undefined => had.get(machine)![paths.indexOf(path as never)]
    if (some.every(({ path, text }) => before(path) === text)) return []
    const undo = [...some.map(({ path }) => restoreLine(path, before(path))), `rmdir ${folder} 2>/dev/null || :`]
    const step: Step = {
      node: machine.name,
      says: `write ${what} into ${folder}`,
      async run() {
        await writeFiles(machine.remote, some)
        if (running.includes(machine)) await query(machine.remote, reloads[flavourOf(variables.get('version') ?? '')])
      },
      // A running server keeps what it has read, so a renewed certificate stays.
      ...(running.length === 0 && undoneBy(machine.remote, withTrust(undo.join('\n')))),
    }
    return [step]
  }
  const onBoth = (some: readonly NewFile[], what: string): Step[] =>
    pair.toReversed().flatMap(machine => write(machine, some, what))
  return running.length === 0
    ? onBoth(files, 'the certificate for the replication')
    : [...onBoth(files.slice(0, 2), 'the trusted certificates'), ...onBoth(files.slice(2), 'the new certificate')]
}
