import { describe, expect, test } from 'vitest'
import { loginName } from '../../../src/system/login.ts'
import { says, type, withDaemon } from '../fake.ts'

describe('disarm and maintenance', () => {
  test.each([
    [['disarm', '--for', '30m', '--reason', 'switch'], { verb: 'disarm', forMs: 1_800_000, reason: 'switch' }],
    [['arm'], { verb: 'arm' }],
    [['arm', '--accept-two-holders', '--reason', 'seen'], { verb: 'arm', accept: 'two-holders', reason: 'seen' }],
    [['maintenance', 'on'], { verb: 'maintenance-on', forMs: 7_200_000 }],
    [
      ['maintenance', 'on', 'web', '--for', '90s', '--reason', 'by hand'],
      { verb: 'maintenance-on', group: 'web', forMs: 90_000, reason: 'by hand' },
    ],
    [['maintenance', 'off'], { verb: 'maintenance-off' }],
    [['maintenance', 'off', 'web'], { verb: 'maintenance-off', group: 'web' }],
  ])('%j', (words, order) =>
    withDaemon(says({ done: true, code: 0, text: 'done so' }), async ({ runDir, asked }) => {
      const { code, out } = await type(['tandem', '--run-dir', runDir, ...words])
      expect([code, out]).toEqual([0, expect.stringContaining('done so\n')])
      expect(asked).toEqual([{ verb: 'order', order: { ...order, user: loginName() }, wait: true, timeoutMs: 60_000 }])
    }),
  )

  test.each([
    [['disarm', '--for', '30m'], '--reason'],
    [['disarm', '--reason', 'switch'], '--for'],
    [
      ['disarm', '--for', 'soon', '--reason', 'switch'],
      '"soon" is not a time; write a number with its unit: 90s, 30m, 2h',
    ],
    [['arm', '--accept-two-holders'], 'requires --reason TEXT'],
    [['maintenance'], 'Usage: tandem maintenance'],
  ])('%j is refused', async (words, told) => {
    const { code, err } = await type(['tandem', ...words])
    expect([code, err]).toEqual([2, expect.stringContaining(told)])
  })
})

test.each([
  [[], 'requires --reason TEXT'],
  [['--accept-outage', '--reason', 'burnt'], 'only one --accept option'],
])('takeover --accept-lost-nodes with %j is refused', async (words, told) => {
  const { code, err } = await type(['tandem', 'takeover', '--accept-lost-nodes', ...words])
  expect([code, err]).toEqual([2, expect.stringContaining(told)])
})

test('prints when the suspension ends, and how to end it early', () =>
  withDaemon(says({ done: true, code: 0, text: 'so' }), async ({ runDir }) => {
    const out = async (...words: string[]) => (await type(['tandem', '--run-dir', runDir, ...words])).out
    const time = '(.* )?\\d\\d:\\d\\d:\\d\\d'
    expect(await out('disarm', '--for', '30m', '--reason', 'x')).toMatch(
      new RegExp(`^so\\ndisarm ends by itself at about ${time}; to end it now, type: tandem arm\\n$`),
    )
    expect(await out('maintenance', 'on', 'web')).toMatch(
      new RegExp(`${time}; to end it now, type: tandem maintenance off web\\n$`),
    )
    expect(await out('maintenance', 'on', '--dry-run')).toBe('so\n')
    expect(await out('arm')).toBe('so\n')
  }))
