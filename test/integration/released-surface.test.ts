/** What test/released/surface.slow.test.ts cannot see without the history and without daemons. */
import { spawnSync } from 'node:child_process'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { peek } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { fieldsIn } from '../released/fieldsIn.ts'
import { builtRelease, history, latestRelease as release, withRelease } from '../released/releases.ts'
import { files, limitMs, order } from '../released/scenario.ts'
import { releasedList, surfaceOf } from '../released/surface.ts'
import {
  clean,
  configure,
  type NodeTestbed,
  powerLoss,
  runs,
  startDaemon,
  switchOn,
  until,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes()

/** The exit codes, JSON fields, metrics and labels that a real pair gives before and after a fail-over. */
async function answersOf(programs: NodeTestbed): Promise<string[]> {
  const lines: string[] = []
  function note(when: string, call: string): void {
    const [called, ...words] = call.split(' ')
    const all = [join(programs.dist, 'tandem.cjs'), `--called=${called}`, '--run-dir', beta.runDir, ...words]
    const { status, stdout } = spawnSync(process.execPath, all, { encoding: 'utf8' })
    const fields = call.endsWith('json') ? fieldsIn(JSON.parse(stdout)) : []
    lines.push(...[`exit ${status}`, ...fields].map(one => `${when}: ${call}: ${one}`))
  }
  await switchOn(testbed)
  await clean(testbed)
  const metrics = join(beta.host.dir, 'tandem.prom')
  rmSync(metrics, { force: true })
  for (const node of [alpha, beta]) {
    const haCf = `${files.haCf}metrics ${join(node.host.dir, 'tandem.prom')}\n`
    configure(node, { haCf, haresources: 'alpha svc::web\nbeta 10.77.0.100\n' })
    startDaemon(programs, node)
  }
  for (const node of [alpha, beta]) await untilStatus(node, 'the start', well, limitMs)
  order(programs, alpha, 'standby')
  order(programs, alpha, 'unstandby')
  order(programs, alpha, 'move svc::web --to alpha')
  await untilStatus(beta, 'the moves', well, limitMs)
  for (const call of ['tandem status --json', 'tandem explain nothing', 'cl_status nodestatus alpha'])
    note('well', call)
  await until('the metrics', limitMs, () => /^tandem_link_up.* 1$/m.test(peek(metrics) ?? ''))
  for (const [, name, labels] of readFileSync(metrics, 'utf8').matchAll(/^(\w+)\{(.*)\}/gm))
    lines.push(...[...labels!.matchAll(/(\w+)="/g)].map(([, label]) => `metric ${name} has the label ${label}`))
  await powerLoss(testbed, alpha)
  await untilStatus(beta, 'the take-over', runs('svc::web', 'beta'), limitMs)
  for (const call of [
    ...['status --json', 'move svc::web --to alpha', 'explain svc::web --format json'],
    ...['history --verbose --format json', 'timeline --format json'],
  ])
    note('alone', `tandem ${call}`)
  note('alone', 'cl_status nodestatus alpha')
  // Chance decides on these: a move that is heard of just after the first heartbeat, and an address that is not probed yet.
  return [...new Set(lines)].filter(line => !/\.(move\.earlier|addresses\[]\.why)$/.test(line))
}

describe('the latest release', () => {
  const options = { ...needs(history(release)), timeout: 240_000 }

  /** `RETELL=COMMIT` writes the list of a new release. */
  test('has exactly what its list says', options, async () => {
    const text = `${(await surfaceOf(builtRelease(release))).join('\n')}\n`
    if (process.env['RETELL'] === release) writeFileSync(releasedList, text)
    expect(readFileSync(releasedList, 'utf8')).toBe(text)
  })

  test('gives no answer that a pair of the present code lacks', options, async () => {
    const released = await answersOf(withRelease(testbed, release))
    expect(released.length).toBeGreaterThan(200)
    const now = await answersOf(testbed)
    expect(released.filter(line => !now.includes(line))).toEqual([])
  })
})
