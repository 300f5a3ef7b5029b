/** Mount points in the folders of an account, which could put a link there and so have root mount its files anywhere. */
import { type Advised, advise } from '../../common/advice.ts'
import { printable } from '../../common/untrustedText.ts'
import { ownProgram } from '../../system/program.ts'
import type { Ran } from '../../system/ran.ts'
import type { RunRequest } from '../../system/runner.ts'
import type { Host } from '../base/host.ts'
import { type Hindrance, might } from '../base/results.ts'
import type { MountSpec } from './mountSpec.ts'
import type { MountState } from './mountState.ts'

/** Runs mkdir, mount or umount so that a link cannot redirect it, also if the link appears meanwhile. */
export async function runAtMountPoint(host: Host, request: RunRequest): Promise<Ran> {
  const words = [request.file, ...request.args]
  const ran = await host.run({ ...request, file: 'perl', args: [ownProgram('at-mount-point'), ...words] })
  return { ...ran, command: words.join(' ') }
}

/** Why a start is refused; undefined if root owns all links on the way. */
export function foreignLink(spec: MountSpec, { paths }: MountState): (Advised & { readonly text: string }) | undefined {
  const link = paths?.directory.link ?? paths?.source?.link
  if (link === undefined) return undefined
  const to = paths?.directory.link === undefined ? `what is mounted on ${spec.directory}` : spec.directory
  return {
    text: `${printable(link)} is a link that root does not own, or that an account may have moved, on the way to ${to}`,
    ...advise('write the real path in haresources; or remove the link and, if it is needed, let root make it again'),
  }
}

/** The helper programs of mount(8) turn the folder that they get into a path again. */
export function openToHelper({ source, directory, fstype }: MountSpec, { paths }: MountState): readonly Hindrance[] {
  if (source.type !== 'name' || /^(tmpfs|ramfs|9p|overlay)$/.test(fstype ?? '') || !paths?.directory.isOpen) return []
  const text = `users other than root can replace ${directory}, and so redirect the helper program that mounts it; give the folders above it to root, or mount it elsewhere and add a bind mount`
  return [{ ...might(text), startsAnyway: true }]
}
