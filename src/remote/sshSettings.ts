/** The ssh settings of the administrator for a node. OpenSSH itself reads them (`ssh -G`), with all `Match` and `Include`. */
import { readFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { Failure, failure } from '../common/failure.ts'
import { shellWord } from '../common/shellWord.ts'
import { notInstalled } from '../system/installAdvice.ts'
import { runProgram } from '../system/runProgram.ts'
import { failureOf } from './remote.ts'

/** A user of this host, in the form that `spawn` takes. */
export interface Account {
  readonly name: string
  readonly home: string
  readonly uid: number
  readonly gid: number
  readonly env: NodeJS.ProcessEnv
}

export interface SshSettings {
  readonly account: Account
  /** The ssh program with its option for the file of settings, and the name that it gets. */
  readonly ssh: readonly string[]
  readonly alias: string
  readonly host: string
  readonly port: number
  readonly user: string
  readonly keyFiles: readonly string[]
  /** The socket of ssh-agent. */
  readonly agent: string | undefined
  /** The name of the host in known_hosts: `beta`, `[beta]:2222`, or a HostKeyAlias. */
  readonly knownAs: string
  readonly knownHostsFiles: readonly string[]
  /** Those of `knownHostsFiles` that UserKnownHostsFile names. */
  readonly userKnownHostsFiles: readonly string[]
  /** A shell command that connects its standard input and output to the node, for ProxyJump and ProxyCommand. */
  readonly proxy: string | undefined
  readonly hasJumpHost: boolean
  readonly identitiesOnly: boolean
  /** The socket of ControlMaster. */
  readonly controlPath: string | undefined
  /** True if an option is set that node-ssh cannot follow. */
  readonly needsProgram: boolean
}

/** The lines of `ssh -G` that only the ssh program can follow. */
const beyondLibrary = [
  /^(certificatefile|pkcs11provider|revokedhostkeys|knownhostscommand|bindaddress|bindinterface) (?!none$)/m,
  /^(proxyusefdpass|hostbasedauthentication|gssapikeyexchange|verifyhostkeydns) (yes|true)$/m,
  /^addressfamily inet/m,
  /^kexalgorithms ((sntrup|mlkem)[^,\n]*,?)+$/m,
  // Tokens that `parseSshSettings` does not expand.
  /^(identityfile|proxycommand) (~[^/]|.*%[^%dhnpru])/m,
]

/** Tandem tries the ssh settings of these users in order: under sudo the user who typed the command, then root. */
export async function accounts(env: NodeJS.ProcessEnv): Promise<Account[]> {
  const { username, homedir, uid, gid } = userInfo()
  const own = { name: username, home: homedir, uid, gid, env }
  const sudoUid = env['SUDO_UID']
  if (uid !== 0 || sudoUid === undefined || sudoUid === '0') return [own]
  const [name, , id, group, , home] = (await runProgram(['getent', 'passwd', sudoUid])).stdout.split(':')
  if (name === undefined || home === undefined) return [own]
  const theirs = { ...env, HOME: home, SSH_AUTH_SOCK: env['SSH_AUTH_SOCK'] ?? agentOfParents(process.ppid) }
  return [{ name, home, uid: Number(id), gid: Number(group), env: theirs }, own]
}

/** sudo removes SSH_AUTH_SOCK from the environment of its command, but has it in its own. */
function agentOfParents(pid: number): string | undefined {
  try {
    const socket = /(?:^|\0)SSH_AUTH_SOCK=([^\0]+)/.exec(readFileSync(`/proc/${pid}/environ`, 'utf8'))?.[1]
    const parent = Number(/^PPid:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1])
    return socket ?? (parent > 1 ? agentOfParents(parent) : undefined)
  } catch {
    return undefined
  }
}

/** Returns the settings of `account` for `node`. */
export async function readSshSettings(
  node: string,
  account: Account,
  { user, sshConfig }: { readonly user?: string | undefined; readonly sshConfig?: string | undefined },
): Promise<SshSettings> {
  const ssh = ['ssh', ...(sshConfig === undefined ? [] : ['-F', sshConfig])]
  const result = await runProgram([...ssh, '-G', ...(user === undefined ? [] : ['-l', user]), '--', node], '', account)
  if (result.code === 127) throw new Failure(notInstalled('ssh'))
  if (result.code !== 0)
    throw failure`ssh cannot read the settings of ${account.name} for ${node}: ${failureOf(result)}`
  return parseSshSettings(result.stdout, { node, account, ssh })
}

/** Parses the output of `ssh -G`. `ssh` is the command for a jump host. */
export function parseSshSettings(
  text: string,
  { node, account, ssh }: { readonly node: string; readonly account: Account; readonly ssh: readonly string[] },
): SshSettings {
  const all = (key: string): string[] =>
    text.split('\n').flatMap(line => (line.startsWith(`${key} `) ? [line.slice(key.length + 1)] : []))
  const one = (key: string): string | undefined => all(key).find(value => value !== 'none')
  const [host, port, user] = [one('hostname') ?? node, one('port') ?? '22', one('user') ?? account.name]
  const tokens: Record<string, string> = { '%': '%', d: account.home, h: host, n: node, p: port, r: user }
  const expand = (value: string): string =>
    value.replace(/%(.)/g, (token, letter: string) => (letter === 'u' ? account.name : (tokens[letter] ?? token)))
  const path = (value: string): string =>
    expand(value)
      .replace(/^~(?=\/)/, account.home)
      .replace(/\$\{(\w+)\}/g, (variable, name: string) => account.env[name] ?? variable)
  // `ssh -G` does not quote a path with a space, so both readings count.
  const files = (key: string): string[] =>
    (one(key)?.split(/ (?=[/~%])/) ?? [])
      .flatMap(file => (file.includes(' ') ? [file, ...file.split(' ')] : file))
      .map(path)
  const agent = all('identityagent')[0] ?? 'SSH_AUTH_SOCK'
  const [jump, command] = [one('proxyjump'), one('proxycommand')]
  return {
    account,
    ssh,
    alias: node,
    host,
    port: Number(port),
    user,
    keyFiles: all('identityfile').map(path),
    agent:
      agent === 'none'
        ? undefined
        : /^(\$\w+|SSH_AUTH_SOCK)$/.test(agent)
          ? account.env[agent.replace('$', '')]
          : path(agent),
    knownAs: one('hostkeyalias') ?? (port === '22' ? host : `[${host}]:${port}`),
    knownHostsFiles: [...files('userknownhostsfile'), ...files('globalknownhostsfile')],
    userKnownHostsFiles: files('userknownhostsfile'),
    proxy: jump === undefined ? command && expand(command) : jumpCommand(ssh, jump, `[${host}]:${port}`),
    hasJumpHost: jump !== undefined,
    identitiesOnly: one('identitiesonly') === 'yes',
    controlPath: one('controlpath'),
    needsProgram: beyondLibrary.some(line => line.test(text)),
  }
}

/** The command that OpenSSH runs for ProxyJump: it logs in to the last jump host, through the others. */
function jumpCommand(ssh: readonly string[], jump: string, target: string): string {
  const hops = jump.split(',')
  const before = hops.length > 1 ? ['-J', hops.slice(0, -1).join(',')] : []
  return [...ssh, ...before, '-W', target, `ssh://${hops.at(-1)}`].map(shellWord).join(' ')
}
