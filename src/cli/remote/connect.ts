/** Logs in to another node with the ssh settings of the administrator. It leaves no key and no entry in known_hosts behind. */
import type { Terminal } from '../terminal.ts'
import { fingerprintOf, knownKeys, refusalOf } from './hostKeys.ts'
import { type Login, logIn } from './login.ts'
import type { RemoteFlags } from './options.ts'
import { askText } from './questions.ts'
import { type Remote, runProgram } from './remote.ts'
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

/**
 * Returns the node, or a text that says what is wrong and what to type. The text can have several lines. Connect to one node
 * after the other, because each may ask questions.
 */
export async function connect(node: string, options: ConnectOptions): Promise<Remote | string> {
  const { terminal, host = node, hostKey = [], silenceMs = 10_000 } = options
  if (!/^[a-z\d][\w.:-]*$/i.test(host)) return `"${host}" is not the name of a host`
  const all: SshSettings[] = []
  for (const account of await accounts(terminal.env)) {
    const settings = await readSshSettings(host, account, options)
    if (typeof settings === 'string') return settings
    all.push(settings)
  }
  const known = await knownKeys(all)
  const check = async (key: Buffer): Promise<string | undefined> => {
    const given = accepted.get(host) === fingerprintOf(key) ? [fingerprintOf(key)] : hostKey
    const refusal = await refusalOf(node, key, { known, given }, terminal)
    if (refusal === undefined) accepted.set(host, fingerprintOf(key))
    return refusal
  }
  const keyTypes = known.map(key => key.type)
  let user = ''
  const attempt = (settings: SshSettings, mayAsk: boolean): Promise<Login> => {
    user = settings.user
    return logIn({ node, settings, mayAsk, keyTypes, silenceMs, refusalOf: check, terminal })
  }
  const first = all[0]!
  let login = await attempt(first, false)
  if (login.is === 'denied' && all[1] !== undefined) {
    const asRootHere = await attempt(all[1], false)
    if (asRootHere.is === 'in') login = asRootHere
  }
  if (login.is === 'denied' && terminal.question !== undefined)
    login = await attempt({ ...first, user: options.user ?? (await chooseUser(node, first, terminal)) }, true)
  if (login.is === 'failed') return login.why
  if (login.is === 'denied') return denied(node, user, terminal)
  const remote = await asRoot({ node, user, ...login }, terminal)
  if (typeof remote === 'string') login.ssh.dispose()
  return remote
}

/** Debian's sshd refuses the password of root. The first ordinary user of this host probably exists on the node too. */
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
      ? "Debian's sshd refuses the password of root, so name a user with sudo"
      : 'check the password, or name another user'
  return `${node} has refused the login of ${user}; ${advice}: --user NAME`
}
