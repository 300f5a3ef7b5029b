/** The last node serves although its state folder is full or read-only, and the older data of its peer never start by themselves. */
import { rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import {
  calls,
  configure,
  forgetCalls,
  group,
  outlast,
  peer,
  powerLoss,
  quickPair,
  runIn,
  runs,
  serves,
  silentFor,
  startDaemon,
  switchOn,
  type TestNode,
  type,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'new hosts' })

const name = 'svc::db'
/** Shell commands for the folder `$0`. */
const faults = { full: 'dd if=/dev/zero of=$0/ballast bs=4096 2>&1; true', 'read-only': 'mount -o remount,ro $0' }
type Fault = keyof typeof faults

const mountSmall = (): Promise<string> =>
  runIn(beta.host, ['mount', '-t', 'tmpfs', '-o', 'size=128k', 'tmpfs', beta.stateDir])
const spoil = (fault: Fault): Promise<string> => runIn(beta.host, ['sh', '-c', faults[fault], beta.stateDir])
const offFile = (node: TestNode): string => join(testbed.dir, `${node.name}.off`)

function fenceLines(): string {
  const program = join(testbed.dir, 'fence_lab')
  const script = `while read -r line; do export "$line"; done\n[ -e ${testbed.dir}/$plug.off ] || exit 0\n[ "$action" = off ] || exit 2`
  writeFileSync(program, `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  return ['alpha', 'beta'].map(node => `fence ${node} ${program} plug=${node}\n`).join('')
}

/** alpha runs the group, and both nodes know that beta cannot write. */
async function begin(fault: Fault, more = '', programs = testbed): Promise<void> {
  await mountSmall()
  for (const node of [alpha, beta]) configure(node, { haCf: quickPair + more, haresources: `alpha ${name}\n` })
  startDaemon(programs, alpha)
  startDaemon(testbed, beta)
  for (const node of [alpha, beta]) await untilStatus(node, 'the start', well, 30_000)
  await spoil(fault)
  for (const node of [beta, alpha]) await untilStatus(node, 'beta is sick', seen => peer(seen, 'beta').state === 'sick')
}

async function loseAlpha(): Promise<void> {
  await powerLoss(testbed, alpha)
  writeFileSync(offFile(alpha), '')
}

const says = (text: string) => (seen: Status) => group(seen, name).why?.includes(text) === true

/** @param fault what is still wrong with the folder of beta after the boot. */
async function rebootBoth(fault?: Fault): Promise<void> {
  await powerLoss(testbed, beta)
  await switchOn(testbed)
  rmSync(offFile(alpha))
  if (fault !== undefined) await mountSmall().then(() => spoil(fault))
  for (const node of [alpha, beta]) {
    forgetCalls(node)
    startDaemon(testbed, node)
  }
  const seen = await untilStatus(alpha, 'the wait for an order', says('beta may have newer data'))
  expect(group(seen, name).why).toContain('type on beta: tandem takeover all')
  await outlast([alpha, beta], 2_000)
  expect([...calls(alpha), ...calls(beta)]).toEqual([])
  expect(await type(beta, 'takeover', 'all')).toMatchObject({ code: 0 })
  expect([serves(alpha, 'db'), serves(beta, 'db')]).toEqual([false, true])
}

async function takeByOrder(): Promise<string> {
  await untilStatus(beta, 'the advice', says('tandem takeover all --accept-two-holders'))
  await outlast(beta, silentFor('alpha', 3_000))
  expect(calls(beta)).toEqual([])
  const { code, out, err } = await type(beta, 'takeover', 'all', '--accept-two-holders', '--reason', 'alpha is off')
  expect({ code, err }).toEqual({ code: 0, err: '' })
  expect(out).toMatch(/svc::db active on beta.*\n.*not saved.*newest data of svc::db/s)
  expect(serves(beta, 'db')).toBe(true)
  return out
}

test.each([
  ['full', undefined],
  ['read-only', 'read-only'],
] as const)('with a %s folder the last node obeys, and after a reboot both wait', async (fault, later) => {
  await begin(fault)
  await loseAlpha()
  await takeByOrder()
  await rebootBoth(later)
})

test('after a confirmed "off" it needs no order, as both nodes have promised', async () => {
  await begin('read-only', fenceLines())
  for (const node of [alpha, beta])
    await untilStatus(node, 'the promise', seen => group(seen, name).takeover?.promised === true)
  await outlast([alpha, beta], 1_000)
  await loseAlpha()
  await untilStatus(beta, 'the take-over', runs(name, 'beta'))
  await rebootBoth()
})
