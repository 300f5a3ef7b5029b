/** What a running service says about itself. `recipes.ts` lists the services that can be asked. */

import { type Failure, failure } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import { bindFile } from './freeBind.ts'
import type { Machine } from './machine.ts'
import type { Edit } from './serviceSettings.ts'
import { shell } from './shell.ts'
import { type NewFile, patient, printedLines, valuesOf } from './steps.ts'

/** Shell scripts for a client that writes during a trial or a drill. Each gets a new random password as $password. */
export interface Client {
  /** Where it writes, as in `to PostgreSQL`. */
  readonly where: string
  /** It uses the service address, so it works from each node. Otherwise it works only on the node that serves. */
  readonly isRemote: boolean
  /** On the node that serves. It may find what an earlier call has left. This and `access.add` get the addresses of the nodes as $hosts. */
  readonly prepare: string
  /** For each node: lets the client in, and takes that back. */
  readonly access?: { readonly add: string; readonly remove: string }
  /** Gets a number as $1, which `read` must print afterwards. */
  readonly write: string
  /** These two run on the node that serves. */
  readonly read: string
  readonly remove: string
}

/** A database server, which must be told where to listen. */
export interface Listener {
  /** As in `PostgreSQL on port 5432`. */
  readonly title: string
  readonly port: number
  /** Its addresses now. */
  readonly running: readonly string[]
  /** Those in its files, but for a wildcard that only the setup of release 0.5.0 has written. */
  chosen(): Promise<readonly string[]>
  /** It can bind an address that its host lacks, without the help of the kernel. */
  readonly bindsFreely: boolean
  /** The list that it needs, as its settings take it. */
  widened(former: readonly string[], needed: readonly string[]): Promise<readonly string[]>
  edit(addresses: readonly string[]): Edit
  /** As `Survey.clientNames`. */
  readonly clientNames: readonly string[]
}

/** A script of bin/setup that asks the unit as a client would. */
interface UnitCheck {
  readonly unit: string
  readonly script: string
  readonly args: readonly string[]
  /** Variables for the script, besides `address`. */
  readonly variables?: Readonly<Record<string, string>>
}

/** All paths are as the service names them, and may lead through links. */
export interface Survey {
  /** The folders with data that belong to the service alone. The first is the main one. */
  readonly data: readonly string[]
  /** Other folders that it serves. */
  readonly served: readonly string[]
  /** The folders from which a web server takes its pages. */
  readonly sites: readonly string[]
  /** The host names of those sites. */
  readonly siteNames: readonly string[]
  /** The files and folders that its settings name: further settings, keys, programs, and places for logs and sockets. */
  readonly named: readonly string[]
  /**
   * Those of `named`, `folders` and `trees` that a file of root names. An account may have chosen each other path, so root does with it
   * only what that account could.
   */
  readonly ofRoot: readonly string[]
  /** Only the folder is needed, as that of a log. */
  readonly folders: readonly string[]
  /** The folders from which it loads extensions. */
  readonly trees: readonly string[]
  readonly locales: readonly string[]
  readonly users: readonly string[]
  /** The names by which it lets clients in. `*` stands for any text. */
  readonly clientNames: readonly string[]
  /** Facts of the host that this command cannot make equal: the lines that a script prints, and what to do if the other machine lacks one. */
  readonly alike: readonly {
    readonly script: string
    readonly warning: (line: string, other: string) => string
    /** A difference cannot be mended after the setup, so the setup is refused. */
    readonly isObstacle?: true
  }[]
  /** The profiles that AppArmor enforces on it. */
  readonly profiles: readonly string[]
  /** The types of its processes in SELinux. */
  readonly domains: readonly string[]
  /** ADDRESS:PORT, as ss(8) prints them. */
  readonly listens: readonly string[]
  /** The TCP ports of its clients. */
  readonly ports: readonly number[]
  /** Files, or folders of files, in which it says why it does not start. */
  readonly logs: readonly string[]
  /** Why it cannot become a part of a new pair, each with what to do. */
  readonly obstacles: readonly string[]
  readonly warnings: readonly string[]
  /** The changes of its settings that a replicated disk needs. */
  readonly edits: readonly Edit[]
  /** @param onDisk the names of the linked folders on the disk. */
  readonly files: readonly ((mount: string, onDisk: readonly string[]) => NewFile)[]
  /** Each throws if the next start would not have those changes. */
  readonly readBack: readonly (() => Promise<void>)[]
  /** Those of the changes that the running server lacks, as sentences. */
  readonly lacks: readonly string[]
  readonly listeners: readonly Listener[]
  readonly checks: readonly UnitCheck[]
  readonly clients: readonly ((address: string) => Client)[]
}

const nothing: Survey = {
  ...{
    data: [],
    served: [],
    sites: [],
    siteNames: [],
    named: [],
    ofRoot: [],
    folders: [],
    trees: [],
    locales: [],
    users: [],
    clientNames: [],
    alike: [],
    profiles: [],
    domains: [],
    listens: [],
    listeners: [],
    ports: [],
  },
  ...{ logs: [], obstacles: [], warnings: [], edits: [], files: [], readBack: [], lacks: [], checks: [], clients: [] },
}

export const joinSurveys = (parts: readonly Partial<Survey>[]): Survey =>
  Object.fromEntries(
    (Object.keys(nothing) as (keyof Survey)[]).map(key => [
      key,
      [...new Set(parts.flatMap((part): unknown => part[key] ?? []))],
    ]),
  ) as unknown as Survey

/** The full paths in a value or a command. A path with a placeholder, such as /backup/%f, ends before that. */
export const pathsIn = (text: string): string[] =>
  [...text.matchAll(/(?<![\w./%-])(?<!\w{3}:)\/[\w./+@~-]+/g)].map(([path]) => path.replace(/(?<!\/)\/+$/, '') || '/')

/** The accounts whose rights limit what root does with the paths that the services report. */
export function accountsOf({ users }: Pick<Survey, 'users'>): string[] {
  const accounts = users.filter(name => name !== 'root' && name !== '0')
  return accounts.length > 0 ? accounts : ['nobody']
}

export const timeZone: Survey['alike'][number] = {
  script: `realpath -m /etc/localtime | sed -n 's,.*/zoneinfo/,,p' | sed 's,^Etc/,,'`,
  warning: (zone, other) =>
    `${other} has another time zone, so the local times of the service would jump at a move; type there: timedatectl set-timezone ${shellWord(zone)}`,
}

/** A server may not start without these, as PostgreSQL with `huge_pages = on`. */
const kernelLimits: Survey['alike'][number] = {
  script: `for file in /etc/sysctl.conf /etc/sysctl.d/*.conf; do [ "$file" = ${bindFile} ] || cat "$file" || :; done 2>/dev/null | tr -d ' \\t' | sed -nE 's/=0$//; /^(vm.(nr_.*hugepages|hugetlb_shm_group|max_map_count)|kernel.shm(max|all|mni)|fs.(aio-max-nr|nr_open)|net.ipv[46].ip_nonlocal_bind)=/p' | sort -u | paste -sd ' '`,
  warning: (lines, other) =>
    `the boot of ${other} does not set ${lines}; if the service needs that, write it into a file of /etc/sysctl.d there, and type: sysctl --system`,
}

export const notRunning = (unit: string, { name }: Machine): Failure =>
  failure`${unit} does not run on ${name}, so it cannot say where its data are and what it needs\nType there: systemctl restart ${shellWord(unit)}`

/** What systemd knows of any service. */
export async function surveyUnits({ remote }: Machine, units: readonly string[]): Promise<Partial<Survey>> {
  const lines = units.length === 0 ? [] : await printedLines(remote, shell('ask-units'), units, patient)
  // Generators and this command itself write units for each host.
  const named = valuesOf(lines, 'named').filter(path => !/^\/(run|etc\/systemd\/system\.control)\//.test(path))
  return {
    named,
    ofRoot: named,
    users: valuesOf(lines, 'user'),
    listens: valuesOf(lines, 'listens'),
    profiles: valuesOf(lines, 'profile'),
    domains: valuesOf(lines, 'domain'),
    alike: units.length === 0 ? [] : [kernelLimits],
  }
}
