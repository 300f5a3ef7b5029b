/** A third node that only votes: it lacks the scripts and the systemd that the groups of the other nodes need. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { systemctl } from '../hosts/systemctl.ts'
import {
  calls,
  configure,
  group,
  outlast,
  peer,
  powerLoss,
  quick,
  runIn,
  runs,
  startDaemon,
  status,
  type TestNode,
  type,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

useNodes({ names: ['alpha', 'beta', 'gamma'] })

const name = 'svc::web'
const unit = '[Service]\nExecStart=/bin/true\n'
/** What systemctl prints in a container or with another init system. */
const withoutSystemd = `#!/bin/sh
echo "System has not been booted with systemd as init system (PID 1). Can't operate." >&2
exit 1
`

/** Installs the unit and the fake systemctl, visible on this node only. */
async function install(node: TestNode, isVoter: boolean): Promise<void> {
  const files = join(node.host.dir, 'files')
  mkdirSync(files, { recursive: true })
  writeFileSync(join(files, 'demo.service'), unit)
  writeFileSync(join(files, 'systemctl'), isVoter ? withoutSystemd : systemctl(), { mode: 0o755 })
  const folders = ['/usr/local/sbin', '/usr/local/lib']
  await runIn(node.host, ['sh', '-ec', folders.map(folder => `mount -t tmpfs -o mode=755 tmpfs ${folder}`).join('; ')])
  const units = '/usr/local/lib/systemd/system'
  await runIn(node.host, [
    'sh',
    '-ec',
    `cp ${files}/systemctl /usr/local/sbin; mkdir -p ${units}; cp ${files}/*.service ${units}`,
  ])
  if (!isVoter) await runIn(node.host, ['mkdir', '-p', '/run/systemd/system'])
}

test('a node that only votes never starts a group, and status shows no warnings about missing scripts', async () => {
  const haCf = `${quick}bcast eth0\nauto_failback off\nnode alpha beta gamma\nspare beta\n`
  for (const node of testbed.nodes.values()) {
    await install(node, node === gamma)
    configure(node, { haCf, haresources: `alpha ${name} systemd::demo\n` })
  }
  rmSync(join(gamma.configDir, 'resource.d/svc'))
  for (const node of testbed.nodes.values()) startDaemon(testbed, node)
  for (const node of testbed.nodes.values())
    await untilStatus(node, 'all well', seen => well(seen) && runs(name, 'alpha')(seen))
  expect((await type(gamma, 'status', '-v')).out).not.toMatch(/systemd|script/)

  await powerLoss(testbed, alpha)
  const seen = await untilStatus(gamma, 'the group on beta', runs(name, 'beta'))
  expect(group(seen, name)).toMatchObject({ owner: 'beta', because: 'alpha died' })

  await powerLoss(testbed, beta)
  await untilStatus(gamma, 'beta dead', now => peer(now, 'beta').state === 'dead')
  await type(gamma, 'clear')
  await outlast(gamma, 1_000)
  expect(group((await status(gamma))!, name)).toMatchObject({ owner: 'beta', on: [] })
  expect(calls(gamma)).toEqual([])
})
