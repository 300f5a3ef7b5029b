/** The check of a new service is one that the service on this host passes now, whether it is proposed or typed. */
import { runCheck } from '../../agents/check/check.ts'
import { withHost } from '../../cli/check/live.ts'
import { usualFolders } from '../../common/folders.ts'
import { unitsOf } from '../../common/serviceFiles.ts'
import { readCheck } from '../../config/check.ts'
import { askService } from '../../system/askService.ts'
import type { Machine } from './machine.ts'
import { isTrue, type WhyNot } from './steps.ts'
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

/** Undefined also if it cannot be tried yet: one of the units does not run, or it asks the address that is to come. */
export async function whyCheckFails(
  { remote, name }: Machine,
  { resource, text }: { readonly resource: string; readonly text: string },
  units: readonly string[],
  newAddress: string | undefined,
): Promise<WhyNot> {
  const read = readCheck(text)
  if ('bad' in read || (newAddress !== undefined && text.includes(newAddress))) return undefined
  if (!(await isTrue(remote, 'for unit; do systemctl -q is-active -- "$unit" || exit 1; done', units))) return undefined
  const check = { target: read.value, rise: 1, fall: 1, timeoutMs: 5_000, certificate: true }
  const why = await withHost(usualFolders.runDir, host => runCheck(check, resource, host))
  return why && `--check fails on ${name} now: ${why}\nCorrect the check, or the service.`
}
