/**
 * Local data: those that a known service keeps on the own disk of each node, while nothing in its group copies or moves them. The daemon
 * and `tandem check --live` both find them here.
 */
import { realpathSync } from 'node:fs'
import { basename } from 'node:path'
import * as v from 'valibot'
import { type Advised, advise } from '../common/advice.ts'
import { type DataService, dataServiceNamed } from '../common/serviceFiles.ts'
import type { Group, GroupName, Resource } from '../common/types.ts'
import { unlessThrows } from '../common/unlessThrows.ts'
import { printable } from '../common/untrustedText.ts'
import { isFreeOfData, isStorage } from '../resources/safetyClass.ts'
import type { TextFiles } from '../system/durableFiles.ts'
import { fileName } from '../system/logs.ts'
import { shell } from '../system/shellScripts.ts'
import { parseJson } from '../system/storedFile.ts'
import type { Bound } from './base/agent.ts'
import type { Host } from './base/host.ts'
import { builtin } from './builtins.ts'
import { isWithin, mountOf } from './filesystem/line.ts'
import { unitFolders } from './systemd/lookup.ts'

export interface Keeper extends Pick<DataService, 'isEssential'> {
  readonly resource: Resource
  readonly unit: string
  readonly kind: string
}

/** An alias is a link to the file of its unit. */
const realName = (unit: string): string =>
  unitFolders.map(folder => unlessThrows(() => basename(realpathSync(`${folder}/${unit}`)))).find(Boolean) ?? unit

/** The settings of a service may lie on such storage too, so a waiting node cannot tell where the data are. */
export const bringsFolder = (resource: Resource): boolean => isStorage(resource) && !resource.facts?.isDatabase

/** The services of the group that may have local data, by haresources alone. */
export function keepersIn(group: Group, boundAt: (at: number) => Pick<Bound, 'kind' | 'from'> | undefined): Keeper[] {
  const { homes, noData, resources } = group
  if (homes.length < 2 || noData || resources.some(bringsFolder)) return []
  const found: Keeper[] = []
  for (const [at, resource] of resources.entries()) {
    if (isFreeOfData({ resources: [resource] })) continue
    const bound = boundAt(at)
    const unit = bound?.kind === 'systemd' ? bound.from : undefined
    // A script or a mount unit may bring the data for all that follows it.
    if (unit === undefined ? !builtin(resource.agent) : /\.(auto)?mount$/.test(unit)) break
    if (unit === undefined) continue
    const service = [unit, resource.agent, realName(unit)].map(dataServiceNamed).find(Boolean)
    if (service?.kind) found.push({ ...service, kind: service.kind, resource, unit })
  }
  return found
}

/**
 * The folder with the local data of the service; `undefined` if it has none. Data that cannot be looked at count as local.
 * @param groups all: another one may mount or keep the folder.
 */
export async function localFolderOf(
  { resource, unit, kind }: Keeper,
  groups: readonly Group[],
  host: Pick<Host, 'run'>,
): Promise<string | undefined> {
  const args = ['-c', shell('look-at-local-data'), 'sh', kind, unit, ...resource.args.slice(1)]
  const ran = await host.run({ resource: resource.name, action: 'data', file: 'sh', args, timeoutMs: 20_000 })
  if (!ran.ok) return 'a folder that Tandem cannot look at'
  const mounts = groups.flatMap(({ resources }) =>
    resources.flatMap(one => (one.agent === 'keep' ? one.args[0] : mountOf(one)?.directory) ?? []),
  )
  const folders = [...ran.output.matchAll(/^local (.+)$/gm)].map(([, folder]) => printable(folder!))
  return folders.find(folder => !mounts.some(mount => isWithin(folder, mount)))
}

const Stored = v.object({
  version: v.literal(1),
  /** The node that has served last. */
  server: v.string(),
  /** The databases of the other nodes get the data of this one by themselves. */
  isSource: v.boolean(),
})
export type LocalDataRecord = v.InferOutput<typeof Stored>

export const recordFileOf = (group: GroupName): string => `local-data-${fileName(group)}.json`

export const readRecord = (lasting: Pick<TextFiles, 'read'>, group: GroupName): LocalDataRecord | undefined =>
  parseJson(Stored, lasting.read(recordFileOf(group)))

const page = '/usr/share/doc/tandem/getting-started/data-pair.md'

export function sayLocalData(
  group: GroupName,
  { resource, isEssential }: Keeper,
  folder: string | undefined,
  server = 'the node that has served last',
): Advised & { readonly text: string } {
  const result = isEssential
    ? `${group} runs only on ${server}, and no other node takes over`
    : 'a take-over loses them'
  return {
    text: `${resource.name} keeps its data ${folder === undefined ? '' : `in ${folder} `}on the own disk of each node, and nothing replicates them, so ${result}`,
    ...advise(
      `replicate them, as "A pair that does not replicate its data" in ${page} describes; or, only if the other node needs no copy, write data=none into the line of ${group} in haresources`,
    ),
  }
}
