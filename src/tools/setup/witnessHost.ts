/**
 * The host of a witness, as the commands see it over ssh. One that is the witness of several clusters has folders and a unit for each,
 * as debian/tandem-witness@.service says.
 */
import { isIP } from 'node:net'
import { failure } from '../../common/failure.ts'
import { type Folders, usualFolders } from '../../common/folders.ts'
import { clean, printable } from '../../common/untrustedText.ts'
import type { Remote } from '../../remote/remote.ts'
import type { Machine } from './machine.ts'
import { printedLines } from './steps.ts'

export const instancesFolder: string = `${usualFolders.configDir}/witness`

export const instanceFolders = (instance: string): Folders => ({
  configDir: `${instancesFolder}/${instance}`,
  stateDir: `/var/lib/tandem-witness/${instance}`,
  runDir: `/run/tandem-witness/${instance}`,
})

export const unitOf = (instance: string | undefined): string =>
  instance === undefined ? 'tandemd' : `tandem-witness@${instance}`

/** The directives that would make the instances share a device, a program or a file. */
export const notForInstances: readonly string[] = ['watchdog', 'respawn', 'logfile', 'debugfile', 'metrics']

/** Returns the instances that have an ha.cf. It works with any release of Tandem, and without one. */
export async function listInstances(remote: Remote): Promise<string[]> {
  const script = 'for file in "$1"/*/ha.cf; do [ ! -e "$file" ] || basename "$(dirname "$file")"; done'
  const names = await printedLines(remote, script, [instancesFolder])
  if (names.every(isPlainName)) return names
  throw failure`the name of a folder in ${instancesFolder} on ${remote.name} has other characters than letters, digits and _.:@-; rename it`
}

/** Such a name stays one word in ha.cf and in a command. */
export const isPlainName = (name: string): boolean => /^\w[\w.:@-]{0,200}$/.test(name)

const plainLines = (text: string): string => text.replace(/[^\n\0]+/g, line => printable(line))

/** The same host, but what it prints cannot control the terminal. */
export const withoutEscapes = (remote: Remote): Remote => ({
  ...remote,
  async run(argv, options) {
    const { code, stdout, stderr } = await remote.run(argv, options)
    return { code, stdout: plainLines(stdout), stderr: plainLines(stderr) }
  },
})

/** A witness may be in other hands, and its name and address go into ha.cf of the nodes. Returns what can be used. */
export function asWitness(machine: Machine): Machine {
  if (!isPlainName(machine.name))
    throw failure`the host name of the witness is no name for ha.cf; type there: hostnamectl set-hostname NAME`
  const text = (told: string): string => clean(told).slice(0, 100)
  return {
    ...machine,
    remote: withoutEscapes(machine.remote),
    release: text(machine.release),
    architecture: text(machine.architecture),
    version: text(machine.version),
    managers: machine.managers.map(text),
    nodes: machine.nodes?.map(text),
    interfaces: machine.interfaces
      .filter(({ device }) => isPlainName(device))
      .map(one => ({
        ...one,
        addresses: one.addresses.filter(({ address }) => /^[\d.:a-f]+$/.test(address) && isIP(address) !== 0),
      })),
  }
}

/** A name for a new instance, after the nodes of the pair. */
export function newInstance(nodes: readonly string[], taken: readonly string[]): string {
  const name = nodes.toSorted().join('-')
  return [name, ...taken.map((_, at) => `${name}-${at + 2}`)].find(one => !taken.includes(one))!
}
