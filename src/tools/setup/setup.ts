/** `tandem setup NODE`: makes a pair of this host and another machine. */

import { exit } from '../../common/exitCodes.ts'
import { attempt, Failure, failIf, failure, onFailure, reworded } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { confirm } from '../../remote/questions.ts'
import { thisHost } from '../../remote/remote.ts'
import { failOn, type Terminal } from '../../system/terminal.ts'
import { collectAnswers } from './answers.ts'
import { lastSteps, startSteps } from './carryOutPlan.ts'
import { wantsDisk } from './dataAnswers.ts'
import { goOn, installServiceHere, prove, runPlan } from './dialogue.ts'
import { isWithin } from './folders.ts'
import { inspect, type Machine, whyNotFree } from './machine.ts'
import { type Pair, sayNoNetwork, sharedNetworks } from './networks.ts'
import { warnOn, withOutcome } from './outcome.ts'
import { placeFolders, wordsOf } from './placeFolders.ts'
import { makePlan } from './plan.ts'
import { renderPlan } from './planText.ts'
import { whyUnfit } from './prepare.ts'
import { asker } from './questions.ts'
import { claimHost, hasData, readRecord } from './record.ts'
import { barOn, openLogins, refuseOn, type SetupFlags, type SetupSession, showStatus } from './session.ts'
import { printedLines, readTexts } from './steps.ts'
import { outlineOf } from './trial.ts'
import { asWitness } from './witnessHost.ts'

/** Runs the command for `[USER@]HOST`, and returns its exit code. A failure is a refusal, unless `changing` has caught it. */
export const setup = (target: string, flags: SetupFlags, terminal: Terminal): Promise<number> =>
  inSession('setup', flags, terminal, session => beginOrGoOn({ ...session, target }))

export const inSession = (
  command: string,
  flags: SetupFlags,
  outer: Terminal,
  work: (session: Omit<SetupSession, 'target'>) => Promise<number>,
): Promise<number> =>
  withOutcome(command, flags, outer, (terminal, outcome) => {
    const logins = openLogins(flags, terminal)
    return work({ flags, terminal, logins, outcome })
      .catch(
        onFailure(({ message, code }) =>
          code === exit.usage
            ? failOn(terminal)(code, message)
            : outcome.changed
              ? failOn(terminal)(exit.refused, message)
              : refuseOn(terminal)(message),
        ),
      )
      .finally(logins.close)
  })

/** Around all work that changes a machine: its failure must not say that nothing was changed. */
export const changing = <T>(work: Promise<T>, terminal: Terminal): Promise<T | number> =>
  work.catch(onFailure(({ message }) => failOn(terminal)(exit.failed, message)))

async function beginOrGoOn(session: SetupSession): Promise<number> {
  const { target, flags, terminal } = session
  if (process.getuid?.() !== 0) throw failure`only root can set up a cluster: run this with sudo`
  const here = await inspect(thisHost())
  if (target.replace(/.*@/, '').toLowerCase() === here.name)
    throw failure`${here.name} is this host; name the other machine`
  const record = await readRecord(here.remote)
  if (!flags.dryRun) await claimHost(here.remote)
  if (record === undefined && flags.undo) throw failure`no setup was broken off on this host`
  if (record === undefined) return begin(here, session)
  const code = await changing(goOn(here, record, session), terminal)
  return code ?? begin(await inspect(thisHost()), { ...session, flags: withoutErasedDisks(flags, terminal) })
}

/** The command is typed again without a new check of the disks, and a boot may have given their names to others. */
export function withoutErasedDisks(flags: SetupFlags, terminal: Terminal): SetupFlags {
  const { erase = [] } = flags
  const kept = erase.filter(word => !word.includes('=/'))
  if (kept.length < erase.length)
    terminal.out(
      'This call erases no disk, because a boot can change the names of disks. If it refuses one, check\nthe name with lsblk before you type the command once more.\n',
    )
  return { ...flags, erase: kept }
}

async function begin(here: Machine, session: SetupSession): Promise<number> {
  const there = await session.logins.meet(session.target)
  const pair = [here, there] as const
  if (here.nodes?.includes(there.name) && here.nodes.includes(here.name)) return again(pair, session)
  if (here.nodes !== undefined && here.managers.includes('tandemd'))
    throw failure`${here.name} is already in a cluster; to add ${there.name} to it, type: tandem node add ${there.name}`
  failIf(whyNotFree(here) ?? whyUnfit(here, there, session.flags))
  if (sharedNetworks(pair).length === 0) throw new Failure(sayNoNetwork(pair))
  return makePair(pair, session)
}

async function makePair(pair: Pair, session: SetupSession): Promise<number> {
  const { flags, terminal, logins } = session
  const given = await collectAnswers(pair, flags, terminal)
  const witness = given.data?.witness === undefined ? undefined : asWitness(await logins.meet(given.data.witness))
  failIf(witness && whyNotFree(witness))
  terminal.out(`\nChecking ${pair[0].name} and ${pair[1].name} ...\n`)
  const answers = given.data ? await installServiceHere(pair, given, given.data, session) : given
  const warn = warnOn(terminal, session.outcome)
  const tools = {
    warn,
    witness,
    ask: asker(terminal, flags.yes === true),
    bar: barOn(terminal),
    copyConfig: flags.copyConfig,
    isDryRun: flags.dryRun,
    trial: flags.prove ? 'ordered' : flags.yes ? 'none' : 'offered',
  } as const
  const plan = await attempt(
    placeFolders(pair, answers, flags, warn).then(placed => makePlan(pair, placed, flags, tools)),
  )
  const giveUp = (why: string): number =>
    answers === given
      ? refuseOn(terminal)(why)
      : failOn(terminal)(exit.refused, `${why}\nOnly the packages were installed.`)
  if (plan instanceof Failure) return giveUp(plan.message)
  const later = hasData(plan.outline)
    ? [...startSteps(pair, plan.outline), ...lastSteps(pair, plan.outline, tools.bar)]
    : []
  session.outcome.steps = [...plan.before, ...plan.stopped, ...later]
  terminal.out(renderPlan(pair, plan, later, flags.verbose === true))
  if (flags.dryRun) {
    terminal.out('Nothing was changed, because of --dry-run.\n')
    return exit.done
  }
  if (!(await confirm(terminal, 'Go on?', flags.yes)))
    return giveUp('not confirmed; to go on without the question, add --yes')
  const hosts = [
    { name: pair[1].name, target: session.target },
    ...(witness ? [{ name: witness.name, target: given.data!.witness! }] : []),
  ]
  session.outcome.changed = true
  return changing(runPlan(pair, plan, hosts, session), terminal)
}

/** This host is in a cluster with the other machine already. Only `--prove` does something; otherwise the command says what to type. */
async function again(pair: Pair, session: SetupSession): Promise<number> {
  const { flags, terminal, target } = session
  const [here, there] = pair
  const already = `${here.name} and ${there.name} are already a cluster`
  if (there.nodes === undefined)
    throw failure`${already}, but ${there.name} has no ha.cf\nIf it is a new machine, type: tandem node replace ${there.name}`
  if (here.managers.includes('heartbeat') || !there.nodes.includes(here.name))
    throw new Failure(whyNotFree(here.managers.includes('heartbeat') ? here : there) ?? already)
  if (here.configuration !== there.configuration)
    throw failure`${already}, but their files differ\nOn the node with the right files, type: tandem push`
  const present = here.configuration.replace(/#.*/g, '').split(/[\s/=]+|::/)
  const ofData = [
    ...(flags.keep ?? []),
    wantsDisk(flags) ? 'drbddisk' : undefined,
    flags.database ? 'mysqlrole' : undefined,
  ]
  const given = [flags.address, flags.ping, flags.name, ...flags.service, ...flags.interface, ...flags.fence, ...ofData]
  const other =
    given
      .flatMap(text => text?.split(/[\s,/=]+|::/) ?? [])
      .find(word => !['', 'none'].includes(word) && !present.includes(word)) ??
    (await folderApart(here, flags)) ??
    (await missingWish(here, flags))
  if (other !== undefined)
    throw failure`${already}, and their files do not have "${other}"\nTo give the pair a service, an address or data, type "tandem add" with those options. For other changes, edit the files in ${usualFolders.configDir}, then type: tandem push`
  const idle = pair.find(({ managers }) => !managers.includes('tandemd'))
  if (idle)
    throw failure`${already}, but tandemd does not run on ${idle.name}\nType there: systemctl enable --now tandemd`
  if (flags.prove && !flags.dryRun) {
    const outline = await outlineOf(here, flags.name).catch(reworded(why => `${already}, but ${why}`))
    return changing(prove(pair, { hosts: [{ name: there.name, target }], outline }, session), terminal)
  }
  terminal.out(`${already}, with equal files. Nothing was changed.\n\n`)
  return showStatus(flags, terminal)
}

/** A folder of `--mount` that is neither a mount point of haresources nor a link into one. */
async function folderApart(
  { remote, configuration }: Machine,
  { mount = [] }: SetupFlags,
): Promise<string | undefined> {
  const real = mount.length === 0 ? [] : await printedLines(remote, 'realpath -m -- "$@"', mount)
  const disks = [...configuration.matchAll(/Filesystem::\S+?::(\/[^\s:]+)/g)].map(([, folder]) => folder!)
  return mount.find((_, at) => !disks.some(folder => isWithin(real[at]!, folder)))
}

/** What `--check`, `--data`, `--with` or `--without` asks for, if the files lack it. */
async function missingWish({ remote, configuration }: Machine, flags: SetupFlags): Promise<string | undefined> {
  const { check = 'none', data } = flags
  // With the shortest times, the word is not written.
  const isDeclared = /\sdata=none\s/.test(configuration) || /^deadtime 1\s/m.test(configuration)
  if (data !== undefined && /^n/i.test(data) && !isDeclared) return 'data=none'
  const words = wordsOf(flags)
  if (check === 'none' && words.length === 0) return undefined
  const [agentsIni] = await readTexts(remote, [`${usualFolders.configDir}/agents.ini`])
  const lacking = words.find(word => !agentsIni?.split(/\s+/).includes(word))
  if (lacking !== undefined) return `compare = ${lacking}`
  return check === 'none' || agentsIni?.includes(check) ? undefined : `check = ${check}`
}
