/** `npm run bench -- --peers`: the outage after a crash with Tandem, and with the product that a user might take instead. */
import { peek } from '../../test/hosts/shell.ts'
import type { Contender } from './contender.ts'
import { type CrashPlan, crashInTurns } from './crashes.ts'
import { keepalived } from './keepalived.ts'
import { pacemaker } from './pacemaker.ts'
import type { Duel, Side } from './report.ts'
import { tandemAtDefaults, tandemWithCheck, tandemWithService } from './tandem.ts'

const cases = [
  { what: 'an address and a check', mostRatio: 0.4, other: keepalived, tandem: tandemWithCheck },
  { what: 'an address and a service without data', mostRatio: 0.75, other: pacemaker, tandem: tandemWithService },
  { what: 'an address and a service', mostRatio: 1, other: pacemaker, tandem: tandemAtDefaults },
]

/** False in a user namespace that maps only root. Pacemaker has a user of its own, and Tandem wants files that root owns. */
const hasAllUsers = (): boolean => /^\s*0\s+\d+\s+\d{5,}\s/.test(peek('/proc/self/uid_map') ?? '')

export async function compareProducts(plan: CrashPlan): Promise<Duel[]> {
  if (!hasAllUsers()) throw new Error('--peers needs more than a user namespace: run it as root')
  const others = new Map(cases.map(({ other }) => [other, other(plan.root)]))
  const duels = cases.map(one => ({ ...one, other: others.get(one.other)!, tandem: one.tandem(plan.root) }))
  const facts = new Map<Contender, { readonly obstacle: string } | { readonly settings: string }>()
  for (const contender of new Set(duels.flatMap(({ other, tandem }) => [other, tandem]))) {
    const obstacle = await contender.obstacle()
    if (obstacle !== undefined) plan.say(`going on without ${contender.name}: ${obstacle}`)
    facts.set(contender, obstacle === undefined ? { settings: await contender.settings() } : { obstacle })
  }
  const able = [...facts].flatMap(([contender, fact]) => ('settings' in fact ? [contender] : []))
  const outages = await crashInTurns(able, plan)
  const side = (one: Contender): Side => ({ name: one.name, ms: [], ...facts.get(one), ...outages.get(one) })
  return duels.map(duel => ({ ...duel, other: side(duel.other), tandem: side(duel.tandem) }))
}
