/** The check that `tandem setup` proposes for a service: one that the service on this host passes now. */
import { unitsOf } from '../../common/serviceFiles.ts'
import { askService } from '../../system/askService.ts'
import type { Machine } from './machine.ts'
import { surveyUnits } from './survey.ts'

/** @param isNew the command has yet to install the service. Undefined: none is known. */
export async function proposedCheck(here: Machine, unit: string, isNew: boolean): Promise<string | undefined> {
  const isWeb = unitsOf.web.test(unit)
  if (isNew) return isWeb && unit !== 'haproxy' ? 'http://127.0.0.1/' : undefined
  const { listens = [] } = await surveyUnits(here, [unit])
  const ports = listens.flatMap(one => /^(?:\*|0\.0\.0\.0|127\.0\.0\.1|\[::\]):(\d+)$/.exec(one)?.[1] ?? []).map(Number)
  // The system chooses the higher ports anew at each start.
  for (const port of ports.filter(one => one < 32_768).sort((a, b) => a - b)) {
    // A port with TLS answers plain HTTP with an error, and would log that each time.
    if (isWeb && port !== 443 && (await askService({ host: '127.0.0.1', port, path: '/' })) !== undefined)
      return `http://127.0.0.1${port === 80 ? '' : `:${port}`}/`
    if ((await askService({ host: '127.0.0.1', port })) !== undefined) return `tcp://127.0.0.1:${port}`
  }
  return undefined
}
