/** The exact lease beside a firewall with 100 000 blocked networks, which `nft` needs most of a second to read. */
import { once } from 'node:events'
import { connect } from 'node:net'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { describe, expect, test } from 'vitest'
import { silences, unanswered, withTwoHolders } from '../hosts/holders.ts'
import { processesOf } from '../hosts/host.ts'
import { inNetwork } from '../hosts/place.ts'
import { statOf } from '../hosts/processes.ts'
import { nowMs, run } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { powerLoss, sleep, type TestNode, type } from './nodeTestbed.ts'
import { bothAddresses, holders, recipeFile, report, startPair, untilSettled, useWatchedNodes } from './shortTimes.ts'
import { alpha, beta, testbed } from './useNodes.ts'

const networks = Array.from({ length: 100_000 }, (_, n) => `${20 + (n >> 15)}.${(n >> 7) & 255}.${2 * (n & 127)}.0/24`)
const firewall = `table inet blocked {
  set networks { type ipv4_addr; flags interval; elements = { ${networks.join(', ')} }; }
  chain input { type filter hook input priority filter; ip saddr @networks drop; }
}`
const block = (node: TestNode): Promise<string> =>
  run(inNetwork(node.host.place, ['nft', '-f', '-']), firewall, 120_000)

/** The processor time of all processes of the host and their ended children, in ticks. */
const ticksOf = ({ host }: TestNode): number =>
  processesOf(host)
    .flatMap(({ pid }) => statOf(pid) ?? [])
    .reduce((sum, stat) => sum + stat.ownTicks + stat.endedChildrenTicks, 0)

/** Counts the transactions of nftables on the host. */
async function generationOf({ runDir }: TestNode): Promise<number> {
  const renewer = connect(join(runDir, 'lease.sock'))
  renewer.write('again\nlook\n')
  const [line] = await once(createInterface({ input: renewer }), 'line')
  renewer.destroy()
  return JSON.parse(line).generation || Number.NaN
}

async function ticksDuring(ms: number): Promise<number> {
  const before = ticksOf(alpha)
  await sleep(ms)
  return ticksOf(alpha) - before
}

describe('beside 100 000 blocked networks', { ...needs('nftables'), timeout: isLong ? 1_800_000 : 180_000 }, () => {
  useWatchedNodes()

  test('no request is lost at deadtime 1, no renewal is a transaction, and the address moves', async () => {
    startPair({ haCf: recipeFile('ha.cf'), haresources: `alpha name=lb ${bothAddresses}\n` })
    expect(await untilSettled()).toBe(alpha)
    const beganMs = await holders.untilOnly('alpha')
    const [withoutMs, besideMs] = isLong ? [150_000, 600_000] : [1_000, 4_000]
    if (isLong) await sleep(30_000) // Node.js still compiles
    const without = (await ticksDuring(withoutMs)) / withoutMs
    const generation = await generationOf(alpha)
    for (const node of [alpha, beta]) await block(node)
    const beside = (await ticksDuring(besideMs)) / besideMs
    const transactions = (await generationOf(alpha)) - generation
    for (const node of [alpha, beta]) expect((await type(node, 'reload')).code).toBe(0)
    expect(await untilSettled()).toBe(alpha)
    const seen = await holders.since(beganMs)
    expect(unanswered(seen, 'alpha'), silences(seen, 'alpha').join(', ')).toBe(0)
    expect(transactions, 'the list, and one repair after it').toBeLessThanOrEqual(2)

    const faultMs = nowMs()
    await powerLoss(testbed, alpha)
    const takenMs = (await holders.untilOnly('beta')) - faultMs
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
    if (!isLong) return
    const percent = (ticksPerMs: number): string => `${(1_000 * ticksPerMs).toFixed(2)} %`
    report(`${seen.length} rounds of questions; take-over after ${Math.round(takenMs)} ms`)
    report(`processor time of the active node: ${percent(beside)} beside the list, ${percent(without)} without it`)
    expect(beside / without).toBeLessThanOrEqual(1.2)
  })
})
