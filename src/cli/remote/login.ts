/** One attempt to log in to a node: the connection, the check of its host key, and the keys or passwords. */
import { spawn } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { createConnection } from 'node:net'
import { dirname, join } from 'node:path'
import { Duplex } from 'node:stream'
import type { NodeSSH } from 'node-ssh'
import type { AnyAuthMethod, AuthHandlerMiddleware, ServerHostKeyAlgorithm } from 'ssh2'
import { closestWord } from '../../config/problem.ts'
import type { Terminal } from '../terminal.ts'
import { askPassword, askText } from './questions.ts'
import type { SshSettings } from './sshSettings.ts'

type Library = typeof import('./sshLibrary.ts')

/** Loads the ssh library on first use, so that other commands start faster. The package has it as a file beside the programs. */
async function loadLibrary(): Promise<Library> {
  const beside = join(dirname(process.argv[1] ?? ''), 'tandem-ssh.cjs')
  const name = existsSync(beside) ? beside : './sshLibrary.ts'
  const loaded = (await import(/* @vite-ignore */ name)) as Library & { readonly default?: Library }
  return loaded.default ?? loaded
}

export interface Attempt {
  readonly node: string
  readonly settings: SshSettings
  /** False: only the agent and the keys without passphrase are tried. */
  readonly mayAsk: boolean
  /** The types of the keys in known_hosts. The node has several host keys, and must show one of these. */
  readonly keyTypes: readonly string[]
  /** Returns why a host key is refused. */
  readonly refusalOf: (key: Buffer) => Promise<string | undefined>
  /** See `ConnectOptions`. */
  readonly silenceMs: number
  readonly terminal: Terminal
}

export type Login =
  /** `password` is the one that was accepted. sudo usually wants the same. */
  | { readonly is: 'in'; readonly ssh: NodeSSH; readonly password: string | undefined }
  | { readonly is: 'denied' }
  | { readonly is: 'failed'; readonly why: string }

export const passwordTries = 3

export async function logIn(attempt: Attempt): Promise<Login> {
  const { node, settings } = attempt
  const library = await loadLibrary()
  const ssh = new library.NodeSSH()
  const sock = open(settings)
  const seen: { refusal?: string | undefined; password?: string | undefined } = {}
  // The limit ends when the node shows its key, because from then on the administrator may need time to answer. A jump host may
  // ask its own questions before that.
  const limit = setTimeout(() => sock.destroy(new Error('ETIMEDOUT')), (settings.proxy ? 20 : 2) * attempt.silenceMs)
  try {
    await ssh.connect({
      sock,
      username: settings.user,
      readyTimeout: 0,
      keepaliveInterval: attempt.silenceMs / 5,
      keepaliveCountMax: 5,
      algorithms: { serverHostKey: hostKeyAlgorithms(attempt.keyTypes) },
      hostVerifier: (key: Buffer, decide: (accepted: boolean) => void) => {
        clearTimeout(limit)
        void attempt.refusalOf(key).then(refusal => {
          seen.refusal = refusal
          decide(refusal === undefined)
        })
      },
      authHandler: authHandler(attempt, library, password => {
        seen.password = password
      }),
    })
    // Without a listener, an error on the connection would end this process. The running commands notice it by themselves.
    ssh.connection?.on('error', () => sock.destroy()).on('end', () => sock.destroy())
    return { is: 'in', ssh, password: seen.password }
  } catch (error) {
    sock.destroy()
    const { level, message } = error as Error & { level?: string }
    if (level === 'client-authentication' || /too many authentication/i.test(message)) return { is: 'denied' }
    return { is: 'failed', why: seen.refusal ?? unreachable(node, settings, message) }
  } finally {
    clearTimeout(limit)
  }
}

function open({ host, port, proxy, account }: SshSettings): Duplex {
  if (proxy === undefined) return createConnection({ host, port, noDelay: true })
  const child = spawn('/bin/sh', ['-c', `exec ${proxy}`], { ...account, stdio: ['pipe', 'pipe', 'inherit'] })
  const stream = Duplex.from({ readable: child.stdout, writable: child.stdin })
  child.on('error', error => stream.destroy(error))
  return stream.on('close', () => child.kill())
}

function unreachable(node: string, { host, port, proxy }: SshSettings, error: string): string {
  if (/ENOTFOUND|EAI_AGAIN/.test(error)) {
    const meant = closestWord(host, readIfPresent('/etc/hosts').replace(/#.*/g, '').match(/\S+/g) ?? [])
    return `this host does not know the name ${host}; ${meant ? `did you mean ${meant}?` : 'correct it, or add it to /etc/hosts'}`
  }
  if (/ECONNREFUSED/.test(error))
    return `${node} refuses connections to port ${port}, so sshd does not run there or a firewall rejects them\nType on ${node}: apt-get install openssh-server && systemctl start ssh`
  if (/ETIMEDOUT|EHOSTUNREACH|ENETUNREACH/.test(error))
    return `${node} does not answer on port ${port}; check that it is switched on, and that no firewall blocks this TCP port`
  return `the ssh connection to ${node}${proxy ? ' through its jump host' : ''} has failed (${error}); to see why, type: ssh -v ${node}`
}

/** The algorithms for each type of host key, the best first. */
const algorithms: Readonly<Record<string, readonly ServerHostKeyAlgorithm[]>> = {
  'ssh-ed25519': ['ssh-ed25519'],
  'ecdsa-sha2-nistp256': ['ecdsa-sha2-nistp256'],
  'ecdsa-sha2-nistp384': ['ecdsa-sha2-nistp384'],
  'ecdsa-sha2-nistp521': ['ecdsa-sha2-nistp521'],
  'ssh-rsa': ['rsa-sha2-512', 'rsa-sha2-256'],
}

const hostKeyAlgorithms = (knownTypes: readonly string[]): ServerHostKeyAlgorithm[] =>
  Object.entries(algorithms)
    .toSorted(([a], [b]) => Number(knownTypes.includes(b)) - Number(knownTypes.includes(a)))
    .flatMap(([, names]) => names)

/** Gives ssh2 the next way to log in, each time the last one was refused. */
function authHandler(attempt: Attempt, library: Library, typed: (password: string) => void): AuthHandlerMiddleware {
  let offered: readonly string[] = []
  const methods = (async function* (): AsyncGenerator<AnyAuthMethod> {
    // The answer to "none" lists the methods that the server offers.
    yield { type: 'none', username: attempt.settings.user }
    if (offered.includes('publickey')) yield* keys(attempt, library)
    if (attempt.mayAsk) yield* passwords(attempt, () => offered, typed)
  })()
  return (left, _partial, next) => {
    offered = left ?? offered
    void methods.next().then(({ value }) => next(value ?? false))
  }
}

async function* keys({ settings, mayAsk, terminal }: Attempt, { parseKey }: Library): AsyncGenerator<AnyAuthMethod> {
  const { user: username, agent } = settings
  if (agent !== undefined && (await answers(agent))) yield { type: 'agent', username, agent }
  for (const file of settings.keyFiles) {
    const text = readIfPresent(file) // `ssh -G` also lists the default files that do not exist
    let key = parseKey(text)
    if (key instanceof Error && /passphrase/i.test(key.message) && mayAsk)
      key = parseKey(text, await askPassword(terminal, `Passphrase of ${file} (Enter skips this key)`))
    if (!(key instanceof Error) && key.isPrivateKey()) yield { type: 'publickey', username, key }
  }
}

function readIfPresent(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}

/** A socket that an ended agent has left behind would make ssh2 give up the whole login. */
const answers = (socket: string): Promise<boolean> =>
  new Promise(resolve => {
    const probe = createConnection(socket, () => resolve(probe.destroy().destroyed)).on('error', () => resolve(false))
  })

async function* passwords(
  { node, settings: { user: username }, terminal }: Attempt,
  offered: () => readonly string[],
  typed: (password: string) => void,
): AsyncGenerator<AnyAuthMethod> {
  const secret = async (question: string): Promise<string> => {
    const answer = (await askPassword(terminal, question)) ?? ''
    if (/password/i.test(question)) typed(answer)
    return answer
  }
  const answerAll = async (prompts: readonly { prompt: string; echo?: boolean }[]): Promise<string[]> => {
    const lines: string[] = []
    for (const { prompt, echo } of prompts) {
      const question = `(${username}@${node}) ${prompt.replace(/:?\s*$/, '')}`
      lines.push(echo ? ((await askText(terminal, question)) ?? '') : await secret(question))
    }
    return lines
  }
  for (let tries = 0; tries < passwordTries; tries++) {
    const method = ['keyboard-interactive', 'password'].find(one => offered().includes(one))
    if (method === undefined) return
    if (tries > 0) terminal.err(`${node} did not accept that.\n`)
    yield method === 'password'
      ? { type: 'password', username, password: await secret(`Password of ${username} on ${node}`) }
      : {
          type: 'keyboard-interactive',
          username,
          prompt: (_name, _about, _language, prompts, finish) => void answerAll(prompts).then(finish),
        }
  }
}
