import { expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import {
  configure,
  ip,
  key,
  launcher,
  log,
  peer,
  port,
  quick,
  runIn,
  startDaemon,
  startNodes,
  type TestNode,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

useNodes({ names: ['alpha', 'beta', 'gamma'], eachTest: 'new hosts' })

const limitMs = 20_000
const files = (...links: string[]) => ({
  haCf: `${quick}${links.join('\n')}\nauto_failback off\nnode alpha beta\n`,
  haresources: 'alpha svc::web\n',
})

async function rename(node: TestNode, ...changes: readonly (readonly [from: string, to: string])[]): Promise<void> {
  for (const [from, to] of changes)
    for (const words of [`${from} down`, `${from} name ${to}`, `${to} up`]) await ip(node, `link set ${words}`)
}

/** As at the end of a direct cable whose other end has no power. */
const dropCarrier = (node: TestNode): Promise<string> =>
  run(inNetwork(testbed.lan, ['ip', 'link', 'set', port(node.name, 'eth1'), 'down']))

const linksIn = (seen: Status): string[] =>
  peer(seen, seen.node === 'alpha' ? 'beta' : 'alpha').links.map(({ name, state }) => `${name} ${state}`)

const untilLinks = (node: TestNode, ...links: string[]): Promise<Status> =>
  untilStatus(node, links.join(', '), seen => linksIn(seen).join() === links.join(), limitMs)

/** The node uses just these links, and neither `status`, its log nor `check` has a complaint about an interface. */
async function expectOnly(node: TestNode, ...links: string[]): Promise<void> {
  await untilLinks(node, ...links.map(name => `${name} up`))
  const seen = await untilStatus(node, 'all well', well, limitMs)
  expect(JSON.stringify(seen.problems) + log(node) + (await check(node))).not.toMatch(/no interface|no heartbeats/)
}

const check = (node: TestNode): Promise<string> =>
  runIn(node.host, [
    ...['sh', '-c', '"$@" 2>&1; :', 'sh', launcher(testbed, 'tandem')],
    ...['check', '--config-dir', node.configDir, '--node', node.name],
  ])

async function start(...links: string[]): Promise<void> {
  await startNodes(testbed, [alpha, beta], files(...links), () => true)
}

test('a line with an own address is ignored, although this host lacks its interface', async () => {
  await rename(beta, ['eth0', 'ens18'])
  await start('ucast ens18 10.77.0.1', 'ucast eth0 10.77.0.2')
  await expectOnly(alpha, 'ucast eth0 10.77.0.2')
  await expectOnly(beta, 'ucast ens18 10.77.0.1')
  expect(await check(alpha)).toContain('all heartbeats use eth0')
})

test('a line with the address of the peer and a missing interface is reported', async () => {
  await start('bcast eth0', 'ucast eth7 10.78.0.1', 'ucast eth7 10.78.0.2')
  const isReported = ({ problems }: Status): boolean =>
    problems.some(({ text }) => text.startsWith('no heartbeats over ucast eth7 10.78.0.2'))
  await untilStatus(alpha, 'the missing interface', isReported, limitMs)
  expect((await check(alpha)).match(/no interface "eth7"/g)).toHaveLength(1)
})

test.each([
  ['the same names', [], 'eth1', 'eth0'],
  [
    'swapped names',
    [
      ['eth0', 'swap'],
      ['eth1', 'eth0'],
      ['swap', 'eth1'],
    ],
    'eth0',
    'eth1',
  ],
] as const)('an own address without carrier is no link, with %s', async (_, changes, cable, clients) => {
  await rename(beta, ...changes)
  await start(`ucast ${clients} 10.77.0.1`, 'ucast eth0 10.77.0.2', `ucast ${cable} 10.78.0.1`, 'ucast eth1 10.78.0.2')
  await expectOnly(alpha, 'ucast eth0 10.77.0.2', 'ucast eth1 10.78.0.2')
  await dropCarrier(alpha)
  const seen = await untilLinks(alpha, 'ucast eth0 10.77.0.2 up', 'ucast eth1 10.78.0.2 dead')
  expect(JSON.stringify(seen.problems) + log(alpha)).not.toContain('10.78.0.1 carries')
  expect(JSON.stringify(seen.problems)).not.toContain('10.78.0.1')
})

test('an own address that comes after the start, without carrier, is no link', async () => {
  await dropCarrier(alpha)
  await ip(alpha, 'addr flush dev eth1')
  await start('bcast eth0', 'ucast eth1 10.78.0.1', 'ucast eth1 10.78.0.2')
  await untilLinks(alpha, 'bcast eth0 up', 'ucast eth1 10.78.0.1 unseen', 'ucast eth1 10.78.0.2 unseen')
  await ip(alpha, 'addr add 10.78.0.1/24 dev eth1')
  await untilLinks(alpha, 'bcast eth0 up', 'ucast eth1 10.78.0.2 unseen')
})

test('an address that this host had at the start becomes a link when the peer has it', async () => {
  await ip(alpha, 'addr add 10.78.0.2/32 dev lo')
  await start('bcast eth0', 'ucast eth1 10.78.0.1', 'ucast eth1 10.78.0.2')
  await untilLinks(alpha, 'bcast eth0 up')
  await ip(alpha, 'addr del 10.78.0.2/32 dev lo')
  await untilLinks(alpha, 'bcast eth0 up', 'ucast eth1 10.78.0.2 up')
})

const kinds = [
  { lines: ['bcast eth1'], ofAlpha: 'bcast eth1', ofBeta: 'bcast eth1' },
  { lines: ['ucast eth1 10.78.0.1 10.78.0.2'], ofAlpha: 'ucast eth1 10.78.0.2', ofBeta: 'ucast eth1 10.78.0.1' },
  {
    lines: ['mcast eth1 225.0.0.1 694 1 0'],
    ofAlpha: 'mcast eth1 225.0.0.1 694',
    ofBeta: 'mcast eth1 225.0.0.1 694',
  },
]

test.each(kinds)('$ofAlpha works with a label on alpha and an alternative name on beta', async one => {
  await ip(alpha, 'addr flush dev eth1')
  await ip(alpha, 'addr add 10.78.0.1/24 brd + dev eth1 label eth1:ha')
  await rename(beta, ['eth1', 'ens19'])
  await ip(beta, 'link property add dev ens19 altname eth1')
  await start(...one.lines)
  await expectOnly(alpha, one.ofAlpha)
  await expectOnly(beta, one.ofBeta)
})

test('an alternative name that comes after the start is used', async () => {
  await rename(beta, ['eth1', 'ens19'])
  await start('bcast eth0 eth1')
  await untilLinks(beta, 'bcast eth0 up', 'bcast eth1 unseen')
  await ip(beta, 'link property add dev ens19 altname eth1')
  await untilLinks(beta, 'bcast eth0 up', 'bcast eth1 up')
})

test('each node can name its own interface in bcast and mcast lines', async () => {
  await rename(beta, ['eth0', 'ens18'], ['eth1', 'ens19'])
  const ofAlpha = ['bcast eth0', 'mcast eth1 225.0.0.1 695']
  const ofBeta = ['bcast ens18', 'mcast ens19 225.0.0.1 695']
  await startNodes(testbed, [alpha], files(...ofAlpha), () => true)
  await startNodes(testbed, [beta], files(...ofBeta), () => true)
  await expectOnly(alpha, ...ofAlpha)
  await expectOnly(beta, ...ofBeta)
})

test.each([
  ['other nodes', 'node gamma delta', 'gamma'],
  ['another name', 'cluster shop\nnode alpha beta', 'beta'],
  ['the same names', 'node alpha beta', 'beta'],
])('a cluster with %s on the same port is named as another cluster', async (_, lines, name) => {
  await start('bcast eth0')
  await untilStatus(alpha, 'all well', well, limitMs)
  const stranger = { ...gamma, name }
  const haCf = `${quick}bcast eth0\n${lines}\n`
  configure(stranger, { haCf, haresources: `${name} svc::db\n`, authkeys: key('6') })
  startDaemon(testbed, stranger)
  const told = ({ problems }: Status): string[] => problems.flatMap(one => (one.code === 'HEARTBEAT' ? one.text : []))
  const isNamed = (seen: Status): boolean => told(seen).length === 1 && !told(seen)[0]!.includes('authkeys')
  const seen = await untilStatus(alpha, 'only the other cluster', isNamed, 30_000)
  expect(told(seen)[0]).toMatch(/10\.77\.0\.3 .*another cluster.* 694.*udpport/)
  expect(well(seen)).toBe(true)
})
