/** Two nodes with power switches: a node takes over only from a node that is off. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, beforeEach, expect, test } from 'vitest'
import {
  clean,
  configure,
  ended,
  misbehave,
  outlast,
  patienceMs,
  peer,
  pidOf,
  powerLoss,
  quickPair,
  runs,
  serves,
  silentFor,
  startDaemon,
  startNodes,
  status,
  switchOn,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

let files: { readonly haCf: string; readonly haresources: string }

/** The state of the plug of a node, which its power switch reports. */
const plugOf = (node: TestNode): string => join(testbed.dir, `${node.name}.plug`)
/** Exists as soon as a node has ordered to switch this node off. */
const orderOf = (node: TestNode): string => join(testbed.dir, `${node.name}.order`)
/** Exists as soon as a node has ordered to switch this node on. */
const startOf = (node: TestNode): string => join(testbed.dir, `${node.name}.start`)
/** While this file exists, the power switches do not answer. */
const silence = (): string => join(testbed.dir, 'silence')

useNodes({ eachTest: 'clean hosts' })
beforeAll(() => {
  const program = join(testbed.dir, 'fence_lab')
  const lines = [
    '#!/bin/sh',
    'while read -r line; do export "$line"; done',
    `cd ${testbed.dir}`,
    '[ -e silence ] && sleep 600',
    '[ "$action" = off ] && : >$plug.order && while [ "$(cat $plug.plug)" = on ]; do sleep 0.1; done',
    '[ "$action" = on ] && : >$plug.start && while [ "$(cat $plug.plug)" = off ]; do sleep 0.1; done',
    '[ "$(cat $plug.plug)" = on ] || [ "$action" = off ] || exit 2',
  ]
  writeFileSync(program, `${lines.join('\n')}\n`, { mode: 0o755 })
  const fences = ['alpha', 'beta'].map(name => `fence ${name} ${program} plug=${name}\n`).join('')
  files = { haCf: `${quickPair}${fences}`, haresources: 'alpha svc::web\nbeta svc::db\n' }
})
beforeEach(async () => {
  rmSync(silence(), { force: true })
  for (const node of [alpha, beta]) {
    writeFileSync(plugOf(node), 'on')
    for (const path of [orderOf(node), startOf(node)]) rmSync(path, { force: true })
  }
  await startNodes(testbed, [alpha, beta], files)
  await until('tests of the power switches', patienceMs, async () =>
    (await status(alpha))!.nodes.some(({ fenceTestedS }) => fenceTestedS !== undefined),
  )
})

async function switchOff(node: TestNode): Promise<void> {
  await powerLoss(testbed, node)
  writeFileSync(plugOf(node), 'off')
}

test('a node loses its power: its power switch says so, and the other node takes over without an order', async () => {
  expect(await type(alpha, 'fence', 'test')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/alpha.*on.*\n.*beta.*on/),
  })
  // First the plug: on a busy machine, the end of all processes of a host can take longer than a deadtime.
  writeFileSync(plugOf(beta), 'off')
  await powerLoss(testbed, beta)
  await untilStatus(alpha, 'the take-over', runs('svc::db', 'alpha'))
  expect(existsSync(orderOf(beta))).toBe(false)
  expect(await type(alpha, 'fence', 'test')).toMatchObject({ code: 0, out: expect.stringContaining('says off') })
})

test('a node is cut off, but runs: it is switched off before the other node takes over', async () => {
  await testbed.cut('beta')
  await until('the order', patienceMs, () => existsSync(orderOf(beta)))
  await outlast(alpha, 1_000)
  expect(serves(alpha, 'db')).toBe(false)
  await switchOff(beta)
  await untilStatus(alpha, 'the take-over', runs('svc::db', 'alpha'))
  expect(readFileSync(plugOf(alpha), 'utf8')).toBe('on')
})

test('fencing of beta is proven: beta is switched off and on, and runs its group again', async () => {
  expect((await type(alpha, 'fence', 'status')).out).toMatch(/beta .* never .*fence_lab plug=beta/)
  const proof = type(alpha, 'fence', 'prove', 'beta', '--yes')
  await until('the order', patienceMs, () => existsSync(orderOf(beta)))
  expect(serves(alpha, 'db')).toBe(true)
  await switchOff(beta)
  await until('the order to start', patienceMs, () => existsSync(startOf(beta)))
  expect((await type(alpha, 'reload')).err).toContain('ordered to switch off beta')
  await switchOn(testbed)
  writeFileSync(plugOf(beta), 'on')
  startDaemon(testbed, beta)
  const { code, out, err } = await proof
  expect({ code, err }).toEqual({ code: 0, err: '' })
  expect(out).toContain('fencing of beta is proven')
  await untilStatus(alpha, 'all as before', found => well(found) && runs('svc::db', 'beta')(found))
  expect((await type(alpha, 'status', '-v')).out).toMatch(/fencing\s+proven\s+\d{4}-/)
  expect((await type(alpha, 'explain', 'svc::db')).out).toMatch(/fencing +beta .*proven \d{4}-.*\(off\s+after/s)
  expect((await type(alpha, 'history')).out).toContain('fence prove beta')
})

/** Waits for the order to switch the node on, and carries it out. */
async function bootOnOrder(node: TestNode): Promise<void> {
  await until('the order to start', patienceMs, () => existsSync(startOf(node)))
  await switchOn(testbed)
  writeFileSync(plugOf(node), 'on')
  startDaemon(testbed, node)
}

test('tandemd is killed during a proof: the next one switches beta on, and gives it its group back', async () => {
  const proof = type(alpha, 'fence', 'prove', 'beta', '--yes')
  await until('the order', patienceMs, () => existsSync(orderOf(beta)))
  process.kill(pidOf(alpha, 'tandemd')!, 'SIGKILL')
  await Promise.all([ended(alpha.daemon!), proof, switchOff(beta)])
  startDaemon(testbed, alpha)
  await bootOnOrder(beta)
  const found = await untilStatus(alpha, 'the move back', runs('svc::db', 'beta'))
  expect(found.suspended).toBeUndefined()
  expect(peer(found, 'beta').fence).toMatchObject({ problems: [{ text: expect.stringContaining('interrupted') }] })
  expect(peer(found, 'beta').fence!.proven).toBeUndefined()
})

test('a proof is ordered on both nodes at the same moment: only one node is switched off', async () => {
  const proofs = [alpha, beta].map(node => type(node, 'fence', 'prove', '--yes'))
  const ordered = () => [alpha, beta].filter(node => existsSync(orderOf(node)))
  await until('an order', patienceMs, () => ordered().length > 0)
  await outlast([alpha, beta], 1_000)
  expect(ordered().length).toBe(1)
  const [loser] = ordered() as [TestNode]
  expect((await Promise.race(proofs)).err).toContain('suspended fail-over')
  expect((await status(loser))!.suspended?.disarmed).toBeDefined()
  expect([serves(loser, 'web'), serves(loser, 'db')]).toEqual([false, false])
  await switchOff(loser)
  await bootOnOrder(loser)
  expect((await Promise.all(proofs)).filter(({ code }) => code === 0)).toHaveLength(1)
})

test('the power switches are swapped: alpha loses its power in the test, and beta does not switch itself off', async () => {
  const proof = type(alpha, 'fence', 'prove', 'beta', '--yes')
  await until('the order', patienceMs, () => existsSync(orderOf(beta)))
  await switchOff(alpha)
  expect((await proof).out).toContain('type on the other nodes: tandem fence confirm alpha')
  await untilStatus(beta, 'the death of alpha', ({ nodes }) => nodes.some(({ state }) => state === 'dead'))
  await outlast(beta, silentFor('alpha', 1_500 + 3_000))
  expect((await status(beta))!.suspended?.disarmed).toBeDefined()
  expect(existsSync(orderOf(alpha))).toBe(false)
  expect(await type(beta, 'fence', 'confirm', 'alpha', '--reason', 'wrong switch')).toMatchObject({ code: 0 })
  await untilStatus(beta, 'the take-over', found => ['svc::web', 'svc::db'].every(name => runs(name, 'beta')(found)))
})

test('beta cannot stop its group: an operator switches it off, and alpha takes over', async () => {
  expect(await type(alpha, 'fence', 'off', 'beta', '--reason', 'a test')).toMatchObject({ code: 4 })
  misbehave(beta, 'db.stop-fails')
  await type(alpha, 'move', 'svc::db', '--to', 'alpha')
  const order = type(alpha, 'fence', 'off', 'beta', '--reason', 'cannot stop db')
  await until('the order', patienceMs, () => existsSync(orderOf(beta)))
  await switchOff(beta)
  expect(await order).toMatchObject({ code: 0, out: expect.stringMatching(/svc::db: runs on alpha\nbeta is off\n$/) })
  expect((await type(alpha, 'history')).out).toContain('cannot stop db')
})

test('failed_stop fence: beta cannot stop its group, so alpha switches it off and takes over', async () => {
  for (const node of [alpha, beta]) {
    configure(node, { haCf: `${files.haCf}failed_stop fence\n` })
    expect(await type(node, 'reload')).toMatchObject({ code: 0 })
  }
  for (const node of [alpha, beta]) await untilStatus(node, 'equal files', well)
  misbehave(beta, 'db.stop-fails')
  await type(alpha, 'move', 'svc::db', '--to', 'alpha')
  await until('the order', patienceMs, () => existsSync(orderOf(beta)))
  expect(serves(alpha, 'db')).toBe(false)
  await switchOff(beta)
  await untilStatus(alpha, 'the take-over', runs('svc::db', 'alpha'))
  expect((await type(alpha, 'history')).out).toContain('failed_stop')
})

test('the power switch says off, and beta is heard again: alpha reports that fencing does not work', async () => {
  writeFileSync(plugOf(beta), 'off')
  await testbed.cut('beta')
  await untilStatus(alpha, 'the take-over', runs('svc::db', 'alpha'))
  await testbed.heal('beta')
  await untilStatus(alpha, 'the alarm', ({ problems }) => problems.some(({ text }) => text.includes('went on sending')))
})

test('the power switch is silent: nothing is taken over until an operator confirms that the node is off', async () => {
  writeFileSync(silence(), '')
  await powerLoss(testbed, beta)
  const hasFailed = (found: Awaited<ReturnType<typeof status>>): boolean =>
    found!.problems.some(({ text }) => text.includes('could not be switched off'))
  const found = await untilStatus(alpha, 'the failure', hasFailed, 50_000)
  expect(JSON.stringify(found)).toContain('type: tandem fence confirm beta --reason WHY')
  expect(serves(alpha, 'db')).toBe(false)

  const typed = await type(alpha, 'fence', 'confirm', 'beta', '--reason', 'pulled both plugs')
  expect(typed).toMatchObject({ code: 0, out: expect.stringContaining('beta counts as off') })
  await untilStatus(alpha, 'the take-over', runs('svc::db', 'alpha'))
  const { out } = await type(alpha, 'history')
  expect(out).toContain('beta was declared off by an operator (pulled both plugs)')
})

test('a node that does not know the address of its peer can take over, because the power switch decides', async () => {
  await clean(testbed)
  await startNodes(testbed, [alpha, beta], { ...files, haCf: `${files.haCf}ping ${await testbed.gateway()}\n` })
  await outlast(beta, 1_500) // until the search for the address has failed
  expect(await status(beta)).toMatchObject({ state: 'ok', groups: [{ state: 'running' }, { state: 'running' }] })
})
