/**
 * The recipes nagios-workers and naemon-workers, with the commands of their READMEs, on two nodes and one worker. The hosts have no
 * systemd, so gearman/unitFiles.ts runs the units. The packages are not installed again.
 */
import { existsSync, readFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { ownSystem, put, shell } from '../hosts/ownSystem.ts'
import { inNetwork, newPlace } from '../hosts/place.ts'
import { nowMs, run } from '../hosts/shell.ts'
import { systemctl } from '../hosts/systemctl.ts'
import {
  configure,
  openNodes,
  powerLoss,
  runs,
  startDaemon,
  type TestNode,
  type,
  until,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { needs, ofHost } from '../needs.ts'
import { isLong } from '../size.ts'
import { forGearman } from './gearman/site.ts'
import { unitFiles } from './gearman/unitFiles.ts'
import { commandsOfStep, recipeFolder } from './recipeHost.ts'

const fileOf = (recipe: string, name: string): string => readFileSync(`${recipeFolder(recipe)}/${name}`, 'utf8')

interface Recipe {
  readonly name: string
  /** The folder of the main configuration file, that file, and the status file. */
  readonly core: { readonly folder: string; readonly config: string; readonly status: string }
  readonly workerSteps: readonly number[]
  /** Whether the nodes follow the steps for workers too. */
  readonly nodesAreWorkers: boolean
}

/** Ten services that report the name of the host on which their check runs. */
const services = `define command {
command_name where
command_line /usr/local/bin/check_where
}
${Array.from(
  { length: 10 },
  (_, n) => `define service {
use generic-service
host_name localhost
service_description where${n}
check_command where
check_interval 0.05
}
`,
).join('')}`

async function play({ name, core, workerSteps, nodesAreWorkers }: Recipe): Promise<void> {
  const testbed = await openNodes(['nag1', 'nag2', 'worker'])
  onTestFinished(testbed.close)
  const [nag1, nag2, worker] = [testbed.node('nag1'), testbed.node('nag2'), testbed.node('worker')]
  await run(inNetwork(testbed.lan, ['ip', 'addr', 'add', '10.0.0.254/24', 'dev', 'br0']))
  await run(['cp', '-a', recipeFolder(name), `${testbed.dir}/recipe`])
  const follow = async (node: TestNode, steps: readonly number[]): Promise<void> => {
    const commands = steps.map(step => commandsOfStep(name, step).replace(/^apt-get .*/gm, ''))
    await shell(node, `cd "$1"\n${commands.join('\n')}`, `${testbed.dir}/recipe`)
  }
  const install = `
    install -D -t /usr/lib/tandem/bin "$1"/bin/notify "$1"/bin/tandem-gearman
    install -D -t /usr/lib/tandem/dist "$1"/dist/tandem-gearman.cjs
    cp "$1"/debian/tandem-gearman.service /usr/lib/systemd/system/
    ln -sf /run/own/node /usr/local/sbin/node
    install -d -o nagios /run/nagios4`
  for (const node of testbed.nodes.values()) {
    await ownSystem(testbed, node)
    await shell(node, install, process.cwd())
    await put(node, '/usr/bin/systemctl', systemctl(unitFiles), '755')
    await put(node, '/usr/local/bin/check_where', '#!/bin/sh\necho "on $(hostname) at $(date +%s)"\n', '755')
  }
  await follow(nag1, [2])
  for (const node of [nag1, nag2]) {
    await follow(node, [1, 3])
    await shell(node, 'printf "10.0.0.1 nag1\\n10.0.0.2 nag2\\n" >>/etc/hosts')
    await put(node, `${core.folder}/conf.d/where.cfg`, services)
    await shell(node, 'printf "%s\\n" status_update_interval=2 cached_service_check_horizon=0 >>"$1"', core.config)
  }

  async function untilChecksRun(active: TestNode, on: TestNode): Promise<void> {
    const [fromS, startMs] = [Date.now() / 1000, nowMs()]
    const isThere = async (): Promise<boolean> => {
      const lines = await shell(active, 'grep plugin_output=on "$1" || true', core.status)
      return [...lines.matchAll(/=on (\S+) at (\d+)/g)].some(([, host, atS]) => host === on.name && Number(atS) > fromS)
    }
    await until(`a result from ${on.name} on ${active.name}`, 90_000, isThere, 500).catch(async error => {
      const logs = await Promise.all([active, on].map(node => shell(node, 'tail /run/units/*.log')))
      throw new Error([error.message, ...logs].join('\n'))
    })
    console.log(
      `${name}: ${active.name} has a result from ${on.name} after ${((nowMs() - startMs) / 1000).toFixed(1)} s`,
    )
  }

  if (nodesAreWorkers) for (const node of [nag1, nag2]) await follow(node, workerSteps)
  const files = { haCf: fileOf(name, 'ha.cf'), haresources: fileOf(name, 'haresources') }
  for (const node of [nag1, nag2]) {
    configure(node, files)
    startDaemon(testbed, node)
  }
  await untilStatus(nag1, 'the group runs', runs('monitoring', 'nag1'), 60_000)
  await untilChecksRun(nag1, nag1)
  await follow(worker, workerSteps)
  await untilChecksRun(nag1, worker)
  expect(await shell(worker, 'gearadmin --host 10.0.0.100 --status')).toMatch(/^service\t\d+\t\d+\t[1-9]/m)

  expect(await type(nag2, 'takeover')).toMatchObject({ code: 0 })
  await untilChecksRun(nag2, worker)
  if (!isLong) return

  await powerLoss(testbed, nag2)
  await untilStatus(nag1, 'the group runs again', runs('monitoring', 'nag1'), 60_000)
  await untilChecksRun(nag1, worker)
}

test('recipe nagios-workers: checks run on the node, then on a worker, also after a move', {
  ...needs(...forGearman),
  timeout: 400_000,
}, () => {
  const core = { folder: '/etc/nagios4', config: '/etc/nagios4/nagios.cfg', status: '/var/lib/nagios4/status.dat' }
  return play({ name: 'nagios-workers', core, workerSteps: [7], nodesAreWorkers: false })
})

const naemonModule = /^broker_module=(\S+)/m.exec(fileOf('naemon-workers', 'gearman.cfg'))![1]!
const naemonFiles = ['/usr/bin/naemon', naemonModule, '/usr/lib/systemd/system/mod-gearman-worker.service']
/** Debian has no packages of them. */
const naemon = ofHost(naemonFiles.every(existsSync), 'Naemon with Mod-Gearman')

test('recipe naemon-workers: checks run on the node, then on a worker, also after a move', {
  ...needs(...forGearman, naemon),
  timeout: 400_000,
}, () => {
  const core = { folder: '/etc/naemon', config: '/etc/naemon/naemon.cfg', status: '/var/lib/naemon/status.dat' }
  return play({ name: 'naemon-workers', core, workerSteps: [6], nodesAreWorkers: true })
})

test.for(['nagios-workers', 'naemon-workers'])(
  'recipe %s: gearmand probes a worker after 10 s',
  needs(...forGearman),
  async recipe => {
    const place = await newPlace()
    onTestFinished(place.close)
    // The namespace for processes ends gearmand together with this shell, and the new mount keeps its log off this machine.
    const script = `
    ip addr add 10.0.0.100/24 dev lo
    mount -t tmpfs tmpfs /var/log/gearman-job-server
    . "$1"
    gearmand --pid-file=/var/log/gearman-job-server/pid $PARAMS
    until gearadmin --host 10.0.0.100 --status >/dev/null 2>&1; do sleep 0.1; done
    exec 3<>/dev/tcp/10.0.0.100/4730
    echo status >&3
    read -r <&3
    # Until the answer is acknowledged, ss shows another timer.
    show() { ss -Htno state established sport = 4730; }
    for _ in $(seq 100); do if show | grep -q keepalive; then break; fi; sleep 0.1; done
    show`
    const words = ['unshare', '-mpf', 'bash', '-ec', script, 'bash', `${recipeFolder(recipe)}/gearman-job-server`]
    expect(await run(inNetwork(place, words))).toMatch(/timer:\(keepalive,\d[.\d]*(sec|ms)/)
  },
)
