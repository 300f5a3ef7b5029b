/** The exact lease of whole nodes across reloads and restarts, and when the manager, nft or the peer fails. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, statSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { inNetwork } from '../hosts/place.ts'
import { childrenOf, statOf } from '../hosts/processes.ts'
import { run, signal } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import {
  calls,
  configure,
  ended,
  freeze,
  freezeManager,
  graceMs,
  hasAddress,
  ip,
  log,
  logFromNow,
  outlast,
  patienceMs,
  peer,
  pidOf,
  powerLoss,
  renewerOf,
  restartBeat,
  restartManager,
  runIn,
  runs,
  shutDown,
  sleep,
  startDaemon,
  startNodes,
  type,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { bothAddresses, expectAllAnswers, haCfAt, holders, untilSettled, useWatchedNodes } from './shortTimes.ts'
import { alpha, beta, testbed } from './useNodes.ts'

useWatchedNodes()

const withNft = needs('nftables')
const vip = '10.78.0.100'
/** The short form has nearly the longest deadtime that needs the exact lease, so that a busy machine loses none. */
const deadtimeMs = isLong ? 1_000 : 2_800
const exact = `keepalive 100ms\ndeadtime ${deadtimeMs}ms\n`
const filesWith = (times: string) => ({
  haCf: `${times}initdead 30\nbcast eth0\nping 10.78.0.254\nauto_failback off\nnode alpha beta\n`,
  haresources: `alpha name=lb ${vip}/24/eth1\n`,
})

async function startPair(): Promise<void> {
  await testbed.gateway()
  await startNodes(testbed, [alpha, beta], filesWith(exact), status => well(status) && runs('lb', 'alpha')(status))
}

const tables = () => run(inNetwork(alpha.host.place, ['nft', 'list', 'tables']))

/**
 * Pings the address from the switch. The result ends that, and returns the requests without an answer, and when they were sent.
 * @param steps when each step of the test began.
 */
function watchAnswers(steps: readonly (readonly [number, string])[] = []): () => Promise<string[]> {
  const [file, ...args] = inNetwork(testbed.lan, ['ping', '-n', '-D', '-i', '0.02', vip])
  const ping = spawn(file!, args)
  onTestFinished(() => void ping.kill())
  let output = ''
  ping.stdout.on('data', chunk => {
    output += chunk
  })
  const answered = () => [...output.matchAll(/bytes from .* icmp_seq=(\d+)/g)].map(([, seq]) => Number(seq))
  return async () => {
    const before = answered().length
    await until('more answers', patienceMs, () => answered().length > before + 5)
    ping.kill()
    await once(ping, 'close')
    const all = new Set(answered())
    const timeOf = (seq: number): string => {
      const [, seconds] = new RegExp(`\\[([\\d.]+)].* icmp_seq=${seq} `).exec(output) ?? []
      const [, step] = steps.findLast(([atMs]) => atMs <= 1000 * Number(seconds)) ?? []
      return seconds === undefined ? '' : ` after ${new Date(1000 * Number(seconds)).toISOString()} ${step ?? ''}`
    }
    return Array.from({ length: Math.max(...all) }, (_, at) => at + 1)
      .filter(seq => !all.has(seq))
      .map(seq => `${seq}${timeOf(seq - 1)}`)
  }
}

const nftOfAlpha = (): number => childrenOf(pidOf(alpha, 'tandemd')!).find(child => statOf(child)?.name === 'nft')!

/** Beside the exact lease the lifetime is only a backstop, of at most 12 s. */
const backstop = /valid_lft (\d|1[0-2])sec/

const troubles: Record<string, () => Promise<unknown>> = {
  async 'a pause of the manager'() {
    const thaw = freezeManager(alpha)
    await sleep(4_000)
    thaw()
  },
  async 'a kill of the manager'() {
    signal(pidOf(alpha, 'tandemd')!, 'SIGKILL')
    await ended(alpha.daemon!)
    await sleep(1_000)
    startDaemon(testbed, alpha)
  },
  'a restart of the manager': () => restartManager(testbed, alpha),
  'a reload': async () => expect((await type(alpha, 'reload')).code).toBe(0),
  'a restart of tandem-beat': () => restartBeat(alpha),
}

const departures = {
  'shut down': () => shutDown(beta, alpha),
  async 'without power'() {
    await powerLoss(testbed, beta)
    await untilStatus(alpha, 'the death of beta', now => peer(now, 'beta').state === 'dead')
  },
}

for (const [deadtime, service, line, departure, form] of [
  [1, '', '', 'shut down'],
  [1, 'svc::web', '', 'without power'],
  [4, 'svc::web', '', 'shut down'],
  [1, 'svc::web', '', 'shut down', 'long form'],
  [4, '', '', 'without power', 'long form'],
  [4, 'svc::web', 'exact_lease off', 'shut down', 'long form'],
] as const)
  test(
    `pauses, kills, restarts and reloads silence and move nothing, also with the peer ${departure}: ${[`deadtime ${deadtime}`, service, line].filter(Boolean).join(', ')}`,
    needs('nftables', form),
    async () => {
      const files = { haCf: `${haCfAt(deadtime)}${line}\n`, haresources: `alpha name=lb ${bothAddresses} ${service}\n` }
      await startNodes(testbed, [alpha, beta], files)
      expect(await untilSettled()).toBe(alpha)
      const beganMs = await holders.untilOnly('alpha')
      const [ofAlpha, ofBeta] = [logFromNow(alpha), logFromNow(beta)]
      for (const isAlone of [false, true]) {
        if (isAlone) await departures[departure]()
        for (const [name, trouble] of Object.entries(troubles)) {
          await trouble()
          await untilStatus(alpha, 'the group on alpha', runs('lb', 'alpha'))
          await outlast(alpha, 1_000)
          await expectAllAnswers(alpha, beganMs, `${name}, ${isAlone ? 'alone' : 'with the peer'}:`)
        }
      }
      await outlast(alpha, 1_000 * deadtime)
      await expectAllAnswers(alpha, beganMs)
      expect([calls(alpha), calls(beta)]).toEqual([service ? ['start web'] : [], []])
      expect(ofAlpha()).not.toMatch(/Running IPaddr2/)
      expect(ofBeta()).not.toMatch(/is dead|Running IPaddr2/)
    },
  )

test(
  'while the manager is frozen, the peer may freeze too, shut down and start again: the address answers',
  withNft,
  async () => {
    await startNodes(testbed, [alpha, beta], { haCf: haCfAt(1), haresources: `alpha name=lb ${bothAddresses}\n` })
    expect(await untilSettled()).toBe(alpha)
    const beganMs = await holders.untilOnly('alpha')
    const events: Record<string, () => Promise<unknown>> = {
      async 'its manager pauses'() {
        const thaw = freezeManager(beta)
        await sleep(2_000)
        thaw()
      },
      async 'it shuts down'() {
        signal(pidOf(beta, 'tandemd')!, 'SIGTERM')
        await ended(beta.daemon!)
      },
      async 'it starts'() {
        startDaemon(testbed, beta)
        await untilStatus(beta, 'a heartbeat of alpha', now => peer(now, 'alpha').silentS !== undefined)
      },
    }
    for (const [name, event] of Object.entries(events)) {
      const thaw = freezeManager(alpha)
      await event()
      await sleep(2_000)
      thaw()
      await outlast(alpha, 1_000)
      await expectAllAnswers(alpha, beganMs, `${name}:`)
    }
    expect(await untilSettled()).toBe(alpha)
  },
)

test(
  'reloads between both kinds of lease and none, restarts of both daemons, frozen helpers and the death of the peer cost no packet',
  withNft,
  async () => {
    await startPair()
    expect(log(alpha)).toContain('service addresses have an exact lease of')
    const steps: [number, string][] = []
    const begin = (step: string) => steps.push([Date.now(), `(${step})`])
    const [lost, ofBeta] = [watchAnswers(steps), logFromNow(beta)]
    const usual = 'keepalive 1\ndeadtime 10\n'
    for (const times of [exact, `${usual}exact_lease off\n`, exact, `${exact}exact_lease off\n`, usual, exact]) {
      begin(`reload ${steps.length + 1}`)
      for (const node of [alpha, beta]) {
        configure(node, filesWith(times))
        expect((await type(node, 'reload')).code).toBe(0)
      }
      await untilStatus(alpha, 'all is well', well)
      if (times === `${exact}exact_lease off\n`)
        await expect.poll(() => ip(alpha, `-o addr show to ${vip}`)).toContain('valid_lft forever')
      await outlast([alpha, beta], deadtimeMs)
      await expect.poll(async () => (await tables()).includes('tandem')).toBe(!times.includes('off'))
    }
    begin('restart of tandemd')
    signal(pidOf(alpha, 'tandemd')!, 'SIGUSR2')
    await ended(alpha.daemon!)
    await sleep(deadtimeMs)
    startDaemon(testbed, alpha)
    await untilStatus(alpha, 'an answer', () => true)
    begin('restart of tandem-beat')
    await restartBeat(alpha) // at once, as in an upgrade
    const newBeat = pidOf(alpha, 'beat')!
    signal(newBeat, 'SIGSTOP')
    await sleep(deadtimeMs / 2)
    signal(newBeat, 'SIGCONT')
    await untilStatus(alpha, 'all is well', well)
    await expect.poll(() => ip(alpha, `-o addr show to ${vip}`)).toMatch(backstop)
    begin('frozen helpers')
    freeze([nftOfAlpha(), ...renewerOf(alpha)])
    await outlast([alpha, beta], deadtimeMs)
    expect(ofBeta()).not.toMatch(/is dead|Running IPaddr2/)
    begin('death of beta')
    await powerLoss(testbed, beta)
    await until('beta counts as dead', patienceMs, () => /beta.* is dead/.test(log(alpha)))
    await outlast(alpha, deadtimeMs)
    const unanswered = await lost()
    expect(unanswered, `no answer to ${unanswered.slice(0, 5)}\n${log(alpha)}`).toEqual([])
  },
)

test('a pause of the waiting node for nearly a deadtime costs no packet', withNft, async () => {
  await startPair()
  const lost = watchAnswers()
  const daemons = [pidOf(beta, 'beat')!, pidOf(beta, 'tandemd')!]
  for (const pid of daemons) signal(pid, 'SIGSTOP')
  await sleep(deadtimeMs - 200)
  for (const pid of daemons) signal(pid, 'SIGCONT')
  await untilStatus(alpha, 'all is well', well)
  expect(await lost(), log(alpha)).toEqual([])
})

// Each takes the whole grace, so the short form has only one.
for (const [how, form] of [['SIGKILL'], ['SIGUSR2', 'long form']] as const)
  test(
    `the peer takes the address when only the manager ends with ${how}, and stays away`,
    needs('nftables', form),
    async () => {
      await startPair()
      signal(pidOf(alpha, 'tandemd')!, how)
      await untilStatus(beta, 'the address on beta', runs('lb', 'beta'), graceMs + patienceMs)
      expect(await hasAddress(alpha, vip)).toBe(false)
      startDaemon(testbed, alpha)
      await untilStatus(alpha, 'all is well', status => well(status) && runs('lb', 'beta')(status))
      expect(await hasAddress(alpha, vip)).toBe(false)
    },
  )

test('last-resort reads the grace of 14 s, also after a restart of the manager', withNft, async () => {
  await startPair()
  const timingWords = () => readFileSync(`${alpha.runDir}/held`, 'utf8').split('\n')[0]!.split(' ').slice(0, 4)
  const wanted = ['timing', '100', `${deadtimeMs}`, `${graceMs}`]
  await expect.poll(timingWords).toEqual(wanted)
  signal(pidOf(alpha, 'tandemd')!, 'SIGUSR2')
  await ended(alpha.daemon!)
  const { mtimeMs } = statSync(`${alpha.runDir}/held`)
  startDaemon(testbed, alpha)
  await until('a new file', patienceMs, () => statSync(`${alpha.runDir}/held`).mtimeMs !== mtimeMs)
  await expect.poll(timingWords).toEqual(wanted)
})

test(
  'if nft fails for good, the address does without a lease, and status says so until a reload finds nft working',
  withNft,
  async () => {
    await startPair()
    await runIn(alpha.host, ['sh', '-c', 'mount --bind /bin/false "$(command -v nft)"'])
    const lost = watchAnswers()
    signal(nftOfAlpha(), 'SIGKILL')
    await run(inNetwork(alpha.host.place, ['nft', 'add table inet other'])) // Tandem then writes its rules again
    await untilStatus(alpha, 'the warning', ({ problems }) => problems.some(({ code }) => code === 'LEASE'), 40_000)
    await expect.poll(() => ip(alpha, `-o addr show to ${vip}`)).toContain('valid_lft forever')
    await untilStatus(alpha, 'the address on alpha', runs('lb', 'alpha'))
    expect((await type(alpha, 'reload')).code).toBe(0)
    await expect
      .poll(() => log(alpha))
      .toMatch(/HA125.*the exact lease would prevent that, but nft fails \(exit code 1\)/)
    await runIn(alpha.host, ['sh', '-c', 'umount --lazy "$(command -v nft)"'])
    expect((await type(alpha, 'reload')).code).toBe(0)
    await untilStatus(alpha, 'no warning', ({ problems }) => problems.length === 0)
    await expect.poll(() => ip(alpha, `-o addr show to ${vip}`)).toMatch(backstop)
    expect(await hasAddress(beta, vip)).toBe(false)
    expect(await lost(), log(alpha)).toEqual([])
  },
)
