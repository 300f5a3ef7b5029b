/** Calls the commands of `notify::` when the state of this node for a group changes. No move waits for them. */
import { join } from 'node:path'
import { whyFailed } from '../../agents/check/check.ts'
import { advise, toType } from '../../common/advice.ts'
import { type Group, type GroupName, isHook } from '../../common/types.ts'
import { clean } from '../../common/untrustedText.ts'
import { type HookState, hookKeyOn, readCommand } from '../../config/hooks.ts'
import type { Settings } from '../../config/settings.ts'
import type { Cluster } from '../../core/state.ts'
import type { Daemon, Feature } from '../../daemon/feature.ts'
import type { Finding } from '../../protocol/status.ts'
import { monotonicClock } from '../../system/clock.ts'
import { textFiles } from '../../system/durableFiles.ts'
import { fileName } from '../../system/logs.ts'
import { pathOf } from '../../system/program.ts'
import { runner } from '../../system/runner.ts'
import { seenIn } from './hookState.ts'

/** Beyond this many changes that wait for a slow command, the oldest are left out. */
const mostWaiting = 20

interface Calls {
  state: HookState | undefined
  readonly waiting: { readonly state: HookState; readonly group: Group; readonly settings: Settings }[]
  done: Promise<void> | undefined
  /** By resource and key, until that command succeeds. */
  readonly failures: Map<string, Finding>
}

export function hooksFeature({ dirs, say }: Daemon): Feature {
  const run = runner(join(dirs.runDir, 'agents'), monotonicClock)
  /** For each group, the state whose commands were last begun since the boot. */
  const told = textFiles(join(dirs.runDir, 'hooks'))
  const all = new Map<GroupName, Calls>()
  let present: { readonly settings: Settings; readonly groups: readonly Group[] }

  async function call(calls: Calls, { state, group, settings }: Calls['waiting'][number]): Promise<void> {
    await told.write(fileName(group.name), state).catch(() => undefined) // at worst a restart repeats or omits the call
    for (const { name } of group.resources.filter(isHook)) {
      const operations = settings.operations.get(name)!
      const key = hookKeyOn(operations, state, settings.self)
      const command = key === undefined ? undefined : readCommand(operations.own.get(key))
      if (command === undefined) continue
      const what = `${key} of ${name}`
      say('info', `Running ${what} for ${group.name}`)
      const ran = await run({
        resource: `hooks of ${group.name}`, // so a new tandemd waits for a call that the last one has begun
        action: 'hook',
        file: pathOf(command.program),
        args: command.args,
        env: { TANDEM_GROUP: group.name, TANDEM_NODE: settings.self, TANDEM_STATE: state },
        timeoutMs: Number(operations.own.get('timeout')),
        graceMs: 1_000,
        mayStay: true,
        isParsed: true, // its own arguments are hidden first, and whole
        user: operations.own.get('user') as string | undefined,
      })
      calls.failures.delete(what)
      if (ran.ok) continue
      const text = clean(
        `${what} has failed for ${group.name}: ${command.shown}: ${whyFailed(command, ran, group.name)}`,
      )
      const advice = advise(toType('correct the command; to end this warning before its next call', 'tandem reload'))
      calls.failures.set(what, { level: 'warning', code: 'HOOK', text, ...advice })
      say('WARN', text)
    }
  }

  async function work(calls: Calls): Promise<void> {
    for (let next = calls.waiting.shift(); next; next = calls.waiting.shift())
      await call(calls, next).catch((error: Error) => say('WARN', `a hook was not called: ${error.message}`))
    calls.done = undefined
  }

  function tell(group: Group, state: HookState): void {
    const calls = all.get(group.name)!
    calls.waiting.push({ state, group, settings: present.settings })
    if (calls.waiting.length > mostWaiting)
      say('WARN', `the hooks of ${group.name} are too slow, so on_${calls.waiting.shift()!.state} is left out once`)
    calls.done ??= work(calls)
  }

  function settled(c: Cluster): void {
    for (const group of present.groups) {
      const calls = all.get(group.name)!
      const seen = seenIn(c, group, calls.state)
      if (seen === undefined || seen.state === calls.state) continue
      calls.state = seen.state
      // The last tandemd may have ended between the start of the group and the call.
      if (!seen.isAdopted || (told.read(fileName(group.name)) ?? 'active') !== 'active') tell(group, seen.state)
    }
  }

  return {
    join({ settings }) {
      const groups = settings.groups.filter(one => one.homes.includes(settings.self) && one.resources.some(isHook))
      present = { settings, groups }
      for (const [name, calls] of all) {
        calls.failures.clear()
        if (!groups.some(group => group.name === name)) all.delete(name)
      }
      for (const { name } of groups)
        if (!all.has(name)) all.set(name, { state: undefined, waiting: [], done: undefined, failures: new Map() })
      return groups.length === 0 ? {} : { settled }
    },
    problems: () => [...all.values()].flatMap(({ failures }) => [...failures.values()]),
    async left() {
      for (const group of present.groups) tell(group, 'exit')
      await Promise.all([...all.values()].map(({ done }) => done))
    },
  }
}
