/** The connections of one command to the nodes of the cluster. */

import { isAbsolute, normalize, relative } from 'node:path'
import { exit } from '../../common/exitCodes.ts'
import { Failure, reworded } from '../../common/failure.ts'
import type { Folders } from '../../common/folders.ts'
import type { NodeId } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { findNode } from '../../config/nodes.ts'
import type { Settings } from '../../config/settings.ts'
import { readPresent } from '../../files/configuration.ts'
import { withText } from '../../files/sharedFiles.ts'
import { witnessAuthKeys } from '../../files/witnessKeys.ts'
import { connect } from '../../remote/connect.ts'
import type { RemoteFlags } from '../../remote/options.ts'
import type { Remote } from '../../remote/remote.ts'
import type { Terminal } from '../../system/terminal.ts'
import { instanceFolders, instancesFolder, listInstances, newInstance, withoutEscapes } from '../setup/witnessHost.ts'
import { askLocal, askRemote, type Member, NoFiles, wrongHost } from './member.ts'
import { isOfCluster, keyHash, keyTexts } from './nodeSide.ts'
import { alertFiles, askWitness } from './witnessAnswers.ts'

export interface ChangeFlags extends RemoteFlags {
  readonly dryRun: boolean
  readonly overwrite?: boolean
}

export interface ChangeSession {
  readonly flags: ChangeFlags
  readonly terminal: Terminal
  readonly configDir: string
  /** From the files on this node. */
  readonly settings: Settings
  readonly here: Member
  /** Files of the configuration folder that the administrator has named. */
  readonly named: readonly string[]
  /** Logs in to a node. `host`: where ssh connects to, if not to the name of the node. */
  logIn(name: string, host?: string): Promise<Remote>
  /** Reads the state of a node. `joinsAs`: the role of a machine that may have no files of this cluster yet. */
  meet(remote: Remote, joinsAs?: 'node' | 'witness'): Promise<Member>
  /** All nodes in ha.cf, apart from `except`. Rejects if one cannot be reached. */
  members(...except: readonly string[]): Promise<readonly Member[]>
  close(): void
}

/** @param borrow gives the logins of another command, which also closes them. */
export async function openSession(
  folders: Folders,
  files: readonly string[],
  flags: ChangeFlags,
  terminal: Terminal,
  borrow?: (name: string) => Promise<Remote>,
): Promise<ChangeSession> {
  const { configDir } = folders
  if (process.getuid?.() !== 0) throw new Failure('only root can change the cluster; type the command again with sudo')
  if (folders.runDir.startsWith(instanceFolders('').runDir))
    throw new Failure('a witness of several clusters cannot change them; type the command on a node of the cluster')
  const { settings } = readPresent(configDir, undefined)
  if (settings === undefined)
    throw new Failure(`the files in ${configDir} have errors; to see them, type: tandem check`, exit.failed)
  if (settings.self === settings.witness)
    throw new Failure(
      `this node is the witness: it only votes, and changes no files of the nodes; type the command on ${settings.nodes.filter(node => node !== settings.self).join(' or ')}`,
    )
  const named = files.map(file => nameIn(configDir, file))
  const more = [...named, ...passwordFiles(settings, configDir)]
  const ask = askLocal(settings.self, folders)
  const here = { ...(await ask('read', { more })), name: settings.self, ask }
  warnOfDamage(here.name, here.unread)
  const missing = named.find(name => !here.files[name])
  if (missing !== undefined) throw new Failure(`there is no file ${configDir}/${missing}`, exit.usage)
  const remotes: Remote[] = []

  function warnOfDamage(name: string, unread: readonly string[] = []): void {
    for (const text of unread) terminal.err(`warning: on ${name}, ${text}\n`)
  }

  async function logIn(name: string, host?: string): Promise<Remote> {
    if (borrow) return borrow(name)
    const remote = await connect(name, { ...flags, host, terminal })
    remotes.push(remote)
    return remote
  }

  /** Clusters may have nodes of the same names, so the key tells which instance is ours. */
  async function instanceOn(remote: Remote, isNew: boolean): Promise<string | undefined> {
    const { name } = remote
    const instances = await listInstances(remote).catch(reworded(why => `${name}: ${why}`, exit.failed))
    if (instances.length === 0) return undefined
    const self = settings!.self
    const ownKeys = withText(here.files['authkeys']!, witnessAuthKeys(settings!.keys, name))
    const found = await findInstances(remote, instances, self, [here.files, { authkeys: ownKeys }].flatMap(keyTexts))
    const ours = found.filter(one => one !== null)
    if (ours.length > 1)
      throw new Failure(
        `on ${name}, ${listed(ours)} in ${instancesFolder} all have the node ${self} and its key; each cluster needs one folder, and a key of its own`,
      )
    if (found.length > 0) return ours[0]
    if (isNew)
      return newInstance(
        settings!.nodes.filter(node => node !== name),
        instances,
      )
    throw new NoFiles(
      `${name} is the witness of other clusters, but no folder in ${instancesFolder} there has the node ${self} and a key of ${configDir}/authkeys\nIf you have replaced the key here, put it back, and type: tandem key rotate\nTo give ${name} such a folder, type: tandem node replace ${name}`,
      exit.failed,
    )
  }

  /** ha.cf may no longer list a host that is being removed. */
  const isNode = (name: string): boolean =>
    settings.nodes.some(node => node === name)
      ? name !== settings.witness
      : here.status?.nodes.some(node => node.name === name && !node.witness) === true

  async function meet(remote: Remote, joinsAs?: 'node' | 'witness'): Promise<Member> {
    const { name } = remote
    const isWitness = joinsAs ? joinsAs === 'witness' : !isNode(name)
    const instance = isWitness ? await instanceOn(withoutEscapes(remote), joinsAs === 'witness') : undefined
    const ask = isWitness ? askWitness(remote, instance, alertFiles(instance, here, configDir)) : askRemote(remote)
    // A witness that was set up before 0.5.0 may still have any file that was ever named in a push.
    const snapshot = await ask('read', { more: isWitness ? [...more, ...Object.keys(here.past)] : more })
    if (findNode(snapshot.hostName, [name as NodeId]) === undefined) throw wrongHost(name, snapshot.hostName)
    if (/^0(\.[0-4]\.|$)/.test(snapshot.version ?? '0'))
      throw new Failure(
        `nothing was changed, because ${name} has a Tandem before 0.5.0; upgrade Tandem there to 0.5.0 first`,
      )
    warnOfDamage(name, snapshot.unread)
    return { ...snapshot, name, ask, isWitness, instance }
  }

  async function members(...except: readonly string[]): Promise<readonly Member[]> {
    const found: Member[] = []
    for (const name of settings!.nodes.filter(node => !except.includes(node))) {
      const unreached = reworded(why => `${why}\n${adviceWithout(name, here)}`, exit.failed)
      found.push(name === here.name ? here : await meet(await logIn(name).catch(unreached)))
    }
    return found
  }

  const close = (): void => {
    for (const remote of remotes) remote.close()
  }
  return { flags, terminal, configDir, settings, here, named, logIn, meet, members, close }
}

/** HMAC-SHA256 replaces a longer key by its hash, so that hash signs like the key. */
const hmacBlockBytes = 64

/** The witness gets no hash of a long key. If the others find nothing, its files are compared here. */
async function findInstances(remote: Remote, instances: readonly string[], node: string, keys: readonly string[]) {
  const short = keys.filter(key => Buffer.byteLength(key) <= hmacBlockBytes)
  const found = await askWitness(remote)('findInstances', { instances, node, keys: short.map(keyHash) })
  if (found.length > 0 || short.length === keys.length) return found
  for (const instance of [...instances, null]) {
    const { files } = await askWitness(remote, instance ?? undefined)('read', { more: [] })
    if (isOfCluster(files, node, keys.map(keyHash))) found.push(instance)
  }
  return found
}

function adviceWithout(node: string, { status }: Member): string {
  const isDead = status?.nodes.some(({ name, state }) => name === node && state === 'dead')
  const advice = isDead
    ? ` If ${node} will not come back, set up a new machine and type: tandem node replace ${node}`
    : ''
  return `Nothing was changed, because the command needs ${node}.${advice}`
}

/** The path of a file relative to the configuration folder. */
function nameIn(configDir: string, file: string): string {
  const name = isAbsolute(file) ? relative(configDir, file) : normalize(file)
  if (name.startsWith('..')) throw new Failure(`${file} is not in ${configDir}; copy it with scp`, exit.usage)
  if (name === 'nodeinfo') throw new Failure('nodeinfo has the name of this node, so it must not be copied', exit.usage)
  return name
}

/** The files in the configuration folder from which `fence` lines read passwords. */
export function passwordFiles({ fences }: Settings, configDir: string): readonly string[] {
  const values = [...fences.values()].flat(2).flatMap(({ parameters }) => [...parameters.values()])
  const start = `@${configDir}/`
  return [...new Set(values.filter(value => value.startsWith(start)).map(value => value.slice(start.length)))]
}
