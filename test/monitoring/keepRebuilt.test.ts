/** `keep::FOLDER` on a pair whose home is installed anew. The tests judge by the file that a client has written. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { peek } from '../hosts/shell.ts'
import {
  configure,
  log,
  outlast,
  powerLoss,
  powerOn,
  runs,
  startDaemon,
  type TestNode,
  type,
  until,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from '../integration/useNodes.ts'
import { needs } from '../needs.ts'
import { bootKeepHost, exchangeKeys, forKeep, keepIn, onDisk, setUpKeep } from './keepHosts.ts'

const folder = '/srv/leases'
const deadtimeMs = 2_000
const files = {
  haCf: `keepalive 200ms\nwarntime 1200ms\ndeadtime ${deadtimeMs}ms\ninitdead 5s\nbcast eth0\nauto_failback on\nsplit_policy take\nnode alpha beta\n`,
  haresources: `alpha name=app keep::${folder} reader\n`,
}
const limitMs = 40_000
/** A sender waits 10 s before it overrules a node that refuses its copies, and tries again every 5 s. */
const overruleMs = 18_000

/** A service that notes at each start what it finds. */
const reader = `#!/bin/sh
case $1 in
start) echo "$(cat ${folder}/client 2>/dev/null || echo nothing)" >>"$HA_DIR/../svc/found"; : >/run/reader ;;
stop) rm -f /run/reader ;;
status) if [ -e /run/reader ]; then echo running; else echo stopped; fi ;;
esac
`

const written = (node: TestNode): string | undefined => peek(onDisk(node, `${folder}/client`))
const found = (node: TestNode): string[] => peek(join(node.host.dir, 'svc/found'))?.trim().split('\n') ?? []
const runsOn = (node: TestNode) => untilStatus(node, `app on ${node.name}`, runs('app', node.name), limitMs)
const copied = (text: string) =>
  until(`"${text}" on both nodes`, limitMs, () => written(alpha) === text && written(beta) === text)
/** Waits until the node has refused the start, or has made it. */
const tried = (node: TestNode) =>
  until('a start', limitMs, () => found(node).length > 0 || /keep::\S+ start failed/.test(log(node)))

async function boot(node: TestNode): Promise<void> {
  await powerOn(node)
  await testbed.heal(node.name)
  await bootKeepHost(testbed, node)
  startDaemon(testbed, node)
}

/** Leaves alpha what `tandem node replace` gives a new machine: the configuration, but no state, data or keys for copies. */
function reinstallAlpha(): void {
  for (const dir of [alpha.stateDir, onDisk(alpha, '/srv'), join(alpha.host.dir, 'svc')]) {
    rmSync(dir, { recursive: true })
    mkdirSync(dir)
  }
  for (const path of [join(alpha.configDir, 'keep'), join(alpha.host.dir, 'ssh/authorized_keys')])
    rmSync(path, { recursive: true })
}

describe('keep beside a home that was installed anew', { ...needs(...forKeep), timeout: 150_000 }, () => {
  useNodes({ eachTest: 'new hosts' })
  beforeEach(async () => {
    for (const node of [alpha, beta]) {
      configure(node, files)
      writeFileSync(join(node.configDir, 'resource.d/reader'), reader, { mode: 0o755 })
    }
    await setUpKeep(testbed)
    for (const node of [alpha, beta]) startDaemon(testbed, node)
    await runsOn(alpha)
    writeFileSync(onDisk(alpha, `${folder}/client`), 'first')
    await copied('first')
    await powerLoss(testbed, alpha)
    await runsOn(beta)
    expect(found(beta)).toEqual(['first'])
    writeFileSync(onDisk(beta, `${folder}/client`), 'second')
    reinstallAlpha()
  }, 120_000)

  test('the group goes home only when the files can follow it', async () => {
    await boot(alpha)
    await untilStatus(beta, 'alpha', now => now.nodes.every(({ state }) => state === 'up'), limitMs)
    await outlast(beta, 4 * deadtimeMs)
    expect([found(alpha), found(beta)]).toEqual([[], ['first']])
    expect((await type(beta, 'move', 'app', '--to', 'alpha')).code).toBe(4)
    await exchangeKeys(testbed)
    await runsOn(alpha)
    expect([found(alpha), written(alpha), written(beta)]).toEqual([['second'], 'second', 'second'])
  })

  test('an order that accepts the outage does not start it on other files', async () => {
    mkdirSync(onDisk(alpha, folder))
    writeFileSync(onDisk(alpha, `${folder}/client`), 'from the package')
    await boot(alpha)
    await untilStatus(beta, 'alpha', now => now.nodes.every(({ state }) => state === 'up'), limitMs)
    await type(beta, 'move', 'app', '--to', 'alpha', '--accept-outage', '--reason', 'test')
    await tried(alpha)
    expect(found(alpha)).toEqual([])
    await runsOn(beta)
    expect(found(beta)).toEqual(['first', 'second'])
  })

  test('if the other node is gone, it starts empty only after the one command that status names', async () => {
    await boot(alpha)
    await untilStatus(alpha, 'beta', now => now.nodes.every(({ state }) => state === 'up'), limitMs)
    await powerLoss(testbed, beta)
    await tried(alpha)
    expect(found(alpha)).toEqual([])
    const advice = /type on alpha: tandem keep (restore \S+ current)/
    const now = await untilStatus(alpha, 'the advice', one => advice.test(JSON.stringify(one.problems)), limitMs)
    await keepIn(testbed, alpha, ...advice.exec(JSON.stringify(now.problems))![1]!.split(' '))
    await runsOn(alpha)
    expect(found(alpha)).toEqual(['nothing'])
  })

  test('a node that has started alone, like the first one of a new cluster, replaces no copy', async () => {
    await powerLoss(testbed, beta)
    await boot(alpha)
    await runsOn(alpha)
    writeFileSync(onDisk(alpha, `${folder}/other`), 'meanwhile')
    await boot(beta)
    await exchangeKeys(testbed)
    await untilStatus(alpha, 'beta', now => now.nodes.every(({ state }) => state === 'up'), limitMs)
    await outlast(alpha, overruleMs)
    expect(written(beta)).toBe('second')
    await untilStatus(alpha, 'the advice', now => JSON.stringify(now.problems).includes('tandem stop app'), limitMs)
    for (const verb of ['stop', 'start']) expect((await type(alpha, verb, 'app')).code).toBe(0)
    await copied('second')
    expect(peek(onDisk(alpha, '/srv/.leases.keep/replaced/files/other'))).toBe('meanwhile')
  })
})
