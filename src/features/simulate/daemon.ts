/** Gives `tandem simulate` and the web page the model of the running cluster. */
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { deviceFinder } from '../../daemon/network/interfaces.ts'
import { newJobTimes } from '../../daemon/resources/jobTimes.ts'
import { ownRound } from '../../system/clock.ts'
import type { HistoryFeature } from '../history/daemon.ts'
import { presentModel } from './presentModel.ts'

export function simulateFeature({ settings, node, status }: Daemon, history: HistoryFeature): Feature {
  const jobTimes = newJobTimes()
  history.giveAll(jobTimes)
  return {
    answers: {
      async model() {
        const measured = { jobMs: jobTimes.usualMs, fenceMs: node().fenceMs, deviceOf: deviceFinder() }
        await status() // fetches new figures of the links
        await ownRound()
        return { model: presentModel(settings(), node().state(), node().quickStatus(), measured) }
      },
    },
  }
}
