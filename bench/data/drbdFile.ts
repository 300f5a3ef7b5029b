/** A file on DRBD, on the virtual machines of the suite `witness`, whose judge checks each round. */
import { nowMs, startWriter } from '../../test/lab/client.ts'
import { sleep, until } from '../../test/lab/pair.ts'
import { play, type Stage } from '../../test/lab/witness/judge.ts'
import { openSite } from '../../test/lab/witness/site.ts'
import { type DataFault, type OpenPair, type Round, recordsIn } from './pair.ts'

async function measure({ site, active, spare }: Stage, fault: DataFault): Promise<Round> {
  const { lab } = site.pair
  const [victim, survivor] = fault === 'partner' ? [spare, active] : [active, spare]
  const writer = startWriter(lab, Date.now(), 20)
  try {
    await sleep(2_000 + 1_000 * Math.random())
    const [faultAtMs, beganMs] = [Date.now(), nowMs()]
    await (fault === 'freeze' ? site.freeze(victim) : site.switchOff(victim))
    const doneMs = nowMs()
    const confirmedMs = await until('a confirmed write', 120_000, async () => writer.firstAfter(doneMs), 100)
    await sleep(1_500) // for the history
    const history = recordsIn(await lab.sh(survivor, 'tail -n 50 /var/lib/tandem/records.jsonl'))
    await site.switchOff(victim)
    return { faultAtMs, confirmedAtMs: faultAtMs + confirmedMs - beganMs, history }
  } finally {
    writer.stop()
  }
}

export const drbdFile: OpenPair = async (product, pace) => {
  const site = await openSite({ product, pace, hasServiceWatchdogs: false })
  await site.renew()
  return {
    async play(fault) {
      let round: Round | undefined
      await play(site, { name: fault, run: async stage => (round = await measure(stage, fault)) }).catch(
        async error => {
          console.error(await site.diagnosis())
          throw error
        },
      )
      return round!
    },
    close: () => site.pair.lab.close(),
  }
}
