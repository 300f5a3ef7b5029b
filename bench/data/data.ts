/** The time from a fault to the next confirmed write in a pair with data, and where that time goes. */
import { closeOnSignal } from '../../test/hosts/setup.ts'
import { cell, spread } from '../../test/hosts/stats.ts'
import { productNames } from '../../test/mysql/products.ts'
import { toInstall } from '../products/contender.ts'
import { openDatabases } from './database.ts'
import { openGuests } from './guests.ts'
import { pacemakerPackages } from './pacemaker.ts'
import { type DataFault, type DataPair, type Player, protections, type Round } from './pair.ts'
import { file, postgresql, type Service } from './services.ts'

const onGuests: Readonly<Record<string, Service>> = { drbd: file, postgresql }

export const dataPairs: readonly string[] = [...Object.keys(onGuests), ...productNames]

export interface DataPlan {
  /** The ratios compare the first one with each other one. */
  readonly players: readonly Player[]
  readonly pairs: readonly string[]
  readonly protections: readonly (keyof typeof protections)[]
  readonly faults: readonly DataFault[]
  readonly rounds: number
  say(text: string): void
}

/** In seconds: the outage, and its phases in their order. */
type Phases = Record<string, number>

interface Result {
  readonly pair: string
  readonly protection: string
  readonly fault: DataFault
  readonly player: string
  readonly rounds: Phases[]
}

function phasesOf({ faultAtMs, confirmedAtMs, marks }: Round): Phases {
  const seconds = (ms: number): number => Math.round(ms / 10) / 100
  const phases: Phases = { outage: seconds(confirmedAtMs - faultAtMs) }
  let lastMs = faultAtMs
  for (const mark of marks) {
    const atMs = Math.min(mark.atMs, confirmedAtMs)
    if (atMs < lastMs || mark.phase in phases) continue
    phases[mark.phase] = seconds(atMs - lastMs)
    lastMs = atMs
  }
  return { ...phases, rest: seconds(confirmedAtMs - lastMs) }
}

/** Throws before the first round, because a run takes long. */
async function checkPlan(plan: DataPlan): Promise<void> {
  const hasPacemaker = plan.players.some(player => !('tree' in player))
  const hasBoards = plan.protections.some(name => protections[name].hasBoards)
  if (hasBoards && !plan.pairs.every(pair => pair in onGuests))
    throw new Error(`boards need virtual machines: write --pairs ${Object.keys(onGuests)}`)
  const missing = await toInstall({
    ...(hasPacemaker && pacemakerPackages),
    ...(hasBoards && { fence_redfish: 'fence-agents' }),
    ...Object.assign({}, ...plan.pairs.map(pair => onGuests[pair]?.packages)),
  })
  if (missing !== undefined) throw new Error(`this needs another program, but ${missing}`)
}

const caseOf = ({ pair, protection, fault }: Result): string => `${pair}, ${protection}, ${fault}`

async function playPair(plan: DataPlan, pair: string, open: DataPair): Promise<Result[]> {
  const results: Result[] = []
  for (const protection of plan.protections)
    for (const player of plan.players) {
      const play = await open.handTo(player, protections[protection])
      for (const fault of plan.faults) {
        const result: Result = { pair, protection, fault, player: player.name, rounds: [] }
        while (result.rounds.length < plan.rounds) {
          result.rounds.push(phasesOf(await play(fault)))
          plan.say(`${caseOf(result)}, ${player.name}: ${JSON.stringify(result.rounds.at(-1))}`)
        }
        results.push(result)
      }
    }
  return results
}

export async function playData(plan: DataPlan): Promise<readonly Result[]> {
  await checkPlan(plan)
  const results: Result[] = []
  const { log } = console
  console.log = plan.say // the labs tell their progress
  let open: DataPair | undefined
  closeOnSignal(async () => open?.close())
  try {
    for (const pair of plan.pairs) {
      open = pair in onGuests ? await openGuests(onGuests[pair]!) : openDatabases(pair)
      results.push(...(await playPair(plan, pair, open)))
      open.close()
      open = undefined
    }
    return results
  } finally {
    open?.close()
    console.log = log
  }
}

export function dataTable(results: readonly Result[], { rounds, players }: DataPlan): string {
  const of = ({ rounds }: Result, phase: string) => spread(rounds.map(one => one[phase] ?? 0))
  const rows = [...new Set(results.map(caseOf))].flatMap(name =>
    results
      .filter(one => caseOf(one) === name)
      .map((one, at, [first]) => {
        const ratio = at === 0 ? '' : (of(first!, 'outage').median / of(one, 'outage').median).toFixed(2)
        const [, ...phases] = new Set(one.rounds.flatMap(Object.keys))
        const parts = phases.map(phase => `${phase} ${of(one, phase).median.toFixed(2)}`)
        return `| ${name} | ${one.player} | ${cell(of(one, 'outage'))} | ${ratio} | ${parts.join(', ')} |`
      }),
  )
  const head = `| ${rounds} rounds | manager | seconds to the next confirmed write | ratio of ${players[0]!.name} to it | phases |`
  return [head, '|---|---|---|---|---|', ...rows].join('\n')
}
