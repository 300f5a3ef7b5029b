/** Plans a round of `tandem patch` from what the hosts have now, so the same command goes on after a break. */
import { setTimeout as sleep } from 'node:timers/promises'
import { span } from '../../common/duration.ts'
import { allInOrder, attempt, Failure, failIf, failure } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Group } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { Settings } from '../../config/settings.ts'
import { isOver, type Round, type Turn } from '../../files/patchRecords.ts'
import type { Status } from '../../protocol/status.ts'
import type { Terminal } from '../../system/terminal.ts'
import { isServing } from '../../views/groupStates.ts'
import { disksOf, findUnits } from '../replace/application.ts'
import { groupIn } from '../replace/proof.ts'
import type { Machine } from '../setup/machine.ts'
import { barOn, type Logins } from '../setup/session.ts'
import { isTrue, type Step } from '../setup/steps.ts'
import { holderOf } from '../setup/trial.ts'
import { updateSteps } from '../setup/updates.ts'
import { asWitness, listInstances } from '../setup/witnessHost.ts'
import { moveAndProve } from './moves.ts'
import { beginTurn, readTurn, unit } from './turn.ts'
import { type Pending, pendingOn, whyMajor } from './updates.ts'

export interface Site {
  readonly here: Machine
  readonly settings: Settings
  readonly status: Status
  readonly logins: Logins
  readonly terminal: Terminal
  readonly warn: (text: string) => void
  readonly onlyReboots: boolean
  readonly bootMs: number
  /** Its `hosts` are empty if the round is new. */
  readonly round: Round
  readonly save: (more: Partial<Round>) => Promise<void>
}

interface Host extends Pending {
  readonly machine: Machine
  readonly hasTurn: boolean
}

async function meet({ here, settings, logins }: Site, name: string): Promise<Machine> {
  const machine = name === settings.self ? here : await logins.meet(name)
  // The files may know a machine by another spelling than its own.
  const named = { ...machine, name, remote: { ...machine.remote, name } }
  return name === settings.witness ? asWitness(named) : named
}

/** The witness, the nodes with the fewest groups, and this one. */
function orderOf({ settings: { nodes, witness, self }, status, round }: Site): string[] {
  const rank = (name: string): number =>
    name === witness
      ? -1
      : name === self
        ? Number.MAX_SAFE_INTEGER
        : status.groups.filter(({ on }) => on.includes(name)).length
  return nodes.toSorted((a, b) => round.hosts.indexOf(a) - round.hosts.indexOf(b) || rank(a) - rank(b))
}

async function lookAt(site: Site, machine: Machine): Promise<Host> {
  const { remote, name, isSupported } = machine
  const { onlyReboots, round } = site
  if (!isSupported) throw failure`${name} has neither apt nor dnf under systemd, so this command cannot update it`
  if (!(await isTrue(remote, 'tandem patch-turn --help | grep -q patch-turn')))
    throw failure`the Tandem of ${name} lacks this command; upgrade it there once by hand, as docs/tasks/upgrade.md describes`
  const turn = await readTurn(remote)
  // A turn that is under way has the lock of the packages.
  const isBusy = await isTrue(remote, 'systemctl -q is-active "$1"', [unit])
  const pending = isBusy ? { updates: [], needsReboot: false } : await pendingOn(machine, !onlyReboots)
  failIf(whyMajor(name, pending.updates))
  const isDone = turn?.id === round.id && turn.stage === 'done'
  const isOpen = turn !== undefined && turn.stage !== 'done'
  return {
    ...pending,
    machine,
    hasTurn: isOpen || pending.updates.length > 0 || (!isDone && (onlyReboots || pending.needsReboot)),
  }
}

const doings: Readonly<Record<Turn['stage'], string>> = {
  updating: 'installing the updates',
  updated: 'installing the updates',
  rebooting: 'rebooting',
  returning: 'waiting until it can take over',
  done: 'done',
  failed: 'failed',
}

/** Returns when the turn is over, or when this host is about to reboot. */
async function follow(site: Site, first: Machine, hasUpdates: boolean): Promise<void> {
  const { name } = first
  const bar = barOn(site.terminal)
  let [machine, seenMs] = [first, performance.now()]
  try {
    for (; ; await sleep(1_000)) {
      const isBusy = await attempt(isTrue(machine.remote, 'systemctl -q is-active "$1"', [unit]))
      const turn = isBusy instanceof Failure ? isBusy : await attempt(readTurn(machine.remote))
      if (!(turn instanceof Failure) && turn) {
        if (turn.stage === 'failed') throw failure`${turn.why}\nTo see more, type on ${name}: journalctl -u ${unit}`
        if (isOver(turn) || (turn.stage === 'rebooting' && name === site.settings.self)) return
        if (hasUpdates || turn.stage === 'rebooting' || turn.stage === 'returning')
          bar.show({ doing: `  ${doings[turn.stage]}` })
        if (isBusy === true && turn.stage !== 'rebooting') seenMs = performance.now()
      }
      if (performance.now() - seenMs > site.bootMs)
        throw failure`${name} has not come back within ${span(site.bootMs / 1_000)}; look at its console`
      if (turn instanceof Failure) machine = await meet(site, name).catch(() => machine)
    }
  } finally {
    bar.end()
  }
}

function turnStep(site: Site, { machine, updates, needsReboot }: Host, hosts: readonly string[]): Step {
  const { name } = machine
  const { onlyReboots, round, settings } = site
  const count = `${updates.length} ${updates.length === 1 ? 'package' : 'packages'}`
  const reboot = onlyReboots || needsReboot ? 'reboot' : 'reboot if that is needed'
  const isNode = name !== settings.witness
  return {
    node: name,
    says: listed([...(isNode ? ['go into standby'] : []), ...(updates.length > 0 ? [`update ${count}`] : []), reboot]),
    details: updates.length > 0 ? `(${updates.map(one => one.name).join(', ')})` : undefined,
    async run() {
      const now = await meet(site, name)
      const turn = {
        id: round.id,
        leader: settings.self,
        onlyReboots,
        release: now.version,
        ...(name === settings.self && { hosts: [...hosts] }),
      }
      if (!(await isTrue(now.remote, 'systemctl -q is-active "$1"', [unit]))) await beginTurn(now.remote, turn)
      return follow(site, now, updates.length > 0)
    },
  }
}

function moveStep(site: Site, group: Group, to: string): Step {
  const { here, terminal, round, save } = site
  return {
    node: to,
    says: `take ${group.name} over, and see that its clients get the same answers`,
    async run() {
      const holder = await holderOf(here.remote, group.name)
      const unproven = round.unproven?.group === group.name ? round.unproven : undefined
      if (holder === undefined) throw failure`${group.name} does not run; to see why, type: tandem status`
      // With auto_failback it may have come by itself.
      const from = holder === to ? (unproven?.from ?? site.settings.self) : holder
      const pair = [await meet(site, from), await meet(site, to)] as const
      return moveAndProve(pair, group, { terminal, unproven, save: now => save({ unproven: now }) })
    },
  }
}

/** A pair that setup has not made lacks the stand-ins, without which a package would put a folder in the place of a link. */
async function standInSteps(site: Site, machines: readonly Machine[]): Promise<Step[]> {
  const plans: (() => Promise<Step[]>)[] = []
  for (const group of site.settings.groups) {
    const holder = machines.find(({ name }) => groupIn(site.status, group.name)?.on[0] === name)
    if (holder === undefined) continue
    const disks = await disksOf(holder, group, (await findUnits(holder))([group]))
    for (const other of machines.filter(one => one !== holder && group.homes.some(home => home === one.name)))
      plans.push(() => updateSteps([holder, other], disks))
  }
  // All groups write to one list, so each plans anew when the one before has written.
  async function run(): Promise<void> {
    for (const plan of plans) for (const step of await plan()) await step.run()
  }
  const [first] = (await allInOrder(plans.map(plan => plan()))).flat()
  return first ? [{ node: first.node, says: first.says, run }] : []
}

export interface RoundPlan {
  readonly hosts: readonly string[]
  readonly steps: readonly Step[]
}

export async function planRound(site: Site): Promise<RoundPlan> {
  const { settings, status, round, onlyReboots } = site
  const machines: Machine[] = []
  for (const name of orderOf(site)) {
    const machine = await meet(site, name)
    const others = name === settings.witness ? await listInstances(machine.remote) : []
    if (others.length === 0) machines.push(machine)
    else
      site.warn(
        `${name} is left out, because it is the witness of other clusters too; update it by hand, while all their nodes are up`,
      )
  }
  const all = await allInOrder(machines.map(machine => lookAt(site, machine)))
  const hosts = machines.map(({ name }) => name)
  const nodes = all.filter(({ machine }) => machine.name !== settings.witness)
  const running = settings.groups.filter(({ name }) => isServing(groupIn(status, name)!))
  const places = new Map(running.map(group => [group, groupIn(status, group.name)!.on[0]!]))
  const steps =
    onlyReboots || !nodes.some(({ updates }) => updates.length > 0)
      ? []
      : await standInSteps(
          site,
          nodes.map(({ machine }) => machine),
        )
  const names = nodes.map(({ machine }) => machine.name)
  function bring(group: Group, to: string): void {
    steps.push(moveStep(site, group, to))
    places.set(group, to)
  }
  const homesOf = (group: Group): string[] => names.filter(name => group.homes.some(home => home === name))
  for (const host of all) {
    const { name } = host.machine
    for (const group of host.hasTurn ? running.filter(one => places.get(one) === name) : []) {
      const to = homesOf(group).find(other => other !== name)
      if (to === undefined)
        throw failure`${group.name} can run only on ${name}; first type: tandem stop ${shellWord(group.name)}`
      bring(group, to)
    }
    if (host.hasTurn) steps.push(turnStep(site, host, hosts))
    // The services must have worked on an updated node before the next one is touched.
    if (host !== nodes[0] || !(round.hosts.length > 0 || nodes.some(({ hasTurn }) => hasTurn))) continue
    for (const group of running.filter(one => homesOf(one).includes(name)))
      if (places.get(group) !== name || round.unproven?.group === group.name) bring(group, name)
  }
  return { hosts, steps }
}
