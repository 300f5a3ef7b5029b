/** Reads a vrrp_instance, and clears what keepalived clears because it does not go together. */
import { deviceIn, familyOf, hostIn, readAddress, type WrittenAddress } from './addresses.ts'
import { block, type Entry, flag, inMs, list, numberIn, onOrOff, type Rules, readBlock, value } from './blocks.ts'
import { type Findings, shown } from './findings.ts'
import { otherKeywords } from './keywords.ts'
import type { Address, Instance, Place, Setting } from './model.ts'
import type { Scope } from './scope.ts'
import { hiddenKeyword } from './statements.ts'
import { type Tracking, trackingRules } from './trackers.ts'

/** The priority with which a node counts as the owner of the address. */
export const owner = 255

const mostPeers = 16

export interface Draft extends Tracking, Defaults {
  readonly at: Place
  readonly name: string
  readonly addresses: (WrittenAddress & Pick<Address, 'isExcluded' | 'listAt'>)[]
  readonly peers: Instance['peers'][number][]
  interface?: Setting<string>
  routerId?: Setting<number> | undefined
  state?: Instance['state']
  priority?: Setting<number>
  nopreempt?: Place | undefined
  preemptDelayMs?: Setting<number> | undefined
  advertMs?: Setting<number> | undefined
  source?: Instance['source']
  family?: 4 | 6
  authenticationAt?: Place
  authType?: string | undefined
  /** Only to compare it with that of the other node. */
  password?: string | undefined
}

export function readInstance({ at, words: [, name = ''], block: entries = [] }: Entry, scope: Scope): Draft {
  const { findings } = scope
  const draft: Draft = { at, name, addresses: [], peers: [], tracked: [], notifies: [] }
  /** The first address in the block decides whether the instance is for IPv4 or IPv6. */
  const fitsFamily = (address: string, place: Place): boolean => {
    draft.family ??= familyOf(address)
    if (draft.family === familyOf(address)) return true
    const text = `the instance is for IPv${draft.family}, so keepalived ignores this address, as the import does`
    findings.fault('family', place, text, 'write a service address of the other kind in virtual_ipaddress_excluded')
    return false
  }
  const addresses = (isExcluded: boolean) =>
    list(findings, (item, { at: listAt }) => {
      const found = readAddress(item, findings)
      if (found && (isExcluded || fitsFamily(found.address, item.at)))
        draft.addresses.push({ ...found, isExcluded, listAt })
    })
  const source = value((word, entry) => {
    const address = hostIn(word, entry.at, findings)
    if (address && fitsFamily(address, entry.at)) draft.source = { value: address, at: entry.at }
  })
  const rules: Rules = {
    ...otherKeywords('instance', findings),
    ...trackingRules(draft, scope),
    interface: value((word, entry) => (draft.interface = { value: deviceIn(word, entry.at, findings), at: entry.at })),
    state: value((word, entry) => {
      const isKnown = word === 'MASTER' || word === 'BACKUP'
      if (!isKnown)
        findings.fault(
          'state',
          entry.at,
          `keepalived takes "${shown(word)}" for BACKUP`,
          'write MASTER or BACKUP, in capitals',
        )
      if (!isKnown || draft.state?.value !== 'MASTER')
        draft.state = { value: word === 'MASTER' ? word : 'BACKUP', at: entry.at }
    }),
    virtual_router_id: value((_, entry) => {
      draft.routerId = numberIn(entry, [1, 255], findings, 'exact') ?? draft.routerId
      findings.idle('vrrp', entry.at, 'Tandem speaks no VRRP')
    }),
    priority: value(
      (_, entry) => (draft.priority = numberIn(entry, [1, owner], findings, 'exact') ?? { value: 100, at: entry.at }),
    ),
    advert_int: value(
      (_, entry) => (draft.advertMs = inMs(numberIn(entry, [0.01, 255], findings, 'decimal')) ?? draft.advertMs),
    ),
    version: value((_, entry) => {
      const version = versionIn(entry, findings)
      if (version === 3 || draft.family !== 6) draft.version ??= version
    }),
    nopreempt: flag(entry => (draft.nopreempt = entry.at)),
    preempt: flag(() => (draft.nopreempt = undefined)),
    preempt_delay: value((_, entry) => (draft.preemptDelayMs = inMs(numberIn(entry, [0, 1_000], findings, 'decimal')))),
    virtual_ipaddress: addresses(false),
    virtual_ipaddress_excluded: addresses(true),
    unicast_src_ip: source,
    mcast_src_ip: source,
    unicast_peer: list(findings, (item, { at: listAt }) => {
      const [first = '', ...options] = item.words
      const address = hostIn(first, item.at, findings)
      if (!/^(m(in|ax)_ttl \d+ ?)*$/.test(options.join(' ')))
        findings.refusal(
          'peers',
          item.at,
          'keepalived reads only the first address of the line',
          'write each on its own line',
        )
      if (draft.peers.length >= mostPeers)
        findings.refusal('third-node', item.at, 'the import is for a pair', 'name only the other node')
      else if (address && fitsFamily(address, item.at) && !draft.peers.some(({ value }) => value === address))
        draft.peers.push({ value: address, at: item.at, listAt })
    }),
    strict_mode: onOrOff(findings, setting => {
      draft.strict = setting
    }),
    authentication: { ...block(entry => readAuthentication(entry, draft, findings)), takes: undefined },
    lvs_sync_daemon_interface: { read: entry => noteLvs(entry, scope) },
  }
  readBlock(entries, rules, 'in vrrp_instance', findings)
  return draft
}

export function versionIn(entry: Entry, findings: Findings): number | undefined {
  findings.idle('vrrp', entry.at, 'Tandem speaks no VRRP')
  return numberIn(entry, [2, 3], findings)?.value
}

export function noteLvs({ at }: Entry, { lvsObstacles, findings }: Scope): void {
  lvsObstacles.push(at)
  findings.idle('ipvs', at, 'Only for virtual_server')
}

/** Any word in this block may be the password, so no finding quotes one. */
function readAuthentication({ at, block: entries = [] }: Entry, draft: Draft, findings: Findings): void {
  draft.authenticationAt = at
  findings.idle('key', at, 'Tandem signs its heartbeats with a new key')
  for (const { words, block: inner, ...entry } of entries) {
    const [keyword, word] = words
    const place = { ...entry.at, keyword: hiddenKeyword }
    if (inner !== undefined)
      findings.refusal(
        'syntax',
        place,
        'no block can begin inside authentication',
        'close that with "}" before this line',
      )
    else if (keyword === 'auth_type' && (word === 'AH' || word === 'PASS')) draft.authType = word
    else if (keyword === 'auth_pass') draft.password = word?.slice(0, 8)
    else
      findings.fault(
        'unknown',
        place,
        'keepalived does not know this line in authentication, and ignores it',
        'correct it',
      )
  }
}

/** What global_defs says for all instances. */
export interface Defaults {
  strict?: Setting<boolean>
  version?: number | undefined
}

const isStrictOf = (draft: Draft, { strict }: Defaults): boolean => (draft.strict ?? strict)?.value === true

function versionOf(draft: Draft, defaults: Defaults): number {
  if (draft.family !== 6) return draft.version ?? defaults.version ?? 2
  return isStrictOf(draft, defaults) ? 3 : (draft.version ?? 3)
}

/** Undefined where keepalived ignores the block `authentication`. */
export function passwordOf(draft: Draft, defaults: Defaults): string | undefined {
  const { authType, password, family } = draft
  const isAllowed = !isStrictOf(draft, defaults) && versionOf(draft, defaults) === 2
  return isAllowed && authType && (authType !== 'AH' || family !== 6) ? password || undefined : undefined
}

/** keepalived rounds it to what its packets can say. */
function advertOf(draft: Draft, defaults: Defaults): Setting<number> {
  const { advertMs = { value: 1_000 } } = draft
  const [stepMs, mostMs] = versionOf(draft, defaults) === 2 ? [1_000, 255_000] : [10, 40_950]
  return { ...advertMs, value: Math.min(mostMs, stepMs * Math.max(1, Math.round(advertMs.value / stepMs))) }
}

export function completeInstance(draft: Draft, defaults: Defaults, findings: Findings): Omit<Instance, 'mails'> {
  const { at, name, tracked, notifies, peers, source, authenticationAt } = draft
  const strictness = draft.strict ?? defaults.strict
  const isStrict = isStrictOf(draft, defaults)
  const priority = draft.priority ?? { ...draft.state, value: draft.state?.value === 'MASTER' ? owner : 100 }
  const isOwner = priority.value === owner
  if (isOwner && draft.priority === undefined)
    findings.fault(
      'owner',
      priority.at!,
      `MASTER without a line priority means priority ${owner}`,
      'write the priority',
    )
  const byPriority = isOwner ? 'MASTER' : 'BACKUP'
  const usesAh = draft.authType === 'AH' && passwordOf(draft, defaults) !== undefined
  const startsLate = isStrict || draft.state === undefined || (usesAh && !isOwner)
  const state: Instance['state'] = startsLate ? { ...draft.state, value: byPriority } : draft.state!
  if (isStrict && !isOwner) {
    const text =
      'in strict mode, keepalived may drop all packets to the address, and runs no instance with unicast_peer'
    findings.difference('accept', strictness!.at!, `${text}. With Tandem the address answers`)
  } else if (strictness?.at) findings.idle('vrrp', strictness.at, 'Tandem speaks no VRRP')
  if (draft.routerId === undefined)
    findings.fault(
      'router-id',
      at,
      'without a valid virtual_router_id, keepalived does not run the instance',
      'write one',
    )

  const isVoid = (line: Place | undefined, reasons: readonly (readonly [boolean, string])[]): boolean => {
    const [, why] = reasons.find(([is]) => is) ?? []
    if (line && why)
      findings.fault(
        'void',
        line,
        `keepalived ignores it beside ${why}, as the import does`,
        `remove it, or do without ${why}`,
      )
    return line === undefined || why !== undefined
  }
  const asMaster = [state.value === 'MASTER', 'state MASTER'] as const
  const preempts = isVoid(draft.nopreempt, [[isOwner, `priority ${owner}`], asMaster])
  const delay = draft.preemptDelayMs?.value ? draft.preemptDelayMs : undefined
  const hasNoDelay = isVoid(delay?.at, [asMaster, [isStrict, 'strict mode'], [!preempts, 'nopreempt']])

  const device = draft.interface ?? { value: draft.addresses.find(one => one.device)?.device ?? '' }
  if (device.value === '')
    findings.refusal('interface', at, `${shown(name)} has no interface`, 'write interface NAME in its block')
  const addresses = new Map<string, Address>()
  for (const written of draft.addresses) {
    const one = { device: device.value, ...written }
    if (!addresses.has(addressKey(one))) addresses.set(addressKey(one), one)
    else
      findings.fault(
        'twice',
        one.at,
        `${one.address} is written twice, and the import takes the first`,
        'remove one of them',
      )
  }
  return {
    at,
    name,
    tracked,
    notifies,
    peers,
    source,
    authenticationAt,
    state,
    priority,
    interface: device,
    routerId: draft.routerId ?? { value: undefined },
    preempt: { value: preempts, ...(draft.nopreempt && { at: draft.nopreempt }) },
    preemptDelayMs: hasNoDelay ? { value: 0 } : delay!,
    advertMs: advertOf(draft, defaults),
    addresses: [...addresses.values()],
  }
}

/** A link-local address is one address only together with its interface. */
const addressKey = ({ address, device }: Address): string =>
  /^fe[89ab].:/.test(address) ? `${address}%${device}` : address
