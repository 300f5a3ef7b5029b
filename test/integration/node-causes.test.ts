/** The first lines of `tandem status` in ten troubles, on both nodes. `TANDEM_SHOW=1` prints them, with `explain` and `history`. */

import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { type as typeWords } from '../cli/fake.ts'
import { spawnIn } from '../hosts/host.ts'
import {
  configure,
  type Files,
  key,
  leased,
  misbehave,
  powerLoss,
  runIn,
  runs,
  shutDown,
  startDaemon,
  startNodes,
  type TestNode,
  type,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'new hosts' })

const haresources = 'alpha name=web data=none 10.0.0.100/24/eth0 svc::web\n'
const agentsIni = '[svc::web]\nmonitor_interval = 1s\n'
let haCf: string

async function start(files: Files = {}, isStarted?: () => boolean): Promise<void> {
  haCf = `${leased.replace('initdead 8s', 'initdead 60')}bcast eth0 eth1\nping ${await testbed.gateway()}\nauto_failback off\nnode alpha beta\n`
  await startNodes(testbed, [alpha, beta], { haCf, haresources, agentsIni, ...files }, isStarted)
}

const linesOn = async (node: TestNode, words = ['status']): Promise<string[]> =>
  (await typeWords(['tandem', '--run-dir', node.runDir, ...words], { columns: 80 })).out.trimEnd().split('\n')

/** The headline may have the cause. It is not wrapped. */
async function expectFirst(words: RegExp, nodes = [alpha, beta]): Promise<void> {
  for (const node of nodes) {
    const first = async () => (await linesOn(node)).slice(0, 8).join(' ').replace(/\s+/g, ' ')
    await expect.poll(first, { timeout: 60_000, interval: 500 }).toMatch(words)
  }
  for (const node of nodes) {
    const lines = await linesOn(node)
    expect(lines.slice(1).filter(line => line.length > 80 && !/tandem|systemctl/.test(line))).toEqual([])
    if (process.env.TANDEM_SHOW) console.log(`${node.name}# tandem status\n${lines.join('\n')}`)
  }
  for (const words of process.env.TANDEM_SHOW ? [['explain', 'web'], ['history']] : [])
    console.log((await linesOn(nodes.at(-1)!, words)).slice(words[1] ? 0 : -10).join('\n'))
}

const kill = (node: TestNode) => rmSync(join(node.host.dir, 'svc', 'web.up'))

test('a healthy pair takes at most 8 lines, and --verbose has the rest', async () => {
  await start()
  await expectFirst(/all well.*web runs on alpha.*if alpha dies now: web starts on beta.*nodes: alpha up/)
  expect((await linesOn(beta)).length).toBeLessThanOrEqual(8)
  expect((await type(alpha, 'status', '--verbose')).out).toMatch(/address lease.*bcast eth0 up/s)
})

test('a service does not start again, and has moved', async () => {
  await start()
  misbehave(alpha, 'web.start-fails')
  kill(alpha)
  await untilStatus(beta, 'the move', runs('web', 'beta'), 60_000)
  await expectFirst(/web has failed on alpha: .*no luck with web.*fix: .*on alpha: tandem clear web/)
})

test('a service starts on no node', async () => {
  await start()
  for (const node of [alpha, beta]) misbehave(node, 'web.start-fails')
  kill(alpha)
  await expectFirst(/DOWN.*no luck with web.*fix: /)
})

test('a stop fails', async () => {
  await start()
  misbehave(alpha, 'web.stop-fails')
  await type(alpha, 'move', 'web', '--to', 'beta', '--no-wait')
  await expectFirst(/a stop of web has failed on alpha: .*no luck with web.*tandem clear web/)
})

test('a node has lost its power', async () => {
  await start()
  await powerLoss(testbed, alpha)
  await expectFirst(/alpha is dead.*fix: switch alpha on/, [beta])
})

test('a node is shut down', async () => {
  await start()
  await shutDown(beta, alpha)
  await expectFirst(/beta is shut down.*systemctl start tandemd/, [alpha])
})

test('a standby was forgotten', async () => {
  await start()
  await type(beta, 'standby')
  await expectFirst(/beta is in standby.*on beta: tandem unstandby/)
})

test('a group was stopped', async () => {
  await start()
  await type(alpha, 'stop', 'web')
  await expectFirst(/tandem start web/)
})

test('a node is sick', async () => {
  const server =
    "require('http').createServer((_, answer) => answer.end()).listen(8080, '127.0.0.1'); console.log(process.pid)"
  for (const { host } of [alpha, beta]) spawnIn(host, [process.execPath, '-e', server], 'proxy.log')
  await start({
    haresources: 'alpha name=web 10.0.0.100/24/eth0 healthy::proxy\n',
    agentsIni: '[healthy::proxy]\ncheck = http://127.0.0.1:8080/health\n',
  })
  await runIn(beta.host, ['kill', readFileSync(join(beta.host.dir, 'proxy.log'), 'utf8').trim()])
  await expectFirst(/beta is sick: .*no program listens there.*fix: repair the service on beta/)
})

test('an error that only the active node finds is the verdict of both, as long as it lasts', async () => {
  const check = join(testbed.dir, 'remark')
  const write = (text: string) => writeFileSync(check, `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  write('echo tandem-error: data outside the disk')
  await start({ agentsIni: `${agentsIni}check = command ${check}\n` }, () => true)
  await expectFirst(/DEGRADED: on alpha, .*data outside the disk/)
  for (const node of [alpha, beta]) {
    expect((await type(node, 'status')).code).toBe(6)
    expect((await type(node, 'status', '--plugin')).out).toMatch(/^TANDEM WARNING - on alpha, .*data outside the disk/)
  }
  write(':')
  await expectFirst(/all well/)
})

test('a maintenance stands once, with its reason', async () => {
  await start()
  await type(beta, 'maintenance', 'on', '--reason', 'upgrade')
  await expectFirst(
    /DEGRADED: web is in maintenance cause: web is in .*on beta: upgrade.* fix: [^:]*: tandem maintenance off web runs/,
  )
})

test('the files differ', async () => {
  await start()
  configure(beta, { haCf: haCf.replace('auto_failback off', 'auto_failback on'), haresources, agentsIni })
  await type(beta, 'reload')
  await expectFirst(/ha\.cf.*tandem push/)
})

test('the keys differ', async () => {
  await start()
  await shutDown(beta, alpha)
  configure(beta, { haCf, haresources, agentsIni, authkeys: key('7') })
  startDaemon(testbed, beta)
  await expectFirst(
    /does not hear beta fix: copy \S+authkeys from alpha to beta; then type on beta: systemctl restart/,
    [alpha],
  )
  await expectFirst(/does not hear alpha fix: copy \S+authkeys from the node that serves/, [beta])
})
