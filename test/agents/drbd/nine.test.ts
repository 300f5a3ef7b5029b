import { describe, expect, test } from 'vitest'
import { judgeState } from '../../../src/agents/drbd/drbd.ts'
import { problemOf, reportOf, whyNoTakeOver } from '../../../src/agents/drbd/report.ts'
import { describe as describeState } from '../../../src/agents/drbd/state.ts'
import { bindDrbd, whyOf } from './fakeDrbd.ts'
import { away, nineHost, none, type Sample, stateOf } from './nine.ts'
import { eventsIn, recorded } from './recordings.ts'

const whole = { beta: {}, gamma: none }
const alone = { beta: away, gamma: { ...none, ...away } }
const told = (sample: Sample): string => {
  const problem = problemOf('r0', stateOf(sample), undefined)
  return problem === undefined ? 'nothing' : `${problem.level}: ${problem.text}; ${problem.fix}`
}

describe('what status says', () => {
  test.each<[string, Sample, RegExp]>([
    [
      'only the host without a disk is connected',
      { peers: { beta: away, gamma: none } },
      /^warning: r0 is not connected \(Connecting\): the peer gets no copy.*up on beta/,
    ],
    ['one of three disks is away', { peers: { beta: {}, gamma: away } }, /no copy of new data reaches gamma/],
    [
      'one of three disks has failed',
      { peers: { beta: {}, gamma: { disks: ['Diskless'] } } },
      /r0 is Diskless on gamma: gamma cannot take over/,
    ],
    [
      'one volume of the other copy is behind',
      { peers: { beta: { disks: ['UpToDate', 'Inconsistent'] }, gamma: { disks: ['none', 'none'] } } },
      /r0 is Inconsistent on beta: only this node has all data/,
    ],
    [
      'no peer has a disk for all volumes',
      { peers: { beta: { disks: ['UpToDate', 'none'] } } },
      /no other node has a disk/,
    ],
    [
      'writes are frozen without the quorum',
      { quorum: false, suspended: 'fencing,quorum', peers: alone },
      /^error: r0 has no quorum.*frozen(?!.*resume-io).*beta and gamma/,
    ],
    [
      'a secondary that was a frozen primary blocks no program',
      { role: 'Secondary', suspended: 'fencing', peers: { beta: away } },
      /^warning: r0 is not connected(?!.*resume-io)/,
    ],
  ])('if %s', (_what, sample, text) => expect(told(sample)).toMatch(text))

  test('a peer without a disk is known as such after changes that do not repeat it', () => {
    const state = stateOf(
      { peers: whole },
      'change connection name:r0 peer-node-id:2 conn-name:gamma connection:NetworkFailure role:Unknown',
      'change peer-device name:r0 peer-node-id:2 conn-name:gamma volume:0 replication:Off',
    )
    expect(reportOf('r0', state, undefined)).toMatchObject({
      quorum: true,
      peers: [expect.not.objectContaining({ diskless: true }), { name: 'gamma', diskless: true }],
    })
    expect(describeState(stateOf({ peers: whole }))).toContain('gamma Secondary, disk none')
  })
})

describe('whether another node could take over', () => {
  const lost = { beta: {}, gamma: { ...none, ...away } }
  const primary = { role: 'Primary' }
  test.each<[string, Sample, string | undefined, RegExp]>([
    ['all is connected', { peers: whole }, 'majority', /^yes$/],
    ['the host that decides a tie is away', { peers: lost }, 'majority', /lose its quorum.*gamma/],
    ['so it is, and the option is not known', { peers: lost }, undefined, /lose its quorum/],
    ['so it is, but quorum is off', { peers: lost }, 'off', /^yes$/],
    ['so it is, seen from the secondary', { role: 'Secondary', peers: { ...lost, beta: primary } }, '2', /quorum/],
    ['three disks', { peers: { beta: {}, gamma: {} } }, 'majority', /^yes$/],
    ['one of three disks is away', { peers: { beta: {}, gamma: away } }, 'majority', /lose its quorum/],
    ['two nodes with a quorum', { peers: { beta: {} } }, 'majority', /too few nodes/],
    ['only the host without a disk is there', { peers: { beta: away, gamma: none } }, 'off', /gets no copy/],
    ['the good copy is on a host outside the group', { peers: { beta: away, backup: {} } }, 'off', /gets no copy/],
    [
      'the disk here is behind, but a third one is not',
      { role: 'Secondary', disks: ['Inconsistent'], peers: { beta: primary, gamma: {} } },
      'majority',
      /^yes$/,
    ],
  ])('%s', (_what, sample, quorum, answer) =>
    expect(whyNoTakeOver('r0', stateOf(sample), ['alpha', 'beta', 'gamma'], quorum) ?? 'yes').toMatch(answer),
  )
})

describe('a primary without the quorum', () => {
  test('has failed if its writes fail, also on one volume', () => {
    const line = 'change device name:r0 volume:1 minor:1 backing_dev:/dev/sdc disk:UpToDate client:no quorum:no'
    const state = stateOf({ disks: ['UpToDate', 'UpToDate'], peers: alone }, line)
    expect(judgeState('r0', state)).toEqual({ status: 'unknown', why: expect.stringContaining('no quorum') })
  })
})

describe('a split brain', () => {
  const split = 'call helper name:r0 peer-node-id:1 conn-name:beta volume:0 minor:0 helper:split-brain'
  const connects = (id: number): string => `change connection name:r0 peer-node-id:${id} connection:Connected`

  test('ends only with a connection to the same peer, or with its removal', () => {
    expect(stateOf({ peers: alone }, split, connects(2)).splitBrain).toBe(true)
    expect(stateOf({ peers: alone }, split, connects(2), connects(1)).splitBrain).toBe(false)
    expect(stateOf({ peers: alone }, split, 'destroy connection name:r0 peer-node-id:1').splitBrain).toBe(false)
  })

  test.each([
    ['without a disk', none],
    ['with a disk', {}],
  ])('in the kernel log prevents a start, although a third node %s has connected since', async (_what, gamma) => {
    const { host, drbd, runs, finish } = nineHost({
      role: 'Secondary',
      peers: { beta: { connection: 'StandAlone' }, gamma },
    })
    drbd.log = `[1.0] drbd r0/0 drbd0 beta: Split-Brain detected but unresolved, dropping connection!
[2.0] drbd r0/0 drbd0 gamma: pdsk( DUnknown -> Diskless ) repl( Off -> Established )`
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toContain('split brain')
    expect(runs).not.toContain('drbdadm primary r0')
  })
})

describe('a start', () => {
  test('waits a moment for the quorum, as after a boot', async () => {
    const { host, drbd, clock, shown, finish } = nineHost(eventsIn('three-no-quorum-secondary'))
    const withQuorum = eventsIn('three-successor-of-frozen-primary')
    clock.after(2_000, () => {
      shown.now = withQuorum
    })
    drbd.answers.set('drbdadm primary', () =>
      shown.now === withQuorum ? { code: 0, output: '' } : recorded('three-no-quorum-secondary', 'drbdadm primary r0'),
    )
    expect(await finish(bindDrbd().start(host, { holdUntilMs: undefined }))).toEqual({ ok: true })
  })

  test('tries again while a third node objects, which may not have noticed the death of the primary yet', async () => {
    const { host, drbd, finish } = nineHost(eventsIn('three-successor-of-frozen-primary'))
    let tries = 0
    drbd.answers.set('drbdadm primary', () =>
      ++tries <= 3 ? recorded('two-peer-has-reader', 'drbdadm primary r0') : { code: 0, output: '' },
    )
    expect([await finish(bindDrbd().start(host, { holdUntilMs: undefined })), tries]).toEqual([{ ok: true }, 4])
  })

  test('does not try again after a refusal that lasts', async () => {
    const { host, drbd, runs, finish } = nineHost(eventsIn('three-successor-of-frozen-primary'))
    drbd.answers.set('drbdadm primary', () => recorded('two-down', 'drbdadm primary r0'))
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toContain('exit code 10')
    expect(runs.filter(run => run.includes('primary'))).toEqual(['drbdadm primary r0'])
  })

  test('waits for a dead primary as long as the slowest connection needs', async () => {
    const { host, drbd, finish } = nineHost({ role: 'Secondary', peers: { beta: { role: 'Primary' } } })
    const net = (seconds: number): string =>
      `connection {\n net {\n ping-int ${seconds}; # seconds\n timeout 20;\n }\n}\n`
    drbd.answers.set('drbdsetup show', () => ({ code: 0, output: net(1) + net(10) }))
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toContain('after 12.6 s')
  })

  test('on a host with "disk none" is refused, and attaches nothing', async () => {
    const { host, runs, finish } = nineHost({ role: 'Secondary', disks: ['none'], peers: { beta: {} } })
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toContain('"disk none"')
    expect(runs.filter(run => run.startsWith('drbdadm'))).toEqual([])
  })
})

test.each<[string, Omit<Sample, 'role'>, string]>([
  ['without the quorum', { quorum: false, peers: alone }, 'error: r0 has no quorum'],
  ['with only the host without a disk', { peers: { beta: away, gamma: none } }, 'warning: r0 is not connected'],
])('the readiness of a node %s', async (_what, sample, text) => {
  const { host, finish } = nineHost({ role: 'Secondary', ...sample })
  const found = await finish(bindDrbd().ready!(host))
  expect(found.map(one => `${one.level}: ${one.text}`)).toEqual([expect.stringContaining(text)])
})
