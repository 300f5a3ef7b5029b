/** Real daemons with the checks of agents.ini, against a web server that can be frozen. */

import { existsSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { spawnIn } from '../hosts/host.ts'
import { numbersOf } from '../hosts/processes.ts'
import { signal, wake } from '../hosts/shell.ts'
import {
  calls,
  configure,
  hasAddress,
  leased,
  log,
  logFromNow,
  outlast,
  pidOf,
  restartManager,
  runIn,
  runs,
  sleep,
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

const haCf = 'keepalive 500ms\ndeadtime 30\ninitdead 120\nbcast eth0\nauto_failback off\nnode alpha beta\n'
const file = (node: TestNode, name: string) => join(node.host.dir, 'svc', name)

/** Starts a web server that notes each request. Returns a function that sends it a signal. */
async function serve(node: TestNode, port: number) {
  const script = `http.createServer((_, r) => { fs.appendFileSync('${file(node, 'asked')}', '.'); r.end() })
    .listen(${port}, () => fs.writeFileSync('${file(node, 'pid')}', process.pid + '\\n'))`
  spawnIn(node.host, [process.execPath, '-e', script], 'server.log')
  await until('the server', 60_000, () => existsSync(file(node, 'pid')))
  return (name: string) => runIn(node.host, ['sh', '-c', `kill -${name} $(cat ${file(node, 'pid')})`])
}
const asked = (node: TestNode) => (existsSync(file(node, 'asked')) ? readFileSync(file(node, 'asked')).length : 0)

test('a start waits for its check; a restart or a wrong check changes nothing; a frozen service is stopped and moves', async () => {
  const haresources = 'alpha name=g svc::web svc::extra\n'
  const agentsIni =
    '[svc::web]\ncheck = http://127.0.0.1:81/\nmonitor_interval = 200ms\nretries = 0\ncheck_timeout = 2s\n'
  const other = await serve(beta, 81)
  await startNodes(testbed, [alpha, beta], { haCf, haresources, agentsIni }, () => calls(alpha).length > 0)
  await outlast(alpha, 500)
  expect(calls(alpha)).toEqual(['start web'])
  const server = await serve(alpha, 81)
  await untilStatus(alpha, 'the start', runs('g', 'alpha'))

  await restartManager(testbed, alpha)
  await untilStatus(alpha, 'the new manager', runs('g', 'alpha'))
  configure(alpha, { agentsIni: agentsIni.replace('http://', 'htp://') })
  expect(await type(alpha, 'reload')).toMatchObject({ code: 1 })
  expect([calls(alpha), asked(beta)]).toEqual([['start web', 'start extra'], 0])

  await server('STOP')
  await untilStatus(beta, 'the move', runs('g', 'beta'), 60_000)
  expect(calls(alpha).slice(2)).toEqual(['stop extra', 'stop web'])
  expect(log(alpha)).toContain('its check failed 2 times in a row: http://127.0.0.1:81/: no answer within 2 s')
  await Promise.all([server('KILL'), other('KILL')])
})

test('an address keeps its lease while its start waits, and a stop does not wait for the check', async () => {
  const haresources = 'alpha name=g 10.77.0.100/24/eth0\n'
  const agentsIni = '[10.77.0.100]\ncheck = tcp://10.77.0.100:82\nstart_timeout = 10m\n'
  const own = `${leased.replace('8s', '60s')}bcast eth0\nauto_failback off\nnode alpha beta\n`
  await startNodes(testbed, [alpha, beta], { haCf: own, haresources, agentsIni }, () => true)
  await until('the address', 60_000, () => hasAddress(alpha, '10.77.0.100'))
  await outlast(alpha, 4_000)
  expect(await hasAddress(alpha, '10.77.0.100')).toBe(true)
  expect(await type(alpha, 'stop', 'g')).toMatchObject({ code: 0 })
  expect(await hasAddress(alpha, '10.77.0.100')).toBe(false)
})

test('healthy:: keeps a starting group from a sick home, and follows the health', async () => {
  const files = {
    haCf,
    haresources: 'alpha name=g healthy::proxy 10.77.0.100/24/eth0\n',
    agentsIni: '[healthy::proxy]\ncheck = command test -e /run/well\nmonitor_interval = 1s\ncheck_timeout = 20s\n',
  }
  const touch = (node: TestNode) => runIn(node.host, ['touch', '/run/well'])
  await touch(beta)
  const logged = logFromNow(alpha)
  await startNodes(testbed, [alpha, beta], files, runs('g', 'beta'))
  expect(logged()).not.toContain('10.77.0.100/24/eth0 start')
  await touch(alpha)
  await runIn(beta.host, ['rm', '/run/well'])
  await untilStatus(alpha, 'the move', runs('g', 'alpha'), 60_000)
})

test('pauses of tandemd fail no check and no monitor, and the status tells of them', async () => {
  const haresources = 'alpha name=g healthy::program healthy::port svc::web\n'
  const often = 'monitor_interval = 200ms\nfall = 1\ncheck_timeout = 2s\n'
  const agentsIni = [
    `[healthy::program]\ncheck = command sleep 0.2\n${often}`,
    `[healthy::port]\ncheck = tcp://localhost:83\n${often}`,
    `[svc::web]\ncheck = http://127.0.0.1:83/\nretries = 0\nmonitor_timeout = 2s\n${often}`,
  ].join('')
  // Like a proxy with a short `timeout http-request`. It stops tandemd between its connection and its next request.
  const [order, pid] = [file(alpha, 'stop-now'), file(alpha, 'pid')]
  const script = `net.createServer(socket => {
      socket.on('error', () => {})
      socket.once('data', () => {
        if (!fs.existsSync('${order}')) return socket.end('HTTP/1.0 200 OK\\r\\n\\r\\n')
        process.kill(Number(fs.readFileSync('${order}')), 'SIGSTOP')
        fs.rmSync('${order}')
        socket.end('HTTP/1.0 408 Request Timeout\\r\\n\\r\\n')
      })
    }).listen(83, () => fs.writeFileSync('${pid}', process.pid + '\\n'))`
  spawnIn(alpha.host, [process.execPath, '-e', script], 'server.log')
  await until('the server', 60_000, () => existsSync(pid))
  const other = await serve(beta, 83)
  await startNodes(testbed, [alpha, beta], { haCf, haresources, agentsIni }, runs('g', 'alpha'))
  const [logged, manager] = [logFromNow(alpha), pidOf(alpha, 'tandemd')!]
  const inHost = String(numbersOf(manager, 'status', 'NSpid')[0])
  for (const pauseMs of [700, 1_500, 4_000, 13_000]) {
    writeFileSync(`${order}.new`, inHost)
    renameSync(`${order}.new`, order)
    await until('the pause', 60_000, () => !existsSync(order))
    await sleep(pauseMs)
    wake(manager)
    await outlast(alpha, 500)
    expect(logged()).not.toMatch(/failed/)
  }
  for (let round = 0; round < 15; round += 1) {
    signal(manager, 'SIGSTOP')
    await sleep(700)
    wake(manager)
    await sleep(10)
  }
  await outlast([alpha, beta], 1_000)
  expect(logged()).not.toMatch(/failed|sick|dead|does not answer/)
  expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])

  expect(await type(alpha, 'reload')).toMatchObject({ code: 0 })
  await untilStatus(alpha, 'the node after the reload', well)
  const { problems, manager: delays } = (await status(alpha))!
  expect(problems).toContainEqual(expect.objectContaining({ level: 'warning', code: 'SLOW-MANAGER' }))
  expect(delays!.longestDelay!.seconds).toBeGreaterThan(12)
  expect(await type(alpha, 'status')).toMatchObject({ code: 0, out: expect.stringContaining('did not run for') })
  await Promise.all([runIn(alpha.host, ['sh', '-c', `kill $(cat ${pid})`]), other('KILL')])
})
