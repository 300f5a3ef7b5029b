/** A connection to one database. Queries have a time limit, because a server that hangs may accept connections but not answer. */

import { constants, existsSync, statSync } from 'node:fs'
import { connect, type Socket } from 'node:net'
import { hostname } from 'node:os'
import { dirname, join } from 'node:path'
import { exactSpan } from '../../../common/duration.ts'
import { withoutSecrets } from '../../../common/secretText.ts'
import { unlessThrows } from '../../../common/unlessThrows.ts'
import { certificatesIn } from '../../../system/certificates.ts'
import { againAfterDelay, monotonicClock, ownTime } from '../../../system/clock.ts'
import { lookUp } from '../../../system/hostNames.ts'
import { isOfUser, listenersOn } from '../../../system/processes.ts'
import { readBytes } from '../../../system/readBytes.ts'

/** One row of a result: numbers, text, or null for unknown values, by the name of the column. */
export type Row = Readonly<Record<string, unknown>>

/** Paths of the files for TLS. With `ca`, TLS is required, and the certificate of the server must be signed by that authority. */
export interface TlsFiles {
  readonly ca?: string | undefined
  readonly cert?: string | undefined
  readonly key?: string | undefined
}

export interface DatabaseAddress {
  /** The path of a Unix socket. If it is undefined, the connection uses `host` and `port`. */
  readonly socket?: string | undefined
  readonly host: string
  readonly port: number
  readonly user: string
  readonly password: string | undefined
  readonly tls?: TlsFiles | undefined
  /** A statement with which the session begins. */
  readonly first?: string | undefined
}

export interface Session {
  /** True if the connection uses TLS. It does whenever the server offers it. */
  readonly isEncrypted?: boolean
  /**
   * Runs a statement and returns its rows, if any. Throws a DatabaseError if it fails. If it exceeds its time limit, the connection
   * is closed too.
   */
  query(text: string, values?: readonly (string | number)[], withinMs?: number): Promise<readonly Row[]>
  close(): void
}

/** Connects to a database. Throws a DatabaseError if that fails. */
export type OpenDatabase = (address: DatabaseAddress, withinMs: number) => Promise<Session>

export class DatabaseError extends Error {
  /** The error number of the server, or 0. */
  readonly errno: number
  /**
   * not-running: no process listens at the address. silent: the server may run, but does not answer. error: the server answered
   * with an error, so it is alive.
   */
  readonly kind: 'not-running' | 'silent' | 'error'
  /** The server has closed the connection, as one does that is ending. */
  readonly isCutOff: boolean
  constructor(kind: DatabaseError['kind'], message: string, errno = 0, isCutOff = false) {
    super(message)
    this.kind = kind
    this.errno = errno
    this.isCutOff = isCutOff
  }
}

/** For `catch`: gives `otherwise` for an error of the database, if `kind` is given only for that kind. Throws any other error again. */
export const ifDatabaseFails =
  <T>(otherwise: T, kind?: DatabaseError['kind']) =>
  (error: unknown): T => {
    if (error instanceof DatabaseError && (kind === undefined || error.kind === kind)) return otherwise
    throw error
  }

interface DriverError {
  readonly code?: string
  readonly errno?: number
  readonly message: string
  readonly sqlMessage?: string
}

const textOf = ({ socket, host, port }: DatabaseAddress): string => socket ?? `${host}:${port}`

type Driver = Pick<typeof import('mysql2'), 'createConnection'>

/**
 * Loads the database driver on first use, because it needs ten megabytes of memory. The Debian package has the driver as a file
 * beside the programs.
 */
async function loadDriver(): Promise<Driver> {
  const beside = join(dirname(process.argv[1] ?? ''), 'tandem-mysql2.cjs')
  const name = [beside, 'mysql2'].find(one => !one.startsWith('/') || existsSync(one))!
  const loaded = (await import(/* @vite-ignore */ name)) as Driver & { readonly default?: Driver }
  return loaded.createConnection === undefined ? loaded.default! : loaded
}

/**
 * Time limit for opening the TCP connection. It is short, because a live host accepts connections at once even if its database
 * hangs.
 */
const connectMs = 2_000

type TlsOptions = import('mysql2').SslOptions

/** The same object for all connections, because the driver then resumes TLS sessions, which is cheaper. */
const anyCertificate: TlsOptions = { rejectUnauthorized: false }

/** The files often lie in the data folder, where the account of the server could put a pipe. */
function pemIn(path: string): string {
  const file = readBytes(path, 2 ** 20)
  if (file.is !== 'read') throw new Error(`${path}: ${file.is === 'missing' ? 'it does not exist' : file.why}`)
  return file.bytes.toString()
}

/** Whether `ca` has a certificate of the server itself, with this address. A server that an authority has signed may lack the name. */
export const isPinned = ({ ca }: TlsFiles = {}, address: string): boolean =>
  ca !== undefined && unlessThrows(() => certificatesIn(pemIn(ca)).some(one => one.checkIP(address))) === true

/** By their text, for the same reason as `anyCertificate`. */
const knownOptions = new Map<string, TlsOptions>()

function tlsOptions({ tls = {}, socket }: DatabaseAddress): TlsOptions {
  const files = Object.entries(tls).filter((entry): entry is [string, string] => entry[1] !== undefined)
  if (files.length === 0) return anyCertificate
  try {
    const contents = Object.fromEntries(files.map(([name, path]) => [name, pemIn(path)]))
    const options = { ...contents, rejectUnauthorized: tls.ca !== undefined && socket === undefined }
    if (knownOptions.size > 8) knownOptions.clear()
    return knownOptions.getOrInsert(JSON.stringify(options), options)
  } catch (error) {
    // Not `silent`: this says nothing about the server, which may be alive.
    throw new DatabaseError('error', `a file for TLS cannot be read: ${(error as Error).message}`)
  }
}

/** The bit in the greeting of a server with which it offers TLS. */
const offersTls = 0x800

/**
 * Makes the driver use TLS only if the server offers it, as the `mysql` client does. The driver has no option for this, but it reads
 * `ssl` only after the greeting. A second connection would leave an aborted one in the log of the server at each check.
 */
function preferTls(connection: import('mysql2').Connection, options: TlsOptions): void {
  const greeted = connection as { readonly serverCapabilityFlags?: number }
  Object.defineProperty(connection.config, 'ssl', {
    get: () => ((greeted.serverCapabilityFlags ?? 0) & offersTls ? options : false),
  })
}

/** A server waits only a few seconds for a login. After a delay, Node.js may also skip the address at which it listens. */
export const openDatabase: OpenDatabase = async (address, withinMs) => {
  const result = await againAfterDelay(
    () => logIn(address, withinMs).catch((error: Error) => error),
    found =>
      found instanceof DatabaseError &&
      (found.isCutOff || found.kind === 'not-running' || found.errno === badHandshake),
  )
  if (!(result instanceof Error)) return result
  const isGone = result instanceof DatabaseError && result.kind === 'not-running'
  const session = isGone ? await withoutSocketFile(address, withinMs) : undefined
  if (session !== undefined) return session
  if (!isGone || address.socket === undefined || existsSync(address.socket) || !isListening(address.socket))
    throw result
  throw new DatabaseError('silent', `${address.socket} was removed, but its database server still runs`)
}

/** Only an account that may make the socket counts. Otherwise any account could keep a stop from succeeding. */
function isListening(socket: string): boolean {
  const folder = unlessThrows(() => statSync(dirname(socket)))
  if (folder === undefined) return false
  const isForAll = (folder.mode & constants.S_IWOTH) !== 0
  return listenersOn(socket).some(pid => isForAll || isOfUser(pid, folder.uid))
}

/** A server runs on if its socket file is removed, as by a job that cleans /tmp. Only a login to that very server counts. */
async function withoutSocketFile(
  { socket, ...address }: DatabaseAddress,
  withinMs: number,
): Promise<Session | undefined> {
  if (socket === undefined || address.host === undefined || existsSync(socket)) return undefined
  const session = await logIn(address, withinMs).catch(() => undefined)
  const [row] = (await session?.query('SELECT @@socket AS socket, @@hostname AS host').catch(() => [])) ?? []
  if (row?.['socket'] === socket && row['host'] === hostname()) return session
  session?.close()
  return undefined
}

const badHandshake = 1043

const logIn: OpenDatabase = async (address, withinMs) => {
  const { after } = ownTime(monotonicClock)
  const { createConnection } = await loadDriver()
  const { socket, host, port, user, password } = address
  const ssl = tlsOptions(address)
  // As the driver would connect, but its look-ups would pile up while no name server answers.
  const stream = (): Socket => connect({ host, port: port ?? 3306, lookup: lookUp, noDelay: true, keepAlive: true })
  const connection = createConnection({
    ssl,
    ...(socket === undefined ? { host, port, stream } : { socketPath: socket }),
    user,
    ...(password === undefined ? {} : { password }),
    connectTimeout: 0, // none: that of `limited` leaves out delays of this process, and has a clearer message
    // MySQL without TLS takes the first login only with its RSA key. Who must be sure of the server requires TLS, with `ca`.
    allowPublicKeyRetrieval: true,
    dateStrings: true,
    supportBigNumbers: true,
    disableEval: true, // or the driver would compile code from the names of columns, which the server chooses
  })
  if (!ssl.rejectUnauthorized) preferTls(connection, ssl)
  const streamOf = (): Socket | undefined => (connection as { readonly stream?: Socket }).stream
  const drop = (): void => {
    connection.destroy() // this alone would wait for the server to close its end
    streamOf()?.destroy()
  }
  // Ignore error events of the connection: the next query fails and reports the error.
  connection.on('error', () => undefined)
  const limited = <T>(ms: number, work: (end: (error: DriverError | null, value?: T) => void) => void): Promise<T> =>
    new Promise((resolve, reject) => {
      const cancel = after(ms, () => {
        drop()
        reject(
          new DatabaseError('silent', `the database at ${textOf(address)} does not answer within ${exactSpan(ms)}`),
        )
      })
      work((error, value) => {
        cancel()
        if (error) reject(toDatabaseError(error, address))
        else resolve(value as T)
      })
    })
  try {
    await limited<void>(withinMs, end => {
      const cancel = after(connectMs, () => end({ message: `its host does not answer within ${exactSpan(connectMs)}` }))
      streamOf()?.once('connect', cancel)
      connection.connect(error => {
        cancel()
        end(error as DriverError | null)
      })
    })
    const { first } = address
    if (first !== undefined) await limited<void>(withinMs, end => connection.query(first, error => end(error)))
  } catch (error) {
    drop()
    throw error
  }
  return {
    isEncrypted: Boolean(connection.config.ssl),
    query: (text, values = [], ms = withinMs) =>
      limited<readonly Row[]>(ms, end =>
        connection.query(text, [...values], (error, rows) =>
          end(error as DriverError | null, Array.isArray(rows) ? (rows as Row[]) : []),
        ),
      ),
    close() {
      const stream = streamOf()
      if (stream === undefined || stream.destroyed) return
      // Without the quit command, the server logs an aborted connection.
      connection.end(() => undefined)
      const late = setTimeout(drop, withinMs).unref()
      stream.unref().once('close', () => clearTimeout(late))
    },
  }
}

function toDatabaseError(
  { code = '', errno = 0, message, sqlMessage }: DriverError,
  address: DatabaseAddress,
): DatabaseError {
  const place = textOf(address)
  if (code === 'ECONNREFUSED' || code === 'ENOENT')
    return new DatabaseError('not-running', `no database listens at ${place}`)
  if (sqlMessage !== undefined)
    return new DatabaseError('error', `the database at ${place}: ${withoutSecrets(sqlMessage)}`, errno)
  // These arise after the greeting of the server.
  if (/^HANDSHAKE_|AUTH/.test(code))
    return new DatabaseError('error', `the database at ${place} answers, but the login fails: ${message}`)
  const isCutOff = ['PROTOCOL_CONNECTION_LOST', 'ECONNRESET', 'EPIPE'].includes(code) || /closed state/.test(message)
  const why = `no connection to the database at ${place}: ${message.replace(/\.$/, '')}`
  return new DatabaseError('silent', why, errno, isCutOff)
}

/** For `Host.use`. */
export const databaseClient = (): OpenDatabase => openDatabase
