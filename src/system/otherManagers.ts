/** Whether Heartbeat or keepalived runs on this host, as their pid files say. */
import { join } from 'node:path'
import { readText } from './optionalFiles.ts'
import { isAlive, isOfRoot } from './processes.ts'

export const heartbeatPidFile = '/run/heartbeat.pid'

/** A pid file can outlive its process, and any account can give a process that name. */
function pidIn(file: string, name: RegExp): number | undefined {
  const pid = Number(readText(file))
  return isAlive(pid) && isOfRoot(pid) && name.test(readText(`/proc/${pid}/comm`)) ? pid : undefined
}

/** The pid of Heartbeat's master process. */
export const heartbeatPid = (): number | undefined => pidIn(heartbeatPidFile, /^heartbeat\n/)

/** The pid of keepalived's parent process, if it runs VRRP. */
export const vrrpPid = (): number | undefined =>
  pidIn('/run/vrrp.pid', /^keepalived|vrrp/) && pidIn('/run/keepalived.pid', /^keepalived/)

/** Exists from `tandem migrate` until the way back. bin/may-keepalived has this path too. */
export const keepalivedRecordIn = (stateDir: string): string => join(stateDir, 'keepalived.json')

export const wayBackByHand = 'systemctl disable --now tandemd && systemctl enable --now keepalived'

/** Exists while `tandem migrate` works on this host. */
export const migrateSocketIn = (runDir: string): string => join(runDir, 'migrate.sock')
