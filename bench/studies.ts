/** Cases that build their own testbed and decide themselves what is a failure. They run only if `--cases` names them. */
import { builtRelease, latestRelease, packageOf } from '../test/released/releases.ts'
import { compare } from './againstRelease.ts'
import { besideBusyLoops, losePower, reloads } from './busy.ts'
import { coreStart } from './coreStart.ts'
import { dataPairs, dataTable, playData } from './data/data.ts'
import { dataFaults, protections } from './data/pair.ts'
import { copiedServers, databaseCopy } from './databaseCopy.ts'
import { measureHarm } from './harm/harm.ts'
import { pairNames } from './harm/players.ts'
import { troubles } from './harm/troubles.ts'
import { idleCost } from './idleCost.ts'
import { keepCost } from './keepCost.ts'
import { runManyAddresses, whySlow, wrongOf } from './manyAddresses.ts'
import { manyGroups } from './manyGroups.ts'
import { builtCommit, commitOf } from './olderCommit.ts'
import { type Part, parts, runOneOfMany } from './oneOfMany.ts'
import { missesOf, oneOfManyText } from './oneOfManyReport.ts'
import { compareProducts } from './products/compare.ts'
import { type FaultName, faults } from './products/faults.ts'
import { faultTable, playFaults } from './products/faultTable.ts'
import { duelsText, failuresOf, ratioOf } from './products/report.ts'
import { rounds } from './rounds.ts'
import { setupCopy } from './setupCopy.ts'
import { statusCost } from './statusCost.ts'
import type { Study } from './study.ts'
import { runTally, tally, tallyText } from './tally.ts'

export const studyOptions = {
  count: { type: 'string' },
  pairs: { type: 'string' },
  loops: { type: 'string', default: '12' },
  minutes: { type: 'string' },
  nodes: { type: 'string', default: '2,4,8,16' },
  groups: { type: 'string', default: '1,10,100' },
  seconds: { type: 'string' },
  losses: { type: 'string' },
  many: { type: 'string', default: '1000' },
  parts: { type: 'string', default: parts.join() },
  rows: { type: 'string' },
  faults: { type: 'string' },
  troubles: { type: 'string' },
  older: { type: 'string' },
  deadtime: { type: 'string', default: '3' },
  protections: { type: 'string' },
  gigabytes: { type: 'string', default: '10' },
  pacemaker: { type: 'string' },
  'fence-turn': { type: 'string' },
  systemd: { type: 'boolean' },
} as const

type Values = Readonly<Record<string, string | boolean | undefined>>

export const usageOfStudies = `  repeated cases, run only if named:
    ${Object.keys(rounds).join(' ')}: --count N rounds (default 100), --pairs N testbeds at the same time (default 1)
    busyLosses: power losses beside --loops 12 busy loops (0 for none); --count 30, --pairs 1
    busyReloads: reloads of correct and broken files beside --loops 12 busy loops; --minutes 20
    busy: these two at the same time, beside the same loops
  measurements, run only if named:
    againstRelease: this tree against the latest release; --pairs 2 of each, idle for --seconds 120
           with each of three timings; --losses 4 (0 for none)
    peers, or --peers: crashes with keepalived, Pacemaker and Tandem in turns; --runs 20
    faults: each common fault with Tandem and keepalived, a move with Pacemaker; --runs 20
           --faults ${Object.keys(faults).join()}
           --older COMMIT: beside that Tandem, in place of the other products
    harm: what clients lose although no server is broken, beside keepalived; --runs N rounds of each trouble
           --troubles ${Object.keys(troubles).join()}
           --pairs ${pairNames.join()}; --older COMMIT for the last three
           --systemd: in containers with the packaged units; --minutes N: a watch without troubles; --seconds N of each load
    data: from a fault to the next confirmed write; --runs 10 --deadtime 3|6|10
           --pairs ${dataPairs.join()} --faults ${dataFaults.join()}
           --protections ${Object.keys(protections).join()} --fence-turn SECONDS|proved; beside --older COMMIT and --pacemaker defaults,token1000
    idleCost: processor time, memory and syncs of an idle pair, beside keepalived and the latest release; --minutes 20
    status: the processor time of tandem status against that of node -e 0; --count 20
    keepCost: processor time and the outage of a move with keep, 50 000 files against 100; --seconds 60 --runs 10
    setupCopy: time and memory of the copy in tandem setup --disk, 1 000 MB against 100; --runs 3
    databaseCopy: tandem mysql reseed beside the bare tool and --older COMMIT; --pairs ${copiedServers.join()} --runs 3 --gigabytes 10
    oneOfMany: one real node among simulated ones; --nodes 2,4,8,16 --groups 1,10,100
           --seconds 30 (length of each measurement) --losses 20 (number of node failures in the largest cluster)
           --parts ${parts.join()} runs only these parts; --rows FILE adds the results to this file and prints all that are
           in it, so that a measurement can have several runs; --parts none only prints
    coreStart: the processor time of the core for a start, 100 groups against 10; --nodes 2,4,8,16 --runs 5
    manyGroups: the processor time of real daemons, 100 groups against 1; idle for --seconds 60
    addresses1000: one group with many addresses; --many 1000, --runs N`

const say = (text: string): void => console.error(`# ${text}`)

export const studies: Readonly<Record<string, (root: string, values: Values) => Promise<Study>>> = {
  oneOfMany,
  coreStart: (root, values) =>
    coreStart(root, list(values, 'nodes', 16), positive({ runs: '5', ...values }, 'runs', 1000)),
  manyGroups: (root, values) => manyGroups(root, positive({ seconds: '60', ...values }, 'seconds', 3600)),
  addresses1000,
  againstRelease,
  idleCost: async (root, values) =>
    idleCost({ root, release: await builtRelease(latestRelease), minutes: minutesIn(values), say }),
  peers,
  faults: allFaults,
  harm,
  data,
  status: (root, values) => statusCost(root, positive({ count: '20', ...values }, 'count', 1000)),
  keepCost: (_, values) =>
    keepCost(
      positive({ seconds: '60', ...values }, 'seconds', 3600),
      positive({ runs: '10', ...values }, 'runs', 100),
      say,
    ),
  setupCopy: (_, values) => setupCopy(positive({ runs: '3', ...values }, 'runs', 100)),
  databaseCopy: copyStudy,
  busyLosses: busyStudy(['losses']),
  busyReloads: busyStudy(['reloads']),
  busy: busyStudy(['losses', 'reloads']),
  ...Object.fromEntries(Object.keys(rounds).map(name => [name, countedStudy(name)])),
}

async function oneOfMany(root: string, values: Values): Promise<Study> {
  const wanted = values['parts'] === 'none' ? [] : String(values['parts']).split(',')
  const unknown = wanted.find(part => !parts.some(known => known === part))
  if (unknown !== undefined) throw new Error(`--parts ${unknown}: write some of ${parts.join()}, or none`)
  const rows = await runOneOfMany({
    root,
    parts: wanted as Part[],
    nodes: list(values, 'nodes', 16),
    groups: list(values, 'groups', 100),
    seconds: positive({ seconds: '30', ...values }, 'seconds', 3600),
    losses: positive({ losses: '20', ...values }, 'losses', 1000),
    ...(typeof values['rows'] === 'string' && { rows: values['rows'] }),
    say,
  })
  const failures = missesOf(rows)
  return { figures: rows, text: [oneOfManyText(rows), ...failures.map(one => `FAILED ${one}`)].join('\n'), failures }
}

async function copyStudy(root: string, values: Values): Promise<Study> {
  const wanted = String(values['pairs'] ?? copiedServers.join()).split(',')
  const servers = copiedServers.filter(name => wanted.includes(name))
  if (servers.length !== wanted.length) throw new Error(`--pairs ${wanted}: write some of ${copiedServers.join()}`)
  const older = typeof values['older'] === 'string' ? packageOf(await commitOf(root, values['older'])) : undefined
  const runs = positive({ runs: '3', ...values }, 'runs', 100)
  return databaseCopy({ root, servers, runs, gigabytes: positive(values, 'gigabytes', 100), older, say })
}

async function addresses1000(root: string, values: Values): Promise<Study> {
  const addresses = positive(values, 'many', 2000)
  const rows = await runManyAddresses({ root, addresses, runs: positive({ runs: '8', ...values }, 'runs', 1000), say })
  const figures = tally(rows, row => wrongOf(row, addresses))
  const slow = [whySlow(rows, addresses) ?? []].flat()
  const text = [tallyText('addresses1000', figures), ...slow.map(one => `FAILED ${one}`)].join('\n')
  return { figures, text, failures: [...figures.failures, ...slow] }
}

function countedStudy(name: string) {
  return async (root: string, values: Values): Promise<Study> => {
    const figures = await runTally(name, rounds[name]!, {
      root,
      count: positive({ count: '100', ...values }, 'count', 10_000),
      pairs: positive({ pairs: '1', ...values }, 'pairs', 32),
      say,
    })
    const { failures } = figures
    return { figures, text: tallyText(name, figures), failures }
  }
}

function busyStudy(wanted: readonly ('losses' | 'reloads')[]) {
  return async (root: string, values: Values): Promise<Study> => {
    const loops = values['loops'] === '0' ? 0 : positive(values, 'loops', 64)
    const count = positive({ count: '30', ...values }, 'count', 10_000)
    const pairs = positive({ pairs: '1', ...values }, 'pairs', 32)
    const minutes = minutesIn(values)
    const runs = {
      losses: () => runTally('losses', losePower, { root, count, pairs, say }),
      reloads: () =>
        runTally('reloads', reloads(root), { root, count: Number.POSITIVE_INFINITY, minutes, pairs: 1, say }),
    }
    const tallies = await besideBusyLoops(loops, () =>
      Promise.all(wanted.map(async name => [name, await runs[name]()] as const)),
    )
    return {
      figures: Object.fromEntries(tallies),
      text: tallies.map(([name, one]) => tallyText(`${name} beside ${loops} busy loops`, one)).join('\n'),
      failures: tallies.flatMap(([, one]) => one.failures),
    }
  }
}

const minutesIn = (values: Values): number => positive({ minutes: '20', ...values }, 'minutes', 1440)

async function againstRelease(root: string, values: Values): Promise<Study> {
  const release = latestRelease
  const given = { pairs: '2', losses: '4', seconds: '120', ...values }
  const rows = await compare({
    root,
    release,
    pairs: positive(given, 'pairs', 16),
    losses: given.losses === '0' ? 0 : positive(given, 'losses', 1000),
    seconds: positive(given, 'seconds', 3600),
  })
  const lines = rows.map(row => `| ${row.figure} | ${row.release} | ${row.present} | ${row.ratio} |`)
  const failures = rows.flatMap(({ figure, ratio, mostRatio }) =>
    ratio <= mostRatio ? [] : `${figure}: the ratio ${ratio} is above ${mostRatio}`,
  )
  const head = [`| | ${release} | this tree | ratio |`, '|---|---|---|---|']
  return { figures: rows, text: [...head, ...lines, ...failures.map(one => `FAILED ${one}`)].join('\n'), failures }
}

async function peers(root: string, values: Values): Promise<Study> {
  const rounds = positive({ runs: '20', ...values }, 'runs', 1000)
  const duels = await compareProducts({ root, rounds, say })
  const figures = duels.map(duel => ({ ...duel, ratio: ratioOf(duel) }))
  return { figures, text: duelsText(duels, rounds), failures: duels.flatMap(failuresOf) }
}

async function data(root: string, values: Values): Promise<Study> {
  function chosen<Name extends string>(option: string, all: readonly Name[], usual = all): readonly Name[] {
    const names = String(values[option] ?? usual).split(',') as Name[]
    if (names.every(name => all.includes(name))) return names
    throw new Error(`--${option} ${values[option]}: write some of ${all}`)
  }
  const pace = ({ 3: 'witnessed', 6: 'steady', 10: 'usual' } as const)[Number(values['deadtime'])]
  if (pace === undefined) throw new Error(`--deadtime ${values['deadtime']}: write 3, 6 or 10`)
  const older = values['older'] as string | undefined
  const turn = values['fence-turn'] as 'proved' | undefined
  const times = {
    pace,
    fenceTurnS: turn === undefined || turn === 'proved' ? turn : positive(values, 'fence-turn', 30),
  }
  const rivals = values['pacemaker'] === undefined ? [] : chosen('pacemaker', ['defaults', 'token1000'])
  const plan = {
    pairs: chosen('pairs', dataPairs, ['drbd', 'mariadb', 'mysql-8.4']),
    protections: chosen('protections', Object.keys(protections) as (keyof typeof protections)[], ['witness']),
    faults: chosen('faults', dataFaults),
    rounds: positive({ runs: '10', ...values }, 'runs', 1000),
    players: [
      { name: 'this tree', tree: root, ...times },
      ...(older ? [{ name: older, tree: await builtCommit(root, older), ...times }] : []),
      ...rivals.map(name => ({ name: `Pacemaker (${name})`, ...(name === 'token1000' && { tokenMs: 1_000 }) })),
    ],
    say,
  }
  const figures = await playData(plan)
  return { figures, text: dataTable(figures, plan), failures: [] }
}

async function allFaults(root: string, values: Values): Promise<Study> {
  const rounds = positive({ runs: '20', ...values }, 'runs', 1000)
  const names = String(values['faults'] ?? Object.keys(faults)).split(',')
  if (!names.every((name): name is FaultName => Object.hasOwn(faults, name)))
    throw new Error(`--faults ${values['faults']}: write some of ${Object.keys(faults)}`)
  const older = values['older'] === undefined ? undefined : await builtCommit(root, String(values['older']))
  const figures = await playFaults(names, { root, rounds, say }, older)
  return { figures, ...faultTable(figures, rounds) }
}

function harm(root: string, values: Values): Promise<Study> {
  const number = (name: string, most: number) => (name in values ? positive(values, name, most) : undefined)
  return measureHarm({
    root,
    troubles: namesIn(values, 'troubles', Object.keys(troubles)),
    pairs: namesIn(values, 'pairs', pairNames),
    older: values['older']?.toString(),
    isSystemd: values['systemd'] === true,
    rounds: number('runs', 1000),
    minutes: number('minutes', 1440),
    seconds: number('seconds', 600),
    say,
  })
}

/** The words of an option, each once. Undefined if it is not given. */
function namesIn(values: Values, option: string, known: readonly string[]): string[] | undefined {
  const names = values[option]?.toString().split(',')
  if (names?.some(name => !known.includes(name)))
    throw new Error(`--${option} ${values[option]}: write some of ${known}`)
  return names && [...new Set(names)]
}

/** The value of an option that must be one number. */
function positive(values: Values, name: string, most: number): number {
  const [number, ...more] = list(values, name, most)
  if (number !== undefined && more.length === 0) return number
  throw new Error(`--${name} ${values[name]}: write one whole number from 1 to ${most}`)
}

function list(values: Values, name: string, most: number): readonly number[] {
  const numbers = String(values[name]).split(',').map(Number)
  if (numbers.every(number => Number.isInteger(number) && number >= 1 && number <= most)) return numbers
  throw new Error(`--${name} ${values[name]}: write whole numbers from 1 to ${most}, as in --${name} 2,4`)
}
