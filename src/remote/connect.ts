/** Logs in to another node with the ssh settings of the administrator. It leaves no key and no entry in known_hosts behind. */
import { attempt, Failure, failure } from '../common/failure.ts'
import { runProgram } from '../system/runProgram.ts'
import type { Terminal } from '../system/terminal.ts'
import { fingerprintOf, knownKeys, refusalOf, type ShownKey } from './hostKeys.ts'
import type { Attempt, Login } from './link.ts'
import { logIn, suitsLibrary } from './login.ts'
import type { RemoteFlags } from './options.ts'
import { logInByProgram, ownAskpass, sharedLogin } from './programLogin.ts'
import { askText } from './questions.ts'
import type { Remote } from './remote.ts'
import { asRoot } from './session.ts'
import { accounts, readSshSettings, type SshSettings } from './sshSettings.ts'

export interface ConnectOptions extends RemoteFlags {
  readonly terminal: Terminal
  /** The name or address that ssh connects to, if it is not the name of the node. */
  readonly host?: string | undefined
  /** The connection counts as lost if the node does not answer for about this time. Default: 10 s. */
  readonly silenceMs?: number
}

/** Fingerprints that the administrator has accepted, by host. A command that connects twice asks only once. */
const accepted = new Map<string, string>()

export class UnknownName extends Failure {}

const hostName = /^[a-z\d][\w.:-]*$/i

/** A `Failure` says what is wrong and what to type. Connect to one node after the other, because each may ask questions. */
export async function connect(node: string, options: ConnectOptions): Promise<Remote> {
  const { terminal, host = node, hostKey = [], silenceMs = 10_000 } = options
  if (!hostName.test(host)) throw failure`"${host}" is not the name of a host`
  const all: SshSettings[] = []
  for (const account of await accounts(terminal.env)) all.push(await readSshSettings(host, account, options))
  const known = await knownKeys(all)
  const ofNode = await fingerprintsOf(node, host, all, options)
  const check = async (key: ShownKey): Promise<string | undefined> => {
    const given = [accepted.get(host), ...ofNode].includes(key.fingerprint) ? [key.fingerprint] : hostKey
    const refusal = await refusalOf(node, key, { known, given }, terminal)
    if (refusal === undefined) accepted.set(host, key.fingerprint)
    return refusal
  }
  const attempts = all.map(settings => ({
    node,
    settings,
    mayAsk: false,
    known,
    silenceMs,
    refusalOf: check,
    terminal,
  }))
  let { login, user, suitsQuestions } = await withoutQuestions(attempts)
  const first = attempts[0]!
  const { account } = first.settings
  if (login.is === 'denied' && (terminal.question !== undefined || ownAskpass(account) !== undefined)) {
    user = options.user ?? (await chooseUser(node, first.settings, terminal))
    const settings = await readSshSettings(host, account, { ...options, user })
    const attempt = { ...first, settings, mayAsk: true }
    const byLibrary = suitsQuestions && terminal.question !== undefined && (await suitsLibrary(attempt))
    login = await (byLibrary ? logIn : logInByProgram)(attempt)
  }
  if (login.is === 'denied') throw new Failure(denied(node, user, terminal))
  if (login.is !== 'in') throw new (login.is === 'unknown-name' ? UnknownName : Failure)(login.why)
  const remote = await attempt(asRoot({ node, user, ...login }, terminal))
  if (!(remote instanceof Failure)) return remote
  login.link.close()
  throw remote
}

/** A node keeps its host keys at a new address. */
async function fingerprintsOf(node: string, host: string, all: readonly SshSettings[], flags: RemoteFlags) {
  if (host === node || !hostName.test(node)) return []
  const known = await knownKeys(await Promise.all(all.map(({ account }) => readSshSettings(node, account, flags))))
  const revoked = known.filter(({ marker }) => marker === '@revoked')
  return known
    .filter(({ marker, base64 }) => marker === '' && revoked.every(one => one.base64 !== base64))
    .map(({ base64 }) => fingerprintOf(Buffer.from(base64, 'base64')))
}

interface Outcome {
  readonly login: Login
  readonly user: string
  /** False if node-ssh has met something that it may not be able to do. */
  readonly suitsQuestions: boolean
}

/**
 * Tries the keys of each account, then its open connections. If no login succeeds, the outcome is that of the first account.
 * At most three logins are denied: after a fourth, sshd would shut out this host before a password can be typed.
 */
async function withoutQuestions(attempts: readonly Attempt[]): Promise<Outcome> {
  let [first, suitsQuestions]: [Login | undefined, boolean] = [undefined, true]
  let again: Attempt | undefined
  const outcome = (login: Login, { settings }: Attempt): Outcome => ({ login, user: settings.user, suitsQuestions })
  for (const attempt of attempts) {
    let login = (await suitsLibrary(attempt)) ? await logIn(attempt) : undefined
    if (login === undefined || login.is === 'failed' || login.is === 'unknown-name') {
      suitsQuestions = false
      login = await logInByProgram(attempt)
    }
    if (login.is === 'in' || login.is === 'refused') return outcome(login, attempt)
    if (login.is === 'denied' && !login.isCertain) again ??= attempt
    first ??= login
    if (login.is === 'silent') break
  }
  for (const attempt of attempts) {
    const login = await sharedLogin(attempt.settings)
    if (login !== undefined) return outcome(login, attempt)
  }
  if (again !== undefined) {
    suitsQuestions = false
    const login = await logInByProgram(again)
    if (login.is === 'in' || login.is === 'refused') return outcome(login, again)
  }
  return outcome(first!, attempts[0]!)
}

/** sshd refuses the password of root by default. The first ordinary user of this host probably exists on the node too. */
async function chooseUser(node: string, { user }: SshSettings, terminal: Terminal): Promise<string> {
  if (user !== 'root') return user
  const ordinary = (await runProgram(['getent', 'passwd', '1000'])).stdout.split(':')[0]
  return (await askText(terminal, `User for the login on ${node}`, ordinary || user)) ?? user
}

function denied(node: string, user: string, terminal: Terminal): string {
  if (terminal.question === undefined)
    return `${node} accepts no ssh key of yours for ${user}; type this command on a terminal to use a password, or first type: ssh-copy-id ${user}@${node}`
  const advice =
    user === 'root'
      ? 'sshd refuses the password of root by default, so name a user with sudo'
      : 'check the password, or name another user'
  return `${node} has refused the login of ${user}; ${advice}: --user NAME`
}
