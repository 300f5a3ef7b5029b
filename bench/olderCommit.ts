/** The option `--older COMMIT` of the benchmarks. */
import { run } from '../test/hosts/shell.ts'
import { builtRelease, type Release } from '../test/released/releases.ts'

/** Returns the built tree of that commit. */
export async function builtCommit(root: string, commit: string): Promise<string> {
  const argv = ['git', '-C', root, 'rev-parse', '--short=8', '--verify', '--end-of-options', `${commit}^{commit}`]
  const hash = await run(argv).catch(() => {
    throw new Error(`--older ${commit}: write a commit of this repository`)
  })
  return builtRelease(hash.trim() as Release)
}
