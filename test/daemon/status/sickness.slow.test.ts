/** What people see of sick nodes. alpha reports, and runs web, which is an address and a health check. */
import * as v from 'valibot'
import { describe, expect, test } from 'vitest'
import { pluginOutput } from '../../../src/cli/status/plugin.ts'
import { renderStatus } from '../../../src/cli/status/renderStatus.ts'
import { holders } from '../../../src/core/claims.ts'
import { statusOf } from '../../../src/daemon/status/status.ts'
import { newWatch, overAfterMs } from '../../../src/features/alerts/incidents.ts'
import { newRecorder, newStamp } from '../../../src/features/history/recorder.ts'
import { StatusSchema } from '../../../src/protocol/status.ts'
import { metricsText } from '../../../src/views/metrics.ts'
import { bandOf } from '../../../src/web/browser/status/band.ts'
import { groupCell, nodeCell, resourceCell } from '../../../src/web/browser/status/cells.ts'
import { overviewOf } from '../../page/fakeDaemon.ts'
import { alpha, beta, groups, newCore, web } from '../cores.ts'

const resource = (name: string) => ({
  name,
  agent: name.split('::')[0]!,
  args: name.split('::').slice(1),
  address: false,
})
const check = 'http://127.0.0.1:8080/health'
const refused = `${check}: connection refused`

type Health = 'healthy' | 'sick' | 'unchecked'

function newPair({ line = ['IPaddr::10.0.0.9', 'healthy::proxy'], noData = false } = {}) {
  const own = { ...groups[0]!, resources: line.map(resource), ...(noData && { noData }) }
  const core = newCore([], { groups: [own] })
  const watch = newWatch()
  const recorder = newRecorder(
    newStamp('alpha', 'boot', () => new Date(0)),
    watch.add,
  )
  let read = 0
  let found: string | undefined
  const pair = {
    core,
    there: 'healthy' as Health,
    claim: {},
    report: {},
    bodies: [] as string[],
    /** What the check on alpha finds from now on; undefined: it passes. */
    here(why: string | undefined) {
      found = why
      core.post({ type: 'health', group: web, why: why && `healthy::proxy: ${why}` })
    },
    hear() {
      const waits = holders(core.cluster(), own).includes(alpha) && { state: 'stopped' as const }
      const claim = { ...waits, healthy: pair.there === 'healthy', sick: pair.there === 'sick', ...pair.claim }
      core.hear({ [web]: claim }, pair.report)
    },
    status() {
      return statusOf(core.cluster(), {
        version: '1',
        clusterName: 'lab',
        time: new Date(0),
        nowMs: core.nowMs(),
        beat: { state: 'up', realtime: true, lateMaxMs: 0, pauses: 0, refused: {} },
        links: () => [],
        hearing: undefined,
        closedLinks: [],
        ears: { listening: [], refused: {}, device: 'eth0', port: 694 },
        troubles: [],
        outside: [],
        leaseS: () => undefined,
        lowestLeaseS: undefined,
        sinceMs: () => undefined,
        formerOwner: () => alpha,
        checksOf: () => [{ resource: 'healthy::proxy', check, passes: !found, ...(found && { why: found }) }],
        standing: [],
        diskWhy: undefined,
      })
    },
    /** Lets the time pass. Returns the subjects of the messages, with the node that has to send each. */
    pass(ms: number) {
      const told: string[] = []
      for (const endMs = core.nowMs() + ms; core.nowMs() < endMs;) {
        pair.hear()
        core.obey()
        pair.hear()
        for (const effect of core.effects.slice(read))
          if (effect.type === 'note') recorder.noted(effect.note, core.cluster(), core.nowMs())
        read = core.effects.length
        const news = watch.look(core.cluster(), pair.status(), core.nowMs(), 'now')
        pair.bodies.push(...news.map(({ body }) => body))
        told.push(...news.map(({ by, subject }) => `${by}: ${subject}`))
      }
      return told
    },
  }
  pair.here(undefined)
  core.obey()
  expect(pair.pass(4_000)).toEqual([])
  return pair
}

/** The pair after a few seconds in which the checks have these results. */
function pairWith(here: Health, there: Health, more = {}) {
  const pair = Object.assign(newPair(), { there }, more)
  pair.hear()
  if (here === 'sick') pair.here(refused)
  pair.pass(4_000)
  expect(v.parse(StatusSchema, pair.status())).toEqual(pair.status()) // the check drops fields that the schema lacks
  return pair
}

/** alpha is sick, and has given web to beta. */
const afterMove = () => pairWith('sick', 'healthy')

const textOf = (pair: ReturnType<typeof newPair>) =>
  renderStatus(pair.status(), { width: 130, height: 99, color: false })

function pageOf(pair: ReturnType<typeof newPair>) {
  const status = pair.status()
  const { sign, title } = bandOf({ overview: overviewOf(status) })!
  const [group] = status.groups
  const columns = status.nodes.map(node =>
    [nodeCell(node), groupCell(group!, node), resourceCell(group!, 0, node), resourceCell(group!, 1, node)]
      .map(({ text }) => text)
      .join(' | '),
  )
  return [`${sign}: ${title}`, ...columns]
}

const metricsOf = (pair: ReturnType<typeof newPair>) =>
  metricsText(pair.status())
    .split('\n')
    .filter(line => /^tandem_(group_healthy|check_passes|group_takeover_possible)/.test(line))
    .map(line => line.replace('cluster="lab",group="web",', ''))

const pluginLine = (pair: ReturnType<typeof newPair>, group?: string) =>
  pluginOutput(pair.status(), group)[1].split('\n')[0]

describe('all checks pass', () => {
  test('the status promises the take-over', () => {
    const pair = newPair()
    expect(pair.status()).toMatchObject({
      state: 'ok',
      groups: [{ healthyOn: [alpha, beta], sickOn: [], couldStartOn: [beta], takeover: { promised: true } }],
    })
    expect(textOf(pair)).toContain('health checks pass on alpha and beta')
    expect(pluginLine(pair)).toMatch(/^TANDEM OK .* nodes_sick=0;0;;0;2$/)
    expect(pageOf(pair)).toMatchInlineSnapshot(`
      [
        "ok: All well",
        "up, this node | runs here | running | passes",
        "up | next, after 10 s | ready | passes",
      ]
    `)
  })

  test('but not before the other node has a result', () => {
    const pair = pairWith('healthy', 'unchecked')
    const why = 'beta has no result of its health checks yet'
    expect(pair.status()).toMatchObject({
      state: 'degraded',
      groups: [{ healthyOn: [alpha], sickOn: [], couldStartOn: [], takeover: { promised: false, why } }],
    })
    expect(metricsOf(pair).join()).not.toContain('beta')
  })
})

describe('the waiting node is sick', () => {
  test('as the active node sees it', () => {
    const pair = pairWith('healthy', 'sick')
    expect(pair.status()).toMatchObject({
      state: 'degraded',
      nodes: [{ name: alpha }, { state: 'up', sickFor: [web] }],
      groups: [{ state: 'alone', sickOn: [beta], couldStartOn: [], failedOn: [], takeover: { promised: false } }],
    })
    expect(textOf(pair)).toMatchInlineSnapshot(`
      "cluster lab   DEGRADED: beta is sick
        error    beta is sick: healthy::proxy fails there
                 fix: repair the service on beta; Tandem notices that by itself; to see what the check has found, type on beta:
                      tandem status

      web runs on alpha
      if alpha dies now: web would start on beta, but might NOT work (beta is sick)
      if only heartbeats fail: web might run on both nodes (beta does not check whether alpha is alive; in ha.cf, write "ping ADDRESS"
        with the address of a router)
      fencing: none (ha.cf names no power switch)
      last fail-over: none in the history of alpha

      node   state
      beta   sick   a health check of web fails
      alpha  up     you are here

      group  state  on     for
      web    alone  alpha  -    no healthy node could take it: beta is sick
                                IPaddr::10.0.0.9, healthy::proxy (check passes)
                                health checks pass on alpha
      "
    `)
    expect(pluginLine(pair)).toMatchInlineSnapshot(
      `"TANDEM WARNING - beta is sick: healthy::proxy fails there | nodes_heard=2;2:;;0;2 groups_up=1;1:;;0;1 groups_with_takeover=0;1:;;0;1 heartbeat_age=0s;3;10;0 nodes_sick=1;0;;0;2"`,
    )
    expect(pluginLine(pair, 'web')).toMatchInlineSnapshot(
      `"TANDEM WARNING - web is alone; beta is sick: healthy::proxy fails there | nodes_heard=2;2:;;0;2 groups_up=1;1:;;0;1 groups_with_takeover=0;1:;;0;1 heartbeat_age=0s;3;10;0 nodes_sick=1;0;;0;2"`,
    )
    expect(metricsOf(pair)).toMatchInlineSnapshot(`
      [
        "tandem_group_takeover_possible{node="alpha"} 0",
        "tandem_group_healthy{node="alpha"} 1",
        "tandem_group_healthy{node="beta"} 0",
        "tandem_check_passes{node="alpha",resource="healthy::proxy"} 1",
      ]
    `)
    expect(pageOf(pair)).toMatchInlineSnapshot(`
      [
        "soon: No sure take-over",
        "up, this node | runs here | running | passes",
        "sick | sick here |  | fails",
      ]
    `)
  })

  test('as it sees itself, with what its check has found', () => {
    const pair = afterMove()
    expect(pair.status().groups).toMatchObject([{ on: [beta], checks: [{ passes: false, why: refused }] }])
    expect(textOf(pair)).toMatchInlineSnapshot(`
      "cluster lab   DEGRADED: alpha is sick
        error    alpha is sick: healthy::proxy: http://127.0.0.1:8080/health: connection refused
                 fix: repair the service on alpha; Tandem notices that by itself

      web runs on beta (a health check failed on alpha, and passed on beta)
      if beta dies now: web would start on alpha, but might NOT work (alpha is sick)
      if only heartbeats fail: web might run on both nodes (alpha does not check whether beta is alive; in ha.cf, write "ping ADDRESS"
        with the address of a router)
      fencing: none (ha.cf names no power switch)
      last fail-over: none in the history of alpha

      node   state
      alpha  sick   a health check of web fails
                    you are here; address lease 7 s
      beta   up

      group  state  on    for
      web    alone  beta  -    no healthy node could take it: alpha is sick
                               a health check failed on alpha, and passed on beta; stays on beta (auto_failback off)
                               health checks pass on beta
      "
    `)
    expect(pageOf(pair)).toMatchInlineSnapshot(`
      [
        "soon: No sure take-over",
        "sick, this node | sick here |  | fails",
        "up | runs here | running | passes",
      ]
    `)
  })

  test('a reason why it would not start the group at all comes first', () => {
    const [group] = pairWith('healthy', 'sick', { claim: { unready: true } }).status().groups
    expect(group!.ifDies).toMatch(/would NOT start elsewhere \(beta could not start it/)
  })

  test('of several checks on another node, none is blamed', () => {
    const pair = Object.assign(newPair({ line: ['healthy::dns', 'healthy::proxy'] }), { there: 'sick' })
    pair.hear()
    expect(pair.status().problems[0]!.text).toBe(
      'beta is sick: at least one of healthy::dns and healthy::proxy fails there',
    )
    expect(pageOf(pair)[2]).toBe('sick | sick here | might fail | might fail')
  })

  test('its last report does not count when it is dead', () => {
    const pair = pairWith('healthy', 'sick')
    pair.core.silence(11_000)
    expect(pair.status()).toMatchObject({ problems: [], groups: [{ healthyOn: [alpha], sickOn: [] }] })
  })
})

describe('the active node is sick', () => {
  test('and so is the other one: the address stays, and the service counts as down', () => {
    const pair = pairWith('sick', 'sick')
    expect(pair.status()).toMatchObject({ state: 'down', groups: [{ on: [alpha], sickOn: [alpha, beta] }] })
    expect(textOf(pair)).toMatchInlineSnapshot(`
      "cluster lab   DOWN: web runs on alpha, but its health check fails
        error    alpha is sick: healthy::proxy: http://127.0.0.1:8080/health: connection refused
                 fix: repair the service on alpha; Tandem notices that by itself
        error    beta is sick: healthy::proxy fails there
                 fix: repair the service on beta; Tandem notices that by itself; to see what the check has found, type on beta:
                      tandem status

      web runs on alpha (sick)
      if alpha dies now: web would start on beta, but might NOT work (beta is sick)
      if only heartbeats fail: web might run on both nodes (beta does not check whether alpha is alive; in ha.cf, write "ping ADDRESS"
        with the address of a router)
      fencing: none (ha.cf names no power switch)
      last fail-over: none in the history of alpha

      node   state
      alpha  sick   a health check of web fails
                    you are here
      beta   sick   a health check of web fails

      group  state  on     for
      web    alone  alpha  -    all nodes are sick, so web stays on alpha until one is healthy
                                IPaddr::10.0.0.9, healthy::proxy FAILED
      "
    `)
    expect(pluginLine(pair)).toMatchInlineSnapshot(
      `"TANDEM CRITICAL - web does not work: all nodes are sick, so web stays on alpha until one is healthy; alpha is sick: healthy::proxy: http://127.0.0.1:8080/health: connection refused; beta is sick: healthy::proxy fails there | nodes_heard=2;2:;;0;2 groups_up=1;1:;;0;1 groups_with_takeover=0;1:;;0;1 heartbeat_age=0s;3;10;0 nodes_sick=2;0;;0;2"`,
    )
    expect(pluginLine(pair, 'web')).toBe(pluginLine(pair))
    expect(metricsText(pair.status())).toContain('tandem_group_active{cluster="lab",group="web",node="alpha"} 1')
    expect(pageOf(pair)).toMatchInlineSnapshot(`
      [
        "now: web runs on a sick node",
        "sick, this node | runs here, but is sick | running | fails",
        "sick | sick here |  | fails",
      ]
    `)
  })

  test('and the healthy one is in standby', () => {
    const [group] = pairWith('sick', 'healthy', { report: { standby: true } }).status().groups
    expect(group!.why).toBe('alpha is sick; web stays there, because beta is in standby')
  })

  test('what a check has printed cannot steer a terminal, or pass for performance data', () => {
    const pair = pairWith('sick', 'sick')
    pair.here('\u001b[2Jbad | load=9\nTANDEM OK')
    expect(textOf(pair)).toContain('[2Jbad | load=9 TANDEM OK')
    expect(textOf(pair)).not.toContain('\u001b')
    expect(pluginOutput(pair.status())[1].split('|')).toHaveLength(2)
  })
})

describe('alerts', () => {
  test('a sick waiting node sends one message, and one when it is healthy again', () => {
    const pair = Object.assign(newPair(), { there: 'sick' })
    expect(pair.pass(28_000)).toEqual([])
    expect(pair.pass(10 * 60_000)).toEqual(['beta: beta is sick'])
    pair.there = 'healthy'
    expect(pair.pass(overAfterMs + 4_000)).toEqual(['beta: beta is healthy again'])
  })

  test('the message about the move says what the check has found', () => {
    const pair = newPair()
    pair.here(refused)
    expect(pair.pass(10 * 60_000)).toEqual([
      'alpha: web runs on beta (a health check failed on alpha, and passed on beta)',
    ])
    expect(pair.bodies[0]).toMatchInlineSnapshot(`
      "What happened (now):
        web runs on beta (a health check failed on alpha, and passed on beta)
        alpha is sick: healthy::proxy: http://127.0.0.1:8080/health: connection refused

      Now:
        web runs on beta

      If another node fails:
        if beta dies now: web would start on alpha, but might NOT work (alpha is sick)

      What to do:
        repair the service on alpha; Tandem notices that by itself
        to see more, type on alpha: tandem status
      "
    `)
    pair.here(undefined)
    expect(pair.pass(overAfterMs + 4_000)).toEqual(['alpha: alpha is healthy again'])
  })

  test('all nodes are sick: one message, and one when that is over', () => {
    const pair = pairWith('sick', 'sick')
    expect(pair.pass(10 * 60_000)).toEqual(['alpha: web runs on a sick node'])
    pair.here(undefined)
    pair.there = 'healthy'
    expect(pair.pass(overAfterMs + 4_000)).toEqual(['alpha: web works again on alpha'])
    expect(pair.bodies[1]).toMatch(/alpha is healthy again\n {2}beta is healthy again/)
  })

  test('checks that fail and pass in turns for 20 minutes cause one message', () => {
    const pair = newPair()
    const told: string[] = []
    for (let round = 0; round < 10; round++) {
      pair.there = 'sick'
      pair.hear()
      pair.here(refused)
      told.push(...pair.pass(60_000))
      pair.here(undefined)
      pair.there = 'healthy'
      told.push(...pair.pass(60_000))
    }
    expect(told).toEqual(['alpha: web runs on a sick node'])
  })

  test('a waiting node that is never sick for long causes one message too, and a single restart of its service none', () => {
    const pair = newPair()
    const rounds = (count: number) =>
      Array.from({ length: count }).flatMap(() =>
        (['sick', 'healthy'] as const).flatMap(there => Object.assign(pair, { there }).pass(6_000)),
      )
    expect([...rounds(1), ...pair.pass(60_000), ...rounds(1), ...pair.pass(60_000)]).toEqual([])
    expect(rounds(40)).toEqual(['beta: beta is sick'])
  })

  test('planned work causes none: the node is in standby, or the group is in maintenance', () => {
    expect(pairWith('healthy', 'sick', { report: { standby: true } }).pass(10 * 60_000)).toEqual([])
    const pair = newPair()
    pair.core.order({ verb: 'maintenance-on', group: web, forMs: 15 * 60_000 })
    pair.here(refused)
    expect(pair.pass(10 * 60_000)).toEqual([])
    expect(pair.status().problems.find(({ code }) => code === 'SICK')).toMatchObject({ level: 'warning' })
    expect(pageOf(pair)[0]).toBe('pause: Maintenance')
  })

  test('the end of a reported sickness is told also if the node was put in standby for the repair', () => {
    const pair = pairWith('healthy', 'sick')
    expect(pair.pass(60_000)).toEqual(['beta: beta is sick'])
    pair.report = { standby: true }
    expect(pair.pass(2 * overAfterMs)).toEqual([])
    pair.there = 'healthy'
    expect(pair.pass(overAfterMs + 4_000)).toEqual(['beta: beta is healthy again'])
  })
})

test('the status says whether data=none counts', () => {
  const pair = newPair({ line: ['IPaddr::10.0.0.9', 'nginx'], noData: true })
  expect(textOf(pair)).toContain('data=none does not count until all nodes have it')
  pair.claim = { noData: true }
  pair.hear()
  expect(pair.status().groups).toMatchObject([{ dataNone: 'counts' }])
  expect(textOf(pair)).toContain('data=none: a node that boots alone starts it')
})
