/** Backups of whole hosts, or of one database, and their restore. */
import { execFileSync } from 'node:child_process'
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { processesOf } from '../../hosts/host.ts'
import { freeze, powerLoss, powerOn, startDaemon } from '../../integration/nodeTestbed.ts'
import { until } from '../course.ts'
import { writeHosts } from '../member.ts'
import type { Machine, Site } from './site.ts'

function copy(from: string, to: string): void {
  rmSync(to, { recursive: true, force: true })
  execFileSync('cp', ['-a', from, to])
}

const dataOf = ({ server }: Machine): string => join(server.dir, 'data')

const machineOf = ({ machines }: Site, name: string): Machine | undefined =>
  machines.find(({ node }) => node.name === name)

function foldersOf(site: Site, name: string): readonly string[] {
  const machine = machineOf(site, name)
  return [site.testbed.node(name).stateDir, ...(machine ? [dataOf(machine)] : [])]
}

/** Copies each host at one instant, and waits until a restore would be noticed. Returns the time before the first copy. */
export async function backUpAll(site: Site): Promise<number> {
  const atMs = Date.now()
  for (const { name, host } of site.testbed.nodes.values()) {
    const thaw = freeze(processesOf(host).map(({ pid }) => pid))
    try {
      for (const folder of foldersOf(site, name)) copy(folder, `${folder}.backup`)
    } finally {
      thaw()
    }
    await sleep(1_000)
  }
  await sleep(11_000)
  return atMs
}

/** The server must not run. */
export const restoreDatabase = (machine: Machine): void => copy(`${dataOf(machine)}.backup`, dataOf(machine))

/** The host loses its power, and stays off until the returned function is called. */
export async function switchOff(site: Site, name: string): Promise<() => Promise<void>> {
  const { testbed } = site
  const [node, machine] = [testbed.node(name), machineOf(site, name)]
  if (machine !== undefined) machine.holds++
  await until('the end of a boot', async () => !machine?.isStarting)
  await powerLoss(testbed, node)
  return async () => {
    if (machine !== undefined) return void machine.holds--
    await powerOn(node)
    await writeHosts(testbed, node)
    await testbed.heal(name)
    startDaemon(testbed, node)
  }
}

/** The host must be off. */
export function restoreHost(site: Site, name: string, withoutState = false): void {
  for (const folder of foldersOf(site, name)) copy(`${folder}.backup`, folder)
  if (withoutState) rmSync(join(site.testbed.node(name).stateDir, 'state.json'))
}
