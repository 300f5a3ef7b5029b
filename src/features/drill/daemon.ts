/** Answers `tandem drill`. Each node has its own drills, so a reload reads their file again. */
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { type Drills, openDrills } from './drills.ts'

export function drillFeature({ dirs }: Daemon): Feature {
  let drills: Drills
  return {
    answers: { drill: (request, tell) => drills.answer(request, note => tell({ note })) },
    join(node) {
      drills = openDrills(node, dirs.stateDir)
      return { withholds: drills.withholds, busy: drills.underWay, status: drills.withDrills }
    },
  }
}
