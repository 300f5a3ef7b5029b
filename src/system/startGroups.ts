/**
 * Under systemd, the start of each script or OCF agent gets a control group of its own, below that of tandemd. So Tandem knows which
 * processes a start has left, whatever the agent says.
 */
import { createHash } from 'node:crypto'

/** The folder of that control group. Undefined outside the unit of tandemd, and without version 2 of control groups. */
export function startGroupOf(resource: string, read: (path: string) => string | undefined): string | undefined {
  const own = /^0::(\/.*\/tandemd\.service)$/m.exec(read('/proc/self/cgroup') ?? '')?.[1]
  // Each user can read this name, and a resource may have a secret.
  const name = createHash('sha256').update(resource).digest('hex').slice(0, 8)
  const folder = `/sys/fs/cgroup${own}`
  return own !== undefined && read(`${folder}/cgroup.type`) ? `${folder}/start-${name}` : undefined
}

/** The words that run a program in that control group. It also runs if the kernel refuses that. */
export const inStartGroup = (folder: string, words: readonly string[]): readonly [string, readonly string[]] => [
  '/bin/sh',
  ['-c', '{ mkdir -p "$0" && echo $$ >"$0/cgroup.procs"; } 2>/dev/null; exec "$@"', folder, ...words],
]
