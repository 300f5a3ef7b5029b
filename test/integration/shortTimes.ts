/** What the tests at `deadtime 1` share: nodes that run as systemd runs them, an observer of the service address, and nftables. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach } from 'vitest'
import { type Holders, service, watchHolders } from '../hosts/holders.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import {
  configure,
  type Files,
  group,
  log,
  type NodeLab,
  startDaemon,
  status,
  type TestNode,
  until,
} from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

/** A file of the recipe for HAProxy, with the names and addresses of the lab. */
export const recipeFile = (name: string): string =>
  readFileSync(join(import.meta.dirname, '../../etc-examples/haproxy-pair', name), 'utf8')
    .replaceAll('lb1', 'alpha')
    .replaceAll('lb2', 'beta')
    .replaceAll('10.0.0.', '10.77.0.')

export const bothAddresses = `${service.ipv4}/24/eth0 ${service.ipv6}/64/eth0`

export let holders: Holders

/** Each test gets new hosts, and `holders` watches them. The switch is the ping node of the recipe. */
export function useWatchedNodes(): void {
  useNodes({ eachTest: 'new hosts' })
  beforeEach(async ({ onTestFailed }) => {
    holders = await watchHolders(lab.lan, { alpha: alpha.host.mac, beta: beta.host.mac })
    onTestFailed(() => console.error(lastLogs))
  })
  let lastLogs = ''
  afterEach(() => {
    const started = [alpha, beta].filter(node => existsSync(join(node.host.dir, 'tandemd.log')))
    lastLogs = started.map(node => `--- ${node.name}\n${log(node).split('\n').slice(-40).join('\n')}`).join('\n')
    return holders?.close()
  })
}

export function startPair(files: Files, programsOf = (_: TestNode): NodeLab => lab): void {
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
    return lab.nodes.has(said[0]!) && said[0] === said[1]
  }
  await until('"all well" on both nodes', 60_000, isSettled, 200).catch(error => {
    throw new Error(`${error.message}: ${said.join('\n')}`)
  })
  return lab.node(said[0]!)
}

export const nft = (node: TestNode, ...words: string[]): Promise<string> =>
  run(inNetwork(node.host.place, ['nft', ...words]))

/** Prints a figure of a long form at once. */
export const report = (line: string): boolean => process.stdout.write(`${line}\n`)
