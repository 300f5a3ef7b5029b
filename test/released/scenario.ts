/** A bad day of a pair, played with the daemons and commands of any version. It leaves a value in each part of the stored state. */
import { spawnSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  misbehave,
  type NodeTestbed,
  powerLoss,
  runs,
  startNodes,
  type TestNode,
  until,
  untilStatus,
} from '../integration/nodeTestbed.ts'

export const timing = 'keepalive 200ms\nwarntime 2s\ndeadtime 4s\ninitdead 12s\n'
export const files = {
  haCf: `${timing}bcast eth0\nauto_failback off\nnode alpha beta\n`,
  haresources: 'alpha svc::web\nbeta svc::db\nalpha svc::extra\nalpha svc::broken\nbeta svc::weak\n',
  agentsIni: '[svc::weak]\nmonitor_interval = 1s\nretries = 0\nfailover_limit = 0\n',
}
export const limitMs = 30_000

/** Runs the command `tandem` of the same version as the daemons of `testbed`. Throws unless it succeeds. */
export function order({ dist }: NodeTestbed, node: TestNode, line: string): string {
  const words = [join(dist, 'tandem.cjs'), '--run-dir', node.runDir, ...line.split(' ')]
  const { status, stdout, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8', timeout: 60_000 })
  if (status !== 0) throw new Error(`tandem ${line}: exit ${status}: ${stdout}${stderr}`)
  return stdout
}

/**
 * Afterwards alpha is off, and beta has the newest data. On beta `svc::broken` has failed to start, and `svc::weak` has failed too
 * often. `svc::db` is in maintenance, and an operator has stopped `svc::extra`.
 *
 * @param hasFencing adds power switches, an alert that cannot be delivered, and a drill.
 */
export async function playBadDay(testbed: NodeTestbed, hasFencing = false): Promise<void> {
  const [alpha, beta] = [testbed.node('alpha'), testbed.node('beta')]
  const saved = (): string => readFileSync(join(beta.stateDir, 'state.json'), 'utf8')
  await startNodes(
    testbed,
    [alpha, beta],
    { ...files, haCf: files.haCf + (hasFencing ? laterLines(testbed) : '') },
    () => true,
  )
  await untilStatus(beta, 'the start', ({ state }) => state === 'ok', limitMs)
  if (hasFencing) order(testbed, beta, 'drill move --yes')
  order(testbed, beta, 'stop svc::extra --reason audit')
  order(testbed, alpha, 'standby')
  order(testbed, alpha, 'unstandby')
  for (const name of ['web', 'broken']) order(testbed, alpha, `move svc::${name} --to alpha`)
  rmSync(join(beta.host.dir, 'svc/weak.up'))
  await until('the failure on the disk', limitMs, () => saved().includes('"group":"svc::weak","failed"'))
  order(testbed, beta, 'maintenance on svc::db --for 2h --reason backup')
  misbehave(beta, 'broken.start-fails')
  await powerLoss(testbed, alpha)
  writeFileSync(join(testbed.dir, 'alpha.off'), '')
  await untilStatus(beta, 'the take-over', runs('svc::web', 'beta'), limitMs)
  await until('the failed start on the disk', limitMs, () => saved().includes('"group":"svc::broken","failed"'))
}

function laterLines({ dir }: NodeTestbed): string {
  const program = join(dir, 'fence_lab')
  const script = `#!/bin/sh
while read -r line; do export "$line"; done
case $action in
off) : >${dir}/$plug.off ;;
on) rm -f ${dir}/$plug.off ;;
status) [ ! -e ${dir}/$plug.off ] || exit 2 ;;
esac
`
  rmSync(join(dir, 'alpha.off'), { force: true })
  writeFileSync(program, script, { mode: 0o755 })
  return `fence alpha ${program} plug=alpha\nfence beta ${program} plug=beta\nalert program /bin/false\n`
}
