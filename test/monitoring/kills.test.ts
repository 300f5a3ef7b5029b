/** The node with a real Nagios is killed again and again while services fail and recover. */
import { expect, onTestFinished, test } from 'vitest'
import { patienceMs, powerLoss, runIn, sleep, type TestNode, until } from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import { seeded } from '../seed.ts'
import { rounds } from '../size.ts'
import { forNagios, openNagiosPair } from './nagiosPair.ts'

const kills = rounds({ short: 2, long: 100 })

/** Whether a notification command runs on the node. Each one has told in its command line. */
const isTelling = async (node: TestNode): Promise<boolean> =>
  (await runIn(node.host, ['sh', '-c', "pgrep -f '/tandem/[t]old' || true"])) !== ''

test(`${kills} nodes killed, one event a second, a mailer that takes 300 ms: no mail is missing, and only one whose told has not ended comes twice`, {
  ...needs(...forNagios),
  timeout: 90_000 + kills * 30_000,
}, async () => {
  const { testbed, events, other, untilRuns, reboot } = await openNagiosPair()
  onTestFinished(testbed.close)
  const random = seeded('kills of Nagios')
  events.begin()
  let active = testbed.node('alpha')
  /** For each kill, the time since the last moment at which no told was at work. */
  const unsaved: { fromMs: number; toMs: number }[] = []
  let fromMs = Date.now()
  await until('some mails before the first kill', patienceMs, () => events.sentAtMs(2) !== undefined)
  for (let round = 0; round < kills; round++) {
    for (const endMs = Date.now() + 1_000 + random() * 2_000; Date.now() < endMs; await sleep(100)) {
      const askedMs = Date.now()
      if (!(await isTelling(active))) fromMs = askedMs
    }
    await powerLoss(testbed, active)
    unsaved.push({ fromMs, toMs: Date.now() })
    await untilRuns(other(active))
    await reboot(active)
    active = other(active)
  }
  const count = await events.finish()
  console.log(`${kills} nodes killed: ${JSON.stringify(count)}`)
  for (const event of count.missing)
    console.log(`event ${event}: its mail ${events.isBegun(event) ? 'was' : 'was not'} begun`)
  expect(count.missing).toEqual([])
  const wasUnsaved = (atMs: number): boolean => unsaved.some(({ fromMs, toMs }) => fromMs <= atMs && atMs <= toMs)
  expect(count.doubled.filter(event => !wasUnsaved(events.sentAtMs(event)!))).toEqual([])
  expect(count.events).toBeGreaterThanOrEqual(3 * kills)
})
