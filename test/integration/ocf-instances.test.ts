/** What OCF agents are told by real daemons: instance names, also across an upgrade, and whether a check is a probe. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { peek, signal } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { history, latestRelease, withRelease } from '../released/releases.ts'
import { lastResort } from './lastResort.ts'
import {
  clean,
  configure,
  ended,
  killAll,
  type NodeTestbed,
  pidOf,
  powerLoss,
  runIn,
  runs,
  startDaemon,
  switchOn,
  type TestNode,
  type,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const limitMs = 60_000
const haCf = 'keepalive 200ms\nwarntime 3s\ndeadtime 6s\ninitdead 60s\nbcast eth0\nauto_failback off\nnode alpha beta\n'
const shortName = /^anything_[0-9a-f]{10}$/

let resource: string

useNodes()
/** The program that `anything` starts, and a hook that notes each check of it. /run is private to each node. */
beforeAll(() => {
  const [service, hook] = [join(testbed.dir, 'service'), join(testbed.dir, 'hook')]
  writeFileSync(service, '#!/bin/sh\nexec sleep 7654\n', { mode: 0o755 })
  const line = '$OCF_RESKEY_CRM_meta_name $OCF_RESOURCE_INSTANCE $OCF_RESKEY_CRM_meta_interval'
  writeFileSync(hook, `#!/bin/sh\necho "${line}" >>/run/checks\n`, { mode: 0o755 })
  resource = `ocf::heartbeat:anything::binfile=${service}::monitor_hook=${hook}::cmdline_options=hunter2`
})
beforeEach(async () => {
  for (const node of [alpha, beta]) if (node.host.power) await powerLoss(testbed, node)
  await switchOn(testbed)
  await clean(testbed)
})

const wordsOf = async (node: TestNode, command: string): Promise<string[]> =>
  (await runIn(node.host, ['sh', '-c', `${command}; true`], limitMs)).split('\n').filter(line => line !== '')
const copies = (node: TestNode): Promise<string[]> => wordsOf(node, 'pgrep -fx "sleep 7654"')
/** The instance names for which the node has a pid file. */
const names = (node: TestNode): Promise<string[]> => wordsOf(node, "ls /run | sed -n 's/^anything_\\(.*\\).pid$/\\1/p'")
const checks = (node: TestNode): Promise<string[]> => wordsOf(node, 'grep -s ^monitor /run/checks')

async function startPair(ofAlpha: NodeTestbed, ofBeta: NodeTestbed): Promise<string[]> {
  const files = { haCf, haresources: `alpha name=web ${resource}\n`, agentsIni: '[default]\nmonitor_interval = 1s\n' }
  for (const node of [alpha, beta]) configure(node, files)
  startDaemon(ofAlpha, alpha)
  startDaemon(ofBeta, beta)
  await runsOn(alpha)
  return copies(alpha)
}

async function runsOn(node: TestNode): Promise<void> {
  for (const one of [alpha, beta]) await untilStatus(one, `web on ${node.name}`, runs('web', node.name), limitMs)
  await until('the service', limitMs, async () => (await copies(node)).length > 0)
}

async function restart(programs: NodeTestbed, node: TestNode, how: NodeJS.Signals = 'SIGUSR2'): Promise<void> {
  signal(pidOf(node, 'tandemd')!, how)
  await ended(node.daemon!)
  startDaemon(programs, node)
}

/** Waits until the daemon has found the service running in two more checks. */
async function checkedAgain(node: TestNode): Promise<void> {
  await runsOn(node)
  const before = (await checks(node)).length
  await until('two more checks', limitMs, async () => (await checks(node)).length >= before + 2)
}

async function moveTo(node: TestNode): Promise<void> {
  const moves = async (): Promise<boolean> => (await type(node, 'move', 'web', '--to', node.name)).code === 0
  await until(`the move to ${node.name}`, limitMs, moves)
  await runsOn(node)
  const other = node === alpha ? beta : alpha
  expect([await copies(other), await names(other), (await copies(node)).length]).toEqual([[], [], 1])
}

async function stopAsLastResort(node: TestNode): Promise<void> {
  await until('the file held', limitMs, () => peek(join(node.runDir, 'held'))?.includes('group ') === true)
  await killAll(node)
  const said = await lastResort(testbed, node)
  expect([said, await copies(node)]).toEqual([expect.stringContaining('all resources are stopped'), []])
}

describe('ocf:heartbeat:anything', { ...needs('resource-agents'), timeout: 240_000 }, () => {
  test('has the same short name on both nodes, and only the first check of a daemon is a probe', async () => {
    const first = await startPair(testbed, testbed)
    await checkedAgain(alpha)
    const [name] = await names(alpha)
    expect(name).toMatch(shortName)
    expect(new Set(await checks(alpha))).toEqual(new Set([`monitor ${name} 1000`]))
    await restart(testbed, alpha)
    await checkedAgain(alpha)
    expect((await checks(alpha)).filter(line => line !== `monitor ${name} 1000`)).toEqual([`monitor ${name} 0`])
    expect(await copies(alpha)).toEqual(first)
    await moveTo(beta)
    expect(await names(beta)).toEqual([name])
    await stopAsLastResort(beta)
  })

  test('keeps its name at an upgrade, and on the way back', needs(history(latestRelease)), async () => {
    const old = withRelease(testbed, latestRelease)
    const before = [await startPair(old, old), await names(alpha)]
    await moveTo(beta)
    await restart(testbed, alpha)
    await moveTo(alpha)
    const started = await copies(alpha)
    for (const programs of [old, testbed]) {
      await restart(programs, alpha)
      await checkedAgain(alpha)
      expect([await copies(alpha), await names(alpha)]).toEqual([started, before[1]])
    }
    await stopAsLastResort(alpha)
  })
})
