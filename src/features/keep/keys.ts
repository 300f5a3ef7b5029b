/** `tandem keep setup`, `key` and `trust`: the ssh keys with which nodes deliver copies to each other. */
import { existsSync, mkdirSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { keyDirIn } from '../../agents/keep/folder.ts'
import { keyFile, knownHostsFile } from '../../agents/keep/ssh.ts'
import { nodesWithGroups } from '../../config/nodes.ts'
import type { Settings } from '../../config/settings.ts'
import { runBySsh } from '../../remote/plainSsh.ts'
import { writeDurably } from '../../system/durableFiles.ts'
import { notInstalled, toInstall } from '../../system/installAdvice.ts'
import { findProgram, runBriefly } from '../../system/program.ts'
import { lastLine } from '../../system/ran.ts'

export interface KeyPlaces {
  readonly configDir: string
  readonly runDir: string
  readonly authorizedKeys: string
  /** The public host key of the sshd of this node. */
  readonly hostKey: string
}

const textOf = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '')
const publicKey = (path: string): string => textOf(path).trim().split(' ').slice(0, 2).join(' ')

/** Creates the key of this node if it has none. Returns one line: the node, its public key, and its host key. */
export async function keyLine({ self }: Settings, { configDir, hostKey }: KeyPlaces): Promise<string> {
  const missing = ['rsync', 'ssh-keygen'].find(program => findProgram(program) === undefined)
  if (missing !== undefined) throw new Error(notInstalled(missing))
  if (!existsSync(hostKey))
    throw new Error(`${hostKey} is missing; type "${toInstall('openssh-server')}", or name the file with --host-key`)
  const key = keyFile(keyDirIn(configDir))
  mkdirSync(dirname(key), { recursive: true, mode: 0o700 })
  if (!existsSync(key)) {
    const { failure } = await runBriefly('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', '', '-f', key], {
      limitMs: 60_000,
    })
    if (failure !== undefined) throw new Error(`ssh-keygen could not write ${key}: ${failure}`)
  }
  return `${self} ${publicKey(`${key}.pub`)} ${publicKey(hostKey)}`
}

const keyPattern = '[a-z][a-z\\d@.-]+ [A-Za-z\\d+/]+=*'
const linePattern = new RegExp(`^(\\S+) (${keyPattern}) (${keyPattern})$`)

/** Lets the nodes in these lines of `keyLine` deliver copies here, and records their host keys. Returns the nodes. */
export async function trust(text: string, settings: Settings, places: KeyPlaces): Promise<readonly string[]> {
  const lines = text.split('\n').filter(line => line.trim() !== '')
  const keys = lines.map(line => {
    const [, node = '', key, hostKey] = linePattern.exec(line.trim()) ?? []
    if (key === undefined) throw new Error(`"${line.slice(0, 40)}" is not a line that "tandem keep key" prints`)
    if (!nodesWithGroups(settings).some(one => one === node))
      throw new Error(`${node} is not a node in ha.cf that can run groups`)
    return { node, key, hostKey }
  })
  if (keys.length === 0) throw new Error('no keys given; give the lines that "tandem keep key" prints on the nodes')
  const program = join(dirname(realpathSync(process.argv[1]!)), '..', 'bin', 'keep-receive')
  const options = `restrict,command="${program} ${resolve(places.runDir)}"`
  await replaceLines(
    places.authorizedKeys,
    line => keys.some(({ node }) => line.endsWith(` tandem-keep@${node}`)),
    keys.map(({ node, key }) => `${options} ${key} tandem-keep@${node}`),
  )
  await replaceLines(
    knownHostsFile(keyDirIn(places.configDir)),
    line => keys.some(({ node }) => line.startsWith(`${node} `)),
    keys.map(({ node, hostKey }) => `${node} ${hostKey}`),
  )
  return keys.map(({ node }) => node)
}

async function replaceLines(path: string, isOld: (line: string) => boolean, added: readonly string[]): Promise<void> {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
  const before = textOf(path).trimEnd()
  const others = before === '' ? [] : before.split('\n').filter(line => !isOld(line))
  await writeDurably(existsSync(path) ? realpathSync(path) : path, `${[...others, ...added].join('\n')}\n`)
}

/** Exchanges the keys of all nodes, with the operator's own ssh login. Returns the nodes. */
export async function setUp(settings: Settings, places: KeyPlaces): Promise<readonly string[]> {
  const others = nodesWithGroups(settings).filter(node => node !== settings.self)
  const lines = [await keyLine(settings, places)]
  for (const node of others) {
    const line = (await runThere(node, 'key', '')).split('\n').findLast(one => one.startsWith(`${node} `))
    if (line === undefined)
      throw new Error(`the host that ssh reaches as ${node} has another node name; check /etc/hosts`)
    lines.push(line)
  }
  const nodes = await trust(lines.join('\n'), settings, places)
  for (const node of others) await runThere(node, 'trust', lines.join('\n'))
  return nodes
}

async function runThere(node: string, verb: string, input: string): Promise<string> {
  const { code, stdout, stderr } = await runBySsh(node, ['tandem', 'keep', verb], input)
  if (code === 0) return stdout
  throw new Error(
    `"ssh ${node} tandem keep ${verb}" failed: ${lastLine(stderr)}\nto exchange the keys without a root login, see: tandem keep setup --help`,
  )
}
