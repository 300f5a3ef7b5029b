/**
 * The disk and the control group that the hosts share with a load. A load hurts a daemon through its code and its files, so these
 * must be on that disk. Each pair has its own copy of the programs: what one product locks in memory must not help another.
 */
import { once } from 'node:events'
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, realpathSync, rmdirSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename } from 'node:path'
import { type Host, runIn } from '../../test/hosts/host.ts'
import { startReady } from '../../test/hosts/place.ts'
import { run } from '../../test/hosts/shell.ts'
import type { Contender } from '../products/contender.ts'
import { asScript, type ControlGroups, controlGroups, inGroups, type Setting } from './controlGroups.ts'
import { type LogPipe, openLogPipe } from './logPipe.ts'
import type { Player, Site } from './players.ts'

export interface Machine extends Site {
  /** The folder at which the disk is mounted. */
  readonly disk: string
  /** Its major:minor. */
  readonly device: string
  readonly groups: ControlGroups
  hosts(): number
  logOf(host: Host): LogPipe
}

export const mib = 1 << 20
/** Bytes in a second, for reads and for writes. */
export const diskSpeed = 100 * mib
/** The file `data` on the disk, which loads read. */
const dataMib = 256

export const apply = (settings: readonly Setting[]): Promise<string> => run(['sh', '-ec', asScript(settings)])

const programsOfTandem = ['node', 'perl', 'sh', 'ip', 'nft', 'ping', 'arping']
const programsOfKeepalived = ['keepalived', 'perl', 'sh', 'bash']

/** The files of the programs and their libraries. */
async function filesOf({ tandem }: Player): Promise<string[]> {
  const script = 'for name; do file=$(command -v "$name") || continue; echo "$file"; ldd "$file"; done; :'
  const found = await run(['sh', '-c', script, 'sh', ...(tandem ? programsOfTandem : programsOfKeepalived)])
  const bundles = tandem ? readdirSync(`${tandem.tree}/dist`).filter(name => name.endsWith('.cjs')) : []
  const own = tandem ? ['bin', ...bundles.map(name => `dist/${name}`)].map(name => `${tandem.tree}/${name}`) : []
  return [...new Set([...found.match(/\/\S+/g)!, ...own].map(path => realpathSync(path)))]
}

const showCopies = `copies=$1; shift
mount -t overlay -o "lowerdir=$copies/usr:/usr" overlay /usr
for path; do case $path in /usr/*) ;; *) mount --bind "$copies$path" "$path" ;; esac; done`

export async function openMachine(root: string): Promise<Machine> {
  const dir = mkdtempSync(`${tmpdir()}/tandem-harm-`)
  chmodSync(dir, 0o755)
  const disk = `${dir}/disk`
  const logs = new Map<Host, LogPipe>()
  let groups: ControlGroups
  try {
    groups = controlGroups(basename(dir))
    await apply(groups.controllers)
  } catch (error) {
    rmdirSync(dir)
    throw error
  }
  const keeper = await startReady(['sh', `${root}/bench/harm/machine.sh`, dir, ...groups.ofHosts, groups.ofOthers])
  const ended = once(keeper.process, 'exit')
  const inside = inGroups(groups.ofHosts)

  async function close(): Promise<void> {
    for (const log of logs.values()) log.close()
    keeper.process.stdin!.end()
    await ended
  }

  /** Moves the folder of the host to the disk. Its log stays in the testbed, as a journal would take it. */
  async function adopt(host: Host, folder: string, { log }: Contender): Promise<void> {
    mkdirSync(folder)
    rmdirSync(host.dir)
    symlinkSync(folder, host.dir)
    const pipe = await openLogPipe(`${host.dir}-${log}`)
    symlinkSync(`${host.dir}-${log}`, `${folder}/${log}`)
    logs.set(host, pipe)
    host.through = [...inside, ...pipe.through]
  }

  async function place(player: Player): Promise<Contender> {
    const { name, contender } = player
    const [copies, files] = [`${disk}/${name}`, await filesOf(player)]
    mkdirSync(`${copies}/usr`, { recursive: true })
    await run([
      'sh',
      '-ec',
      'for path; do mkdir -p "$0$(dirname "$path")"; cp -a "$path" "$0$path"; done',
      copies,
      ...files,
    ])
    // A page counts for the group that reads it first, so none may stay in memory from this copy.
    const drop = ['-exec', 'dd', 'of={}', 'oflag=nocache', 'conv=notrunc,fdatasync', 'count=0', 'status=none', ';']
    await run(['find', copies, '-type', 'f', ...drop], '', 120_000)
    return {
      ...contender,
      async start(host, all) {
        if (!logs.has(host)) await adopt(host, `${disk}/${name}-${host.name}`, contender)
        await runIn(host, ['sh', '-ec', showCopies, 'sh', copies, ...files])
        await contender.start(host, all)
      },
    }
  }

  try {
    const device = (await run(['mountpoint', '--fs-devno', disk])).trim()
    await run(['dd', 'if=/dev/zero', `of=${disk}/data`, 'bs=1M', `count=${dataMib}`, 'oflag=direct'], '', 120_000)
    await apply(groups.diskSpeed(device, diskSpeed))
    return { disk, device, groups, hosts: () => logs.size, logOf: host => logs.get(host)!, place, close }
  } catch (error) {
    await close()
    throw error
  }
}
