/** What the import takes, and what it finds in the files of keepalived. No value here holds the password of an instance. */
import type { Owned, ScriptFault } from '../../config/inputs.ts'

export type Both<T> = readonly [T, T]

export type FileRead =
  /** `isPrivate`: not every user can read it. */
  | { readonly is: 'read'; readonly bytes: Uint8Array; readonly isExecutable: boolean; readonly isPrivate?: boolean }
  | { readonly is: 'missing' | 'folder' }
  /** `why` completes the sentence "the file cannot be read:". */
  | { readonly is: 'unreadable'; readonly why: string }

/** The files of one node. They may be on another host. */
export interface Reader {
  /** False for copies: then a file or user that is missing here may exist on the node. */
  readonly isOnNode: boolean
  /** A configuration file or a script. It must open only regular files, and read at most `mostFileBytes`. */
  file(path: string): Promise<FileRead>
  /** The names in a folder, for the patterns of `include`. Empty if it is no folder; a text says why it cannot be read. */
  list(folder: string): Promise<readonly string[] | string>
  /** A program and its parent folders, as `HostFacts.programAt` gives them. Without it, the rights are left to `tandem check`. */
  program?(name: string): Promise<{ readonly owned: readonly Owned[]; readonly fault?: ScriptFault | undefined }>
  /** Asked only on the node. */
  hasUser?(name: string): Promise<boolean | undefined>
}

export interface NodeInput {
  readonly name: string
  /** Of its keepalived.conf. Findings repeat it as it is. */
  readonly path: string
  readonly reader: Reader
}

/** A line of a file; 0 means the whole file. An entry of a list, such as an address, has the keyword of the list. */
export interface Place {
  readonly file: string
  readonly line: number
  readonly keyword: string
}

/** `at` is undefined for a default. */
export interface Setting<T> {
  readonly value: T
  readonly at?: Place
}

/** As keepalived puts it on the host. */
export interface Address {
  readonly at: Place
  /** The line that opens its list. */
  readonly listAt: Place
  /** As the kernel prints it. */
  readonly address: string
  readonly family: 4 | 6
  readonly mask: number
  /** Its `dev`, or the interface of the instance. */
  readonly device: string
  readonly label?: string
  readonly isExcluded: boolean
}

export interface Command {
  readonly at: Place
  /** The program and its arguments, as keepalived runs them. */
  readonly words: readonly string[]
  /** Undefined: root. */
  readonly user?: string | undefined
}

/** A vrrp_script, or the command that stands for a vrrp_track_process or a tracked interface. */
export interface Check {
  readonly at: Place
  readonly name: string
  readonly source: 'script' | 'process' | 'interface'
  readonly command: Command
  /** `HOST:PORT` for a script of the form `</dev/tcp/HOST/PORT`. */
  readonly tcp?: string | undefined
  readonly intervalMs: Setting<number>
  readonly timeoutMs: Setting<number>
  readonly rise: Setting<number>
  readonly fall: Setting<number>
}

export interface Tracked {
  readonly at: Place
  readonly check: Check
  /** 0: a failure means FAULT. */
  readonly weight: Setting<number>
  /** Why keepalived ignores it, if it does. */
  readonly ignored?: string
}

export interface Notify extends Command {
  /** `any` is the keyword `notify`, whose script gets four more arguments. */
  readonly on: 'master' | 'backup' | 'fault' | 'stop' | 'any'
}

/** What instances and sync groups both have. */
export interface Tracker {
  readonly at: Place
  readonly name: string
  readonly tracked: readonly Tracked[]
  readonly notifies: readonly Notify[]
  /** The line `smtp_alert` that is in force for it. */
  readonly mails: Place | undefined
}

/** The values are those that keepalived uses, after it has cleared what does not go together. */
export interface Instance extends Tracker {
  readonly interface: Setting<string>
  readonly routerId: Setting<number | undefined>
  readonly state: Setting<'MASTER' | 'BACKUP'>
  readonly priority: Setting<number>
  readonly preempt: Setting<boolean>
  readonly preemptDelayMs: Setting<number>
  readonly advertMs: Setting<number>
  readonly addresses: readonly Address[]
  readonly source: Required<Setting<string>> | undefined
  readonly peers: readonly (Required<Setting<string>> & { readonly listAt: Place })[]
  readonly authenticationAt: Place | undefined
}

export interface SyncGroup extends Tracker {
  /** The names of its instances. */
  readonly members: readonly string[]
}

export interface NodeModel {
  readonly name: string
  /** All files that were read, the main one first. */
  readonly files: readonly string[]
  /** Those of them that not every user can read. */
  readonly privateFiles: readonly string[]
  readonly instances: readonly Instance[]
  readonly syncGroups: readonly SyncGroup[]
  /** Each vrrp_script and vrrp_track_process, tracked or not. */
  readonly checks: readonly Check[]
  readonly virtualServers: readonly Place[]
  /** The scripts inside virtual_server. keepalived goes on running them. */
  readonly balancerCommands: readonly Command[]
  /** The lines `lvs_flush` and `lvs_sync_daemon`, with which keepalived cannot serve virtual_server alone. */
  readonly lvsObstacles: readonly Place[]
  /** The table of nftables in which keepalived drops packets to its addresses, if it does. */
  readonly dropTable: string
  /** The line `state_dump_file`. */
  readonly dumpFileAt: Place | undefined
  readonly mail: { readonly to: readonly string[]; readonly relay: string | undefined }
}

/**
 * refusal: nothing is written. task: the files are written, but the user has work to do before the change. fault: wrong in the pair
 * as it is. difference: Tandem behaves differently. idle: the line needs no counterpart.
 */
export type FindingLevel = 'refusal' | 'task' | 'fault' | 'difference' | 'idle'

export interface ImportFinding {
  readonly level: FindingLevel
  /** A short name for programs, such as `stops-keepalived`. */
  readonly kind: string
  /** Never empty. The same finding in both files has both places. */
  readonly at: readonly Place[]
  readonly text: string
  /** What to write or do. */
  readonly fix?: string | undefined
  /** For what nearly every pair is told: the one sentence of the short report, which names no place. */
  readonly brief?: string | undefined
}

/** A line of haresources. */
export interface ImportedGroup {
  readonly name: string
  readonly home: string
  /** Whether keepalived takes it back to its home. */
  readonly returns: boolean
  /** Its instances on each node, in the same order. */
  readonly instances: Both<readonly Instance[]>
  /** The words of its addresses in haresources. */
  readonly addresses: readonly string[]
  /** `resource` is the word in haresources, such as `healthy::nginx`. */
  readonly checks: readonly { readonly resource: string; readonly check: Check }[]
  /** Such as `notify::VI_1`. */
  readonly hooks: readonly string[]
}

export interface ImportedTexts {
  readonly haCf: string
  readonly haResources: string
  readonly agentsIni: string
  /** A command in agents.ini seems to have a password, or comes from a private file. So only root should read that file. */
  readonly hasSecrets: boolean
}

export interface Imported {
  readonly nodes: Both<NodeModel>
  readonly findings: readonly ImportFinding[]
  /** Empty or incomplete after a refusal. */
  readonly groups: readonly ImportedGroup[]
  readonly autoFailback: boolean
  /** Undefined if and only if a finding is a refusal. */
  readonly texts: ImportedTexts | undefined
}
