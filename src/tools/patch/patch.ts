/** `tandem patch`: updates all hosts, one at a time. */
import { randomUUID } from 'node:crypto'
import { exit } from '../../common/exitCodes.ts'
import { caught, failIf, failure, onFailure } from '../../common/failure.ts'
import { jsonText } from '../../common/jsonText.ts'
import { listed } from '../../common/words.ts'
import type { Settings } from '../../config/settings.ts'
import { Round } from '../../files/patchRecords.ts'
import type { Status } from '../../protocol/status.ts'
import type { RemoteFlags } from '../../remote/options.ts'
import { confirm } from '../../remote/questions.ts'
import { thisHost } from '../../remote/remote.ts'
import { holdSignals } from '../../system/holdSignals.ts'
import { parseJson } from '../../system/storedFile.ts'
import { failOn, type Terminal, wrap } from '../../system/terminal.ts'
import { isServing } from '../../views/groupStates.ts'
import { isPatching } from '../../views/verdict.ts'
import { settingsHere } from '../add/runningPair.ts'
import { inspect } from '../setup/machine.ts'
import { type Outcome, warnOn, withOutcome } from '../setup/outcome.ts'
import { claimHost } from '../setup/record.ts'
import { type Logins, openLogins, refuseOn } from '../setup/session.ts'
import { askStatus, isCopying, statusOn, whyUnsettled } from '../setup/start.ts'
import { isTrue, patient, readTexts, runSteps, type Step, script, type WhyNot, writeFiles } from '../setup/steps.ts'
import { planRound, type RoundPlan, type Site } from './plan.ts'
import { readTurn, removeUnit, roundPath, saveTurn, turnPath, unit } from './turn.ts'

export interface PatchFlags extends RemoteFlags {
  readonly reboot?: boolean
  readonly bootTime?: number
  readonly abandon?: boolean
  readonly dryRun: boolean
  readonly json?: boolean
}

export const patch = (flags: PatchFlags, outer: Terminal): Promise<number> =>
  withOutcome('patch', flags, outer, (terminal, outcome) => {
    const logins = openLogins(flags, terminal)
    return begin(flags, terminal, logins, outcome)
      .catch(
        onFailure(({ message }) =>
          outcome.changed ? failOn(terminal)(exit.failed, message) : refuseOn(terminal)(message),
        ),
      )
      .finally(logins.close)
  })

/** Each group can move, and its copies are complete. */
const canBegin = (status: Status): boolean =>
  status.nodes.every(({ state, standby }) => state === 'up' && !standby) &&
  status.suspended === undefined &&
  !isCopying(status) &&
  status.groups.every(({ state }) => state === 'halted' || state === 'running')

/** Found later, it would stop the round half-way, when a sync is no longer allowed. */
function whyNoMove({ groups }: Status): WhyNot {
  const [first] = groups.flatMap(({ name, refusedMoves = [] }) => refusedMoves.map(one => ({ name, ...one })))
  return first && `${first.name} cannot move to ${first.to}, which ${first.why}\nTo see what to do, type: tandem status`
}

function whyNotHere({ self, witness }: Settings, { groups, causes = [] }: Status): WhyNot {
  const leader = causes.find(one => isPatching([one]))?.about
  if (leader !== undefined && leader !== self)
    return `a round that was begun on ${leader} is not finished; type the command there`
  const holders = [...new Set(groups.flatMap(({ on }) => on))]
  if (self === witness) return 'this host is the witness; type the command on a node that runs a group'
  return holders.length === 0 || holders.includes(self)
    ? undefined
    : `${self} runs no group, so its turn comes before that of ${holders[0]}; type the command on ${holders[0]}`
}

/** In their order, because each host waits for the one before. */
const renderRound = (steps: readonly Step[]): string =>
  steps
    .map(({ node, says, details }, at) => {
      const lines = [...wrap(`${node}: ${says}`, 90), ...wrap(details ?? '', 90)]
      return lines.map((line, nth) => `${nth === 0 ? `${at + 1}.`.padStart(4) : '    '} ${line}\n`).join('')
    })
    .join('')

async function begin(flags: PatchFlags, terminal: Terminal, logins: Logins, outcome: Outcome): Promise<number> {
  if (process.getuid?.() !== 0) throw failure`only root can update the hosts: run this with sudo`
  const here = await inspect(thisHost())
  if (here.nodes === undefined) throw failure`${here.name} is in no cluster`
  const settings = settingsHere()
  if (!flags.dryRun) await claimHost(here.remote)
  const open = parseJson(Round, (await readTexts(here.remote, [roundPath]))[0])
  if (flags.abandon) return abandon(settings, logins, { flags, terminal, outcome })
  failIf(await whyUnsettled(here.remote, () => true))
  const status = await statusOn(here.remote)
  if (open === undefined)
    failIf(whyNotHere(settings, status) ?? (await whyUnsettled(here.remote, canBegin)) ?? whyNoMove(status))
  const round: Round = {
    version: 1,
    id: randomUUID(),
    hosts: [],
    onlyReboots: flags.reboot === true,
    ...open,
    pid: process.pid,
    why: undefined,
  }
  const save = (more: Partial<Round>): Promise<void> =>
    writeFiles(here.remote, [{ path: roundPath, text: jsonText(Object.assign(round, more)), mode: '644' }])
  const site: Site = {
    ...{ here, settings, status, logins, terminal, round, save, warn: warnOn(terminal, outcome) },
    ...{ onlyReboots: round.onlyReboots, bootMs: flags.bootTime ?? 900_000 },
  }
  terminal.out(
    `${open ? `An earlier round of ${open.onlyReboots ? 'reboots' : 'updates'} goes on. ` : ''}Asking ${listed(settings.nodes)} ...\n`,
  )
  const plan = await planRound(site)
  outcome.steps = plan.steps
  if (plan.steps.length === 0 && open === undefined) {
    terminal.out(`Nothing to do: ${listed(plan.hosts)} have all updates, and need no reboot.\n`)
    return exit.done
  }
  terminal.out(`\n${renderRound(plan.steps)}\n`)
  if (flags.dryRun) {
    terminal.out('Nothing was changed, because of --dry-run.\n')
    return exit.done
  }
  if (!(await confirm(terminal, 'Go on?', flags.yes)))
    throw failure`not confirmed; to go on without the question, add --yes`
  outcome.changed = true
  return carryOut(site, plan)
}

async function carryOut({ here, settings, terminal, round, save }: Site, { hosts, steps }: RoundPlan): Promise<number> {
  const { remote } = here
  const interrupt = new AbortController()
  // A login through a service address ends with the move, and the round goes on without it.
  const release = holdSignals(() => {
    interrupt.abort()
    terminal.err('\ntandem: please wait; the command ends after this step\n')
  }, 'SIGHUP')
  await save({ hosts: [...hosts] })
  const failed = await caught(runSteps(steps, terminal, interrupt.signal)).finally(release)
  const own = await readTurn(remote)
  // The turn of this host is the last step, so an interruption during it has left nothing out.
  if (failed && !(own?.id === round.id && own.stage === 'done' && interrupt.signal.aborted)) {
    await save({ why: failed.message })
    const { groups = [] } = (await askStatus(remote)) ?? {}
    const places = groups.map(
      group => `${group.name} ${isServing(group) ? `runs on ${listed(group.on)}` : 'does not run'}`,
    )
    throw failure`${failed.message}\nThe round has stopped, and no further host was touched; ${listed(places)}.\nCorrect the cause, then type on ${settings.self}: tandem patch`
  }
  if (own?.id === round.id && own.stage === 'rebooting') {
    terminal.out(`${settings.self} reboots now, and then finishes by itself. To see the result, type: tandem status\n`)
    return exit.done
  }
  if (own?.id !== round.id)
    await saveTurn(remote, {
      id: round.id,
      leader: settings.self,
      onlyReboots: false,
      release: here.version,
      stage: 'done',
      hosts: [...hosts],
    })
  await script(remote, 'rm -f "$1"', [roundPath])
  terminal.out(`The round is finished: ${listed(hosts)} ${round.onlyReboots ? 'have rebooted' : 'are up to date'}.\n`)
  return exit.done
}

async function abandon(
  { nodes, self }: Settings,
  logins: Logins,
  { flags, terminal, outcome }: { readonly flags: PatchFlags; readonly terminal: Terminal; readonly outcome: Outcome },
): Promise<number> {
  for (const name of nodes) {
    const failed = await caught(forget(name))
    if (failed) warnOn(terminal, outcome)(`${name} keeps its part of the round: ${failed.message}`)
  }
  async function forget(name: string): Promise<void> {
    const remote = name === self ? thisHost() : (await logins.meet(name)).remote
    const turn = await readTurn(remote)
    if (await isTrue(remote, 'systemctl -q is-active "$1"', [unit])) throw failure`its turn is under way`
    const paths = [roundPath, ...(turn?.stage === 'done' ? [] : [turnPath])]
    if (flags.dryRun || !(await isTrue(remote, 'for path; do [ ! -e "$path" ] || exit 0; done; exit 1', paths))) return
    outcome.changed = true
    await script(remote, `rm -f "$@"; ${removeUnit}`, paths, patient)
  }
  terminal.out(
    outcome.changed
      ? 'The round is given up. To see what is left to do, type: tandem status\n'
      : `${flags.dryRun ? 'Nothing was changed, because of --dry-run' : 'No round has stopped, so nothing was changed'}.\n`,
  )
  return exit.done
}
