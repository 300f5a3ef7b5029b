/** Nagios gets each result in time while workers, gearmand and tandem-gearman are killed in the middle of checks. */
import { expect, onTestFinished, test } from 'vitest'
import { sleep, until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { isLong, rounds } from '../size.ts'
import { forGearman, openSite, programCount } from './gearman/site.ts'

const kills = rounds({ short: 6, long: 30 })
const checksPerKill = isLong ? 334 : 30
// 30 s is the shorter of Debian's two time limits. Nagios itself repeats a lost check only after ten minutes.
const [intervalS, timeoutS, serviceCount] = [isLong ? 4 : 2, 30, isLong ? 100 : 40]
const limitS = intervalS + timeoutS

test(`each check has a result in time while the parts are killed ${kills} times`, {
  ...needs(...forGearman),
  timeout: 3_600_000,
}, async () => {
  const names = Array.from({ length: serviceCount }, (_, n) => `s${n}`)
  const line = (n: number): string => `$USER1$/check_${n % programCount} 'sleep 0.2 && echo s${n} $$WHERE'`
  const site = await openSite({
    services: Object.fromEntries(names.map((name, n) => [name, line(n)])),
    intervalS,
    timeoutS,
  })
  onTestFinished(site.close)
  const workers = ['worker1', 'worker2']
  const start = (part: string): void =>
    part === 'gearmand' ? site.startGearmand() : part === 'bridge' ? site.startBridge() : site.startWorker(part)
  site.startNagios()
  for (const part of ['gearmand', ...workers, 'bridge']) start(part)

  // Every second kill of a worker takes both, so that none is left.
  const victims = [['bridge'], ['gearmand'], ['worker1'], ['bridge'], ['gearmand'], workers]
  for (let kill = 0; kill < kills; kill++) {
    await until('more results', 120_000, () => site.results().length >= (kill + 1) * checksPerKill, 300)
    await until('checks on the workers', 60_000, async () => (await site.onWorkers()) >= 2, 50)
    const parts = victims[kill % victims.length]!
    for (const part of parts) await site.end(part)
    await sleep(parts[0] === 'bridge' ? 500 : isLong ? 3_000 : 1_000) // 500 ms is RestartSec of the unit
    for (const part of parts) start(part)
  }

  const lastKillS = Date.now() / 1000
  const all = ['host', ...names]
  const answered = (): Set<string> =>
    new Set(site.results().flatMap(one => (one.atS > lastKillS + 1 ? [one.name] : [])))
  const isOver = (): boolean => answered().size === all.length || Date.now() / 1000 > lastKillS + limitS + 2
  await until('a result of each check after the last kill', 60_000, isOver, 300)

  const [results, endS] = [site.results(), Math.floor(Date.now() / 1000)]
  const longestGapS = (name: string): number => {
    const times = [results[0]!.atS, ...results.flatMap(one => (one.name === name ? [one.atS] : [])), endS]
    return Math.max(...times.slice(1).map((atS, n) => atS - times[n]!))
  }
  const by = (where: string): number => results.filter(({ output }) => output.includes(where)).length
  const log = site.read('nagios.log')
  const figures = {
    results: results.length,
    onWorkers: by('worker'),
    onBridge: by('bridge'),
    onNagios: by('nagios'),
    openWhenBridgeDied: log.match(/Job with id '\d+' doesn't exist/g)?.length ?? 0,
    longestGapS: Math.max(...all.map(longestGapS)),
    limitS,
  }
  console.log(JSON.stringify(figures))

  expect(all.filter(name => longestGapS(name) > limitS)).toEqual([])
  const isRight = ({ name, state, output }: (typeof results)[number]): boolean =>
    name === 'host' ? state === 'UP' : state === 'OK' && output.startsWith(`${name} `)
  expect(results.filter(one => !isRight(one))).toEqual([])
  // A broken pipe is a write in the moment of a kill; Nagios schedules that check again itself.
  expect(log.match(/.*(timed out|orphan|choked(?!.*Broken pipe)|SIGSEGV).*/gi)).toBeNull()
  // Without these, the kills would have proved nothing.
  for (const count of [figures.onWorkers, figures.onBridge, figures.openWhenBridgeDied])
    expect(count).toBeGreaterThan(0)
})
