/** The log files and the syslog messages, in the format of Heartbeat, where the directives of ha.cf send them. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { peek } from '../hosts/shell.ts'
import {
  configure,
  leased,
  patienceMs,
  peer,
  startDaemon,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const inDir = (node: TestNode, file: string): string => join(node.host.dir, file)
const read = (node: TestNode, file: string): string => readFileSync(inDir(node, file), 'utf8')

useNodes()
beforeAll(async () => {
  for (const node of [alpha, beta]) {
    const logging = ['logfile ha-log', 'debugfile ha-debug']
      .map(line => line.replace(' ', ` ${node.host.dir}/`))
      .join('\n')
    const haCf = `${leased}bcast eth0\nauto_failback off\nnode alpha beta\nlogfacility local0\n${logging}\n`
    configure(node, { haCf, haresources: 'alpha svc::web\n' })
    // Replaces logger(1): records its arguments and its input.
    writeFileSync(
      inDir(node, 'logger'),
      `#!/bin/sh\nexec >>${node.host.dir}/syslog\necho "called with $*"\nexec cat\n`,
      {
        mode: 0o755,
      },
    )
    startDaemon(testbed, node, { path: node.host.dir })
  }
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
})

const line = /^[A-Z][a-z]{2} \d\d \d\d:\d\d:\d\d (alpha|beta) heartbeat: \[\d+\]: (debug|info|WARN|ERROR|CRIT): \S.*$/

/** The lines of a log without date, host and process id. */
const texts = (log: string): string[] => log.split('\n').map(text => text.split(/heartbeat: \[\d+\]: /)[1] ?? '')

test('every line of logfile and debugfile has the format of Heartbeat; debug lines are in debugfile only', () => {
  for (const file of ['ha-log', 'ha-debug'])
    for (const text of read(alpha, file).trimEnd().split('\n')) expect(text).toMatch(line)
  expect(texts(read(alpha, 'ha-log'))).toEqual(
    expect.arrayContaining([
      expect.stringMatching(/^info: Configuration validated\. Starting tandem \d/),
      'info: Heartbeat generation: 1',
      'info: Link beta:bcast eth0 up.',
      'info: Status update for node beta: status active (generation 1)',
      'info: Running svc::web start',
      'info: svc::web is running here',
    ]),
  )
  expect(read(alpha, 'ha-log')).not.toContain(' debug: ')
  expect(read(alpha, 'ha-debug')).toContain(' debug: svc::web start: done')
  expect(read(alpha, 'ha-debug')).toContain('Link beta:bcast eth0 up.')
})

test('logfacility uses one logger(1) process, with facility, priority and the tag of Heartbeat', async () => {
  await until('the line at the logger', patienceMs, () =>
    (peek(inDir(alpha, 'syslog')) ?? '').includes('is running here'),
  )
  const syslog = read(alpha, 'syslog')
  expect(syslog.match(/called with .*/g)).toEqual(['called with -t heartbeat -p local0.info --prio-prefix'])
  expect(syslog).toMatch(/^<6>\[\d+\]: info: Link beta:bcast eth0 up\.$/m)
  expect(syslog).not.toContain('debug:')
})

test('the log reports a late node, a dead node, and its return', async () => {
  const isLogged = (text: string | RegExp): boolean =>
    texts(read(alpha, 'ha-log')).some(one => one.match(text) !== null)
  await testbed.cut('beta')
  await until('the message about a late heartbeat', patienceMs, () =>
    isLogged(/^WARN: Late heartbeat: Node beta: interval \d+ ms$/),
  )
  await untilStatus(alpha, 'beta late', seen => peer(seen, 'beta').state === 'late')
  await testbed.heal('beta')
  await until('beta heard again', patienceMs, () => isLogged('info: node beta: heard again'))
  await testbed.cut('beta')
  await until('the message about the dead node', patienceMs, () => isLogged(/^WARN: node beta: is dead/))
  await until('the message about the dead link', patienceMs, () => isLogged(/^WARN: Link beta:bcast eth0 dead\.$/))
  await testbed.heal('beta')
  await until('the message about the return of beta', patienceMs, () =>
    isLogged(/^CRIT: Cluster node beta returning after partition\.$/),
  )
  await until(
    'the second message about the link',
    patienceMs,
    () => texts(read(alpha, 'ha-log')).filter(one => one === 'info: Link beta:bcast eth0 up.').length === 2,
  )
  // The logger gets its lines through a pipe, so they may arrive after those of the file.
  const link = /^<6>\[\d+\]: info: Link beta:bcast eth0 up\..*^<6>\[\d+\]: info: Link beta:bcast eth0 up\./ms
  await until('both messages at the logger', patienceMs, () => link.test(read(alpha, 'syslog')))
  expect(read(alpha, 'syslog')).toMatch(/^<4>\[\d+\]: WARN: node beta: is dead/m)
  expect(read(alpha, 'syslog')).toMatch(/^<2>\[\d+\]: CRIT: Cluster node beta returning/m)
})

test('a logfile that cannot be written is reported once and has no other effect', async () => {
  configure(beta, { haCf: `${leased}bcast eth0\nauto_failback off\nnode alpha beta\nlogfile /proc/nothing/ha-log\n` })
  expect((await type(beta, 'reload')).code).toBe(0)
  await untilStatus(beta, 'all well', well)
  expect((await type(beta, 'takeover')).code).toBe(0)
  const errors = read(beta, 'tandemd.log').match(/ERROR: \/proc\/nothing\/ha-log cannot be written: .*/g)
  expect(errors).toHaveLength(1)
})
