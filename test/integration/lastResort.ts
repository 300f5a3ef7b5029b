/** bin/last-resort on a host without systemd. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { asUnit, launcher } from '../hosts/installed.ts'
import { systemctl } from '../hosts/systemctl.ts'
import { type NodeTestbed, runIn, type TestNode } from './nodeTestbed.ts'

/** Runs the real program with a fake systemctl that reports the daemon as failed. `answer`: the commands that do so. */
export function lastResort(testbed: NodeTestbed, { host, runDir }: TestNode, answer = 'echo failed'): Promise<string> {
  const bin = join(host.dir, 'bin')
  mkdirSync(bin, { recursive: true })
  writeFileSync(join(bin, 'systemctl'), systemctl({ properties: { ActiveState: answer } }), { mode: 0o755 })
  const env = [`PATH=${bin}:${process.env['PATH']}`, `TANDEM_RUN_DIR=${runDir}`, `TANDEM_BEAT_DIR=${runDir}`]
  return runIn(host, [...asUnit, 'env', ...env, launcher(testbed, 'last-resort')], 40_000)
}
