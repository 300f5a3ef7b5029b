/**
 * Decides whether the answers of a script to `status` can be trusted.
 *
 * Heartbeat never checked a running resource, so many old scripts have no `status`, or one that always gives the same answer.
 * Therefore the answers count only after the script has clearly reported `running` or `stopped` once on this node. Until then the
 * resource counts as running from a successful start to a successful stop. It is not monitored, and `tandem status` says so.
 */
import type { Finding } from '../../protocol/status.ts'
import { fileName } from '../../system/logs.ts'
import type { Bound, Kind } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import type { Seen } from '../base/results.ts'
import type { Recorded } from '../base/startRecord.ts'

/** Advice for the operator: how a script must answer `status`. `judgeByText` and `judgeByCode` in scripts.ts read the answers. */
export const statusForms = {
  'resource.d': {
    running: 'status must print "running" or "OK"; its exit code does not count',
    stopped: 'status must print "not running", or a text without "running" and "OK"',
  },
  lsb: {
    running: 'status must end with exit code 0',
    stopped: 'status must end with exit code 3 (1 if a pid file is left, 2 if a lock file is left)',
  },
} as const satisfies Partial<Record<Kind, { readonly running: string; readonly stopped: string }>>

/**
 * If a script has started its service, but answers `status` this many times without ever saying "running", Tandem stops asking
 * until the next start. Such a script might ignore its argument, and start another copy of the service at each call.
 */
const answersMax = 5

const causes = 'the script is wrong, or the service ended right after its start'

type ScriptBound = Bound & { readonly kind: keyof typeof statusForms }

export interface ScriptStatus {
  /** Asks the script, and returns the status of the resource. */
  ask(script: ScriptBound): Promise<Seen>
  /** Call this after a successful start of the resource, to find out whether the script's answers to `status` can be trusted. */
  started(script: Bound): Promise<void>
  /** Whether the script has ever given a clear answer to `status` on this node. */
  isProven(): boolean
  troubles(): readonly Finding[]
}

export const isScript = (agent: Bound): agent is ScriptBound => Object.hasOwn(statusForms, agent.kind)

/** How to correct a script without a usable `status`, for messages. */
export function statusRemedy({ kind }: ScriptBound): string {
  const { running, stopped } = statusForms[kind]
  return `correct the script: while the service runs, ${running}; otherwise ${stopped}`
}

export function scriptStatus(resource: string, host: Host, recorded: () => Recorded): ScriptStatus {
  const file = `${fileName(resource)}.status`
  let proven = false
  let answers = 0
  /** Why the running resource is not monitored. */
  let unmonitored: { readonly why: string; readonly fix: string } | undefined

  function isProven(): boolean {
    proven ||= host.lasting.read(file) !== undefined
    return proven
  }

  function learn({ status, blind, plain }: Seen): void {
    if ((status !== 'running' && !plain) || blind || isProven()) return
    proven = true
    // Not awaited: a slow disk must not delay a start.
    host.lasting
      .write(file, 'knows status\n')
      .catch((error: Error) =>
        host.note(`cannot record that the script of ${resource} supports "status": ${error.message}`),
      )
  }

  return {
    isProven,
    async started(script) {
      answers = 0
      unmonitored = undefined
      // Ask for the status right after the start. Until the script has said `running` once, its answers are not trusted, and a
      // crash of the service would go unnoticed.
      if (!isProven()) learn(await script.monitor(host))
    },
    async ask(script) {
      if (unmonitored !== undefined && answers >= answersMax && recorded() === 'started')
        return { status: 'running', why: unmonitored.why, blind: true }
      const answer = await script.monitor(host)
      learn(answer)
      const known = recorded()
      unmonitored = undefined
      if (!answer.blind && (isProven() || known === 'stopped')) return answer
      if (known === 'stopped') return { status: 'stopped' }
      const why = answer.blind
        ? answer.why!
        : `the "status" of ${script.from} has never reported that the service runs: ${causes}`
      if (known === 'unsure') return { status: 'unknown', why }
      answers += 1
      unmonitored = { why, fix: statusRemedy(script) }
      return { status: 'running', why, blind: true }
    },
    troubles() {
      if (unmonitored === undefined || recorded() === 'stopped') return []
      const { why, fix } = unmonitored
      return [{ level: 'warning', code: 'STATUS', text: `${resource} is not monitored: ${why}`, fix }]
    },
  }
}
