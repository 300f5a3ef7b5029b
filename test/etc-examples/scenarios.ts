/** The alert rules, and the events that must make each of them fire. */
import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import type { Events } from './observed.ts'

export const root = fileURLToPath(new URL('../..', import.meta.url))
export const rulesFile = join(root, 'etc-examples/prometheus/tandem.rules.yml')
export const rules = readFileSync(rulesFile, 'utf8')
export const alerts = [...rules.matchAll(/- alert: (\w+)/g)].map(([, name]) => name!)

export const promtool = process.env['TANDEM_PROMTOOL'] ?? 'promtool'
/** @param input for its standard input. */
export function run(args: readonly string[], input = ''): string {
  const { status, stdout, stderr } = spawnSync(promtool, args, { encoding: 'utf8', input })
  return status === 0 ? 'accepted' : `${stdout}${stderr}`
}

/** All alerts that fire at a time, in minutes after the start. */
export type Firing = Readonly<Record<number, readonly string[]>>
export const silentAlpha = ['TandemDown', 'TandemNodeSilent']

export const scenarios: Readonly<Record<string, readonly [Events, Firing]>> = {
  'all is well, and an operator moves a group': [[[300, 'order alpha move web beta']], { 2: [], 6: [], 7: [], 20: [] }],
  'an operator stops a group': [[[300, 'order alpha stop web']], { 7: [], 15: [] }],
  'alpha loses its power, and is back after 15 minutes': [
    [
      [300, 'crash alpha'],
      [1200, 'start alpha'],
    ],
    {
      5: [],
      7: ['TandemDown', 'TandemTakeover'],
      9: [...silentAlpha, 'TandemTakeover'],
      12: [...silentAlpha, 'TandemNoTakeover', 'TandemTakeover'],
      23: [],
    },
  ],
  'the daemons of alpha end, and its last figures stay': [
    [[300, 'kill node alpha good']],
    { 9: [...silentAlpha, 'TandemTakeover'], 20: [...silentAlpha, 'TandemNoTakeover'] },
  ],
  'an operator shuts the daemon of alpha down': [[[300, 'leave alpha']], { 6: [], 9: silentAlpha }],
  'a group starts on no node': [
    [
      [300, 'agents all start-fails'],
      [301, 'order alpha move web beta'],
    ],
    { 5: [], 8: ['TandemGroupDown'] },
  ],
  'all links are cut, so both nodes run both groups': [
    [
      [300, 'cut alpha beta'],
      [600, 'mend alpha beta'],
    ],
    { 7: ['TandemTakeover'], 9: ['TandemGroupTwice', 'TandemNodeSilent', 'TandemTakeover'], 18: [] },
  ],
  'one of two links is cut': [[[300, 'cut alpha beta eth1']], { 14: [], 17: ['TandemLinkDown'] }],
  'the power switches do not answer': [[[300, 'break power switches']], { 14: [], 17: ['TandemPowerSwitch'] }],
  'a check on alpha reports an error': [[[300, 'remark']], { 6: [], 9: ['TandemFinding'] }],
  'the files of beta differ': [
    [
      [300, 'config beta differs'],
      [301, 'reload beta'],
    ],
    { 19: [], 22: ['TandemFilesDiffer'] },
  ],
  'beta is left in standby': [[[300, 'order beta standby']], { 9: [], 12: ['TandemNoTakeover'] }],
  'beta is sick for ten minutes': [
    [
      [300, 'sick beta'],
      [900, 'healthy beta'],
    ],
    { 8: [], 10: ['TandemNodeSick'], 12: ['TandemNodeSick', 'TandemNoTakeover'], 19: [] },
  ],
  'a check on beta fails and passes in turns': [
    Array.from({ length: 20 }, (_, at) => [300 + 60 * at, `${at % 2 === 0 ? 'sick' : 'healthy'} beta`] as const),
    { 8: [], 12: ['TandemNodeSick'], 13: ['TandemNodeSick'], 23: ['TandemNodeSick'], 28: [] },
  ],
  'both nodes are sick': [
    [
      [300, 'sick beta'],
      [330, 'sick alpha'],
    ],
    { 5: [], 8: ['TandemGroupSick'], 12: ['TandemGroupSick', 'TandemNodeSick', 'TandemNoTakeover'] },
  ],
  'an address is silent for five minutes': [
    [
      [300, 'unanswered beta web yes'],
      [600, 'unanswered beta web no'],
    ],
    { 5: [], 8: ['TandemAddressSilent'], 13: [] },
  ],
  'a check fails during maintenance': [
    [
      [300, 'order alpha maintenance-on * 3600'],
      [330, 'sick alpha'],
    ],
    { 15: [] },
  ],
  'maintenance is not ended': [
    [[300, 'order alpha maintenance-on * 80000']],
    { 30: [], 240: [], 247: ['TandemLeftInMaintenance'] },
  ],
}
