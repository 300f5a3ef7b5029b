/** The input of `readSettings`: the files, and facts about the host. Undefined means that a fact is not known. */
import type { Group, NodeId, Resource, ResourceFacts } from '../common/types.ts'
import type { AgentKey, Operations } from './operations.ts'
import type { ProblemText } from './problem.ts'
import type { AddressFacts } from './serviceAddress.ts'

/** A file or folder with its owner and permissions. */
export interface Owned {
  readonly path: string
  readonly uid: number
  readonly gid: number
  /** Permission bits, e.g. 0o1777. */
  readonly mode: number
  /** It is neither the file nor one of its folders, but a link on the way leads through it, or it is an interpreter, for example. */
  readonly isIndirect?: true | undefined
}

/** A configuration file with its text. */
export interface SourceFile {
  /** For messages: a path that an operator can open. */
  readonly name: string
  /** The content. Undefined if the file does not exist, or cannot be read for the reason in `unreadable`. */
  readonly text: string | undefined
  readonly unreadable?: string
  /** What makes it readable, if its encoding is the reason. */
  readonly fix?: string
  /** If the file is a symbolic link whose target is gone: a sentence that says so. */
  readonly deadLink?: string
  /** Permission bits, e.g. 0o600. */
  readonly mode?: number
  readonly uid?: number
  readonly isSymlink?: boolean
  /** The file, followed by all its parent folders. */
  readonly owned?: readonly Owned[]
}

/** Without owners and modes, for files that may be a draft for other machines. */
export const textOnly = ({ name, text, unreadable, fix, deadLink }: SourceFile): SourceFile => ({
  name,
  text,
  ...(unreadable && { unreadable }),
  ...(fix && { fix }),
  ...(deadLink && { deadLink }),
})

export interface ConfigFiles {
  readonly haCf: SourceFile
  readonly haResources: SourceFile
  readonly authKeys: SourceFile
  /** The only optional file. */
  readonly agentsIni?: SourceFile
}

/** What is known about a watchdog device of this host. */
export interface WatchdogFacts {
  /**
   * True if the driver is known and is not softdog, the software watchdog. Such a device resets the host even if the kernel hangs.
   */
  readonly isHardware: boolean
  /** systemd uses the same device (`RuntimeWatchdogSec`). */
  readonly isForSystemd: boolean
  /** The driver was loaded with `nowayout`: the device resets the host even after a clean close. */
  readonly cannotStop: boolean
  /** The host is a virtual machine. */
  readonly isVirtual: boolean
}

/** What an OCF agent or a fence program says about itself. */
export interface MetaData {
  readonly summary: string
  readonly parameters: readonly Parameter[]
  readonly actions: readonly string[]
  /** True for a fence program that only cuts a node off from a disk or network, which must be undone when the node returns. */
  readonly needsUnfencing: boolean
}

export interface Parameter {
  readonly name: string
  readonly required: boolean
  readonly default: string | undefined
  readonly summary: string
  /** Such as `string`, `boolean`, `integer` or `second`. */
  readonly type?: string | undefined
  /** The allowed values. Undefined: any value of `type` is allowed. */
  readonly choices?: readonly string[] | undefined
  /** An older name of the same parameter. */
  readonly obsoletes?: string | undefined
}

/** A parameter of a resource that its agent does not know, or lacks. */
export interface ParameterFault extends ProblemText {
  readonly isDoubt: boolean
}

/** Why a script cannot run, or may fail, although it seems to be there: Windows line ends, for example. */
export interface ScriptFault {
  readonly text: string
  readonly fix: string
  /** True if no line of the script can run. Otherwise a shell runs it, and may fail at any line. */
  readonly isFatal: boolean
}

export interface HostFacts {
  /** The name of this node: from `--node NAME`, the first line of the file nodeinfo, or `uname -n`. */
  readonly nodeName: string
  /** Whether a script, unit or agent of this name is installed. */
  hasScript(name: string): boolean | undefined
  /** If the resource cannot run on this host, returns a sentence that says why. Callers prefer this method to `hasScript`. */
  hindrance?(resource: Resource): string | undefined
  /** The folder resource.d, followed by all its parent folders. */
  readonly scriptFolder?: readonly Owned[]
  /** The script of the resource, followed by all its parent folders. Undefined if the resource has no script. */
  scriptOf?(resource: Resource): readonly Owned[] | undefined
  /**
   * Returns a note for the operator if the name of the resource is ambiguous, for example if a unit and an init script both have
   * it.
   */
  meaning?(resource: Resource): string | undefined
  /** What will not work, because the agent of the resource needs Pacemaker. */
  needs?(resource: Resource): readonly { readonly text: string; readonly why: string; readonly fix: string }[]
  /** Runs the agent of the resource, to ask for its description. */
  parameterFaults?(resource: Resource): readonly ParameterFault[]
  scriptFault?(resource: Resource): ScriptFault | undefined
  programFault?(path: string): ScriptFault | undefined
  /** Whether it is a whole check that `tandem setup` 0.4.0 has copied. The upgrade leaves one that was edited. */
  isOldCheck?(path: string): boolean
  /** A program, followed by all its parent folders. Empty if it does not exist or cannot be executed. */
  programAt?(path: string): readonly Owned[]
  /** Like `programAt`, followed by the interpreter of the program, and by a script that the arguments name. */
  commandAt?(program: string, args: readonly string[]): readonly Owned[]
  /** The same for each folder in which Tandem looks for the tools of the system, and for its own programs. */
  toolsOwned?(): readonly (readonly Owned[])[]
  /** Asks a fence program for its metadata; undefined if it has none. That can take seconds, so only `tandem check` does it. */
  fenceMetaData?(path: string): MetaData | undefined
  /** A file, followed by all its parent folders. Empty if it does not exist. */
  fileAt?(path: string): readonly Owned[]
  /** What is known about a watchdog device; undefined if it does not exist. */
  watchdog?(device: string): WatchdogFacts | undefined
  /** Whether the `guard` under the storage of the group keeps two nodes from writing; undefined: it is not installed. */
  isGuarded?(group: Group, hasClusterQuorum: boolean): boolean | 'unknown' | undefined
  /** Why nftables cannot give addresses an exact lease here; undefined: it can. Without this method, none is used. */
  whyNoExactLease?(): string | undefined
  readonly interfaces?: readonly string[] | undefined
  /** The name of the interface that has this name or alternative name. */
  realName?(name: string): string | undefined
  /** The VRF that keeps the heartbeats of this interface from Tandem. */
  vrfOf?(device: string): string | undefined
  /** Whether this host has the address, with or without carrier. A link-local address counts only on `device`. */
  isMine?(address: string, device: string): boolean
  /** The address that /etc/hosts has for this name. For the name of this host it may be 127.0.1.1, as on Debian. */
  hostAddress?(name: string): string | undefined
  /** All its addresses there. */
  hostAddresses?(name: string): readonly string[]
  hasUser?(name: string): boolean | undefined
  isExecutable?(path: string): boolean
  /** What this host knows about an address, such as the node that has it. @param address normalized by `comparable`. */
  addressFacts?(address: string, nodes: readonly NodeId[]): AddressFacts
  /** Whether the address is the gateway of a default route of this host. @param address normalized by `comparable`. */
  isGateway?(address: string): boolean
  /**
   * What the built-in agents say about a resource. Without it, their data would count as none. So a caller cannot leave it out, and
   * passes undefined only for files that name no such agent.
   */
  readonly factsOf: ((resource: Resource, operations?: Operations) => ResourceFacts) | undefined
  /** The keys in agents.ini that only this agent has. */
  agentKeys?(agent: string): readonly AgentKey[]
  /** If the agent cannot work with these settings on `node`, returns a message of the form "PROBLEM; WHAT TO DO". */
  settingsProblem?(resource: Resource, operations: Operations, node: NodeId): string | undefined
  /** The doubtful lines in the option file that these settings name. */
  doubtsAbout?(resource: Resource, operations: Operations): readonly ProblemText[]
  /** Whether the agent runs a database, which is interrupted each time its group moves. Then auto_failback must be off. */
  movesData?(agent: string): boolean
}
