/** Sends requests and copies to another node, with ssh and rsync. bin/keep-receive answers there. */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { needsWholeCopies } from '../../common/release05.ts'
import type { NodeId } from '../../common/types.ts'
import type { Stamp } from '../../resources/keptCopy.ts'
import { notInstalled, ownInstaller, toInstall } from '../../system/installAdvice.ts'
import { fileName } from '../../system/logs.ts'
import { findProgram } from '../../system/program.ts'
import { explain, lastLine, type Ran } from '../../system/ran.ts'
import { accepted, type Base, changesOf } from './changes.ts'
import type { Kept } from './folder.ts'
import { answerIn, type KeepAnswer, type NodeRequest } from './requests.ts'
import { isCopied, rsyncOptions, whySpoiled, withPaths } from './rsync.ts'

export const keyFile = (keyDir: string): string => join(keyDir, 'id_ed25519')
export const knownHostsFile = (keyDir: string): string => join(keyDir, 'known_hosts')

export const askLimitMs = 5_000
/** How often in a row a copy is made if a change of the folder has spoiled it. */
const mostTries = 3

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
 * What a copy compares. `changes` and `unsure` send only the changes if they are known, and else compare all content, as `all` does.
 * Release 0.5.0 always gets the whole folder; with `changes`, only sizes and times are compared for it.
 */
export type Extent = 'changes' | 'unsure' | 'all'

/** Delivers the folder to a peer. The peer has the copy on disk if the answer has no `why`. Never rejects. */
export async function deliver(kept: Kept, peer: NodeId, stamp: Stamp, extent: Extent, call: Call): Promise<KeepAnswer> {
  const why = whyNoSsh(kept)
  if (why !== undefined) return { why }
  const changes = changesOf(kept)
  const isOld = needsWholeCopies(kept.host.cluster?.releaseOf?.(peer))

  const rsync = (request: NodeRequest, options: readonly string[]): Promise<Ran> =>
    run(kept, peer, call, 'rsync', [
      ...[...rsyncOptions, '--quiet', ...options],
      `--rsh=ssh ${sshOptions(kept, peer).join(' ')}`,
      `--rsync-path=${commandFor(kept, request)}`,
      `${kept.path}/`,
      `${peer}::copy/`,
    ])

  async function send(base: Base | undefined, tries: number): Promise<KeepAnswer> {
    const { mark, files, folders, bytes } = await accepted(kept, 'folder')
    const paths = isOld ? undefined : changes.since(base?.mark, 'folder')
    const offer = { stamp, id: randomUUID(), size: { files, folders, bytes } }
    const request: NodeRequest =
      base && paths ? { verb: 'amend', ...offer, base: base.name } : { verb: 'offer', ...offer }
    const ran = isOld
      ? await rsync(request, extent === 'changes' && tries === mostTries ? ['--fsync'] : ['--fsync', '--checksum'])
      : await withPaths(kept, paths, options => rsync(request, options))
    if (!isCopied(ran)) {
      const refusal = answerIn(ran.output)
      if (paths === undefined || refusal?.holding || (!refusal && isOfSsh(ran))) return answerOf(ran)
      // rsync fails if a service removes a folder on the way to a path. The next list names that folder.
      return refusal || tries === 1 ? send(undefined, tries) : send(base, tries - 1)
    }
    await accepted(kept, 'folder')
    const spoiled = whySpoiled(kept, changes, mark, paths)
    if (spoiled !== undefined) return tries > 1 ? send({ name: offer.id, mark }, tries - 1) : { why: spoiled }
    // If the folder has changed meanwhile, another node may have got other files for the same stamp.
    const name = changes.changedAt() <= mark ? changes.contentName() : offer.id
    const answer = await ask(kept, peer, { verb: 'commit', stamp, id: offer.id, name }, call)
    if (answer.why === undefined) changes.shared.set(peer, { name, mark })
    return answer
  }

  const base = extent === 'all' ? undefined : changes.shared.get(peer)
  return send(base, mostTries).catch((error: Error) => ({ why: error.message }))
}

const isOfSsh = ({ end, output }: Ran): boolean =>
  end.by !== 'exit' || end.code === 255 || failures.some(([pattern]) => pattern.test(output))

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
