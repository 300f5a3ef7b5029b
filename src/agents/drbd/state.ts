/**
 * The state of DRBD resources, parsed from the lines of `drbdsetup events2`; does no I/O. DRBD 8.4 and 9 print the same format.
 * DRBD 9 can have several peers, prints their names, and shows the disk quorum and the progress of a resync.
 */

/** Disk states, the worst first; an unknown one counts as the worst. */
const disks = [
  'Diskless',
  'Attaching',
  'Detaching',
  'Failed',
  'Negotiating',
  'DUnknown',
  'Inconsistent',
  'Outdated',
  'Consistent',
  'UpToDate',
] as const

export interface Volume {
  readonly minor: number | undefined
  /** UpToDate, Inconsistent, Diskless, ... */
  readonly disk: string
  /** The volume has `disk none` on this node. */
  readonly isClient?: true
  /** Missing with DRBD 8.4. DRBD 9 says yes also if its option `quorum` is off. */
  readonly hasDiskQuorum?: boolean
}

export interface PeerVolume {
  readonly replication: string
  readonly disk: string
  /** The volume has `disk none` on the peer, by the configuration that DRBD runs with here. Missing if DRBD does not say. */
  readonly isClient?: boolean
  /** Percent of the device that is in sync. Missing with DRBD 8.4, which shows it only in /proc/drbd. */
  readonly done?: number
  /** The blocks in which the copies differ by DRBD's count; missing: none. It tells that only with `--statistics`. */
  readonly differsKib?: number
}

export interface Connection {
  /** Host name of the peer; with module 8.4 the word `peer`. */
  readonly peer: string
  /** StandAlone, Connecting, Connected, ... */
  readonly state: string
  /** Primary, Secondary, Unknown. */
  readonly role: string
  readonly volumes: ReadonlyMap<string, PeerVolume>
}

export interface PeerRefusal {
  /** DRBD's node id of the peer. */
  readonly id: string
  /** A row of the table in refusals.ts. */
  readonly cause: string
  /** Only an event has told of it. The kernel log may still show that it needs another cure. */
  readonly isUnread?: true
}

export interface DrbdState {
  readonly role: string
  /** Why I/O is frozen: `fencing`, `quorum`, `user`, ..., several with commas; undefined: I/O is not frozen. */
  readonly suspended: string | undefined
  /** The volumes of the resource on this node, by volume number. */
  readonly volumes: ReadonlyMap<string, Volume>
  /** The connections to the peers, by DRBD's node id of the peer. */
  readonly connections: ReadonlyMap<string, Connection>
  /** DRBD has reported a split brain that it could not resolve automatically, and has not connected to that peer since. */
  readonly splitBrain: boolean
  /** Why DRBD has refused to connect to peers since their last connection, the latest last. */
  readonly refusals: readonly PeerRefusal[]
}

/** The state of each DRBD resource, by its name. A resource without an entry is down. */
export type DrbdStates = ReadonlyMap<string, DrbdState>

const blank: DrbdState = {
  role: 'Unknown',
  suspended: undefined,
  volumes: new Map(),
  connections: new Map(),
  splitBrain: false,
  refusals: [],
}

/** The names of resources as in drbd.conf; `all`: every one that is configured. */
export type DrbdNames = readonly string[] | 'all'

/** `drbdsetup events2` first prints the current state, and then changes. True for the line that ends the first part. */
export const isSnapshotEnd = (line: string): boolean => /^exists -\s*$/.test(line)

/** Applies one line of `drbdsetup events2` to the states. Returns the new states and, if a resource has changed, its name. */
export function absorbLine(states: DrbdStates, line: string): readonly [DrbdStates, name?: string] {
  const [event, object, ...words] = line.trim().split(/\s+/)
  const fields = new Map(
    words.flatMap((word): [string, string][] => {
      const at = word.indexOf(':')
      return at > 0 ? [[word.slice(0, at), word.slice(at + 1)]] : []
    }),
  )
  const name = fields.get('name')
  if (event === undefined || object === undefined || name === undefined) return [states]
  const before = states.get(name)
  const after = changed(before, event, object, fields)
  if (after === before) return [states]
  const next = new Map(states)
  if (after === undefined) next.delete(name)
  else next.set(name, after)
  return [next, name]
}

type Fields = ReadonlyMap<string, string>

function changed(before: DrbdState | undefined, event: string, object: string, fields: Fields): DrbdState | undefined {
  if (event === 'call' && object === 'helper') {
    const isSplit = fields.get('helper') === 'split-brain'
    return isSplit && before !== undefined
      ? withRefusals(before, [...before.refusals, { id: idOf(fields), cause: 'split', isUnread: true }])
      : before
  }
  if (!/^(exists|create|change|destroy)$/.test(event)) return before
  const gone = event === 'destroy'
  const state = before ?? blank
  switch (object) {
    case 'resource':
      return gone ? undefined : withResource(state, fields)
    case 'device':
      return { ...state, volumes: edited(state.volumes, fields.get('volume') ?? '0', gone, volume(fields)) }
    case 'connection':
      return withConnection(state, fields, gone)
    case 'peer-device':
      return withPeerVolume(state, fields, gone)
    default:
      return before
  }
}

function withResource(state: DrbdState, fields: Fields): DrbdState {
  const suspended = fields.get('suspended')
  return {
    ...state,
    role: fields.get('role') ?? state.role,
    ...(suspended === undefined ? {} : { suspended: suspended === 'no' ? undefined : suspended }),
  }
}

const volume =
  (fields: Fields) =>
  (before: Volume | undefined): Volume => {
    const hasDiskQuorum = flagOf(fields.get('quorum')) ?? before?.hasDiskQuorum
    return {
      minor: numberOf(fields.get('minor')) ?? before?.minor,
      disk: fields.get('disk') ?? before?.disk ?? 'Diskless',
      ...((flagOf(fields.get('client')) ?? before?.isClient) && { isClient: true }),
      ...(hasDiskQuorum !== undefined && { hasDiskQuorum }),
    }
  }

/** The state with exactly these refusals. Of equal ones, the last stays. */
export const withRefusals = (state: DrbdState, all: readonly PeerRefusal[]): DrbdState => ({
  ...state,
  splitBrain: all.some(({ cause }) => cause === 'split'),
  refusals: all.filter((one, at) => at === all.findLastIndex(({ id, cause }) => id === one.id && cause === one.cause)),
})

export const isApart = ({ connections }: DrbdState, id: string): boolean => connections.get(id)?.state !== 'Connected'

function withConnection(state: DrbdState, fields: Fields, gone: boolean): DrbdState {
  const connections = edited(state.connections, idOf(fields), gone, before => ({
    peer: fields.get('conn-name') ?? before?.peer ?? 'peer',
    state: fields.get('connection') ?? before?.state ?? 'StandAlone',
    role: fields.get('role') ?? before?.role ?? 'Unknown',
    volumes: before?.volumes ?? new Map(),
  }))
  // A connection ends the refusals of this peer; DRBD 8.4 refuses after this event, if it does so again. DRBD 9 destroys a
  // connection if the peer is removed from the resource, but 8.4 at each disconnect.
  const isOver = fields.get('connection') === 'Connected' || (gone && isNine(state))
  return withRefusals(
    { ...state, connections },
    state.refusals.filter(({ id }) => !isOver || id !== idOf(fields)),
  )
}

function withPeerVolume(state: DrbdState, fields: Fields, gone: boolean): DrbdState {
  const id = idOf(fields)
  const connection = state.connections.get(id)
  if (connection === undefined) return state
  const volumes = edited(connection.volumes, fields.get('volume') ?? '0', gone, before => {
    const replication = fields.get('replication') ?? before?.replication ?? 'Off'
    const done = fields.has('replication')
      ? numberOf(fields.get('done'))
      : (numberOf(fields.get('done')) ?? before?.done)
    const isClient = flagOf(fields.get('peer-client')) ?? before?.isClient
    return {
      replication,
      disk: fields.get('peer-disk') ?? before?.disk ?? 'DUnknown',
      ...(isClient !== undefined && { isClient }),
      ...(done !== undefined && { done }),
      ...(Number(fields.get('out-of-sync')) > 0 && { differsKib: Number(fields.get('out-of-sync')) }),
    }
  })
  return { ...state, connections: edited(state.connections, id, false, () => ({ ...connection, volumes })) }
}

const idOf = (fields: Fields): string => fields.get('peer-node-id') ?? '0'

const flagOf = (text: string | undefined): boolean | undefined =>
  text === 'yes' || text === 'no' ? text === 'yes' : undefined

function numberOf(text: string | undefined): number | undefined {
  const value = Number(text)
  return text === undefined || Number.isNaN(value) ? undefined : value
}

function edited<Value>(
  map: ReadonlyMap<string, Value>,
  key: string,
  gone: boolean,
  edit: (before: Value | undefined) => Value,
): ReadonlyMap<string, Value> {
  const next = new Map(map)
  if (gone) next.delete(key)
  else next.set(key, edit(map.get(key)))
  return next
}

/** A resource that exists without any disk or peer counts as down. */
export const isUp = (state: DrbdState | undefined): state is DrbdState =>
  state !== undefined && (state.volumes.size > 0 || state.connections.size > 0) && state.role !== 'Unconfigured'

/** True if the disk has failed or was detached. An outdated disk is not lost: a resync repairs it. */
export const isLost = (disk: string): boolean => /^(Diskless|Failed|Detaching)$/.test(disk)

const rank = (disk: string): number => disks.indexOf(disk as (typeof disks)[number])
function worstDisk(volumes: ReadonlyMap<string, { readonly disk: string }>, none: string): string {
  const words = [...volumes.values()].map(({ disk }) => disk)
  return words.length === 0 ? none : words.reduce((a, b) => (rank(b) < rank(a) ? b : a))
}

/** Disk state of the worst volume on this node. */
export const diskOf = ({ volumes }: DrbdState): string => worstDisk(volumes, 'Diskless')

/** Disk state of the worst volume on the peer. */
export const peerDiskOf = ({ volumes }: Connection): string => worstDisk(volumes, 'DUnknown')

export const connectionsOf = ({ connections }: DrbdState): readonly Connection[] => [...connections.values()]

/** Only DRBD 9 reports a disk quorum. */
export const isNine = ({ volumes }: DrbdState): boolean =>
  [...volumes.values()].some(({ hasDiskQuorum }) => hasDiskQuorum !== undefined)

export const lacksDiskQuorum = ({ volumes }: DrbdState): boolean =>
  [...volumes.values()].some(({ hasDiskQuorum }) => hasDiskQuorum === false)

/** True if programs that use the device hang. */
export const isFrozen = (state: DrbdState | undefined): state is DrbdState & { readonly suspended: string } =>
  state?.role === 'Primary' && state.suspended !== undefined

/**
 * The volumes without a disk, as arguments of drbdadm. `attach` and `create-md` fail if they also get one that has a disk.
 */
export function lostVolumes(name: string, { volumes }: DrbdState): readonly string[] {
  const lost = [...volumes].filter(([, { disk }]) => isLost(disk)).map(([number]) => `${name}/${number}`)
  return lost.length === volumes.size || lost.length === 0 ? [name] : lost.sort()
}

export const hasLostDisk = (state: DrbdState): boolean =>
  !isClient(state) && [...state.volumes.values()].some(({ disk }) => isLost(disk))

/** True if this node is not meant to have all data: a volume has `disk none` here. */
export const isClient = ({ volumes }: DrbdState): boolean =>
  [...volumes.values()].some(one => one.isClient && one.disk === 'Diskless')

/** True if each volume has `disk none` on the peer. False for a peer whose disk has failed or was detached. */
export const isDisklessPeer = ({ volumes }: Connection): boolean =>
  volumes.size > 0 && [...volumes.values()].every(one => one.isClient)

/** The connections to the peers that are meant to have all data. */
export const copiesOf = (state: DrbdState): readonly Connection[] =>
  connectionsOf(state).filter(({ volumes }) => ![...volumes.values()].some(one => one.isClient))

export const isLinked = ({ state }: Connection): boolean => state === 'Connected'

export const lostOf = (state: DrbdState): readonly Connection[] => connectionsOf(state).filter(one => !isLinked(one))

export const isGood = (one: Connection): boolean => isLinked(one) && peerDiskOf(one) === 'UpToDate'

/** True if no resync or verify runs or is due. */
export const isEstablished = ({ volumes }: Connection): boolean =>
  [...volumes.values()].every(({ replication }) => replication === 'Established')

/** True if a connected peer has all data. */
export const hasGoodPeer = (state: DrbdState): boolean => connectionsOf(state).some(isGood)

/** True if this node is connected to another copy of the data. */
export const isConnected = (state: DrbdState): boolean => copiesOf(state).some(isLinked)

/** True if this node is connected to all other copies of the data. */
export const reachesAllCopies = (state: DrbdState): boolean => isConnected(state) && copiesOf(state).every(isLinked)

/** True if a resync from a peer to this node is running, paused or about to start. */
export const isSyncTarget = (state: DrbdState): boolean =>
  connectionsOf(state).some(({ volumes }) =>
    [...volumes.values()].some(({ replication }) =>
      /^(PausedSyncT|SyncTarget|WFBitMapT|WFSyncUUID)$/.test(replication),
    ),
  )

export const primaryPeer = (state: DrbdState): Connection | undefined =>
  connectionsOf(state).find(one => isLinked(one) && one.role === 'Primary')

/** True if DRBD does not try to connect to another copy by itself. */
export const isStandAlone = (state: DrbdState): boolean =>
  copiesOf(state).some(one => one.state === 'StandAlone') || state.connections.size === 0

/** Describes the state of a resource in one line, such as "Primary, UpToDate; peer Secondary, UpToDate". */
export function describe(state: DrbdState): string {
  const peers = connectionsOf(state).map(one =>
    isLinked(one)
      ? `${one.peer} ${one.role}, ${isDisklessPeer(one) ? 'disk none' : peerDiskOf(one)}`
      : `${one.peer} ${one.state}`,
  )
  return [`${state.role}, ${diskOf(state)}${lacksDiskQuorum(state) ? ', no quorum' : ''}`, ...peers].join('; ')
}
