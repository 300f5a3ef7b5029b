/** The processes that the start of a script or OCF agent has left, and that its stop has not ended. */
import { createHash } from 'node:crypto'
import * as v from 'valibot'
import { advise, toType } from '../common/advice.ts'
import type { Outcome } from '../common/types.ts'
import { clean } from '../common/untrustedText.ts'
import { listed } from '../common/words.ts'
import type { Finding } from '../protocol/status.ts'
import { ownMs, pause } from '../system/clock.ts'
import { fileName } from '../system/logs.ts'
import { processStat } from '../system/processes.ts'
import { startGroups } from '../system/startGroups.ts'
import { parseJson } from '../system/storedFile.ts'
import type { BindContext } from './base/agent.ts'
import type { Host } from './base/host.ts'
import { done, failed, failedWith } from './base/results.ts'
import { recordOf } from './base/startRecord.ts'
import { findLeft, type Left, type Process, type Starter } from './supervisors.ts'

const graceMs = 10_000
const againMs = 100
/** A supervisor may start again what was killed. */
const restartMs = 2_000
const mostNamed = 5

const BornSchema = v.object({
  script: v.optional(v.string()),
  isLodger: v.boolean(),
  hasFailed: v.boolean(),
  born: v.array(v.object({ key: v.string(), parent: v.string(), command: v.string() })),
})
const bornFile = (resource: string): string => `${fileName(resource)}.born`

export interface LeftProcesses {
  /** Runs the start, and notes which processes have appeared meanwhile. */
  watch(start: () => Promise<Outcome>): Promise<Outcome>
  /** After a failure of the service. A daemon that has lost its pid file, or the workers of a dead one, would run beside the next start. */
  end(): Promise<Outcome>
  /** For a stopped resource. After an orderly stop they may be helpers that others use too, so Tandem only names them. */
  troubles(): readonly Finding[]
}

export function leftProcesses(context: BindContext, host: Host): LeftProcesses {
  const { resource } = context
  let folderOf: ReturnType<typeof startGroups> | false | undefined
  function pidsOf(name: string): readonly string[] {
    folderOf ??= startGroups(path => host.read(path)) ?? false
    return (folderOf && host.read(`${folderOf(name)}/cgroup.procs`)?.match(/^[1-9]\d*$/gm)) || []
  }
  const resources = (): readonly string[] => [
    ...new Set([
      resource,
      ...(context.line ?? []).map(({ name }) => name),
      ...(context.ofOtherGroups?.().keys() ?? []),
    ]),
  ]
  const processes = (isWanted = (_: string) => true): readonly Process[] =>
    resources().flatMap(group => pidsOf(group).flatMap(pid => (isWanted(pid) && readProcess(host, pid, group)) || []))

  function look(): Left {
    const all = processes()
    if (all.length === 0) return { own: [], unclear: [], isShared: false }
    const isRunning = (name: string): boolean => name !== resource && scriptOf(host, name) !== undefined
    const others = resources().flatMap(name => (isRunning(name) ? starterOf(host, name, all) : []))
    return findLeft(starterOf(host, resource, all), others, all, commandOf)
  }

  return {
    async watch(start) {
      const before = new Set(resources().flatMap(pidsOf))
      const outcome = await start()
      if (!folderOf) return outcome
      const born = processes(pid => !before.has(pid)).map(one => ({
        key: one.key,
        parent: one.parent,
        command: one.isFork ? '' : commandOf(one),
      }))
      const facts = {
        script: scriptOf(host, resource),
        isLodger: pidsOf(resource).length === 0,
        hasFailed: !outcome.ok,
      }
      await host.sinceBoot.write(bornFile(resource), `${JSON.stringify({ version: 1, ...facts, born })}\n`)
      return outcome
    },
    async end() {
      const doomed = new Set<string>()
      let found = look()
      // A process whose parent has ended shows no longer whose it is.
      const alive = (): readonly Process[] => processes().filter(({ key }) => doomed.has(key))
      for (const signal of ['TERM', 'KILL']) {
        for (const { key } of found.own) doomed.add(key)
        const left = alive()
        if (left.length === 0) break
        host.note(`${resource} has failed, but its start has left ${named(left)}; they get SIG${signal}`)
        const args = ['-c', 'kill -s "$0" "$@"', signal, ...left.map(({ pid }) => pid)]
        await host.run({ resource, action: 'kill', file: 'sh', args, timeoutMs: graceMs })
        const untilMs = ownMs(host.clock) + graceMs
        while (alive().length > 0 && ownMs(host.clock) < untilMs) await pause(host.clock, againMs)
        if (found.isShared) await pause(host.clock, restartMs)
        found = look()
      }
      if (alive().length > 0) return failed(`${named(alive())} from its start outlived SIGKILL`)
      if (found.own.length > 0) return failed(`${named(found.own)} from its start came back after SIGKILL`)
      if (found.unclear.length === 0) return done
      return failedWith(
        `its service may still run under a supervisor that other resources use too, as one of ${named(found.unclear)}`,
        advise(toType('end the one that belongs to it; to see them', `ps -fp ${pidList(found.unclear, ',')}`)),
      )
    },
    troubles() {
      const left = pidsOf(resource).length === 0 ? [] : look().own
      if (left.length === 0) return []
      const text = `${resource} is stopped here, but processes from its start still run: ${named(left)}`
      const advice = advise(
        toType('if they belong to the service, it may run twice; to end them', `kill ${pidList(left, ' ')}`),
      )
      return [{ level: 'warning', code: 'STATUS', text, ...advice }]
    },
  }
}

const named = (some: readonly Process[]): string =>
  listed(some.slice(0, mostNamed).map(({ name, pid }) => `${clean(name)} (${pid})`))
const pidList = (some: readonly Process[], between: string): string => some.map(({ pid }) => pid).join(between)

/** A command line may have a secret. */
const commandOf = ({ words }: Process): string => createHash('sha256').update(words().join('\0')).digest('hex')

/** PF_FORKNOEXEC in the flags of proc_pid_stat(5). */
const forkFlag = 0x40

function readProcess(host: Host, pid: string, group: string): Process | undefined {
  const [text, name = '', rest = ''] = /^\d+ \((.*)\) (.*)$/s.exec(host.read(`/proc/${pid}/stat`) ?? '') ?? []
  if (text === undefined) return undefined
  const [state, parent = '', , , , , flags] = rest.split(' ')
  let words: readonly string[] | undefined
  return {
    pid,
    parent,
    name,
    group,
    key: `${pid}:${processStat(text).startTime}`,
    isFork: (Number(flags) & forkFlag) !== 0,
    // The memory of a process that waits for a disk may be locked.
    words: () => (words ??= state === 'D' ? [pid] : (host.read(`/proc/${pid}/cmdline`) ?? pid).split('\0')),
  }
}

/** Undefined unless a script or OCF agent has started the resource. */
const scriptOf = (host: Host, resource: string): string | undefined =>
  /^\/.*/.exec(recordOf(resource, host).read() ?? '')?.[0]

function starterOf(host: Host, resource: string, all: readonly Process[]): Starter {
  const stored = parseJson(BornSchema, host.sinceBoot.read(bornFile(resource)))
  const path = scriptOf(host, resource) ?? stored?.script
  let text: string | undefined
  const read = (): string => `${resource}\n${(path && host.read(path)) ?? ''}`.replace(/^\s*#.*/gm, '')
  // 0.5.0 has watched no start.
  const unwatched = { born: [], isLodger: !all.some(({ group }) => group === resource), hasFailed: false }
  return { resource, ...(stored ?? unwatched), script: () => (text ??= read()) }
}
