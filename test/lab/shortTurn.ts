/** Fencing by management boards, with the `fence_turn` that `tandem fence prove` advises. */
import { freezeUserSpace } from './hostFaults.ts'
import { type GuestName, guests, other } from './lab.ts'
import { ensure, type Pair, untilWell } from './pair.ts'
import type { FencingScenario } from './rounds.ts'

/** As in ha.cf of `protection.ts`. */
const deadtimeMs = 10_000
/** For the order, its confirmation, and the start of the address. */
const restMs = 6_000

let turnS: number | undefined

/** Proves fencing of the other node, and returns the turn that this advises. */
export async function provedTurnS({ lab, root }: Pick<Pair, 'lab' | 'root'>, guest: GuestName): Promise<number> {
  const said = await lab.sh(guest, `${root}/bin/tandem fence prove --yes`, 600_000)
  const [line, seconds] = /^.*"fence_turn (\d+)".*$/m.exec(said) ?? []
  ensure(seconds !== undefined, `tandem fence prove advises no short turn: ${said}`)
  console.log(`  ${line}`)
  return Number(seconds)
}

export async function writeTurn({ lab, root }: Pick<Pair, 'lab' | 'root'>, seconds: number): Promise<void> {
  for (const guest of guests)
    await lab.sh(guest, `echo fence_turn ${seconds} >>/etc/ha.d/ha.cf && sync && ${root}/bin/tandem reload`, 120_000)
}

/** Proves fencing of both nodes, and writes the longer advice into ha.cf, as docs/tasks/fencing.md says. */
async function followAdvice(pair: Pair): Promise<void> {
  if (turnS !== undefined) return
  const advised: number[] = []
  for (const guest of guests) {
    await untilWell(pair)
    advised.push(await provedTurnS(pair, guest))
  }
  turnS = Math.max(...advised)
  await writeTurn(pair, turnS)
}

const common = { protection: 'board', isLong: true, prepare: followAdvice } as const

export const shortTurnScenarios: readonly FencingScenario[] = [
  {
    ...common,
    name: 'short turn: user space is frozen on the active node, and the address moves within deadtime, the turn and 6 s',
    movedWithinMs: () => deadtimeMs + turnS! * 1_000 + restMs,
    async fail(scene) {
      freezeUserSpace(scene)
      return scene.active
    },
  },
  {
    ...common,
    name: 'short turn: all links between the nodes are cut, and only the active node survives',
    async fail({ pair, active }) {
      pair.lab.separate(true)
      return other(active)
    },
    repair: async ({ pair }) => pair.lab.separate(false),
  },
]
