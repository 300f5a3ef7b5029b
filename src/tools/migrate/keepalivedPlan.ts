/** Decides from the reports of both nodes whether keepalived and Tandem can change places without an outage. Does no I/O. */
import { parseServiceAddress } from '../../agents/address/serviceAddress.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import { notInstalled } from '../../system/installAdvice.ts'
import { balancerCheck } from '../import/groups.ts'
import type { Both, Imported, ImportedGroup, ImportFinding } from '../import/model.ts'
import { type Form, masksOf } from './addressForms.ts'
import { differencesFrom } from './keepalivedDump.ts'
import type { KeepalivedReport, TriedFiles } from './keepalivedNode.ts'
import type { Service } from './keepalivedService.ts'

export interface InstancePart {
  readonly name: string
  readonly addresses: readonly Form[]
  /** This node is to have the addresses afterwards. */
  readonly holds: boolean
  /** No node has them now. */
  readonly isUnheld: boolean
}

/** What the helper on a node must know. */
export interface KeepalivedPart {
  readonly isBack: boolean
  readonly service: Service
  /** keepalived has virtual_server, and goes on serving that beside Tandem. */
  readonly keepsBalancer: boolean
  /** As in `NodeModel`. */
  readonly dropTable: string
  readonly instances: readonly InstancePart[]
}

export interface KeepalivedPlan {
  /** The manager ends on the first node first. That is one without addresses, if there is one. */
  readonly order: Both<{ readonly name: string; readonly part: KeepalivedPart }>
  readonly groups: readonly { readonly on: string; readonly words: readonly string[] }[]
  readonly warnings: readonly string[]
}

export interface Refusals {
  readonly refusals: readonly string[]
}

/** In the order of `Imported.nodes`. */
type Reports = Both<KeepalivedReport>
const both = [0, 1] as const
type Side = (typeof both)[number]

export const runsKeepalived = ({ dump, status }: KeepalivedReport): boolean =>
  status === undefined && dump?.every(({ isStandIn }) => !isStandIn) === true
export const runsTandem = ({ dump, status }: KeepalivedReport): boolean => status !== undefined && dump === undefined

export const obstaclesOf = (reports: Reports): readonly string[] =>
  reports.flatMap(({ name, obstacles }) => obstacles.map(text => `${name}: ${text}`))

/** Why the pair is not simply one with keepalived. */
export function whyNotRunning(reports: Reports): readonly string[] {
  const idle = reports.filter(one => !runsKeepalived(one))
  const isHalfway = idle.some(({ status, dump, hasRecord }) => status !== undefined || dump !== undefined || hasRecord)
  if (isHalfway)
    return [
      `${listed(reports.map(sayState))}, so the pair is halfway between the two; to return to keepalived without an outage, type: tandem migrate --back`,
    ]
  return idle.map(
    ({ name, hasSystemd }) =>
      `keepalived does not run on ${name}; type there: ${hasSystemd ? 'systemctl start keepalived' : '/etc/init.d/keepalived start'}`,
  )
}

export function sayState(report: KeepalivedReport): string {
  const { name, status, dump } = report
  if (status !== undefined) return `${name} runs Tandem${dump === undefined ? '' : ' and keepalived'}`
  return `${name} runs ${runsKeepalived(report) ? 'keepalived' : dump === undefined ? 'no manager' : 'keepalived with a stand-in for its file'}`
}

/** The findings with which the pair would lose something by the change. The other tasks are only shown with the plan. */
export const blockingIn = (imported: Imported): readonly ImportFinding[] =>
  imported.findings.filter(
    ({ level, kind, at }) =>
      level === 'refusal' ||
      kind === 'not-carried' ||
      kind === 'notify-stops' ||
      (kind === 'names-keepalived' && at.some(({ keyword }) => keyword === 'script') && !hasBalancer(imported)),
  )

/** What a script does is no reason to stay with Tandem. */
export const blockingTheWayBack = ({ findings }: Imported): readonly ImportFinding[] =>
  findings.filter(
    ({ level, kind }) => level === 'refusal' && !/^(background|stops-keepalived|starts-keepalived)$/.test(kind),
  )

const hasBalancer = ({ nodes }: Imported): boolean => nodes.some(({ virtualServers }) => virtualServers.length > 0)

const formsOn = (group: ImportedGroup, side: Side): readonly Form[] =>
  group.instances[side].flatMap(({ addresses }) => addresses)
const holdersOf = (group: ImportedGroup, reports: Reports): readonly Side[] =>
  both.filter(side => formsOn(group, side).some(form => masksOf(form, reports[side].interfaces).length > 0))
const homeOf = (group: ImportedGroup, reports: Reports): Side => (reports[0].name === group.home ? 0 : 1)

const twoHolders = (group: ImportedGroup, reports: Reports): string =>
  `both ${reports[0].name} and ${reports[1].name} have addresses of ${group.name}; if both are MASTER, let VRRP pass between them; otherwise remove the addresses on one node with: ip addr del`

function planOf(imported: Imported, reports: Reports, isBack: boolean, warnings: readonly string[]): KeepalivedPlan {
  const holderOf = (group: ImportedGroup): Side => holdersOf(group, reports)[0] ?? homeOf(group, reports)
  const on = (side: Side) => ({
    name: reports[side].name,
    part: {
      isBack,
      service: reports[side].service,
      keepsBalancer: imported.nodes[side].virtualServers.length > 0,
      dropTable: imported.nodes[side].dropTable,
      instances: imported.groups.flatMap(group =>
        group.instances[side].map(({ name, addresses }) => ({
          name,
          addresses: addresses.map(({ address, mask, device, label }) => ({ address, mask, device, label })),
          holds: holderOf(group) === side,
          isUnheld: holdersOf(group, reports).length === 0,
        })),
      ),
    },
  })
  const damage = reports.flatMap(({ name, unread = [] }) => unread.map(text => `on ${name}, ${text}`))
  return {
    order: imported.groups.every(group => holderOf(group) === 0) ? [on(1), on(0)] : [on(0), on(1)],
    groups: imported.groups.map(group => ({ on: reports[holderOf(group)].name, words: group.addresses })),
    warnings: [...damage, ...new Set(warnings)],
  }
}

/** What speaks against the change before any check has run. */
export function refusalsOf(imported: Imported, reports: Reports): readonly string[] {
  const stale = both.flatMap(side =>
    differencesFrom(reports[side].dump ?? [], imported.nodes[side]).map(
      text => `${reports[side].name}: ${text}; undo the edit of ${reports[side].service.file}, or reload keepalived`,
    ),
  )
  if (stale.length > 0) return stale
  const balancer = both.flatMap(side => {
    const { virtualServers, lvsObstacles } = imported.nodes[side]
    const { name } = reports[side]
    if (virtualServers.length === 0)
      return hasBalancer(imported)
        ? `only the other node has virtual_server; write the same in ${reports[side].service.file} on ${name}`
        : []
    return lvsObstacles.map(
      ({ file, line, keyword }) =>
        `${name}: ${file}:${line}: with ${keyword}, keepalived cannot serve virtual_server without its instances; remove the line, and reload keepalived`,
    )
  })
  return [
    ...balancer,
    ...reports.flatMap(whyRulesStay),
    ...imported.groups.flatMap(group => whyUnsettled(group, reports)),
  ]
}

/** After the kill of keepalived, nothing would remove these rules, and the addresses would never answer. */
function whyRulesStay({ name, dump = [], hasNft }: KeepalivedReport): readonly string[] {
  const { drops, name: instance } = dump.find(one => one.drops) ?? {}
  if (drops === undefined || (drops.table !== undefined && hasNft)) return []
  const what = `${name}: keepalived drops the packets to the addresses of ${instance}`
  return drops.table === undefined
    ? [
        `${what} with iptables, and this command cannot remove those rules; remove no_accept and strict mode from its file, and restart keepalived`,
      ]
    : [`${what}, and this command needs nft to end that; ${notInstalled('nft', 'nftables')}`]
}

/** Tandem adopts a group only if one node is MASTER and has all of it, and the other one has nothing of it. */
function whyUnsettled(group: ImportedGroup, reports: Reports): readonly string[] {
  const [holder, another] = holdersOf(group, reports)
  if (holder === undefined) return [`no node has the addresses of ${group.name}; the log of keepalived says why`]
  if (another !== undefined) return [twoHolders(group, reports)]
  const wrongStates = both.flatMap(side =>
    group.instances[side].flatMap(({ name }) => {
      const { state, master } = reports[side].dump?.find(one => one.name === name) ?? {}
      if (side === holder ? state === 'MASTER' : state === 'FAULT' || master !== undefined) return []
      const what =
        side === holder ? 'has its addresses' : state === 'BACKUP' ? 'has heard no MASTER' : 'lacks its addresses'
      return `${name} is ${state} on ${reports[side].name}, but ${what}; wait until keepalived has settled`
    }),
  )
  const missing = formsOn(group, holder).filter(form => masksOf(form, reports[holder].interfaces).length === 0)
  return [
    ...wrongStates,
    ...missing.map(
      ({ address }) =>
        `${reports[holder].name} holds ${group.name}, but lacks ${address}; the log of keepalived says why`,
    ),
  ]
}

export function planToTandem(
  imported: Imported,
  reports: Reports,
  trials: Both<TriedFiles>,
): KeepalivedPlan | Refusals {
  const refusals = both.flatMap(side => trials[side].errors.map(text => `${reports[side].name}: ${text}`))
  const warnings = both.flatMap(side => trials[side].warnings)
  for (const group of refusals.length > 0 ? [] : imported.groups) {
    const holder = holdersOf(group, reports)[0]!
    const other = holder === 0 ? 1 : 0
    const [on, off] = [reports[holder].name, reports[other].name]
    const failing = (side: Side): string[] =>
      [...group.checks.map(({ resource }) => resource), balancerCheck].flatMap(resource =>
        resource in trials[side].sick
          ? `${resource} fails on ${reports[side].name} (${trials[side].sick[resource]})`
          : [],
      )
    refusals.push(
      ...failing(holder).map(
        text => `${text}, so Tandem would take ${group.name} from there; repair the service or the check`,
      ),
    )
    warnings.push(
      ...failing(other).map(text => `${text}; until it passes, ${group.name} goes there only if ${on} dies`),
    )
    if (imported.autoFailback && group.home === off && failing(other).length === 0)
      refusals.push(
        `${on} holds ${group.name}, and Tandem would move it to ${off} at once, which has the higher priority; let keepalived move it first: restart keepalived on ${on}`,
      )
  }
  if (reports.some(({ hasSystemd }) => !hasSystemd))
    warnings.push(
      'without systemd, nothing starts tandemd at boot or after a crash; later add this line to /etc/inittab: td:2345:respawn:/usr/sbin/tandemd',
    )
  return refusals.length > 0 ? { refusals: [...new Set(refusals)] } : planOf(imported, reports, false, warnings)
}

/** An address counts whatever mask or interface is written behind it. */
function keyOf(word: string): string {
  const parsed = parseServiceAddress(word.replace(/^(IPaddr2?|IPv6addr)::/, ''))
  return 'address' in parsed ? parsed.address : word
}

export function planToKeepalived(imported: Imported, reports: Reports): KeepalivedPlan | Refusals {
  const known = [
    ...imported.groups.flatMap(({ addresses, checks, hooks }) => [
      ...addresses,
      ...checks.map(one => one.resource),
      ...hooks,
    ]),
    ...(hasBalancer(imported) ? [balancerCheck] : []),
  ].map(keyOf)
  const refusals: string[] = []
  const warnings: string[] = []
  for (const { files, status, service } of reports) {
    const words = [...(files?.resources ?? []), ...(status?.groups.flatMap(({ line }) => line) ?? [])]
    const added = [...new Set(words.filter(word => !known.includes(keyOf(word))))]
    const push = 'then type: tandem push'
    if (added.length > 0)
      refusals.push(
        `haresources has ${listed(added)}, which ${service.file} lacks, so nothing would look after that; remove it from haresources, ${push}`,
      )
    if (files?.hasFencing || status?.nodes.some(({ fence }) => fence !== undefined))
      refusals.push(
        `ha.cf has fence lines, so a node could switch off the other one when tandemd ends, and keepalived has no fencing; remove them, ${push}`,
      )
    if (Math.max(files?.nodes.length ?? 0, status?.nodes.length ?? 0) > 2)
      refusals.push('ha.cf names more than two nodes; first take the others out with: tandem node remove')
  }
  for (const group of imported.groups) {
    const [holder, another] = holdersOf(group, reports)
    const keys = group.addresses.map(keyOf)
    const shown =
      reports[holder ?? 0].status?.groups.filter(({ line }) => line.some(word => keys.includes(keyOf(word)))) ?? []
    const isSick = (node: string): boolean => shown.some(({ sickOn }) => sickOn?.includes(node))
    const on = reports[holder ?? 0].name
    if (another !== undefined) refusals.push(twoHolders(group, reports))
    else if (holder === undefined)
      warnings.push(`no node has the addresses of ${group.name} now; keepalived adds them on ${group.home}`)
    else if (isSick(on))
      refusals.push(
        `a check of ${group.name} fails on ${on}, so keepalived could remove its addresses; repair the service or the check`,
      )
    else if (group.returns && on !== group.home && !isSick(group.home)) {
      const text = `${on} holds ${group.name}, and keepalived moves it to ${group.home} at once, which has the higher priority`
      if (reports.every(runsTandem))
        refusals.push(`${text}; first type: tandem move ${shellWord(shown[0]?.name ?? group.name)} --to ${group.home}`)
      else warnings.push(text)
    }
  }
  return refusals.length > 0 ? { refusals: [...new Set(refusals)] } : planOf(imported, reports, true, warnings)
}
