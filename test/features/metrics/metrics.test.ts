import {
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { newTakeovers } from '../../../src/daemon/status/groupHistory.ts'
import { keepMetricsFile, type MetricsFile } from '../../../src/features/metrics/metricsFile.ts'
import type { DrillRecord } from '../../../src/protocol/drill.ts'
import type { Status } from '../../../src/protocol/status.ts'
import { withVerdict } from '../../../src/views/causes.ts'
import { metrics, metricsText } from '../../../src/views/metrics.ts'
import { type Core, db, newCore, wellCore } from '../../daemon/cores.ts'
import { eventually } from '../../eventually.ts'

const story = (name: string): Status =>
  JSON.parse(readFileSync(new URL(`../../cli/status/stories/${name}.json`, import.meta.url), 'utf8'))
const linesOf = (status: Status, name: string): readonly string[] =>
  metricsText(status)
    .split('\n')
    .filter(line => line.startsWith(`${name}{`))

describe('the metrics', () => {
  test('of a healthy cluster', () => {
    const status = story('all-well')
    const fence = { switches: [], proven: { time: '2026-11-20T00:00:00Z', tookS: 3 }, problems: [] }
    const nodes = status.nodes.map(node => (node.here ? node : { ...node, fence }))
    const time = '2026-11-20T00:00:00Z'
    const last = {
      time,
      kind: 'network',
      node: 'alpha',
      result: 'passed',
      deadtimeS: 10,
      groups: [],
    } satisfies DrillRecord
    const drills = { last, measured: [{ group: 'mail', from: 'beta', time, tookS: 10.6 }] }
    const checks = [{ resource: 'healthy::smtp', check: 'tcp://127.0.0.1:25', passes: true }]
    const waits = [{ node: 'beta', who: 'commits' as const, cause: 'disk-space', seconds: 7 }]
    const groups = status.groups
      .filter(({ name }) => name !== 'db')
      .map(one =>
        one.name === 'mail' ? { ...one, healthyOn: ['alpha', 'beta'], sickOn: [], checks, answers: true, waits } : one,
      )
    const lease = { seconds: 1, kind: 'exact', exactMs: 850 } as const
    const manager = { graceS: 14, delays: { count: 2, totalS: 4.7 }, longestDelay: { seconds: 4, time } }
    const text = metricsText({ ...status, nodes, drills, groups, lease, manager, fenceTurn: { seconds: 8 } })
    expect(text.replace(/^#.*\n/gm, '')).toBe(`tandem_build_info{cluster="shop",node="alpha",version="0.1.0"} 1
tandem_updated_timestamp_seconds{cluster="shop",node="alpha"} 1795179731.204
tandem_node_heard{cluster="shop",node="beta"} 1
tandem_link_up{cluster="shop",node="beta",link="eth0"} 1
tandem_link_up{cluster="shop",node="beta",link="eth1"} 1
tandem_power_switch_works{cluster="shop",node="beta"} 1
tandem_fencing_proven_timestamp_seconds{cluster="shop",node="beta"} 1795132800
tandem_fence_turn_seconds{cluster="shop",node="alpha"} 8
tandem_lease_seconds{cluster="shop",node="alpha",kind="exact"} 0.85
tandem_manager_grace_seconds{cluster="shop",node="alpha"} 14
tandem_manager_longest_delay_seconds{cluster="shop",node="alpha"} 4
tandem_manager_delay_seconds_sum{cluster="shop",node="alpha"} 4.7
tandem_manager_delay_seconds_count{cluster="shop",node="alpha"} 2
tandem_group_active{cluster="shop",group="10.0.0.9/24/eth0",node="alpha"} 1
tandem_group_active{cluster="shop",group="10.0.0.9/24/eth0",node="beta"} 0
tandem_group_active{cluster="shop",group="mail",node="alpha"} 0
tandem_group_active{cluster="shop",group="mail",node="beta"} 1
tandem_group_takeover_possible{cluster="shop",group="10.0.0.9/24/eth0",node="alpha"} 1
tandem_group_healthy{cluster="shop",group="mail",node="alpha"} 1
tandem_group_healthy{cluster="shop",group="mail",node="beta"} 1
tandem_group_answers{cluster="shop",group="mail"} 1
tandem_check_passes{cluster="shop",group="mail",node="alpha",resource="healthy::smtp"} 1
tandem_database_wait_seconds{cluster="shop",group="mail",node="beta",who="commits",cause="disk-space"} 7
tandem_takeover_seconds_sum{cluster="shop",group="10.0.0.9/24/eth0",node="alpha"} 0
tandem_takeover_seconds_count{cluster="shop",group="10.0.0.9/24/eth0",node="alpha"} 0
tandem_takeover_seconds_sum{cluster="shop",group="mail",node="alpha"} 0
tandem_takeover_seconds_count{cluster="shop",group="mail",node="alpha"} 0
tandem_drill_timestamp_seconds{cluster="shop",node="alpha",kind="network",result="passed"} 1795132800
tandem_drill_failover_seconds{cluster="shop",group="mail",node="beta"} 10.6
tandem_maintenance{cluster="shop",group="10.0.0.9/24/eth0"} 0
tandem_maintenance{cluster="shop",group="mail"} 0
tandem_files_equal{cluster="shop"} 1
`)
    const troubled = metricsText(withVerdict(story('beta-dead')))
    for (const { name } of metrics) expect(text + troubled).toContain(`# HELP ${name} `)
  })

  test('are all listed in the manual', () => {
    const manual = readFileSync(new URL('../../../docs/reference/metrics.md', import.meta.url), 'utf8')
    expect(manual.match(/(?<=^\| `)tandem_\w+/gm)).toEqual(metrics.map(({ name }) => name))
  })

  test('of a dead node and a group that is down', () => {
    expect(linesOf(story('beta-dead'), 'tandem_node_heard')).toEqual([
      'tandem_node_heard{cluster="shop",node="beta"} 0',
    ])
    expect(linesOf(story('beta-dead'), 'tandem_group_takeover_possible').join()).not.toMatch(/ 1\b/)
    expect(linesOf(story('start-failed'), 'tandem_group_active').filter(line => line.includes('"web"'))).toEqual([
      'tandem_group_active{cluster="shop",group="web",node="alpha"} 0',
      'tandem_group_active{cluster="shop",group="web",node="beta"} 0',
    ])
  })

  test('a cluster with the default name is called by its nodes, because alerts must not mix two clusters', () => {
    const [line] = linesOf({ ...story('all-well'), cluster: 'linux-ha' }, 'tandem_files_equal')
    expect(line).toBe('tandem_files_equal{cluster="alpha,beta"} 1')
  })
})

describe('take-overs', () => {
  /** Looks after each step, as the daemon does. */
  function watched(core: Core) {
    const takeovers = newTakeovers()
    const look = () => takeovers.look(core.cluster(), core.nowMs())
    look()
    return { takeovers, look }
  }

  test('last from the last heartbeat of the dead node until the group runs', () => {
    const core = wellCore()
    const { takeovers, look } = watched(core)
    core.silence(14_000) // the deadtime is 10 s, and then the start takes 4 s
    look()
    expect(takeovers.of(db)).toBeUndefined()
    core.obey()
    look()
    expect(takeovers.of(db)).toEqual({ count: 1, totalS: 14 })
  })

  test('do not include a group that starts at its home, or that an operator moves', () => {
    const core = newCore()
    const { takeovers, look } = watched(core)
    core.obey()
    core.hear()
    core.obey()
    look()
    core.order({ verb: 'takeover', scope: 'all' })
    look()
    core.hear({ db: { state: 'stopped' } })
    core.obey()
    look()
    expect(core.cluster().groups.get(db)?.assignment).toMatchObject({ owner: 'alpha', because: 'takeover' })
    expect(takeovers.of(db)).toBeUndefined()
  })
})

describe('the metrics file', () => {
  let dir: string
  let said: string[]
  let file: MetricsFile
  const until = (condition: () => boolean) => eventually(() => expect(condition()).toBe(true))
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'tandem-metrics-'))
    said = []
    file = keepMetricsFile(
      async () => story('all-well'),
      (level, text) => said.push(`${level}: ${text}`),
    )
  })
  afterEach(() => {
    file.use(undefined)
    rmSync(dir, { recursive: true, force: true })
  })

  test('is complete, readable for node_exporter, and alone in its folder', async () => {
    const path = join(dir, 'tandem.prom')
    file.use(path)
    await until(() => existsSync(path))
    expect(readFileSync(path, 'utf8')).toBe(metricsText(story('all-well')))
    expect(statSync(path).mode & 0o777).toBe(0o644)
    expect(readdirSync(dir)).toEqual(['tandem.prom'])
    expect([said, file.problems()]).toEqual([[], []])
  })

  test('that cannot be written causes one warning, and status says it until it works', async () => {
    const path = join(dir, 'missing', 'tandem.prom')
    file.use(path)
    await until(() => said.length > 0)
    expect(said).toEqual([expect.stringMatching(/^WARN: the metrics cannot be written: ENOENT: no such file/)])
    expect(file.problems()).toMatchObject([{ level: 'warning', code: 'METRICS' }])
    expect(file.problems()[0]!.fix).toContain(`"metrics ${path}" in ha.cf`)
    file.use(join(dir, 'tandem.prom'))
    await until(() => existsSync(join(dir, 'tandem.prom')))
    expect(file.problems()).toEqual([])
  })

  test('is removed when ha.cf names another one', async () => {
    const [old, next] = [join(dir, 'old.prom'), join(dir, 'next.prom')]
    file.use(old)
    await until(() => existsSync(old))
    file.use(next)
    await until(() => existsSync(next) && !existsSync(old))
  })

  test('is not left behind if ha.cf names another one while it is written', async () => {
    const [old, next] = [join(dir, 'old.prom'), join(dir, 'next.prom')]
    file.use(old)
    file.use(next)
    await until(() => existsSync(next) && !existsSync(old))
  })

  test('follows no link of another user', async () => {
    const [path, victim] = [join(dir, 'tandem.prom'), join(dir, 'shadow')]
    writeFileSync(victim, 'secret')
    chmodSync(victim, 0o600)
    symlinkSync(victim, `${path}.new`)
    file.use(path)
    await until(() => existsSync(path))
    expect(readFileSync(victim, 'utf8')).toBe('secret')
  })
})
