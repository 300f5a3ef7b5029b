/** Reads the configuration files, and the facts about this host with which `readSettings` checks them. */

import { lstatSync, readFileSync } from 'node:fs'
import { hostname, networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { missingProgram, whyNoExactLease } from '../agents/address/gateTrial.ts'
import { isProblem } from '../agents/base/results.ts'
import { agentFacts, builtin, newGuardCheck } from '../agents/builtins.ts'
import { earlyContext, isReplaced, resolve, scriptFault } from '../agents/resolve.ts'
import { unitExists, unitName } from '../agents/systemd/lookup.ts'
import { comparable } from '../common/addresses.ts'
import { type Interface, readInterfaces } from '../common/hostNetwork.ts'
import type { NodeId, Resource, ResourceFacts } from '../common/types.ts'
import { unlessThrows } from '../common/unlessThrows.ts'
import type { ConfigFiles, HostFacts, SourceFile } from '../config/inputs.ts'
import { mostFileBytes } from '../config/limits.ts'
import type { Operations } from '../config/operations.ts'
import type { AddressFacts } from '../config/serviceAddress.ts'
import { linesOf } from '../config/text.ts'
import { addressesInHosts } from '../system/hostNames.ts'
import { filesIn, readText } from '../system/optionalFiles.ts'
import { ownedOf } from '../system/owners.ts'
import { filesHere, findProgram, fixedEnvironment, isExecutable, outputNow, resultNow } from '../system/program.ts'
import { programFault } from '../system/programFault.ts'
import { readBytes } from '../system/readBytes.ts'
import { ownedOfCommand, ownedOfTools } from '../system/rootPrograms.ts'
import { decode } from '../system/text.ts'
import { linkFacts } from './linkPlaces.ts'
import { watchdogFacts } from './watchdogFacts.ts'

export { watchdogFacts }

export function readFiles(configDir: string): ConfigFiles {
  return {
    haCf: readSource(join(configDir, 'ha.cf')),
    haResources: readSource(join(configDir, 'haresources')),
    authKeys: readSource(join(configDir, 'authkeys')),
    agentsIni: readSource(join(configDir, 'agents.ini')),
  }
}

/** The first comment of each whole check of 0.4.0. That of bin/setup/call-check.sh begins with these words. */
const oldCheck = /^# .+\. Written by "tandem setup", for the key check/m

/** One trial serves the whole process, once its programs are installed. tandemd reads changed files in a new one. */
const leaseTrial = once(() => ({ why: whyNoExactLease() }))

/** The node name is `nodeName` (`--node`), else the first line of `nodeinfo` in the config folder, else `uname -n`. */
export function hostFacts(configDir: string, hasScript: HostFacts['hasScript'], nodeName?: string): HostFacts {
  const name = nodeName ?? readNodeInfo(configDir) ?? hostname()
  const gateways = once(() => gatewaysIn(['-4', '-6'].map(showDefaultRoutes).join('')))
  const hosts = once(() => readText('/etc/hosts'))
  return {
    nodeName: name,
    hasScript,
    scriptFolder: ownedOf(join(configDir, 'resource.d')),
    scriptOf(resource) {
      const found = resolve(resource, earlyContext(resource, name as NodeId, configDir), filesHere)
      return 'from' in found && found.from?.startsWith('/') ? ownedOf(found.from) : undefined
    },
    scriptFault: resource => scriptFault(resource, earlyContext(resource, name as NodeId, configDir), filesHere),
    programFault,
    isOldCheck: path => path.startsWith(join(configDir, 'resource.d/')) && oldCheck.test(readText(path)),
    programAt(program) {
      const path = program.includes('/') ? program : findProgram(program)
      return path !== undefined && isExecutable(path) ? ownedOf(path) : []
    },
    commandAt: ownedOfCommand,
    toolsOwned: ownedOfTools,
    fileAt: ownedOf,
    ...protectionFacts(),
    whyNoExactLease: () => missingProgram() ?? leaseTrial().why,
    interfaces: interfaceNames(),
    ...linkFacts(showInterfaces),
    isExecutable,
    hostAddress: host => addressInHosts(hosts(), host),
    hostAddresses: host => addressesInHosts(hosts(), host),
    hasUser,
    addressFacts: addressFacts(),
    isGateway: address => gateways().includes(address),
    ...agentFacts,
    factsOf: factsIn(configDir),
    settingsProblem: (resource, operations, node) => settingsProblem(configDir, resource, operations, node),
    doubtsAbout: ({ agent }, operations) => builtin(agent)?.doubtsAbout?.(operations) ?? [],
    movesData: agent => builtin(agent)?.meta.movesData === true,
  }
}

/** What protects storage on this host. */
export const protectionFacts = (): Pick<HostFacts, 'watchdog' | 'isGuarded'> => ({
  watchdog: device => watchdogFacts(device),
  isGuarded: newGuardCheck(),
})

/** Undefined if a directory server does not answer in time. */
function hasUser(name: string): boolean | undefined {
  if (`\n${readText('/etc/passwd')}`.includes(`\n${name}:`)) return true
  const { status } = resultNow('getent', ['passwd', '--', name], { env: fixedEnvironment(), timeout: 1_000 })
  return status === 0 || status === 2 ? status === 0 : undefined
}

/** What the built-in agents say about a resource, on a host with the scripts of this folder. */
export const factsIn =
  (configDir: string) =>
  (resource: Resource, operations?: Operations): ResourceFacts =>
    isReplaced(resource, configDir, filesHere)
      ? { isReplaced: true }
      : (agentFacts.factsOf?.(resource, operations) ?? {})

/** For facts that are needed for each of perhaps thousands of addresses, or for none. */
function once<T extends object | string>(find: () => T): () => T {
  let found: T | undefined
  return () => (found ??= find())
}

/** Returns what is wrong with the settings of a resource in agents.ini. Its arguments in haresources are checked elsewhere. */
function settingsProblem(configDir: string, resource: Resource, operations: Operations, node: NodeId) {
  const agent = builtin(resource.agent)
  if (agent?.meta.keys === undefined) return undefined
  const context = earlyContext(resource, node, configDir)
  if (isProblem(agent.bind(resource.args, context))) return undefined
  const bound = agent.bind(resource.args, { ...context, operations })
  return isProblem(bound) ? bound.problem.replace(/^agents\.ini: /, '') : undefined
}

/** Whether a resource of this name exists: built-in agent, resource.d, init script, systemd unit or OCF agent. */
export function scriptFinder(configDir: string): (name: string) => boolean {
  return name => {
    if (builtin(name) !== undefined) return true
    const scripts = [join(configDir, 'resource.d', name), join('/etc/ha.d/resource.d', name), join('/etc/init.d', name)]
    if (scripts.some(isExecutable)) return true
    const unit = unitName(name)
    if (!isProblem(unit) && unitExists(unit, filesHere.exists)) return true
    return ocfProviders.some(provider => isExecutable(join('/usr/lib/ocf/resource.d', provider, name)))
  }
}

const ocfProviders = ['heartbeat', 'linbit', 'pacemaker']

export function readSource(name: string): SourceFile {
  const found = readBytes(name, mostFileBytes)
  if (found.is === 'missing') return { name, text: undefined }
  if (found.is !== 'read')
    return { name, text: undefined, [found.is === 'dead link' ? 'deadLink' : 'unreadable']: found.why }
  const { mode, uid } = found.stats
  const isSymlink = lstatSync(name, { throwIfNoEntry: false })?.isSymbolicLink() === true
  const facts = { name, mode: mode & 0o7777, uid, isSymlink, owned: ownedOf(name) }
  const decoded = decode(found.bytes)
  return 'text' in decoded ? { ...facts, text: decoded.text } : { ...facts, text: undefined, ...decoded }
}

function readNodeInfo(configDir: string): string | undefined {
  const [line = ''] = (readSource(join(configDir, 'nodeinfo')).text ?? '').split('\n')
  const first = linesOf(line.trim())[0]?.trim()
  return first === '' ? undefined : first
}

/** The network interfaces; undefined: not known. Reads /proc/net/dev, because it also lists interfaces without an address. */
function interfaceNames(): readonly string[] | undefined {
  try {
    return readFileSync('/proc/net/dev', 'utf8')
      .split('\n')
      .slice(2)
      .flatMap(line => line.split(':')[0]?.trim() || [])
  } catch {
    const names = Object.keys(networkInterfaces())
    return names.length > 0 ? names : undefined
  }
}

/** Returns a function that looks up what this host knows about an address. It starts `ip` at most once, and only when needed. */
export function addressFacts(): (address: string, nodes: readonly string[]) => AddressFacts {
  const interfaces = once(showInterfaces)
  const here = once(
    () => new Set(Object.values(networkInterfaces()).flatMap(list => list?.map(one => comparable(one.address)) ?? [])),
  )
  const hosts = once(() => linesByAddress(readText('/etc/hosts')))
  const bootFiles = once(() =>
    ['/etc/network/interfaces', ...filesIn('/etc/network/interfaces.d')].map(path => ({ path, text: readText(path) })),
  )
  return (address, nodes) => {
    const node = nodeInHosts(hosts().get(address) ?? '', address, nodes)
    const bootFile = bootFiles().find(({ text }) => givesAtBoot(text, address))?.path
    return {
      ...ownPlace(here().has(address) ? interfaces() : [], address),
      ...(node === undefined ? {} : { node }),
      ...(bootFile === undefined ? {} : { bootFile }),
    }
  }
}

function linesByAddress(hosts: string): ReadonlyMap<string, string> {
  const lines = new Map<string, string>()
  for (const line of hosts.split('\n')) {
    const address = comparable(line.trim().split(/\s/)[0]!)
    lines.set(address, `${lines.get(address) ?? ''}${line}\n`)
  }
  return lines
}

function ownPlace(interfaces: readonly Interface[], address: string): Pick<AddressFacts, 'device' | 'alone'> {
  for (const { device, addresses } of interfaces) {
    const own = addresses.filter(one => one.own)
    const found = own.find(one => comparable(one.address) === address)
    if (device !== 'lo' && found)
      return { device, alone: own.filter(({ family }) => family === found.family).length === 1 }
  }
  return {}
}

/** Finds the node in lines of /etc/hosts such as `10.0.0.2  beta.example.com beta`. */
export function nodeInHosts(hosts: string, address: string, nodes: readonly string[]): string | undefined {
  for (const line of hosts.split('\n')) {
    const [at = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/)
    if (comparable(at) !== address) continue
    const node = nodes.find(name => names.some(known => known.toLowerCase() === name))
    if (node !== undefined) return node
  }
  return undefined
}

/** Finds the address of a host by one of its names. */
export function addressInHosts(hosts: string, host: string): string | undefined {
  const lines = hosts.split('\n').map(line => line.replace(/#.*/, '').trim().toLowerCase().split(/\s+/))
  return lines.find(([, ...names]) => names.includes(host.toLowerCase()))?.[0]
}

/**
 * Whether the file configures the address at boot; see interfaces(5). The loopback interface does not count: servers behind a load
 * balancer have the service address there.
 */
export function givesAtBoot(text: string, address: string): boolean {
  const stanzas = text.split(/^(?=[ \t]*(?:iface|auto|allow-\S+|mapping|source\S*)\s)/m)
  return stanzas
    .filter(stanza => /^\s*iface\s+(?!lo\b)/.test(stanza))
    .some(stanza =>
      [...stanza.matchAll(/^[ \t]*address\s+([^\s/]+)/gm)].some(([, at = '']) => comparable(at) === address),
    )
}

/** The routers in the output of `ip route`, normalized by `comparable`. */
export const gatewaysIn = (routes: string): readonly string[] =>
  [...routes.matchAll(/\bvia (?:inet6 )?(\S+)/g)].map(([, address = '']) => comparable(address))

/** Returns the default routes as `ip` prints them, or an empty text if `ip` fails. */
function showDefaultRoutes(family: string): string {
  return runIp(family, 'route', 'show', 'default')
}

/**
 * Lists the interfaces with their addresses. If `ip` fails, the list is empty, and the configuration check cannot notice that a
 * service address is the permanent address of this host.
 */
const showInterfaces = (): readonly Interface[] => unlessThrows(() => readInterfaces(runIp('-j', 'addr', 'show'))) ?? []

/** Empty if `ip` fails. */
const runIp = (...args: readonly string[]): string =>
  outputNow('ip', args, { timeout: 1_000, env: fixedEnvironment() }) ?? ''
