/** Configuration changes that reach the nodes one after the other, in random order, while other events happen. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { between, pick } from '../../../src/forecast/hosts/random.ts'
import { longestGap } from '../../hosts/observer.ts'
import { nowMs, peek, sleep, until } from '../../hosts/shell.ts'
import { type TestNode, type } from '../../integration/nodeTestbed.ts'
import { waitUntilStable } from '../check.ts'
import { killAndAwaitRestart, otherNodes, randomNode, runTandem, type Scenario, slackMs } from '../scenario.ts'
import type { TestCluster } from '../testCluster.ts'

interface Files {
  readonly haCf: string
  readonly haresources: string
}

const filesOf = ({ configDir }: TestNode): Files => ({
  haCf: peek(join(configDir, 'ha.cf'))!,
  haresources: peek(join(configDir, 'haresources'))!,
})

function write({ configDir }: TestNode, { haCf, haresources }: Files): void {
  writeFileSync(join(configDir, 'ha.cf'), haCf)
  writeFileSync(join(configDir, 'haresources'), haresources)
}

/** Multiplies these times of ha.cf by `factor`. */
const scaleTimes =
  (factor: number, ...names: readonly string[]) =>
  ({ haCf, haresources }: Files): Files => ({
    haCf: haCf.replace(/^(\w+) (\d+)ms$/gm, (line, name, ms) =>
      names.includes(name) ? `${name} ${ms * factor}ms` : line,
    ),
    haresources,
  })

/** Changes that are allowed while the cluster runs. */
const changes: readonly ((files: Files) => Files)[] = [
  files => files,
  ({ haCf, haresources }) => ({
    haCf: haCf.replace(/^auto_failback (\w+)$/m, (_, was) => `auto_failback ${was === 'on' ? 'off' : 'on'}`),
    haresources,
  }),
  scaleTimes(1.5, 'warntime', 'deadtime', 'initdead'),
  scaleTimes(0.5, 'keepalive'),
  // Moves the service `db` to the group of the service `web`.
  ({ haCf, haresources }) => ({
    haCf,
    haresources: haresources.replace(' svc::db', '').replace(' svc::web', ' svc::web svc::db'),
  }),
]

const steps = 20

export const configFiles: readonly Scenario[] = [
  {
    name: 'ChangedFiles',
    async run(cluster) {
      const original = filesOf(cluster.nodes[0]!)
      const sinceMs = nowMs()
      for (let step = 0; step < steps; step++) {
        const node = randomNode(cluster)
        write(node, pick(cluster.random, changes)(original))
        // Tandem may refuse the reload: tandemd was just killed, or a group is starting.
        await Promise.all([runTandem(node, 'reload', [0, 3, 4, 5]), disturb(cluster, node)])
        await sleep(between(cluster.random, 0, 2 * cluster.timing.keepaliveMs))
      }
      for (const node of cluster.nodes) write(node, original)
      for (const node of cluster.nodes)
        await until(
          `${node.name} to load the original files`,
          60_000,
          async () => (await type(node, 'reload')).code === 0,
        )
      await waitUntilStable(cluster)
      const { ms } = longestGap(cluster.observer.answers, sinceMs)
      const maxMs = 1.5 * cluster.timing.deadtimeMs + 2 * cluster.timing.keepaliveMs + slackMs
      if (ms > maxMs) throw new Error(`no node answered for ${Math.round(ms)} ms, longer than a fail-over takes`)
      return {}
    },
  },
]

/** On another node, an administrator types a command, or a program is killed, or nothing happens. */
async function disturb(cluster: TestCluster, node: TestNode): Promise<void> {
  await sleep(between(cluster.random, 0, 100))
  const other = pick(cluster.random, otherNodes(cluster, node))
  const event = pick(cluster.random, ['command', 'kill', 'nothing'] as const)
  if (event === 'command') await runTandem(other, 'takeover --timeout 10', [0, 1, 3, 4, 5])
  if (event === 'kill') await killAndAwaitRestart(other, [pick(cluster.random, ['tandemd', 'beat'] as const)])
}
