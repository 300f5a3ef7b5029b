/** Ends Heartbeat on this host without its clean-up, and starts it again, under systemd or sysvinit. */
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { usualFolders } from '../../common/folders.ts'
import { editableText, savedLike } from '../../files/editing.ts'
import { heartbeatPid } from '../../system/otherManagers.ts'
import { withoutOwnDirectives } from './foreignLines.ts'
import { awaitRespawned, killHeartbeat, watchdogOf } from './heartbeatProcesses.ts'
import { hasSystemd, must, succeeds, systemctl } from './initSystem.ts'
import { within } from './within.ts'

const unit = 'heartbeat.service'
const initScript = '/etc/init.d/heartbeat'

/**
 * Kills Heartbeat, and takes over its watchdog. Returns the rest of the work as a function, because the other node should not wait
 * for it.
 *
 * @param keepsWatchdog whether ha.cf has a `watchdog` line
 */
export async function endHeartbeat(keepsWatchdog: boolean): Promise<() => Promise<void>> {
  const master = heartbeatPid()
  if (master === undefined) throw new Error('Heartbeat has ended by itself')
  const watchdog = watchdogOf(master)
  const respawned = await killHeartbeat(master)
  if (watchdog !== undefined) await disarm(watchdog)
  return async () => {
    if (hasSystemd()) {
      if (watchdog !== undefined && keepsWatchdog) await systemctl('start', 'tandem-watchdog.service')
      // A unit that systemd has made from the init script stays active when its processes end.
      if (await succeeds('systemctl', '-q', 'is-active', unit))
        await systemctl('stop', '--job-mode=ignore-dependencies', unit)
    }
    await awaitRespawned(respawned)
  }
}

/** The timer of the device runs on after a kill. Writing V before the close stops it, however long systemd takes to start a service. */
async function disarm(device: string): Promise<void> {
  let why = ''
  const isDisarmed = await within(2_000, () => {
    try {
      writeFileSync(device, 'V')
      return true
    } catch (error) {
      why = (error as Error).message
      return false
    }
  })
  if (!isDisarmed) throw new Error(`the watchdog is still armed, and will reset this host (${why})`)
}

/** Turns the lines of ha.cf that Heartbeat does not know into comments. Returns the path of a copy of the old file, if it has changed. */
export function makeHaCfReadable(): string | undefined {
  const path = join(usualFolders.configDir, 'ha.cf')
  const bytes = readFileSync(path)
  const text = editableText(bytes)
  if (withoutOwnDirectives(text) === text) return undefined
  copyFileSync(path, `${path}.tandem`)
  writeFileSync(path, savedLike(bytes, withoutOwnDirectives(text)))
  return `${path}.tandem`
}

export async function startHeartbeat(): Promise<void> {
  if (hasSystemd()) {
    await systemctl('stop', 'tandem-watchdog.service')
    await must('systemctl', 'start', unit) // without -q, so that an error names the journal
  } else await must('sh', '-c', `setsid -w ${initScript} start </dev/null >/dev/null 2>&1`)
  // Heartbeat opens its links after it has written the pid file, and ends if that fails.
  if (await within(10_000, heartbeatPid)) await sleep(1_000)
  if (heartbeatPid() === undefined) throw new Error('Heartbeat does not start; its log has the reason')
}
