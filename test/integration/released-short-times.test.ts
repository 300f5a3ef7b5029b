/** A node of the latest release beside a new one: at `deadtime 1`, and with files that only the new one understands. */
import { describe, expect, test } from 'vitest'
import { withTwoHolders } from '../hosts/holders.ts'
import { nowMs, signal } from '../hosts/shell.ts'
import { lacksRelease, withRelease } from '../released/releases.ts'
import { order } from '../released/scenario.ts'
import {
  behave,
  calls,
  configure,
  ended,
  type Files,
  misbehave,
  type NodeLab,
  pidOf,
  powerLoss,
  restartBeat,
  sleep,
  switchOn,
  type TestNode,
  untilStatus,
} from './nodeLab.ts'
import {
  bothAddresses,
  holders,
  lacks,
  otherThan,
  recipeFile,
  startAsUnit,
  startPair,
  untilSettled,
  useWatchedNodes,
} from './shortTimes.ts'
import { alpha, beta, lab } from './useNodes.ts'

describe.skipIf(lacksRelease('d90248b0') || lacks({ nft: 'nftables' }))('beside the latest release', () => {
  useWatchedNodes()
  const programs = (node: TestNode): NodeLab => (node === beta ? withRelease(lab, 'd90248b0') : lab)

  test('at deadtime 1, the addresses move both ways, and fail over both ways', async () => {
    const beganMs = nowMs()
    startPair({ haCf: recipeFile('ha.cf'), haresources: `alpha name=lb ${bothAddresses}\n` }, programs)
    for (const _ of [alpha, beta]) {
      const from = await untilSettled()
      order(programs(from), from, `move lb --to ${otherThan(from).name}`)
      await holders.untilOnly(otherThan(from).name)
    }
    for (const _ of [alpha, beta]) {
      const from = await untilSettled()
      await powerLoss(lab, from)
      await holders.untilOnly(otherThan(from).name)
      await switchOn(lab)
      startAsUnit(programs(from), from)
    }
    await holders.untilOnly((await untilSettled()).name)
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
  })

  test('healthy::, check and data=none on the new node harm nothing, and work when both nodes are new', async () => {
    const haCf = `keepalive 300ms\nwarntime 3s\ndeadtime 8s\nucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nping 10.77.0.254\nauto_failback off\nnode alpha beta\n`
    const newFiles = (node: TestNode): Files => ({
      haresources: `alpha name=lb data=none ${bothAddresses} svc::web healthy::proxy\n`,
      agentsIni: `[healthy::proxy]
check = command /usr/bin/test ! -e ${node.host.dir}/svc/sick
monitor_interval = 1s
[svc::web]
check = command /bin/true
`,
    })
    startPair({ haCf, haresources: `alpha name=lb ${bothAddresses} svc::web\n` }, programs)
    expect(await untilSettled()).toBe(alpha)
    const beganMs = await holders.untilOnly('alpha')

    for (const node of [alpha, beta]) configure(node, newFiles(node))
    expect(() => order(programs(beta), beta, 'reload')).toThrow('data=none')
    order(lab, alpha, 'reload')
    misbehave(alpha, 'sick')
    await untilStatus(alpha, 'alpha is sick', ({ problems }) => JSON.stringify(problems).includes('sick'))
    await sleep(3_000)
    expect(() => order(lab, alpha, 'status')).toThrow(/data=none\s+does\s+not\s+count/)
    await holders.untilOnly('alpha')
    expect([calls(alpha), calls(beta)]).toEqual([['start web'], []])

    signal(pidOf(beta, 'tandemd')!, 'SIGUSR2')
    await ended(beta.daemon!)
    startAsUnit(lab, beta)
    await untilStatus(beta, 'the new manager', () => true)
    await restartBeat(beta)
    await holders.untilOnly('beta')
    behave(alpha, 'sick')
    expect(await untilSettled()).toBe(beta)
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
  })
})
