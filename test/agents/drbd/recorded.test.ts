/** What the agent makes of each state and refusal that the real DRBD has shown. */
import { describe, expect, test } from 'vitest'
import { drbdCopies } from '../../../src/agents/drbd/copies.ts'
import { judgeState } from '../../../src/agents/drbd/drbd.ts'
import { problemOf, progressOf, whyNoTakeOver } from '../../../src/agents/drbd/report.ts'
import { settingsOf } from '../../config/reading.ts'
import { bindDrbd, whyOf } from './fakeDrbd.ts'
import { away, nineHost, none, type Sample, stateOf } from './nine.ts'
import { eventsIn, recorded, recordings, stateIn, textOf } from './recordings.ts'

const adjust = (...places: string[]): string[] => places.map(place => `${place}: drbdadm adjust r0`)
const force = 'here: drbdadm primary --force r0'
const atBoot = 'gamma: systemctl enable drbd'
const all = (node: string): string[] => [...adjust('gamma', node), atBoot]

/** The status of the resource, whether a take-over is promised, the problem, and the advised commands. */
const meanings: Readonly<Record<string, readonly [string, boolean, RegExp?, (readonly string[])?]>> = {
  'eight-frozen-by-fencing': ['running', false, /^error: I\/O on r0 is frozen/, ['here: drbdadm resume-io r0']],
  'eight-successor-standalone': ['running', false, /^warning: .*\(StandAlone\)/, adjust('here')],
  'two-well-primary': ['running', true],
  'two-well-secondary': ['stopped', true],
  'two-peer-has-reader': ['stopped', true],
  'two-new-disks': ['stopped', false, /^warning: r0 is Inconsistent on this node/],
  'two-resync-source': ['running', false, /^warning: r0 is Inconsistent on alpha \(36.29 % done\)/],
  'two-resync-target': ['stopped', false, /^warning: r0 is Inconsistent on this node/],
  'two-peer-dead': ['running', false, /^warning: .*the peer gets no copy/, adjust('alpha')],
  'two-peer-outdated': ['running', false, /^warning: .*the peer gets no copy/, adjust('beta')],
  'two-link-cut-secondary': ['stopped', true, /^warning: .*this node gets no copy/, adjust('alpha')],
  'two-outdated': ['stopped', false, /^warning: .*this node gets no copy/, adjust('alpha')],
  'two-booted-alone': ['stopped', false, /^warning: .*this node gets no copy/, adjust('beta')],
  'two-frozen-by-fencing': ['running', false, /^error: I\/O on r0 is frozen/, ['here: drbdadm resume-io r0']],
  'two-split-brain': ['stopped', true, /^warning: .*\(StandAlone\)/, adjust('here')],
  'two-split-brain-disconnect': ['running', false, /^warning: .*\(StandAlone\)/, adjust('here')],
  'two-one-volume-detached': [
    'unknown',
    true,
    /^error: the disk of r0 has failed/,
    ['here: drbdadm attach r0/1', 'here: drbdadm create-md r0/1'],
  ],
  'three-well-primary': ['running', true],
  'three-well-diskless': ['stopped', true],
  'three-diskless-away': ['running', false, /^warning: r0 is not connected to gamma/, [...adjust('gamma'), atBoot]],
  'three-one-standalone': ['stopped', false, /^warning: .* gamma \(StandAlone\)/, adjust('here')],
  'three-link-cut-secondary': ['stopped', false, /^warning: .*this node gets no copy/, adjust('beta')],
  'three-successor-of-frozen-primary': ['stopped', true, /^warning: .*this node gets no copy/, adjust('alpha')],
  'three-no-quorum-io-error': ['unknown', false, /^error: .*no quorum.*I\/O errors/, all('beta')],
  'three-no-quorum-suspend-io': ['running', false, /^error: .*no quorum.*frozen/, all('beta')],
  'three-no-quorum-and-fencing': ['running', false, /^error: .*no quorum.*frozen/, all('alpha')],
  'three-quorum-from-handler': ['running', false, /^warning: .*the peer gets no copy/, all('alpha')],
  'three-no-quorum-secondary': ['stopped', false, /^warning: .*no quorum/, [...all('beta'), force]],
  'three-booted-without-other-disk': ['stopped', false, /^warning: .*no quorum/, [...adjust('alpha'), force]],
  'three-replaced-after-suspend': ['stopped', false, /^warning: .*no quorum/, adjust('here')],
}

test('each recorded state has a meaning', () =>
  expect(recordings.filter(name => /events2 --now( r0)?\nexists resource/.test(textOf(name))).sort()).toEqual(
    Object.keys(meanings).sort(),
  ))

test.each(Object.entries(meanings))('%s', (name, [status, hasSuccessor, text = /^nothing$/, commands = []]) => {
  const state = stateIn(name)
  const problem = problemOf('r0', state, undefined)
  expect(judgeState('r0', state).status).toBe(status)
  expect(whyNoTakeOver('r0', state, ['alpha', 'beta']) === undefined).toBe(hasSuccessor)
  expect(problem ? `${problem.level}: ${problem.text}` : 'nothing').toMatch(text)
  expect(problem?.commands?.flatMap(({ command, on = 'here' }) => (command ? `${on}: ${command}` : [])) ?? []).toEqual(
    commands,
  )
})

test.each<[string, Sample]>([
  ['three-well-primary', { peers: { beta: {}, gamma: none } }],
  ['three-diskless-away', { peers: { beta: {}, gamma: { ...none, ...away } } }],
  [
    'three-no-quorum-suspend-io',
    { quorum: false, suspended: 'quorum', peers: { beta: away, gamma: { ...none, ...away } } },
  ],
  ['two-peer-outdated', { peers: { beta: { ...away, disks: ['Outdated'] } } }],
])('a sample that the tests make is read as its recording %s', (name, sample) =>
  expect(stateOf(sample)).toEqual(stateIn(name)),
)

describe('the changes that DRBD prints', () => {
  test('when the primary is lost', () =>
    expect(stateIn('two-outdated', textOf('changes-primary-lost'))).toEqual(stateIn('two-link-cut-secondary')))

  test('at a split brain', () =>
    expect(stateIn('two-booted-alone', textOf('changes-split-brain'))).toEqual({
      ...stateIn('two-split-brain'),
      splitBrain: true,
      refusals: [{ id: '1', cause: 'split', isUnread: true }],
    }))

  test('during a resync, and a detach after it', () => {
    const lines = textOf('changes-resync').split('\n')
    const progress = (count: number) =>
      progressOf(stateIn('two-resync-source', lines.slice(0, count).join('\n')), undefined)
    expect([4, 8, 13, lines.length].map(count => progress(count)?.percent)).toEqual([0, 31.45, 86.27, undefined])
    expect(stateIn('two-resync-source', lines.join('\n'))).toEqual(stateIn('two-one-volume-detached'))
  })
})

describe('a start', () => {
  async function start(state: string, refusal?: string) {
    const fake = nineHost(eventsIn(state))
    if (refusal) fake.drbd.answers.set('drbdadm primary', () => recorded(refusal, 'drbdadm primary r0'))
    return { ...fake, why: whyOf(await fake.finish(bindDrbd().start(fake.host, { holdUntilMs: undefined }))) }
  }

  test.each([
    [
      'three-no-quorum-secondary',
      'three-no-quorum-secondary',
      /^drbdadm primary r0: \(-25\) No quorum \(1 of 2 nodes visible.*up on gamma and beta/,
      1,
    ],
    [
      'three-booted-without-other-disk',
      'three-no-quorum-secondary',
      /alpha is lost for good.*drbdadm primary --force r0$/,
      1,
    ],
    [
      'two-booted-alone',
      'two-outdated',
      /is Consistent.*drbdadm adjust r0.*lost for good.*drbdadm primary --force r0/,
      1,
    ],
    ['two-peer-has-reader', 'two-peer-has-reader', /^DRBD still refuses after 4.5 s: .*Declined by peer alpha/, 16],
    ['two-well-secondary', 'two-well-secondary', /^the peer is still primary/, 0],
    ['two-new-disks', 'two-new-disks', /is Inconsistent.*both disks are new and empty/, 0],
    ['three-link-cut-secondary', 'three-link-cut-secondary', /is Outdated on this node/, 0],
  ])('in the state %s says why it fails', async (state, refusal, text, tries) => {
    const { why, runs } = await start(state, refusal)
    expect(why).toMatch(text)
    expect(runs.filter(run => run === 'drbdadm primary r0')).toHaveLength(tries)
  })

  test('finds a split brain in the kernel log', async () => {
    const { host, drbd, finish } = nineHost(eventsIn('two-split-brain'))
    drbd.log = recorded('two-split-brain', 'dmesg | grep -i split-brain').output
    expect(whyOf(await finish(bindDrbd().start(host, { holdUntilMs: undefined })))).toContain('has a split brain')
  })

  test('attaches only the volume that is detached, and the readiness advises the same', async () => {
    const detached = eventsIn('two-one-volume-detached').replace('role:Primary', 'role:Secondary')
    const { host, drbd, runs, shown, finish } = nineHost(detached)
    expect(await finish(bindDrbd().ready!(host))).toMatchObject([{ commands: [{ command: 'drbdadm attach r0/1' }] }])
    drbd.answers.set('drbdadm attach', () => {
      if (runs.at(-1) === 'drbdadm attach r0') return recorded('more-refusals', 'drbdadm attach r0')
      shown.now = eventsIn('two-peer-has-reader')
      return { code: 0, output: '' }
    })
    expect(await finish(bindDrbd().start(host, { holdUntilMs: undefined }))).toEqual({ ok: true })
    expect(runs).toContain('drbdadm attach r0/1')
  })
})

test('a stop says that the device is held open', async () => {
  const { host, drbd, finish } = nineHost(eventsIn('two-well-primary'))
  drbd.answers.set('drbdadm secondary', () => recorded('two-well-primary', 'drbdadm secondary r0'))
  drbd.answers.set('perl', () => ({ code: 0, output: 'mount /data\nend\n' }))
  expect(whyOf(await finish(bindDrbd().stop(host)))).toBe(
    'r0 stays primary: its device is held open by the mount on /data',
  )
})

describe('what a node tells the others, and does', () => {
  const { groups } = settingsOf({ haResources: 'alpha name=web drbddisk::r0\n' })

  async function watch(name: string, replacedBy?: string, refusal?: string) {
    const { host, drbd, clock, runs } = nineHost(eventsIn(name))
    const fine = () => ({ code: 0, output: '' })
    drbd.answers.set('drbdadm dump', () => ({ code: 1, output: '' })).set('drbdsetup outdate', fine)
    if (refusal) drbd.answers.set('drbdsetup secondary', () => ({ code: 20, output: refusal }))
    const flags = new Set<string>()
    const cluster = {
      report: (_group: string, flag: string, is: boolean) => is && flags.add(flag),
      replacedBy: () => replacedBy,
      successorAfter: () => undefined,
      holderAfter: () => undefined,
      isFenced: () => false,
    } as never
    const copies = drbdCopies(new Map([[groups[0]!.name, [bindDrbd()]]]), host, groups)
    const end = copies.watch({ clock, cluster, say: () => {}, unreplicated: () => {} })
    await clock.advance(2_000)
    end()
    return { flags: [...flags], runs, problems: copies.problems() }
  }

  test.each([
    ['three-one-standalone', ['noSuccessor']],
    ['three-diskless-away', ['noSuccessor']],
    ['three-successor-of-frozen-primary', []],
    ['three-no-quorum-suspend-io', ['noSuccessor', 'frozen', 'noDiskQuorum']],
    ['two-frozen-by-fencing', ['noSuccessor', 'frozen']],
    ['three-replaced-after-suspend', ['noSuccessor', 'noDiskQuorum', 'outdated']],
  ])('%s: %j', async (name, flags) => expect((await watch(name)).flags).toEqual(flags))

  test('while all is well: nothing, and no program runs', async () =>
    expect(await watch('three-well-primary')).toEqual({ flags: [], runs: [], problems: [] }))

  test.each([
    ['eight-frozen-by-fencing', /DRBD 8.4 cannot/, []],
    ['two-frozen-by-fencing', /unrecognized option/, ['drbdsetup secondary --force r0']],
  ])(
    '%s: if that primary cannot give way, the status says so, and does not advise resume-io',
    async (name, why, ran) => {
      const { problems, runs } = await watch(name, 'beta', "drbdsetup: unrecognized option '--force'")
      expect(problems).toMatchObject([
        { level: 'error', text: expect.stringMatching(why), commands: [{ command: 'reboot --force --no-sync' }] },
      ])
      expect(runs.filter(run => run.startsWith('drbdsetup'))).toEqual(ran)
    },
  )

  test('a frozen primary that is replaced becomes an outdated secondary', async () =>
    expect(
      (await watch('two-frozen-by-fencing', 'beta')).runs.filter(run => /^drbdsetup (?!events2)/.test(run)),
    ).toEqual(['drbdsetup secondary --force r0', 'drbdsetup outdate 0']))
})
