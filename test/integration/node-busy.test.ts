/** Slow work and pauses of tandemd must not cost a node its address, and the log must name their real cause. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { getPriority } from 'node:os'
import { join } from 'node:path'
import { beforeAll, beforeEach, expect, test } from 'vitest'
import { ask } from '../../src/cli/frame/client.ts'
import { mistakes } from '../config/largeFiles.ts'
import { processesOf } from '../hosts/host.ts'
import { signal, wake } from '../hosts/shell.ts'
import {
  calls,
  configure,
  ip,
  leased,
  logFromNow,
  outlast,
  patienceMs,
  pidOf,
  runs,
  sleep,
  startNodes,
  status,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const files = {
  haCf: `${leased}auto_failback off\nping 10.78.0.254\nucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nnode alpha beta\n`,
  haresources: 'alpha name=web 10.77.0.100/24/eth0 svc::web\n',
}
/** Longer than a lease and the delay of the kernel. */
const leaseMs = 4_000
let logged: () => string

useNodes({ eachTest: 'clean hosts' })
beforeAll(() => testbed.gateway())
beforeEach(async () => {
  await startNodes(testbed, testbed.nodes.values(), files, runs('web', 'alpha'))
  logged = logFromNow(alpha)
})

const reload = () => ask(alpha.runDir, { verb: 'reload' }, { timeoutMs: 60_000 })

async function expectUndisturbed(): Promise<void> {
  await outlast([alpha, beta], 500)
  expect(logged()).not.toMatch(/kernel removed|isolated|is dead/)
  expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])
}

test('large broken files are refused, and the address stays', async () => {
  for (const text of Object.values(mistakes)) {
    configure(alpha, { haCf: files.haCf + text(200_000), haresources: files.haresources + text(200_000) })
    expect(await reload()).toMatchObject({ answer: { code: 1, text: expect.stringContaining('files have errors') } })
  }
  await expectUndisturbed()
})

test('thousands of words that are no error are refused too', async () => {
  const words = Array.from({ length: 5_000 }, (_, nth) => `word${nth}`).join(' ')
  configure(alpha, { haresources: `${files.haresources}alpha ${words}\n` })
  expect(await reload()).toMatchObject({ answer: { code: 4, text: expect.stringContaining('too many for a reload') } })
  await expectUndisturbed()
})

test('the leases are renewed while the reading of the files hangs, and a reading that dies changes nothing', async () => {
  const answer = reload()
  const reader = () => processesOf(alpha.host).find(({ command }) => command.startsWith('tandem-read-files'))?.pid
  await until('the process that reads', patienceMs, () => reader() !== undefined, 1)
  const pid = reader()
  signal(pid!, 'SIGSTOP')
  await outlast(alpha, leaseMs)
  signal(pid!, 'SIGKILL')
  expect(await answer).toMatchObject({ answer: { code: 1, text: expect.stringContaining('could not be checked') } })
  await expectUndisturbed()
  expect(await reload()).toMatchObject({ answer: { code: 0 } })
})

test('reloads and questions without a break leave the address alone', async () => {
  const endMs = performance.now() + 2 * leaseMs
  const repeat = async (work: () => Promise<unknown>): Promise<void> => {
    while (performance.now() < endMs) await work()
  }
  const reloaded = async (): Promise<void> => expect(await reload()).toMatchObject({ answer: { code: 0 } })
  await Promise.all([repeat(reloaded), ...Array.from({ length: 20 }, () => repeat(() => status(alpha)))])
  await expectUndisturbed()
})

test('after a pause at the end of a reload, the log blames the pause', async () => {
  const pid = pidOf(alpha, 'tandemd')!
  await reload()
  signal(pid, 'SIGSTOP')
  await sleep(5_500) // longer than the time limit for a write of the state
  wake(pid)
  await until('the message', patienceMs, () => /tandemd did not run for \d+\.\d s/.test(logged()))
  await untilStatus(alpha, 'the group', runs('web', 'alpha'))
  expect(logged()).not.toMatch(/authkeys|disk does not answer/)
})

test('resources and respawn programs do not inherit the priority of tandemd', async () => {
  expect(getPriority(pidOf(alpha, 'tandemd')!)).toBe(-10)
  const program = join(alpha.configDir, 'resource.d', 'niceness')
  const noted = join(alpha.host.dir, 'svc', 'nice')
  writeFileSync(noted, '')
  const script = `case $1 in status) grep -q start ${noted} && echo running ;; *) echo "$1 $(nice)" >>${noted} ;; esac`
  writeFileSync(program, `#!/bin/sh\n${script}\n[ "$1" != respawn ] || sleep 60\n`, { mode: 0o755 })
  const haCf = `${files.haCf}respawn root ${program} respawn\n`
  const haresources = files.haresources.replace('\n', ' niceness\n')
  configure(alpha, { haCf, haresources })
  await reload()
  const lines = (): string[] => readFileSync(noted, 'utf8').trim().split('\n').sort()
  await until('both programs', patienceMs, () => lines().length >= 2)
  expect(lines()).toEqual(['respawn 0', 'start 0'])
  rmSync(program)
})

test('a warning about this host ends with its cause, although the files on disk have errors by now', async () => {
  const warns = ({ problems }: { readonly problems: readonly { readonly code: string }[] }): boolean =>
    problems.some(({ code }) => code === 'HA218')
  configure(alpha, { haresources: `${files.haresources}beta 10.79.0.100/24/br5\n` })
  expect(await reload()).toMatchObject({ answer: { code: 0 } })
  configure(alpha, { haresources: 'nonsense\n' })
  await outlast(alpha, 5_500) // the next status checks again
  await untilStatus(alpha, 'the warning', warns)
  expect(warns((await status(alpha))!)).toBe(true)
  await ip(alpha, 'link add br5 type bridge')
  await untilStatus(alpha, 'the end of the warning', one => !warns(one))
})
