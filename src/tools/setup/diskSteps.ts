/**
 * The steps that make the replicated disk and carry the data to it. Until the last of them has run, the original folders have the
 * newest data, so each undo may throw the copy away.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { caught, failure, orElse, reworded } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Group } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { Remote } from '../../remote/remote.ts'
import type { ProgressBar } from '../../system/progress.ts'
import { type Disk, inspectDisk, saySignatures } from './disks.ts'
import { type DrbdResource, deviceOf, fileOf, loadModule, resourceText } from './drbdResource.ts'
import { type DataFolders, nameOnDisk } from './folders.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { workDir } from './record.ts'
import { shell, withTrust } from './shell.ts'
import {
  endless,
  patient,
  printedLines,
  type Step,
  script,
  undoneBy,
  valuesOf,
  whileWorking,
  withArgs,
  writeFiles,
} from './steps.ts'

export interface NewDisk {
  readonly resource: DrbdResource
  readonly folders: DataFolders
  /** Of the new file system. An undo erases no other. */
  readonly uuid: string
  /** The original folders get this ending. */
  readonly ending: string
}

/** Where the new file system is mounted during the copy. */
const staging = `${workDir}/disk`

const writeResource = ({ remote }: Machine, resource: DrbdResource, asksTandem: boolean): Promise<void> =>
  writeFiles(remote, [{ path: fileOf(resource), text: resourceText(resource, asksTandem), mode: '600' }])

/** After a failure, drbdadm prints the options that it has passed on. */
const withoutSecret = ({ secret }: DrbdResource) => reworded(why => why.replaceAll(secret, '***'))

/** Erases the disk unless it is empty, and lets `make` put the resource on it. @param ownFile see `inspectDisk`. */
export function takeDiskStep(
  machine: Machine,
  disk: Disk,
  resource: string,
  make: () => Promise<void>,
  ownFile?: string,
): Step {
  const { remote, name } = machine
  const erases = disk.signatures.length > 0 ? `ERASE ${disk.device} for good, which has ${saySignatures(disk)}; ` : ''
  return {
    node: name,
    says: `${erases}make the DRBD resource ${resource} on ${disk.device}`,
    erases: erases !== '',
    async run() {
      // The question before the steps may have waited for hours.
      const now = await inspectDisk(machine, disk.device, ownFile)
      if (now.bytes !== disk.bytes || now.signatures.join() !== disk.signatures.join())
        throw failure`${disk.device} has changed since it was checked`
      if (erases !== '') await script(remote, shell('erase-disk'), [disk.device])
      await make()
    },
  }
}

/** Without the handler: tandemd does not run yet, so a lost peer would freeze the copy, and its undo too. */
export function resourceStep(machine: Machine, disk: Disk, { resource, uuid }: NewDisk): Step {
  const { remote } = machine
  async function make(): Promise<void> {
    await writeResource(machine, resource, false)
    await script(remote, `${shell('make-resource')}drbdadm up "$1"`, [resource.name], patient).catch(
      withoutSecret(resource),
    )
  }
  return {
    ...takeDiskStep(machine, disk, resource.name, make),
    ...undoneBy(remote, shell('remove-resource'), [resource.name, fileOf(resource), disk.path, `${disk.bytes}`, uuid]),
  }
}

export function fileSystemStep({ remote, name }: Machine, disk: Disk, { resource, folders, uuid }: NewDisk): Step {
  // mkfs.ext4 makes one inode for each 16 kB.
  const inodes = folders.files * 2 > disk.bytes / 16_384 ? ['-N', `${folders.files * 2}`] : []
  const args = [resource.name, `${resource.port}`, deviceOf(resource), '-U', uuid, ...inodes]
  return {
    node: name,
    says: `make a file system (ext4) on ${deviceOf(resource)}`,
    run: () => script(remote, shell('make-file-system'), args, endless),
    ...undoneBy(remote, shell('give-up-file-system'), [resource.name]),
  }
}

/** The folders of one disk. `names`: those of the linked ones on the disk, where a person has chosen them. */
export interface Moved extends Pick<DataFolders, 'mount' | 'linked' | 'bytes'> {
  readonly names?: readonly string[]
  /** A group has the disk mounted, so only the linked folders move. */
  readonly isUsed?: boolean
}

type Aside = { readonly folders: Moved; readonly ending: string }

const forDisk = ({ mount, isUsed }: Pick<Moved, 'mount' | 'isUsed'>, text: string): string =>
  isUsed ? `used_disk=${shellWord(mount)}\n${text}` : text

/** Runs a script that writes to the copy. */
const onCopy = (remote: Remote, folders: Moved, text: string, args: readonly string[]): Promise<void> =>
  folders.isUsed
    ? script(remote, forDisk(folders, shell('on-used-disk')), [text, ...args], endless)
    : script(remote, text, args, endless)

const linkArgs = ({ linked, names }: Moved): string[] =>
  linked.flatMap((path, at) => [path, names?.[at] ?? nameOnDisk(path)])

/** The mount point comes last. */
const copyArgs = (folders: Moved): string[] => [...linkArgs(folders), ...(folders.isUsed ? [] : [folders.mount, ''])]

const allOf = ({ mount, linked, bytes, isUsed }: Moved): string =>
  listed(isUsed ? linked : bytes === 0 ? [mount] : [...linked, mount])

const theDisk = ({ mount, isUsed }: Moved): string => (isUsed ? `the disk in ${mount}` : 'the new disk')

export function firstCopyStep({ remote, name }: Machine, { folders }: Aside, bar: ProgressBar): Step {
  const removeCopy = forDisk(folders, withTrust(`${shell('end-copy')}remove "$staging"`))
  const place = folders.isUsed ? folders.mount : staging
  const used = async (): Promise<number> =>
    Number((await printedLines(remote, 'df -B1 --output=used "$1"', [place]).catch(orElse([])))[1])
  return {
    node: name,
    says: `copy ${allOf(folders)} to ${theDisk(folders)}, while the service runs`,
    ...(folders.isUsed && undoneBy(remote, removeCopy)),
    async run(interrupt) {
      if (folders.isUsed) await script(remote, removeCopy, [], endless)
      const empty = await used()
      const once = async (): Promise<void> =>
        interrupt?.aborted ? undefined : onCopy(remote, folders, shell('copy-folders'), ['no', ...copyArgs(folders)])
      // The second copy takes what has changed during the long first one, so that little is left for the last.
      const copying = script(remote, `rm -f ${workDir}/since`).then(once).then(once)
      await whileWorking(copying, async () => {
        if (interrupt?.aborted) await caught(script(remote, shell('end-copy')))
        else bar.show({ doing: 'copying', bytes: { done: (await used()) - empty, about: folders.bytes } })
        return true
      })
      bar.end()
      return copying
    },
  }
}

const originals = ({ folders, ending }: Aside): string[] => [
  ending,
  ...(folders.isUsed ? [] : [folders.mount]),
  ...folders.linked,
]

/** A client or a backup that reads the whole disk fails on this folder of root. fsck makes it again when it needs it. */
const withoutLostAndFound = 'rmdir "$staging/lost+found" 2>/dev/null || :'

/** @param afterCopy scripts that get the folder of the new file system as $1. */
export function lastCopyStep({ remote, name }: Machine, disk: Aside, afterCopy: readonly string[]): Step {
  return {
    node: name,
    says: 'copy what has changed since, while the service is stopped',
    async run() {
      await script(remote, shell('note-originals'), originals(disk), endless)
      await onCopy(remote, disk.folders, shell('copy-folders'), ['yes', ...copyArgs(disk.folders)])
      const last = [shell('lib-work'), shell('no-users'), 'set -- "$staging"', withoutLostAndFound, ...afterCopy]
      await onCopy(remote, disk.folders, withTrust(last.join('\n')), originals(disk))
    },
  }
}

/** Gives the resource its final file. */
export const handlerStep = (machine: Machine, { resource }: NewDisk): Step => ({
  node: machine.name,
  says: `let ${resource.name} ask Tandem before it writes without the other node`,
  async run() {
    await writeResource(machine, resource, true)
    await script(machine.remote, 'drbdadm adjust "$1"', [resource.name]).catch(withoutSecret(resource))
  },
})

/** If the other copy had missed the last writes, it could still count as up to date. */
export const releaseStep = ({ remote, name }: Machine, { resource }: NewDisk): Step => ({
  node: name,
  says: 'unmount the new disk, and see that DRBD is connected',
  run: () => script(remote, shell('release-disk'), [resource.name, `${resource.port}`], patient),
})

/** No program finds the folders after their rename. So only a check after it shows that none uses them, and that the copy lacks nothing. */
export function moveAsideStep({ remote, name }: Machine, disk: Aside, wasCopied: boolean): Step {
  const { folders, ending } = disk
  const args = [ending, folders.mount, ...linkArgs(folders)]
  const links = folders.linked.length === 0 ? '' : `; link ${listed(folders.linked)} to ${theDisk(folders)}`
  return {
    node: name,
    says: `move the original ${allOf(folders)} aside, with the ending ${ending}${links}`,
    async run() {
      await script(remote, forDisk(folders, shell('move-aside')), args, patient)
      await script(remote, shell(wasCopied ? 'originals-as-noted' : 'no-users'), originals(disk), endless)
    },
    ...undoneBy(remote, shell('move-back'), args),
  }
}

/** The service may have written to these copies before it failed, so the undo only renames them. */
export function placeCopiesStep(remote: Remote, mount: string, names: readonly string[], ending: string): Step {
  const aside = withTrust(`ending=$1; shift; for path; do rename "$path" '' "$ending"; done`)
  return {
    node: remote.name,
    says: `give the copies their names in ${mount}`,
    run: () => script(remote, forDisk({ mount, isUsed: true }, shell('place-copies')), names, patient),
    ...undoneBy(remote, aside, [ending, ...names.map(name => `${mount}/${name}`)]),
  }
}

/** A group cannot move while one of its disks has only one copy. So a running group gets a new disk only after its first sync. */
export function fullCopyStep([here, there]: Pair, { resource }: NewDisk, bytes: number, bar: ProgressBar): Step {
  async function isWhole(): Promise<boolean> {
    const state = (await printedLines(here.remote, 'drbdsetup events2 --now --statistics "$1"', [resource.name])).join()
    if (!state.includes('connection:Connected')) throw failure`DRBD has lost its connection`
    const leftKiB = Number(/out-of-sync:(\d+)/.exec(state)?.[1] ?? 0)
    bar.show({ doing: 'first sync', bytes: { done: Math.max(0, bytes - 1024 * leftKiB), about: bytes } })
    return state.includes('peer-disk:UpToDate')
  }
  return {
    node: there.name,
    says: 'wait until DRBD has copied the whole disk to it',
    async run(interrupt) {
      try {
        while (!interrupt?.aborted && !(await isWhole())) await sleep(1_000)
      } finally {
        bar.end()
      }
    },
  }
}

/** A script that prints a sentence if the service may have run on the new file system. */
export const unusedScript = (disk: Disk, { uuid, folders }: NewDisk): string =>
  withArgs(shell('used-by-hand'), [disk.path, uuid, folders.mount])

/** Without `--now`: its stop would take down each resource. */
const disableUnit = '[ "$(systemctl show --value -p UnitFileState drbd)" != enabled ] || systemctl -q disable drbd'

/**
 * Disables drbd.service, which connects DRBD at a boot before Tandem can tell whether the node was restored from a backup.
 * @param ours the resources that Tandem brings up.
 * @param cannot is told if the unit is needed for another resource. It then stays enabled.
 */
export async function diskBootSteps(
  remote: Remote,
  ours: readonly string[],
  cannot: (why: string) => void,
): Promise<Step[]> {
  const lines = await printedLines(remote, shell('look-at-drbd-unit'))
  const isEnabled = lines.includes('enabled')
  if (!isEnabled && !lines.includes('missing')) return []
  const others = ours.includes('all') ? [] : valuesOf(lines, 'resource').filter(name => !ours.includes(name))
  if (others.length > 0) {
    cannot(
      `drbd.service is enabled on ${remote.name}, and would connect a copy that was restored from a backup. It also brings up ${listed(others)}; do that in another way, then type there: systemctl disable drbd`,
    )
    return []
  }
  return [
    {
      node: remote.name,
      says: `disable drbd.service at boot${isEnabled ? '' : ', if its package enables it'}; Tandem brings DRBD up itself`,
      run: () => script(remote, disableUnit),
      ...(isEnabled && undoneBy(remote, 'systemctl -q enable drbd')),
    },
  ]
}

/** The DRBD resources of these groups, as `drbddisk` names them. */
export const replicatedDisksOf = (groups: readonly Group[]): string[] =>
  groups
    .flatMap(({ resources }) => resources)
    .flatMap(({ facts, args }) => (facts?.replicates ? (args.length === 0 ? 'all' : args) : []))

/** A new kernel may lack the module. */
export const loadModuleFor = async (machine: Machine, groups: readonly Group[]): Promise<void> =>
  replicatedDisksOf(groups).length === 0 ? undefined : loadModule(machine)
