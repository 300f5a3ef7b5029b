/** What the orders `maintenance on` and `off` wait for in a pair with a witness. */
import { expect, test } from 'vitest'
import type { Order } from '../../../src/core/events.ts'
import { awaitedRecords } from '../../../src/daemon/control/maintainedRecords.ts'
import { clusterView } from '../../../src/daemon/resources/clusterView.ts'
import { threeHosts, web } from '../../core/threeHosts.ts'

const facts = { holdsData: true, isDatabase: true, waitsForReplica: true } as const
const database = { name: 'mysqlrole::main', agent: 'mysqlrole', args: ['main'], address: false, facts }
const on: Order = { verb: 'maintenance-on', forMs: 600_000 }
const off: Order = { verb: 'maintenance-off' }

test('on both nodes, they wait until the record of a database has followed', () => {
  const { primary, secondary, witness, talk } = threeHosts(undefined, database)
  const nodes = [primary, secondary]
  for (const [order, find] of [
    [on, primary.goAlone],
    [off, primary.foundInSync],
  ] as const) {
    secondary.post({ type: 'order', id: 1, order })
    talk(primary, secondary, witness)
    expect(nodes.map(({ c }) => clusterView(() => c).isMaintainedHere!(web))).toEqual([order === on, false])
    expect(nodes.map(({ c }) => awaitedRecords(c, order))).toEqual([[web], [web]])
    find()
    talk(primary, secondary, witness)
    expect(nodes.map(({ c }) => awaitedRecords(c, order))).toEqual([[], []])
  }
})

test('they do not wait for the record of a disk', () => {
  const { primary, secondary, witness, talk } = threeHosts()
  primary.post({ type: 'order', id: 1, order: on })
  talk(primary, secondary, witness)
  expect(awaitedRecords(primary.c, on)).toEqual([])
})
