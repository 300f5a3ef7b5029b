/**
 * Nothing of the latest release disappears unnoticed. surface.txt lists what it has; released-surface.test.ts
 * in test/integration checks that list against the release itself.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { installed } from '../madeUpHost/host.ts'
import { releasedList, surfaceOf } from './surface.ts'

installed({})

const released = readFileSync(releasedList, 'utf8').trimEnd().split('\n')
const missingIn = (surface: readonly string[]): string[] => released.filter(line => !surface.includes(line))
const limitMs = 180_000

test(
  'every command, option, exit code, JSON field, metric, route, directive and key of the release is there',
  async () => {
    expect(
      missingIn(await surfaceOf('.')),
      'users rely on these: keep them, or name the upgrade step in the changelog',
    ).toEqual([])
  },
  limitMs,
)

const planted: readonly (readonly [file: string, before: string, after: string, missed: string])[] = [
  ['cli/reload/command.ts', ".command('reload')", ".command('reread')", 'command tandem reload'],
  ['cli/status/command.ts', "'-w, --watch'", "'--watch'", 'option tandem status -w'],
  ['daemon/host/options.ts', "'beat-dir': {", "'pulse-dir': {", 'option tandemd --beat-dir VALUE'],
  ['common/exitCodes.ts', 'refused: 4', 'refused: 7', 'exit 4 refused'],
  ['programs/run.ts', '  return 1\n', '  return 2\n', 'call hb_takeover nothing: 1'],
  ['protocol/status.ts', 'outdatedOn: names', 'staleOn: names', 'field status .groups[].outdatedOn'],
  ['protocol/record.ts', 'readonly unkept', 'readonly dropped', 'field history .records[].unkept'],
  ['config/render.ts', 'notes: notes.map', 'remarks: notes.map', 'field check .notes'],
  ['views/metrics.ts', "'tandem_link_up'", "'tandem_link_works'", 'metric tandem_link_up gauge'],
  ['web/server/routes.ts', "['/metrics'", "['/figures'", 'route /metrics'],
  ['config/directives.ts', '  debugfile:', '  tracefile:', 'directive debugfile'],
  ['config/operations.ts', "name: 'stop_timeout'", "name: 'stop_limit'", 'key stop_timeout'],
]

test(
  'a planted removal of each kind is caught',
  async () => {
    const surface = await surfaceOf('.', copy => {
      rmSync(join(copy, 'bin/hb_standby'))
      for (const [file, before, after] of planted) {
        const path = join(copy, 'src', file)
        expect(readFileSync(path, 'utf8')).toContain(before)
        writeFileSync(path, readFileSync(path, 'utf8').replace(before, after))
      }
    })
    expect(missingIn(surface)).toEqual(expect.arrayContaining(['program hb_standby', ...planted.map(one => one[3])]))
  },
  limitMs,
)
