/** Starts tandemd on a simulated host, and finds the daemons of Tandem there. */
import type { ChildProcess } from 'node:child_process'
import { type Host, type Process, processesOf, spawnIn } from './host.ts'

export type Daemon = 'tandemd' | 'tandem-beat' | 'tandem-lease'

interface Node {
  readonly host: Host
  readonly runDir: string
  /** By default, these three are those of the host. */
  readonly name?: string
  readonly configDir?: string
  readonly stateDir?: string
}

export const folderOptions = ({ host, configDir, stateDir, runDir }: Node): string[] => [
  ...['--config-dir', configDir ?? `${host.dir}/ha.d`],
  ...['--state-dir', stateDir ?? `${host.dir}/state`],
  ...['--run-dir', runDir],
]

/** @param command the launcher, with the programs through which it starts, and with any further options */
export const startTandemd = (node: Node, command: readonly string[]): ChildProcess =>
  spawnIn(node.host, [...command, ...folderOptions(node), '--node', node.name ?? node.host.name], 'tandemd.log')

/** True if the process has the name of the daemon or is its bundle in node. A shell or chrt that will start it does not count. */
function isDaemon({ command }: Process, name: Daemon): boolean {
  const [first = '', ...words] = command.split(' ')
  return first === name || (/(^|\/)node$/.test(first) && words.some(word => word.endsWith(`/${name}.cjs`)))
}

export const daemonsAmong = (processes: readonly Process[], ...names: Daemon[]): number[] =>
  processes.filter(one => names.some(name => isDaemon(one, name))).map(({ pid }) => pid)

/** As numbered outside of the host. They are found by their namespace, so also if they have lost their parent. */
export const daemonsOf = (host: Host, ...names: Daemon[]): number[] => daemonsAmong(processesOf(host), ...names)
