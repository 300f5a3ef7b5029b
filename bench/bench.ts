/** `npm run bench`: runs each case many times with each timing, and prints medians and ranges. */
import { parseArgs } from 'node:util'
import { type MeasuredCluster, startServing } from '../test/hosts/measuredCluster.ts'
import type { Timing } from '../test/hosts/product.ts'
import { closeOnSignal, setUp } from '../test/hosts/setup.ts'
import { nowMs } from '../test/hosts/shell.ts'
import { type Count, cell, type Row, type Spread, summary } from '../test/hosts/stats.ts'
import { coldStart, healedCut, idle, soak } from './benchCases.ts'
import { missedLimits } from './caseLimits.ts'
import { beatStopped, bothKilled, bothStopped, type Case, daemonKill, powerLoss, takeover } from './cases.ts'
import { load } from './load.ts'
import { studies, studyOptions, usageOfStudies } from './studies.ts'
import type { Study } from './study.ts'

interface Entry {
  readonly run: Case
  /** The maximum number of runs, for cases that take long or always give the same figures. */
  readonly maxRuns?: number
  /** Skip the case with timings that are too short for address leases, see `hasLease`. */
  readonly needsLease?: boolean
  /** Run the case only if `--cases` names it. */
  readonly onRequest?: boolean
}

const cases: Readonly<Record<string, Entry>> = {
  crash: { run: powerLoss },
  takeover: { run: takeover },
  daemonKill: { run: daemonKill },
  bothKilled: { run: bothKilled, needsLease: true },
  bothStopped: { run: bothStopped, needsLease: true },
  beatStopped: { run: beatStopped, needsLease: true },
  heal: { run: healedCut },
  start: { run: coldStart },
  idle: { run: idle, maxRuns: 1 },
  soak: { run: soak, maxRuns: 1, onRequest: true },
  load: { run: load, maxRuns: 1, onRequest: true },
}

const defaultCases = Object.keys(cases).filter(key => !cases[key]?.onRequest)

const timings: Readonly<Record<string, Timing>> = {
  '1s/10s': { keepaliveMs: 1000, warntimeMs: 5000, deadtimeMs: 10_000 },
  '500ms/5s': { keepaliveMs: 500, warntimeMs: 1500, deadtimeMs: 5000 },
  '200ms/2s': { keepaliveMs: 200, warntimeMs: 1000, deadtimeMs: 2000 },
  '100ms/500ms': { keepaliveMs: 100, warntimeMs: 250, deadtimeMs: 500 },
}

/**
 * The cases here watch when the kernel removes an address, so they need the lease by lifetime. `npm run suite -- short-times` tries
 * the exact lease of shorter times.
 */
const hasLease = ({ keepaliveMs, deadtimeMs }: Timing): boolean => deadtimeMs >= 4 * keepaliveMs + 2600

const usage = `usage: npm run bench -- [--json] [--runs N] [--cases A,B] [--timing T,T] [--addresses N]
       npm run bench -- --peers [--json] [--runs N]
  cases:   ${Object.keys(cases).join(' ')}
  timings: ${Object.keys(timings).join(' ')} (default: 1s/10s and 100ms/500ms)
  addresses: number of addresses in the group, 1 to 100 (default 1); the client uses only the first
${usageOfStudies}`

/** The text of haresources: one group with this number of addresses, at home on alpha. */
const haresources = (addresses: number): string =>
  `alpha ${Array.from({ length: addresses }, (_, i) => `IPaddr2::10.77.0.${100 + i}/24/eth0`).join(' ')}\n`

type Table = Record<string, Record<string, Record<string, Spread | Count>>>

/** `root`: the folder of the source tree, with built programs. Returns the exit code: 1 if a run failed or a limit was missed, 2 for wrong options. */
export async function bench(root: string, argv: readonly string[]): Promise<number> {
  const { values } = parseArgs({
    args: [...argv],
    options: {
      json: { type: 'boolean' },
      peers: { type: 'boolean' },
      runs: { type: 'string' },
      cases: { type: 'string' },
      addresses: { type: 'string', default: '1' },
      timing: { type: 'string', default: '1s/10s,100ms/500ms' },
      ...studyOptions,
    },
  })
  const runs = Number(values.runs ?? 8)
  const addresses = Number(values.addresses)
  const badNumber = !(runs >= 1 && runs <= 1000 && addresses >= 1 && addresses <= 100)
  const asked = [...(values.cases?.split(',') ?? []), ...(values.peers ? ['peers'] : [])]
  const named = asked.length > 0 ? [...new Set(asked)] : defaultCases
  const wanted = named.filter(key => !studies[key])
  const chosen = values.timing.split(',')
  if (badNumber || wanted.some(key => !cases[key]) || chosen.some(key => !timings[key])) {
    console.error(usage)
    return 2
  }
  const table: Table = {}
  const failures: string[] = []
  const studyResults: Record<string, Study> = {}
  for (const key of named.filter(one => studies[one])) {
    const result = await studies[key]!(root, values)
    studyResults[key] = result
    failures.push(...result.failures)
  }
  for (const timing of wanted.length > 0 ? chosen : []) {
    const rows = await series({ root, name: timing, wanted, runs, resources: haresources(addresses) }, failures)
    for (const [key, found] of Object.entries(rows))
      failures.push(...missedLimits(key, found, timings[timing]!).map(text => `${timing} ${text}`))
    table[timing] = Object.fromEntries(Object.entries(rows).map(([key, found]) => [key, summary(found)]))
  }
  const figures = Object.fromEntries(Object.entries(studyResults).map(([key, study]) => [key, study.figures]))
  if (values.json) console.log(JSON.stringify({ timings: table, ...figures, failures }))
  else {
    for (const { text } of Object.values(studyResults)) console.log(`${text}\n`)
    if (wanted.length > 0) print(table, failures)
  }
  return failures.length > 0 ? 1 : 0
}

interface Plan {
  readonly root: string
  /** The name of the timing. */
  readonly name: string
  readonly wanted: readonly string[]
  readonly runs: number
  /** The text of haresources. */
  readonly resources: string
}

/** Runs all cases with one timing in one testbed. After a failed run it builds a new testbed. */
async function series({ root, name, wanted, runs, resources }: Plan, failures: string[]) {
  const timing = timings[name]!
  const rows: Record<string, Row[]> = {}
  const say = (text: string) => console.error(`# ${name} ${text}`)
  const open = async (): Promise<MeasuredCluster> => {
    const cluster = await setUp({ root, timing, haresources: resources, live: false, say: () => {} })
    current = cluster
    await startServing(cluster)
    return cluster
  }
  let current: MeasuredCluster | undefined
  let cluster: MeasuredCluster | undefined
  closeOnSignal(async () => current?.testbed.close())
  try {
    for (const key of wanted) {
      const { run, maxRuns = runs, needsLease = false } = cases[key]!
      if (needsLease && !hasLease(timing)) {
        say(`${key}: skipped, no lease by lifetime at this timing`)
        continue
      }
      for (let i = 1; i <= Math.min(runs, maxRuns); i++) {
        const fromMs = nowMs()
        try {
          cluster ??= await open()
          const row = await run(cluster)
          rows[key] = [...(rows[key] ?? []), row]
          say(
            `${key} ${i}/${Math.min(runs, maxRuns)} ${JSON.stringify(row)} (${((nowMs() - fromMs) / 1000).toFixed(0)} s)`,
          )
        } catch (error) {
          const what = `${name} ${key} run ${i}: ${(error as Error).message}`
          failures.push(what)
          console.error(`# FAILED ${what}`)
          await current?.testbed.close()
          cluster = undefined
          if (failures.length >= 10) return rows
        }
      }
    }
  } finally {
    await current?.testbed.close()
  }
  return rows
}

function print(table: Table, failures: readonly string[]): void {
  const names = Object.keys(table)
  console.log(`Median [min..max], in ms unless the name has another unit. Columns: keepalive/deadtime.\n`)
  console.log(`| | ${names.join(' | ')} |\n|---|${names.map(() => '---|').join('')}`)
  for (const key of Object.keys(cases)) {
    const figures = new Set(names.flatMap(name => Object.keys(table[name]?.[key] ?? {})))
    for (const figure of figures) {
      const cells = names.map(name => {
        const entry = table[name]?.[key]?.[figure]
        return entry ? cell(entry) : '–'
      })
      console.log(`| ${key}: ${figure.replaceAll('_', ' ')} | ${cells.join(' | ')} |`)
    }
  }
  for (const failure of failures) console.log(`FAILED ${failure}`)
}
