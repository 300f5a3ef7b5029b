import * as v from 'valibot'
import { describe, expect, test } from 'vitest'
import { type Bound, defaultTimeouts } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { failedWith } from '../../../src/agents/base/results.ts'
import { performJob } from '../../../src/agents/perform.ts'
import { pluginOutput } from '../../../src/cli/status/plugin.ts'
import { renderStatus } from '../../../src/cli/status/renderStatus.ts'
import { advise, toType } from '../../../src/common/advice.ts'
import { contentsOf } from '../../../src/common/digest.ts'
import type { LinkName, Outcome } from '../../../src/common/types.ts'
import { keepAdvice, stepsAfter } from '../../../src/daemon/resources/failureAdvice.ts'
import { newGroupHistory } from '../../../src/daemon/status/groupHistory.ts'
import { type StatusFacts, statusOf } from '../../../src/daemon/status/status.ts'
import { type GroupStatus, type LinkStatus, type Status, StatusSchema } from '../../../src/protocol/status.ts'
import { metricsText } from '../../../src/views/metrics.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { untoldCommands } from '../../commandsInAdvice.ts'
import { alpha, beta, type Core, db, groups, newCore, web, wellCore } from '../cores.ts'

const up: LinkStatus = { name: 'bcast eth0', state: 'up', received: 9, lost: 0, lastS: 0.1, longestGapS: 1 }

function statusFrom(core: Core, changes: Partial<StatusFacts> = {}): Status {
  const history = newGroupHistory()
  history.look(core.cluster(), core.nowMs())
  const status = statusOf(core.cluster(), {
    version: '1',
    clusterName: 'lab',
    time: new Date(0),
    nowMs: core.nowMs(),
    beat: { pid: 7, state: 'up', realtime: true, lateMaxMs: 0, pauses: 0, refused: {} },
    links: () => [up],
    hearing: { awakeMs: null, words: [] },
    closedLinks: [],
    ears: { listening: ['bcast eth0 (10.0.0.255:694)'], refused: {}, device: 'eth0', port: 694 },
    troubles: [],
    outside: [],
    leaseS: () => undefined,
    lowestLeaseS: undefined,
    sinceMs: history.sinceMs,
    formerOwner: history.formerOwner,
    standing: [],
    diskWhy: undefined,
    ...changes,
  })
  // The check drops fields that the schema lacks.
  expect(v.parse(StatusSchema, status)).toEqual(status)
  expect(untoldCommands(status)).toEqual([])
  return status
}
const group = (status: Status, name: string): GroupStatus => status.groups.find(one => one.name === name)!

test('everything is in order', () => {
  const status = statusFrom(wellCore())
  expect(status).toMatchObject({ state: 'ok', headline: 'all well', node: 'alpha', problems: [] })
  expect(group(status, web)).toMatchObject({
    state: 'running',
    on: [alpha],
    because: 'alpha is its home in haresources',
    ifDies: 'if alpha dies now: web starts on beta about 10 s later',
    resources: [
      { name: 'disk', state: 'running' },
      { name: 'web', state: 'running' },
    ],
  })
  expect(group(status, web)).not.toHaveProperty('why')
  expect(group(status, db)).toMatchObject({ state: 'running', on: [beta], resources: [] })
})

test('a deadtime below five times the longest delay is a problem', () => {
  const beat = { pid: 7, state: 'up', realtime: false, lateMaxMs: 1_801, pauses: 0, refused: {} } as const
  const [problem] = statusFrom(wellCore(), { beat }).problems
  expect(problem).toMatchObject({ level: 'warning', code: 'LATE' })
  expect(problem!.text).toContain('with a deadtime of 10 s the other nodes might consider this node dead')
  expect(problem!.fix).toBe(
    'write deadtime 11 or more in ha.cf, or allow the heartbeat process to use real-time priority',
  )
  expect(statusFrom(wellCore(), { beat: { ...beat, lateMaxMs: 1_800 } }).problems).toEqual([])
})

describe('DRBD under a group', () => {
  const lacking = (name: string) => (name === web ? 'r0 is Inconsistent there' : undefined)

  test('a node without the data cannot take over the group', () => {
    const status = statusFrom(wellCore(), { lacking })
    expect(status.headline).toBe('DEGRADED: web runs, but no other node could take it')
    expect(group(status, web)).toMatchObject({
      state: 'alone',
      why: 'no other node could take it: r0 is Inconsistent there',
      ifDies: 'if alpha dies now: web would NOT start elsewhere (r0 is Inconsistent there)',
    })
    expect(group(status, db).state).toBe('running')
  })

  test('the exact reason stays when that node reports that it could not start the group', () => {
    const core = wellCore()
    core.hear({ web: { unready: true } })
    const whyWith = (more: object) => group(statusFrom(core, more), web).why
    expect(whyWith({ lacking })).toBe('no other node could take it: r0 is Inconsistent there')
    expect(whyWith({})).toContain('beta could not start it; to see what is missing')
  })

  test.each([web, db])('what the other node says about the copies of %s counts too, until it takes that back', name => {
    const core = wellCore()
    core.hear({ [name]: { noSuccessor: true } })
    expect(statusFrom(core).headline).toBe(`DEGRADED: ${name} runs, but no other node could take it`)
    expect(group(statusFrom(core), name).takeover).toEqual({
      promised: false,
      outlook: 'barred',
      detail: expect.stringMatching(/^\(beta reports/),
      why: expect.stringMatching(/^beta reports.*type there/),
    })
    core.hear({})
    expect(statusFrom(core).headline).toBe('all well')
  })

  test('a group with a frozen disk is down, on whichever node', () => {
    const [here, there] = [wellCore(), wellCore()]
    here.post({ type: 'frozen', group: web, is: true })
    there.hear({ db: { frozen: true } })
    expect(here.cluster().lastReport?.claims.get(web)?.frozen).toBe(true)
    expect(statusFrom(here)).toMatchObject({ state: 'down', headline: 'DOWN: web is frozen on alpha' })
    expect(statusFrom(there)).toMatchObject({ state: 'down', headline: 'DOWN: db is frozen on beta' })
    expect(group(statusFrom(there), db).why).toMatch(/^its disk is frozen on beta.*type there/)
  })

  test('the data do not matter if that node could not take over anyway', () => {
    const core = wellCore()
    core.silence(11_000)
    expect(group(statusFrom(core, { lacking }), web).why).toBe('no other node could take it: beta is dead')
  })

  test('is a note beside its resource, problems with a fix, and complete in JSON', () => {
    const drbd = [{ resource: 'r0', role: 'Primary', disk: 'UpToDate', splitBrain: true, peers: [], group: web }]
    const problem = { level: 'error', code: 'SPLIT-BRAIN', text: 'r0 has a split brain', fix: 'type this' } as const
    const status = statusFrom(wellCore(), {
      copies: { drbd },
      agentProblems: [problem],
      noteOf: name => (name === 'disk' ? 'Primary, UpToDate' : undefined),
    })
    expect(status).toMatchObject({ state: 'degraded', problems: [problem], drbd })
    expect(group(status, web).resources).toEqual([
      { name: 'disk', state: 'running', note: 'Primary, UpToDate' },
      { name: 'web', state: 'running' },
    ])
    expect(statusFrom(wellCore())).not.toHaveProperty('drbd')
  })

  test('a dead node is marked with how certain its death is', () => {
    const core = wellCore()
    core.silence(11_000)
    const beta_ = statusFrom(core).nodes.find(({ name }) => name === beta)
    expect(beta_).toMatchObject({ state: 'dead', death: 'believed' })
    expect(statusFrom(wellCore()).nodes.find(({ name }) => name === beta)).not.toHaveProperty('death')
  })
})

describe('what a group waits for', () => {
  test('a peer that has not been heard yet', () => {
    const core = newCore()
    core.obey()
    const status = statusFrom(core)
    expect(status.headline).toBe('DOWN: web is stopped')
    expect(group(status, web).why).toBe(
      'waits for the first heartbeat of beta; if none arrives, this node starts the group after initdead (20 s)',
    )
    expect(group(status, db).why).toBe(
      'it should run on beta, which has not been heard yet; other nodes are allowed to take it over after initdead (20 s)',
    )
  })

  test('a group of a silent peer that may be alive counts as down', () => {
    const core = newCore([], { splitPolicy: 'wait' })
    core.obey()
    core.hear()
    core.obey()
    core.silence(12_000)
    expect(statusFrom(core)).toMatchObject({ state: 'down', headline: 'DOWN: db runs on no node that this node hears' })
  })

  test('a group that a restarted manager found running only in part, beside a silent peer', () => {
    const core = newCore([], { splitPolicy: 'wait' })
    core.finish(web, { ok: true, statuses: ['running', 'stopped'] })
    core.silence(25_000)
    const status = statusFrom(core)
    expect(status).toMatchObject({ state: 'down', headline: 'DOWN: web runs only in part on alpha' })
    expect(group(status, web)).toMatchObject({
      state: 'starting',
      why: 'beta is silent, and "split_policy wait" forbids an automatic take-over; once you have checked that beta is off, or has stopped all its groups, type: tandem takeover all --accept-two-holders --reason WHY',
    })
  })

  test('a silent peer from which heartbeats with a wrong signature arrive: no order is offered that could start it twice', () => {
    const core = newCore([], { splitPolicy: 'wait' })
    core.obey()
    core.silence(25_000)
    const why = () => group(statusFrom(core), db).why
    expect(why()).toContain('--accept-lost-nodes')
    core.post({ type: 'wrong-key', is: true })
    expect(why()).toBe(
      'beta is silent, and "split_policy wait" forbids an automatic take-over; heartbeats with a wrong signature arrive, so beta may be alive; make authkeys equal on the nodes that run groups, then type on each: tandem reload',
    )
    core.post({ type: 'wrong-key', is: false })
    expect(why()).toContain('--accept-lost-nodes')
  })

  test('the owner has to start it, and knows what it waits for', () => {
    const core = wellCore()
    core.hear({ db: { state: 'stopped' } })
    expect(group(statusFrom(core), db).why).toBe(
      'it should run on beta; to see why beta has not started it yet, type there: tandem status',
    )
  })

  test('the peer is still stopping it', () => {
    const core = newCore()
    core.obey()
    core.hear({ web: { state: 'stopping' } })
    expect(group(statusFrom(core), web)).toMatchObject({ state: 'stopping', on: [beta], owner: alpha })
  })

  test('a group that runs on both nodes is not well', () => {
    const core = wellCore()
    core.hear({ web: { state: 'running' } })
    const status = statusFrom(core)
    expect(status).toMatchObject({ state: 'degraded', headline: 'CRITICAL: web might run on both alpha and beta' })
    expect(group(status, web)).toMatchObject({ state: 'running', on: [alpha, beta] })
  })

  test('a restart of tandemd on the waiting node is no outage, and is not well before its first check', () => {
    const core = wellCore()
    core.hear({ web: { state: 'unknown' } })
    const status = statusFrom(core)
    expect(status).toMatchObject({ severity: 'warning', headline: 'DEGRADED: web is being checked on beta' })
    expect(group(status, web)).toMatchObject({ state: 'running', on: [alpha], uncheckedOn: [beta] })
  })

  test('before the first check of its resources it may be running, so it does not count as down', () => {
    const core = wellCore()
    core.hear({ db: { state: 'unknown' } }) // tandemd was restarted on beta
    const status = statusFrom(core)
    expect(status).toMatchObject({ state: 'degraded', headline: 'DEGRADED: db is being checked on beta' })
    expect(group(status, db)).toMatchObject({ state: 'unknown', on: [beta] })
  })
})

describe('clients have no service unless a node runs the whole group', () => {
  const activeDb = (status: Status): string[] =>
    metricsText(status)
      .split('\n')
      .filter(line => /^tandem_group_active.*"db"/.test(line))
      .map(line => line.replace(/.*node="(\w+)"} /, '$1 '))

  test('during a start after a failure', () => {
    const core = wellCore()
    core.silence(11_000)
    const status = statusFrom(core)
    expect(status).toMatchObject({ state: 'down', headline: 'DOWN: db is starting on alpha' })
    expect(pluginOutput(status)[1]).toMatch(/^TANDEM CRITICAL - db is down: its resources are being started \|/)
    expect(activeDb(status)).toEqual(['alpha 0', 'beta 0'])
    core.obey()
    expect(activeDb(statusFrom(core))).toEqual(['alpha 1', 'beta 0'])
  })

  test('during a stop', () => {
    const core = wellCore()
    core.hear({ db: { state: 'stopping' } })
    const status = statusFrom(core)
    expect(status).toMatchObject({ state: 'down', headline: 'DOWN: db is stopping on beta' })
    expect(activeDb(status)).toEqual(['alpha 0', 'beta 0'])
  })

  test('a group that runs nowhere is mentioned before one that is being restarted', () => {
    const core = wellCore()
    core.hear({ web: { state: 'stopped' }, db: { state: 'stopped' } })
    core.post({ type: 'resource-failed', group: web, at: 1, why: 'exit code 7' })
    const status = statusFrom(core)
    expect(group(status, web).state).toBe('stopping')
    expect(status.headline).toBe('DOWN: db is stopped')
  })
})

test('other nodes count as able to start a group, unless their last report or an order prevents that', () => {
  const core = wellCore()
  const places = () => group(statusFrom(core), web).couldStartOn
  expect(places()).toEqual([beta])
  for (const against of [{ unready: true }, { outdated: true }, { failed: true }]) {
    core.hear({ web: against })
    expect(places()).toEqual([])
  }
  core.hear({})
  expect(places()).toEqual([beta])
  core.order({ verb: 'disarm', forMs: 1_800_000, reason: 'switch' })
  expect(places()).toEqual([])
})

describe('failures', () => {
  const failing = { ok: false, why: 'disk: exit code 1' } as const

  test('a failed stop here: the operator learns what to type, and that no node would take over', () => {
    const core = wellCore()
    core.order({ verb: 'standby' })
    core.finish(web, failing)
    core.finish(web, failing)
    const status = statusFrom(core)
    expect(status).toMatchObject({ state: 'down', headline: 'DOWN: web is blocked' })
    expect(group(status, web)).toMatchObject({
      why: 'a stop failed: disk: exit code 1',
      fix: 'make sure that web is stopped on alpha, then type there: tandem clear web',
      ifDies: 'if alpha dies now: web would NOT start elsewhere (a stop failed on alpha)',
    })
  })

  test('a failed stop on the peer', () => {
    const core = wellCore()
    core.hear({ db: { state: 'blocked' } })
    const { why, fix, state } = group(statusFrom(core), db)
    expect([state, why]).toEqual(['blocked', 'a stop failed on beta, so no other node may start db'])
    expect(fix).toContain('is stopped on beta, then type there: tandem clear db')
  })

  test('a failed start on both nodes: the operator learns where to clear it', () => {
    const core = newCore()
    core.obey()
    core.hear({ web: { failed: true } })
    core.finish(web, failing)
    core.finish(web)
    const status = statusFrom(core)
    expect(status.headline).toBe('DOWN: web has failed')
    expect(group(status, web)).toMatchObject({
      state: 'failed',
      failedOn: [alpha, beta],
      why: 'alpha failed to run it: disk: exit code 1',
      fix: 'repair the cause, then type on alpha and on beta: tandem clear web',
      ifDies: 'web runs nowhere',
    })
    expect(group(status, web).commands?.map(({ on }) => on)).toEqual([alpha, beta])
  })

  test('the steps that an agent advises after a failed start come before those of Tandem', async () => {
    const repair = toType('to repair it', 'fsck -f /dev/sdb')
    const start = async () => failedWith('errors remain', advise(repair))
    const disk = { resource: 'disk', timeouts: defaultTimeouts, start } as unknown as Bound
    const host = { clock: fakeClock(), alone: (_: string, work: () => unknown) => work() } as unknown as Host
    const job = { id: 1, group: web, op: 'start', first: 0, last: 0, holdUntilMs: undefined } as const
    const outcome = await performJob(job, [disk], host)
    keepAdvice(job, outcome)
    const toldOf = (failure: Outcome): GroupStatus => {
      const core = newCore()
      core.obey()
      core.hear()
      core.finish(web, failure)
      core.finish(web)
      return group(statusFrom(core, { stepsAfter }), web)
    }
    const clear = 'tandem clear web'
    expect(toldOf(outcome)).toMatchObject({
      why: 'alpha failed to run it: disk: errors remain; to repair it, type: fsck -f /dev/sdb',
      commands: [repair, { command: clear, on: alpha }],
    })
    keepAdvice(job, failing)
    expect(toldOf(failing).commands).toMatchObject([{ command: clear }])
  })
})

describe('nodes', () => {
  test('a dead node', () => {
    const core = wellCore()
    core.silence(12_000)
    core.obey()
    const status = statusFrom(core)
    expect(status).toMatchObject({ state: 'degraded', headline: 'DEGRADED: beta is dead' })
    expect(status.nodes[1]).toMatchObject({
      name: beta,
      state: 'dead',
      why: expect.stringMatching(/^no heartbeat for 1\d(\.\d)? s, longer than deadtime \(10 s\)$/),
    })
    expect(group(status, db)).toMatchObject({
      state: 'alone',
      on: [alpha],
      because: 'beta died',
      why: 'no other node could take it: beta is dead',
    })
    expect(group(status, db).ifDies).toBe('if alpha dies now: db would NOT start elsewhere (beta is dead)')
  })

  test('a node that was shut down is no longer leaving, and has no links', () => {
    const core = wellCore()
    core.hear({ db: { state: 'stopped' } }, { leaving: true, left: true })
    core.obey()
    const status = statusFrom(core)
    expect(status.headline).toBe('DEGRADED: beta is shut down')
    expect(status.nodes[1]).toMatchObject({
      state: 'dead',
      leaving: false,
      links: [],
      why: 'was shut down, and had stopped its groups before',
    })
  })

  test('a node in standby, and state folders that cannot be written, on the peer and here', () => {
    const core = wellCore()
    core.hear({}, { standby: true })
    expect(statusFrom(core).headline).toBe('DEGRADED: beta is in standby')
    core.hear({}, { unwritable: true })
    expect(statusFrom(core).nodes[1]).toMatchObject({
      state: 'sick',
      why: 'cannot write its state folder, and takes over no groups from a node that may be alive',
    })
    core.post({ type: 'not-saved', why: 'ENOSPC' })
    const here = statusFrom(core, { diskWhy: 'ENOSPC' }).nodes[0]!
    expect(here).toMatchObject({ name: alpha, state: 'sick', why: expect.stringContaining('(ENOSPC)') })
  })

  test('an older copy of the files is the first problem, and in the headline', () => {
    const core = newCore([], { oldFiles: true })
    core.finish(web, { ok: true, statuses: ['running', 'running'] })
    core.obey()
    core.hear()
    const notInForce = { level: 'error', code: 'FILES', text: 'ha.cf:3:1: unknown word', fix: 'correct it' } as const
    const status = statusFrom(core, { notInForce })
    expect(status).toMatchObject({
      state: 'degraded',
      headline: expect.stringContaining('alpha uses an older copy'),
    })
    expect(status.problems[0]).toBe(notInForce)
    expect(status.nodes[0]).toMatchObject({ state: 'sick', why: expect.stringContaining('older copy') })
  })
})

test('a group names the node that would refuse its move', () => {
  const core = wellCore()
  expect(group(statusFrom(core), web).refusedMoves).toBeUndefined()
  core.post({ type: 'lacksParts', group: db, is: true })
  expect(group(statusFrom(core), db).refusedMoves).toEqual([
    { to: alpha, why: 'lacks packages or settings of the group' },
  ])
})

describe('links', () => {
  test('a dead link makes the cluster degraded', () => {
    const dead = { ...up, name: 'ucast eth1 10.1.0.2', state: 'dead' as const }
    const status = statusFrom(wellCore(), { links: () => [up, dead] })
    expect(status).toMatchObject({
      state: 'degraded',
      headline: 'DEGRADED: no heartbeats from beta over ucast eth1 10.1.0.2',
    })
  })

  test('a link is not blamed before a new heartbeat process has listened to it for a deadtime', () => {
    const core = newCore([])
    for (let i = 0; i < 14; i++) core.hear()
    const codesAfter = (forMs: number) =>
      statusFrom(core, {
        links: () => [{ ...up, state: 'unseen' }],
        ears: { listening: [], refused: {}, device: 'eth0', port: 694, forMs },
      }).problems.map(({ code }) => code)
    expect(codesAfter(100)).not.toContain('LINK')
    expect(codesAfter(60_000)).toContain('LINK')
  })

  test('the witness need not have all links, but one that it has lost counts', () => {
    const core = newCore([], { witness: beta })
    for (let i = 0; i < 14; i++) core.hear()
    const hasProblem = (state: LinkStatus['state']) =>
      statusFrom(core, { links: () => [up, { ...up, name: 'bcast eth1', state }] }).problems.some(
        ({ code }) => code === 'LINK',
      )
    expect([hasProblem('unseen'), hasProblem('dead')]).toEqual([false, true])
  })

  test('a link that was never heard counts only after a deadtime; a closed link is shown once, with its reason', () => {
    const unseen = { ...up, name: 'bcast eth1', state: 'unseen' as const }
    const core = wellCore()
    expect(statusFrom(core, { links: () => [up, unseen] }).state).toBe('ok')
    for (let i = 0; i < 12; i++) core.hear()
    expect(statusFrom(core, { links: () => [up, unseen] }).state).toBe('degraded')
    const closedLinks = [{ name: 'bcast eth1' as LinkName, why: 'eth1 has no carrier' }]
    const { problems } = statusFrom(core, { links: () => [up, unseen], closedLinks })
    expect(problems.map(({ text }) => text)).toEqual(['no heartbeats over bcast eth1: eth1 has no carrier'])
  })
})

test('heartbeats in one direction only are a problem, also in numbers; without an answer of the heartbeat process they are left out', () => {
  const core = wellCore()
  for (let i = 0; i < 12; i++) core.hear()
  const hears = [{ node: alpha, ageMs: 30_000 }]
  const words = [{ node: beta, proven: true, ageMs: 400, forMs: 30_000, hears }]
  const status = statusFrom(core, { hearing: { awakeMs: null, words } })
  expect(status).toMatchObject({ state: 'degraded', headline: expect.stringContaining('in one direction only') })
  expect(status.problems).toMatchObject([
    {
      level: 'error',
      code: 'ONE-WAY',
      text: expect.stringContaining('beta does not hear alpha'),
      fix: expect.anything(),
    },
  ])
  expect(status.hearing!.rows).toEqual([
    { listener: alpha, known: true, hears: [{ node: beta, state: 'hears', lastS: 0.4 }] },
    { listener: beta, known: true, hears: [{ node: alpha, state: 'deaf', lastS: 30 }] },
  ])
  // Just woken: what was heard last is old, and says nothing yet.
  const paused = { awakeMs: 100, words: [{ ...words[0]!, ageMs: 30_000 }] }
  expect(statusFrom(core, { hearing: paused }).problems).toEqual([])
  expect(statusFrom(core, { hearing: undefined })).not.toHaveProperty('hearing')
})

test('a group that this node would not take from a silent peer has no successor', () => {
  const core = wellCore()
  const why = 'this node cannot check whether beta is dead, because the address of beta is not known'
  const status = statusFrom(core, { outlook: (_, __, to) => (to === 'alpha' ? { why } : {}) })
  const [ours, theirs] = [web, db].map(name => status.groups.find(group => group.name === name)!)
  expect(ours!.state).toBe('running')
  expect(theirs).toMatchObject({ state: 'alone', ifDies: `if beta dies now: db would NOT start elsewhere (${why})` })
  expect(status.headline).toBe('DEGRADED: db runs, but no other node could take it')
})

test('different files are a problem with what to do, and with the groups that differ', () => {
  const core = wellCore()
  core.hear({ web: { contents: 1 }, db: { contents: contentsOf(groups[1]!) } }, { groupsDigest: 9 })
  const status = statusFrom(core)
  expect(status.state).toBe('degraded')
  expect(status.problems[0]).toMatchObject({
    code: 'DIFFERS',
    text: 'beta and this node use different versions of haresources (web): make the files equal if necessary, then type on both nodes: tandem reload',
  })
})

test('the fencing turn is 30 s until the other node has confirmed the stated one', () => {
  expect(statusFrom(wellCore())).not.toHaveProperty('fenceTurn')
  const core = newCore([], { fencing: true, fenceTurnMs: 8_000 })
  core.hear({}, { fences: true })
  expect(statusFrom(core).fenceTurn).toEqual({ seconds: 30, statedS: 8, why: expect.stringContaining('beta') })
  for (let i = 0; i < 5; i++) core.hear({}, { fences: true, fenceTurnMs: 8_000, sharesTurn: true })
  expect(statusFrom(core).fenceTurn).toEqual({ seconds: 8, statedS: 8 })
})

test('the status names the kind of lease, and calls an exact one late only below a third of it', () => {
  const short = { keepaliveMs: 100, warntimeMs: 500, deadtimeMs: 1_000, initdeadMs: 60_000 }
  expect(statusFrom(wellCore()).lease).toEqual({ seconds: 7, kind: 'lifetime' })
  expect(statusFrom(newCore([], { timing: short })).lease).toEqual({ seconds: 0, kind: 'none' })
  const core = newCore([], { timing: { ...short, exactLease: true } })
  expect(statusFrom(core).lease).toEqual({ seconds: 1, kind: 'exact', exactMs: 850 })
  const textWith = (lowestLeaseS: number) =>
    renderStatus(statusFrom(core, { lowestLeaseS }), { width: 200, height: 99, color: false })
  expect(textWith(0.4)).toContain('exact address lease of 850 ms')
  expect(textWith(0.4)).not.toContain('renewed late')
  expect(textWith(0.2)).toContain('renewed late: without renewal, they stop answering in 0.2 s')
})

describe('history', () => {
  test('since when and from which node a group was moved, if this process has seen it', () => {
    const core = newCore()
    const history = newGroupHistory()
    const look = (): void => history.look(core.cluster(), core.nowMs())
    look()
    core.obey()
    core.hear()
    look()
    core.hear()
    look()
    expect(history.sinceMs(db)).toBeUndefined() // it ran there before we came
    core.obey()
    look()
    core.silence(12_000)
    look()
    const diedAtMs = core.nowMs()
    core.silence(1_000)
    core.obey()
    look()
    expect(history.sinceMs(db)).toBe(core.nowMs())
    expect(core.nowMs()).toBeGreaterThan(diedAtMs)
    expect(history.formerOwner(db)).toBe(beta)
    core.silence(3_000)
    look()
    expect(core.nowMs() - history.sinceMs(db)!).toBe(3_000)
  })

  test('a reload on the other node is no change, whether the group runs here or there', () => {
    const core = wellCore()
    const history = newGroupHistory()
    for (const claims of [{}, { web: { state: 'unknown' }, db: { state: 'unknown' } }, {}]) {
      core.hear(claims)
      history.look(core.cluster(), core.nowMs())
      expect([web, db].map(history.sinceMs)).toEqual([undefined, undefined])
    }
    for (const state of ['unknown', 'starting']) {
      core.hear({ db: { state } })
      history.look(core.cluster(), core.nowMs())
    }
    expect(history.sinceMs(db)).toBe(core.nowMs())
  })

  test('the first check of a node that starts at the same time is no change', () => {
    const core = newCore()
    const history = newGroupHistory()
    core.obey()
    for (const state of ['unknown', 'running']) {
      core.hear({ db: { state } })
      history.look(core.cluster(), core.nowMs())
    }
    expect(history.sinceMs(db)).toBeUndefined()
  })

  test('a reload does not count as a change', () => {
    const core = wellCore()
    const history = newGroupHistory()
    const look = (one: Core): void => history.look(one.cluster(), one.nowMs())
    look(core)
    core.silence(12_000)
    core.obey()
    look(core)
    const sinceMs = history.sinceMs(db)
    expect(sinceMs).toBeDefined()
    const reloaded = newCore()
    look(reloaded)
    reloaded.finish(web, { ok: true, statuses: ['running', 'running'] })
    reloaded.finish(db, { ok: true, statuses: ['running'] })
    look(reloaded)
    reloaded.silence(21_000)
    look(reloaded)
    expect(history.sinceMs(db)).toBe(sinceMs)
  })
})

describe('an address that does not answer', () => {
  test('is not well for a check of its group alone', () => {
    const core = wellCore()
    core.hear({ web: { answered: true, unanswered: true } })
    const status = statusFrom(core)
    expect(status.headline).toBe('CRITICAL: web runs on alpha, but an address does not answer beta')
    expect(group(status, 'web').ifDies).toMatch(/later \(but beta may be off the network of its address\)$/)
    const firstLine = (name: string): string => pluginOutput(status, name)[1].split(' |')[0]!
    expect(firstLine('web')).toBe('TANDEM CRITICAL - web runs on alpha, but an address does not answer')
    expect(firstLine('db')).toBe('TANDEM OK - db runs on beta')
  })

  test.each([
    ['unableToServe', 'beta could not keep its address answering'],
    ['noCarrier', 'beta has no carrier for its address'],
  ])('is expected on a node that reports %s, so no take-over is promised', (flag, why) => {
    const core = wellCore()
    core.hear({ web: { [flag]: true } })
    expect(group(statusFrom(core), 'web')).toMatchObject({
      takeover: { promised: false, why },
      ifDies: `if alpha dies now: web would start on beta, but might NOT work (${why})`,
    })
  })
})
