/** Messages of a whole cluster: both nodes have the same `alert` line, and people get one message for each incident. */
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, beforeEach, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { peek, signal } from '../hosts/shell.ts'
import {
  ended,
  misbehave,
  outlast,
  patienceMs,
  pidOf,
  powerLoss,
  quickPair,
  runs,
  startDaemon,
  startNodes,
  status,
  switchOn,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

/** The messages that were sent, each as a file that begins with the name of its node. */
let inbox: string
let haCf: string

useNodes({ names: ['alpha', 'beta', 'gamma'], eachTest: 'clean hosts' })
beforeAll(() => {
  inbox = join(testbed.dir, 'inbox')
})
beforeEach(() => {
  rmSync(inbox, { recursive: true, force: true })
  mkdirSync(inbox)
  const program = join(testbed.dir, 'tell')
  // The program that delivers the messages. On the node NAME it fails while the file NAME.down exists.
  const lines = [
    '#!/bin/sh',
    `[ -e ${testbed.dir}/$(uname -n).down ] && exit 75`,
    `cat >${testbed.dir}/$(uname -n).$$ && mv ${testbed.dir}/$(uname -n).$$ ${inbox}`,
  ]
  writeFileSync(program, `${lines.join('\n')}\n`, { mode: 0o755 })
  for (const { name } of testbed.nodes.values()) rmSync(join(testbed.dir, `${name}.down`), { force: true })
  haCf = `${quickPair}alert program ${program}\n`
})

const startPair = (): Promise<void> =>
  startNodes(testbed, [alpha, beta], { haCf, haresources: 'alpha svc::web\nbeta svc::db\n' })

const sent = (): readonly string[] =>
  readdirSync(inbox).map(file => `${file.split('.')[0]}: ${readFileSync(join(inbox, file), 'utf8').split('\n')[0]}`)
const untilSent = (count: number): Promise<unknown> =>
  until(`${count} messages`, patienceMs, () => sent().length >= count)

test('a node dies and comes back: the other one sends one message', async () => {
  await startPair()
  await powerLoss(testbed, alpha)
  await untilSent(1)
  await switchOn(testbed)
  startDaemon(testbed, alpha)
  await untilStatus(alpha, 'both nodes', well, patienceMs)
  await outlast([alpha, beta], 5_000)
  expect(sent()).toEqual(['beta: tandem: svc::web runs on beta (alpha died)'])
})

test('an error that both nodes have leads to one message', async () => {
  const files = { haCf: `${haCf}ping 10.77.0.249\n`, haresources: 'alpha svc::web\n' }
  await startNodes(testbed, [alpha, beta], files, now => now.problems.some(({ code }) => code === 'PING'))
  await until('the message', 60_000 + patienceMs, () => sent().length > 0)
  await outlast([alpha, beta], 15_000)
  expect(sent()).toEqual(['alpha: tandem: svc::web cannot fail over to another node'])
  expect(readFileSync(join(inbox, readdirSync(inbox)[0]!), 'utf8')).toContain('alpha reports a silent ping node')
})

test('the message waits while all alert lines fail, also over a restart of the manager', async () => {
  await startPair()
  writeFileSync(join(testbed.dir, 'beta.down'), '')
  await powerLoss(testbed, alpha)
  const status = await untilStatus(
    beta,
    'a waiting message',
    one => one.problems.some(({ code }) => code === 'ALERT'),
    patienceMs,
  )
  expect(status.problems.find(({ code }) => code === 'ALERT')!.text).toContain('exit code 75')
  expect(await type(beta, 'alert', 'test')).toMatchObject({ code: 1 })
  signal(pidOf(beta, 'tandemd')!, 'SIGKILL')
  await ended(beta.daemon!)
  rmSync(join(testbed.dir, 'beta.down'))
  startDaemon(testbed, beta)
  await untilSent(1)
  await untilStatus(beta, 'the group on beta', runs('svc::web', 'beta'))
  await outlast(beta, 5_000)
  expect(sent()).toEqual(['beta: tandem: svc::web runs on beta (alpha died)'])
  expect(await type(beta, 'alert', 'test')).toMatchObject({ code: 0 })
})

test('a group fails on beta: one node reports it, and the other one does if the first one dies too early', async () => {
  await startPair()
  for (const { name } of [alpha, beta]) writeFileSync(join(testbed.dir, `${name}.down`), '')
  misbehave(beta, 'db.start-fails')
  rmSync(join(beta.host.dir, 'svc', 'db.up')) // the next check finds it stopped
  await untilStatus(alpha, 'the group on alpha', runs('svc::db', 'alpha'), patienceMs)
  const isWaiting = (status: Status): boolean => status.problems.some(({ code }) => code === 'ALERT')
  await untilStatus(beta, 'a waiting message', isWaiting, patienceMs)
  // Each node looks in its own time. If beta died before alpha has looked, alpha would put both into one message.
  const hasCopy = (): boolean => /"by":"beta"/.test(peek(join(alpha.stateDir, 'alerts.json')) ?? '')
  await until('the copy of the message on alpha', patienceMs, hasCopy)
  expect(isWaiting((await status(alpha))!)).toBe(false)
  rmSync(join(testbed.dir, 'alpha.down'))
  await powerLoss(testbed, beta)
  await untilSent(2)
  expect([...sent()].sort()).toEqual([
    'alpha: tandem: beta died',
    'alpha: tandem: svc::db runs on alpha (one of its resources failed too often on beta)',
  ])
})

test('a message that has been delivered is not sent again after the death of its sender', async () => {
  await startPair()
  misbehave(beta, 'db.start-fails')
  rmSync(join(beta.host.dir, 'svc', 'db.up'))
  await untilSent(1)
  await outlast([alpha, beta], 12_000)
  await powerLoss(testbed, beta)
  await untilSent(2)
  await outlast([alpha], 3_000)
  expect([...sent()].sort()).toEqual([
    'alpha: tandem: beta died',
    'beta: tandem: svc::db runs on alpha (one of its resources failed too often on beta)',
  ])
})

test('one of three nodes dies: one of the others sends one message', async () => {
  const haresources = 'gamma svc::web\nalpha svc::db\nbeta svc::extra\n'
  await startNodes(testbed, [alpha, beta, gamma], {
    haCf: haCf.replace('node alpha beta', 'node alpha beta gamma'),
    haresources,
  })
  await powerLoss(testbed, gamma)
  await untilSent(1)
  await outlast([alpha, beta], 5_000)
  expect(sent()).toEqual(['alpha: tandem: svc::web runs on alpha (gamma died)'])
})
