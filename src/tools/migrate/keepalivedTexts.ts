/** What `tandem migrate` prints about a keepalived pair: its plans, and the results. */
import { listed } from '../../common/words.ts'
import type { ChangeOverEnd } from './changeOver.ts'
import type { KeepalivedPlan } from './keepalivedPlan.ts'
import { helperLog } from './orders.ts'
import { item, stateLines } from './texts.ts'

const back = 'tandem migrate --back'

function planWith(
  { groups, warnings }: KeepalivedPlan,
  steps: readonly string[],
  assurance: string,
  width: number,
): string {
  return [
    ...groups.map(({ on, words }) => item(`  ${on} has `, words.join(' '), width)),
    '\nPlan:\n',
    ...steps.map((text, at) => item(`  ${at + 1}. `, text, width)),
    item('', assurance, width),
    ...(warnings.length > 0 ? ['\n'] : []),
    ...warnings.map(text => item('warning: ', text, width)),
  ].join('')
}

/** @param writes what is written on which node */
export function forwardText(plan: KeepalivedPlan, writes: readonly string[], width: number): string {
  const [first, second] = plan.order
  const steps = [
    ...writes,
    'Keep keepalived from starting, at boot or by hand, on both nodes. Its files stay as they are.',
    `Kill keepalived on ${first.name}, then on ${second.name}, so that it removes no address and calls no script.`,
    ...(first.part.keepsBalancer
      ? ['Start keepalived again with --check, now and at each boot: it goes on serving virtual_server.']
      : []),
    'Start tandemd on both nodes. It adopts the addresses where they are.',
  ]
  const assurance = `No address moves. For some seconds, no node would take over. If a step fails, keepalived is started again. To go back later, type: ${back}`
  return planWith(plan, steps, assurance, width)
}

export function backText(plan: KeepalivedPlan, width: number): string {
  const [first, second] = plan.order
  const steps = [
    'Give Tandem a deadtime of 10 s. Switch off its start at boot, its restarts, its last-resort stop and its watchdog.',
    'Start keepalived on both nodes with a stand-in for its file, which adds no address and calls no notify script.',
    `Kill tandemd on ${first.name}, then on ${second.name}. Remove its leases and its tables in nftables, and give keepalived its real file.`,
  ]
  return planWith(
    plan,
    steps,
    'No address moves. If step 1 or 2 fails, Tandem stays. The files in /etc/ha.d stay too.',
    width,
  )
}

export function forwardDoneText({ managers }: ChangeOverEnd, names: readonly string[], width: number): string {
  const lost = names.filter(name => !managers.has(name))
  return [
    ...lost.map(name =>
      item(
        'warning: ',
        `the login to ${name} is lost, but its tandemd is heard; that node completes the change by itself`,
        width,
      ),
    ),
    `Tandem runs on both nodes. To go back to keepalived, type: ${back}\n`,
    'To see that a fail-over works, type: tandem drill\n',
  ].join('')
}

export function backDoneText({ managers }: ChangeOverEnd, names: readonly string[], width: number): string {
  const warning = (name: string): string =>
    `the login to ${name} was lost after its keepalived had started; that node completes the change by itself. To see that keepalived starts at boot, type there: systemctl is-enabled keepalived`
  return [
    ...names.filter(name => !managers.has(name)).map(name => item('warning: ', warning(name), width)),
    'keepalived runs on both nodes. To return to Tandem, type: tandem migrate\n',
  ].join('')
}

/** The state after a change that was given up, which program serves, and what to type. */
export function givenUpText(outcome: ChangeOverEnd, plan: KeepalivedPlan, width: number): string {
  const { failure, managers } = outcome
  const names = plan.order.map(({ name }) => name).sort()
  const again = plan.order[0].part.isBack ? back : 'tandem migrate'
  const known = [...new Set(managers.values())]
  const manager = known.length === 1 && known[0] !== 'none' ? known[0] : undefined
  const lost = names.filter(name => !managers.has(name))
  const holders = [...new Set(plan.groups.map(({ on }) => on))]
  const serving = holders.map(
    name =>
      `${name} keeps its addresses${managers.get(name) === 'none' ? ' without a manager' : ` with ${managers.get(name) ?? 'one of the two'}`}`,
  )
  const next =
    manager === undefined
      ? `${listed(serving)}, but the pair may not fail over now. The steps of each node are in its ${helperLog}. Correct the cause; then, to return to keepalived without an outage, type: ${back}`
      : lost.length > 0
        ? `${manager} serves the addresses, and ${listed(lost)} follows by itself within two minutes. When you can log in there, type again: ${again}`
        : `${manager} serves the addresses. Correct the cause, then type again: ${again}`
  return [
    item('tandem: ', `the change was given up, because ${failure}`, width),
    stateLines(managers, names),
    item('', next, width),
  ].join('')
}
