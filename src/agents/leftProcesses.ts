/** The processes that the start of a script or OCF agent has left, and that its stop has not ended. */
import { advise, toType } from '../common/advice.ts'
import type { Outcome } from '../common/types.ts'
import { clean } from '../common/untrustedText.ts'
import { listed } from '../common/words.ts'
import type { StatusProblem } from '../protocol/status.ts'
import { ownMs, pause } from '../system/clock.ts'
import { startGroupOf } from '../system/startGroups.ts'
import type { Host } from './base/host.ts'
import { done, failed } from './base/results.ts'

const graceMs = 10_000
const againMs = 100
const mostNamed = 5

export interface LeftProcesses {
  /** After a failure of the service. A daemon that has lost its pid file, or the workers of a dead one, would run beside the next start. */
  end(): Promise<Outcome>
  /** For a stopped resource. After an orderly stop they may be helpers that others use too, so Tandem only names them. */
  troubles(): readonly StatusProblem[]
}

export function leftProcesses(resource: string, host: Host): LeftProcesses {
  let folder: string | undefined
  function pids(): readonly string[] {
    folder ??= startGroupOf(resource, path => host.read(path)) ?? ''
    return (folder && host.read(`${folder}/cgroup.procs`)?.match(/^[1-9]\d*$/gm)) || []
  }
  const named = (some: readonly string[]): string =>
    listed(some.slice(0, mostNamed).map(pid => `${clean(host.read(`/proc/${pid}/comm`) ?? '').trim()} (${pid})`))

  return {
    async end() {
      for (const signal of ['TERM', 'KILL']) {
        const left = pids()
        if (left.length === 0) return done
        host.note(`${resource} has failed, but its start has left ${named(left)}; they get SIG${signal}`)
        const args = ['-c', 'kill -s "$0" "$@"', signal, ...left]
        await host.run({ resource, action: 'kill', file: 'sh', args, timeoutMs: graceMs })
        const untilMs = ownMs(host.clock) + graceMs
        while (pids().length > 0 && ownMs(host.clock) < untilMs) await pause(host.clock, againMs)
      }
      return pids().length === 0 ? done : failed(`${named(pids())} from its start outlived SIGKILL`)
    },
    troubles() {
      const left = pids()
      if (left.length === 0) return []
      const text = `${resource} is stopped here, but processes from its start still run: ${named(left)}`
      const advice = advise(
        toType('if they belong to the service, it may run twice; to end them', `kill ${left.join(' ')}`),
      )
      return [{ level: 'warning', code: 'STATUS', text, ...advice }]
    },
  }
}
