/** Decides whether the machine that answers is the node that was meant. Nothing is written to known_hosts. */
import { createHash } from 'node:crypto'
import { shellWord } from '../common/shellWord.ts'
import { runProgram } from '../system/runProgram.ts'
import type { Terminal } from '../system/terminal.ts'
import { confirm } from './questions.ts'
import type { SshSettings } from './sshSettings.ts'

export interface KnownKey {
  readonly file: string
  /** As in `ssh-ed25519`. */
  readonly type: string
  readonly base64: string
  /** `@revoked`, `@cert-authority`, or empty. */
  readonly marker: string
  readonly knownAs: string
}

/** The key that the node has shown. */
export interface ShownKey {
  /** A text that contains the kind of the key, such as `ssh-ed25519` or `RSA`. */
  readonly kind: string
  readonly fingerprint: string
}

/** The keys that the known_hosts files have for a host. ssh-keygen searches them, because the names may be hashed. */
export async function knownKeys(settings: readonly SshSettings[]): Promise<KnownKey[]> {
  const searches = settings.flatMap(({ knownAs, knownHostsFiles }) =>
    knownHostsFiles.map(async file => {
      const { stdout } = await runProgram(['ssh-keygen', '-F', knownAs, '-f', file])
      return [...stdout.matchAll(/^(?:(@\S+)[ \t]+)?[^@#\s]\S*[ \t]+(\S+)[ \t]+(\S+)/gm)].map(
        ([, marker = '', type = '', base64 = '']) => ({ file, type, base64, marker, knownAs }),
      )
    }),
  )
  return (await Promise.all(searches)).flat()
}

/** The fingerprint of a public key in the wire format of ssh, as `ssh-keygen -l` prints it. */
export const fingerprintOf = (key: Buffer): string =>
  `SHA256:${createHash('sha256').update(key).digest('base64').replace(/=+$/, '')}`

function howToCompare(node: string, key: ShownKey): string {
  const kind = /ed25519|ecdsa|rsa/.exec(key.kind.toLowerCase())?.[0] ?? 'ed25519'
  return `To see the true fingerprint, type on the console of ${node}: ssh-keygen -lf /etc/ssh/ssh_host_${kind}_key.pub`
}

export const changedKey = (node: string, key: ShownKey, other: Pick<KnownKey, 'file' | 'knownAs'>): string =>
  [
    `the host key of ${node} has changed: it is not the one in ${other.file}`,
    `Either ${node} was installed again, or another machine answers in its place.`,
    `The machine that answers has the fingerprint ${key.fingerprint}`,
    howToCompare(node, key),
    `If both are equal, type here: ssh-keygen -R ${shellWord(other.knownAs)} -f ${shellWord(other.file)}`,
  ].join('\n')

/**
 * Returns why the key is refused, or undefined if it is accepted. A key that differs from known_hosts is always refused. An
 * unknown key needs its fingerprint in `given`, or a yes on the terminal.
 */
export async function refusalOf(
  node: string,
  key: ShownKey,
  { known, given }: { readonly known: readonly KnownKey[]; readonly given: readonly string[] },
  terminal: Terminal,
): Promise<string | undefined> {
  const { fingerprint } = key
  const same = known.filter(one => fingerprintOf(Buffer.from(one.base64, 'base64')) === fingerprint)
  const revoked = same.find(one => one.marker === '@revoked')
  if (revoked) return `the host key of ${node} is marked as revoked in ${revoked.file}; give ${node} a new host key`
  if (same.some(one => one.marker === '')) return undefined
  const other = known.find(one => one.marker === '')
  if (other) return changedKey(node, key, other)
  if (given.includes(fingerprint)) return undefined
  const shown = `Its fingerprint is ${fingerprint}\n${howToCompare(node, key)}`
  if (given.length > 0)
    return `the host key of ${node} is not the one that --host-key names\n${shown}\nEach unknown host needs that option. If both are equal, keep the other fingerprints, and add: --host-key ${fingerprint}`
  if (terminal.question === undefined)
    return `the host key of ${node} is not in known_hosts\n${shown}\nIf both are equal, add the option: --host-key ${fingerprint}`
  terminal.err(`The host key of ${node} is not in known_hosts.\n${shown}\n`)
  return (await confirm(terminal, 'Are both fingerprints equal?'))
    ? undefined
    : `the host key of ${node} was not accepted, so no password was sent to it`
}
