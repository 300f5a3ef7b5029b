import { appendFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, describe, expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import {
  calls,
  configure,
  ended,
  group,
  quickPair as haCf,
  impatient,
  key,
  logFromNow,
  outlast,
  patienceMs,
  peer,
  pidOf,
  powerLoss,
  runs,
  startDaemon,
  startNodes,
  status,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const haresources = 'alpha svc::web\nbeta svc::db\n'

useNodes({ eachTest: 'clean hosts' })
beforeEach(async () => {
  await startNodes(testbed, [alpha, beta], { haCf, haresources })
})

describe('reload', () => {
  const longDeadtime = haCf.replace('deadtime 1500ms', 'deadtime 4s')
  const other = {
    key: { haCf: longDeadtime, authkeys: key('6') },
    port: { haCf: `udpport 695\n${longDeadtime}` },
    'cluster name': { haCf: `cluster production\n${longDeadtime}` },
    link: { haCf: longDeadtime.replace('bcast eth0', 'bcast eth1') },
  }
  test.each(Object.entries(other))(
    'with another %s is refused if the other nodes would not hear this one, and nothing changes',
    async (_, files) => {
      for (const node of [alpha, beta]) {
        configure(node, { haCf: longDeadtime })
        expect((await type(node, 'reload')).code).toBe(0)
      }
      await outlast([alpha, beta], 1_500) // each node uses the former deadtime until the other one knows the new one
      for (const node of [alpha, beta]) {
        const since = [logFromNow(alpha), logFromNow(beta)]
        configure(node, files)
        const { code, err } = await type(node, 'reload')
        expect(code).toBe(4)
        expect(err).toMatch(/would not hear each other.* to change that while the cluster runs: /)
        await outlast([alpha, beta], 4_100)
        for (const one of [alpha, beta]) await untilStatus(one, 'all well', well)
        for (const read of since)
          expect(
            read()
              .split('\n')
              .filter(line => /is dead|goes to|Running .* (start|stop)|isolated/.test(line)),
          ).toEqual([])
      }
      expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
    },
  )

  test('can change key and link on all nodes in three steps, without any effect on the groups', async () => {
    const former = `1 sha256 ${'5'.repeat(64)}\n`
    const later = `2 sha256 ${'6'.repeat(64)}\n`
    const oneLink = haCf.replace('bcast eth0', 'bcast eth1')
    const steps = [
      { haCf: haCf.replace('bcast eth0', 'bcast eth0 eth1'), authkeys: `auth 1\n${former}${later}` },
      { haCf: oneLink, authkeys: `auth 2\n${former}${later}` },
      { haCf: oneLink, authkeys: `auth 2\n${later}` },
    ]
    for (const files of steps)
      for (const node of [alpha, beta]) {
        configure(node, files)
        expect((await type(node, 'reload')).code).toBe(0)
      }
    for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db']])
  })

  test('keeps the old settings if the files have errors, and applies valid files without restarting a resource', async () => {
    const before = (await status(alpha))!
    appendFileSync(join(alpha.configDir, 'ha.cf'), 'deadtimes 5\n')
    writeFileSync(join(alpha.configDir, 'haresources'), 'alpha svc::web\nbeta svc::db\ngamma svc::extra\n')
    const refused = await type(alpha, 'reload')
    expect(refused.code).toBe(1)
    expect(refused.err).toMatch(/ha\.cf:8:1: error\[HA\d+\]: .*deadtimes/)
    expect(refused.err).toMatch(/haresources:3:1: error\[/)
    expect(refused.err).toContain('the files have errors; the old settings stay')
    expect((await status(alpha))!.state).toBe('ok')

    const good = {
      haCf: haCf.replace('failback off', 'failback on'),
      haresources: `${haresources}beta svc::extra\n`,
    }
    configure(alpha, good)
    expect(await type(alpha, 'reload')).toMatchObject({ code: 0, out: 'reloaded\n' })
    await untilStatus(alpha, 'the warning DIFFERS', seen => seen.problems.some(({ code }) => code === 'DIFFERS'))
    await untilStatus(alpha, 'the new group, stopped', seen => seen.headline.includes('DOWN: svc::extra is stopped'))
    configure(beta, good)
    signal(pidOf(beta, 'tandemd')!, 'SIGHUP')
    const seen = await untilStatus(beta, 'the new group on beta', one => well(one) && runs('svc::extra', 'beta')(one))
    expect(seen.autoFailback).toBe(true)
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], ['start db', 'start extra']])
    expect((await status(alpha))!.beat.pid).toBe(before.beat.pid)
  })

  test('applies a changed status_group to the socket', async () => {
    const groupOf = () => statSync(join(alpha.runDir, 'monitor.sock')).gid
    expect(groupOf()).toBe(0)
    configure(alpha, { haCf: `${haCf}status_group daemon\n`, haresources })
    expect((await type(alpha, 'reload')).code).toBe(0)
    await until('the new group of the socket', patienceMs, () => groupOf() === 1)
  })

  test('by SIGHUP logs the errors of the files with their lines', async () => {
    const since = logFromNow(alpha)
    appendFileSync(join(alpha.configDir, 'ha.cf'), 'deadtimes 5\n')
    signal(pidOf(alpha, 'tandemd')!, 'SIGHUP')
    await until('the reason in the log', patienceMs, () =>
      /ERROR: .*ha\.cf:8:1: \[HA\d+\] .*deadtimes.*fix: /.test(since()),
    )
    expect(since()).toContain('ERROR: reload refused: the files have errors; the old settings stay')
  })

  test('on the only running node does not interrupt the groups that it has taken over', async () => {
    await powerLoss(testbed, beta)
    await untilStatus(alpha, 'db on alpha', runs('svc::db', 'alpha'))
    configure(alpha, { haCf: impatient(haCf) })
    expect((await type(alpha, 'reload')).code).toBe(0)
    const { nodes } = await untilStatus(alpha, 'beta dead again', seen => peer(seen, 'beta').state === 'dead')
    expect(nodes).toHaveLength(2)
    // The home of svc::db is dead. Alpha is its owner again when it has found the group running.
    const seen = await untilStatus(
      alpha,
      'both groups',
      one => runs('svc::web', 'alpha')(one) && group(one, 'svc::db').owner === 'alpha',
    )
    expect(calls(alpha)).toEqual(['start web', 'start db'])
    expect(group(seen, 'svc::db')).toMatchObject({ on: ['alpha'], because: 'beta died' })
    signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
    await ended(alpha.daemon!)
    startDaemon(testbed, alpha)
    await untilStatus(
      alpha,
      'both groups again',
      one => runs('svc::web', 'alpha')(one) && runs('svc::db', 'alpha')(one),
    )
    await untilStatus(alpha, 'beta dead', one => peer(one, 'beta').state === 'dead')
    await outlast(alpha, 500)
    expect(calls(alpha)).toEqual(['start web', 'start db'])
    const { out } = await type(alpha, 'history')
    for (const once of ['node beta: is dead', 'Status update for node beta', 'svc::db goes to alpha: beta died'])
      expect(out.split(once), once).toHaveLength(2)
    expect(out).not.toContain('stays on')
  })

  test('starts a resource that was added to a group, and is refused if the line of a running group is gone', async () => {
    configure(alpha, { haresources: 'alpha svc::web svc::extra\nbeta svc::db\n' })
    expect((await type(alpha, 'reload')).code).toBe(0)
    await untilStatus(alpha, 'svc::extra', runs('svc::web', 'alpha'))
    configure(alpha, { haresources: 'beta svc::db\n' })
    expect(await type(alpha, 'reload')).toMatchObject({
      code: 4,
      err: expect.stringContaining(
        'svc::web runs here, and the new haresources does not list it; if that is intended, type first: tandem stop svc::web',
      ),
    })
    expect(calls(alpha)).toEqual(['start web', 'start extra'])
    expect(group((await status(alpha))!, 'svc::web').state).toBe('running')
  })
})
