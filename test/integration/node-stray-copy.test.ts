/** Real daemons: the node that waits stops a second copy of a unit, and the group stays where it runs. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { systemctl } from '../hosts/systemctl.ts'
import { configure, runIn, runs, startDaemon, type TestNode, untilStatus, well } from './nodeTestbed.ts'
import { testbed, useNodes } from './useNodes.ts'

useNodes()

const verbs = { start: 'start; echo start >>/run/demo.log', stop: 'stop; echo stop >>/run/demo.log' }
const sh = (node: TestNode, script: string) => runIn(node.host, ['sh', '-ec', script], 120_000)

test('a unit that starts on the waiting node is stopped there', async () => {
  const [alpha, beta] = [...testbed.nodes.values()] as [TestNode, TestNode]
  for (const node of [alpha, beta]) {
    mkdirSync(node.host.dir, { recursive: true })
    writeFileSync(join(node.host.dir, 'systemctl'), systemctl({ verbs }), { mode: 0o755 })
    await sh(
      node,
      `mount -t tmpfs -o mode=755 tmpfs /usr/local/sbin; cp ${node.host.dir}/systemctl /usr/local/sbin
      mkdir -p /run/systemd/system; : >/run/systemd/system/demo@.service; : >/run/demo.log`,
    )
    const haCf = 'keepalive 500ms\ndeadtime 30\ninitdead 120\nbcast eth0\nauto_failback off\nnode alpha beta\n'
    configure(node, { haCf, haresources: 'alpha demo@one\n' })
    writeFileSync(join(node.configDir, 'agents.ini'), '[demo@one]\nmonitor_interval = 1s\n')
    startDaemon(testbed, node)
  }
  const untilWell = (node: TestNode) =>
    untilStatus(node, 'all well', seen => well(seen) && runs('demo@one', 'alpha')(seen), 120_000)
  await untilWell(beta)

  await sh(beta, 'systemctl start demo@one')
  await sh(beta, 'for _ in $(seq 600); do [ -e /run/units/demo@one ] || exit 0; sleep 0.1; done; exit 1')
  for (const node of [alpha, beta]) await untilWell(node)
  const logs = await Promise.all([alpha, beta].map(node => sh(node, 'xargs </run/demo.log')))
  expect(logs.map(log => log.trim())).toEqual(['start', 'start stop'])
}, 300_000)
