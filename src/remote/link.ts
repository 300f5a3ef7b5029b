/** What the two ways to log in share: node-ssh (login.ts) and the ssh program (programLogin.ts). */
import type { Writable } from 'node:stream'
import { closestWord } from '../config/problem.ts'
import { ownInstaller, toInstall } from '../system/installAdvice.ts'
import { readText } from '../system/optionalFiles.ts'
import type { Terminal } from '../system/terminal.ts'
import type { KnownKey, ShownKey } from './hostKeys.ts'
import type { SshSettings } from './sshSettings.ts'

export interface Attempt {
  readonly node: string
  readonly settings: SshSettings
  /** False: only the agent and the keys without passphrase are tried. */
  readonly mayAsk: boolean
  /** The keys in known_hosts. The node has several host keys, and must show one of these. */
  readonly known: readonly KnownKey[]
  /** Returns why a host key is refused. */
  readonly refusalOf: (key: ShownKey) => Promise<string | undefined>
  /** See `ConnectOptions`. */
  readonly silenceMs: number
  readonly terminal: Terminal
}

export interface Listener {
  readonly stdout: (data: Buffer) => void
  readonly stderr: (data: Buffer) => void
  /** The exit code. Undefined if the connection is lost. */
  readonly ended: (code: number | undefined) => void
}

export interface Running {
  readonly write: (text: string) => void
  /** Writes the rest of the input. */
  readonly end: (data: Buffer) => void
  /** For a long input, in place of `write` and `end`. */
  readonly input: Writable
  /** While the output is held, the program waits when it writes. */
  readonly hold: (isHeld: boolean) => void
  readonly stop: () => void
}

/** An open connection. */
export interface Link {
  /** Gives a command line to the login shell of the user. Calls the listener only after it has returned. */
  readonly start: (command: string, listener: Listener) => Running
  readonly close: () => void
}

export type Login =
  /** `password` is the one that was accepted. sudo usually wants the same. */
  | { readonly is: 'in'; readonly link: Link; readonly password: string | undefined }
  /** `isCertain` is false if the ssh program may succeed where node-ssh did not. */
  | { readonly is: 'denied'; readonly isCertain: boolean }
  /** `refused`: the host key is not accepted, so nothing else may be tried. `silent`: the node does not answer. */
  | { readonly is: 'refused' | 'silent' | 'failed'; readonly why: string }
  | { readonly is: 'unknown-name'; readonly why: string }

export const passwordTries = 3

/** The time until the node must show its key. A proxy may ask its own questions before that. */
export const loginLimitMs = ({ settings, terminal, silenceMs }: Attempt): number =>
  (settings.proxy !== undefined && terminal.question !== undefined ? 20 : 2) * silenceMs

/** Explains an error of Node.js or of the ssh program. */
export function unreachable({ node, settings: { host, port, proxy } }: Attempt, error: string): Login {
  const failed = (why: string): Login => ({ is: 'failed', why })
  if (proxy !== undefined)
    return {
      is: error === 'ETIMEDOUT' ? 'silent' : 'failed',
      why: `the ssh connection to ${node} through its jump host has failed (${error}); to see why, type: ssh -v ${node}`,
    }
  if (/ENOTFOUND|EAI_AGAIN|Could not resolve/.test(error)) {
    const meant = closestWord(host, readText('/etc/hosts').replace(/#.*/g, '').match(/\S+/g) ?? [])
    const fix = meant ? `did you mean ${meant}?` : 'correct it, or add it to /etc/hosts'
    return { is: 'unknown-name', why: `this host does not know the name ${host}; ${fix}` }
  }
  if (/ECONNREFUSED|Connection refused/.test(error))
    return failed(
      `${node} refuses connections to port ${port}, so sshd does not run there or a firewall rejects them\nType on ${node}: ${toInstall('openssh-server')} && systemctl start ${ownInstaller() === 'dnf' ? 'sshd' : 'ssh'}`,
    )
  if (/ETIMEDOUT|EHOSTUNREACH|ENETUNREACH|timed out|No route to host|is unreachable/.test(error))
    return {
      is: 'silent',
      why: `${node} does not answer on port ${port}; check that it is switched on, and that no firewall blocks this TCP port`,
    }
  return failed(`the ssh connection to ${node} has failed (${error}); to see why, type: ssh -v ${node}`)
}
