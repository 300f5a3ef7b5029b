/** `notify::` with real daemons: which command each node calls, in which order, and that no move waits for one. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import {
  configure,
  ended,
  ip,
  leased,
  patienceMs,
  pidOf,
  restartManager,
  runs,
  startNodes,
  status,
  type TestNode,
  type,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'new hosts' })

const flag = (node: TestNode, name: string) => join(testbed.dir, `${node.name}.${name}`)
const raise = (node: TestNode, name: string) => writeFileSync(flag(node, name), '')
const called = (node: TestNode) =>
  existsSync(flag(node, 'calls')) ? readFileSync(flag(node, 'calls'), 'utf8').trim().split('\n') : []
const untilCalled = (node: TestNode, ...all: string[]) =>
  expect.poll(() => called(node), { timeout: patienceMs }).toEqual(all)

function files(more = '', times = leased) {
  const own = `${testbed.dir}/$(uname -n)`
  const hook = join(testbed.dir, 'hook')
  writeFileSync(
    hook,
    `#!/bin/sh
while [ -e ${own}.hangs ]; do sleep 0.05; done
fails=; [ ! -e ${own}.fails ] || fails=yes
[ "$TANDEM_GROUP $TANDEM_NODE" = "lb $(uname -n)" ] && echo "$TANDEM_STATE\${2:+ $2}" >>${own}.calls
[ -z "$fails" ] || { echo "no luck with $1"; exit 3; }\n`,
    { mode: 0o755 },
  )
  const keys = ['active', 'waiting', 'sick', 'exit'].map(state => `on_${state} = command ${hook} --password=secret\n`)
  return {
    haCf: `${times}bcast eth0\nauto_failback off\nnode alpha beta\n`,
    haresources: 'alpha name=lb 10.77.0.100/24/eth0 healthy::proxy notify::lb\n',
    agentsIni: `[healthy::proxy]\ncheck = command sh -c '[ ! -e ${own}.sick ]'\nmonitor_interval = 1s\nfall = 1\ncheck_timeout = 10s
[notify::lb]\n${keys.join('')}on_active.BETA = command ${hook} - 'on # beta'\n${more}`,
  }
}

test('each change is told once: start, sickness, recovery, move, restart, reload and shutdown', async () => {
  // The lease must outlast the restart on a busy host. Otherwise the group does stop, and the hooks say so.
  const times = 'keepalive 200ms\nwarntime 5s\ndeadtime 15s\ninitdead 30s\n'
  await startNodes(testbed, [alpha, beta], files('', times))
  await untilCalled(alpha, 'waiting', 'active')
  await untilCalled(beta, 'waiting')

  raise(alpha, 'sick')
  await untilCalled(alpha, 'waiting', 'active', 'sick')
  await untilCalled(beta, 'waiting', 'active on # beta')
  rmSync(flag(alpha, 'sick'))
  await untilCalled(alpha, 'waiting', 'active', 'sick', 'waiting')

  await restartManager(testbed, beta)
  await untilStatus(beta, 'all well', well)
  for (const node of [alpha, beta]) {
    configure(node, files('timeout = 50s\n', times))
    expect((await type(node, 'reload')).code).toBe(0)
  }
  await untilStatus(beta, 'all well', well)
  signal(pidOf(beta, 'tandemd')!, 'SIGTERM')
  await ended(beta.daemon!)
  expect(called(beta)).toEqual(['waiting', 'active on # beta', 'exit'])
  await untilCalled(alpha, 'waiting', 'active', 'sick', 'waiting', 'active')
})

test('a node without carrier is sick', async () => {
  await startNodes(testbed, [alpha, beta], files())
  await untilCalled(beta, 'waiting')
  await ip(beta, 'link set eth0 down')
  await untilCalled(beta, 'waiting', 'sick')
})

test('no move waits for a hook, and the calls keep their order', async () => {
  await startNodes(testbed, [alpha, beta], files())
  await untilCalled(alpha, 'waiting', 'active')
  await untilCalled(beta, 'waiting')
  for (const node of [alpha, beta]) raise(node, 'hangs')
  for (const node of [beta, alpha]) {
    expect((await type(node, 'takeover')).code).toBe(0)
    await untilStatus(node, 'the move', runs('lb', node.name))
  }
  expect([called(alpha), called(beta)]).toEqual([['waiting', 'active'], ['waiting']])
  for (const node of [alpha, beta]) rmSync(flag(node, 'hangs'))
  await untilCalled(alpha, 'waiting', 'active', 'waiting', 'active')
  await untilCalled(beta, 'waiting', 'active on # beta', 'waiting')
})

test('a failure and a time limit are warnings without the password, until the command succeeds', async () => {
  await startNodes(testbed, [alpha, beta], files('timeout = 2s\n'))
  await untilCalled(alpha, 'waiting', 'active')
  await untilCalled(beta, 'waiting')
  raise(alpha, 'fails')
  raise(beta, 'hangs')
  await type(beta, 'takeover')
  const warnings = async (node: TestNode) =>
    (await status(node))?.problems.filter(({ code }) => code === 'HOOK').map(({ level, text }) => `${level}: ${text}`)
  await expect
    .poll(() => warnings(alpha), { timeout: patienceMs })
    .toEqual([
      expect.stringMatching(/^warning: on_waiting of notify::lb has failed for lb: .*no luck with --password=\*\*\*/),
    ])
  await expect
    .poll(() => warnings(beta), { timeout: patienceMs })
    .toEqual([expect.stringMatching(/^warning: on_active.beta of notify::lb has failed for lb: .* 2 s/)])
  await untilStatus(beta, 'the group', runs('lb', 'beta'))

  rmSync(flag(alpha, 'fails'))
  rmSync(flag(beta, 'hangs'))
  for (const node of [alpha, beta]) await type(node, 'takeover')
  for (const node of [alpha, beta]) await expect.poll(() => warnings(node), { timeout: patienceMs }).toEqual([])
})
