/** Sends requests and copies to another node, with ssh and rsync. bin/keep-receive answers there. */
import { join } from 'node:path'
import type { NodeId } from '../../common/types.ts'
import type { Stamp } from '../../resources/keptCopy.ts'
import { notInstalled, ownInstaller, toInstall } from '../../system/installAdvice.ts'
import { fileName } from '../../system/logs.ts'
import { findProgram } from '../../system/program.ts'
import { explain, lastLine, type Ran } from '../../system/ran.ts'
import type { Kept } from './folder.ts'
import { answerIn, type KeepAnswer, type NodeRequest } from './requests.ts'
import { whyTorn } from './sqlite.ts'

export const keyFile = (keyDir: string): string => join(keyDir, 'id_ed25519')
export const knownHostsFile = (keyDir: string): string => join(keyDir, 'known_hosts')

/** What a copy preserves: links, hard links, owners by name, modes, ACLs and times. No sockets or pipes. */
export const rsyncOptions = ['-rlHogpAt', '--delete', '--fsync', '--modify-window=-1', '--quiet']

/** Exit code 24 of rsync: a file was removed during the copy. That is normal while a service runs, and the next copy follows. */
export const isCopied = ({ ok, end }: Ran): boolean => ok || (end.by === 'exit' && end.code === 24)

export const askLimitMs = 5_000
export const copyLimitMs = 120_000
/** How often in a row a copy is made if a database has changed during it. */
const tornTries = 3

/** What this node lacks to send copies; undefined if it has everything. */
export function whyNoSsh({ host, keyDir }: Kept): string | undefined {
  const missing = ['rsync', 'ssh'].find(program => findProgram(program) === undefined)
  if (missing !== undefined) return notInstalled(missing)
  return host.exists(keyFile(keyDir)) ? undefined : 'this node has no ssh key for copies; type: tandem keep setup'
}

function sshOptions({ host, keyDir }: Kept, peer: NodeId): string[] {
  const config = join(keyDir, 'ssh_config')
  const options = [
    ...['BatchMode=yes', 'IdentitiesOnly=yes', 'IdentityAgent=none', `IdentityFile=${keyFile(keyDir)}`],
    ...['StrictHostKeyChecking=yes', `UserKnownHostsFile=${knownHostsFile(keyDir)}`, `HostKeyAlias=${peer}`],
    ...['GlobalKnownHostsFile=none', 'UpdateHostKeys=no', 'User=root', 'LogLevel=ERROR'],
    // A node that loses its power closes no connection.
    ...['ConnectTimeout=3', 'ServerAliveInterval=1', 'ServerAliveCountMax=3'],
    // All copies share one connection: a login each second would cost time and fill the log of the peer.
    ...['ControlMaster=auto', 'ControlPersist=30', `ControlPath=${host.sinceBoot.path(`ssh-${fileName(peer)}`)}`],
  ]
  return ['-F', host.exists(config) ? config : 'none', ...options.map(option => `-o${option}`)]
}

const commandFor = ({ id }: Kept, request: NodeRequest): string =>
  `tandem-keep ${id} ${Buffer.from(JSON.stringify(request)).toString('hex')}`

export interface Call {
  /** Calls with the same purpose and peer share a file for their output, so they run one after the other. */
  readonly purpose: 'copy' | 'start' | 'check' | 'send'
  readonly timeoutMs: number
  readonly cancel?: AbortSignal
}

function run(kept: Kept, peer: NodeId, { purpose, ...limits }: Call, file: string, args: string[]): Promise<Ran> {
  const resource = `${kept.resource} ${peer} ${purpose}`
  return kept.host.alone(resource, () =>
    kept.host.run({ resource, action: 'ssh', file, args, graceMs: 200, mayStay: true, ...limits }),
  )
}

/** Never rejects: a failure is an answer with `why` and without `holding`. */
export async function ask(kept: Kept, peer: NodeId, request: NodeRequest, call: Call): Promise<KeepAnswer> {
  const why = whyNoSsh(kept)
  if (why !== undefined) return { why }
  return answerOf(await run(kept, peer, call, 'ssh', [...sshOptions(kept, peer), peer, commandFor(kept, request)]))
}

/**
 * Delivers the folder to a peer. The peer has the copy on disk if the answer has no `why`. Never rejects.
 * @param byContent compare the content of files, and not only their size and time.
 */
export async function deliver(
  kept: Kept,
  peer: NodeId,
  stamp: Stamp,
  byContent: boolean,
  call: Call,
  tries = tornTries,
): Promise<KeepAnswer> {
  const why = whyNoSsh(kept)
  if (why !== undefined) return { why }
  const beganMs = Date.now()
  const ran = await run(kept, peer, call, 'rsync', [
    ...rsyncOptions,
    ...(byContent ? ['--checksum'] : []),
    `--rsh=ssh ${sshOptions(kept, peer).join(' ')}`,
    `--rsync-path=${commandFor(kept, { verb: 'offer', stamp })}`,
    `${kept.path}/`,
    `${peer}::copy/`,
  ])
  if (!isCopied(ran)) return answerOf(ran)
  const torn = await whyTorn(kept.path, beganMs).catch((error: Error) => error)
  if (torn instanceof Error) return { why: torn.message }
  if (torn === undefined) return ask(kept, peer, { verb: 'commit', stamp }, call)
  return tries > 1 ? deliver(kept, peer, stamp, true, call, tries - 1) : { why: torn }
}

/** Messages of ssh, each with its meaning and what to do. */
const failures: readonly (readonly [RegExp, string])[] = [
  [
    /Permission denied \(|tandem-keep: (command )?not found/,
    'its sshd refuses the key of this node; type "tandem keep setup", and check that PermitRootLogin is not "no" there',
  ],
  [/Host key verification failed/, 'its host key is unknown or has changed; if you know why, type: tandem keep setup'],
  [/Could not resolve hostname/, 'its name is unknown here; add it to /etc/hosts'],
  [
    /Connection refused/,
    `no sshd runs there; type there: ${toInstall('openssh-server')}; systemctl start ${ownInstaller() === 'dnf' ? 'sshd' : 'ssh'}`,
  ],
  [/timed out|No route to host|Network is unreachable|not responding/, 'ssh gets no answer; check the network'],
]

function answerOf(ran: Ran): KeepAnswer {
  const answer = answerIn(ran.output)
  if (answer !== undefined) return answer
  const known = failures.find(([pattern]) => pattern.test(ran.output))
  // The first message names the cause. The last one of rsync only says that it failed.
  const [first = ''] = ran.output.trim().split('\n')
  return { why: known?.[1] ?? explain({ ...ran, command: ran.command.split(' ')[0]!, output: lastLine(first) }) }
}
