/**
 * The real kernel, nft and bin/lease: a server and a client, each a network namespace. The test process is the manager, and stands in
 * for tandem-beat. The lease is long here, so that a busy machine does not lose it.
 */
import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect, createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterEach, beforeAll, beforeEach, expect, onTestFinished } from 'vitest'
import type { RenewerState } from '../../src/agents/address/renewer.ts'
import type { ServiceAddress } from '../../src/agents/base/addresses.ts'
import { createHost } from '../../src/agents/host.ts'
import { lateEndMs, leaseMs, lifetimeSeconds } from '../../src/common/lease.ts'
import type { Timing } from '../../src/common/types.ts'
import { raisePriority } from '../../src/daemon/host/leaseInUse.ts'
import { nowMs } from '../../src/system/clock.ts'
import { ownProgram } from '../../src/system/program.ts'
import { inNetwork, newPlace, type Place } from '../hosts/place.ts'
import { patienceMs, run, sleep, until } from '../hosts/shell.ts'
import { endChildren, isRenewer, ownChild } from './ownKeeper.ts'

export const timing = {
  keepaliveMs: 1_000,
  warntimeMs: 3_000,
  deadtimeMs: 6_000,
  initdeadMs: 20_000,
  exactLease: true,
} as const
export const v4 = { family: 4, address: '10.9.0.9', prefix: 24, device: 'eth0' } as const
export const v6 = { family: 6, address: 'fd09::9', prefix: 64, device: 'eth0' } as const
export const other = { ...v4, address: '10.9.0.10' }
/** The key of the lease in the set of timers. */
export const leaseKey = '0x00020200'

export const testbed = {} as {
  server: Place
  client: Place
  dir: string
  host: ReturnType<typeof createHost>
  reports: { type: string; text: string }[]
  /** While this is set, nft gets its commands this late. */
  nftDelayMs: number | undefined
  transactions: number
  /** The words before the command line of the next renewer. */
  launcher: readonly string[]
}

export const onServer = (script: string) => run(inNetwork(testbed.server, ['sh', '-ec', script]))
export const onClient = (script: string) => run(inNetwork(testbed.client, ['sh', '-ec', script]))
const now = (script: string) =>
  execFileSync('nsenter', [`--net=${testbed.server.netns}`, 'sh', '-c', script], { encoding: 'utf8' })

/** Returns the status of each address. */
export async function newManager(wanted: readonly ServiceAddress[] = [], times: Timing = timing, realtime = false) {
  testbed.host?.close()
  testbed.host = createHost({
    runDir: testbed.dir,
    leaseSeconds: lifetimeSeconds(times),
    lease: { timing: times, realtime, beatDir: testbed.dir, isUnit: false },
    report: report => void testbed.reports.push(report),
    spawnChild(file, args, events) {
      const before = isRenewer(file) ? testbed.launcher : []
      const child = ownChild('nsenter', [`--net=${testbed.server.netns}`, ...before, file, ...args], events)
      return {
        ...child,
        write(text) {
          if (text.startsWith('add table')) testbed.transactions++
          if (testbed.nftDelayMs && text.startsWith('add table'))
            setTimeout(() => child.write(text), testbed.nftDelayMs).unref()
          else child.write(text)
        },
      }
    },
    sysctl: {
      read: path => now(`cat /proc/sys/net/${path}`),
      write: (path, value) => void now(`echo ${value} >/proc/sys/net/${path}`),
    },
  })
  await testbed.host.addresses.resume(wanted)
  return (await testbed.host.addresses.adopt(wanted)).map(({ status }) => status)
}

/** Ends the manager and the renewer. An address that is then silent while it is still on its interface was silenced by nftables. */
export async function crash(): Promise<void> {
  testbed.host.close()
  await endChildren()
}

export function useLeaseTestbed(): void {
  beforeAll(raisePriority) // as tandemd
  beforeEach(async () => {
    const dir = mkdtempSync(join(tmpdir(), 'tandem-exact-'))
    Object.assign(testbed, { dir, reports: [], nftDelayMs: undefined, transactions: 0, launcher: [] })
    testbed.server = await newPlace()
    testbed.client = await newPlace()
    const up = (n: number) =>
      `ip addr add 10.9.0.${n}/24 dev eth0; ip addr add fd09::${n}/64 dev eth0 nodad; ip link set eth0 up`
    await onServer(`ip link add eth0 type veth peer name eth0 netns ${testbed.client.pid}; ${up(1)}`)
    await onClient(up(2))
    await expect.poll(() => pings('fd09::1')).toBe(true)
    await newManager()
  })
  afterEach(async () => {
    await crash()
    await Promise.all([testbed.server.close(), testbed.client.close()])
    rmSync(testbed.dir, { recursive: true, force: true })
  })
}

export const pings = (address: string) =>
  onClient(`ping -c 1 -W 0.5 ${address}`).then(
    () => true,
    () => false,
  )
export const answers = (address: string) => until(`an answer of ${address}`, patienceMs, () => pings(address))
export const shown = (address: string) => onServer(`ip -o addr show to ${address}`)
export const isThere = async (address: string) => (await shown(address)) !== ''
export const whole = () => nowMs() + leaseMs(timing)
export const past = (untilMs: number) => sleep(untilMs + lateEndMs(timing) - nowMs())
export const changes = () => testbed.reports.flatMap(({ type }) => (type === 'note' ? [] : type))

/** Resolves when the renewer has removed the address. Fails if the lifetime of the address could have done that. */
export async function removed(address: string): Promise<void> {
  for (let line = await shown(address); line !== ''; line = await shown(address)) {
    expect(Number(/valid_lft (\d+)sec/.exec(line)?.[1] ?? 0), line).toBeGreaterThan(2)
    await sleep(50)
  }
}

/** Starts the addresses with a lease of 3 s, much less than their lifetime. Returns when it ends. */
export async function startBriefly(...addresses: readonly ServiceAddress[]): Promise<number> {
  const untilMs = nowMs() + 3_000
  expect(await testbed.host.addresses.add(addresses, untilMs), JSON.stringify(testbed.reports)).toEqual({ ok: true })
  return untilMs
}

/** Calls `work` now and every 300 ms, until the test is over or the returned function is called. */
function again(work: () => unknown): () => void {
  const timer = setInterval(work, 300)
  onTestFinished(() => clearInterval(timer))
  work()
  return () => clearInterval(timer)
}

export const keepRenewing = () => again(() => testbed.host.addresses.renew(whole()))

/** Listens as tandem-beat does. Resolves when the renewer has connected. */
export async function standInForBeat(onConnection: (socket: Socket) => void = () => {}) {
  const heard: string[] = []
  let renewer: Socket | undefined
  const server = createServer(socket => {
    renewer = socket.on('error', () => {})
    createInterface({ input: socket })
      .on('line', line => heard.push(line))
      .on('error', () => {})
    onConnection(socket)
  }).listen(join(testbed.dir, 'renewal.sock'))
  onTestFinished(() => {
    renewer?.destroy()
    server.close()
  })
  await once(server, 'connection')
  const tell = (line: string) => void renewer?.write(`${line}\n`)
  return {
    heard,
    tell,
    /** Keeps the lease 2 s ahead. The returned function ends that, and says when the lease ends. */
    extend(): () => number {
      let untilMs = 0
      const stop = again(() => {
        untilMs = Math.floor(nowMs() + 2_000)
        tell(`until ${untilMs}`)
      })
      return () => {
        stop()
        return untilMs
      }
    },
  }
}

export const renewerPid = () => Number(readFileSync(join(testbed.dir, 'lease.pid'), 'utf8'))

/** Asks the renewer for its state, as a second manager would. */
export async function lookAtRenewer(): Promise<RenewerState> {
  const socket = connect(join(testbed.dir, 'lease.sock'))
  socket.write('hello\n')
  const [line] = await once(createInterface({ input: socket }), 'line')
  socket.destroy()
  return JSON.parse(line)
}

/** Starts a renewer without a manager, as systemd does. */
export async function startRenewer(): Promise<void> {
  const options = ['--run-dir', testbed.dir, '--beat-dir', testbed.dir, '--stay']
  const ignored = { line() {}, complaint() {}, ended() {} }
  rmSync(join(testbed.dir, 'lease.sock'), { force: true })
  ownChild('nsenter', [`--net=${testbed.server.netns}`, ownProgram('lease'), ...options], ignored)
  await expect.poll(() => existsSync(join(testbed.dir, 'lease.sock'))).toBe(true)
  await lookAtRenewer()
}

/** Starts a renewer that can be delayed. Returns a function that sets the Perl code to run before each frame for a `$timer`. */
export async function hookedRenewer(): Promise<(code: string) => void> {
  const hook = join(testbed.dir, 'hook.pl')
  const program = `BEGIN {
    *CORE::GLOBAL::send = sub (*$$;$) {
      our $timer = $_[3] && unpack('S', $_[3]) == 17 && unpack 'x50 n', $_[1];
      do '${hook}' if $timer;
      $_[3] ? CORE::send $_[0], $_[1], $_[2], $_[3] : CORE::send $_[0], $_[1], $_[2];
    };
  }
  sub wait_ms { select undef, undef, undef, $_[0] / 1000 }
  do shift;`
  await crash()
  testbed.launcher = ['perl', '-e', program]
  await newManager()
  return code => writeFileSync(hook, code)
}
