/** Runs Tandem on the hosts as a user would: bin/tandemd under a service manager, bin/tandem, and the configuration files. */
import type { ChildProcess } from 'node:child_process'
import { chmodSync, cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createConnection } from 'node:net'
import { createInterface } from 'node:readline'
import type { HistoryRecord } from '../../src/protocol/record.ts'
import { daemonsOf, startTandemd } from './daemons.ts'
import { type Host, runIn } from './host.ts'
import { rootOf } from './processes.ts'

/** The part of `tandem status --json` that the testbed reads. */
export interface Status {
  readonly headline: string
  readonly nodes: readonly { readonly name: string; readonly state: string }[]
  readonly problems?: readonly { readonly code: string; readonly text: string }[]
  readonly beat: { readonly lateMaxMs: number; readonly refused?: Readonly<Record<string, number>> }
  readonly groups: readonly {
    readonly name: string
    readonly owner: string
    readonly state: string
    readonly on: readonly string[]
  }[]
  readonly pings?: readonly { readonly state: string }[]
}

/** The functions of Tandem that a case can use. */
export interface Product {
  /** Starts tandemd, and starts it again 100 ms after each exit, as a service manager does. */
  start(host: Host): void
  /** Stops no process. After its next exit, tandemd is not started again. */
  release(host: Host): void
  /** The process number of tandemd, as numbered outside of the host. Undefined if it does not run. */
  manager(host: Host): number | undefined
  /** The same for tandem-beat. */
  beat(host: Host): number | undefined
  status(host: Host): Promise<Status | undefined>
  /** Runs `tandem takeover all` on this host and waits until it ends. Returns its output. */
  takeover(host: Host): Promise<string>
}

/** Time limits of ha.cf, in ms. */
export interface Timing {
  readonly keepaliveMs: number
  readonly warntimeMs: number
  readonly deadtimeMs: number
}

const runDir = '/run/tandem'
const restartMs = 100

/** The text of ha.cf and haresources, and scripts for resource.d by name. The key comes from the example. */
export interface Files {
  readonly haCf: string
  readonly haresources: string
  readonly scripts?: Readonly<Record<string, string>>
}

export function writeFiles(host: Host, example: string, { haCf, haresources, scripts = {} }: Files): void {
  configure(host, example, undefined, haresources)
  writeFileSync(`${host.dir}/ha.d/ha.cf`, haCf)
  for (const [name, text] of Object.entries(scripts)) {
    writeFileSync(`${host.dir}/ha.d/resource.d/${name}`, text, { mode: 0o755 })
  }
}

/** Copies the example to the configuration folder of the host. Replaces the time limits and haresources if they are given. */
export function configure(host: Host, example: string, timing?: Timing, haresources?: string): void {
  const dir = `${host.dir}/ha.d`
  cpSync(example, dir, { recursive: true })
  mkdirSync(`${host.dir}/state`, { recursive: true })
  chmodSync(`${dir}/authkeys`, 0o600)
  if (timing) {
    const limits = { keepalive: timing.keepaliveMs, warntime: timing.warntimeMs, deadtime: timing.deadtimeMs }
    let text = readFileSync(`${dir}/ha.cf`, 'utf8')
    for (const [word, ms] of Object.entries(limits))
      text = text.replace(RegExp(`^${word}\\b.*$`, 'm'), `${word} ${ms}ms`)
    writeFileSync(`${dir}/ha.cf`, text)
  }
  if (haresources !== undefined) writeFileSync(`${dir}/haresources`, haresources)
}

/**
 * @param root the folder of the source tree, with built programs
 * @param prefix a command that starts tandemd
 */
export function tandem(root: string, prefix: readonly string[] = []): Product {
  const enabled = new Map<Host, ChildProcess>()

  function launch(host: Host): void {
    const child = startTandemd({ host, runDir }, [...prefix, `${root}/bin/tandemd`])
    enabled.set(host, child)
    child.once('exit', () => {
      setTimeout(() => {
        if (enabled.get(host) === child && host.power) launch(host)
      }, restartMs)
    })
  }
  return {
    start: launch,
    release: host => void enabled.delete(host),
    manager: host => daemonsOf(host, 'tandemd')[0],
    beat: host => daemonsOf(host, 'tandem-beat')[0],
    status: askStatus,
    takeover: host => runIn(host, [`${root}/bin/tandem`, '--run-dir', runDir, 'takeover', 'all'], 30_000),
  }
}

/** Reads the status from the control socket, as `tandem status` does. This is cheaper than starting that program. */
async function askStatus(host: Host): Promise<Status | undefined> {
  return (await ask<{ status?: Status }>(host, { verb: 'status' }))?.status
}

/** The records with these codes from the history of the host, oldest first. `tandem history --json` prints the same records. */
export async function history(host: Host, codes: readonly string[]): Promise<readonly HistoryRecord[]> {
  const query = { codes, debug: true, limit: 1000 }
  return (await ask<{ records?: readonly HistoryRecord[] }>(host, { verb: 'records', query }))?.records ?? []
}

/** The reply, or undefined after an error or three seconds without data. */
export function ask<T>(host: Host, request: object): Promise<T | undefined> {
  if (!host.power) return Promise.resolve(undefined)
  const socket = createConnection(`${rootOf(host.power.init)}${runDir}/control.sock`)
  return new Promise(resolve => {
    const finish = (answer: T | undefined) => {
      socket.destroy()
      resolve(answer)
    }
    socket.setTimeout(3000, () => finish(undefined))
    socket.on('error', () => finish(undefined))
    socket.on('close', () => finish(undefined))
    const lines = createInterface({ input: socket })
    lines.on('error', () => {})
    lines.on('line', line => {
      try {
        finish(JSON.parse(line) as T)
      } catch {
        finish(undefined)
      }
    })
    socket.write(`${JSON.stringify(request)}\n`)
  })
}
