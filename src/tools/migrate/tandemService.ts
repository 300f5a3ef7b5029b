/** Starts tandemd on this host, and ends it again without stopping a resource. */
import { closeSync, existsSync, openSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { removalLine } from '../../agents/address/gateRules.ts'
import { ask } from '../../cli/frame/client.ts'
import { usualFolders } from '../../common/folders.ts'
import { type Interface, readInterfaces, type ShownAddress } from '../../common/hostNetwork.ts'
import { keepRespawning } from '../../daemon/host/respawn.ts'
import type { Status } from '../../protocol/status.ts'
import { thisHost } from '../../remote/remote.ts'
import { filesIn, readText } from '../../system/optionalFiles.ts'
import { heartbeatPid, migrateSocketIn } from '../../system/otherManagers.ts'
import { descendantsOf, isAlive, isOfRoot, listenersOn, signal } from '../../system/processes.ts'
import { fixedEnvironment, startProcess } from '../../system/program.ts'
import { addDropIns, hasSystemd, must, removeDropIns, succeeds, systemctl } from './initSystem.ts'
import { within } from './within.ts'

export type Manager = 'Heartbeat' | 'keepalived' | 'Tandem' | 'none'

const { runDir, stateDir } = usualFolders
export const helperSocket = migrateSocketIn(runDir)
export const daemons = ['tandemd', 'tandem-beat', 'tandem-lease']
const units = daemons.map(name => `${name}.service`)
/** Where tandemd writes its output on a host without systemd. */
const logFile = '/var/log/tandemd.log'

export async function statusHere(timeoutMs: number = 2_000): Promise<Status | undefined> {
  const reply = await ask(runDir, { verb: 'status' }, { timeoutMs })
  return reply.ok ? reply.answer.status : undefined
}

export async function managerHere(): Promise<Manager> {
  if (heartbeatPid() !== undefined) return 'Heartbeat'
  return (await statusHere()) === undefined ? 'none' : 'Tandem'
}

export interface TandemService {
  /** Resolves when tandemd answers. Throws if it has ended, or after `limitMs`. */
  start(limitMs: number): Promise<void>
  /** Ends what `start` has started, as `kill` does. The addresses that had no lease before stay for ever. */
  end(): Promise<void>
  /** Ends tandemd whoever has started it, and removes the tables of the exact lease. These addresses stay for ever. */
  kill(addresses: readonly string[]): Promise<void>
}

export function tandemService(): TandemService {
  /** The addresses that had no lease before the start; undefined: there was no start. */
  let permanent: readonly string[] | undefined
  /** Only without systemd. */
  let childPid = 0

  function spawnDaemon(): void {
    const log = openSync(logFile, 'a', 0o640)
    const child = startProcess('tandemd', [], {
      detached: true,
      cwd: '/',
      env: fixedEnvironment(),
      stdio: ['ignore', log, log],
    })
    closeSync(log)
    childPid = child.on('error', () => undefined).pid ?? 0
  }

  async function start(limitMs: number): Promise<void> {
    permanent = (await addressesHere()).flatMap(({ address, validSeconds }) =>
      validSeconds === undefined ? address : [],
    )
    await endRemains()
    forgetEarlierCluster()
    if (hasSystemd()) await systemctl('start', '--no-block', 'tandemd.service')
    else spawnDaemon()
    const hasFailed = async () =>
      hasSystemd() ? succeeds('systemctl', '-q', 'is-failed', units[0]!) : !isAlive(childPid)
    const found = await within(limitMs, async () => (await statusHere()) ?? ((await hasFailed()) && 'failed'), 200)
    const reason = `for the reason, type there: ${hasSystemd() ? 'journalctl -u tandemd' : `tail ${logFile}`}`
    if (typeof found !== 'object') throw new Error(`tandemd ${found ? 'has ended' : 'does not answer'}; ${reason}`)
  }

  async function end(): Promise<void> {
    if (permanent === undefined) return
    await kill(permanent).finally(() => removeDropIns(...daemons))
    permanent = undefined
  }

  async function kill(addresses: readonly string[]): Promise<void> {
    await addDropIns(...daemons)
    const [pid = 0, beat = 0] = hasSystemd()
      ? await Promise.all(units.map(mainPid))
      : [daemonOn(join(runDir, 'control.sock')) ?? childPid, beatPid()]
    // A stopped tandemd cannot react to the end of the others. Without the file `held`, the last-resort stop does nothing.
    signal(pid, 'SIGSTOP')
    rmSync(join(runDir, 'held'), { force: true })
    // A command that waits in the pipe of one of these could give an address a lease again.
    const tools = descendantsOf(pid).filter(one => /^(ip|nft)\n$/.test(readText(`/proc/${one}/comm`)))
    for (const one of [...leasePids(), ...tools, pid, beat]) signal(one, 'SIGKILL')
    childPid = 0
    await removeTables()
    if (!(await within(5_000, () => pid === 0 || !isAlive(pid)))) throw new Error('tandemd does not end')
    await removeLeases(addresses)
    await endRemains()
  }

  return { start, end, kill }
}

const removeTables = (): Promise<unknown> => thisHost().run(['nft', '-f', '-'], { input: removalLine })

/**
 * Nothing of a tandemd that has ended may outlive it. A new tandem-lease, for one, would take over the list of the old one, and remove
 * the addresses of the other manager.
 */
async function endRemains(): Promise<void> {
  rmSync(join(runDir, 'lease.list'), { force: true })
  for (const pid of leasePids()) signal(pid, 'SIGKILL')
  if (hasSystemd()) {
    await systemctl('stop', ...units)
    await succeeds('systemctl', 'reset-failed', ...units) // an old failure would look like one of the next start
  } else await endHeartbeatProcess()
  await removeTables()
  keepRespawning(runDir, { say: () => undefined }) // ends the programs that tandemd has left
  for (const path of filesIn(runDir)) if (path !== helperSocket) rmSync(path, { recursive: true, force: true })
}

const mainPid = async (unit: string): Promise<number> =>
  Number(await systemctl('show', '-p', 'MainPID', '--value', unit))

/** The tandemd that listens on this socket. */
const daemonOn = (path: string): number | undefined =>
  listenersOn(path).find(pid => isOfRoot(pid) && readText(`/proc/${pid}/cmdline`).includes('tandemd'))

export async function setTandemAtBoot(verb: 'enable' | 'disable'): Promise<void> {
  if (!hasSystemd()) return
  await systemctl('--no-reload', verb, 'tandemd.service')
  await must('sync', '-f', '/etc')
}

/** An earlier run of Tandem may have saved orders, such as `tandem standby`, and old files. They would move or stop groups now. */
function forgetEarlierCluster(): void {
  const state = join(stateDir, 'state.json')
  if (existsSync(state)) renameSync(state, `${state}.before-migrate`)
  rmSync(join(stateDir, 'files'), { recursive: true, force: true })
}

export const interfacesHere = async (): Promise<readonly Interface[]> =>
  readInterfaces(await must('ip', '-j', 'addr', 'show'))

export const addressesHere = async (): Promise<readonly ShownAddress[]> =>
  (await interfacesHere()).flatMap(({ addresses }) => addresses)

/** tandemd has given the service addresses a lease. Another manager would not renew it, and the kernel would remove them. */
async function removeLeases(permanent: readonly string[]): Promise<void> {
  for (const { address, prefix, device, validSeconds } of await addressesHere()) {
    if (validSeconds === undefined || !permanent.includes(address)) continue
    const forEver = ['valid_lft', 'forever', 'preferred_lft', 'forever']
    await must('ip', 'addr', 'change', `${address}/${prefix}`, 'dev', device, ...forEver)
  }
}

/** 0 if tandem-beat does not run. Only without systemd. */
function beatPid(): number {
  const pid = Number.parseInt(readText(join(runDir, 'beat.pid')), 10)
  return isAlive(pid) && readText(`/proc/${pid}/cmdline`).includes('tandem-beat') ? pid : 0
}

/** tandem-lease and its children. They outlive tandemd, and would remove the addresses at the end of the lease. */
function leasePids(): readonly number[] {
  const pid = Number.parseInt(readText(join(runDir, 'lease.pid')), 10)
  return isAlive(pid) && readText(`/proc/${pid}/cmdline`).includes('tandem-lease') ? [pid, ...descendantsOf(pid)] : []
}

/** It outlives tandemd, and has the UDP port that Heartbeat needs. */
async function endHeartbeatProcess(): Promise<void> {
  const pid = beatPid()
  signal(pid, 'SIGKILL')
  await within(5_000, () => !isAlive(pid))
}
