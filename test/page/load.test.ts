/** What the page costs a real pair: with twenty open pages, with none, and under an attack. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { cpuMsOf } from '../hosts/processes.ts'
import { peer, pidOf, sleep, startNodes, status, type } from '../integration/nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from '../integration/useNodes.ts'
import { has, needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { forPages, useChromium } from './chromium.ts'
import { get, memoryOf, openStream, type PageServer, startCommand, startServer } from './server.ts'
import { spread, untilTitle } from './statusView.ts'

/** A short keepalive, because it gives the most updates, and the most heartbeats to measure. */
const keepaliveMs = 200
const warntimeMs = 2_000
const haCf = `keepalive ${keepaliveMs}ms\nwarntime ${warntimeMs}ms\ndeadtime 6\ninitdead 12\nucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nbcast eth1\nauto_failback off\nnode alpha beta\n`

useNodes()
beforeAll(async () => {
  await startNodes(testbed, testbed.nodes.values(), {
    haCf,
    haresources: 'alpha name=web svc::web 10.77.0.100/24/eth0\nbeta svc::db\n',
  })
})

/** The share of a core that each process uses during this time, in per cent. */
async function cpuShares(pids: readonly number[], ms: number): Promise<number[]> {
  const [before, beganMs] = [pids.map(cpuMsOf), performance.now()]
  await sleep(ms)
  return pids.map((pid, at) => (100 * (cpuMsOf(pid) - before[at]!)) / (performance.now() - beganMs))
}

function memoryText({ process }: PageServer): string {
  const [rss, pss, own, onNode] = Object.values(memoryOf(process.pid!)).map(mib => `${mib.toFixed(1)} MiB`)
  return `RSS ${rss}, of which not shared ${own}; PSS here ${pss}, on a node with only Tandem ${onNode}`
}

describe('twenty open pages', () => {
  const open = has('long form', forPages) ? useChromium() : undefined
  /** For the server this is the same as a page, and it costs the test much less. */
  const readStream = async (server: PageServer) => (await openStream(server)).close
  async function openPage(server: PageServer): Promise<() => unknown> {
    if (open === undefined) return readStream(server)
    const { page } = await open(server.url) // each has a profile of its own, and so its own stream
    await untilTitle(page, 'All well')
    return () => page.context().close()
  }

  async function expectCheap(server: PageServer, name: string, connect: typeof openPage): Promise<void> {
    onTestFinished(server.close)
    const closers = []
    while (closers.length < 20) closers.push(await connect(server))
    const [share, daemon] = await cpuShares([server.process.pid!, pidOf(alpha, 'tandemd')!], isLong ? 40_000 : 2_500)
    console.log(
      `${name}, 20 pages: ${share!.toFixed(2)} % of a core (tandemd: ${daemon!.toFixed(2)} %); ${memoryText(server)}`,
    )
    if (isLong) expect(share).toBeLessThanOrEqual(2) // beside other work, the same steps take more processor time
    expect(memoryOf(server.process.pid!).onNode).toBeLessThanOrEqual(40)
    for (const close of closers) await close()
  }

  test(`take at most 40 MiB${isLong ? ' and 2 % of a core' : ''}; after the last one the server ends`, {
    ...needs(isLong ? forPages : undefined),
    timeout: 400_000,
  }, async () => {
    const server = await startServer(alpha.runDir, ['--idle', isLong ? '5' : '1'])
    const ended = once(server.process, 'exit')
    await expectCheap(server, 'tandem-page.service', openPage)
    expect(await ended).toEqual([0, null])
    const [daemon] = await cpuShares([pidOf(alpha, 'tandemd')!], isLong ? 10_000 : 500)
    console.log(`no page: the server has ended (tandemd: ${daemon!.toFixed(2)} %)`)
  })

  test('the same with "tandem page"', { ...needs('long form'), timeout: 180_000 }, async () =>
    expectCheap(await startCommand(alpha.runDir), 'tandem page', readStream),
  )
})

test('under hostile clients each move succeeds, and no heartbeat is later than warntime', {
  timeout: 180_000,
}, async () => {
  const server = await startServer(alpha.runDir)
  onTestFinished(server.close)
  await get(server, '/')

  /** Moves the group back and forth, and watches the heartbeats of alpha from beta. */
  async function measure(forMs: number) {
    const moves: number[] = []
    let gapMs = 0
    for (const endMs = performance.now() + forMs; performance.now() < endMs;)
      for (const to of ['beta', 'alpha']) {
        const beganMs = performance.now()
        expect(await type(alpha, 'move', 'web', '--to', to)).toMatchObject({ code: 0 })
        moves.push(performance.now() - beganMs)
        await sleep(1.5 * keepaliveMs) // a move sends extra heartbeats, which would hide a late regular one
        const { links } = peer((await status(beta))!, 'alpha')
        gapMs = Math.max(gapMs, ...links.map(({ recentGapS }) => 1000 * recentGapS!))
      }
    return { gapMs, text: `moves: ${spread(moves)}; longest gap between heartbeats ${Math.round(gapMs)} ms` }
  }

  const quiet = await measure(isLong ? 20_000 : 1_000)
  // With a low priority, because a real attacker has a processor of its own.
  const attacker = spawn('nice', [process.execPath, 'test/page/hostile.mjs', `${server.port}`], {
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  onTestFinished(() => void attacker.kill())
  await once(attacker.stdout, 'data')
  const count = once(attacker.stdout, 'data')
  const attacked = await measure(isLong ? 40_000 : 3_000)
  const memory = memoryText(server)
  attacker.stdin.end()
  const connections = Number(String(await count))
  console.log(
    `keepalive ${keepaliveMs} ms\nquiet: ${quiet.text}\nunder ${connections} hostile connections: ${attacked.text}\nthe server then: ${memory}`,
  )
  expect(connections).toBeGreaterThan(500)
  expect(attacked.gapMs).toBeLessThan(warntimeMs)
  await expect.poll(async () => (await get(server, '/status.json')).code).toBe(200)
})
