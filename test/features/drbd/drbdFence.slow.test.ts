import { describe, expect, test } from 'vitest'
import { fenceAnswer, peerIn } from '../../../src/features/drbd/fenceAnswer.ts'
import type { NodeStatus, Status } from '../../../src/protocol/status.ts'
import { type, withDaemon } from '../../cli/fake.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

const node = (more: Partial<NodeStatus>): NodeStatus => ({
  name: 'beta.example.com',
  state: 'up',
  here: false,
  standby: false,
  leaving: false,
  links: [],
  ...more,
})
const status = (beta: Partial<NodeStatus>, codes: readonly string[] = []): Status =>
  ({
    nodes: [node({ name: 'alpha', here: true }), node(beta)],
    groups: [
      { name: 'web', outdatedOn: ['beta.example.com'], couldStartOn: [] },
      { name: 'db', outdatedOn: [], couldStartOn: ['beta.example.com'] },
      { name: 'old', outdatedOn: [], couldStartOn: [] },
    ],
    drbd: [
      { resource: 'r0', group: 'db' },
      { resource: 'r1', group: 'web' },
      { resource: 'r2', group: 'old' },
    ],
    problems: codes.map(code => ({ level: 'error', code, text: code })),
  }) as unknown as Status
const dead = (death: NodeStatus['death']): Partial<NodeStatus> => ({ state: 'dead', ...(death && { death }) })

describe('the answer to DRBD', () => {
  test.each([
    ['dead', dead('believed'), 5],
    ['shut down cleanly', dead('left'), 5],
    ['fenced', dead('fenced'), 7],
  ])('%s: at once', (_what, beta, code) =>
    expect(fenceAnswer(status(beta), 'beta', 'r0', 30_000)).toMatchObject({ code }),
  )

  test.each([
    ['silent, and may be alive', dead('doubted'), [], 1],
    ['alive', {}, [], 6],
    ['late', { state: 'late' }, [], 1],
    ['not heard yet', { state: 'unseen' }, [], 1],
    ['sick', { state: 'sick' }, [], 1],
    // An isolated node takes all others for dead.
    ['dead, but this node is cut off', dead('believed'), ['ISOLATED'], 1],
  ] as const)('%s: only when that lasts', (_what, beta, codes, later) =>
    expect(fenceAnswer(status(beta, codes), 'beta.example.com', 'r0', 30_000)).toMatchObject({ later }),
  )

  test('the wait for a dead peer to be switched off ignores the time limit, but only while the disk here is frozen', () => {
    const beta = dead('doubted')
    const withRole = (role: string): Status =>
      ({ ...status(beta), drbd: [{ resource: 'r0', role }] }) as unknown as Status
    expect(fenceAnswer(withRole('Primary'), 'beta', 'r0', 30_000)).toMatchObject({ untilOff: true })
    expect(fenceAnswer(withRole('Secondary'), 'beta', 'r0', 30_000)).toMatchObject({ untilOff: false })
  })

  test('a silent peer that cannot take over: a frozen disk goes on, but nothing is promoted', () => {
    const withRole = (role: string): Status =>
      ({ ...status(dead('barred')), drbd: [{ resource: 'r0', role }] }) as unknown as Status
    expect(fenceAnswer(withRole('Primary'), 'beta', 'r0', 0)).toMatchObject({ code: 5 })
    expect(fenceAnswer(withRole('Secondary'), 'beta', 'r0', 30_000)).toMatchObject({ later: 1 })
  })

  test.each([
    ['outdated, by a report from after the question', 'r1', 0.2, 1_300, { code: 4 }],
    ['outdated, by a report from before the question or too soon after it', 'r1', 0.4, 1_300, { later: 1 }],
    ['another resource is outdated', 'r0', 0.2, 30_000, { later: 6 }],
    // With 6, DRBD outdates the copy here. These might be the last good ones.
    ['but it could not start the group', 'r2', 0.2, 30_000, { later: 1 }],
    ['a resource that no group has', 'r7', 0.2, 30_000, { later: 1 }],
  ] as const)('alive, %s', (_what, resource, managerAgeS, waitedMs, answer) =>
    expect(fenceAnswer(status({ managerAgeS }), 'beta', resource, waitedMs)).toMatchObject(answer),
  )

  test('a report from before its death does not count: the peer is only dead', () =>
    expect(fenceAnswer(status({ ...dead('doubted'), managerAgeS: 20 }), 'beta', 'r1', 30_000)).toMatchObject({
      later: 1,
    }))

  test('unknown for a host that is no other node of the cluster', () => {
    expect(fenceAnswer(status(dead('believed')), 'gamma', 'r0', 30_000)).toMatchObject({ code: 1 })
    expect(fenceAnswer(status(dead('believed')), 'alpha', 'r0', 30_000)).toMatchObject({ code: 1 })
  })

  test('unknown if two nodes have the same short name', () => {
    const both = status(dead('believed'))
    const twice = { ...both, nodes: [...both.nodes, node({ name: 'beta.example.org', ...dead('believed') })] }
    expect(fenceAnswer(twice, 'beta', 'r0', 30_000)).toMatchObject({ code: 1 })
    expect(fenceAnswer(twice, 'beta.example.org', 'r0', 30_000)).toMatchObject({ code: 5 })
  })
})

test('finds the peer in the environment of DRBD', () => {
  expect(peerIn({ DRBD_PEER: 'beta', DRBD_PEERS: 'beta' })).toBe('beta') // 8.4
  expect(peerIn({ DRBD_PEERS: 'beta' })).toBe('beta')
  expect(peerIn({ DRBD_PEERS: 'beta gamma' })).toBeUndefined()
  expect(peerIn({ DRBD_PEER_NODE_ID: '2', DRBD_NODE_ID_1: 'beta', DRBD_NODE_ID_2: 'gamma' })).toBe('gamma') // 9
  expect(peerIn({})).toBeUndefined()
})

describe('the program', () => {
  async function called(words: readonly string[], env: Record<string, string> = {}) {
    const { code, out, err } = await type(['/usr/bin/tandem-drbd-fence', ...words], { env })
    return { code, said: out + err }
  }

  test('without a daemon the answer is unknown, and DRBD takes the safe path', async () => {
    const { code, said } = await called(['-t', '0.3', '--run-dir', '/nonexistent/run'], {
      DRBD_PEER: 'beta',
      DRBD_RESOURCE: 'r0',
    })
    expect(code).toBe(1)
    expect(said).toMatch(/r0: tandemd does not answer: .*; exit code 1/)
  })

  test('waits longer than -t while the peer is being fenced, and says so', async () => {
    const more = { schema: 'tandem/status/v1', drbd: [{ resource: 'r0', role: 'Primary' }] }
    let left = 8
    const answer = (): Status =>
      ({ ...status(left-- > 0 ? dead('doubted') : dead('fenced')), ...more }) as unknown as Status
    await withDaemon(
      (_, socket) => void socket.write(`${JSON.stringify({ done: true, status: answer() })}\n`),
      async ({ runDir }) => {
        const { code, said } = await called(['-t', '1', '--run-dir', runDir, '-p', 'beta', '-r', 'r0'])
        expect(code).toBe(7)
        expect(said.split('\n').filter(line => line !== '')).toEqual([
          expect.stringContaining('may be alive; waits until it is off or heard again'),
          expect.stringContaining('beta.example.com has been fenced; exit code 7'),
        ])
      },
    )
  })

  test('prints its usage when called by hand', async () => {
    for (const words of [[], ['-p', 'beta'], ['-t', 'long', '-p', 'b', '-r', 'r0'], ['--nonsense']]) {
      const { code, said } = await called(words)
      expect(code).toBe(1)
      expect(said).toContain('fence-peer "/usr/bin/tandem-drbd-fence"')
    }
  })
})
