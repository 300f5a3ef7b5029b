/** Starts keepalived on this host as it was started before, under systemd or without, and with or without VRRP. */
import { existsSync, linkSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import * as v from 'valibot'
import { usualFolders } from '../../common/folders.ts'
import { replaceNow } from '../../system/durableFiles.ts'
import { readIfThere, readText } from '../../system/optionalFiles.ts'
import { keepalivedRecordIn } from '../../system/otherManagers.ts'
import { findProgram } from '../../system/program.ts'
import { whyNotAsRoot } from '../../system/rootPrograms.ts'
import { readStoredNow, type Say } from '../../system/storedFile.ts'
import { hasSystemd, must, startsAtBoot, succeeds, systemctl } from './initSystem.ts'
import { allKeepalived, defaultFileOf, type Keepalived, type Launch, vrrpHere } from './keepalivedProcesses.ts'

export interface Service extends Launch {
  /** The name of its unit without `.service`, or of its init script. */
  readonly name: string
  /** False if systemd has not started it: then `argv` does. */
  readonly isUnit: boolean
  readonly startsAtBoot: boolean
}

/** Has the `Service` from the change until the way back. */
const recordFile = keepalivedRecordIn(usualFolders.stateDir)

export const hasRecord = (): boolean => existsSync(recordFile)

export function forgetService(): void {
  rmSync(recordFile, { force: true })
  setDefaultsLine(guardLine, false)
}

export async function saveService(service: Service): Promise<void> {
  mkdirSync(usualFolders.stateDir, { recursive: true, mode: 0o750 })
  replaceNow(recordFile, `${JSON.stringify(service)}\n`, 0o600)
  if (!hasSystemd() && existsSync('/etc/init.d/keepalived')) setDefaultsLine(guardLine, true)
  await must('sync', '-f', recordFile)
}

const Stored = v.object({
  ...v.entriesFromList(['name', 'folder', 'file'], v.string()),
  argv: v.array(v.string()),
  tmp: v.optional(v.string()),
  isUnit: v.boolean(),
  startsAtBoot: v.boolean(),
})

/** How keepalived runs here, or ran before the change. After a change by hand, it is taken to run as its package has it. */
export async function serviceHere(say: Say): Promise<Service> {
  const loss = 'this node no longer knows how keepalived was started before the change'
  const [running, recorded] = [vrrpHere(), readStoredNow(recordFile, Stored, loss, say)]
  if (running === undefined) {
    const argv = [findProgram('keepalived') ?? '/usr/sbin/keepalived']
    const canBoot = hasSystemd() || existsSync('/etc/init.d/keepalived')
    return (
      recorded ?? {
        argv,
        folder: '/',
        file: defaultFileOf(argv[0]!),
        name: 'keepalived',
        isUnit: hasSystemd(),
        startsAtBoot: canBoot,
      }
    )
  }
  const { argv, folder, file, tmp } = running
  const unit = await unitOf(running)
  const name = unit ?? 'keepalived'
  return {
    argv,
    folder,
    file,
    tmp,
    name,
    isUnit: unit !== undefined,
    startsAtBoot: recorded?.startsAtBoot || (await startsAtBoot(name)),
  }
}

async function unitOf({ pid }: Keepalived): Promise<string | undefined> {
  const name = hasSystemd() ? /\/([^/\n]+)\.service$/m.exec(readText(`/proc/${pid}/cgroup`))?.[1] : undefined
  if (name === undefined) return undefined
  return Number(await systemctl('show', '-p', 'MainPID', '--value', `${name}.service`)) === pid ? name : undefined
}

function mustBeRoots(path: string): void {
  const why = whyNotAsRoot(path)
  if (why !== undefined) throw new Error(why)
}

/** While it exists, bin/may-keepalived allows a start. */
const passFile = join(usualFolders.runDir, 'may-keepalived')

/** @param more options after the usual ones; a unit has them from `setBalancerOnly`. */
export async function startKeepalived({ name, isUnit, argv, folder, tmp }: Service, ...more: string[]): Promise<void> {
  if (isUnit) {
    await succeeds('systemctl', 'reset-failed', `${name}.service`)
    // A restart, because systemd may not have noticed the kill yet. Without -q, an error names the journal.
    const restart = ['systemctl', 'restart', '--job-mode=ignore-dependencies', `${name}.service`]
    writeFileSync(passFile, '')
    await must(...restart).finally(() => rmSync(passFile, { force: true }))
  } else {
    mustBeRoots(argv[0]!)
    await must(
      'sh',
      '-c',
      'cd "$1"; shift; exec setsid -f "$@" </dev/null >/dev/null 2>&1',
      'sh',
      folder,
      ...(tmp === undefined ? [] : ['env', `TMPDIR=${tmp}`]),
      ...argv,
      ...more,
    )
  }
}

export const isBalancerOnly = (): boolean => allKeepalived().some(({ runsVrrp }) => !runsVrrp)

const defaults = '/etc/default/keepalived'
const checkLine = 'DAEMON_ARGS="$DAEMON_ARGS --check" # written by tandem migrate: Tandem has the addresses\n'
/** The init script reads that file. Under systemd, debian/50-tandem-guard.conf does the same. */
const guardLine =
  'case $1 in *start | force-reload) [ ! -x /usr/lib/tandem/bin/may-keepalived ] || /usr/lib/tandem/bin/may-keepalived || exit 1 ;; esac # written by tandem migrate\n'

function setDefaultsLine(line: string, is: boolean): void {
  const text = readIfThere(defaults) ?? ''
  const rest = text.replace(line, '')
  const wanted = is ? `${rest}${/[^\n]$/.test(rest) ? '\n' : ''}${line}` : rest
  if (wanted !== text) writeFileSync(defaults, wanted)
}

/** Whether each later start of keepalived gets `--check`: it then serves virtual_server, and runs no VRRP. */
export async function setBalancerOnly({ name, isUnit, argv }: Service, is: boolean): Promise<void> {
  if (hasSystemd() && isUnit) {
    const path = `/etc/systemd/system/${name}.service.d/zz-tandem.conf`
    if (!is && !existsSync(path)) return
    const words = [...argv, '--check'].map(word =>
      /^[\w/.=-]+$/.test(word) ? word : JSON.stringify(word).replace(/[%$]/g, '$&$&'),
    )
    const text = `# Written by tandem migrate: Tandem has the addresses, and keepalived serves only virtual_server.\n[Service]\nExecStart=\nExecStart=${words.join(' ')}\n`
    mkdirSync(dirname(path), { recursive: true })
    if (is) writeFileSync(path, text)
    else rmSync(path)
    await systemctl('daemon-reload')
  } else setDefaultsLine(checkLine, is)
  await must('sync', '-f', '/etc')
}

/** Where the real file is while keepalived reads the stand-in. */
export const backupOf = (file: string): string => join(dirname(file), `.${basename(file)}.real`)

/** Runs `use` while the file has another text. The real file comes back as it was, also if it is a link. */
export async function withText<T>(file: string, text: string, use: () => Promise<T>): Promise<T> {
  const restore = replaceForNow(file, text)
  try {
    return await use()
  } finally {
    restore()
    await must('sync', '-f', file)
  }
}

/** Returns the function that brings the real file back. */
function replaceForNow(file: string, text: string): () => void {
  mustBeRoots(file)
  const backup = backupOf(file)
  const draft = `${backup}.new`
  writeFileSync(draft, text, { mode: 0o600 })
  try {
    linkSync(file, backup)
    renameSync(draft, file)
    return () => renameSync(backup, file)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EXDEV') throw error
  } finally {
    rmSync(draft, { force: true })
  }
  // The file is a mount point, as in many containers, so only its content can change.
  const bytes = readFileSync(file)
  writeFileSync(backup, bytes, { mode: 0o600, flag: 'wx' })
  writeFileSync(file, text)
  return () => {
    writeFileSync(file, bytes)
    rmSync(backup)
  }
}

/** With `no_accept` or `vrrp_strict`, keepalived drops the packets to its addresses. After a kill these rules would stay for ever. */
export async function removeRules(table: string): Promise<void> {
  await succeeds('nft', 'flush', 'set', 'ip', table, 'vips')
  for (const set of ['vips', 'vips_link_local', 'vips_link_local_name'])
    await succeeds('nft', 'flush', 'set', 'ip6', table, set)
}
