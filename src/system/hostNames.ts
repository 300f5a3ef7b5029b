/**
 * Finds the addresses of host names. Node.js would do that in the threads that also write the state to disk, and cannot end a
 * look-up that hangs. So each name gets at most one child process, and keeps its last addresses while no name server answers.
 */

import { statSync } from 'node:fs'
import { isIP, type LookupFunction, type Socket } from 'node:net'
import { unlessThrows } from '../common/unlessThrows.ts'
import { nowMs, ownRound } from './clock.ts'
import program from './lookUp.pl' with { type: 'text' }
import { readText } from './optionalFiles.ts'
import { fixedEnvironment, startProcess } from './program.ts'

/** The codes are those of Node.js: the name is unknown, or no name server answers. */
type Found = readonly string[] | 'ENOTFOUND' | 'EAI_AGAIN'

interface Name {
  found: Found
  /** The addresses are from an earlier look-up, because the last one got no answer. */
  isStale: boolean
  endedAtMs: number
  open?: { readonly beganAtMs: number; readonly ended: Promise<void> } | undefined
}

/** One for the process, so that the addresses outlive a reload. */
const names = new Map<string, Name>()

/** A result is used this long, so that a short interval does not start a process each time. */
const freshMs = 5_000
const failedMs = 1_000
/** With addresses at hand, a caller waits only this long for newer ones. */
const patienceMs = 100
/** The shortest time after which the C library gives up on a name server. */
const silentMs = 1_000

/** For the option `lookup` of a connection. */
export const lookUp: LookupFunction = (host, { all }, answer) =>
  void addressesOf(host).then(found => {
    if (typeof found === 'string')
      return answer(Object.assign(new Error(`getaddrinfo ${found} ${host}`), { code: found }), '')
    const list = found.map(address => ({ address, family: isIP(address) }))
    return all ? answer(null, list) : answer(null, list[0]!.address, list[0]!.family)
  })

export async function addressesOf(host: string): Promise<Found> {
  const fixed = fixedAddresses(host)
  if (fixed.length > 0) return fixed
  const name = refreshed(host, freshMs)
  const { open, found } = name
  if (open === undefined) return found
  if (typeof found === 'string') await open.ended
  else if (!name.isStale && nowMs() < open.beganAtMs + patienceMs)
    await Promise.race([open.ended, new Promise(resolve => setTimeout(resolve, patienceMs))])
  return name.found
}

/** The addresses that are known without waiting. They are looked up anew if they are older than a minute. */
export function knownAddresses(host: string): readonly string[] {
  const fixed = fixedAddresses(host)
  const found = fixed.length > 0 ? fixed : refreshed(host, 60_000, 60_000).found
  return typeof found === 'string' ? [] : found
}

/** `open`: a look-up is under way, and there is no address to use meanwhile. `stale`: an earlier one is used. */
export function lookUpState(host: string): 'open' | 'stale' | undefined {
  const name = names.get(host)
  if (name === undefined || fixedAddresses(host).length > 0) return undefined
  if (typeof name.found === 'string') return name.open && 'open'
  return name.isStale || (name.open && nowMs() - name.open.beganAtMs > 3 * silentMs) ? 'stale' : undefined
}

function refreshed(host: string, foundForMs: number, failedForMs = failedMs): Name {
  const name = names.get(host) ?? { found: 'EAI_AGAIN', isStale: false, endedAtMs: Number.NEGATIVE_INFINITY }
  names.set(host, name)
  if (name.open || nowMs() - name.endedAtMs < (typeof name.found === 'string' ? failedForMs : foundForMs)) return name
  const ended = askSystem(host).then(found => {
    name.isStale = found === 'EAI_AGAIN' && typeof name.found !== 'string'
    if (!name.isStale) name.found = found
    name.endedAtMs = nowMs()
    name.open = undefined
  })
  name.open = { beganAtMs: nowMs(), ended }
  return name
}

async function askSystem(host: string): Promise<Found> {
  await ownRound()
  const child = startProcess('perl', ['-mPOSIX', '-e', program, `${silentMs / 1_000}`], {
    stdio: ['pipe', 'pipe', 'ignore'],
    cwd: '/',
    env: fixedEnvironment(),
  })
  // A command such as `tandem agent test` must not wait for a look-up that it has given up.
  child.unref()
  for (const pipe of [child.stdin, child.stdout]) (pipe as Socket | null)?.on('error', () => {}).unref()
  child.stdin?.end(`${host}\n`)
  let output = ''
  child.stdout?.on('data', chunk => (output += chunk))
  await new Promise(resolve => child.on('error', resolve).on('close', resolve))
  const addresses = [...new Set(output.split('\n').filter(line => isIP(line) !== 0))]
  return addresses.length > 0 ? addresses : output === 'unknown\n' ? 'ENOTFOUND' : 'EAI_AGAIN'
}

/** /etc/hosts can be a long block list, so it is searched only when it has changed. */
let listed = { stamp: '', byName: new Map<string, readonly string[]>() }

/** The addresses for which no name server is needed. */
function fixedAddresses(host: string): readonly string[] {
  if (isIP(host) !== 0) return [host]
  const stamp = stampOf('/etc/hosts')
  if (stamp !== listed.stamp) listed = { stamp, byName: new Map() }
  const found = listed.byName.get(host) ?? addressesInHosts(readText('/etc/hosts'), host)
  listed.byName.set(host, found)
  return found.length === 0 && /(^|\.)localhost\.?$/i.test(host) ? ['127.0.0.1', '::1'] : found
}

function stampOf(path: string): string {
  const file = unlessThrows(() => statSync(path))
  return file ? `${file.ino} ${file.size} ${file.ctimeMs}` : ''
}

/** All addresses that this text of /etc/hosts has for a name. */
export function addressesInHosts(hosts: string, host: string): readonly string[] {
  const name = RegExp.escape(host.replace(/\.$/, ''))
  const lines = hosts.matchAll(new RegExp(`^[ \\t]*([^\\s#]+)(?=[ \\t])[^\\n#]*?[ \\t]${name}\\.?(?![^\\s#])`, 'gim'))
  return [...new Set([...lines].map(([, address]) => address!).filter(address => isIP(address) !== 0))]
}
