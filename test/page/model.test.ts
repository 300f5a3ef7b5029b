/** The request `model` of real daemons, and `tandem simulate` beside them: no secret, the present state, measured times. */
import { mkdirSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { ask } from '../../src/cli/frame/client.ts'
import type { Model } from '../../src/common/model.ts'
import {
  misbehave,
  patienceMs,
  peer,
  powerLoss,
  quickPair,
  runs,
  startNodes,
  type TestNode,
  type,
  until,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from '../integration/useNodes.ts'

const keyDigit = '7'

useNodes()
beforeAll(async () => {
  const program = join(testbed.dir, 'fence_lab')
  writeFileSync(
    program,
    `#!/bin/sh\nwhile read -r line; do export "$line"; done\n[ ! -e ${testbed.dir}/$plug.off ] || exit 2\n`,
    { mode: 0o755 },
  )
  const fences = ['alpha', 'beta'].map(name => `fence ${name} ${program} plug=${name} password=hunter-of-fence\n`)
  for (const node of [alpha, beta])
    writeFileSync(join(node.configDir, 'resource.d/db'), '#!/bin/sh\nexec "$HA_DIR/resource.d/svc" db "$2"\n', {
      mode: 0o755,
    })
  await startNodes(testbed, [alpha, beta], {
    haCf: `${quickPair}bcast eth1\n${fences.join('')}`,
    haresources: 'alpha name=web svc::web 10.77.0.100/24\nalpha db::password=hunter-of-resource\n',
    authkeys: `auth 1\n1 sha256 ${keyDigit.repeat(64)}\n`,
  })
})

/** Asks on monitor.sock, which users without privileges can read. */
async function modelOf(node: TestNode): Promise<Model> {
  const runDir = join(node.host.dir, 'reader')
  if (mkdirSync(runDir, { recursive: true }))
    symlinkSync(join(node.runDir, 'monitor.sock'), join(runDir, 'control.sock'))
  const reply = await ask(runDir, { verb: 'model' }, { timeoutMs: 5_000 })
  if (!reply.ok || reply.answer.model === undefined) throw new Error(JSON.stringify(reply))
  return reply.answer.model
}

const simulate = async (node: TestNode, ...words: string[]) =>
  JSON.parse((await type(node, 'simulate', '--config-dir', node.configDir, '--json', ...words)).out)

test('the model has no password and no key', async () => {
  const model = await modelOf(alpha)
  expect(JSON.stringify(model)).not.toMatch(RegExp(`hunter|${keyDigit.repeat(16)}`))
  expect(model.groups.map(({ name }) => name)).toEqual(['web', 'db::password=***'])
  expect(model.present!.groups.map(({ name }) => name)).toEqual(['web', 'db::password=***'])
})

test('the overview for the page has no password either', async () => {
  const reply = await ask(alpha.runDir, { verb: 'overview' }, { timeoutMs: 5_000 })
  expect(JSON.stringify(reply)).toContain('db::password=***')
  expect(JSON.stringify(reply)).not.toContain('hunter')
})

test('a start is measured, and the forecast begins where the group runs now', async () => {
  expect((await modelOf(beta)).groups[0]!.resources[0]!.start.measured).toBe(false)
  misbehave(beta, 'web.start-slow')
  expect((await type(alpha, 'move', 'web', '--to', 'beta')).code).toBe(0)
  const { groups, present } = await modelOf(beta)
  expect(groups[0]!.resources).toMatchObject([{ start: { measured: true } }, { network: 'eth0' }])
  expect(groups[0]!.resources[0]!.start.ms).toBeGreaterThan(3_000)
  expect(present!.groups[0]).toMatchObject({ owner: 'beta', byOperator: true, runs: true })
  const { basis, answers } = await simulate(beta, '--kill', 'beta')
  expect(basis).toMatchObject({ settings: 'files', state: 'present' })
  expect(answers).toMatchObject([{ nodes: ['alpha'], because: 'owner-dead' }, { outcome: 'stays' }])
})

test('a silent link, maintenance and a dead node are part of the state', async () => {
  await testbed.cut('beta', 'eth1')
  await until('the silent link', patienceMs, async () => (await modelOf(alpha)).present!.silentLinks.length > 0)
  expect((await modelOf(alpha)).present!.silentLinks).toEqual([{ node: 'beta', network: 'eth1' }])
  await type(alpha, 'maintenance', 'on', 'web', '--for', '1h')
  expect((await simulate(alpha, '--kill', 'beta')).answers[0].outcome).toBe('out')
  await type(alpha, 'maintenance', 'off', 'web')
  await powerLoss(testbed, beta)
  writeFileSync(join(testbed.dir, 'beta.off'), '')
  await untilStatus(
    alpha,
    'the take-over',
    status => peer(status, 'beta').state === 'dead' && runs('web', 'alpha')(status),
    20_000,
  )
  expect((await modelOf(alpha)).present).toMatchObject({ dead: ['beta'] })
  expect((await simulate(alpha, '--kill', 'alpha')).answers[0]).toMatchObject({
    outcome: 'out',
    advice: 'No node that may run it is up.',
  })
})
