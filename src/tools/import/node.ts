/** Reads the files of one node into its model. */
import {
  block,
  type Entry,
  flag,
  list,
  namedBlock,
  nest,
  onOrOff,
  outside,
  type Rules,
  readBlock,
  value,
} from './blocks.ts'
import { balancerCommandsIn, defaultUser, userIn } from './commands.ts'
import { type Findings, shown } from './findings.ts'
import {
  completeInstance,
  type Defaults,
  type Draft,
  noteLvs,
  owner,
  passwordOf,
  readInstance,
  versionIn,
} from './instance.ts'
import { otherKeywords } from './keywords.ts'
import type { Check, Command, Instance, NodeInput, NodeModel, Place, Setting, SyncGroup, Tracked } from './model.ts'
import type { Scope } from './scope.ts'
import { readStatements } from './statements.ts'
import { readProcess, readScript, type Tracking, trackingRules } from './trackers.ts'

export interface NodeReading {
  readonly model: NodeModel
  /** By the name of the instance. They are only compared. */
  readonly passwords: ReadonlyMap<string, string | undefined>
  /** `isNamed`: an entry names the check, but keepalived ignores that entry. */
  readonly untracked: readonly { readonly check: Check; readonly isNamed: boolean }[]
}

interface GroupDraft extends Tracking {
  readonly at: Place
  readonly name: string
  readonly members: Required<Setting<string>>[]
  keepsWeights?: boolean
}

interface Globals extends Defaults {
  readonly to: string[]
  readonly mailLines: Place[]
  relay?: string
  dropTable?: string
  dumpFileAt?: Place
  alert?: Setting<boolean>
  vrrpAlert?: Setting<boolean>
}

/** A VRRP router has a number from 1 to 255. */
const mostInstances = 255
const usualTable = 'keepalived'

export async function readNode(input: NodeInput, findings: Findings): Promise<NodeReading> {
  const { statements, files, privateFiles } = await readStatements(input, findings)
  const { reader, path } = input
  const user = reader.isOnNode && (await reader.hasUser?.(defaultUser)) ? defaultUser : undefined
  const scope: Scope = {
    findings,
    defined: new Map(),
    named: new Set(),
    lvsObstacles: [],
    user,
    isUserKnown: user !== undefined,
    isSecure: false,
    isOnNode: reader.isOnNode,
    trackedCount: 0,
  }
  const globals: Globals = { to: [], mailLines: [] }
  const [drafts, groups, virtualServers] = [[] as Draft[], [] as GroupDraft[], [] as Place[]]
  const balancerCommands: Command[] = []
  const once =
    <T extends { readonly name: string }>(all: T[], read: (entry: Entry, scope: Scope) => T) =>
    (entry: Entry): void => {
      const name = entry.words[1]!
      if (all.length >= mostInstances)
        findings.refusal('limit', entry.at, `there are more than ${mostInstances} of these`)
      else if (!all.some(one => one.name === name)) all.push(read(entry, scope))
      else
        findings.fault(
          'twice',
          entry.at,
          `${shown(name)} is defined twice, and keepalived takes the first`,
          'rename or remove one',
        )
    }
  const rules: Rules = {
    ...otherKeywords('top', findings),
    global_defs: block(entry => readBlock(entry.block!, globalRules(globals, scope), 'in global_defs', findings)),
    vrrp_script: namedBlock(entry => readScript(entry, scope)),
    vrrp_track_process: namedBlock(entry => readProcess(entry, scope)),
    vrrp_instance: namedBlock(once(drafts, readInstance)),
    vrrp_sync_group: namedBlock(once(groups, readGroup)),
    virtual_server: {
      hasBlock: true,
      read(entry) {
        virtualServers.push(entry.at)
        balancerCommands.push(...balancerCommandsIn(entry))
      },
    },
  }
  readBlock(nest(statements, findings), rules, outside, findings)

  if (drafts.length === 0 && !findings.isRefused())
    findings.refusal(
      'no-instance',
      { file: path, line: 1, keyword: '' },
      'the file has no vrrp_instance, so no address moves',
      'name the keepalived.conf of this node',
    )
  const untracked = [...scope.defined].flatMap(([key, { check }]) =>
    [...drafts, ...groups].some(({ tracked }) => tracked.some(one => one.check === check))
      ? []
      : { check, isNamed: scope.named.has(key) },
  )

  const mailsOf = ({ alert = globals.vrrpAlert ?? globals.alert }: Tracking): Place | undefined =>
    alert?.value ? alert.at : undefined
  const groupOf = membership(groups, drafts, findings)
  const instances = drafts.map((draft): Instance => {
    const instance = completeInstance(draft, globals, findings)
    const group = groupOf.get(draft.name)
    const why =
      group && !group.keepsWeights
        ? 'in a sync group'
        : instance.priority.value === owner
          ? `at priority ${owner}`
          : undefined
    return { ...instance, tracked: instance.tracked.map(one => withoutWeight(one, why)), mails: mailsOf(draft) }
  })
  const syncGroups = groups.flatMap((group): SyncGroup[] => {
    const { at, name, notifies } = group
    const members = instances.filter(one => groupOf.get(one.name) === group)
    if (members.length === 0) {
      findings.fault(
        'members',
        at,
        `${shown(name)} has no instance, so keepalived ignores it`,
        'name its instances in "group"',
      )
      return []
    }
    const hasOwner = members.some(({ priority }) => priority.value === owner)
    const tracked = group.tracked.map(one => (hasOwner ? { ...one, weight: { value: 0 } } : one))
    return [{ at, name, notifies, tracked, members: members.map(one => one.name), mails: mailsOf(group) }]
  })
  if (globals.mailLines.length > 0 && ![...instances, ...syncGroups].some(({ mails }) => mails))
    findings.idle('no-mail', globals.mailLines, 'Without smtp_alert, keepalived sends no mail about addresses')
  const checks = [...scope.defined.values()].map(({ check }) => check)
  const mail = { to: globals.to, relay: globals.relay }
  const { lvsObstacles } = scope
  return {
    model: {
      name: input.name,
      files,
      privateFiles,
      instances,
      syncGroups,
      checks,
      virtualServers,
      balancerCommands,
      lvsObstacles,
      dropTable: globals.dropTable ?? usualTable,
      dumpFileAt: globals.dumpFileAt,
      mail,
    },
    untracked,
    passwords: new Map(drafts.map(draft => [draft.name, passwordOf(draft, globals)])),
  }
}

/** @param why where keepalived allows no weight. In a sync group an interface then counts without it, and a process always counts. */
function withoutWeight(tracked: Tracked, why: string | undefined): Tracked {
  const { check, weight } = tracked
  if (why === undefined || weight.value === 0 || check.source === 'process') return tracked
  return check.source === 'interface' && why === 'in a sync group'
    ? { ...tracked, weight: { value: 0 } }
    : { ...tracked, ignored: why }
}

function globalRules(globals: Globals, scope: Scope): Rules {
  const { findings } = scope
  const truth = (key: 'alert' | 'vrrpAlert'): Rules[string] =>
    onOrOff(findings, setting => {
      globals[key] = setting
    })
  const lvs = { read: (entry: Entry) => noteLvs(entry, scope) }
  return {
    ...otherKeywords('global', findings),
    script_user: value((_, { at, words }) => {
      scope.user = userIn(words.slice(1), at, findings)
      scope.isUserKnown = true
    }, 2),
    enable_script_security: {
      read({ at }) {
        scope.isSecure = true
        findings.idle('security', at, 'Tandem always refuses a script that another user than root can change')
      },
    },
    notification_email: {
      hasBlock: true,
      read({ at, block: entries = [] }) {
        globals.mailLines.push(at)
        for (const { words } of entries) globals.to.push(...words)
      },
    },
    smtp_server: {
      read({ at, words: [, host, port] }) {
        globals.mailLines.push(at)
        if (host) globals.relay = `${host.includes(':') ? `[${host}]` : host}${port === undefined ? '' : `:${port}`}`
      },
    },
    smtp_alert: truth('alert'),
    smtp_alert_vrrp: truth('vrrpAlert'),
    vrrp_strict: {
      read({ at, words: [, word = 'on'] }) {
        globals.strict = { value: true, at }
        const text = `keepalived 2.2 ignores "${shown(word)}" here, and switches strict mode on, as the import does`
        if (!/^(on|true|yes)$/.test(word)) findings.fault('extra-words', at, text, 'to switch it off, remove the line')
      },
    },
    vrrp_version: value((_, entry) => (globals.version = versionIn(entry, findings) ?? globals.version)),
    nftables: {
      read({ at, words: [, table = usualTable] }) {
        globals.dropTable ??= table
        findings.idle('vrrp', at, 'Tandem speaks no VRRP')
      },
    },
    state_dump_file: {
      read({ at }) {
        globals.dumpFileAt = at
        findings.idle('process', at, 'Only for keepalived itself')
      },
    },
    lvs_flush: lvs,
    lvs_sync_daemon: lvs,
  }
}

function readGroup({ at, words: [, name = ''], block: entries = [] }: Entry, scope: Scope): GroupDraft {
  const { findings } = scope
  const group: GroupDraft = { at, name, members: [], tracked: [], notifies: [] }
  const keepWeights = flag(() => (group.keepsWeights = true))
  const rules: Rules = {
    ...otherKeywords('group', findings),
    ...trackingRules(group, scope),
    group: list(findings, item => group.members.push(...item.words.map(value => ({ value, at: item.at })))),
    sync_group_tracking_weight: keepWeights,
    global_tracking: keepWeights,
  }
  // An empty list before the first one does not count.
  const lists = entries.filter(({ words, block }) => words[0] === 'group' && block !== undefined)
  const second = lists.find((_, nth) => lists.slice(0, nth).some(({ block }) => block!.length > 0))
  const end = second === undefined ? entries.length : entries.indexOf(second)
  readBlock(entries.slice(0, end), rules, 'in vrrp_sync_group', findings)
  if (second === undefined) return group
  const place = { ...second.at, keyword: 'group' }
  const [text, fix] = [
    'this is a second list, so keepalived skips it',
    'write all instances into one list, or remove this one',
  ]
  if (end === entries.length - 1) findings.fault('twice', place, `${text}, as the import does`, fix)
  else findings.refusal('twice', place, `${text}, and misreads the lines after it`, fix)
  return group
}

function membership(
  groups: readonly GroupDraft[],
  drafts: readonly Draft[],
  findings: Findings,
): ReadonlyMap<string, GroupDraft> {
  const groupOf = new Map<string, GroupDraft>()
  for (const group of groups)
    for (const { value: name, at } of group.members) {
      const why = groupOf.has(name)
        ? 'is in a sync group already'
        : drafts.some(one => one.name === name)
          ? undefined
          : 'is no instance'
      if (why === undefined) groupOf.set(name, group)
      else
        findings.fault('members', at, `${shown(name)} ${why}, so keepalived ignores the entry`, 'correct or remove it')
    }
  return groupOf
}
