/** If the daemon cannot be started again, bin/last-resort stops all resources, and the other node takes over at once. */
import { chmodSync, mkdirSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import {
  calls,
  ended,
  leased,
  type NodeLab,
  openNodes,
  peer,
  pidOf,
  runIn,
  runs,
  startDaemon,
  startNodes,
  type TestNode,
  until,
  untilStatus,
  well,
} from './nodeLab.ts'

let lab: NodeLab
let alpha: TestNode
let beta: TestNode

beforeAll(async () => {
  lab = await openNodes()
  alpha = lab.node('alpha')
  beta = lab.node('beta')
})
afterAll(() => lab?.close())

/** Runs the real program with a fake systemctl that reports the daemon as failed. */
function lastResort({ host, runDir }: TestNode): Promise<string> {
  const bin = join(host.dir, 'bin')
  mkdirSync(bin, { recursive: true })
  writeFileSync(join(bin, 'systemctl'), '#!/bin/sh\ncase "$*" in *ActiveState*) echo failed ;; esac\n')
  chmodSync(join(bin, 'systemctl'), 0o755)
  const env = [`PATH=${bin}:${process.env['PATH']}`, `TANDEM_RUN_DIR=${runDir}`, `TANDEM_BEAT_DIR=${runDir}`]
  return runIn(host, ['env', ...env, resolve('bin/last-resort')])
}

test('the peer takes over although the host is alive, and the daemon can be started again later', async () => {
  const haCf = `${leased}ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nbcast eth1\nauto_failback off\nnode alpha beta\nping ${await lab.gateway()}\n`
  await startNodes(lab, [alpha, beta], { haCf, haresources: 'alpha 10.77.0.100/24/eth0 svc::web\n' })
  await until('the file with the groups that alpha holds', 3_000, async () =>
    (await runIn(alpha.host, ['cat', join(alpha.runDir, 'held')])).includes('group '),
  )
  signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
  await ended(alpha.daemon!)
  expect(await lastResort(alpha)).toContain('all resources are stopped\nthe other nodes are told to take over\n')
  expect(calls(alpha)).toEqual(['start web', 'stop web'])
  // The limit is shorter than deadtime. After that, beta would find the host of alpha alive, and would not take over.
  const seen = await untilStatus(beta, 'the group on beta', runs('10.77.0.100/24/eth0', 'beta'), 2_500)
  expect(peer(seen, 'alpha')).toMatchObject({ state: 'dead', death: 'left' })

  startDaemon(lab, alpha)
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
  expect([calls(alpha), calls(beta)]).toEqual([['start web', 'stop web'], ['start web']])
})
