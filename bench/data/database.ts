/** MariaDB or MySQL on hosts made of namespaces. Each round has a new pair. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { processesOf, runIn } from '../../test/hosts/host.ts'
import { sleep } from '../../test/hosts/shell.ts'
import { freeze, powerLoss } from '../../test/integration/nodeTestbed.ts'
import { newMember } from '../../test/mysql/member.ts'
import { getProduct, useProduct } from '../../test/mysql/products.ts'
import { lostRows, serviceAddress, untilServed, type WholePair } from '../../test/mysql/wholePair.ts'
import { onPairWithWitness } from '../../test/mysql/witness.ts'
import { prepareHost } from '../products/pacemaker.ts'
import { underPacemaker } from './databasePacemaker.ts'
import { marksInLog, showNotices, watchdogS } from './pacemaker.ts'
import { type DataFault, type DataPair, marksInHistory, type Player, type Round } from './pair.ts'

/** A confirmation that was on its way at the fault has arrived by then. */
const underWayMs = 500

async function measure(pair: WholePair, player: Player, fault: DataFault): Promise<Round> {
  const { testbed, primary, replica, confirmed } = pair
  const [victim, survivor] = fault === 'partner' ? [replica, primary] : [primary, replica]
  await sleep(1_000 + 2_000 * Math.random())
  const faultAtMs = Date.now()
  if (fault === 'freeze') freeze(processesOf(victim.node.host).map(({ pid }) => pid))
  else await powerLoss(testbed, victim.node)
  await sleep(underWayMs)
  const before = confirmed.length
  const isTandem = 'tree' in player
  if (fault === 'freeze' && !isTandem) {
    await sleep(watchdogS * 1_000 - underWayMs) // these hosts have no watchdog that sbd could use
    await powerLoss(testbed, victim.node)
  }
  await untilServed(pair, 50)
  assert.deepEqual(await lostRows({ ...pair, primary: survivor }), [], 'confirmed rows are lost')
  const marks = isTandem
    ? marksInHistory(readFileSync(`${survivor.node.stateDir}/records.jsonl`, 'utf8'))
    : marksInLog(await runIn(survivor.node.host, ['sh', '-c', showNotices]))
  return { faultAtMs, confirmedAtMs: confirmed[before]!.atMs, marks }
}

export function openDatabases(name: string): DataPair {
  const product = getProduct(name)
  if (typeof product === 'string') throw new Error(product)
  useProduct(product)
  return {
    handTo: async player => fault =>
      onPairWithWitness(pair => measure(pair, player, fault), {
        ...('tree' in player
          ? player
          : { manage: (testbed, primary, replica) => underPacemaker(testbed, primary, replica, player) }),
        async member(testbed, node, id) {
          if (!('tree' in player)) await prepareHost(node.host, testbed.dir)
          return newMember(testbed, node, id, undefined, player.name !== 'this tree')
        },
        address: serviceAddress,
      }),
    close() {},
  }
}
