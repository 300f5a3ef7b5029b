/** Other work on the machine of the hosts. Each load stays in its control group and on its disk, and ends by itself. */
import { run, sleep } from '../../test/hosts/shell.ts'
import { asScript, inGroups } from './controlGroups.ts'
import { apply, diskSpeed, type Machine, mib } from './machine.ts'
import type { Scene } from './pair.ts'

const limitMs = (seconds: number): number => seconds * 1000 + 60_000

/**
 * Repeats each script for this time. They have a namespace of processes, whose end kills them all. If memory runs out, the kernel kills
 * one of them and no daemon; it then begins again.
 */
async function repeat(
  { disk }: Machine,
  groups: readonly string[],
  scripts: readonly string[],
  seconds: number,
): Promise<void> {
  const loops = scripts.map(
    script => `(echo 1000 >/proc/self/oom_score_adj; while ${script} || [ $? = 137 ]; do :; done; echo failed) 2>&1 &`,
  )
  const alone = ['setpriv', '--pdeathsig', 'KILL', 'unshare', '--pid', '--kill-child', 'setsid']
  const script = `cd "$0" || exit\n${loops.join('\n')}\nsleep ${seconds}`
  const output = await run([...inGroups(groups), ...alone, 'sh', '-c', script, disk], '', limitMs(seconds))
  if (output.includes('failed')) throw new Error(`a load has failed: ${output}`)
}

/** Leaves each host only so much memory for file pages, beside what cannot be dropped now and `comingMib` more. */
const leave = ({ groups, hosts }: Machine, mibOfHost: number, comingMib = 0): Promise<string> =>
  apply(groups.memoryLimit(groups.fixedBytes() + (comingMib + hosts() * mibOfHost) * mib))

/** Waits for all of the work, also after an error, and then lifts the limit. */
async function thenLift({ groups }: Machine, ...work: Promise<unknown>[]): Promise<void> {
  await Promise.allSettled(work)
  await apply(groups.memoryLimit(undefined))
  await Promise.all(work)
}

/**
 * Large reads keep the queue of the disk full. A backup that has run for a while has also pushed all pages out of memory that are not in
 * constant use. A short one does not, so they are dropped first, and those in use get a second to come back.
 */
export async function backup(machine: Machine, { seconds }: Scene): Promise<void> {
  const { groups } = machine
  const blockMib = 16
  const copies = [1, 2].map(n => `dd if=data of=backup${n} bs=${blockMib}M iflag=direct conv=fsync status=none`)
  await run(['sh', '-c', `${asScript(groups.dropPages)}sleep 1`])
  await leave(machine, 24, copies.length * blockMib)
  await thenLift(machine, repeat(machine, groups.ofHosts, copies, seconds))
}

/**
 * One program takes nearly all free memory, and another one reads a file through the rest. At first the pages in constant use just fit.
 * In the last two seconds they do not, and each program that is not locked waits for the disk again and again.
 */
export async function memoryPressure(machine: Machine, { seconds }: Scene): Promise<void> {
  const takenMib = 256
  const scripts = [`perl -e '$taken = "x"; $taken x= ${takenMib * mib}; sleep'`, 'cat data >/dev/null']
  await leave(machine, 7, takenMib)
  const peak = sleep(Math.max(1, seconds - 2) * 1000).then(() => leave(machine, 3))
  await thenLift(machine, repeat(machine, machine.groups.ofHosts, scripts, seconds), peak)
}

/** Writes wait for the frozen file system, and reads for the speed limit. The shell ends that even if the bench is killed. */
export async function hangingDisk({ disk, device, groups }: Machine, { seconds }: Scene): Promise<void> {
  const script = `trap '' INT TERM HUP PIPE
    thaw() { set +e; ${asScript(groups.diskSpeed(device, diskSpeed))} fsfreeze --unfreeze "$0"; }
    trap thaw EXIT
    fsfreeze --freeze "$0"
    ${asScript(groups.diskSpeed(device, 2))} sleep ${seconds}`
  await run(['sh', '-ec', script, disk], '', limitMs(seconds))
}

/** The kernel stops these services for most of each 100 ms, whatever they hold at that moment. */
export async function quota(machine: Machine, { seconds }: Scene): Promise<void> {
  const { groups } = machine
  const scripts = [':', ':', '/bin/true', 'dd if=/dev/zero of=synced bs=64k count=16 conv=fsync status=none']
  await apply(groups.quota(20))
  await repeat(machine, [groups.ofOthers], scripts, seconds)
}
