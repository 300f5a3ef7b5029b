/** What the comparison needs to know of a cluster manager. */
import { type Host, type Process, runIn } from '../../test/hosts/host.ts'
import { run } from '../../test/hosts/shell.ts'

/** The service address, on eth0 of a /24. */
export const address = '10.77.0.100'

interface Daemons {
  readonly main: number | undefined
  readonly deciding: number | undefined
  readonly all: readonly number[]
}

/** `kill` ends the manager with SIGKILL, and starts it again. After `stop` it stays away. */
export type Order = 'kill' | 'restart' | 'reload' | 'stop'

/** A product with its configuration for one case. */
export interface Contender {
  readonly name: string
  /** Why it cannot run on this machine, and what to do about it. */
  obstacle(): Promise<string | undefined>
  /** Its version, and each setting that is not its default. */
  settings(): Promise<string>
  /** Starts it on a host that has just booted. */
  start(host: Host, all: readonly Host[]): Promise<void>
  /** Called once, after the first start on all hosts. */
  configure?(all: readonly Host[]): Promise<void>
  /** What is still missing before a waiting host would take over. Undefined if nothing is. */
  pending(all: readonly Host[]): Promise<string | undefined>
  /** Finds its daemons on a host: the one that a service manager starts and stops, the one that decides, and all. */
  daemons?(processes: readonly Process[]): Daemons
  /** Orders a move of the address to this host. */
  moveTo?(host: Host): Promise<unknown>
  /** Called before a fault of the host. No daemon is started again there. */
  release?(host: Host): unknown
  /** Does to the manager what a service manager would. It may return before the manager has done its part. */
  order?(host: Host, order: Order): Promise<unknown>
  /** A text that changes with each reload. Undefined if there was none, or the manager does not answer. */
  lastReload?(host: Host): Promise<string | undefined>
  /** Its log, in the folder of a host. */
  readonly log: string
}

/** `packages`: the Debian package of each program or file. Says how to install those that are missing. */
export async function toInstall(packages: Readonly<Record<string, string>>): Promise<string | undefined> {
  const missing = new Set<string>()
  for (const [program, name] of Object.entries(packages))
    await run(['sh', '-c', 'command -v "$0"', program]).catch(() => missing.add(name))
  if (missing.size === 0) return undefined
  return `it is not installed; as root, type: apt-get install --no-install-recommends ${[...missing].join(' ')}`
}

/** The service in all cases: a script of Heartbeat and of init alike. Its page names the host. */
export const webServer = (root: string): string => `${root}/etc-examples/demo/resource.d/demo-web`

/** For the case in which the service runs on all hosts, and only the address moves. */
export async function startWebServer(root: string, host: Host): Promise<void> {
  await runIn(host, [webServer(root), 'start'])
}
