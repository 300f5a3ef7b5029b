/** Groups with a `healthy::` check. This node is alpha, the home of web. The stories sick-*.txt show whole clusters. */
import { describe, expect, test } from 'vitest'
import type { Claim, Group, ProbeStatus } from '../../src/common/types.ts'
import { whyStaysSick } from '../../src/core/moves.ts'
import { begin, finish, unknown } from '../../src/resources/run.ts'
import { alpha, beta, type Core, groups, newCore, web } from '../daemon/cores.ts'
import { retell } from '../simulator/story.ts'

const check = { name: 'healthy::proxy', agent: 'healthy', args: ['proxy'], address: false }
const [disk, service] = groups[0]!.resources
const line: Group = { ...groups[0]!, resources: [service!, check] }
const state = (core: Core) => core.cluster().groups.get(web)!

function met(there: Partial<Claim>, why: string | undefined): Core {
  const core = newCore([], { groups: [line, groups[1]!] })
  core.obey()
  core.post({ type: 'health', group: web, why })
  core.hear({ web: there })
  core.hear({ web: there })
  core.obey()
  return core
}

describe('a sick node', () => {
  test('gives its group away, and records what each node said', () => {
    const core = met({ healthy: true }, undefined)
    core.post({ type: 'health', group: web, why: 'healthy::proxy: status 503' })
    const decision = expect.objectContaining({
      rule: 'unhealthy',
      inputs: [
        expect.objectContaining({ node: alpha, remarks: ['is sick: healthy::proxy: status 503'] }),
        expect.objectContaining({ node: beta, remarks: ['passes its health checks'] }),
      ],
      rejected: [{ choice: 'stay', node: alpha, why: 'alpha is sick: healthy::proxy: status 503' }],
    })
    expect(core.effects).toContainEqual({ type: 'note', note: expect.objectContaining({ code: 'assigned', decision }) })
    core.obey()
    expect(state(core)).toMatchObject({
      assignment: { owner: beta },
      run: { live: 0, failed: undefined, failures: [] },
    })
  })

  test.each([
    [{ sick: true }, 'beta is sick: healthy::proxy fails there'],
    [{}, 'beta has no result of its health checks yet'],
    [{ healthy: true, undecided: true }, 'beta has just failed a health check too'],
    [{ healthy: true, unready: true }, 'beta could not start it'],
    [{ healthy: true, outdated: true }, 'beta has an outdated copy of the data'],
    [{ healthy: true, failed: true }, 'beta failed to run it'],
  ])('keeps it beside %o, and says why', (there, why) => {
    const core = met(there, undefined)
    expect(whyStaysSick(core.cluster(), line)).toBeUndefined()
    core.post({ type: 'health', group: web, why: 'down' })
    core.obey()
    expect([state(core).assignment.owner, state(core).run.up, whyStaysSick(core.cluster(), line)]).toEqual([
      alpha,
      2,
      why,
    ])
  })

  test('waits one deadtime for the verdict of a new peer, which may never come', () => {
    const core = met({}, 'down')
    expect(state(core).run.up).toBe(0)
    for (let second = 0; second < 10; second++) core.hear()
    core.obey()
    expect(state(core).run.up).toBe(2)
  })

  test('is told once, whatever the check finds meanwhile', () => {
    const core = met({ sick: true }, undefined)
    for (const why of ['refused', 'timed out', 'refused', undefined, undefined])
      core.post({ type: 'health', group: web, why })
    const codes = core.effects.flatMap(effect => (effect.type === 'note' ? effect.note.code : []))
    expect(codes.filter(code => code.endsWith('healthy'))).toEqual(['unhealthy', 'healthy'])
  })

  test('may get the group by an order if all nodes are sick', () => {
    const core = met({ sick: true }, 'down')
    core.order({ verb: 'move', group: web, to: beta })
    expect(state(core).assignment.owner).toBe(beta)
  })
})

test('50 rounds of sickness need no order', () => {
  const rounds = Array.from({ length: 50 }, (_, at) => {
    const node = at % 2 === 0 ? 'alpha' : 'beta'
    return `sick ${node}\nrun 0.5s\nstatus\nhealthy ${node}\nrun 0.5s`
  })
  const log = retell(
    `world nodes=2 retries=0 limit=1 groups=lb:10.0.0.9,healthy::proxy\nstart all\nrun 3s\n${rounds.join('\n')}`,
  )
  expect(log.match(/(?<=lb is on ).*/g)).toEqual(rounds.map((_, at) => (at % 2 === 0 ? 'beta' : 'alpha')))
  expect(log).not.toContain('VIOLATION')
})

test.each([
  [[service, check], ['running', 'stopped'], 2, 2],
  [[service, check], ['stopped', 'running'], 0, 0],
  [[check, service], ['running', 'stopped'], 0, 0],
  [[check, service], ['unknown', 'running'], 2, 2],
  [[disk, check, service], ['stopped', 'stopped', 'running'], 0, 3],
  [[service, { ...check, facts: { isReplaced: true } }], ['stopped', 'running'], 0, 2],
])('a status check asks only the real resources (%#)', (resources, statuses, up, live) => {
  const group = { ...line, resources } as Group
  const probing = begin(unknown, {
    id: 1,
    group: web,
    op: 'probe',
    first: 0,
    last: statuses.length - 1,
    holdUntilMs: undefined,
  })
  expect(finish(probing, group, { ok: true, statuses: statuses as ProbeStatus[] })).toMatchObject({ up, live })
})
