/** A service that keeps its data on the own disk of each node stays on the node that has served last. This node is alpha. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { release06 } from '../../../src/core/releases.ts'
import { watchLocalData } from '../../../src/daemon/resources/localData.ts'
import { filesInMemory } from '../../agents/drbd/fakeDrbd.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { settingsOf } from '../../config/reading.ts'
import { installed } from '../../madeUpHost/host.ts'
import { db, newCore, web } from '../cores.ts'

installed({})

/** The home of web is this node, and that of db is beta. */
const [ofWeb, ofDb] = ['alpha name=web 10.0.0.9', 'beta name=db']

function manager(
  line: string,
  { lasting = filesInMemory(), output = 'local /var/lib/mysql\n', core = newCore() } = {},
) {
  const { groups } = settingsOf({ haResources: `${line}\n` })
  const clock = fakeClock()
  const host = { lasting, sinceBoot: filesInMemory(), run: async () => ({ ok: output !== 'hangs', output }) }
  const boundAt = (_, at: number) => {
    const { agent, args } = groups[0].resources[at]
    const unit = agent === 'systemd' ? args[0] : agent
    return /^(mount-san|mysqlrole|Filesystem|keep)$/.test(agent) ? { kind: 'other' } : { kind: 'systemd', from: unit }
  }
  const watch = watchLocalData({ groups, resources: { host, boundAt }, clock, state: core.cluster, post: core.post })
  onTestFinished(watch.end)
  return {
    core,
    lasting,
    lacksData: () => core.cluster().groups.get(groups[0].name).lacksData,
    pass: () => clock.advance(1_000),
    errors: () => watch.problems().map(({ text }) => text),
  }
}

test('without a record, only the home has the data, and the core knows that at once', async () => {
  const [home, other] = [manager(`${ofWeb} mariadb`), manager(`${ofDb} mariadb`)]
  expect([home.lacksData(), other.lacksData()]).toEqual([false, true])
  await other.pass()
  expect(other.errors()).toEqual([expect.stringMatching(/in \/var\/lib\/mysql .* db runs only on beta/)])
})

test('without a record, a node that has outlived the home has the data', () =>
  expect(manager(`${ofDb} mariadb`, { core: newCore([db]) }).lacksData()).toBe(false))

test('if the other node has served last, the home lacks the data, also after a boot', async () => {
  const { core, lasting, pass, lacksData } = manager(`${ofWeb} mariadb`)
  core.hear({ [web]: { state: 'running' } })
  await pass()
  expect([lacksData(), manager(`${ofWeb} mariadb`, { lasting }).lacksData()]).toEqual([true, true])
})

test('an order chooses the data of this node for good, whatever its dead peer has reported last', async () => {
  const { core, lasting, pass, lacksData } = manager(`${ofDb} mariadb`)
  core.obey()
  core.hear()
  core.silence(30_000)
  await pass()
  core.obey()
  expect(core.cluster().groups.get(db).run.up).toBe(0)
  core.order({ verb: 'takeover', scope: 'all', accept: 'stale-disk', reason: 'restored' })
  core.obey()
  await pass()
  core.order({ verb: 'stop', group: db, reason: 'work' })
  core.obey()
  await pass()
  expect(core.cluster().groups.get(db).run.up).toBe(0)
  expect([lacksData(), manager(`${ofDb} mariadb`, { lasting }).lacksData()]).toEqual([false, false])
})

test.each(['mysql', 'systemd::mariadb.service', 'postgresql@17-main', 'nfs-kernel-server', 'mysqlrole::a postgresql'])(
  '%s is not taken over',
  line => expect(manager(`${ofDb} ${line}`).lacksData()).toBe(true),
)

test('a kept folder spares only the data that lie in it', async () => {
  const { pass, lacksData } = manager(`${ofDb} keep::/var/www mariadb`)
  await pass()
  expect(lacksData()).toBe(true)
})

test('data that cannot be looked at count as local', async () => {
  const { pass, lacksData } = manager(`${ofDb} mariadb`, { output: 'hangs' })
  await pass()
  expect(lacksData()).toBe(true)
})

test('Nagios gets the error, but is taken over', async () => {
  const { pass, lacksData, errors } = manager(`${ofDb} nagios`)
  await pass()
  expect([lacksData(), errors()]).toEqual([false, [expect.stringContaining('a take-over loses them')]])
})

describe('spared are', () => {
  test.each([
    ['data=none mariadb'],
    ['Filesystem::/dev/sdb::/var/lib/mysql::ext4 mariadb'],
    ['systemd::var-lib-mysql.mount mariadb'],
    ['mount-san mariadb'],
    ['keep::/var/lib mariadb'],
    ['nginx'],
    ['mariadb', { output: '' }],
  ])('%s %j', async (line, options) => {
    const { pass, lacksData, errors } = manager(`${ofDb} ${line}`, options)
    await pass()
    expect([lacksData(), errors()]).toEqual([false, []])
  })

  test.each([
    [release06, false, 0],
    [release06, true, 1],
    [undefined, false, 1],
  ])('the source of a replica, if its node says so: release %s, lacksData %s', async (release, lacksData, count) => {
    const { core, pass, errors } = manager(`${ofWeb} mariadb`)
    for (const _ of [1, 2, 3]) {
      core.obey()
      core.hear({ [web]: { lacksData } }, { release })
    }
    await pass()
    expect(errors()).toHaveLength(count)
  })
})
