/** The recipe for HAProxy beside programs that keep all processors busy: the short times must cost no move and no packet. */
import { spawn } from 'node:child_process'
import { loadavg } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import { holdersIn, service, silences, unanswered, ways } from '../hosts/holders.ts'
import { nowMs } from '../hosts/shell.ts'
import { startWebServers } from '../hosts/web.ts'
import { needs } from '../needs.ts'
import { options } from '../suite.ts'
import { logFromNow, sleep, type TestNode } from './nodeTestbed.ts'
import { proxyFiles, startProxy } from './proxies.ts'
import { holders, nft, otherThan, report, startPair, untilSettled, useWatchedNodes } from './shortTimes.ts'
import { alpha, beta, testbed } from './useNodes.ts'

const { minutes = 30, loops = 4 } = options as { minutes?: number; loops?: number }

useWatchedNodes()

/** The packets that the node has dropped for want of a lease. */
async function dropped(node: TestNode): Promise<number> {
  const texts = await Promise.all(['inet', 'arp'].map(family => nft(node, `list counter ${family} tandem silenced`)))
  return texts.reduce((sum, text) => sum + Number(/packets (\d+)/.exec(text)![1]), 0)
}

test(
  `${minutes} minutes at deadtime 1 beside ${loops} busy loops: no move, and no packet dropped`,
  needs('haproxy', 'nftables'),
  async () => {
    onTestFinished(await startWebServers(testbed.lan))
    for (const node of [alpha, beta]) await startProxy(node)
    startPair({ ...proxyFiles, haresources: proxyFiles.haresources.replace('/eth0', `/eth0 ${service.ipv6}/64/eth0`) })
    const active = await untilSettled()
    const beganMs = await holders.untilOnly(active.name)
    const [droppedBefore, logs] = [await dropped(active), [alpha, beta].map(logFromNow)]
    for (let count = 0; count < loops; count++) {
      // It ends by itself if this process is killed.
      const loop = spawn('sh', ['-c', 'while kill -0 $PPID; do :; done'], { stdio: 'ignore' })
      onTestFinished(() => void loop.kill())
    }
    const figures = async () => {
      const rounds = await holders.since(beganMs)
      return {
        questions: rounds.length * ways.length,
        unanswered: unanswered(rounds, active.name),
        answeredByOther: rounds.filter(round => holdersIn(round).includes(otherThan(active).name)).length,
        droppedByNftables: await dropped(active).then(count => count - droppedBefore, String),
      }
    }
    for (let minute = 1; minute <= minutes; minute++) {
      await sleep(beganMs + minute * 60_000 - nowMs())
      report(`minute ${minute}, load ${loadavg()[0]!.toFixed(1)}: ${JSON.stringify(await figures())}`)
    }
    for (const log of logs) report(log())
    expect(await figures(), silences(await holders.since(beganMs), active.name).join(', ')).toMatchObject({
      unanswered: 0,
      answeredByOther: 0,
      droppedByNftables: 0,
    })
  },
)
