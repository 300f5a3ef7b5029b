/** DRBD's handler in a pair with a witness, where the record of who has the data decides. */
import { execa } from 'execa'
import { describe, expect, test } from 'vitest'
import { drbdFeature } from '../../../src/features/drbd/daemon.ts'
import { fenceAnswer, needsRecord } from '../../../src/features/drbd/fenceAnswer.ts'
import type { Status } from '../../../src/protocol/status.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { type, withDaemon } from '../../cli/fake.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

const status = (beta = {}, r0 = {}, web = {}): Status =>
  ({
    schema: 'tandem/status/v1',
    nodes: [
      { name: 'alpha', state: 'up', here: true },
      { name: 'beta', state: 'up', ...beta },
      { name: 'gamma', state: 'up', witness: true },
    ],
    groups: [{ name: 'web', outdatedOn: [], couldStartOn: [], ...web }],
    drbd: [{ resource: 'r0', group: 'web', role: 'Primary', disk: 'UpToDate', ...r0 }],
    problems: [],
  }) as unknown as Status
const dead = (death: string) => ({ state: 'dead', death })

test.each([
  ['the partner', status(), 'beta', true],
  ['the witness', status(), 'gamma', false],
  ['this node', status(), 'alpha', false],
  ['a stranger', status(), 'delta', false],
  ['a partner without a witness', { ...status(), nodes: status().nodes.slice(0, 2) }, 'beta', false],
  ['a partner that may have the quorum', status(dead('believed'), { quorum: false }), 'beta', false],
  ['a fenced partner, without the quorum', status(dead('fenced'), { quorum: false }), 'beta', true],
])('whether the record is asked about %s', (_who, now, peer, is) => expect(needsRecord(now, peer, 'r0')).toBe(is))

describe('the answer', () => {
  test.each([
    ['alive', {}, 'UpToDate', 4],
    ['silent', dead('doubted'), 'UpToDate', 5],
    ['dead, after a boot of this node', dead('believed'), 'Consistent', 4],
    ['fenced', dead('fenced'), 'Consistent', 7],
  ])('lets DRBD go on if the record leaves out a partner that is %s', (_how, beta, disk, code) =>
    expect(fenceAnswer(status(beta, { disk }), 'beta', 'r0', 0, true, { is: 'allowed' })).toMatchObject({ code }),
  )

  test.each(['believed', 'left', 'fenced'])('obeys the record, although the death of the partner is %s', death => {
    const answer = (is: 'refused' | 'pending' | 'unrecorded', role = 'Primary') =>
      fenceAnswer(status(dead(death), { role }), 'beta', 'r0', 0, true, { is, why: 'because' } as never)
    expect(answer('refused')).toEqual({ code: 1, why: 'because' })
    expect(answer('pending')).toEqual({ later: 1, why: 'because', untilOff: true })
    expect(answer('pending', 'Secondary')).toMatchObject({ later: 1, untilOff: false })
    expect(answer('unrecorded')).toMatchObject({ code: death === 'fenced' ? 7 : 5 })
  })
})

test.each([undefined, { is: 'pending', why: 'not yet' } as const])(
  'the wait ends when DRBD has connected again: %j',
  alone => {
    const now = status({}, { role: 'Secondary', peers: [{ name: 'peer', connection: 'Connected' }] })
    expect(fenceAnswer(now, 'beta', 'r0', 0, true, alone)).toHaveProperty('later')
    expect(fenceAnswer(now, 'beta', 'r0', 1_000, true, alone)).toMatchObject({ code: 1 })
  },
)

describe('the quick part', () => {
  /** What the real bin/fence-answer prints. `answers`: those of the record, one after the other. The last one stays. */
  function printed(now: Status, answers: string[], ...words: string[]) {
    const clock = fakeClock()
    const goAlone = () => ({ is: answers.length > 1 ? answers.shift() : answers[0], why: 'because' })
    const feature = drbdFeature({ node: () => ({ quickStatus: () => now, goAlone }) }, clock)
    return withDaemon(
      async (request, socket) => {
        const answer = feature.answers[request.verb](request)
        for (let step = 0; step < 200; step++) await clock.advance(20)
        socket.write(`${JSON.stringify({ done: true, ...(await answer) })}\n`)
      },
      async ({ runDir }) => {
        const env = { DRBD_RESOURCE: 'r0', DRBD_PEER_NODE_ID: '1', DRBD_NODE_ID_1: 'beta', DRBD_PEERS: '"' }
        return (await execa('perl', ['bin/fence-answer', '--run-dir', runDir, ...words], { env })).stdout
      },
    )
  }
  const peers = [{ name: 'beta' }]
  const silent = status(dead('believed'), { peers })

  test('gives the code of the record, or of a power switch', async () => {
    expect(await printed(silent, ['pending', 'pending', 'allowed'], '-t', '30')).toBe('5')
    expect(await printed(status(dead('fenced'), { peers }), ['unrecorded'])).toBe('7')
  })

  test.each(['pending', 'refused', 'unrecorded'])('leaves "%s" to the whole handler', async is =>
    expect(await printed(silent, [is])).toBe(''),
  )

  test('and also a third host, a lost quorum and another peer', async () => {
    for (const r0 of [{ peers: [...peers, { name: 'gamma' }] }, { peers, quorum: false }])
      expect(await printed(status(dead('believed'), r0), ['allowed'])).toBe('')
    expect(await printed(silent, ['allowed'], '-p', 'delta')).toBe('')
  })
})

describe('the program', () => {
  /** `replies`: what tandemd answers to `go-alone`, one after the other. The last one stays. */
  const called = (now: Status, ...replies: object[]) =>
    withDaemon(
      ({ verb }, socket) => {
        const reply = verb !== 'go-alone' ? { status: now } : replies.length > 1 ? replies.shift() : replies[0]
        socket.write(`${JSON.stringify({ done: true, ...reply })}\n`)
      },
      async ({ runDir, asked }) => {
        const words = ['-t', '0.3', '--run-dir', runDir, '-p', 'beta', '-r', 'r0']
        return { ...(await type(['/usr/bin/tandem-drbd-fence', ...words])), asked }
      },
    )
  const unknownVerb = { ok: false, text: 'unknown request' }

  test('asks again until the record is saved', async () => {
    const pending = { alone: { is: 'pending', why: 'not yet' } }
    const { code, err, asked } = await called(status(), pending, pending, { alone: { is: 'allowed' } })
    expect(asked.filter(({ verb }) => verb === 'go-alone')).toMatchObject(Array(3).fill({ name: 'r0' }))
    expect([code, err]).toEqual([4, expect.stringContaining('only this node has all data, and not beta; exit code 4')])
  })

  test('does not answer without the record if a tandemd that has one refuses the request', async () => {
    const now = status(dead('believed'), { role: 'Secondary' }, { allDataOn: ['beta'] })
    expect(await called(now, unknownVerb)).toMatchObject({ code: 1, err: expect.stringContaining('unknown request') })
  })
})
