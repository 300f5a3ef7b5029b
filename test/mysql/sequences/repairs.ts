/** An operator who types what `tandem status` names until all is well, and who then tries whether the two copies are equal. */
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Status } from '../../../src/protocol/status.ts'
import { group, status } from '../../integration/nodeTestbed.ts'
import { until } from '../course.ts'
import { name } from '../member.ts'
import { type Typed, typeOn } from '../wholePair.ts'
import { hasDaemon, type Machine, type Site } from './site.ts'

export interface Order {
  readonly on: string
  readonly command: string
}

export async function type(site: Site, { on, command }: Order): Promise<string> {
  const { code, out } = await typeOn(site, on, command.replace('WHY', 'test'))
  assert.equal(code, 0, `on ${on}, "${command}" has ended with ${code}: ${out}`)
  return out
}

const statusesOf = async ({ machines }: Site): Promise<readonly Status[]> =>
  (await Promise.all(machines.map(one => (hasDaemon(one) ? status(one.node) : undefined)))).flatMap(seen => seen ?? [])

/** Each command in the text or the data of these statuses. */
function named(statuses: readonly Status[], kind: RegExp): readonly Order[] {
  const all = statuses.flatMap(seen =>
    [...seen.groups, ...seen.problems].flatMap(part => {
      const texts = 'text' in part ? [part.text, part.fix] : [part.why, part.fix]
      const inText = [...texts.join('; ').matchAll(/type on (\w+): (tandem [^;]*?)(?=;|\. |$)/g)]
      return [
        ...(part.commands ?? []).map(({ on = seen.node, command = '' }) => ({ on, command })),
        ...inText.map(([, on, command]) => ({ on: on!, command: command! })),
      ]
    }),
  )
  return all.filter(({ command }) => kind.test(command))
}

const acceptsLoss = /^tandem (takeover|move|mysql promote) .*--accept-(stale-disk|data-loss|lost-nodes)/
const harmless = /^tandem (mysql reseed|clear)|^rm -f \S+\.undone$/

const isWell = (seen: Status): boolean => seen.state === 'ok' && /has every transaction/.test(group(seen, name).ifDies)

/** Advice counts when it has stood for so long. An order comes later, so that the pair may do without it. */
const [readMs, orderMs] = [4_000, 15_000]

/**
 * Returns the orders that have accepted a loss, with the time of their end, and the number of new copies.
 * @param copy types `tandem mysql reseed`, or not yet. With it, the person also acts while one node is off, and bears a command that fails.
 */
export async function untilRepaired(site: Site, copy?: (order: Order) => Promise<Typed | undefined>) {
  const failures: string[] = []
  const orders: (Order & { readonly atMs: number })[] = []
  let copies = 0
  let last = { text: '', sinceMs: 0 }
  for (const untilMs = Date.now() + 240_000; ; await sleep(500)) {
    const statuses = await statusesOf(site)
    if (statuses.length === 2 && statuses.every(isWell)) return { orders, copies }
    const said = statuses.map(seen => [group(seen, name).why, ...seen.problems.map(({ text, fix }) => [text, fix])])
    assert.ok(
      Date.now() < untilMs && orders.length < 2 && failures.length < 3,
      `not all is well: ${JSON.stringify([orders, failures, said, site.errors])}`,
    )
    const serves = statuses.some(seen => /^(running|alone)$/.test(group(seen, name).state))
    const steps = statuses.length < 2 && !copy ? [] : named(statuses, serves ? harmless : acceptsLoss)
    const text = JSON.stringify(steps)
    if (text !== last.text) last = { text, sinceMs: Date.now() }
    const [step] = steps
    if (step === undefined || Date.now() < last.sinceMs + (serves ? readMs : orderMs)) continue
    // Where Tandem cannot know the better copy, it says so, and each node names the same order first.
    const isOpen = statuses.some(seen => group(seen, name).fix?.startsWith('Tandem cannot know'))
    const firsts = isOpen ? statuses.flatMap(seen => named([seen], acceptsLoss).slice(0, 1)) : steps
    if (!serves) assert.equal(new Set(firsts.map(({ on }) => on)).size, 1, `the status names opposite orders: ${text}`)
    const isCopy = step.command.includes('reseed')
    if (copy === undefined) await type(site, step)
    else {
      if (!hasDaemon(site.machines.find(({ node }) => node.name === step.on)!)) continue
      const typed = await (isCopy ? copy(step) : typeOn(site, step.on, step.command.replace('WHY', 'test')))
      if (typed === undefined) continue
      if (typed.code !== 0) failures.push(`${step.command} on ${step.on}: ${typed.out}`)
    }
    if (!serves) orders.push({ ...step, atMs: Date.now() })
    if (isCopy) copies++
    last = { text: '', sinceMs: 0 }
  }
}

export async function primaryOf(site: Site): Promise<Machine> {
  const [on] = group((await statusesOf(site))[0]!, name).on
  return site.machines.find(({ node }) => node.name === on)!
}

export const idsOn = async ({ server }: Machine): Promise<ReadonlySet<number>> =>
  new Set((await server.root(session => session.query('SELECT id FROM app.t'))).map(row => Number(row['id'])))

/** Moves the group, and returns the rows of the new primary. Throws unless it has the same older rows as the former one. */
export async function moveAndCompare(site: Site): Promise<ReadonlySet<number>> {
  const former = await primaryOf(site)
  const next = site.machines.find(one => one !== former)!
  const before = await idsOn(former)
  await type(site, { on: next.node.name, command: 'tandem takeover all' })
  const after = await idsOn(next)
  assert.equal([...before].filter(id => !after.has(id)).length, 0, 'the number of rows that the move has lost')
  const hasAll = async (): Promise<boolean> => {
    const now = await idsOn(former)
    return [...after].every(id => now.has(id))
  }
  await until('the former primary has all rows of the new one', hasAll, 30_000)
  return after
}
