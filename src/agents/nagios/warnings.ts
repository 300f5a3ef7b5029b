/** Finds settings of the daemon with which a take-over loses or repeats notifications. Each warning has the line to write. */

import { dirname } from 'node:path'
import type { Wording } from '../../protocol/status.ts'
import type { BindContext } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { runPerl } from '../base/perl.ts'
import includes from './includes.pl' with { type: 'text' }
import { followLinks, isInside, type MainConfig } from './mainConfig.ts'
import program from './warnings.pl' with { type: 'text' }

const told = '/usr/lib/tandem/told'
/** With a longer retained_scheduling_randomize_window, in seconds, Naemon needs longer for its first checks than a take-over. */
const longestWindowS = 10

/** What the rules judge. All folders have their symbolic links resolved. */
interface Findings {
  readonly config: MainConfig
  readonly isNaemon: boolean
  readonly stateFolder: string
  readonly tempFolder: string
  /** The folders that move with the group. */
  readonly moving: readonly string[]
  /** The notification commands that do not call told. */
  readonly untold: readonly string[]
}

const write = (line: string, { path }: MainConfig): string => `write ${line} in ${path}`

const rules: readonly ((found: Findings) => Wording | false)[] = [
  ({ config }) =>
    config.stateFile === undefined && {
      text: 'the daemon saves no state, so it repeats all notifications after a take-over',
      fix: write('retain_state_information=1 and state_retention_file=PATH', config),
    },
  ({ config }) =>
    config.commandFile === undefined && {
      text: 'the daemon accepts no commands, so a stop cannot wait for its notifications, and told cannot save its state',
      fix: write('check_external_commands=1 and command_file=PATH', config),
    },
  ({ config, config: { saveEveryMin } }) =>
    saveEveryMin !== 1 && {
      text: `the daemon saves its state ${saveEveryMin > 1 ? `only every ${saveEveryMin} minutes` : 'at no fixed interval'}, so a crash loses the acknowledgements and downtimes since the last save`,
      fix: write('retention_update_interval=1', config),
    },
  ({ config, moving, stateFolder }) => {
    // A group without a disk is judged in `agents/localData.ts`.
    if (config.stateFile === undefined || moving[0] === undefined || isInside(stateFolder, moving)) return false
    return {
      text: `the state file ${config.stateFile} is not on a disk of the group, so another node repeats notifications and has no acknowledgements`,
      fix: write(`state_retention_file=${moving[0]}/retention.dat`, config),
    }
  },
  ({ config, isNaemon, moving, stateFolder, tempFolder }) => {
    if (isNaemon || moving[0] === undefined || isInside(tempFolder, moving)) return false
    return {
      text: `the temporary file ${config.tempFile} is not on a disk of the group, so a crash during a save can leave half a state file`,
      fix: write(`temp_file=${isInside(stateFolder, moving) ? stateFolder : moving[0]}/nagios.tmp`, config),
    }
  },
  ({ untold }) =>
    untold.length > 0 && {
      text: `the notification ${untold.length === 1 ? `command ${untold[0]} does` : `commands ${untold.join(', ')} do`} not call told, so a crash repeats or loses notifications`,
      fix: `write "&& ${told}" at the end of ${untold.length === 1 ? 'its' : 'each'} command_line`,
    },
  ({ config, isNaemon }) =>
    isNaemon &&
    config.randomizeWindowS > longestWindowS && {
      text: `after a take-over, Naemon spreads the overdue checks over ${config.randomizeWindowS} s`,
      fix: write('retained_scheduling_randomize_window=5', config),
    },
]

/**
 * Returns the warnings about the settings; none if the files cannot be read in time.
 *
 * @param objects `loaded`: judge the commands that the running daemon has loaded. That is quick even with many services.
 *   `written`: judge its object files as they are now.
 */
export async function findWarnings(
  host: Host,
  { resource, movingFolders = [] }: BindContext,
  config: MainConfig,
  { isNaemon, objects }: { readonly isNaemon: boolean; readonly objects: 'loaded' | 'written' },
): Promise<readonly Wording[]> {
  const cache = (objects === 'loaded' && config.objectCache) || ''
  const paths = [dirname(config.stateFile ?? '/'), dirname(config.tempFile), ...movingFolders]
  const [stateFolder, tempFolder, ...moving] = (await followLinks(paths, resource, host, config.account)) ?? []
  if (stateFolder === undefined || tempFolder === undefined) return []
  const ran = await runPerl(host, { resource, action: 'monitor' }, program + includes, [config.path, cache])
  const untold = ran.output.match(/(?<=^untold ).*$/gm) ?? []
  const found = { config, isNaemon, stateFolder, tempFolder, moving, untold }
  return rules.flatMap(rule => rule(found) || [])
}
