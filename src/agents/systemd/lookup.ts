/** The names of systemd units, and where they are defined. The daemon and `tandem check` both look units up here. */
import type { ResourceProblem } from '../base/results.ts'

/** The search path of systemd.unit(5), in its order, without the two folders below. */
export const unitFolders = [
  '/etc/systemd/system.control',
  '/run/systemd/system.control',
  '/run/systemd/generator.early',
  '/etc/systemd/system',
  '/etc/systemd/system.attached',
  '/run/systemd/system',
  '/run/systemd/system.attached',
  '/run/systemd/generator',
  '/usr/local/lib/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
]
const transientFolder = '/run/systemd/transient'
/** Has the units that systemd makes of init scripts. */
const lateFolder = '/run/systemd/generator.late'

type Exists = (path: string) => boolean

/** `nginx` means `nginx.service`. */
export function unitName(word: string): string | ResourceProblem {
  if (!/^[A-Za-z0-9:_.@\\-]+$/.test(word) || word.startsWith('-')) return { problem: `"${word}" is not a systemd unit` }
  const hasType = /\.(service|socket|mount|automount|swap|target|path|timer|slice|scope)$/.test(word)
  return hasType ? word : `${word}.service`
}

export const isTemplate = (unit: string): boolean => templateOf(unit) === unit

export const typeOf = (unit: string): string => unit.slice(unit.lastIndexOf('.') + 1)

/** `a@b.service` gives `a@.service`; undefined if the unit is no instance. */
function templateOf(unit: string): string | undefined {
  return unit.includes('@') ? `${unit.slice(0, unit.indexOf('@'))}@.${typeOf(unit)}` : undefined
}

/** `a.socket` and `a.service` give `a@.service`. */
export const namesake = (unit: string): string => `${unit.replace(/(@.*)?\.\w+$/, '')}@.service`

function isIn(folders: readonly string[], unit: string, exists: Exists): boolean {
  const names = [unit, templateOf(unit) ?? []].flat()
  return folders.some(folder => names.some(name => exists(`${folder}/${name}`)))
}

/** Whether the unit is defined, and not only as a wrapper of an init script. An alias and a masked unit count. */
export const hasOwnDefinition = (unit: string, exists: Exists): boolean =>
  isIn([...unitFolders, transientFolder], unit, exists)

export const unitExists = (unit: string, exists: Exists): boolean =>
  hasOwnDefinition(unit, exists) || isIn([lateFolder], unit, exists)

/** Whether systemd is the init system of this host. Uses the same test as sd_booted(3). */
export const runsSystemd = ({ exists }: { exists(path: string): boolean }): boolean => exists('/run/systemd/system')
