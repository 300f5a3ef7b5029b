/** Three nodes with links of all kinds, and a group with three service addresses that have leases. */
import { beforeAll, expect, test } from 'vitest'
import {
  configure,
  group,
  hasAddress,
  ip,
  key,
  leased,
  log,
  logFromNow,
  outlast,
  patienceMs,
  peer,
  powerLoss,
  powerOn,
  runs,
  startDaemon,
  startNodes,
  status,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

const addresses = ['10.77.0.110', '10.77.0.111', '2001:db8::10']
const name = '10.77.0.110/24/eth0'
let nodes: readonly TestNode[]

useNodes({ names: ['alpha', 'beta', 'gamma'] })
beforeAll(async () => {
  nodes = [...testbed.nodes.values()]
  const ucasts = [1, 2, 3].flatMap(n => [`ucast eth1 10.78.0.${n}`, `ucast6 eth1 fd78::${n}`]).join('\n')
  const links = `bcast eth0\nmcast eth0 239.0.0.42 694 1 0\n${ucasts}\n`
  const haCf = `${leased}${links}auto_failback off\nnode alpha beta gamma\nspare beta gamma\n`
  const haresources = 'alpha 10.77.0.110/24/eth0 IPaddr2::10.77.0.111/24/eth0 [2001:db8::10]/64/eth0 svc::web\n'
  await startNodes(testbed, nodes, { haCf, haresources })
  if (await hasAddress(alpha, addresses[0]!)) return
  // On a busy machine, the start may time out on alpha. That is not tested here, so only show the reason and move the group back.
  console.log((await type(beta, 'explain', name)).out)
  expect((await type(alpha, 'takeover')).code).toBe(0)
})

const held = (node: TestNode): Promise<boolean[]> => Promise.all(addresses.map(address => hasAddress(node, address)))
const all = [true, true, true]
const none = [false, false, false]

test('the home holds all addresses with a lease, and all links to other nodes are up', async () => {
  const [group_] = (await status(alpha))!.groups
  expect(await Promise.all(nodes.map(held))).toEqual([all, none, none])
  expect(group_!.resources.slice(0, 3).every(({ leaseS }) => leaseS !== undefined && leaseS > 0 && leaseS <= 4)).toBe(
    true,
  )
  const links = peer((await status(alpha))!, 'beta').links
  expect(links.map(({ name: link, state }) => `${link} ${state}`).sort()).toEqual([
    'bcast eth0 up',
    'mcast eth0 239.0.0.42 694 up',
    'ucast eth1 10.78.0.2 up',
    'ucast eth1 fd78::2 up',
  ])
})

test('the loss of one of two networks moves no group, and status shows the dead links', async () => {
  const since = logFromNow(beta)
  await testbed.cut('alpha', 'eth1')
  const lost = await untilStatus(
    beta,
    'the dead links',
    seen => seen.problems.filter(({ code }) => code === 'LINK').length === 2,
  )
  expect(peer(lost, 'alpha').state).toBe('up')
  expect(runs(name, 'alpha')(lost)).toBe(true)
  expect(lost.headline).toMatch(/^DEGRADED: on .*, no heartbeats from \w+ over ucast eth1 /)
  expect((await type(beta, 'status', '-v')).out).toContain('ucast eth1 fd78::1 DEAD, silent for')
  await testbed.heal('alpha', 'eth1')
  await untilStatus(beta, 'all well', well)
  expect(since()).not.toMatch(/is dead|Late|goes to/)
})

test('a reload with another key on the active node is refused, and the group keeps running', async () => {
  const since = nodes.map(logFromNow)
  configure(alpha, { authkeys: key('6') })
  const { code, err } = await type(alpha, 'reload')
  expect(code).toBe(4)
  expect(err).toContain('beta, gamma would not hear each other')
  expect(await held(alpha)).toEqual(all)
  configure(alpha, {})
  for (const node of nodes) await untilStatus(node, 'all well', well)
  for (const read of since)
    expect(read()).not.toMatch(/is dead|goes to|Running .* (start|stop)|isolated|lease .* ended/)
})

test('a service address that is removed by hand is added again', async () => {
  await ip(alpha, 'addr del 10.77.0.111/32 dev eth0')
  await until('the address', patienceMs, () => hasAddress(alpha, '10.77.0.111'))
  await ip(alpha, 'addr del 2001:db8::10/64 dev eth0')
  await until('the IPv6 address', patienceMs, () => hasAddress(alpha, '2001:db8::10'))
  // If tandemd renews an address just after its removal, the removal is not noticed. So one of the two messages is enough.
  const lost = /(10\.77\.0\.111|2001:db8::10) was removed from eth0 by another program/
  expect(log(alpha)).toMatch(lost)
  for (const command of ['history', 'explain']) {
    const shown = (await type(alpha, command)).out.replace(/\s+/g, ' ')
    expect(shown).toMatch(lost)
    expect(shown).toMatch(/ is back on eth0, after \d+ ms/)
  }
})

test('any node can order the move of a group to another node and back home', async () => {
  expect(await type(gamma, 'move', name, '--to', 'beta', '--dry-run')).toMatchObject({
    code: 0,
    out: expect.stringContaining(
      `${name} moves from alpha to beta: an operator moved it to beta\n  alpha stops svc::web`,
    ),
  })
  const moved = await type(gamma, 'move', name, '--to', 'beta')
  expect(moved).toMatchObject({ code: 0, err: '' })
  expect(moved.out).toContain(`group ${name} active on beta after`)
  expect(await Promise.all(nodes.map(held))).toEqual([none, all, none])
  expect(group((await status(alpha))!, name)).toMatchObject({ by: 'operator', because: 'an operator moved it to beta' })

  expect(await type(alpha, 'move', name, '--to', 'Beta')).toMatchObject({
    code: 0,
    out: `${name} is on beta already; it stays there until beta dies or an operator moves it\n`,
  })
  expect(await type(alpha, 'move', name, '--to', 'btea')).toEqual({
    code: 4,
    out: '',
    err: 'tandem: no node btea; did you mean beta?\n',
  })
  expect((await type(gamma, 'explain', name)).out).toContain('An operator may move a group to any node of its line')
  expect(await type(alpha, 'takeover', 'failback')).toMatchObject({ code: 0, err: '' })
  expect(await Promise.all(nodes.map(held))).toEqual([all, none, none])
})

test('if the active node crashes, exactly one of the other nodes takes over all addresses', async () => {
  await powerLoss(testbed, alpha)
  const successor = await Promise.race(
    [beta, gamma].map(node =>
      untilStatus(node, 'the group on another node', seen => ['beta', 'gamma'].some(on => runs(name, on)(seen))),
    ),
  ).then(seen => group(seen, name).on[0]!)
  await until('all addresses', patienceMs, async () => !(await held(testbed.node(successor))).includes(false))
  await outlast([beta, gamma], 1_000) // the other node must not take them too
  expect(await Promise.all([beta, gamma].map(held))).toEqual(successor === 'beta' ? [all, none] : [none, all])
  for (const node of [beta, gamma]) {
    const seen = (await status(node))!
    expect(group(seen, name)).toMatchObject({ on: [successor], owner: successor, because: 'alpha died' })
  }
  await powerOn(alpha)
  await testbed.heal('alpha')
  startDaemon(testbed, alpha)
  const back = await untilStatus(alpha, 'all well', well)
  expect(group(back, name).on).toEqual([successor])
  expect(await held(alpha)).toEqual(none)
})

test('the last of three nodes stops its groups, as it has no quorum, and they start again when another node is back', async () => {
  const holder = testbed.node((await status(alpha))!.groups[0]!.on[0]!)
  const [first, second] = nodes.filter(one => one !== holder)
  await powerLoss(testbed, first!)
  await untilStatus(holder, 'one node dead', seen => seen.nodes.some(({ state }) => state === 'dead'))
  await outlast(holder, 1_000)
  expect(await held(holder)).toEqual(all) // two of three nodes are a quorum
  await powerLoss(testbed, second!)
  await until('the release of all addresses', patienceMs, async () => !(await held(holder)).includes(true))
  expect(log(holder)).toContain('isolated: most of the other nodes do not hear this node')
  const { groups } = await untilStatus(holder, 'both dead', seen =>
    seen.nodes.every(({ here, state }) => here || state === 'dead'),
  )
  expect(groups[0]!.why).toContain(`lacks a majority (2 of 3 nodes), because ${first!.name} and ${second!.name} are`)

  await powerOn(first!)
  await testbed.heal(first!.name)
  startDaemon(testbed, first!)
  await untilStatus(holder, 'the group on one node', seen => group(seen, name).on.length === 1, 25_000)
  await until('all addresses on one node', patienceMs, async () => {
    const where = await Promise.all([holder, first!].map(held))
    return where.some(one => !one.includes(false)) && where.some(one => !one.includes(true))
  })
})
