/** What `tandem setup` and `tandem node replace` both plan for a machine that is to run the services of another one. */
import { settingsOf } from '../../common/serviceFiles.ts'
import { isWithin } from './folders.ts'
import type { Machine } from './machine.ts'
import type { Needs } from './needs.ts'
import type { Pair } from './networks.ts'
import type { Ask } from './questions.ts'
import type { Recipe } from './recipes.ts'
import { copySettingsSteps } from './serviceSettings.ts'
import { shell } from './shell.ts'
import { printedLines, type Step } from './steps.ts'
import { accountsOf, type Survey } from './survey.ts'

/** What is moved aside gets this ending. */
export const newEnding = (): string => `.before-tandem-${new Date().toISOString().slice(0, 19).replace(/[-:]/g, '')}`

/** What users have stored in the databases of these recipes. */
export const ownDataOn = ({ remote }: Machine, recipes: readonly Recipe[]): Promise<string[]> =>
  printedLines(remote, recipes.map(({ ownData }) => (ownData ? `(${shell(ownData)})` : ':')).join('\n'))

export interface SettingsTools {
  readonly ask: Ask
  readonly warn: (text: string) => void
  /** The option `--copy-config`. */
  readonly copyConfig?: string | undefined
}

interface Surveyed {
  readonly survey: Survey
  readonly needs: Needs
  readonly units: readonly string[]
  /** The folders on the replicated disk. */
  readonly moving: readonly string[]
  readonly ending: string
}

export interface SettingsPlan {
  /** After the packages. */
  readonly steps: readonly Step[]
  readonly isCopied: boolean
  /** The files besides the usual settings of the units. */
  readonly further: readonly string[]
  /** See `Needs`. */
  readonly reported: Needs['reported']
}

/** Gives the other machine all that the services need outside their data and packages. */
export async function planSettings(
  pair: Pair,
  { survey, needs, units, moving, ending }: Surveyed,
  tools: SettingsTools,
): Promise<SettingsPlan> {
  // Settings in the moving folders go to the disk, so they need no copy.
  const usual = settingsOf(units).filter(
    path => !moving.some(folder => isWithin(path, folder) || isWithin(folder, path)),
  )
  const further = needs.files.filter(file => !usual.some(path => isWithin(file, path)))
  const copy = await copySettingsSteps(pair, [...usual, ...further], {
    ...tools,
    given: tools.copyConfig,
    ending,
    accounts: accountsOf(survey),
    reported: new Map([...needs.reported].filter(([path]) => further.includes(path))),
  })
  const isCopied = copy.length > 0
  return {
    steps: [...needs.steps, ...copy, ...(isCopied ? needs.check : []), ...needs.sameData],
    isCopied,
    further,
    reported: needs.reported,
  }
}

/** Blanks separate the paths of `compare`. The many files of a server that is in no package would make the line unreadable. */
export function comparable({ further: paths, reported }: SettingsPlan, { named, sites }: Survey): readonly string[] {
  const plain = paths.filter(path => /^[\w./+@-]+$/.test(path))
  const isMain = (path: string): boolean => path.startsWith('/etc/') || [...named, ...sites].includes(path)
  return (plain.length > 20 ? plain.filter(isMain) : plain).map(path => (reported.has(path) ? `?${path}` : path))
}
