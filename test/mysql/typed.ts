/** Runs a `tandem` command on a host of the test, in the network of that host. */
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { spawnIn } from '../hosts/host.ts'
import { ended, type NodeTestbed, type TestNode } from '../integration/nodeTestbed.ts'

let count = 0

/** Returns exit code and output (stdout and stderr). The command uses the folders of that node. */
export async function runTandem(
  testbed: NodeTestbed,
  node: TestNode,
  ...words: string[]
): Promise<{ code: number; out: string }> {
  count += 1
  const log = `typed-${count}.log`
  const readsFiles = words[0] === 'switchover' || words[0] === 'mysql'
  const folders = readsFiles ? ['--config-dir', node.configDir, '--state-dir', node.stateDir] : []
  const argv = [process.execPath, join(testbed.dist, 'tandem.cjs'), '--run-dir', node.runDir, ...words, ...folders]
  const code = await ended(spawnIn(node.host, argv, log))
  const path = join(node.host.dir, log)
  const out = readFileSync(path, 'utf8').trim()
  rmSync(path)
  return { code: code ?? -1, out }
}
