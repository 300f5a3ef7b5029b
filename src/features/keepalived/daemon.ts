/** Finds a keepalived that was started past bin/may-keepalived after `tandem migrate`, for example by its program. */
import { existsSync } from 'node:fs'
import { advise, toType } from '../../common/advice.ts'
import type { Daemon, Feature } from '../../daemon/feature.ts'
import { keepalivedRecordIn, migrateSocketIn, vrrpPid } from '../../system/otherManagers.ts'

export function keepalivedFeature({ dirs, settings }: Daemon): Feature {
  return {
    problems() {
      // During a change, the command runs keepalived with a stand-in for its file.
      const isReplaced = existsSync(keepalivedRecordIn(dirs.stateDir)) && !existsSync(migrateSocketIn(dirs.runDir))
      const pid = isReplaced ? vrrpPid() : undefined
      if (pid === undefined) return []
      const { self } = settings()
      const text = `keepalived runs on ${self} again, although Tandem has replaced it, so the two fight over the addresses`
      return [{ level: 'error', code: 'KEEPALIVED', text, ...advise(toType('to end keepalived', `kill ${pid}`, self)) }]
    },
  }
}
