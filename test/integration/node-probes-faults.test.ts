import { join } from 'node:path'
import { expect, test } from 'vitest'
import { processesOf, spawnIn } from '../hosts/host.ts'
import { peek, signal, until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  calls,
  group,
  log,
  misbehave,
  outlast,
  powerLoss,
  runs,
  serves,
  silentFor,
  type,
  untilStatus,
} from './nodeTestbed.ts'
import {
  limitMs,
  on,
  onBoth,
  onCable,
  onLan,
  promised,
  refused,
  start,
  useRoutedPair,
  wrap,
  writeHosts,
} from './routedPair.ts'
import { alpha, beta, testbed } from './useNodes.ts'

useRoutedPair()

function signalProber(name: 'SIGKILL' | 'SIGSTOP'): void {
  const probers = processesOf(beta.host).filter(({ command }) => /^\S*perl \S+probe ask$/.test(command))
  expect(probers).toHaveLength(1)
  signal(probers[0]!.pid, name)
}

/** Runs this script before each new program that sends the probes. */
const beforeProber = (script: string) => wrap(beta, 'perl', `if [ "$2" = ask ]; then ${script}; fi`)
const withoutArp = `sed -u '/ link /s/eth1/eth9/' | /usr/bin/perl "$@"; exit`

test('while no ARP request can be sent, both nodes and their forecasts refuse the promise', async () => {
  await beforeProber(withoutArp)
  await start(onLan)
  const [, ofBeta] = await refused()
  expect(ofBeta!.problems.map(({ text }) => text).join()).toContain('No such device')
  for (const node of [alpha, beta])
    expect((await type(node, 'simulate', '--kill', 'alpha')).out).toMatch(/cannot check/)
  await on(beta, 'rm /usr/local/sbin/perl')
  signalProber('SIGKILL')
  await promised(beta)
})

test(
  'both nodes warn if the peer answers no probe, because a cut of the heartbeats would then look like a death',
  needs('nftables'),
  async () => {
    await on(
      alpha,
      'nft "add table ip t; add chain ip t c { type filter hook input priority 0; }; add rule ip t c icmp type echo-request drop"',
    )
    await on(
      alpha,
      'nft "add table arp t; add chain arp t c { type filter hook input priority 0; }; add rule arp t c arp operation request arp saddr ip { 0.0.0.0, 10.78.0.2 } drop"',
    )
    const [{ address }] = JSON.parse(await on(alpha, 'ip -j link show eth1'))
    await on(beta, `ip neigh replace 10.78.0.1 lladdr ${address} dev eth1`) // for the heartbeats
    await writeHosts(beta, '10.78.0.1 alpha\n') // or each of the three rehearsals waits for a name server
    await start(onLan)
    const seen = await onBoth('the warning', one => group(one, 'web').cutWarning !== undefined)
    for (const { problems } of seen) expect(problems.map(({ code }) => code)).toContain('SPLIT')
    expect((await type(alpha, 'status')).out).toContain('if only heartbeats fail: web might run on both nodes')
  },
)

test.each([
  ['hang', () => signalProber('SIGSTOP')],
  ['fail', () => beforeProber(withoutArp).then(() => signalProber('SIGKILL'))],
])('a take-over goes on when the probes begin to %s', async (_, begin) => {
  await start(onLan, 'svc::db svc::extra 10.78.0.100/24/eth1 svc::web')
  await promised(beta)
  for (const name of ['db', 'extra']) misbehave(beta, `${name}.start-slow`)
  await powerLoss(testbed, alpha)
  await until('the first start', limitMs, () => calls(beta).length > 0)
  await begin()
  await untilStatus(beta, 'the take-over', runs('web', 'beta'), limitMs)
  expect(log(beta)).not.toContain('cannot check whether')
})

test('a program for probes that dies, and needs two seconds to start, still allows the take-over', async () => {
  await start(onLan)
  await promised(beta)
  await beforeProber('sleep 2')
  await powerLoss(testbed, alpha)
  signalProber('SIGKILL')
  await untilStatus(beta, 'the take-over', runs('web', 'beta'), limitMs)
  expect(serves(beta, 'web')).toBe(true)
  expect(log(beta)).not.toMatch(/may be alive|cannot check whether/)
})

test(
  'the rehearsal leaves the port of ssh alone, and a silent peer gets few connections',
  needs('nftables'),
  async () => {
    const listen = `require('net').createServer(one => { console.log('connection'); one.destroy() }).listen(22)`
    spawnIn(alpha.host, [process.execPath, '-e', listen], 'sshd.log')
    const connections = (): number => peek(join(alpha.host.dir, 'sshd.log'))?.match(/connection/g)?.length ?? 0
    await start(onCable)
    await promised(beta)
    expect(connections()).toBe(0)
    await on(
      alpha,
      'nft "add table ip t; add chain ip t c { type filter hook output priority 0; }; add rule ip t c udp dport 694 drop"',
    )
    await on(
      beta,
      'nft "add table ip t; add chain ip t c { type filter hook output priority 0; }; add rule ip t c udp dport 694 drop"',
    )
    await Promise.all([outlast(alpha, silentFor('beta', 15_000)), outlast(beta, silentFor('alpha', 15_000))])
    expect([serves(alpha, 'web'), serves(beta, 'web')]).toEqual([true, false])
    expect(connections()).toBeLessThanOrEqual(4)
  },
)
