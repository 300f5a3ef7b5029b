/**
 * keepalived is the referee of the import: it and the imported Tandem get the same faults. After each, the same nodes must hold the
 * addresses and the same hooks must have been called, or the import must have announced the difference.
 */
import { describe, test } from 'vitest'
import { needs } from '../needs.ts'
import { announced, type Step } from '../referee/differences.ts'
import { type Conditions, faultsOf, names, pairOf, pairText } from '../referee/pairs.ts'
import { openImported, openKeepalived, type Site } from '../referee/sites.ts'
import { seed } from '../seed.ts'
import { rounds } from '../size.ts'
import { sleep, type, until } from './nodeTestbed.ts'

const seeds = Array.from({ length: rounds({ short: 2, long: 20 }) }, (_, at) => 20 * (seed - 1) + at + 1)

/** Longer than any wait of keepalived here: for a silent holder, and then for `preempt_delay`. */
const steadyMs = 10_000
/** Tandem lets a group wait longer after each short stay at its home. */
const longestWaitMs = 120_000

const look = async (site: Site) => ({ holders: await site.holders(), calls: site.calls() })

/** What the site shows when nothing has changed for a while. */
async function settled(site: Site) {
  let [last, sinceMs] = [await look(site), performance.now()]
  while (performance.now() - sinceMs < steadyMs) {
    await sleep(500)
    const now = await look(site)
    if (JSON.stringify(now) !== JSON.stringify(last)) [last, sinceMs] = [now, performance.now()]
  }
  return last
}

describe('keepalived and the imported Tandem', needs('keepalived'), () => {
  test.concurrent.for(seeds.map(one => [one, pairText(pairOf(one))] as const))(
    'seed %i: %s',
    { timeout: 1_500_000 },
    async ([seed], { expect, onTestFinished }) => {
      const pair = pairOf(seed)
      const { said, site: ours } = await openImported(pair)
      expect(ours, said).toBeDefined()
      onTestFinished(ours!.testbed.close)
      const theirs = await openKeepalived(pair)
      onTestFinished(theirs.testbed.close)
      const sites = [theirs, ours!]

      // Where keepalived does not take an address back, the node that starts first holds it.
      for (const name of names) ours!.start(name)
      await until('the start of Tandem', 60_000, async () => !(await ours!.holders()).includes('nobody'))
      const first = (await ours!.holders()).startsWith('alpha') ? 0 : 1
      theirs.start(names[first])
      if (pair.layout !== 'two instances')
        await until('the start of keepalived', 60_000, async () => !(await theirs.holders()).includes('nobody'))
      theirs.start(names[1 - first]!)

      const unannounced: string[] = []
      const told: string[] = []
      let before: Conditions = { alpha: 'well', beta: 'well' }
      let last: Step | undefined
      for (const now of [before, ...faultsOf(seed, pair, rounds({ short: 4, long: 10 }))]) {
        const changed = names.find(name => now[name] !== before[name])
        if (changed) await Promise.all(sites.map(site => site.change(changed, before[changed], now[changed])))
        const [wanted, early] = await Promise.all([settled(theirs), settled(ours!)])
        const stepWith = (found: typeof early): Step => ({ pair, before, now, wanted, found, last })
        const isOpen = async () => announced(stepWith(await look(ours!)), said).holders === undefined
        for (const untilMs = performance.now() + longestWaitMs; performance.now() < untilMs && (await isOpen());)
          await sleep(1_000)
        const step = stepWith((await ours!.holders()) === early.holders ? early : await settled(ours!))
        const why = announced(step, said)
        const what = changed ? `${changed} is ${now[changed]} (was ${before[changed]})` : 'start'
        told.push(`${what}: ${wanted.holders}; holders ${why.holders ?? 'DIFFER'}; calls ${why.calls ?? 'DIFFER'}`)
        if (why.holders === undefined || why.calls === undefined)
          unannounced.push(`${what}: keepalived ${JSON.stringify(wanted)}, Tandem ${JSON.stringify(step.found)}`)
        if (why.calls !== 'same') told.push(`  keepalived: ${wanted.calls}`, `  Tandem: ${step.found.calls}`)
        for (const site of sites) site.forgetCalls()
        ;[before, last] = [now, step]
        if (why.holders !== undefined) continue
        for (const node of ours!.testbed.nodes.values())
          if (node.host.power) told.push((await type(node, 'status')).out)
        break
      }
      console.log(`seed ${seed}: ${pairText(pair)}\n  ${told.join('\n  ')}`)
      expect(unannounced).toEqual([])
    },
  )
})
