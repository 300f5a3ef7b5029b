/** Where a path of a node may be in a copy of its folder /etc/keepalived. */
import type { NodeInput } from './model.ts'

/** With its slash, or empty. */
export const folderOf = (file: string): string => file.replace(/[^/]*$/, '')

/**
 * The places of a path or pattern, each as a folder and the rest. This machine may have an /etc/keepalived of its own, so the copy
 * comes first.
 * @param base the folder for a relative path
 */
export function placesOf(
  path: string,
  base: string,
  { path: main, reader }: NodeInput,
): readonly (readonly [string, string])[] {
  if (!path.startsWith('/')) return [[base, path]]
  const [, below] = /^.*\/etc\/+keepalived\/+(.+)$/s.exec(path) ?? /^.*\/keepalived\/+(.+)$/s.exec(path) ?? []
  const own = ['', path] as const
  return reader.isOnNode || below === undefined ? [own] : [[folderOf(main), below], own]
}
