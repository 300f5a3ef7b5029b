/** The model of a cluster: its networks and times, and that it contains no secret. */
import { expect, test } from 'vitest'
import { shownName } from '../../src/config/secretParts.ts'
import { newJobTimes } from '../../src/daemon/resources/jobTimes.ts'
import { modelFromText } from '../../src/forecast/modelFromText.ts'
import type { HistoryRecord } from '../../src/protocol/record.ts'
import { models } from './models.ts'

test.each([
  ['db::user=app::password=hunter2', 'db::user=app::password=***'],
  ['db::passwd=hun::ter2', 'db::passwd=***'],
  ['ocf::heartbeat:mysql::test_passwd=hunter2', 'ocf::heartbeat:mysql::test_passwd=***'],
  ['webui::apache2::http://admin:hunter2@127.0.0.1/', 'webui::apache2::http://admin:***@127.0.0.1/'],
  [`api::${'5c'.repeat(32)}`, 'api::***'],
  ['db::password=@/etc/db.key', 'db::password=@/etc/db.key'],
  ['Filesystem::/dev/drbd0::/srv::ext4', 'Filesystem::/dev/drbd0::/srv::ext4'],
])('%s is shown as %s', (name, shown) => expect(shownName(name)).toBe(shown))

test('no password gets into the model, and resources that differ only in it stay apart', () => {
  const fences = ['alpha', 'beta'].map(
    (node, at) => `fence ${node} fence_redfish ip=10.1.0.${at + 1} password=hunter1\n`,
  )
  const model = modelFromText({
    haCf: `node alpha beta\nbcast eth0\nauto_failback off\n${fences.join('')}`,
    haResources: 'alpha db::password=hunter2\nbeta db::password=hunter3\n',
  })
  expect(JSON.stringify(model)).not.toContain('hunter')
  expect(model.groups.map(({ name, resources }) => [name, resources[0]!.name])).toEqual([
    ['db::password=***', 'db::password=***'],
    ['db::password=***#2', 'db::password=***#2'],
  ])
})

test('the network of the clients comes first, and the witness is only on that one', () =>
  expect(models.witness.networks).toEqual([
    { name: 'eth0', nodes: ['alpha', 'beta', 'gamma'], heartbeats: true, clients: true },
    { name: 'eth1', nodes: ['alpha', 'beta'], heartbeats: true, clients: false },
  ]))

test('an address without an interface is on the one that the host names', () => {
  const texts = { haCf: 'node alpha beta\nbcast eth1\nauto_failback off\n', haResources: 'alpha 10.0.0.9/24\n' }
  expect(modelFromText(texts, { deviceOf: () => 'bond0' }).networks).toMatchObject([
    { name: 'bond0', heartbeats: false, clients: true },
    { name: 'eth1', heartbeats: true, clients: false },
  ])
})

test('the usual time of a job is the median of the last five that succeeded', () => {
  const times = newJobTimes()
  const add = (atMs: number, ok = true): void =>
    times.add({ atMs, job: { op: 'start', resources: ['nginx'], beganAtMs: 0, ok } } as unknown as HistoryRecord)
  for (const ms of [9_000, 9_000, 9_000, 100, 300, 200]) add(ms)
  add(60_000, false)
  expect([times.usualMs('nginx', 'start'), times.usualMs('nginx', 'stop')]).toEqual([300, undefined])
})
