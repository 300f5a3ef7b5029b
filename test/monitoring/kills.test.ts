/** The node with a real Nagios is killed again and again while services fail and recover. */
import { expect, onTestFinished, test } from 'vitest'
import { powerLoss, sleep } from '../integration/nodeLab.ts'
import { rounds } from '../size.ts'
import { hasNagios, openNagiosPair } from './nagiosPair.ts'

const kills = rounds({ short: 2, long: 100 })
/** A kill between a mail and the save after it doubles that mail, so a few are allowed. */
const mostDoubled = Math.max(2, Math.floor(kills / 20))

test.runIf(hasNagios)(
  `${kills} nodes killed, one event a second, a mailer that takes 300 ms: 0 missing, at most ${mostDoubled} doubled`,
  { timeout: 90_000 + kills * 30_000 },
  async () => {
    const { lab, events, other, untilRuns, reboot } = await openNagiosPair()
    onTestFinished(lab.close)
    events.begin()
    await sleep(4_000) // the first kill too must come after some mails
    let active = lab.node('alpha')
    for (let round = 0; round < kills; round++) {
      await sleep(1_000 + Math.random() * 2_000)
      await powerLoss(lab, active)
      await untilRuns(other(active))
      await reboot(active)
      active = other(active)
    }
    const count = await events.finish()
    console.log(`${kills} nodes killed: ${JSON.stringify(count)}`)
    for (const event of count.missing)
      console.log(`event ${event}: its mail ${events.isBegun(event) ? 'was' : 'was not'} begun`)
    expect(count.missing).toEqual([])
    expect(count.doubled.length).toBeLessThanOrEqual(mostDoubled)
    expect(count.events).toBeGreaterThanOrEqual(3 * kills)
  },
)
