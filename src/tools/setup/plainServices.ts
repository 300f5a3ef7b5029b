/** What `tandem setup` plans for services without a replicated disk: the other machine gets their settings and their sites. */

import { settingsOf } from '../../common/serviceFiles.ts'
import { shellWord } from '../../common/shellWord.ts'
import { megabytes } from '../../system/progress.ts'
import { isWithin, outermost } from './folders.ts'
import { findNeeds, isObeyed, type Paths, surveyPaths } from './needs.ts'
import type { Pair } from './networks.ts'
import { recipesOf, surveySites } from './recipes.ts'
import { comparable, newEnding, planSettings, type SettingsTools } from './secondNode.ts'
import { checkNoPipes } from './serviceSettings.ts'
import { patient, printedLines, type Step } from './steps.ts'
import type { Survey } from './survey.ts'
import { compareVersions } from './versions.ts'

export interface PlainPlan {
  /** What the other machine lacks. */
  readonly packages: readonly string[]
  /** On the other machine, after its packages and the stop of its services. */
  readonly steps: readonly Step[]
  /** What the nodes are to compare, besides the usual settings. */
  readonly compared: readonly string[]
}

/** The copy passes through the memory of this command. */
const mostBytes = 100 * 2 ** 20
/** The nodes look at each compared file all the time. */
const mostCompared = 200

/** A site may be named by any folder, but root replaces none of the system. */
const isOfSystem = (path: string): boolean =>
  !/^\/usr\/(local\/\w+\/|share\/nginx\/html($|\/))/.test(path) &&
  (/^\/([^/]*|(var|home)\/(?!www$)[^/]*|(etc|usr|run|tmp|dev|proc|sys|var\/(cache|log|spool|tmp))\/.*)$/.test(path) ||
    isObeyed(`${path}/`))

export async function planPlainServices(
  pair: Pair,
  units: readonly string[],
  tools: SettingsTools,
): Promise<PlainPlan> {
  const [here] = pair
  if (units.length === 0) return { packages: [], steps: [], compared: [] }
  await checkNoPipes(here, settingsOf(units.filter(unit => recipesOf([unit]).length > 0)))
  const survey = await surveySites(here, units)
  const paths = await surveyPaths(here, survey, [])
  const sites = await sitesOf(pair, survey, paths, tools.warn)
  const needs = await findNeeds(pair, survey, paths, [])
  const { missing } = await compareVersions(pair, units, needs.packages)
  const files = needs.files.filter(file => !sites.some(({ path }) => isWithin(file, path)))
  const withSites = { ...needs, files: [...files, ...sites.map(({ path }) => path)] }
  const settings = await planSettings(pair, { survey, needs: withSites, units, moving: [], ending: newEnding() }, tools)
  for (const warning of [...survey.warnings, ...needs.warnings]) tools.warn(warning)
  const large = sites.filter(({ count }) => count > mostCompared / sites.length).map(({ path }) => path)
  for (const path of large) tools.warn(`the nodes do not compare the many files of ${path}; keep them equal yourself`)
  return {
    packages: [...missing, ...needs.locales],
    steps: settings.steps,
    compared: comparable(settings, survey).filter(path => !large.includes(path)),
  }
}

/** The folders that the services serve and that can be copied, each with the number of its files. */
async function sitesOf([here, there]: Pair, { sites }: Survey, paths: Paths, warn: (text: string) => void) {
  const present = sites
    .map(paths.real)
    .filter(site => [...paths.folders, ...paths.files].some(({ path }) => path === site))
  const found: { readonly path: string; readonly count: number }[] = []
  const byHand = (path: string, why: string): void =>
    warn(
      `the site in ${path} is not copied, because ${why}. If ${there.name} needs it, type: tar -cPf - ${shellWord(path)} | ssh ${there.name} tar -xPf -`,
    )
  // The other machine gets those of packages with the packages.
  const own = present.filter(path => !path.startsWith('/usr/') || !isOfSystem(path))
  for (const path of own.filter(isOfSystem)) byHand(path, 'that folder belongs to the system')
  let room = mostBytes
  for (const path of outermost(own.filter(path => !isOfSystem(path)))) {
    const type = paths.folders.find(folder => folder.path === path)?.type ?? ''
    if (/^(nfs|cifs|smb|ceph|fuse)/.test(type)) continue
    const measure = `find "$1" -printf '%s\\n' | awk '{ bytes += $1 } END { printf "%.0f %d\\n", bytes, NR }'`
    const [bytes = 0, count = 0] = (await printedLines(here.remote, measure, [path], patient))
      .join()
      .split(' ')
      .map(Number)
    if (!paths.isOfRoot(path))
      warn(
        `the site in ${path} is not copied, because another account than root can choose that folder. If ${there.name} needs it, let its owner copy it`,
      )
    else if (bytes > room) byHand(path, `it has ${megabytes(bytes)}`)
    else {
      room -= bytes
      found.push({ path, count })
    }
  }
  return found
}
