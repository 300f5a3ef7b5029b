/**
 * The take-over that `status` promises comes, whoever else answers on the network and however slow the probes are. Service
 * addresses and the ping node are on eth1; the switch is also the router. eth0 plays a direct cable.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeEach, expect, test, vi } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { spawnIn } from '../hosts/host.ts'
import { inNetwork } from '../hosts/place.ts'
import { peek, run, sleep, until } from '../hosts/shell.ts'
import {
  calls,
  group,
  log,
  misbehave,
  port,
  powerLoss,
  runIn,
  runs,
  serves,
  startNodes,
  type TestNode,
  type,
  untilStatus,
} from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

vi.setConfig({ testTimeout: 180_000 })
const limitMs = 30_000
const timing = 'keepalive 500ms\nwarntime 3\ndeadtime 6\ninitdead 30\nauto_failback off\nnode alpha beta\n'
const onLan = 'ucast eth1 10.78.0.1\nucast eth1 10.78.0.2\n'
const onCable = 'ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\n'

useNodes({ eachTest: 'new hosts' })
beforeEach(async () => {
  const gateway = await lab.gateway()
  await atRouter(
    'echo 1 >/proc/sys/net/ipv4/ip_forward; for c in all br1; do echo 0 >/proc/sys/net/ipv4/conf/$c/send_redirects; done',
  )
  for (const node of [alpha, beta])
    await on(node, `ip route add default via ${gateway}; mount -t tmpfs tmpfs /usr/local/sbin`)
})

const on = (node: TestNode, script: string): Promise<string> => runIn(node.host, ['sh', '-ec', script])
const atRouter = (script: string): Promise<string> => run(inNetwork(lab.lan, ['sh', '-ec', script]))

async function start(links: string, resources = '10.78.0.100/24/eth1 svc::web', home = 'alpha'): Promise<void> {
  const files = { haCf: `${timing}${links}ping 10.78.0.254\n`, haresources: `${home} name=web ${resources}\n` }
  await startNodes(lab, [alpha, beta], files, runs('web', home))
}

async function writeHosts(node: TestNode, text: string): Promise<void> {
  const file = join(node.host.dir, 'hosts')
  writeFileSync(file, text)
  await on(node, `mount --bind ${file} /etc/hosts`)
}

/** Puts a script in front of the real program. */
const wrap = (node: TestNode, program: string, script: string): Promise<string> =>
  runIn(node.host, [
    'sh',
    '-ec',
    'printf "#!/bin/sh\\n%s\\nexec /usr/bin/%s \\"\\$@\\"\\n" "$2" "$1" >/usr/local/sbin/new; cd /usr/local/sbin; chmod +x new; mv new "$1"',
    'sh',
    program,
    script,
  ])

async function onBoth(what: string, holds: (status: Status) => boolean): Promise<readonly Status[]> {
  return [await untilStatus(alpha, what, holds, limitMs), await untilStatus(beta, what, holds, limitMs)]
}

const promised = (to: TestNode): Promise<unknown> =>
  onBoth('the promise', seen => group(seen, 'web').ifDies.includes(`web starts on ${to.name} about 6 s later`))
const refused = (): Promise<readonly Status[]> =>
  onBoth('the refusal', seen => group(seen, 'web').ifDies.includes('beta could not check that alpha is dead'))

async function expectTakeover(from: TestNode, to: TestNode): Promise<void> {
  await promised(to)
  await powerLoss(lab, from)
  await atRouter(`ip link set ${port(to.name, 'eth0')} down`)
  await untilStatus(to, 'the take-over', runs('web', to.name), limitMs)
  expect(serves(to, 'web')).toBe(true)
  expect(log(to)).not.toMatch(/may be alive|cannot check whether/)
}

test.each(['alpha', 'beta'])('with a direct cable, the death of %s is taken over', async home => {
  await start(onLan + onCable, undefined, home)
  await expectTakeover(lab.node(home), home === 'alpha' ? beta : alpha)
})

test('a peer that is known only by its address on the cable is probed on the network of the clients', async () => {
  await start(onCable)
  await expectTakeover(alpha, beta)
})

test('a peer without a name and without a ucast line is probed where its heartbeats come from', async () => {
  await start('bcast eth1\n')
  await expectTakeover(alpha, beta)
})

test('if only the cable shows the peer, both nodes refuse the promise until its address is written', async () => {
  await on(alpha, 'echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore')
  await start(onCable)
  const [ofAlpha, ofBeta] = await refused()
  expect(group(ofAlpha!, 'web').takeover).toEqual({ promised: false, why: expect.stringContaining('type on beta') })
  expect(ofBeta!.problems.map(({ text }) => text).join()).toContain('add to /etc/hosts the address of alpha')
  await writeHosts(beta, '10.78.0.1 alpha\n')
  await expectTakeover(alpha, beta)
})

test('an address outside the subnets is taken over', async () => {
  await start(onLan, '192.0.2.10/32 svc::web')
  await expectTakeover(alpha, beta)
})

test('an interface may be written by its alternative name', async () => {
  for (const node of [alpha, beta]) await on(node, 'ip link property add dev eth1 altname clients')
  await start(onLan, '10.78.0.100/24/clients svc::web')
  await onBoth('all well', ({ state, problems }) => state === 'ok' && !problems.some(({ code }) => code === 'NETWORK'))
  await expectTakeover(alpha, beta)
})

test.each(['on', 'off'])('proxy ARP does not keep a dead node alive (isolated ports %s)', async isolated => {
  for (const { name } of [alpha, beta]) await atRouter(`bridge link set dev ${port(name, 'eth1')} isolated ${isolated}`)
  await atRouter('cd /proc/sys/net/ipv4; echo 1 >conf/br1/proxy_arp_pvlan; echo 0 >neigh/br1/proxy_delay')
  await start(onLan)
  await sleep(3_000) // the hardware addresses are learnt meanwhile
  await expectTakeover(alpha, beta)
})

test('a router that answers every ARP request does not keep a dead node alive', async () => {
  await start(onLan)
  await promised(beta)
  // The router now has both addresses of alpha, but it takes no packets for them.
  await atRouter(
    'nft "add table ip t; add chain ip t c { type filter hook input priority 0; }; add rule ip t c ip daddr != 10.78.0.254 drop"',
  )
  await atRouter('ip addr add 10.78.0.1/32 dev lo; ip addr add 10.78.0.100/32 dev lo')
  await expectTakeover(alpha, beta)
})

const nat = (match: string): string => `nft -f - <<END
table ip nat {
  chain before { type nat hook prerouting priority -100; ${match} dnat to ip daddr map { 203.0.113.1 : 10.78.0.1, 203.0.113.2 : 10.78.0.2 }; }
  chain after { type nat hook postrouting priority 100; ct status dnat snat to ip saddr map { 10.78.0.1 : 203.0.113.1, 10.78.0.2 : 203.0.113.2 }; }
}
END`
const onPublic = 'ucast eth1 203.0.113.1\nucast eth1 203.0.113.2\n'

test('behind NAT, the public address of this node is no sign of life of the peer', async () => {
  await atRouter(nat(''))
  await start(onPublic)
  await expectTakeover(alpha, beta)
})

test('a router that answers pings for the public addresses itself is recognised', async () => {
  await atRouter(
    `ip link set lo up; ip addr add 203.0.113.1/32 dev lo; ip addr add 203.0.113.2/32 dev lo\n${nat('udp dport 694')}`,
  )
  await start(onPublic)
  const [, ofBeta] = await refused()
  expect(ofBeta!.problems.map(({ text }) => text).join()).toContain('a router answers for 203.0.113.1')
  await writeHosts(beta, '10.78.0.1 alpha\n')
  await expectTakeover(alpha, beta)
})

test('an outdated line in /etc/hosts that names another host is found', async () => {
  await atRouter('ip link add link br1 name other up type macvlan; ip addr add 10.78.0.7/32 dev other')
  await atRouter('echo 1 >/proc/sys/net/ipv4/conf/all/arp_ignore')
  await writeHosts(beta, '10.78.0.7 alpha\n')
  await start(onLan)
  const [, ofBeta] = await refused()
  expect(ofBeta!.problems.map(({ text }) => text).join()).toContain('10.78.0.7 seems to be another host')
})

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

test('both nodes warn if the peer answers no probe, because a cut of the heartbeats would then look like a death', async () => {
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
})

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

test('the rehearsal leaves the port of ssh alone, and a silent peer gets few connections', async () => {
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
  await sleep(15_000)
  expect([serves(alpha, 'web'), serves(beta, 'web')]).toEqual([true, false])
  expect(connections()).toBeLessThanOrEqual(4)
})
