/** The exact lease of whole nodes across reloads and restarts, and when the manager, nft or the peer fails. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, statSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { inNetwork } from '../hosts/place.ts'
import { peek, run, signal } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import {
  configure,
  ended,
  hasAddress,
  ip,
  log,
  logMark,
  outlast,
  patienceMs,
  pidOf,
  powerLoss,
  restartBeat,
  runIn,
  runs,
  sleep,
  startDaemon,
  startNodes,
  type,
  until,
  untilStatus,
  well,
} from './nodeLab.ts'
import { alpha, beta, lab, useNodes } from './useNodes.ts'

useNodes({ eachTest: 'new hosts' })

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
  await lab.gateway()
  await startNodes(lab, [alpha, beta], filesWith(exact), status => well(status) && runs('lb', 'alpha')(status))
}

const tables = () => run(inNetwork(alpha.host.place, ['nft', 'list', 'tables']))

/** Pings the address from the switch. The result ends that, and returns the requests without an answer, and when they were sent. */
function watchAnswers(): () => Promise<string[]> {
  const [file, ...args] = inNetwork(lab.lan, ['ping', '-n', '-D', '-i', '0.02', vip])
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
      return seconds === undefined ? '' : ` after ${new Date(1000 * Number(seconds)).toISOString()}`
    }
    return Array.from({ length: Math.max(...all) }, (_, at) => at + 1)
      .filter(seq => !all.has(seq))
      .map(seq => `${seq}${timeOf(seq - 1)}`)
  }
}

const childOfAlpha = (name: 'nft' | 'tandem-lease'): number | undefined => {
  const pid = pidOf(alpha, 'tandemd')
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ').map(Number)
  return children.find(child => peek(`/proc/${child}/comm`) === `${name}\n`)
}

test(
  'reloads between both kinds of lease and none, restarts of both daemons, frozen helpers and the death of the peer cost no packet',
  withNft,
  async () => {
    await startPair()
    expect(log(alpha)).toContain('service addresses have an exact lease of')
    const [lost, ofBeta] = [watchAnswers(), logMark(beta)]
    for (const times of [exact, 'keepalive 1\ndeadtime 10\n', exact, `${exact}exact_lease off\n`, exact]) {
      for (const node of [alpha, beta]) {
        configure(node, filesWith(times))
        expect((await type(node, 'reload')).code).toBe(0)
      }
      await untilStatus(alpha, 'all is well', well)
      if (times.includes('off'))
        await expect.poll(() => ip(alpha, `-o addr show to ${vip}`)).toContain('valid_lft forever')
      await outlast([alpha, beta], deadtimeMs)
      await expect.poll(async () => (await tables()).includes('tandem')).toBe(times === exact)
    }
    signal(pidOf(alpha, 'tandemd')!, 'SIGUSR2')
    await ended(alpha.daemon!)
    await sleep(deadtimeMs)
    startDaemon(lab, alpha)
    await untilStatus(alpha, 'an answer', () => true)
    await restartBeat(alpha) // at once, as in an upgrade
    const newBeat = pidOf(alpha, 'beat')!
    signal(newBeat, 'SIGSTOP')
    await sleep(deadtimeMs / 2)
    signal(newBeat, 'SIGCONT')
    await untilStatus(alpha, 'all is well', well)
    await expect.poll(() => ip(alpha, `-o addr show to ${vip}`)).toMatch(/valid_lft [0-3]sec/)
    for (const name of ['nft', 'tandem-lease'] as const) signal(childOfAlpha(name)!, 'SIGSTOP')
    await outlast([alpha, beta], deadtimeMs)
    expect(ofBeta()).not.toMatch(/is dead|Running IPaddr2/)
    await powerLoss(lab, beta)
    await until('beta counts as dead', patienceMs, () => /beta.* is dead/.test(log(alpha)))
    await outlast(alpha, deadtimeMs)
    expect(await lost(), log(alpha)).toEqual([])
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

// After SIGUSR2 the peer waits 21 s, too long for the short form.
for (const [how, form] of [['SIGKILL'], ['SIGUSR2', 'long form']] as const)
  test(
    `the peer takes the address when only the manager ends with ${how}, and stays away`,
    needs('nftables', form),
    async () => {
      await startPair()
      signal(pidOf(alpha, 'tandemd')!, how)
      await untilStatus(beta, 'the address on beta', runs('lb', 'beta'), 40_000)
      expect(await hasAddress(alpha, vip)).toBe(false)
      startDaemon(lab, alpha)
      await untilStatus(alpha, 'all is well', status => well(status) && runs('lb', 'beta')(status))
      expect(await hasAddress(alpha, vip)).toBe(false)
    },
  )

test('last-resort reads the longer deadtime until a restarted manager has the exact lease again', withNft, async () => {
  await startPair()
  const timingLine = () => readFileSync(`${alpha.runDir}/held`, 'utf8').split('\n')[0]
  signal(pidOf(alpha, 'tandemd')!, 'SIGUSR2')
  await ended(alpha.daemon!)
  const beat = pidOf(alpha, 'beat')!
  signal(beat, 'SIGSTOP')
  const { ino } = statSync(`${alpha.runDir}/held`)
  startDaemon(lab, alpha)
  await until('a new file', patienceMs, () => statSync(`${alpha.runDir}/held`).ino !== ino, 2)
  expect(timingLine()).toBe('timing 100 15400 5000')
  signal(beat, 'SIGCONT')
  await expect.poll(timingLine).toBe(`timing 100 ${deadtimeMs} 5000`)
})

test(
  'if nft fails for good, the address does without a lease, and status says so until a reload finds nft working',
  withNft,
  async () => {
    await startPair()
    await runIn(alpha.host, ['sh', '-c', 'mount --bind /bin/false "$(command -v nft)"'])
    const lost = watchAnswers()
    signal(childOfAlpha('nft')!, 'SIGKILL')
    await run(inNetwork(alpha.host.place, ['nft', 'add table inet other'])) // Tandem then writes its rules again
    await untilStatus(alpha, 'the warning', ({ problems }) => problems.some(({ code }) => code === 'LEASE'), 40_000)
    await expect.poll(() => ip(alpha, `-o addr show to ${vip}`)).toContain('valid_lft forever')
    await untilStatus(alpha, 'the address on alpha', runs('lb', 'alpha'))
    expect((await type(alpha, 'reload')).code).toBe(0)
    await expect
      .poll(() => log(alpha))
      .toMatch(/HA125.*the exact lease would prevent that, but nft fails \(exit code 1\)/)
    await runIn(alpha.host, ['sh', '-c', 'umount "$(command -v nft)"'])
    expect((await type(alpha, 'reload')).code).toBe(0)
    await untilStatus(alpha, 'no warning', ({ problems }) => problems.length === 0)
    await expect.poll(() => ip(alpha, `-o addr show to ${vip}`)).toMatch(/valid_lft [0-3]sec/)
    expect(await hasAddress(beta, vip)).toBe(false)
    expect(await lost(), log(alpha)).toEqual([])
  },
)
