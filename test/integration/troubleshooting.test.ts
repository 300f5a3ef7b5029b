/** The commands of docs/tasks/troubleshooting.md that need neither DRBD nor a database. */
import { expect, test } from 'vitest'
import type { TypeOn } from '../docs/page.ts'
import { playSection } from '../docs/troubleshooting.ts'
import { spawnIn } from '../hosts/host.ts'
import { ownSystem, put, shell } from '../hosts/ownSystem.ts'
import {
  configure,
  type Files,
  group,
  hasAddress,
  leased,
  peer,
  powerLoss,
  powerOn,
  runs,
  startDaemon,
  type TestNode,
  type,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'new hosts' })

const address = '10.0.0.100'
const shop = `#!/bin/sh
case $1 in
start) : >/run/shop ;;
stop) [ ! -e /run/export ] || { echo 'an export is still running' >&2; exit 1; }; rm -f /run/shop ;;
status) [ -e /run/shop ] && echo running || echo stopped ;;
esac
`

const typeOn: TypeOn = async (host, command) => {
  const printed = await shell(testbed.node(host), 'set +e; sh -c "$1" 2>&1; echo "exit $?"', command)
  const [, output, code] = /^(.*)exit (\d+)\s*$/s.exec(printed)!
  return { code: Number(code), output: output! }
}

async function boot(node: TestNode): Promise<void> {
  await ownSystem(testbed, node)
  await put(node, '/etc/hosts', '10.0.0.1 alpha\n10.0.0.2 beta\n')
  await put(node, '/etc/ha.d/resource.d/shop', shop, '755')
  startDaemon(testbed, { ...node, configDir: '/etc/ha.d' })
}

async function start(files: Files = {}, condition = well): Promise<void> {
  const all = {
    haCf: `${leased}bcast eth0 eth1\nping ${await testbed.gateway()}\nauto_failback off\nnode alpha beta\n`,
    haresources: `alpha name=web ${address}/24/eth0 shop\n`,
    ...files,
  }
  for (const node of [alpha, beta]) configure(node, all)
  await Promise.all([alpha, beta].map(boot))
  for (const node of [alpha, beta]) await untilStatus(node, 'the start', condition, 60_000)
}

async function loseAlpha(): Promise<void> {
  await start()
  await powerLoss(testbed, alpha)
  await untilStatus(beta, 'the take-over', runs('web', 'beta'), 60_000)
}

test('a group has moved; then both nodes are off, and the one with the older data comes back', async () => {
  await loseAlpha()
  await playSection('Why did it move?', typeOn, page => page.until('beta# tandem explain'))

  await powerLoss(testbed, beta)
  await powerOn(alpha)
  await testbed.heal('alpha')
  await boot(alpha)
  await untilStatus(alpha, 'the wait', now => /may have newer data/.test(group(now, 'web').why ?? ''), 60_000)
  await playSection('Tandem waits for an order', typeOn, async page => {
    await page.play('alpha# tandem takeover')
    await page.until('alpha# tandem status', 6)
  })
  expect(await hasAddress(alpha, address)).toBe(true)
})

test('a group is blocked; the second time, its node is switched off', async () => {
  await start()
  await shell(alpha, 'touch /run/export')
  await type(alpha, 'move', 'web', '--to', 'beta', '--no-wait')
  await playSection('A group is blocked', typeOn, async page => {
    await page.until('alpha# tandem status', 6)
    // The order must come before Tandem repeats the stop by itself.
    await untilStatus(alpha, 'a long pause', now => (group(now, 'web').nextAttempt?.inS ?? 0) > 15, 60_000)
    await shell(alpha, 'rm /run/export')
    await page.play('alpha# tandem clear')
  })
  await untilStatus(beta, 'the group', runs('web', 'beta'))

  await untilStatus(beta, 'all well', well, 60_000)
  await shell(beta, 'touch /run/export')
  await type(beta, 'move', 'web', '--to', 'alpha', '--no-wait')
  await untilStatus(alpha, 'the failed stop', now => group(now, 'web').state === 'blocked', 60_000)
  await powerLoss(testbed, beta)
  await untilStatus(alpha, 'the death', now => peer(now, 'beta').state === 'dead', 60_000)
  expect(await typeOn('alpha', 'tandem clear web')).toMatchObject({ code: 0 })
  await untilStatus(alpha, 'the group', runs('web', 'alpha'), 60_000)
})

test('a node is sick', async () => {
  const server = "require('http').createServer((_, answer) => answer.end()).listen(8080, '127.0.0.1')"
  const serve = ({ host }: TestNode) => spawnIn(host, [process.execPath, '-e', server], 'proxy.log')
  serve(alpha)
  await start(
    {
      haresources: `alpha name=lb ${address}/24/eth0 healthy::proxy\n`,
      agentsIni: '[healthy::proxy]\ncheck = http://127.0.0.1:8080/health\n',
    },
    runs('lb', 'alpha'),
  )
  await playSection('A node is sick', typeOn, page => page.until('beta# tandem status', 6))
  serve(beta)
  await untilStatus(beta, 'all well without an order', well, 60_000)
})
