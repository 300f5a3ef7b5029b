/** Accounts of databases: from the keys of agents.ini, or from an option file that the `mysql` client can read as well. */
import { existsSync } from 'node:fs'
import { mostFileBytes } from '../../../config/limits.ts'
import type { AgentKey, Operations } from '../../../config/operations.ts'
import { checkSecretFile, checkWriters } from '../../../config/permissions.ts'
import { newDiagnostics, type ProblemText } from '../../../config/problem.ts'
import { ownedOf } from '../../../system/owners.ts'
import { readBytes } from '../../../system/readBytes.ts'
import { isProblem, type ResourceProblem } from '../../base/results.ts'
import type { TlsFiles } from '../sql/session.ts'
import { type OptionFile, readOptionFile } from './optionFile.ts'

export const credentialsKey: AgentKey = {
  name: 'credentials',
  kind: 'text',
  default: undefined,
  summary:
    'path of an option file of MariaDB or MySQL that has user and password in its section [client]; with such a file, agents.ini needs no passwords; ssl-ca, ssl-cert and ssl-key in it name files for TLS',
}

/** The option file that `tandem setup` writes. */
export const credentialsOfSetup = '/etc/ha.d/database.cnf'

export interface Credentials {
  readonly user: string
  readonly password: string | undefined
  readonly replicationUser: string
  readonly replicationPassword: string | undefined
  /** Undefined if the option file names no file for TLS. */
  readonly tls?: TlsFiles | undefined
  /** For messages: the file or section in which an operator corrects these accounts. */
  readonly place: string
}

const optionName = (key: string): string => key.replaceAll('_', '-')

/** Reads the database accounts of a resource. @param resource as written in haresources. */
export function readCredentials(
  resource: string,
  { own, secrets }: Pick<Operations, 'own' | 'secrets'>,
): Credentials | ResourceProblem {
  const [path, section] = [own.get('credentials'), `agents.ini, [${resource}]`]
  const file = path === undefined ? undefined : readFile(String(path), secrets)
  if (isProblem(file)) return { problem: `${section}, credentials: ${file.problem}` }
  const options = file?.options ?? new Map<string, string>()
  const twice = [...secrets.keys()].find(key => options.has(optionName(key)))
  if (twice !== undefined) return { problem: `${section}: ${twice} is also in ${path}; remove the key from agents.ini` }
  const text = (key: string): string | undefined =>
    options.get(optionName(key)) ?? secrets.get(key) ?? own.get(key)?.toString()
  const tls = readTlsFiles(options)
  if (tls !== undefined && isProblem(tls)) {
    const cause = file?.doubts.find(({ option }) => option?.startsWith('ssl-'))
    return { problem: `${section}, credentials: ${path}: ${cause ? `${cause.text}; ${cause.fix}` : tls.problem}` }
  }
  return {
    tls,
    user: text('user') ?? 'tandem',
    password: text('password'),
    replicationUser: text('replication_user') ?? 'repl',
    replicationPassword: text('replication_password'),
    place: path === undefined ? section : String(path),
  }
}

function readTlsFiles(options: ReadonlyMap<string, string>): TlsFiles | ResourceProblem | undefined {
  const [ca, cert, key] = ['ssl-ca', 'ssl-cert', 'ssl-key'].map(name => options.get(name) || undefined)
  const paths = [ca, cert, key].filter(path => path !== undefined)
  if (paths.length === 0) return undefined
  if ((cert === undefined) !== (key === undefined))
    return { problem: 'ssl-cert and ssl-key belong together; write both, or none' }
  const wrong = paths.find(path => !path.startsWith('/') || !existsSync(path))
  return wrong === undefined
    ? { ca, cert, key }
    : { problem: `there is no file "${wrong}"; write full paths in ssl-ca, ssl-cert and ssl-key` }
}

function readFile(path: string, secrets: Operations['secrets']): OptionFile | ResourceProblem {
  if (!path.startsWith('/'))
    return { problem: `"${path}" is not a full path; write, for example: credentials = /etc/mysql/tandem.cnf` }
  const file = readBytes(path, mostFileBytes)
  if (file.is === 'missing') return { problem: `${path} does not exist; create it with mode 600, or correct the path` }
  if (file.is !== 'read') {
    const fix =
      file.why === 'permission denied'
        ? 'run the command as root'
        : 'write the path of an option file of MariaDB or MySQL, or put that file back'
    return { problem: `${path} cannot be read: ${file.why}; ${fix}` }
  }
  const found = newDiagnostics(path)
  checkSecretFile({ name: path, text: undefined, mode: file.stats.mode & 0o7777, uid: file.stats.uid }, found)
  checkWriters(ownedOf(path), new Set(), found)
  const [wrong] = found.problems
  if (wrong !== undefined) return { problem: `${path}: ${wrong.text}; ${wrong.fix}` }
  const read = parsed(file.bytes, [...secrets.keys()].map(optionName))
  if ('unreadable' in read) return { problem: `${path} cannot be read: ${read.unreadable}` }
  if (read.options.has('password') || read.options.has('replication-password')) return read
  const [cause] = read.doubts
  if (cause !== undefined)
    return { problem: `${path} has no password: line ${cause.line}: ${cause.text}; ${cause.fix}` }
  return { problem: `${path} has no password; add this line to its section [client]: password = "..."` }
}

/** A check of the settings reads the same file once for each node and resource. */
let last:
  | { readonly bytes: Buffer; readonly given: string; readonly read: ReturnType<typeof readOptionFile> }
  | undefined

function parsed(bytes: Buffer, given: readonly string[]): ReturnType<typeof readOptionFile> {
  if (last?.given !== given.join() || !last.bytes.equals(bytes))
    last = { bytes, given: given.join(), read: readOptionFile(bytes, given) }
  return last.read
}

/** The lines in the option file of a resource that may not mean what their author meant. */
export function optionFileDoubts({ own, secrets }: Pick<Operations, 'own' | 'secrets'>): readonly ProblemText[] {
  const path = own.get(credentialsKey.name)
  const file = path === undefined ? undefined : readFile(String(path), secrets)
  if (file === undefined || isProblem(file)) return []
  return file.doubts.map(({ line, text, why, fix }) => ({ text: `${path}:${line}: ${text}`, why, fix }))
}
