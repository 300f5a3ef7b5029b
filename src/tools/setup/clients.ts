/** What the clients of a group get: before the setup, and on each node of the test move. */
import { setTimeout as sleep } from 'node:timers/promises'
import { failure } from '../../common/failure.ts'
import { subnetContains } from '../../common/hostNetwork.ts'
import { unitsOf } from '../../common/serviceFiles.ts'
import {
  type Answer,
  ask,
  differenceOf,
  type Question,
  questionsFor,
  sayQuestion,
  usualAnswer,
} from './clientAnswers.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { knowsItsData, surveySites } from './recipes.ts'
import type { Outline } from './record.ts'
import { type Survey, surveyUnits } from './survey.ts'

export type Answers = ReadonlyMap<Question, Answer>

const mostSites = 50
const answerMs = 10_000

/** The ports that the service has on all addresses. One that it has drawn by chance is another one after a move. */
export const publicPorts = ({ ports = [], listens = [] }: Partial<Survey>): number[] => [
  ...new Set([
    ...ports,
    ...listens.map(place => Number(/^(?:\*|0\.0\.0\.0|\[::\]):(\d+)$/.exec(place)?.[1])).filter(port => port < 32_768),
  ]),
]

/** Asks the services of this host at that address. A database has a client of its own, which writes. */
export async function answersAt(here: Machine, host: string, { units }: Pick<Outline, 'units'>): Promise<Answers> {
  const web = await surveySites(
    here,
    units.filter(unit => unitsOf.web.test(unit) && unit !== 'haproxy'),
  )
  const ports = publicPorts(
    await surveyUnits(
      here,
      units.filter(unit => !knowsItsData(unit)),
    ),
  )
  const answers = new Map<Question, Answer>()
  for (const question of await questionsFor(host, ports, publicPorts(web), web.siteNames.slice(0, mostSites)))
    answers.set(question, await usualAnswer(host, question))
  return answers
}

/** The copy may take hours, in which pages change. So only their status counts. */
export async function answersBeforeSetup(here: Machine, outline: Outline): Promise<Answers> {
  const own = here.interfaces
    .flatMap(({ addresses }) => addresses)
    .find(one => subnetContains(one.address, one.prefix, outline.address))
  const all = own === undefined ? [] : [...(await answersAt(here, own.address, outline))]
  return new Map(
    all.flatMap(([question, { status }]) =>
      question.site === own!.address ? [] : [[question, { status, words: new Set() }]],
    ),
  )
}

export async function compare(
  [here, there]: Pair,
  node: string,
  address: string,
  usual: Answers,
  when: string,
  hint = '',
): Promise<void> {
  for (const [question, answer] of usual) {
    let differs: ReturnType<typeof differenceOf>
    // A service may answer only a moment after its start.
    for (const endMs = performance.now() + answerMs; ; await sleep(1_000)) {
      differs = differenceOf(answer, await ask(address, question), [here.name, there.name])
      if (differs === undefined || performance.now() > endMs) break
    }
    if (differs)
      throw failure`for ${sayQuestion(question)}, ${node} ${differs[0]}; before ${when}, ${here.name} ${differs[1]}${hint}`
  }
}

/** Returns the function that asks the node that serves. Its first call notes the answers, and each later one throws if they differ. */
export function clientOf(pair: Pair, outline: Outline, before: Answers = new Map()): (node: string) => Promise<void> {
  const { address } = outline
  let usual: Answers | undefined
  return async node => {
    const hint = node === pair[1].name ? `\nTo see whether ${node} lacks something, type: tandem sync --dry-run` : ''
    if (usual !== undefined) return compare(pair, node, address, usual, 'the move', hint)
    await compare(pair, node, address, before, 'the setup')
    usual = await answersAt(pair[0], address, outline)
    const pages = [...usual].filter(([{ site }]) => site !== undefined)
    if (pages.length > 0 && pages.every(([, { status = '5' }]) => status.startsWith('5')))
      throw failure`no site gives a page on ${node}, not even ${sayQuestion(pages[0]![0])}, so a move would prove nothing`
  }
}
