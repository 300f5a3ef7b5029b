/** What the tests at `deadtime` 1 and 4 share: nodes that run as systemd runs them, an observer of the service address, and nftables. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, expect } from 'vitest'
import { type Holders, holdersIn, service, silences, unanswered, watchHolders } from '../hosts/holders.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import {
  configure,
  type Files,
  group,
  log,
  type NodeTestbed,
  port,
  startDaemon,
  status,
  type TestNode,
  until,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

/** A file of the recipe for HAProxy, with the names and addresses of the testbed. */
export const recipeFile = (name: string): string =>
  readFileSync(join(import.meta.dirname, '../../etc-examples/haproxy-pair', name), 'utf8')
    .replaceAll('lb1', 'alpha')
    .replaceAll('lb2', 'beta')
    .replaceAll('10.0.0.', '10.77.0.')

/** The ha.cf of that recipe, with the times that `tandem setup` writes for this deadtime in seconds. */
export const haCfAt = (deadtime: 1 | 4): string =>
  deadtime === 1
    ? recipeFile('ha.cf')
    : recipeFile('ha.cf').replace(/^keepalive .*\nwarntime .*\ndeadtime .*/m, 'keepalive 250ms\nwarntime 1\ndeadtime 4')

export const bothAddresses = `${service.ipv4}/24/eth0 ${service.ipv6}/64/eth0`

export let holders: Holders

/** Each test gets new hosts, and `holders` watches them. The switch is the ping node of the recipe. */
export function useWatchedNodes(): void {
  useNodes({ eachTest: 'new hosts' })
  beforeEach(async ({ onTestFailed }) => {
    holders = await watchHolders(testbed.lan, { alpha: alpha.host.mac, beta: beta.host.mac })
    onTestFailed(() => console.error(lastLogs))
  })
  let lastLogs = ''
  afterEach(() => {
    const started = [alpha, beta].filter(node => existsSync(join(node.host.dir, 'tandemd.log')))
    lastLogs = started.map(node => `--- ${node.name}\n${log(node).split('\n').slice(-40).join('\n')}`).join('\n')
    return holders?.close()
  })
}

export function startPair(files: Files, programsOf = (_: TestNode): NodeTestbed => testbed): void {
  for (const node of [alpha, beta]) configure(node, files)
  for (const node of [alpha, beta]) startDaemon(programsOf(node), node)
}

export const otherThan = (node: TestNode): TestNode => (node === alpha ? beta : alpha)

/** Waits until both nodes say that all is well, and that the group `lb` runs on the same node. Returns that node. */
export async function untilSettled(): Promise<TestNode> {
  let said: string[] = []
  const isSettled = async (): Promise<boolean> => {
    const all = await Promise.all([alpha, beta].map(status))
    said = all.map(one =>
      one?.state === 'ok' && group(one, 'lb').state === 'running'
        ? group(one, 'lb').on.join()
        : JSON.stringify(one && [one.problems, one.groups]),
    )
    return testbed.nodes.has(said[0]!) && said[0] === said[1]
  }
  await until('"all well" on both nodes', 60_000, isSettled, 200).catch(error => {
    throw new Error(`${error.message}: ${said.join('\n')}`)
  })
  return testbed.node(said[0]!)
}

/** Asserts that this host has answered each question since that time, and the other host none. */
export async function expectAllAnswers(node: TestNode, fromMs: number, what = ''): Promise<void> {
  const seen = await holders.since(fromMs)
  expect(unanswered(seen, node.name), `${what} ${silences(seen, node.name).join(', ')}`).toBe(0)
  expect(new Set(seen.flatMap(holdersIn)), what).toEqual(new Set([node.name]))
}

/**
 * Drops everything between the nodes, or ends that; both still reach the switch. A node takes no address for which it gets an answer
 * to ARP, so only then is the lease all that protects.
 */
export async function separate(is: boolean): Promise<void> {
  const lines = [alpha, beta].map(
    ({ name }) => `link set ${port(name, 'eth0')} type bridge_slave isolated ${is ? 'on' : 'off'}\n`,
  )
  await run(inNetwork(testbed.lan, ['ip', '-batch', '-']), lines.join(''))
}

export const nft = (node: TestNode, ...words: string[]): Promise<string> =>
  run(inNetwork(node.host.place, ['nft', ...words]))

/** Prints a figure of a long form at once. */
export const report = (line: string): boolean => process.stdout.write(`${line}\n`)
