/** All that a reload replaces, and the view of it that the features get. */
import type { ConfigFiles } from '../config/inputs.ts'
import type { Settings } from '../config/settings.ts'
import type { Finding, Status } from '../protocol/status.ts'
import type { Daemon } from './feature.ts'
import type { Node } from './node.ts'
import type { FileWarnings } from './reload/fileWarnings.ts'
import type { Startup } from './startup.ts'

export interface Present {
  settings: Settings
  /** Undefined until the first node has started; so is `fileWarnings`. */
  node?: Node
  /** The texts of `settings`; undefined: they are not known. */
  files?: ConfigFiles | undefined
  fileWarnings?: FileWarnings
  /** Why tandemd does not use the present configuration files; undefined: it uses them. */
  notInForce: Finding | undefined
  isEnding?: true
}

/** How old the last check of the warnings about the files may be: for an operator's question, and for regular readers. */
export const warningsAgeMs = { asked: 5_000, regular: 60_000 } as const

export function daemonOf({ dirs, journal, secrets }: Startup, present: Present): Daemon {
  /** The status that is being built. All who ask meanwhile share it, so that many questions do not add up to a long delay. */
  let coming: { readonly of: Node; readonly status: Promise<Status> } | undefined
  return {
    dirs,
    say: journal.say,
    hide: secrets.hide,
    settings: () => present.settings,
    node: () => present.node!,
    status() {
      void present.fileWarnings!.refresh(warningsAgeMs.regular)
      const of = present.node!
      if (coming?.of !== of) coming = { of, status: of.status().finally(() => (coming = undefined)) }
      return coming.status
    },
  }
}
