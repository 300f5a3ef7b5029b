/** Collects the facts that `tandem check --live` compares between nodes, such as user IDs and package versions. */
import { createHash } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as v from 'valibot'
import about from '../../../package.json' with { type: 'json' }
import type { Agent } from '../../agents/base/agent.ts'
import type { Host } from '../../agents/base/host.ts'
import { isProblem } from '../../agents/base/results.ts'
import { serviceAccounts as accounts, builtins } from '../../agents/builtins.ts'
import { parseMountSpec } from '../../agents/filesystem/mountSpec.ts'
import { bindContext, resolve } from '../../agents/resolve.ts'
import type { NodeId } from '../../common/types.ts'
import { isPrintable, printable } from '../../common/untrustedText.ts'
import { oddCharacterIn } from '../../config/characters.ts'
import { mostFileBytes } from '../../config/limits.ts'
import type { Settings } from '../../config/settings.ts'
import { inventoryReader } from '../../files/inventory.ts'
import { unattendedSsh } from '../../remote/plainSsh.ts'
import { hasData, isStorage } from '../../resources/safetyClass.ts'
import { ownInstaller } from '../../system/installAdvice.ts'
import { filesHere } from '../../system/program.ts'
import { explain } from '../../system/ran.ts'
import { readBytes } from '../../system/readBytes.ts'
import { decode } from '../../system/text.ts'
import { objectsWith } from './jsonInText.ts'
import { programFacts } from './programFacts.ts'

export const factsSchema = 'tandem/facts/v1'

/** A text from another node. It will be printed on a terminal, so control characters are refused. */
const Text = v.pipe(v.string(), v.maxLength(1_000), v.check(isPrintable, 'a text has control characters'))
const Texts = v.record(Text, Text)

export const Facts = v.object({
  schema: v.literal(factsSchema),
  node: Text,
  /** The version of tandem. */
  version: Text,
  /** The wall clock when the facts were gathered, milliseconds since 1970. */
  atMs: v.number(),
  configDigest: v.number(),
  groupsDigest: v.number(),
  /** `uid:gid` of each service account. */
  users: Texts,
  /** `gid` of each group of a service account. */
  groups: Texts,
  /** SHA256 fingerprints of the ssh keys of the host, by kind of key. */
  hostKeys: Texts,
  /** SHA256 fingerprints of the ssh keys of service accounts, by `user/kind`. */
  userKeys: Texts,
  /** Symbolic links to a file system that a resource in haresources mounts, with their targets. */
  links: Texts,
  /** Versions of packages. */
  packages: Texts,
  /** The SHA256 sum of each program that a resource needs, or `missing`, by path. A node with another release may leave it out. */
  programs: v.optional(Texts),
  /** What needs each program, by path. Only for the resources that run on the node. */
  programUses: v.optional(Texts),
  /** The settings and packages of the services. A node with another release may leave it out. */
  inventory: v.optional(Texts),
  /** Whether a disk or a database of a group runs on the node. Missing: no group has data, or the node has another release. */
  serves: v.optional(v.boolean()),
})
export type Facts = v.InferOutput<typeof Facts>

export interface PeerFacts {
  readonly facts: Facts
  /** How the facts came to this node: `by ssh`, or `from beta.json`. */
  readonly by: string
  /** How far the other node's clock is from ours. Missing if the facts come from a file, because its age is unknown. */
  readonly skew?: Skew
}

/** The difference between two clocks, positive if the clock of the other node is ahead. */
export interface Skew {
  readonly apartMs: number
  /** By how much `apartMs` can be wrong: half the time that the ssh command took. */
  readonly uncertainMs: number
}

type Problem = { readonly problem: string }

/** Parses the output of `tandem facts`. Skips other text, such as a greeting that the ssh login prints. */
export function readFacts(output: string): Facts | Problem {
  const all = allFactsIn(output)
  return 'problem' in all ? all : all[0]!
}

/** The facts of one or more nodes, in any layout of JSON. Of several facts of one node, the newest count. */
function allFactsIn(output: string): readonly Facts[] | Problem {
  const newest = new Map<string, Facts>()
  for (const found of objectsWith('tandem/facts/', output)) {
    if ('damage' in found) return { problem: `the facts ${found.damage}; print them again with "tandem facts"` }
    const read = v.safeParse(Facts, found.value, { abortEarly: true })
    if (!read.success) {
      const [issue] = read.issues
      const detail = printable(`${v.getDotPath(issue) ?? 'the object'}: ${issue.message}`).slice(0, 200)
      return { problem: `the facts are damaged or from another version of tandem: ${detail}` }
    }
    const { atMs } = read.output
    const node = read.output.node.trim().toLowerCase()
    const odd = oddCharacterIn(node)
    if (odd) return { problem: `the name of the node contains ${odd.name}; ${odd.fix}` }
    if (atMs >= (newest.get(node)?.atMs ?? atMs)) newest.set(node, { ...read.output, node })
  }
  return newest.size > 0 ? [...newest.values()] : { problem: 'no facts found; "tandem facts" prints them' }
}

/** The file may be a pipe, such as /dev/stdin. */
export function factsFromFile(file: string): readonly Facts[] | Problem {
  const read = readBytes(file, mostFileBytes, 'read')
  if (read.is !== 'read')
    return { problem: `cannot read ${file}: ${read.is === 'missing' ? 'it does not exist' : read.why}` }
  const decoded = decode(read.bytes)
  if ('unreadable' in decoded) return { problem: `cannot read ${file}: ${decoded.unreadable}; ${decoded.fix}` }
  const facts = allFactsIn(decoded.text)
  return 'problem' in facts ? { problem: `${file}: ${facts.problem}` } : facts
}

/**
 * Runs `tandem facts` on the node. Fails if ssh would ask for a password.
 * @param addresses where it may be, for an ssh that knows it only by its address, as after `tandem migrate --peer ADDRESS`.
 */
export async function factsBySsh(
  host: Host,
  node: NodeId,
  addresses: readonly string[] = [],
): Promise<PeerFacts | { readonly problem: string }> {
  const byName = await factsFrom(host, node)
  if (!('problem' in byName && /Host key verification failed|Could not resolve hostname/.test(byName.problem)))
    return byName
  for (const address of addresses) {
    const found = await factsFrom(host, address)
    if ('facts' in found && found.facts.node === node) return found
  }
  return byName.problem.includes('Host key')
    ? {
        problem: `ssh does not know the host key of ${node}, or knows another one. To see which, and to accept it, type: ssh ${node} true`,
      }
    : byName
}

async function factsFrom(host: Host, node: string): Promise<PeerFacts | { readonly problem: string }> {
  const ssh = unattendedSsh(node, ['tandem', 'facts'])
  const beforeMs = Date.now()
  // The other node runs several programs, and gives each of them 10 s.
  const ran = await host.run({ resource: 'facts', action: 'ready', ...ssh, timeoutMs: 90_000 })
  const afterMs = Date.now()
  if (!ran.ok) return { problem: explain(ran) }
  const facts = readFacts(ran.output)
  if ('problem' in facts) return { problem: `ssh ${node} tandem facts: ${facts.problem}` }
  const uncertainMs = (afterMs - beforeMs) / 2
  return { facts, by: 'by ssh', skew: { apartMs: facts.atMs - (beforeMs + afterMs) / 2, uncertainMs } }
}

const compared = (what: keyof NonNullable<Agent['compared']>): readonly string[] =>
  builtins.flatMap(agent => agent.compared?.[what] ?? [])

const packages = ['tandem', ...compared('packages')]
const rpmPackages = compared('rpmPackages')

/** Makes dpkg-query(1) print the state, name and version of each package. */
const packageFormat = `${['db:Status-Abbrev', 'Package', 'Version'].map(field => `\${${field}}`).join(' ')}\\n`

/** The folders that are searched for symbolic links to a shared disk. Administrators usually create such links here. */
const linkFolders = ['/etc', '/usr/local', '/var/lib', '/var/log', '/var/www', '/srv', '/opt']

/**
 * Collects the user IDs, ssh keys, symbolic links, package versions and programs of this node. Changes nothing on it.
 * @param others the facts of other nodes. The result also says whether this node has the programs that they need.
 */
export async function gatherFacts(
  host: Host,
  settings: Settings,
  configDir: string,
  others: readonly Facts[] = [],
): Promise<Facts> {
  const run = async (file: string, args: readonly string[]): Promise<readonly string[]> => {
    const ran = await host.run({ resource: 'facts', action: 'ready', file, args, timeoutMs: 10_000 })
    return ran.output.split('\n')
  }
  const passwd = (await run('getent', ['passwd', ...accounts])).map(line => line.split(':'))
  const group = (await run('getent', ['group', ...accounts])).map(line => line.split(':'))
  const users = passwd.filter(([name = '']) => accounts.includes(name))
  const askedPaths = others.flatMap(({ programUses = {} }) => Object.keys(programUses))
  return {
    schema: factsSchema,
    node: settings.self,
    version: about.version,
    atMs: Date.now(),
    configDigest: settings.configDigest,
    groupsDigest: settings.groupsDigest,
    users: Object.fromEntries(users.map(([name, , uid, gid]) => [name, `${uid}:${gid}`])),
    groups: Object.fromEntries(
      group.filter(([name = '']) => accounts.includes(name)).map(([name, , gid]) => [name, gid]),
    ),
    hostKeys: fingerprints('/etc/ssh', /^ssh_host_(\w+)_key\.pub$/, ''),
    userKeys: Object.assign(
      {},
      ...users.map(([name = '', , , , , home = '']) => fingerprints(join(home, '.ssh'), /^id_(\w+)\.pub$/, `${name}/`)),
    ),
    links: readLinks(await run('find', findArguments(settings))),
    packages: readVersions(
      await (ownInstaller() === 'dnf'
        ? run('rpm', ['-q', '--qf', 'ii %{NAME} %{VERSION}-%{RELEASE}\\n', ...packages, ...rpmPackages])
        : run('dpkg-query', ['-W', '-f', packageFormat, ...packages])),
    ),
    inventory: Object.fromEntries(await inventoryReader(settings, host)()),
    ...(await servesData(host, settings, configDir)),
    ...(await programFacts(host, settings, configDir, askedPaths)),
  }
}

async function servesData(host: Host, settings: Settings, configDir: string): Promise<Pick<Facts, 'serves'>> {
  const groups = settings.groups.filter(group => hasData(group) && group.homes.includes(settings.self))
  for (const group of groups)
    for (const resource of group.resources.filter(isStorage)) {
      const bound = resolve(resource, bindContext(resource, group, settings, configDir), filesHere)
      if (!isProblem(bound) && (await bound.monitor(host)).status === 'running') return { serves: true }
    }
  return groups.length > 0 ? { serves: false } : {}
}

/** The arguments of find(1) that search for symbolic links to the file systems of haresources. */
function findArguments({ groups }: Settings): readonly string[] {
  const mounts = groups.flatMap(({ resources }) => resources.filter(({ agent }) => agent === 'Filesystem'))
  const folders = mounts.flatMap(({ args }) => {
    const parsed = parseMountSpec(args)
    return 'problem' in parsed ? [] : [parsed.directory]
  })
  const targets = folders.flatMap(folder => ['-o', '-lname', folder, '-o', '-lname', `${folder}/*`])
  // Each target begins with `-o` (or), so `-false` comes first. It also keeps the parentheses from being empty.
  return [...linkFolders, '-maxdepth', '2', '-type', 'l', '(', '-false', ...targets, ')', '-printf', 'link\t%p\t%l\n']
}

const readLinks = (lines: readonly string[]): Record<string, string> =>
  Object.fromEntries(
    lines
      .map(line => line.split('\t'))
      .flatMap(([word, path, to]) => (word === 'link' && path && to ? [[path, to]] : [])),
  )

/** The versions of the installed packages, from lines such as `ii nginx 1.22.1-9`. */
const readVersions = (lines: readonly string[]): Record<string, string> =>
  Object.fromEntries(
    lines.flatMap(line => {
      const [, name, version] = /^ii +(\S+) (\S+)$/.exec(line) ?? []
      return name && version ? [[name, version]] : []
    }),
  )

/** The fingerprints of all public keys in a folder, as `ssh-keygen -l` prints them. None if the folder cannot be read. */
function fingerprints(folder: string, name: RegExp, prefix: string): Record<string, string> {
  try {
    const found = readdirSync(folder).flatMap(file => {
      const kind = name.exec(file)?.[1]
      const key = kind && readFileSync(join(folder, file), 'utf8').split(' ')[1]
      if (!kind || !key) return []
      const hash = createHash('sha256').update(Buffer.from(key, 'base64')).digest('base64').replace(/=+$/, '')
      return [[`${prefix}${kind}`, `SHA256:${hash}`]]
    })
    return Object.fromEntries(found)
  } catch {
    return {}
  }
}
