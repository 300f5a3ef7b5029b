/**
 * Lets each node know a list of facts of the others, without a login. The heartbeats carry a sum of the list. A node that does not
 * know the list with that sum asks for it, and gets it page by page. As always the nodes send their state, so a loss costs only time.
 */
import { createHash } from 'node:crypto'
import * as v from 'valibot'
import type { NodeId } from '../../common/types.ts'

export type FactValues = ReadonlyMap<string, string>

export const FactsNote = v.object({
  sum: v.string(),
  /** By the sum of a list: how many of its items the sender has. */
  has: v.optional(v.record(v.string(), v.number())),
  page: v.optional(v.object({ from: v.number(), of: v.number(), items: v.array(v.tuple([v.string(), v.string()])) })),
})
export type FactsNote = v.InferOutput<typeof FactsNote>

type Item = readonly [string, string]

const pageLength = 500
const noFacts = ''

export interface SharedFacts {
  /** With no facts, this node shares nothing. */
  share(facts: FactValues): void
  /** The last whole list of that node. */
  of(node: NodeId): FactValues | undefined
}

export interface FactsExchange extends SharedFacts {
  /** Takes what the living nodes say now. Undefined: that node has no note in this heartbeat. */
  hear(notes: ReadonlyMap<NodeId, FactsNote | undefined>): void
  note(): FactsNote | undefined
}

/**
 * @param changed called when `note` has changed by a call of `share`.
 * @param asksAlways also a node without facts asks for those of the others.
 */
export function openFactsExchange(changed: () => void, asksAlways = false): FactsExchange {
  let own = { sum: noFacts, items: [] as readonly Item[] }
  const whole = new Map<NodeId, { readonly sum: string; readonly facts: FactValues }>()
  const coming = new Map<NodeId, { readonly sum: string; readonly items: readonly Item[] }>()
  let askedFrom: number | undefined

  function take(node: NodeId, { sum, page }: FactsNote): void {
    if (sum === noFacts) whole.set(node, { sum, facts: new Map() })
    if (sum === own.sum && whole.get(node)?.sum !== sum) whole.set(node, { sum, facts: new Map(own.items) })
    if (whole.get(node)?.sum === sum) return void coming.delete(node)
    const before = coming.get(node)?.sum === sum ? coming.get(node)!.items : []
    const items = page?.from === before.length ? [...before, ...page.items] : before
    if (items.length !== page?.of) return void coming.set(node, { sum, items })
    whole.set(node, { sum, facts: new Map(items) })
    coming.delete(node)
  }

  function pageFrom(from: number): NonNullable<FactsNote['page']> {
    let length = 0
    const end = own.items.findIndex((item, at) => {
      length += at < from ? 0 : JSON.stringify(item).length
      return at > from && length > pageLength
    })
    const items = own.items.slice(from, end < 0 ? undefined : end).map(item => [...item] as [string, string])
    return { from, of: own.items.length, items }
  }

  return {
    share(facts) {
      const items = [...facts].sort(([a], [b]) => (a < b ? -1 : 1))
      const hash = createHash('sha256').update(JSON.stringify(items)).digest('base64url').slice(0, 10)
      const sum = items.length === 0 ? noFacts : hash
      if (sum === own.sum) return
      own = { sum, items }
      askedFrom = undefined
      changed()
    },
    of: node => whole.get(node)?.facts,
    hear(notes) {
      if (own.items.length === 0 && !asksAlways) return
      for (const node of coming.keys()) if (!notes.has(node)) coming.delete(node)
      for (const node of whole.keys()) if (!notes.has(node)) whole.delete(node)
      for (const [node, note] of notes) if (note !== undefined) take(node, note)
      const asked = [...notes.values()].flatMap(note => note?.has?.[own.sum] ?? [])
      askedFrom = asked.length === 0 ? undefined : Math.max(0, Math.min(...asked))
    },
    note() {
      if (own.items.length === 0 && !(asksAlways && coming.size > 0)) return undefined
      // Of several nodes with the same list, the one that is furthest behind counts.
      const lists = [...coming.values()].sort((a, b) => b.items.length - a.items.length)
      return {
        sum: own.sum,
        ...(lists.length > 0 && { has: Object.fromEntries(lists.map(({ sum, items }) => [sum, items.length])) }),
        ...(askedFrom !== undefined && { page: pageFrom(askedFrom) }),
      }
    },
  }
}
