/**
 * The steps that make the replicated disk and carry the data to it. Until the last of them has run, the original folders have the
 * newest data, so each undo may throw the copy away.
 */
import { listed } from '../../common/words.ts'
import type { Remote } from '../../remote/remote.ts'
import type { ProgressBar } from '../../system/progress.ts'
import { type Disk, lookAtDisk, saySignatures } from './disks.ts'
import { type DrbdResource, deviceOf, fileOf, resourceText } from './drbdResource.ts'
import { type Folders, mountsOf, nameOnDisk } from './folders.ts'
import type { Machine } from './machine.ts'
import type { Recipe } from './recipes.ts'
import { workDir } from './record.ts'
import {
  endless,
  type Problem,
  patient,
  printedLines,
  type Step,
  script,
  undoneBy,
  whileWorking,
  writeFiles,
} from './steps.ts'

export interface NewDisk {
  readonly resource: DrbdResource
  readonly folders: Folders
  /** Of the new file system. An undo erases no other. */
  readonly uuid: string
  /** The original folders get this ending. */
  readonly ending: string
}

/** Where the new file system is mounted during the copy. */
const staging = `${workDir}/disk`

const writeResource = ({ remote }: Machine, resource: DrbdResource, asksTandem: boolean): Promise<Problem> =>
  writeFiles(remote, [{ path: fileOf(resource), text: resourceText(resource, asksTandem), mode: '644' }])

const erase = `for part in $(lsblk -nrpo NAME "$1" | tac); do wipefs --quiet --all "$part"; done
[ -z "$(wipefs --no-act --noheadings "$1")" ] || { echo "wipefs has left a signature on $1" >&2; exit 1; }`

/** The disk may have been given to something else since, or may have another name after a boot. Then it is left alone. */
const removeResource = `name=$1 file=$2 disk=$3 bytes=$4 uuid=$5
[ -e "$file" ] || exit 0
[ ! -e /proc/drbd ] || drbdadm down "$name"
if [ "$(blockdev --getsize64 "$disk")" = "$bytes" ]; then
  blockdev --flushbufs "$disk"
  found=$(wipefs --no-act --noheadings --output TYPE,UUID "$disk")
  echo "$found" | grep -qvE "^(drbd .*|ext4 +$uuid *|)$" || wipefs --quiet --all "$disk"
fi
rm "$file"`

/**
 * Room for two peers avoids the fault in `agents/drbd/activityLog.ts` also for a promotion by hand.
 * @param name a word for the shell.
 */
const createMetaData = (name: string): string =>
  `drbdadm create-md --force $(! grep -qs '^version: 9' /proc/drbd || echo --max-peers=2) ${name} </dev/null`

/** Without the handler: tandemd does not run yet, so a lost peer would freeze the copy, and its undo too. */
export function resourceStep(machine: Machine, disk: Disk, { resource, uuid }: NewDisk): Step {
  const { remote, name } = machine
  const erases = disk.signatures.length > 0 ? `ERASE ${disk.device} for good, which has ${saySignatures(disk)}; ` : ''
  return {
    node: name,
    says: `${erases}make the DRBD resource ${resource.name} on ${disk.device}`,
    erases: erases !== '',
    async run() {
      // The question before the steps may have waited for hours.
      const now = await lookAtDisk(machine, disk.device)
      if (typeof now === 'string') return now
      if (now.bytes !== disk.bytes || now.signatures.join() !== disk.signatures.join())
        return `${disk.device} has changed since it was checked`
      const create = `${createMetaData('"$1"')}; drbdadm up "$1"`
      return (
        (erases === '' ? undefined : await script(remote, erase, [disk.device])) ??
        (await writeResource(machine, resource, false)) ??
        script(remote, create, [resource.name], patient)
      )
    },
    ...undoneBy(remote, removeResource, [resource.name, fileOf(resource), disk.path, `${disk.bytes}`, uuid]),
  }
}

const untilConnected = (seconds: number): string => `for second in $(seq ${seconds}); do
  case $(drbdadm cstate "$1") in Connected | Sync* | PausedSync*) break ;; esac
  [ "$second" != ${seconds} ] || { echo "DRBD does not connect; see that TCP port $2 is open between the machines" >&2; exit 1; }
  sleep 1
done`

/** `timeout` leads the process group of a script. An undo must not wait for a copy whose command has been killed. */
const endCopy = `if read -r leader 2>/dev/null <${workDir}/copy.pid && grep -qs ${workDir} "/proc/$leader/cmdline"; then
  kill "$leader" || :
fi`

/** A process that was just ended, or udev, may still hold the device for a moment. */
const release = `soon() { for second in $(seq 30); do "$@" 2>/dev/null && return; sleep 1; done; "$@"; }
! mountpoint -q ${staging} || soon umount ${staging}
case $(drbdadm role "$1" 2>/dev/null) in Primary*) soon drbdadm secondary "$1" ;; esac`

export function fileSystemStep({ remote, name }: Machine, disk: Disk, { resource, folders, uuid }: NewDisk): Step {
  // mkfs.ext4 makes one inode for each 16 kB.
  const inodes = folders.files * 2 > disk.bytes / 16_384 ? ['-N', `${folders.files * 2}`] : []
  const make = `${untilConnected(60)}
name=$1 device=$3; shift 3
drbdadm primary --force "$name"
mkfs.ext4 -q -E nodiscard "$@" "$device" </dev/null
mkdir -p ${staging}; mount -t ext4 "$device" ${staging}`
  const args = [resource.name, `${resource.port}`, deviceOf(resource), '-U', uuid, ...inodes]
  return {
    node: name,
    says: `make a file system (ext4) on ${deviceOf(resource)}`,
    run: () => script(remote, make, args, endless),
    ...undoneBy(remote, `${endCopy}\n${release}`, [resource.name]),
  }
}

/**
 * Copies each FOLDER NAME of the arguments. rsync skips a file whose size and time are as before, which misses a write in the same
 * instant, and one through a mapping. So all files that have changed since the last copy began are copied first, and `sync` makes
 * the next write through a mapping count as a change. Exit code 24 means that a file has vanished, as it may while the service runs.
 */
const copy = `echo "$PPID" >${workDir}/copy.pid
isLast=$1 since=$(cat ${workDir}/since 2>/dev/null) || :; shift
began=$(($(date +%s) - 2)); sync
carry() { rsync -aHAXS --numeric-ids --modify-window=-1 --force "$@" || { code=$?; [ "$code$isLast" = 24no ] || exit "$code"; }; }
kept=
while [ $# -gt 0 ]; do
  if [ -d "$1" ]; then
    [ -z "$since" ] || (cd "$1"; find . -ignore_readdir_race -type f -newerct "@$since" -print0) |
      carry --ignore-times --ignore-missing-args --from0 --files-from=- "$1/" "${staging}/$2"
    carry --delete --filter='P /lost+found' $([ -n "$2" ] || echo "$kept") "$1/" "${staging}/$2"
  fi
  kept="$kept --exclude=/$2"; shift 2
done
echo "$began" >${workDir}/since; sync -f ${staging}`

/** The mount point comes last, and leaves the copies of the other folders alone. */
const copyArgs = ({ mount, linked }: Folders): string[] => [
  ...linked.flatMap(path => [path, nameOnDisk(path)]),
  mount,
  '',
]

const allOf = ({ mount, linked, bytes }: Folders): string => listed(bytes === 0 ? [mount] : [...linked, mount])

export function firstCopyStep({ remote, name }: Machine, { folders }: NewDisk, bar: ProgressBar): Step {
  const used = async (): Promise<number> => Number((await printedLines(remote, `df -B1 --output=used ${staging}`))[1])
  return {
    node: name,
    says: `copy ${allOf(folders)} to the new disk, while the service runs`,
    async run(interrupt) {
      const empty = await used()
      const once = async (): Promise<Problem> =>
        interrupt?.aborted ? undefined : script(remote, copy, ['no', ...copyArgs(folders)], endless)
      // The second copy takes what has changed during the long first one, so that little is left for the last.
      const copying = script(remote, `rm -f ${workDir}/since`).then(async why => why ?? (await once()) ?? once())
      await whileWorking(copying, async () => {
        if (interrupt?.aborted) await script(remote, endCopy)
        else bar.show({ doing: 'copying', bytes: { done: (await used()) - empty, about: folders.bytes } })
        return true
      })
      bar.end()
      return copying
    },
  }
}

/**
 * Defines a shell function that calls `refuse` for each process that could go on writing to $path: by an open file, a mapping, its
 * working directory, or a mount. The working directory of a login, and that of this command, do not count.
 */
const findUsers = `cd /; ${mountsOf}
read -r _ _ _ command _ <"/proc/$PPID/stat"
blame() { pid=\${1#/proc/}; pid=\${pid%%/*}; echo "$(cat "/proc/$pid/comm") (process $pid) $2" >&2; exit 1; }
find_users() {
  [ -d "$path" ] || return 0
  for user in $(set +e; find /proc/[0-9]*/fd /proc/[0-9]*/root -maxdepth 1 -type l \\( -lname "$path" -o -lname "$path/*" \\) 2>/dev/null
    grep -lsF " $path/" /proc/[0-9]*/maps; mounts_of "$path" /proc/[0-9]*/mountinfo | cut -d' ' -f1); do refuse "$user"; done
  for user in $(find /proc/[0-9]*/cwd -maxdepth 0 \\( -lname "$path" -o -lname "$path/*" \\) 2>/dev/null); do
    case $user in /proc/$PPID/* | /proc/$command/*) continue ;; esac
    [ "$(sed 's/.*) //' "\${user%cwd}stat" 2>/dev/null | cut -d' ' -f5)" != 0 ] || refuse "$user"
  done
}`

/**
 * Takes the ending and the original folders. Fails if one is in use, under either of its names. A container may have another folder
 * of the same name.
 */
const noUsers = `${findUsers}
is_elsewhere() { pid=\${1#/proc/}; process=/proc/\${pid%%/*}
  [ "$1" != "$process/mountinfo" ] && ! [ "$process/ns/mnt" -ef /proc/self/ns/mnt ] &&
    [ -d "$process/root$path" ] && ! [ "$process/root$path" -ef "$path" ]; }
refuse() { is_elsewhere "$1" || blame "$1" "still uses $folder; stop it, or name its unit with --service"; }
ending=$1; shift
for folder; do for path in "$folder" "$folder$ending"; do find_users; done; done`

/** After `noUsers`: prints a sum that changes with each write to the original folders, but not when they are moved aside. */
const sumOfFiles = `for path; do
  [ ! -d "$path$ending" ] || path=$path$ending
  [ ! -d "$path" ] || find "$path" -ignore_readdir_race -mindepth 1 -printf '%i %C@ %s %P\\n'
done | cksum`

const originals = ({ folders, ending }: NewDisk): string[] => [ending, folders.mount, ...folders.linked]

export function lastCopyStep({ remote, name }: Machine, disk: NewDisk, recipes: readonly Recipe[]): Step {
  return {
    node: name,
    says: 'copy what has changed since, while the service is stopped',
    run: async () =>
      (await script(remote, `${noUsers}\n${sumOfFiles} >${workDir}/copied`, originals(disk), endless)) ??
      (await script(remote, copy, ['yes', ...copyArgs(disk.folders)], endless)) ??
      script(
        remote,
        [noUsers, `set -- ${staging}`, ...recipes.flatMap(({ afterCopy }) => afterCopy ?? [])].join('\n'),
        originals(disk),
      ),
  }
}

/** A program that systemd does not start may begin between the rename and the mount. What it writes then is not on the disk. */
export const whyUsedBelow = (remote: Remote, mount: string): Promise<Problem> =>
  script(
    remote,
    `${findUsers}
path=$1 below=$(stat -c %d "$1/..")
refuse() { [ "$(stat -Lc %d "$1" 2>/dev/null)" != "$below" ] ||
  blame "$1" "has started without the new disk, and uses a folder $path that the disk hides; stop that process"; }
find_users`,
    [mount],
    patient,
  )

/** Gives the resource its final file. */
export const handlerStep = (machine: Machine, { resource }: NewDisk): Step => ({
  node: machine.name,
  says: `let ${resource.name} ask Tandem before it writes without the other node`,
  run: async () =>
    (await writeResource(machine, resource, true)) ?? script(machine.remote, 'drbdadm adjust "$1"', [resource.name]),
})

/** If the other copy had missed the last writes, it could still count as up to date. */
export const releaseStep = ({ remote, name }: Machine, { resource }: NewDisk): Step => ({
  node: name,
  says: 'unmount the new disk, and see that DRBD is connected',
  run: () => script(remote, `${release}\n${untilConnected(10)}`, [resource.name, `${resource.port}`], patient),
})

/** The new mount point belongs to root, so a service that is started by mistake cannot make new data in it. */
const moveAside = `ending=$1 mount=$2; shift 2
[ -z "$(ls -A "$mount" 2>/dev/null)" ] || mv -T "$mount" "$mount$ending"
(umask 022; mkdir -p "$mount")
while [ $# -gt 0 ]; do
  [ ! -e "$1" ] || mv -T "$1" "$1$ending"
  ln -sT "$mount/$2" "$1"; shift 2
done
sync`

/** `mv -T` replaces only an empty folder, and a job of root may have written into the new mount point. */
const moveBack = `ending=$1 mount=$2; shift 2
while [ $# -gt 0 ]; do
  [ "$(readlink "$1")" != "$mount/$2" ] || rm "$1"
  [ ! -e "$1$ending" ] || mv -T "$1$ending" "$1"; shift 2
done
if [ -e "$mount$ending" ]; then
  [ -z "$(ls -A "$mount" 2>/dev/null)" ] || mv -T "$mount" "$mount$ending.stray"
  mv -T "$mount$ending" "$mount"
fi
sync`

const isAsCopied = `[ "$(${sumOfFiles})" = "$(cat ${workDir}/copied)" ] ||
  { echo "a program has changed $* after the stop of the service; stop it, for example a job of cron" >&2; exit 1; }`

/** No program finds the folders after their rename. So only a look after it shows that none uses them, and that the copy lacks nothing. */
export function moveAsideStep({ remote, name }: Machine, disk: NewDisk, wasCopied: boolean): Step {
  const { folders, ending } = disk
  const args = [ending, folders.mount, ...copyArgs(folders).slice(0, -2)]
  const links = folders.linked.length === 0 ? '' : `; link ${listed(folders.linked)} to the new disk`
  return {
    node: name,
    says: `move the original ${allOf(folders)} aside, with the ending ${ending}${links}`,
    run: async () =>
      (await script(remote, moveAside, args, patient)) ??
      script(remote, wasCopied ? `${noUsers}\n${isAsCopied}` : noUsers, originals(disk), endless),
    ...undoneBy(remote, moveBack, args),
  }
}

/**
 * A script that prints a sentence if somebody has mounted the new file system by hand, and so may have run the service on it. ext4 notes where
 * it was last used.
 */
export function unusedScript({ remote }: Machine, disk: Disk, { uuid, folders }: NewDisk): string {
  const text = `blockdev --flushbufs "$1" 2>/dev/null || :
facts=$(dumpe2fs -h "$1" 2>/dev/null) || [ $? -lt 126 ] # it fails on a disk without a file system
case $facts in *"$2"*) place=$(echo "$facts" | sed -n 's/^Last mounted on: *//p') ;; *) exit 0 ;; esac
! mountpoint -q "$3" || place=$3
case $place in ${staging} | '<not available>') ;; *) echo "the new disk was mounted on $place by hand, and may have the newest data" ;; esac`
  return undoneBy(remote, text, [disk.path, uuid, folders.mount]).undoScript
}
