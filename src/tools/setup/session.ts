/** What all parts of one call of `tandem setup` share: its options, its terminal, and its logins to other hosts. */
import { statusCommand } from '../../cli/status/statusCommand.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { orElse } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { connect } from '../../remote/connect.ts'
import type { RemoteFlags } from '../../remote/options.ts'
import type { Remote } from '../../remote/remote.ts'
import { nowMs } from '../../system/clock.ts'
import { type ProgressBar, progressBar } from '../../system/progress.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'
import type { AnswerFlags } from './answers.ts'
import { inspect, type Machine } from './machine.ts'
import type { Outcome } from './outcome.ts'
import type { PlanFlags } from './plan.ts'

export interface SetupFlags extends RemoteFlags, AnswerFlags, PlanFlags {
  readonly color: boolean
  readonly undo?: boolean
  readonly verbose?: boolean
  readonly json?: boolean
}

export interface SetupSession {
  /** The other machine, as `[USER@]HOST`. */
  readonly target: string
  readonly flags: SetupFlags
  readonly terminal: Terminal
  readonly logins: Logins
  readonly outcome: Outcome
}

export interface Logins {
  /** Returns the machine as it is now. It logs in again only if the connection is lost. */
  meet(target: string): Promise<Machine>
  close(): void
}

export function openLogins(flags: RemoteFlags, terminal: Terminal): Logins {
  const remotes = new Map<string, Remote>()
  return {
    async meet(target) {
      const open = remotes.get(target)
      const known = await (open && inspect(open).catch(orElse(undefined)))
      if (known) return known
      open?.close()
      const [, user = flags.user, host = ''] = /^(?:(.+)@)?(.*)$/.exec(target) ?? []
      // A small machine can be slow while it installs packages, and after a lost connection nothing can be undone there.
      const remote = await connect(host, { ...flags, user, terminal, silenceMs: 45_000 })
      remotes.set(target, remote)
      return inspect(remote)
    },
    close() {
      for (const remote of remotes.values()) remote.close()
    },
  }
}

export const refuseOn =
  (terminal: Terminal) =>
  (why: string): ExitCode =>
    failOn(terminal)(exit.refused, `${why}\nNothing was changed.`)

export const barOn = ({ isTty, out }: Terminal): ProgressBar => progressBar({ isTty, out, nowMs })

export const showStatus = ({ color }: SetupFlags, terminal: Terminal): Promise<number> =>
  statusCommand({ runDir: usualFolders.runDir, json: false, links: false, watch: false, color }, terminal)
