/** A host that is the witness of several clusters has folders and a unit for each, as debian/tandem-witness@.service says. */
import { type Folders, usualFolders } from '../../common/folders.ts'
import type { Remote } from '../../remote/remote.ts'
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

/** Returns the instances that have an ha.cf, or the problem. It works with any release of Tandem, and without one. */
export const listInstances = (remote: Remote): Promise<string[] | string> =>
  printedLines(remote, 'for file in "$1"/*/ha.cf; do [ ! -e "$file" ] || basename "$(dirname "$file")"; done', [
    instancesFolder,
  ])

/** A name for a new instance, after the nodes of the pair. */
export function newInstance(nodes: readonly string[], taken: readonly string[]): string {
  const name = nodes.toSorted().join('-')
  return [name, ...taken.map((_, at) => `${name}-${at + 2}`)].find(one => !taken.includes(one))!
}
