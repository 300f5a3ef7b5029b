/** Starts tandemd on this host, and ends it again without stopping a resource. */
import { closeSync, existsSync, openSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { ask } from '../../cli/frame/client.ts'
import { usualFolders } from '../../common/folders.ts'
import { readInterfaces, type ShownAddress } from '../../common/hostNetwork.ts'
import { keepRespawning } from '../../daemon/host/respawn.ts'
import type { Status } from '../../protocol/status.ts'
import { fixedEnvironment, startProcess } from '../../system/program.ts'
import { heartbeatPid, isAlive, signal } from './heartbeatProcesses.ts'
import { hasSystemd, must, succeeds, systemctl } from './initSystem.ts'
import { within } from './within.ts'

export type Manager = 'Heartbeat' | 'Tandem' | 'none'

const { runDir, stateDir } = usualFolders
const units = ['tandemd.service', 'tandem-beat.service']
/** Where tandemd writes its output on a host without systemd. */
const logFile = '/var/log/tandemd.log'

export async function statusHere(): Promise<Status | undefined> {
  const reply = await ask(runDir, { verb: 'status' }, { timeoutMs: 2_000 })
  return reply.ok ? reply.answer.status : undefined
}

export async function managerHere(): Promise<Manager> {
  if (heartbeatPid() !== undefined) return 'Heartbeat'
  return (await statusHere()) === undefined ? 'none' : 'Tandem'
}

export interface TandemService {
  /** Resolves when tandemd answers. Throws if it has ended, or after `limitMs`. */
  start(limitMs: number): Promise<void>
  /** Ends what `start` has started. All resources keep running. */
  end(): Promise<void>
}

export function tandemService(): TandemService {
  /** The addresses that had no lease before the start; undefined: there was no start. */
  let permanent: readonly ShownAddress[] | undefined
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
    permanent = (await addressesHere()).filter(({ validSeconds }) => validSeconds === undefined)
    forgetEarlierCluster()
    if (hasSystemd()) {
      await succeeds('systemctl', 'reset-failed', ...units) // an old failure would look like one of this start
      await systemctl('start', '--no-block', 'tandemd.service')
    } else spawnDaemon()
    const hasFailed = async () =>
      hasSystemd() ? succeeds('systemctl', '-q', 'is-failed', units[0]!) : !isAlive(childPid)
    const found = await within(limitMs, async () => (await statusHere()) ?? ((await hasFailed()) && 'failed'), 200)
    const reason = `for the reason, type there: ${hasSystemd() ? 'journalctl -u tandemd' : `tail ${logFile}`}`
    if (typeof found !== 'object') throw new Error(`tandemd ${found ? 'has ended' : 'does not answer'}; ${reason}`)
  }

  async function end(): Promise<void> {
    if (permanent === undefined) return
    const pid = hasSystemd() ? Number(await systemctl('show', '-p', 'MainPID', '--value', units[0]!)) : childPid
    // A stopped tandemd cannot react to the SIGTERM of systemd. Without the file `held`, the last-resort stop does nothing.
    signal(pid, 'SIGSTOP')
    rmSync(join(runDir, 'held'), { force: true })
    if (hasSystemd()) await systemctl('stop', '--no-block', ...units)
    signal(pid, 'SIGKILL')
    if (!(await within(5_000, () => pid === 0 || !isAlive(pid)))) throw new Error('tandemd does not end')
    await removeLeases(permanent)
    if (hasSystemd()) {
      await systemctl('stop', ...units)
      await succeeds('systemctl', 'reset-failed', ...units)
    } else await endHeartbeatProcess()
    keepRespawning(runDir, { say: () => undefined }) // ends the programs that tandemd has left
    permanent = undefined
  }

  return { start, end }
}

export async function setTandemAtBoot(verb: 'enable' | 'disable'): Promise<void> {
  if (!hasSystemd()) return
  await systemctl('--no-reload', verb, 'tandemd.service')
  await must('sync', '-f', '/etc')
}

/** An earlier run of Tandem may have saved orders, such as `tandem standby`, and old files. They would move or stop groups now. */
function forgetEarlierCluster(): void {
  const state = join(stateDir, 'state.json')
  if (existsSync(state)) renameSync(state, `${state}.before-migrate`)
  for (const path of [join(stateDir, 'files'), join(runDir, 'held')]) rmSync(path, { recursive: true, force: true })
}

const addressesHere = async (): Promise<readonly ShownAddress[]> =>
  readInterfaces(await must('ip', '-j', 'addr', 'show')).flatMap(({ addresses }) => addresses)

/** tandemd has given the service addresses a lease. Heartbeat would not renew it, and the kernel would remove them. */
async function removeLeases(permanent: readonly ShownAddress[]): Promise<void> {
  for (const { address, prefix, device, validSeconds } of await addressesHere()) {
    if (validSeconds === undefined || !permanent.some(one => one.address === address)) continue
    const forEver = ['valid_lft', 'forever', 'preferred_lft', 'forever']
    await must('ip', 'addr', 'change', `${address}/${prefix}`, 'dev', device, ...forEver)
  }
}

/** It outlives tandemd, and has the UDP port that Heartbeat needs. */
async function endHeartbeatProcess(): Promise<void> {
  const file = join(runDir, 'beat.pid')
  const pid = existsSync(file) ? Number.parseInt(readFileSync(file, 'utf8'), 10) : 0
  if (!isAlive(pid) || !readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('tandem-beat')) return
  signal(pid, 'SIGKILL')
  await within(5_000, () => !isAlive(pid))
}
