/** bin/lease with the real kernel: without its manager, killed, frozen, and with what tandem-beat tells it. */
import { execFileSync, spawn } from 'node:child_process'
import { existsSync, mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { nowMs } from '../../src/system/clock.ts'
import { timesWithLifetime } from '../agents/address/times.ts'
import { realtime } from '../hosts/observer.ts'
import { descendantsOf, isAlive, numbersOf } from '../hosts/processes.ts'
import { sleep } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import {
  changes,
  crash,
  isThere,
  keepRenewing,
  lookAtRenewer,
  newManager,
  onClient,
  onServer,
  other,
  past,
  pings,
  removed,
  renewerPid,
  shown,
  standInForBeat,
  startBriefly,
  startRenewer,
  testbed,
  timing,
  useLeaseTestbed,
  v4,
  v6,
  whole,
} from './leaseTestbed.ts'
import { outlastKeeper } from './ownKeeper.ts'

const withNft = needs('nftables')
useLeaseTestbed()

const both = () => Promise.all([pings(v4.address), pings(v6.address)])

/** Returns when the renewer has renewed the lifetime of the address once more. */
async function renewed(address: string): Promise<void> {
  let before = 0
  let latestEndMs = 0
  await expect
    .poll(async () => {
      const askedMs = nowMs()
      const [was, seconds] = [before, Number(/valid_lft (\d+)sec/.exec(await shown(address))?.[1])]
      before = seconds
      latestEndMs ||= nowMs() + (seconds + 1) * 1000
      // A lifetime that is renewed several times a second always shows the same number, but its end moves.
      return (was > 0 && seconds > was) || askedMs + (seconds - 1) * 1000 > latestEndMs
    })
    .toBe(true)
}

/** Starts the addresses, and ends the manager. The returned function lets the lease run out, and says when it ends. */
async function leaveToBeat(...addresses: Parameters<typeof startBriefly>): Promise<() => number> {
  const beat = await standInForBeat()
  const stop = beat.extend()
  const untilMs = whole()
  expect(await testbed.host.addresses.add(addresses, untilMs)).toEqual({ ok: true })
  testbed.host.close()
  return () => Math.max(untilMs, stop())
}

describe('without a manager', withNft, () => {
  test('an address answers as long as tandem-beat extends its lease; then it is silent, and is removed', async () => {
    const stop = await leaveToBeat({ ...v4, label: 'eth0:web' }, v6)
    await renewed(v4.address)
    await renewed(v6.address)
    expect(await both()).toEqual([true, true])
    expect(await shown(v4.address)).toMatch(/\/32 brd 10\.9\.0\.255 scope global deprecated dynamic eth0:web/)
    expect(await shown(v6.address)).toMatch(/\/128 scope global nodad deprecated dynamic/)
    await past(stop())
    expect(await both()).toEqual([false, false])
    await removed(v4.address)
    await removed(v6.address)
  })

  test('that holds for a lease by lifetime too', async () => {
    await newManager([], timesWithLifetime(3))
    const beat = await standInForBeat()
    await startBriefly(v4)
    testbed.host.close()
    for (let round = 0; round < 12; round++) {
      beat.tell(`until ${Math.floor(nowMs() + 3_500)}`)
      await sleep(500)
    }
    expect([await pings(v4.address), await onServer('nft list ruleset')]).toEqual([true, ''])
    await expect.poll(() => isThere(v4.address)).toBe(false)
  })

  test('a flush of the firewall neither silences an address nor prolongs its lease', async () => {
    const stop = await leaveToBeat(v4, v6)
    await onServer('nft flush ruleset')
    await renewed(v4.address)
    expect(await both()).toEqual([true, true])
    await past(stop())
    await removed(v4.address)
    await removed(v6.address)
  })

  test('after the end of the lease, neither a flush nor a late extension revives an address', async () => {
    const beat = await standInForBeat()
    const untilMs = await startBriefly(v4)
    testbed.host.close()
    process.kill(renewerPid(), 'SIGSTOP')
    await past(untilMs)
    expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
    beat.extend()
    process.kill(renewerPid(), 'SIGCONT')
    await expect.poll(() => beat.heard.at(-1)).toBe('idle')
    await removed(v4.address)
    await onServer('nft flush ruleset')
    expect(await pings(v4.address)).toBe(false)
  })

  test('an address that an operator has removed is not added again', async () => {
    await leaveToBeat(v4, other)
    await onServer(`ip addr del ${v4.address}/32 dev eth0`)
    await renewed(other.address)
    expect(await isThere(v4.address)).toBe(false)
  })

  test('an address that another program has made permanent gets its lifetime back', async () => {
    await leaveToBeat(v4)
    await renewed(v4.address)
    await onServer(`ip addr replace ${v4.address}/32 dev eth0`)
    await expect.poll(() => shown(v4.address)).toContain('deprecated dynamic')
  })

  test('a long lease has no gap, although the rules have few long timers', async () => {
    await newManager([], { ...timing, keepaliveMs: 100, deadtimeMs: 1_000 })
    const untilMs = nowMs() + 5_000
    await testbed.host.addresses.add([v4], untilMs)
    testbed.host.close()
    await sleep(untilMs - 800 - nowMs())
    expect((await lookAtRenewer()).silentAtMs).toBe(0)
  })

  test('the renewer ends with its children when it has nothing to keep', async () => {
    const untilMs = await startBriefly(v4)
    const all = [renewerPid(), ...descendantsOf(renewerPid())]
    testbed.host.close()
    await past(untilMs)
    await expect.poll(() => all.map(isAlive)).toEqual([false, false, false])
    expect(await isThere(v4.address)).toBe(false)
  })
})

describe('the lines of tandem-beat', withNft, () => {
  test('`cut` shortens the lease; `until` and the manager do not', async () => {
    const beat = await standInForBeat()
    const longMs = Math.floor(nowMs() + 11_000)
    await testbed.host.addresses.add([v4], longMs)
    beat.tell(`until ${Math.floor(nowMs())}`)
    await testbed.host.addresses.renew(Number.NEGATIVE_INFINITY)
    expect((await lookAtRenewer()).untilMs).toBe(longMs)
    const untilMs = Math.floor(nowMs() + 2_000)
    beat.tell(`cut ${untilMs}`)
    await expect.poll(() => beat.heard.at(-1)).toBe(`kept ${untilMs}`)
    await crash()
    await past(untilMs)
    expect([await pings(v4.address), await isThere(v4.address)]).toEqual([false, true])
  })

  test('nonsense and the orders of a manager are ignored, and no lease is longer than 12 s', async () => {
    const beat = await standInForBeat()
    await testbed.host.addresses.add([v4], whole())
    const [first, before] = [renewerPid(), await lookAtRenewer()]
    for (const line of [
      '',
      'cut -1',
      'cut NaN',
      'cut 1e3',
      '\0\xff',
      'keep',
      'terms most 9999999',
      `end ${before.kept}`,
    ])
      beat.tell(line)
    beat.tell('until 999999999999999')
    await expect.poll(async () => (await lookAtRenewer()).untilMs).toBeGreaterThan(before.untilMs)
    expect((await lookAtRenewer()).untilMs).toBeLessThanOrEqual(nowMs() + 12_000)
    expect([await pings(v4.address), renewerPid()]).toEqual([true, first])
  })

  test('one that hangs up at once is called at most 50 times a second', async () => {
    const callsMs: number[] = []
    await startBriefly(v4)
    await standInForBeat(socket => {
      callsMs.push(nowMs())
      socket.destroy()
    })
    await expect.poll(() => callsMs.length).toBeGreaterThan(50)
    // The first call may have waited, and the renewer counts whole milliseconds.
    expect(callsMs[50]! - callsMs[0]!).toBeGreaterThanOrEqual(48 * 19)
  })

  test.for([
    ['10.9.0.2', 'ipv4/icmp_echo_ignore_all'],
    ['fd09::2', 'ipv6/icmp/echo_ignore_all'],
  ] as const)('`ping` is confirmed only if %s answers, and with the time of the question', async ([node, deaf]) => {
    const beat = await standInForBeat()
    const pinged = () => beat.heard.flatMap(line => Number(/^pinged (\d+)$/.exec(line)?.[1]) || [])
    testbed.host.addresses.usePingNodes([node])
    await testbed.host.addresses.renew(0)
    await onClient(`echo 1 >/proc/sys/net/${deaf}`)
    beat.tell('ping')
    // Neither a question of the ping node is an answer, nor an answer to another program.
    await onClient(`ping -c 2 -i 0.3 ${node.replace(/2$/, '1')}; echo 0 >/proc/sys/net/${deaf}`)
    await onServer(`ping -c 1 ${node}`)
    await outlastKeeper(testbed.host, 200)
    expect(pinged()).toEqual([])
    const askedMs = Math.floor(nowMs())
    beat.tell('ping')
    await expect.poll(pinged).toHaveLength(1)
    expect(pinged()[0]).toBeGreaterThanOrEqual(askedMs)
    expect(pinged()[0]).toBeLessThanOrEqual(nowMs())
    // The questions of a client do not even reach the renewer.
    testbed.host.close()
    process.kill(renewerPid(), 'SIGSTOP')
    await onClient(`ping -c 1 ${node.replace(/2$/, '1')}`)
    expect(await onServer('ss --raw --all --numeric --no-header')).toMatch(/^UNCONN +0 [^\n]*\n$/)
  })
})

describe('a process that fails', withNft, () => {
  test.for(['SIGKILL', 'SIGSTOP'])('the renewer is replaced after %s, and the address stays', async signal => {
    const untilMs = whole()
    await testbed.host.addresses.add([v4], untilMs)
    keepRenewing()
    const all = [renewerPid(), ...descendantsOf(renewerPid())]
    process.kill(all[0]!, signal)
    await past(untilMs)
    await renewed(v4.address)
    expect([await pings(v4.address), changes(), all.map(isAlive)]).toEqual([true, [], [false, false, false]])
    expect(testbed.reports).toContainEqual({
      type: 'note',
      text: expect.stringMatching(/^tandem-lease .* starts it again$/),
    })
  })

  test('a renewer that pauses for a tenth of the lease is not replaced', async () => {
    await testbed.host.addresses.add([v4], whole())
    const first = renewerPid()
    process.kill(first, 'SIGSTOP')
    const renewal = testbed.host.addresses.renew(whole())
    await sleep(500)
    expect(isAlive(first)).toBe(true)
    process.kill(first, 'SIGCONT')
    await renewal
    expect(renewerPid()).toBe(first)
  })

  test('a frozen child dies with the renewer, so that it cannot add an address again', async () => {
    await startBriefly(v4)
    testbed.host.close()
    const [child] = descendantsOf(renewerPid()) as [number]
    process.kill(child, 'SIGSTOP')
    process.kill(renewerPid(), 'SIGKILL')
    try {
      await expect.poll(() => isAlive(child)).toBe(false)
    } finally {
      if (isAlive(child)) process.kill(child, 'SIGKILL')
    }
  })

  test('a frozen child does not delay the removal after a flush', async () => {
    await newManager([], { ...timing, deadtimeMs: 200_000 }) // a child that only waits gets 30 s
    const untilMs = nowMs() + 2_000
    await testbed.host.addresses.add([v4], untilMs)
    testbed.host.close()
    await onServer('nft flush ruleset')
    await sleep(500)
    process.kill(descendantsOf(renewerPid())[0]!, 'SIGSTOP')
    await expect.poll(() => isThere(v4.address), { timeout: 10_000 }).toBe(false)
  })

  test.for(['before', 'after'])(
    'a renewer that is started again without a manager removes the addresses, with a flush %s its start',
    async when => {
      const untilMs = await startBriefly(v4, v6)
      await onServer(`ip addr add ${other.address}/32 dev eth0 preferred_lft 0`)
      await crash()
      if (when === 'before') await onServer('nft flush ruleset')
      await startRenewer()
      if (when === 'after') {
        await onServer('nft flush ruleset')
        await sleep(untilMs - 1_000 - nowMs())
        expect(await both()).toEqual([true, true])
      }
      await removed(v4.address)
      await removed(v6.address)
      expect(await isThere(other.address)).toBe(true)
    },
  )

  test('it leaves an address alone that was stopped before', async () => {
    await startBriefly(v4)
    await testbed.host.addresses.remove([v4])
    await expect.poll(async () => (await lookAtRenewer()).kept).toEqual([])
    await crash()
    await onServer(`nft flush ruleset; ip addr add ${v4.address}/32 dev eth0 preferred_lft 0`)
    await startRenewer()
    await sleep(1_500)
    expect(await isThere(v4.address)).toBe(true)
  })

  test('a run folder on a disk that hangs delays no renewal', async () => {
    await crash()
    testbed.launcher = ['perl', '-e', 'BEGIN { *CORE::GLOBAL::sysseek = sub (*$$) { sleep 60 } } do shift']
    await newManager()
    const untilMs = await startBriefly(v4)
    const first = renewerPid()
    keepRenewing()
    await past(untilMs)
    expect([await pings(v4.address), changes(), renewerPid()]).toEqual([true, [], first])
  })

  test('a killed child is replaced', async () => {
    await leaveToBeat(v4)
    process.kill(descendantsOf(renewerPid())[0]!, 'SIGKILL')
    await renewed(v4.address)
    expect(await pings(v4.address)).toBe(true)
  })

  // A child knows such an address only if it has seen it with Tandem's tag. A new child, or that of a new address, has not.
  test.for([
    ['forever', 'an exact lease', timing],
    ['3600', 'an exact lease', timing],
    ['forever', 'a lease by lifetime', timesWithLifetime(5)],
  ] as const)('an address that gets the lifetime %s while the child is away has %s again', async ([valid, , times]) => {
    await newManager([], times)
    await testbed.host.addresses.add([v4], whole())
    const [child] = descendantsOf(renewerPid()) as [number]
    // The renewer waits too: it would replace a frozen child before the change.
    for (const pid of [renewerPid(), child]) process.kill(pid, 'SIGSTOP')
    await onServer(`ip addr replace ${v4.address}/32 dev eth0 valid_lft ${valid} preferred_lft ${valid}`)
    process.kill(child, 'SIGKILL')
    process.kill(renewerPid(), 'SIGCONT')
    keepRenewing()
    await expect.poll(() => shown(v4.address)).toContain('deprecated dynamic')
    await renewed(v4.address)
  })
})

describe('a lease by lifetime', withNft, () => {
  test('a second address that begins with a short lifetime is renewed in time', async () => {
    await newManager([], timesWithLifetime(30))
    await testbed.host.addresses.add([v4], nowMs() + 30_000)
    await outlastKeeper(testbed.host, 500)
    await startBriefly(other)
    await outlastKeeper(testbed.host, 4_500)
    expect([await isThere(other.address), changes()]).toEqual([true, []])
  })

  test('no lifetime outlasts the lease', async () => {
    await newManager([], timesWithLifetime(30))
    await testbed.host.addresses.add([v4], nowMs() + 5_900)
    await testbed.host.addresses.renew(nowMs() + 9_900)
    await expect.poll(() => shown(v4.address)).toMatch(/valid_lft [6-9]sec/)
  })
})

describe('memory', withNft, () => {
  const lockedKiB = (pid: number) => numbersOf(pid, 'status', 'VmLck')[0]!

  async function start(launcher: readonly string[]): Promise<void> {
    await crash()
    testbed.launcher = launcher
    await newManager([], timing, true)
    await standInForBeat()
    keepRenewing()
    await testbed.host.addresses.add([v4], whole())
  }

  test('that of the renewer and the files of tandem-beat are locked', async () => {
    await start([])
    await expect.poll(() => testbed.host.addresses.lockedMemory()?.lockedKiB).toBeGreaterThan(20_000)
    const locked = [renewerPid(), ...descendantsOf(renewerPid())].map(lockedKiB)
    // Nothing waits for the child that writes the list.
    expect(locked.map(kiB => kiB > 0)).toEqual([true, true, false, true])
    expect(Math.max(...locked)).toBeGreaterThan(20_000)
    expect(testbed.host.addresses.lockedMemory()?.whyUnlocked).toBeUndefined()
  })

  test('without the right to lock it, the reason is reported, and the lease works', async () => {
    await start(['prlimit', '--memlock=0', 'setpriv', '--bounding-set', '-ipc_lock'])
    await renewed(v4.address)
    expect(testbed.host.addresses.lockedMemory()).toEqual({ lockedKiB: 0, whyUnlocked: 'Operation not permitted' })
    expect(await pings(v4.address)).toBe(true)
  })
})

test('a replacement has real-time priority before its first order, so a busy host does not delay its start', async ({
  skip,
}) => {
  skip((await realtime()).length === 0, 'real-time priority is not allowed')
  using folder = mkdtempDisposableSync(join(tmpdir(), 'tandem-lease-'))
  const options = ['--run-dir', folder.path, '--beat-dir', folder.path, '--hurry', 'yes']
  const lease = spawn('unshare', ['-n', 'perl', 'bin/lease', ...options])
  onTestFinished(() => void lease.kill())
  await expect.poll(() => existsSync(join(folder.path, 'lease.sock'))).toBe(true)
  expect(execFileSync('chrt', ['-p', `${lease.pid}`], { encoding: 'utf8' })).toContain('SCHED_RR')
})
