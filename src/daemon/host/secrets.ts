/** What tandemd hides in its log, its answers, its history and its messages. */
import { type Hide, hiderFor, lineOf } from '../../config/hider.ts'
import type { Settings } from '../../config/settings.ts'

export interface Secrets {
  /** It changes at a reload, so ask again after each `await`. */
  hide(): Hide
  /** These settings are in force now. The former resources stay hidden, because messages go on naming them. */
  use(settings: Settings): void
  /** These groups are not in force, but a plan or a refusal may name them. */
  add(groups: Settings['groups']): void
}

export function keepSecrets(first: Settings): Secrets {
  const seen = new Set<string>()
  let settings = first
  let hide: Hide | undefined
  function add(groups: Settings['groups']): void {
    for (const name of groups.flatMap(lineOf)) seen.add(name)
    hide = undefined
  }
  add(first.groups)
  return {
    hide: () => (hide ??= hiderFor(settings, [...seen])),
    use(next) {
      settings = next
      add(next.groups)
    },
    add,
  }
}
