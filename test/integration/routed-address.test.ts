/** The script of etc-examples/routed-address with real daemons. The nodes reach each other only through a router, which has the API. */
import { appendFileSync, chmodSync, copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { processesOf } from '../hosts/host.ts'
import { endInput, inNetwork, type Started, startReady } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import {
  calls,
  configure,
  forgetCalls,
  group,
  hasAddress,
  peer,
  port,
  powerLoss,
  runIn,
  runs,
  startDaemon,
  type TestNode,
  type,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const address = '203.0.113.10'
const token = 't0ken-of-the-test'
const limitMs = 90_000
const example = (name: string): string => join('etc-examples/routed-address', name)

let provider: Started | undefined

const set = (name: 'fault' | 'server' | 'requests', text: string): void =>
  writeFileSync(join(testbed.dir, 'api', name), text)
const get = (name: 'server' | 'requests'): string => readFileSync(join(testbed.dir, 'api', name), 'utf8')
const requests = (): string[] => get('requests').split('\n').slice(0, -1)
const atRouter = (command: string): Promise<string> => run(inNetwork(testbed.lan, ['sh', '-ec', command]))

/** Writes the example of the settings, with the stand-in as its API. */
function settle(node: TestNode, more = ''): void {
  const path = join(node.configDir, 'routed-address.conf')
  const text = readFileSync(example('routed-address.conf'), 'utf8')
  writeFileSync(path, text.replace('https://api.example.com', 'http://10.77.0.254:8080').replace('SECRET', token), {
    mode: 0o600,
  })
  appendFileSync(path, more)
}

/** Calls the script on alpha, and returns its output with the exit code. */
async function script(action: string): Promise<string> {
  const words = [
    'env',
    '-i',
    'PATH=/usr/bin:/bin',
    `HA_DIR=${alpha.configDir}`,
    'sh',
    '-c',
    '"$@" 2>&1; echo "($?)"',
    'sh',
  ]
  const output = await runIn(
    alpha.host,
    [...words, `${alpha.configDir}/resource.d/routed-address`, address, action],
    limitMs,
  )
  return output.trim().replaceAll('\n', ' ')
}

useNodes()
beforeAll(async () => {
  await atRouter(`ip addr add 10.77.0.254/24 dev br0; cd /proc/sys/net/ipv4
    echo 1 >ip_forward; echo 0 >conf/all/send_redirects; echo 0 >conf/br0/send_redirects`)
  for (const node of [alpha, beta]) {
    await atRouter(`ip link set ${port(node.name, 'eth0')} type bridge_slave isolated on`)
    const network = `ip addr flush dev eth1; ip addr flush dev eth0; ip addr add ${node.host.address}/32 dev eth0
      ip route add default via 10.77.0.254 dev eth0 onlink`
    await runIn(node.host, ['sh', '-ec', network])
    const path = join(node.configDir, 'resource.d/routed-address')
    copyFileSync(example('routed-address'), path)
    chmodSync(path, 0o755)
    settle(node)
  }
  mkdirSync(join(testbed.dir, 'api'))
  for (const name of ['fault', 'server', 'requests'] as const) set(name, '')
  const program = join(import.meta.dirname, 'routingProvider.mjs')
  provider = await startReady(inNetwork(testbed.lan, [process.execPath, program, join(testbed.dir, 'api')]))
}, limitMs)

afterAll(async () => {
  if (provider !== undefined) await endInput(provider.process)
})

// Each test goes on from the one before.
const inOrder = { timeout: 4 * limitMs }

describe('the script', inOrder, () => {
  test('a node that has not started it says "stopped" and asks nobody, even if it has the route', async () => {
    set('server', 'alpha')
    expect([await script('status'), await script('stop')]).toEqual(['stopped (0)', '(0)'])
    expect(requests()).toEqual([])
  })

  test('a start ends only when the route has moved', async () => {
    set('server', '')
    expect(await script('where')).toBe('nobody (0)')
    set('fault', 'slow')
    const start = script('start')
    await until('two looks after the request', limitMs, () => /PUT.*\nGET.*\nGET/.test(get('requests')))
    expect(await script('status')).toBe('stopped (0)')
    set('fault', '')
    expect([await start, get('server'), await script('status')]).toEqual(['(0)', 'alpha', 'running (0)'])
  })

  test.each(['down', 'says <html>', 'says ', 'says {"error": "busy"}'])(
    'an API that is of no use (%s) does not end a running resource',
    async fault => {
      set('fault', fault)
      expect(await script('status')).toBe('running (0)')
      expect(await script('where')).not.toMatch(/\(0\)$/)
    },
  )

  test('nor does one that hangs; and the token is in no command line', async () => {
    set('fault', 'hangs')
    let commands = ''
    let answer: string | undefined
    await until('a look at curl', limitMs, async () => {
      answer = undefined
      const status = script('status').then(text => (answer = text))
      await until('curl, or the end of the script', limitMs, () => {
        commands = processesOf(alpha.host)
          .map(({ command }) => command)
          .join('\n')
        return commands.includes('curl ') || answer !== undefined
      })
      await status
      return commands.includes('curl ')
    })
    expect(commands).not.toContain(token)
    expect(answer).toBe('running (0)')
  })

  test('a route to another server ends it, also for the time in which the API is down', async () => {
    set('fault', '')
    set('server', 'beta')
    expect(await script('status')).toBe(`not running: ${address} is routed to beta (0)`)
    set('fault', 'down')
    expect(await script('status')).toBe('stopped (0)')
  })

  test('a start with a wrong token fails, and says why', async () => {
    set('fault', '')
    settle(alpha, 'token=wrong\n')
    expect(await script('start')).toMatch(/refused the login \(401\).*\(1\)$/)
    expect([get('server'), await script('status')]).toEqual(['beta', 'stopped (0)'])
    settle(alpha)
  })
})

describe('a pair in a routed network', inOrder, () => {
  /** The router reaches the address at this node, and the other node does not have it. */
  async function expectServedBy(node: TestNode): Promise<void> {
    await untilStatus(node, `web on ${node.name}`, runs('web', node.name), limitMs)
    expect(await atRouter(`ip route get ${address}`)).toContain(`via ${node.host.address} `)
    await atRouter(`ping -c 1 -w 15 ${address}`)
    expect(await hasAddress(node === alpha ? beta : alpha, address)).toBe(false)
  }

  test('starts the group on alpha, although the route was left at beta', async () => {
    const page = readFileSync('docs/tasks/routed-address.md', 'utf8')
    const haresources = `${/^ {4}(alpha name=web .*)/m.exec(page)![1]!.replace('nginx', 'svc::web')}\n`
    const haCf = `node alpha beta\nkeepalive 500ms\nwarntime 5\ndeadtime 10\ninitdead 60\nauto_failback off
ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nping 10.77.0.254\n`
    const agentsIni = '[routed-address]\nmonitor_interval = 1s\n'
    set('requests', '')
    for (const node of [alpha, beta]) configure(node, { haCf, haresources, agentsIni })
    for (const node of [alpha, beta]) startDaemon(testbed, node)
    await expectServedBy(alpha)
    await untilStatus(beta, 'the promise', status => group(status, 'web').takeover?.promised === true, limitMs)
    expect(requests().filter(line => line.endsWith(beta.host.address))).toEqual([])
  })

  test('takes a stolen route back, without a restart of the service', async () => {
    forgetCalls(alpha)
    await atRouter(`ip route replace ${address}/32 via ${beta.host.address}`)
    set('server', 'beta')
    await until('the route', limitMs, () => get('server') === 'alpha')
    await expectServedBy(alpha)
    expect(calls(alpha)).toEqual([])
  })

  test('keeps the group while the API is down', async () => {
    set('fault', 'down')
    set('requests', '')
    await until('four checks', limitMs, () => requests().length >= 4)
    await expectServedBy(alpha)
    expect(calls(alpha)).toEqual([])
  })

  test('a move stops without the API, and ends when the API is back', async () => {
    const moved = type(alpha, 'move', 'web', '--to', 'beta')
    await until('the request of beta', limitMs, () => requests().includes(`PUT ${beta.host.address}`))
    expect([calls(alpha), get('server')]).toEqual([['stop web'], 'alpha'])
    set('fault', '')
    await expectServedBy(beta)
    await moved
  })

  test('alpha takes nothing while only the heartbeats fail', async () => {
    forgetCalls(alpha)
    await atRouter('ip rule add ipproto udp dport 694 blackhole')
    await untilStatus(
      alpha,
      'the verdict',
      status =>
        peer(status, 'beta').state === 'dead' && /may be alive|but it is alive/.test(group(status, 'web').why ?? ''),
      limitMs,
    )
    await atRouter('ip rule del ipproto udp dport 694 blackhole')
    await untilStatus(alpha, 'the return of beta', status => group(status, 'web').takeover?.promised === true, limitMs)
    await expectServedBy(beta)
    expect(calls(alpha)).toEqual([])
  })

  test('the route follows a power loss', async () => {
    await powerLoss(testbed, beta)
    await untilStatus(alpha, 'web on alpha', runs('web', 'alpha'), limitMs)
    expect(await atRouter(`ip route get ${address}`)).toContain(`via ${alpha.host.address} `)
    await atRouter(`ping -c 1 -w 15 ${address}`)
  })
})
