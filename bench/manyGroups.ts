/** The case `manyGroups`: the processor time of real daemons with 100 groups of one address, against that with one group. */

import { tandem, writeFiles } from '../test/hosts/product.ts'
import { closeOnSignal } from '../test/hosts/setup.ts'
import { sleep, until } from '../test/hosts/shell.ts'
import { openTestbed, type Testbed } from '../test/hosts/testbed.ts'
import { addressOf, clusterOf, settleMs } from './scale.ts'
import type { Study } from './study.ts'
import { processorSeconds } from './usage.ts'

/** The announcements of the addresses belong to the start. */
const afterStartMs = 5_000

/** Processor time since the start, in seconds: the mean of the hosts. */
const usedBy = ({ hosts }: Testbed): number =>
  hosts.reduce((sum, host) => sum + processorSeconds(host), 0) / hosts.length

export async function manyGroups(root: string, seconds: number): Promise<Study> {
  const testbeds: Testbed[] = []
  const close = async (): Promise<void> => void (await Promise.all(testbeds.splice(0).map(testbed => testbed.close())))

  /** Asks for no status, because that would cost the nodes more with more groups. */
  async function start(nodes: number, groups: number): Promise<number> {
    const { names, files } = clusterOf(nodes, groups, 'shared')
    const testbed = await openTestbed({ names, observerScript: `${root}/test/hosts/observer.pl`, prefix: 16 })
    testbeds.push(testbed)
    const haresources = files.haresources.replaceAll(/ unit::\d+/g, '')
    for (const host of testbed.hosts) writeFiles(host, `${root}/etc-examples/demo`, { ...files, haresources })
    const before = usedBy(testbed)
    for (const host of testbed.hosts) tandem(root).start(host)
    // The observer also lists the hosts' own addresses.
    const isHeld = (group: number): boolean =>
      testbed.observer.holdings.some(({ address }) => address === addressOf(group))
    await until(`${groups} addresses`, 120_000, () => [...Array(groups).keys()].every(isHeld))
    await sleep(afterStartMs)
    return usedBy(testbed) - before
  }

  closeOnSignal(close)
  try {
    const four = await start(4, 100)
    await close()
    const [one, hundred] = [await start(2, 1), await start(2, 100)]
    await sleep(settleMs)
    const before = testbeds.map(usedBy)
    await sleep(seconds * 1000)
    const [idleOne, idleHundred] = testbeds.map((testbed, at) => ((usedBy(testbed) - before[at]!) / seconds) * 100)
    return studyOf([
      { what: 'an idle pair, 100 groups to 1, % of a core', of: idleHundred!, to: idleOne!, most: 2.8 },
      { what: 'the start of a pair, 100 groups to 1, s', of: hundred, to: one, most: 1.9 },
      { what: 'the start of 100 groups, 4 nodes to 2, s', of: four, to: hundred, most: 1.9 },
    ])
  } finally {
    await close()
  }
}

function studyOf(rows: readonly { what: string; of: number; to: number; most: number }[]): Study {
  const failures = rows
    .filter(({ of, to, most }) => !(of / to <= most))
    .map(({ what, of, to, most }) => `${what}: the ratio ${(of / to).toFixed(2)} is above ${most}`)
  const lines = rows.map(({ what, of, to }) => `| ${what} | ${[of, to, of / to].map(n => n.toFixed(2)).join(' | ')} |`)
  const head = ['| processor time of a node | of | to | ratio |', '|---|---|---|---|']
  return { figures: rows, text: [...head, ...lines, ...failures.map(one => `FAILED ${one}`)].join('\n'), failures }
}
