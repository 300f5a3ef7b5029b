/** What the checks of agents.ini have remarked, for `tandem status`. */
import type { Remark } from '../../agents/check/check.ts'
import type { Finding } from '../../protocol/status.ts'

export interface Remarks {
  /** After each run of a check. `found` is undefined if it has failed or was turned away. */
  note(resource: string, found: readonly Remark[] | undefined, fall: number): void
  of(resource: string): readonly Finding[]
}

/** One run without an answer must not end an alert. After `fall` of them, nothing shows that a remark still holds. */
export function keepRemarks(say: (text: string) => void): Remarks {
  const kept = new Map<string, { readonly problems: readonly Finding[]; readonly misses: number }>()
  const of = (resource: string): readonly Finding[] => kept.get(resource)?.problems ?? []
  return {
    of,
    note(resource, found, fall) {
      const misses = found === undefined ? (kept.get(resource)?.misses ?? 0) + 1 : 0
      const now = found?.map(({ level, text }) => ({ level, code: 'REMARK' as const, text: `${resource}: ${text}` }))
      for (const { text } of now ?? []) if (!of(resource).some(one => one.text === text)) say(text)
      kept.set(resource, { problems: now ?? (misses < fall ? of(resource) : []), misses })
    },
  }
}
