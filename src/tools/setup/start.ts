/** The last steps of `tandem setup`: check the written files on each node, start the daemons, and see that the pair works. */

import { setTimeout as sleep } from 'node:timers/promises'
import type { Advice } from '../../agents/base/results.ts'
import { attempt, Failure, failIf, orElse } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { unsafeCodes } from '../../config/rootPrograms.ts'
import type { Status } from '../../protocol/status.ts'
import { failureOf, type Remote } from '../../remote/remote.ts'
import { isWell } from '../../views/groupStates.ts'
import type { Pair } from './networks.ts'
import { codesOfSettings } from './recipes.ts'
import { hasState } from './record.ts'
import { type Step, script, undoneBy } from './steps.ts'
import { instanceFolders, unitOf } from './witnessHost.ts'

/** The part of `tandem check --live --format json` that is used here. */
interface Checked {
  readonly problems: readonly (Advice & { readonly code: string; readonly why: string; readonly fix: string })[]
  readonly live?: { readonly resources: readonly CheckedResource[]; readonly host: Advice[] }
}

interface CheckedResource {
  readonly resource: string
  readonly check?: 'passes' | 'fails'
  readonly findings: Advice[]
}

async function askJson<T>(remote: Remote, words: readonly string[]): Promise<T> {
  const result = await remote.run(['tandem', ...words], { timeoutMs: 180_000 })
  try {
    return JSON.parse(result.stdout) as T
  } catch {
    throw new Failure(failureOf(result))
  }
}

export interface Strictness {
  /** The codes of warnings that count as errors. */
  readonly errors?: readonly string[]
  /** A resource that cannot start before a later step. */
  readonly unready?: string | undefined
}

export const checkStep = (
  remote: Remote,
  warn: (text: string) => void,
  { errors = [], unready }: Strictness = {},
): Step => ({
  node: remote.name,
  says: 'check the files, and that each resource can start',
  async run() {
    const checked = await askJson<Checked>(remote, ['check', '--live', '--no-ssh', '--format', 'json'])
    const findings = [
      ...checked.problems.map(({ level, code, text, why, fix }) => ({
        level: [...errors, ...unsafeCodes].includes(code) ? 'error' : level,
        text: `${text}: ${why}; ${fix}`,
      })),
      ...(checked.live?.resources.flatMap(one => (one.resource === unready ? [] : one.findings)) ?? []),
      ...(checked.live?.host ?? []),
    ]
    const texts = (level: Advice['level']): string[] => findings.flatMap(one => (one.level === level ? one.text : []))
    for (const text of texts('warning')) warn(text)
    // On a sick node, the pair would never be all well.
    const sick = checked.live?.resources.find(
      ({ resource, check }) => resource.startsWith('healthy::') && check === 'fails',
    )
    const remedy = sick
      ? ['the health check fails; start the service on both machines first, or correct the check']
      : []
    failIf([...texts('error'), ...remedy].join('\n') || undefined)
  },
})

const daemonMs = 300_000

/** The next setup must not find the state of this one. Its record is still needed. */
const forget = `[ ! -d "$1" ] || find "$1" -mindepth 1 ! -name setup.json -delete; rmdir "$1" 2>/dev/null || :`

/** @param instance of tandem-witness@.service, in the place of tandemd. */
export function startStep(remote: Remote, instance?: string): Step {
  const { stateDir } = instance === undefined ? usualFolders : instanceFolders(instance)
  const unit = unitOf(instance)
  // A start that the condition of the unit has skipped counts as a success.
  const start = `{ systemctl -q enable --now ${unit} && systemctl -q is-active ${unit}; } || { journalctl -q -o cat -n 5 -u ${unit} >&2; exit 1; }`
  const limit = { timeoutMs: daemonMs }
  let hadState = true
  return {
    node: remote.name,
    says: `start ${unit}, and enable it at boot`,
    async run() {
      hadState = await hasState(remote, stateDir)
      return script(remote, start, [], limit)
    },
    ...undoneBy(remote, () => `systemctl -q disable --now ${unit}\n${hadState ? '' : forget}`, [stateDir]),
  }
}

const settleMs = 150_000

/**
 * Warnings that do not end by waiting, and are no reason to fail: one delay during the start, which is remembered for an hour with short
 * times; a unit that could start the service; a disk that is rather full; idle events; a warning of a check;
 * privileged accounts of a database; commits that were undone.
 */
const bearable = ['LATE', 'READY', 'FULL', 'EVENTS', 'REMARK', 'WRITERS', 'UNDONE', ...codesOfSettings]

export const isSettled = ({ state, ready, groups, problems }: Status): boolean =>
  (ready ?? state === 'ok') ||
  (groups.every(isWell) &&
    problems.length > 0 &&
    problems.every(({ code, level }) => level === 'warning' && bearable.includes(code)))

export const statusOn = (remote: Remote): Promise<Status> => askJson<Status>(remote, ['status', '--json'])

/** Undefined if tandemd does not answer. */
export const askStatus = (remote: Remote): Promise<Status | undefined> => statusOn(remote).catch(orElse(undefined))

function sayUnwell({ headline, causes = [], groups, problems }: Status): string {
  const lines = [
    ...causes.map(({ text }) => text),
    ...groups.flatMap(({ why }) => why ?? []),
    ...problems.map(({ text }) => text),
  ]
  return [headline, ...new Set(lines)].join('\n')
}

/** Why a command that counts on both nodes must not begin. */
export async function whyUnsettled(remote: Remote, isFine: (status: Status) => boolean): Promise<string | undefined> {
  const status = await askStatus(remote)
  if (status === undefined) return `tandemd does not run on ${remote.name}; first type there: systemctl start tandemd`
  return isFine(status)
    ? undefined
    : `the cluster is not ready for that: ${status.headline}\nTo see what to do, type: tandem status`
}

type Progress = 'done' | 'not yet' | 'goes on' | 'failed'

/** Waits until the status is `done`. The time limit begins anew each time that something `goes on`. */
export async function untilStatus(
  remote: Remote,
  judge: (status: Status) => Progress | Promise<Progress>,
  interrupt?: AbortSignal,
): Promise<void> {
  for (let end = performance.now() + settleMs; !interrupt?.aborted; await sleep(1000)) {
    const status = await attempt(statusOn(remote))
    const verdict = status instanceof Failure ? 'not yet' : await judge(status)
    if (verdict === 'done') break
    if (verdict === 'goes on') end = performance.now() + settleMs
    if (verdict === 'failed' || performance.now() > end)
      throw status instanceof Failure ? status : new Failure(sayUnwell(status))
  }
}

/** Waits for the condition, but not for long: its failure is left to a later step, or to the status. */
export function forAWhile([here]: Pair, is: (status: Status) => boolean, limitMs = 30_000): Promise<void> {
  const endMs = performance.now() + limitMs
  return untilStatus(here.remote, status => (is(status) || performance.now() > endMs ? 'done' : 'not yet'))
}

/** A node that returns may need long for its resync. */
export const isCopying = ({ drbd = [] }: Status): boolean => drbd.some(({ resync }) => resync !== undefined)

/** Each replicated disk has a whole copy on another node. */
export const hasWholeDisks = ({ drbd = [] }: Status): boolean =>
  drbd.every(({ peers }) => peers.some(({ disk }) => disk === 'UpToDate'))

export const waitStep = (remote: Remote, group: string): Step => ({
  node: remote.name,
  says: `wait until ${group} runs, and the other node can take it over`,
  run: interrupt =>
    untilStatus(remote, status => (isSettled(status) ? 'done' : isCopying(status) ? 'goes on' : 'not yet'), interrupt),
})

export const fenceTestStep = (remote: Remote): Step => ({
  node: remote.name,
  says: 'ask the power switches whether the nodes are on',
  async run() {
    const result = await remote.run(['tandem', 'fence', 'test'], { timeoutMs: daemonMs })
    if (result.code !== 0) throw new Failure(`${result.stdout}${result.stderr}`.trim() || failureOf(result))
  },
})
