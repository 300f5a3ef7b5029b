/** The option `--older COMMIT` of the benchmarks. */
import { run } from '../test/hosts/shell.ts'
import { builtRelease, type Release } from '../test/released/releases.ts'

export async function commitOf(root: string, commit: string): Promise<Release> {
  const argv = ['git', '-C', root, 'rev-parse', '--short=8', '--verify', '--end-of-options', `${commit}^{commit}`]
  const hash = await run(argv).catch(() => {
    throw new Error(`--older ${commit}: write a commit of this repository`)
  })
  return hash.trim() as Release
}

/** Returns the built tree of that commit. */
export const builtCommit = async (root: string, commit: string): Promise<string> =>
  builtRelease(await commitOf(root, commit))
