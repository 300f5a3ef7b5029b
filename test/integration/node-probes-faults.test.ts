import { join } from 'node:path'
import { expect, test } from 'vitest'
import { spawnIn } from '../hosts/host.ts'
import { peek, until } from '../hosts/shell.ts'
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
} from './nodeLab.ts'
import {
  expectTakeover,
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
} from './probeLab.ts'
import { alpha, beta, lab } from './useNodes.ts'

useRoutedPair()

test('while arping does not work, both nodes and their forecasts refuse the promise', async () => {
  await wrap(beta, 'arping', 'echo "arping: socket: Operation not permitted" >&2; exit 2')
  await start(onLan)
  const [, ofBeta] = await refused()
  expect(ofBeta!.problems.map(({ text }) => text).join()).toContain('Operation not permitted')
  for (const node of [alpha, beta])
    expect((await type(node, 'simulate', '--kill', 'alpha')).out).toMatch(/cannot check/)
  await on(beta, 'rm /usr/local/sbin/arping')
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
    // The first probes of the service address overhear its announcement, as they do by chance after a start.
    const announced = 'echo "Broadcast reply from 10.78.0.100 [02:00:00:00:00:01]  0.5ms"; exit 1'
    const twice = '{ mkdir /run/first || mkdir /run/second; } 2>/dev/null'
    await wrap(beta, 'arping', `case "$*" in -D*10.78.0.100) if ${twice}; then ${announced}; fi;; esac`)
    await start(onLan)
    const seen = await onBoth('the warning', one => group(one, 'web').cutWarning !== undefined)
    for (const { problems } of seen) expect(problems.map(({ code }) => code)).toContain('SPLIT')
    expect((await type(alpha, 'status')).out).toContain('if only heartbeats fail: web might run on both nodes')
  },
)

test.each([
  ['hang', 'kill -STOP $$'],
  ['fail', 'exit 2'],
])('a take-over goes on when the probes begin to %s', async (_, script) => {
  await start(onLan, 'svc::db svc::extra 10.78.0.100/24/eth1 svc::web')
  await promised(beta)
  for (const name of ['db', 'extra']) misbehave(beta, `${name}.start-slow`)
  await powerLoss(lab, alpha)
  await until('the first start', limitMs, () => calls(beta).length > 0)
  await wrap(beta, 'arping', script)
  await untilStatus(beta, 'the take-over', runs('web', 'beta'), limitMs)
  expect(log(beta)).not.toContain('cannot check whether')
})

test('probe programs that need two seconds to start still allow the take-over', async () => {
  await start(onLan)
  await promised(beta)
  for (const program of ['arping', 'ping']) await wrap(beta, program, 'sleep 2')
  await expectTakeover(alpha, beta)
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
