/** One host is the witness of two pairs, with the same address and port. It runs the command of tandem-witness@.service twice. */

import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'vitest'
import { keyOfWitness } from '../files/witnessKey.ts'
import {
  configure,
  key,
  leased,
  powerLoss,
  runs,
  startDaemon,
  type TestNode,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { gamma, testbed, useNodes } from './useNodes.ts'

const unit = readFileSync('debian/tandem-witness@.service', 'utf8')

/** The folders of an instance of the unit, below the folder of that host. */
function instance(node: TestNode, name: string): TestNode {
  const folder = (option: string): string => {
    const path = join(node.host.dir, new RegExp(`--${option}-dir (\\S+)`).exec(unit)![1]!.replace('%i', name))
    mkdirSync(option === 'config' ? join(path, 'resource.d') : path, { recursive: true })
    return path
  }
  return { ...node, configDir: folder('config'), stateDir: folder('state'), runDir: folder('run') }
}

useNodes({ names: ['web1', 'web2', 'db1', 'db2', 'gamma'] })

test('the active nodes of both pairs lose their power: the witness gives its vote in each', {
  timeout: 120_000,
}, async () => {
  const pairs = ['web', 'db'].map((name, at) => {
    const [active, waiting, witness] = [testbed.node(`${name}1`), testbed.node(`${name}2`), instance(gamma, name)]
    const all = [active, waiting, witness]
    const times = leased.replace(/initdead .*/, 'initdead 30s')
    const haCf = `${times}node ${name}1 ${name}2\nwitness gamma\nucast eth0 ${all.map(({ host }) => host.address).join(' ')}\n`
    for (const node of all) {
      configure(node, {
        haCf,
        authkeys: node === witness ? keyOfWitness(key(`${at + 1}`), 'gamma') : key(`${at + 1}`),
        ...(node !== witness && { haresources: `${name}1 svc::${name}\n` }),
      })
      startDaemon(testbed, node)
    }
    return { group: `svc::${name}`, active, waiting, all }
  })
  for (const node of pairs.flatMap(({ all }) => all)) await untilStatus(node, 'the start', well, 60_000)
  for (const { active } of pairs) await powerLoss(testbed, active)
  for (const { group, waiting } of pairs) await untilStatus(waiting, 'the take-over', runs(group, waiting.name), 20_000)
})
