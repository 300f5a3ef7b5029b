/** When the counter in the data makes a copy invalid. dataCounter.real.test.ts has the two programs on real file systems. */
import { describe, expect, onTestFinished, test } from 'vitest'
import { watchCounters } from '../../../src/agents/drbd/dataCounter.ts'
import { watchDeadPeers } from '../../../src/agents/drbd/deadPeer.ts'
import raiseProgram from '../../../src/agents/drbd/raiseCounter.pl' with { type: 'text' }
import { bindDrbd, fakeHost, snapshot, whyOf } from './fakeDrbd.ts'
import { statesAfter } from './recordings.ts'

const fine = { code: 0, output: '' }
const down = { isUp: false, role: 'Secondary' }
const primary = { role: 'Primary' }
const secondary = { peerRole: 'Primary' }

/** A node that has counted for a while. */
async function counted(state) {
  const fake = fakeHost({ followed: {}, ...state })
  const { drbd, clock, runs } = fake
  const disk = { count: 0, isConsistent: true }
  const is = { invalid: false, heard: true, mounted: true }
  const copy = {
    isInvalid: () => is.invalid,
    isPartnersInvalid: () => false,
    mayConnect: () => is.heard && !is.invalid,
    isChosen: () => false,
    found: what => Object.assign(is, what === 'restored' && { invalid: true }),
  }
  const pair = { copy, homes: ['beta'] }
  const answer = (words, output) => drbd.answers.set(`drbdadm ${words}`, () => ({ code: 0, output: output() }))
  const does = (words, change) => drbd.answers.set(`drbdadm ${words}`, () => Object.assign(drbd, change) && fine)
  answer('sh-ll-dev', () => '/dev/vdb\n')
  answer('get-gi', () => `${'3C1B7E5A90D24F68:'.repeat(4)}${Number(disk.isConsistent)}:1:0:0:0:0:0\n`)
  does('new-resource', { isUp: true, connection: 'StandAlone', disk: 'Diskless' })
  does('new-minor', {})
  does('connect', { connection: 'Connecting' })
  const host = {
    ...fake.host,
    cluster: { copyOf: () => copy, notices: { post() {}, of: () => (is.mounted ? '0:8192' : undefined) } },
    read: path =>
      path.endsWith('mountinfo') && is.mounted ? '40 1 147:0 / /data rw - ext4 /dev/drbd0 rw\n' : fake.host.read(path),
    async run(request) {
      if (request.file !== 'perl') return fake.host.run(request)
      const raises = request.args[1] === raiseProgram
      if (raises) disk.count = Number(request.args.at(-1))
      return { ok: true, output: raises ? 'offset 8192\n' : `count ${disk.count}\n` }
    },
  }
  const watch = () => watchCounters(host, () => [['r0', statesAfter(snapshot(drbd)).get('r0'), pair]])
  let end = watch()
  onTestFinished(() => end())
  async function pass(ms) {
    for (let left = ms; left > 0; left -= 250) {
      if (drbd.peerRole === 'Primary' && drbd.connection === 'Connected' && drbd.isUp && is.mounted) disk.count += 1
      await clock.advance(250)
    }
  }
  await pass(6_000)
  const backup = disk.count
  await pass(11_000)
  const bound = bindDrbd(['r0'], { homes: ['alpha', 'beta'] })
  return {
    ...{ ...fake, host, disk, is, backup, pass, pair, bound },
    /** The node is off while its disk changes. Returns the commands of the boot. */
    async boot(change) {
      end()
      Object.assign(drbd, down, { peerRole: 'Secondary' })
      Object.assign(disk, change)
      runs.length = 0
      await fake.finish(bound.prepare(host))
      end = watch()
      return runs
    },
  }
}

describe.each([
  ['the primary', primary],
  ['the secondary', secondary],
])('on %s', (_, role) => {
  test('a disk that returns as it was is connected', async () => {
    const { boot, is } = await counted(role)
    expect(await boot({})).toContain('drbdadm up r0')
    expect(is.invalid).toBe(false)
  })

  test('a new file system without a counter is no restore', async () => {
    const { boot, disk, is, pass } = await counted(role)
    is.mounted = false
    disk.count = 0
    await pass(15_000)
    await boot({})
    expect(is.invalid).toBe(false)
  })

  test.each(['an older counter', 'no counter'])('a disk with %s is neither connected nor started', async what => {
    const { boot, backup, drbd, is, bound, host, finish } = await counted(role)
    await boot({ count: what === 'no counter' ? 0 : backup })
    expect([is.invalid, drbd.connection]).toEqual([true, 'StandAlone'])
    expect(whyOf(await finish(bound.start(host)))).toContain('invalid')
  })
})

test('a new or half-copied disk is left to DRBD', async () => {
  const { boot, is } = await counted(secondary)
  await boot({ count: 0, isConsistent: false })
  expect(is.invalid).toBe(false)
})

test('a copy that an order has chosen stays valid, also through the next boot', async () => {
  const { boot, backup, is, pass } = await counted(primary)
  await boot({ count: backup })
  await pass(1_000)
  is.invalid = false
  await pass(1_000)
  await boot({})
  expect(is.invalid).toBe(false)
})

test('a disk is watched while DRBD is down', async () => {
  const { drbd, disk, backup, is, pass } = await counted(secondary)
  Object.assign(drbd, down)
  await pass(20_000)
  expect(is.invalid).toBe(false)
  disk.count = backup
  await pass(6_000)
  expect(is.invalid).toBe(true)
})

test('a restored disk that comes late, and that an operator attaches, is not connected', async () => {
  const { boot, host, drbd, disk, backup, is, pair, clock, runs } = await counted(secondary)
  is.heard = false
  await boot({})
  disk.count = backup
  is.heard = true
  onTestFinished(watchDeadPeers(host, {}, () => [['web', 'r0', pair]]))
  await clock.advance(300)
  expect([is.invalid, drbd.connection]).toEqual([true, 'StandAlone'])
  expect(runs).not.toContain('drbdadm connect r0')
})

test('a restore of files into the mounted file system is none of the disk', async () => {
  const { boot, disk, backup, is, pass } = await counted(secondary)
  disk.count = backup - 20
  await pass(6_000)
  await boot({})
  expect(is.invalid).toBe(false)
})
