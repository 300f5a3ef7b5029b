/** Real daemons: a changed line of haresources is shown, tried, and taken back if its group does not run with it. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { signal } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  behave,
  calls,
  forgetCalls,
  group,
  hasAddress,
  log,
  logFromNow,
  misbehave,
  outlast,
  patienceMs,
  pidOf,
  quickPair,
  restartManager,
  runIn,
  runs,
  serves,
  shutDown,
  startDaemon,
  startNodes,
  status,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'clean hosts' })

const address = '10.77.0.100'
const lineOf = (rest: string): string => `alpha name=shop ${address}/24/eth0 ${rest}\n`
const edit = (node: TestNode, rest: string): void => writeFileSync(join(node.configDir, 'haresources'), lineOf(rest))
const problemsOf = async (node: TestNode): Promise<string> => JSON.stringify((await status(node))?.problems)

async function start(rest = 'svc::web', agentsIni?: string): Promise<void> {
  await startNodes(testbed, [alpha, beta], {
    haCf: quickPair,
    haresources: lineOf(rest),
    ...(agentsIni && { agentsIni }),
  })
  forgetCalls(alpha)
}

async function untilWell(): Promise<void> {
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', now => well(now) && runs('shop', 'alpha')(now))
}

/** Reloads the waiting node, then the active one. */
async function change(rest: string) {
  for (const node of [alpha, beta]) edit(node, rest)
  expect(await type(beta, 'reload')).toMatchObject({ code: 0 })
  return type(alpha, 'reload')
}

/** Installs the OCF agent ocf::test:own on both nodes. */
async function installAgent(script: string): Promise<void> {
  for (const node of [alpha, beta]) {
    const folder = join(node.host.dir, 'ocf')
    mkdirSync(join(folder, 'test'), { recursive: true })
    writeFileSync(join(folder, 'test', 'own'), `#!/bin/sh\ncd ${node.host.dir}/svc\n${script}\n`, { mode: 0o755 })
    await runIn(node.host, ['mount', '--bind', folder, '/usr/lib/ocf/resource.d'])
  }
}
const removeAgent = () =>
  Promise.all([alpha, beta].map(node => runIn(node.host, ['sh', '-c', 'umount /usr/lib/ocf/resource.d || true'])))

describe('with agents that work, plan and action are equal', () => {
  test.each([
    ['a service at the end', 'svc::web svc::db svc::extra', [], ['extra']],
    ['a service in the middle', 'svc::web svc::extra svc::db', ['db'], ['extra', 'db']],
    ['another order', 'svc::db svc::web', ['db', 'web'], ['db', 'web']],
    ['an address before the services', '10.77.0.101/24/eth0 svc::web svc::db', [], []],
  ])('%s', async (_, rest, stops, starts) => {
    await start('svc::web svc::db')
    edit(alpha, rest)
    const planned = await type(alpha, 'reload', '--dry-run')
    const named = (verb: string) =>
      new RegExp(`${verb} (.*?)(, then|;)`).exec(planned.out)?.[1]?.match(/(?<=svc::)\w+/g) ?? []
    expect([planned.code, named('stop'), named('start'), calls(alpha)]).toEqual([0, stops, starts, []])
    expect(planned.out).toContain(stops.length > 0 ? 'clients will notice' : 'clients lose nothing')
    expect(await change(rest)).toMatchObject({ code: 0, out: `${planned.out.split('\n')[0]}\nreloaded\n` })
    await untilWell()
    expect(calls(alpha)).toEqual([...stops.map(one => `stop ${one}`), ...starts.map(one => `start ${one}`)])
    expect(calls(beta)).toEqual([])
  })
})

describe('a line that does not run', () => {
  test('is taken back; what ran goes on, the edit stays, and a restart does not try it again', async () => {
    await start()
    for (const node of [alpha, beta]) misbehave(node, 'extra.start-fails')
    const since = logFromNow(alpha)
    const { code, err } = await change('svc::web svc::extra')
    expect([code, err]).toEqual([
      1,
      expect.stringMatching(/no luck with extra.*taken back, and shop runs with the former line/),
    ])
    await restartManager(testbed, alpha)
    await untilStatus(alpha, 'shop runs', runs('shop', 'alpha'))
    await outlast([alpha, beta], 2_000)
    expect([calls(alpha), calls(beta)]).toEqual([['start extra', 'stop extra'], []])
    expect(since()).not.toContain(`${address}/24/eth0 stop`)
    expect(await problemsOf(alpha)).toMatch(/not in force on this node: shop does not run with its new line.*no luck/)
    expect(readFileSync(join(alpha.configDir, 'haresources'), 'utf8')).toContain('svc::extra')
    behave(alpha, 'extra.start-fails')
    expect(await type(alpha, 'reload')).toMatchObject({ code: 0 })
    await untilWell()
    expect(serves(alpha, 'extra')).toBe(true)
  })

  test('after SIGHUP too, and the service that was stopped for it starts again', async () => {
    await start()
    misbehave(alpha, 'extra.start-fails')
    misbehave(alpha, 'web.start-slow')
    edit(alpha, 'svc::extra svc::web')
    signal(pidOf(alpha, 'tandemd')!, 'SIGHUP')
    await until('the way back', patienceMs, () => calls(alpha).length >= 4)
    expect(calls(alpha)).toEqual(['stop web', 'start extra', 'stop extra', 'start web'])
    // Until the way back has ended, another reload is refused.
    await untilStatus(alpha, 'shop runs again', runs('shop', 'alpha'))
    await outlast(alpha, 500)
    edit(alpha, 'svc::web')
    expect(await type(alpha, 'reload')).toMatchObject({ code: 0 })
    await untilWell()
    expect(calls(beta)).toEqual([])
  })

  test('a start that succeeds without its service counts as failed', async () => {
    await start()
    misbehave(alpha, 'extra.lies')
    const { code, err } = await change('svc::web svc::extra')
    expect([code, err]).toEqual([1, expect.stringMatching(/svc::extra has started, but .*taken back/)])
    expect([serves(alpha, 'web'), await hasAddress(alpha, address)]).toEqual([true, true])
  })

  test('so does a service that ends two seconds later; the other node goes back too', async () => {
    await start()
    const answer = change('svc::web svc::extra')
    await until('the start', patienceMs, () => serves(alpha, 'extra'))
    await outlast(alpha, 2_000)
    behave(alpha, 'extra.up')
    expect(await answer).toMatchObject({
      code: 1,
      err: expect.stringMatching(/did not keep running for 5 s.*taken back/),
    })
    await untilStatus(beta, 'the former line', now => group(now, 'shop').line.length === 2)
    expect(await problemsOf(beta)).toMatch(/not in force on this node: on alpha, shop does not run with its new line/)
    expect([calls(alpha), calls(beta)]).toEqual([['start extra', 'stop extra'], []])
  })

  test('a stopped group that the change has removed is still stopped afterwards', async () => {
    await startNodes(testbed, [alpha, beta], {
      haCf: quickPair,
      haresources: `${lineOf('svc::web')}alpha name=old svc::db\n`,
    })
    expect((await type(alpha, 'stop', 'old')).code).toBe(0)
    forgetCalls(alpha)
    for (const how of ['slow', 'fails']) misbehave(alpha, `extra.start-${how}`)
    expect((await change('svc::web svc::extra')).err).toContain('taken back')
    await restartManager(testbed, alpha)
    await untilStatus(alpha, 'the stop', now => group(now, 'old').state === 'halted')
    expect(calls(alpha)).toEqual(['start extra', 'stop extra'])
  })

  test('a service that has run on a new file system blocks the way back', async ({ onTestFinished }) => {
    await start()
    const mount = join(testbed.dir, 'data')
    mkdirSync(mount, { recursive: true })
    onTestFinished(async () => void (await runIn(alpha.host, ['sh', '-c', `umount ${mount} || true`])))
    const isMounted = async () => (await runIn(alpha.host, ['cat', '/proc/mounts'])).includes(mount)
    misbehave(alpha, 'extra.start-fails')
    edit(alpha, `Filesystem::tmpfs::${mount}::tmpfs svc::web svc::extra`)
    const { code, err } = await type(alpha, 'reload')
    expect([code, err]).toEqual([1, expect.stringMatching(/stays in force, because svc::web has already run on other/)])
    await untilStatus(alpha, 'the failure', now => group(now, 'shop').state === 'stuck')
    expect([calls(alpha), await isMounted()]).toEqual([['stop web', 'start web', 'start extra', 'stop extra'], true])
    edit(alpha, 'svc::web')
    expect((await type(alpha, 'reload')).code).toBe(0)
    await untilWell()
    expect([serves(alpha, 'web'), await isMounted()]).toEqual([true, false])
  })

  test('a failed stop blocks the way back, and the advice leads out', async () => {
    await start()
    for (const how of ['start', 'stop']) misbehave(alpha, `extra.${how}-fails`)
    const { code, err } = await change('svc::web svc::extra')
    expect([code, err]).toEqual([
      1,
      expect.stringMatching(/the new line stays in force.*tandem reload --assume-stopped/),
    ])
    await untilStatus(alpha, 'blocked', now => group(now, 'shop').state === 'blocked')
    expect([serves(alpha, 'web'), serves(beta, 'web')]).toEqual([true, false])
    expect((await change('svc::web')).code).toBe(1)
    expect(await type(alpha, 'reload', '--assume-stopped')).toMatchObject({ code: 0 })
    await untilWell()
    expect(calls(alpha)).not.toContain('stop web')
  })
})

describe('in maintenance', () => {
  test('the restart comes afterwards, even after a restart of tandemd; another order is refused', async () => {
    await start('svc::web svc::db')
    await type(alpha, 'maintenance', 'on', 'shop', '--for', '10m')
    edit(alpha, 'svc::db svc::web')
    expect(await type(alpha, 'reload')).toMatchObject({ code: 4, err: expect.stringContaining('maintenance off shop') })
    const { code, out } = await change('svc::web svc::extra svc::db')
    expect([code, out]).toEqual([0, expect.stringMatching(/after its maintenance: stop svc::db, .*in maintenance/s)])
    await restartManager(testbed, alpha)
    await untilStatus(alpha, 'the status check', now => group(now, 'shop').resources[1]?.state === 'running')
    await type(alpha, 'maintenance', 'off', 'shop')
    await untilWell()
    expect(calls(alpha)).toEqual(['stop db', 'start extra', 'start db'])
  })

  test('what an operator has stopped and started meanwhile causes no restart', async () => {
    await start('svc::db svc::web')
    await type(alpha, 'maintenance', 'on', 'shop', '--for', '10m')
    behave(alpha, 'db.up')
    await type(alpha, 'reload')
    await untilStatus(alpha, 'the status check', now => group(now, 'shop').resources[0]?.state === 'running')
    misbehave(alpha, 'db.up')
    await type(alpha, 'maintenance', 'off', 'shop')
    await untilWell()
    expect(calls(alpha)).toEqual([])
  })

  test('the trial comes afterwards, and its way back leads to the line that ran', async () => {
    await start()
    misbehave(alpha, 'extra.start-fails')
    await type(alpha, 'maintenance', 'on', 'shop', '--for', '10m')
    for (const rest of ['svc::web svc::extra', 'svc::web svc::extra svc::db']) await change(rest)
    edit(alpha, 'svc::web svc::extra svc::db\nalpha name=mail 10.77.0.101/24/eth0')
    expect(await type(alpha, 'reload')).toMatchObject({ code: 4, err: expect.stringContaining('has not run yet') })
    await outlast(alpha, 500, now => expect([now.state, calls(alpha)]).toEqual(['degraded', []]))
    await type(alpha, 'maintenance', 'off', 'shop')
    await untilStatus(alpha, 'the way back', now => group(now, 'shop').line.length === 2 && runs('shop', 'alpha')(now))
    expect([calls(alpha), calls(beta)]).toEqual([['start extra', 'stop extra'], []])
  })

  test('the trial outlasts a restart of tandemd on both nodes, but not its own end', async () => {
    const restartBoth = async () => {
      for (const node of [beta, alpha]) {
        await restartManager(testbed, node)
        await untilStatus(node, 'the status check', now => group(now, 'shop').on.join() === 'alpha')
      }
    }
    await start()
    misbehave(alpha, 'extra.start-fails')
    await type(alpha, 'maintenance', 'on', 'shop', '--for', '10m')
    await change('svc::web svc::extra')
    await restartBoth()
    await type(alpha, 'maintenance', 'off', 'shop')
    for (const node of [alpha, beta])
      await untilStatus(node, 'the way back', now => group(now, 'shop').line.length === 2 && runs('shop', 'alpha')(now))
    expect([calls(alpha), calls(beta)]).toEqual([['start extra', 'stop extra'], []])

    behave(alpha, 'extra.start-fails')
    expect(await change('svc::web svc::extra')).toMatchObject({ code: 0 })
    expect((await type(alpha, 'history')).out).toMatch(/reloaded, by the user \w/)
    await restartBoth()
    forgetCalls(alpha)
    behave(alpha, 'extra.up')
    await until('the usual restart', patienceMs, () => calls(alpha).includes('start extra'))
    await untilWell()
  })
})

describe('a group that gets another name', () => {
  async function rewrite(line: string) {
    for (const node of [alpha, beta]) writeFileSync(join(node.configDir, 'haresources'), `${line}\n`)
    return [await type(alpha, 'reload'), await type(beta, 'reload')]
  }

  test('stays where an operator has moved it, in spite of auto_failback', async () => {
    const haCf = quickPair.replace('failback off', 'failback on')
    await startNodes(testbed, [alpha, beta], { haCf, haresources: lineOf('svc::web') })
    expect((await type(alpha, 'move', 'shop', '--to', 'beta')).code).toBe(0)
    forgetCalls(beta)
    await rewrite(lineOf('svc::web').replace('shop', 'store'))
    await untilStatus(alpha, 'all well', well)
    await outlast([alpha, beta], 4_000)
    expect([calls(beta), group((await status(alpha))!, 'store').by]).toEqual([[], 'operator'])
  })

  test('is refused if another group has that name', async () => {
    const two = (a: string, b: string) => `alpha name=${a} svc::web\nbeta name=${b} svc::db`
    await startNodes(testbed, [alpha, beta], { haCf: quickPair, haresources: `${two('one', 'two')}\n` })
    for (const { code, err } of await rewrite(two('two', 'one')))
      expect([code, err]).toEqual([4, expect.stringContaining('which another group has now')])
  })

  test('by an address that cannot be added gets the former one back', async () => {
    await startNodes(testbed, [alpha, beta], { haCf: quickPair, haresources: `alpha ${address}/24/eth0\n` })
    const [onAlpha] = await rewrite('alpha 10.77.0.101/24/eth7')
    expect([onAlpha!.code, onAlpha!.err]).toEqual([1, expect.stringContaining('taken back')])
    expect(await hasAddress(alpha, address)).toBe(true)
  })
})

test('the plan names a move to a new home, and a trial of the connection', async () => {
  await start()
  writeFileSync(join(alpha.configDir, 'ha.cf'), `udpport 695\n${quickPair.replace('failback off', 'failback on')}`)
  writeFileSync(join(alpha.configDir, 'haresources'), lineOf('svc::web').replace('alpha', 'beta'))
  expect((await type(alpha, 'reload', '--dry-run')).out).toMatch(
    /^alpha first tries the port .*\nshop on alpha: auto_failback moves it to beta later; clients will notice\n/,
  )
})

describe('OCF agents', needs('resource-agents'), () => {
  test('a misspelt parameter is refused before anything stops', async () => {
    await start()
    edit(alpha, 'ocf::heartbeat:symlink::link=/srv/current::traget=/srv/shop svc::web')
    const { code, err } = await type(alpha, 'reload')
    expect([code, err, calls(alpha)]).toEqual([1, expect.stringMatching(/no parameter traget\s+fix: write target/), []])
  })

  test('so is what the validation of the agent refuses', async ({ onTestFinished }) => {
    onTestFinished(async () => void (await removeAgent()))
    await installAgent('echo "ocf-exit-reason:size must be even"; exit 6')
    await start()
    edit(alpha, 'ocf::test:own::size=3 svc::web')
    const { code, err } = await type(alpha, 'reload')
    expect([code, err, calls(alpha)]).toEqual([1, expect.stringContaining('size must be even'), []])
  })

  test('one that refuses each call is taken back, and blocks no node', async ({ onTestFinished }) => {
    onTestFinished(async () => void (await removeAgent()))
    await installAgent('[ "$1" = validate-all ] || exit 6')
    await start()
    expect(await change('svc::web ocf::test:own')).toMatchObject({
      code: 1,
      err: expect.stringContaining('taken back'),
    })
    expect(await change('svc::web')).toMatchObject({ code: 0 })
    await untilWell()
    expect(calls(alpha)).toEqual([])
  })

  test('one that fails only on the waiting node does not keep the active node from a repair', async ({
    onTestFinished,
  }) => {
    onTestFinished(async () => void (await removeAgent()))
    await installAgent(`[ ! -e own.broken ] || exit 1
case $1 in start) : >own.up ;; stop) rm -f own.up ;; monitor) [ -e own.up ] || exit 7 ;; esac`)
    await start('ocf::test:own svc::web', '[svc::web]\nmonitor_interval = 500ms\n')
    await shutDown(beta, alpha)
    misbehave(beta, 'own.broken')
    const since = logFromNow(beta)
    startDaemon(testbed, beta)
    await until('the failed stop', patienceMs, () => /ocf::test:own stop.*fail/.test(since()))
    await outlast([alpha, beta], 1_000)
    rmSync(join(alpha.host.dir, 'svc', 'web.up'))
    await until('the restart', patienceMs, () => serves(alpha, 'web'))
    await untilStatus(beta, 'a warning', now => /can neither check nor stop/.test(JSON.stringify(now.problems)), 60_000)
    expect(runs('shop', 'alpha')((await status(beta))!)).toBe(true)
    behave(beta, 'own.broken')
    await untilWell()
    rmSync(join(alpha.host.dir, 'svc', 'own.up'))
  }, 120_000)
})

test('a group that was stopped and removed does not come back with a node that was off', async () => {
  const both = `${lineOf('svc::web')}beta name=old svc::db\n`
  await startNodes(testbed, [alpha, beta], { haCf: quickPair, haresources: both })
  await shutDown(beta, alpha)
  await untilStatus(alpha, 'old runs', runs('old', 'alpha'))
  expect((await type(alpha, 'stop', 'old')).code).toBe(0)
  edit(alpha, 'svc::web')
  expect((await type(alpha, 'reload')).code).toBe(0)
  await restartManager(testbed, alpha)
  forgetCalls(beta)
  const since = logFromNow(beta)
  startDaemon(testbed, beta)
  await untilStatus(beta, 'shop runs', runs('shop', 'alpha'))
  await outlast([alpha, beta], 2_000)
  expect([calls(beta), since()]).toEqual([[], expect.stringMatching(/old .*operator|operator .*old/)])
  // Once all nodes have the same files, the name is free again.
  edit(beta, 'svc::web')
  expect((await type(beta, 'reload')).code).toBe(0)
  await untilWell()
  for (const node of [alpha, beta])
    await until(
      'the end of the order',
      patienceMs,
      () => !readFileSync(join(node.stateDir, 'state.json'), 'utf8').includes('"old"'),
    )
})

describe('a stop is checked', () => {
  test('a service that outlives its stop is started nowhere else', async () => {
    await start()
    misbehave(alpha, 'web.stays')
    expect((await type(alpha, 'move', 'shop', '--to', 'beta')).code).not.toBe(0)
    await untilStatus(alpha, 'blocked', now => group(now, 'shop').state === 'blocked')
    expect([log(alpha), serves(beta, 'web')]).toEqual([
      expect.stringContaining('its status still says that it runs'),
      false,
    ])
    behave(alpha, 'web.stays')
  }, 120_000)

  test('the waiting node stops a copy of a script', async () => {
    await start('svc::web', '[svc::web]\nmonitor_interval = 500ms\n')
    misbehave(beta, 'web.up')
    await until('the end of the copy', patienceMs, () => !serves(beta, 'web'))
    await untilWell()
    expect([calls(alpha), calls(beta)]).toEqual([[], ['stop web']])
  })
})

test('a full /run on the waiting node is named on both nodes', async ({ onTestFinished }) => {
  await start()
  onTestFinished(
    async () => void (await runIn(beta.host, ['sh', '-c', 'rm /run/full; mount -o remount,size=50% /run'])),
  )
  await runIn(beta.host, ['sh', '-c', 'mount -o remount,size=4m /run && ! cat /dev/zero >/run/full'])
  await untilStatus(
    beta,
    'the error',
    now => !well(now) && JSON.stringify(now.problems).includes('/run is full'),
    60_000,
  )
  await untilStatus(alpha, 'the warning', now => now.problems.some(({ code }) => code === 'ROOM'))
}, 120_000)
