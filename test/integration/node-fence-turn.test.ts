/** `fence_turn` on real nodes. The log says when a turn begins, so no test here depends on the speed of the machine. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, test } from 'vitest'
import { isLong } from '../size.ts'
import {
  configure,
  logFromNow,
  outlast,
  patienceMs,
  peer,
  pidOf,
  powerLoss,
  runs,
  serves,
  silentFor,
  startDaemon,
  switchOn,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const turnS = 8
const orderOf = (node: TestNode): string => join(testbed.dir, `${node.name}.order`)
const offOf = (node: TestNode): string => join(testbed.dir, `${node.name}.off`)
const program = (): string => join(testbed.dir, 'fence_lab')

useNodes({ eachTest: 'clean hosts' })
beforeEach(() => {
  const lines = [
    '#!/bin/sh',
    'while read -r line; do export "$line"; done',
    `cd ${testbed.dir}`,
    '[ "$action" = off ] && : >$plug.order && until [ -e $plug.off ]; do sleep 0.1; done',
    '[ "$action" = on ] && rm -f $plug.off',
    '[ "$action" = status ] && [ -e $plug.off ] && exit 2',
    'exit 0',
  ]
  writeFileSync(program(), `${lines.join('\n')}\n`, { mode: 0o755 })
  for (const node of [alpha, beta]) for (const path of [orderOf(node), offOf(node)]) rmSync(path, { force: true })
})

function write(node: TestNode, line: string): void {
  const fences = ['alpha', 'beta'].map(name => `fence ${name} ${program()} plug=${name}\n`).join('')
  const pair =
    'keepalive 200ms\nwarntime 2s\ndeadtime 4s\ninitdead 20s\nbcast eth0\nauto_failback off\nnode alpha beta\n'
  configure(node, { haCf: `${pair}${fences}${line}\n`, haresources: 'alpha name=web svc::web\n' })
}

async function untilReady(): Promise<void> {
  for (const [node, other] of [[alpha, beta] as const, [beta, alpha] as const])
    await untilStatus(
      node,
      'a tested power switch',
      found => runs('web', 'alpha')(found) && peer(found, other.name).fenceTestedS !== undefined,
    )
}

async function switchOff(node: TestNode): Promise<void> {
  await powerLoss(testbed, node)
  writeFileSync(offOf(node), '')
}

/** For how many seconds a node says in its log that it waits before it switches the other one off. */
async function waitIn(log: () => string): Promise<number> {
  const found = () => /Resetting node .*?(?:\(in ([\d.]+) s.*)?$/m.exec(log())
  await until('the decision to fence', patienceMs, () => found() !== null)
  return Number(found()![1] ?? 0)
}

test('the proof advises a turn; with it, beta takes over from a hanging alpha after that turn', async () => {
  for (const node of [alpha, beta]) write(node, '')
  for (const node of [alpha, beta]) startDaemon(testbed, node)
  await untilReady()
  await untilStatus(alpha, 'all well', well)
  expect(await type(alpha, 'fence', 'test')).toMatchObject({ code: 0 })
  const proof = type(alpha, 'fence', 'prove', 'beta', '--yes')
  const ordered = until('the order', patienceMs, () => existsSync(orderOf(beta)))
  expect(await Promise.race([proof, ordered])).toBeUndefined() // or else the proof says why it has ended
  await switchOff(beta)
  await until('the order to start', 2 * patienceMs, () => !existsSync(offOf(beta)))
  await switchOn(testbed)
  startDaemon(testbed, beta)
  expect((await proof).out).toMatch(/the slowest "off" of beta took [\d.]+ s, so "fence_turn \d+" is long enough/)

  write(alpha, `fence_turn ${turnS}`)
  expect(await type(alpha, 'reload')).toMatchObject({ code: 0 })
  await untilStatus(alpha, 'the warning', ({ problems }) => problems.some(({ text }) => text.includes('not in force')))
  write(beta, `fence_turn ${turnS}`)
  expect(await type(beta, 'reload')).toMatchObject({ code: 0 })
  for (const node of [alpha, beta])
    await untilStatus(node, 'the short turn', found => found.fenceTurn?.seconds === turnS)
  await untilReady()

  const log = logFromNow(beta)
  for (const name of ['tandemd', 'beat'] as const) process.kill(pidOf(alpha, name)!, 'SIGSTOP')
  const waitS = await waitIn(log)
  expect(waitS).toBeGreaterThan(0)
  expect(waitS).toBeLessThanOrEqual(turnS)
  await until('the order', 2 * patienceMs, () => existsSync(orderOf(alpha)))
  expect(serves(beta, 'web')).toBe(false)
  await switchOff(alpha)
  await untilStatus(beta, 'the take-over', runs('web', 'beta'))
})

test.each(isLong ? ['alpha', 'beta'] : ['alpha'])(
  'without fence_turn on %s, the turn stays 30 s, and the nodes fence each other',
  async name => {
    const [without, other] = name === 'alpha' ? [alpha, beta] : [beta, alpha]
    write(without, '')
    write(other, `fence_turn ${turnS}`)
    startDaemon(testbed, without)
    startDaemon(testbed, other)
    await untilReady()
    await untilStatus(other, 'the warning', ({ problems }) =>
      problems.some(({ text }) => text.includes('has no fence_turn')),
    )
    await outlast([alpha, beta], 2_000) // until each has acknowledged the other

    const log = logFromNow(beta)
    await testbed.cut('alpha')
    await until('the order of alpha', patienceMs, () => existsSync(orderOf(beta)))
    expect(await waitIn(log)).toBeGreaterThan(2 * turnS)
    if (isLong) {
      // The power switch of beta does not obey, so beta gets its turn.
      await outlast(beta, silentFor('alpha', 4_000 + 20_000))
      expect(existsSync(orderOf(alpha))).toBe(false)
      await until('the order of beta', 2 * patienceMs, () => existsSync(orderOf(alpha)))
    }
    await switchOff(alpha)
    await untilStatus(beta, 'the take-over', runs('web', 'beta'))
  },
)
