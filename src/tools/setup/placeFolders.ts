/** Decides how each folder of the application gets to the other machine: on the disk, by `keep::`, or by a copy that the nodes compare. */
import { failIf, failure } from '../../common/failure.ts'
import { comparedIn, isOfHost } from '../../common/serviceFiles.ts'
import { listed } from '../../common/words.ts'
import { accountsOn, isPerson } from './accounts.ts'
import type { AnswerFlags, SetupAnswers } from './answers.ts'
import { type Application, surveyApplication } from './application.ts'
import { serverUnit } from './database.ts'
import { isWithin } from './folders.ts'
import { keptIn, whyNoKey, whyNotKept } from './keptFolders.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { missingOn } from './serviceSettings.ts'
import { printedLines, type WhyNot } from './steps.ts'
import { surveyUnits } from './survey.ts'

export interface PlacedAnswers extends SetupAnswers {
  readonly application: Application
  readonly present: readonly string[]
  /** The folders that this command gives a `keep::`. */
  readonly kept: readonly string[]
  /** For `compare` in agents.ini. */
  readonly compared: readonly string[]
}

const withoutSlash = (word: string): string => word.replace(/(.)\/+$/, '$1')

/** The words of `--with` and `--without`, as the key `compare` has them. */
export const wordsOf = (flags: Pick<AnswerFlags, 'with' | 'without'>): string[] =>
  [...(flags.with ?? []), ...(flags.without ?? []).map(word => `!${word}`)].map(withoutSlash)

async function whyNotAdded([here]: Pair, words: readonly string[], { installation }: Application): Promise<WhyNot> {
  const odd = words.find(word => !/^!?(\/[\w./+@-]+|[a-z\d][\w.+-]*)$/i.test(word))
  if (odd !== undefined)
    return `"${odd.replace(/^!/, '')}": --with and --without take a package, or a full path of letters, digits and . _ + @ -`
  const { added } = comparedIn(words)
  const paths = added.filter(word => word.startsWith('/'))
  const own = paths.find(isOfHost)
  if (own !== undefined) return `--with ${own}: each host needs its own, so it is never copied`
  const [missing] = [
    ...added.filter(word => !paths.includes(word) && !installation.packages.has(word)),
    ...(paths.length === 0 ? [] : await missingOn(here, paths)),
  ]
  return (
    missing && `--with ${missing}: ${here.name} has no such ${paths.includes(missing) ? 'file or folder' : 'package'}`
  )
}

/** @param present the folders that come with the group already. */
export async function placeFolders(
  pair: Pair,
  answers: SetupAnswers,
  flags: AnswerFlags,
  warn: (text: string) => void,
  present: readonly string[] = [],
): Promise<PlacedAnswers> {
  const [here, there] = pair
  const { services, data, hasNoData } = answers
  const words = wordsOf(flags)
  const server = data?.hasDatabase ? await serverUnit(here) : undefined
  const scope = {
    ...comparedIn(words),
    moving: [...present, ...keptIn(services.words)],
    units: [...services.units, ...(server ? [server] : [])],
  }
  const onDisk = data?.disk ? [data.disk.mount, ...data.disk.more] : []
  // A folder that contains the mount point may have nothing else that clients write to.
  const inner = await surveyApplication(here, scope)
  const isAround = inner.folders.some(({ path }) => onDisk.some(mount => mount !== path && isWithin(mount, path)))
  const application = isAround
    ? await surveyApplication(here, { ...scope, moving: [...scope.moving, ...onDisk] })
    : inner
  failIf(await whyNotAdded(pair, words, application))

  const asked = (flags.keep ?? []).map(withoutSlash)
  const noKey = asked.length + application.folders.length === 0 ? undefined : await whyNoKey(pair)
  const [missing] = asked.length === 0 ? [] : await missingOn(here, asked)
  if (missing !== undefined) throw failure`--keep ${missing}: ${here.name} has no such folder`
  for (const path of asked) {
    const around = [...present, ...onDisk].find(folder => isWithin(path, folder))
    const why = around
      ? `${around} moves with the group, with all that is in it`
      : (noKey ?? (await whyNotKept(pair, path)))
    if (why !== undefined) throw failure`--keep ${path}: ${why}`
  }
  const left = application.folders.filter(({ path }) => ![...asked, ...onDisk].some(folder => isWithin(path, folder)))
  const written = left.filter(({ isDeployed }) => !isDeployed).map(({ path }) => path)
  // Another word, such as a Filesystem or a script, may bring the folder.
  const isUnplaced = (path: string): boolean =>
    !services.words.some(word => word.split('::').some(part => isWithin(path, part)))
  if (!data?.disk && !hasNoData) failIf(whyUnplaced(written.filter(isUnplaced), there.name, data !== undefined))
  if (data?.disk) failIf(await whyLogin(here, written))

  const kept = [...asked]
  const mayKeep = !flags.deployToBoth && !/^n/i.test(flags.copyConfig ?? '')
  for (const { path, isDeployed, isCode, isBare } of mayKeep ? left : []) {
    if (isBare || !(isDeployed || (isCode && hasNoData)) || onDisk.some(mount => isWithin(mount, path))) continue
    const why = noKey ?? (await whyNotKept(pair, path))
    if (why === undefined) kept.push(path)
    else warn(`${path} does not follow by itself, so type "tandem sync" after each change of it. The reason: ${why}`)
  }
  const { listens = [] } = flags.address === undefined ? {} : await surveyUnits(here, services.units)
  if (listens.length > 0 && listens.every(place => /^(127\.|\[::1\]|\[::ffff:127\.)/.test(place)))
    warn(
      `clients will not reach ${listed(services.units)} at ${answers.address.address}: its TCP ports are only ${listed([...new Set(listens)])}. Let it listen on all addresses`,
    )
  const { companions } = application
  if (companions.length > 0) warn(`${listed(companions)} must move too, because the same files are open there`)
  const first = Math.max(
    0,
    services.words.findIndex(word => services.units.includes(word)),
  )
  return {
    ...answers,
    services: {
      ...services,
      words: services.words.toSpliced(first, 0, ...kept.map(path => `keep::${path}`), ...companions),
      units: [...companions, ...services.units],
    },
    application,
    present,
    kept,
    compared: words,
  }
}

/** On the disk, keys for ssh would be missing on the waiting node. On one host, the files would be missing after a take-over. */
async function whyLogin(here: Machine, folders: readonly string[]): Promise<WhyNot> {
  const people = (await accountsOn(here)).filter(isPerson).map(({ home }) => home)
  const withKeys = 'for path; do [ ! -e "$path/.ssh" ] || echo "$path"; done'
  const homes = await printedLines(
    here.remote,
    withKeys,
    folders.filter(path => people.includes(path)),
  )
  if (homes.length === 0) return undefined
  return `the service can write to ${listed(homes)}, where a user also has keys for ssh
Add one of these options for each such home:
  --mount ${homes[0]}     move it to the disk; the keys then work only on the node that has the service
  --without ${homes[0]}   leave it on this host; a take-over comes without its files and mail`
}

function whyUnplaced(folders: readonly string[], other: string, hasDatabase: boolean): WhyNot {
  if (folders.length === 0) return undefined
  const options = [
    '--disk DEVICE   move the data to a disk that DRBD replicates',
    `--keep FOLDER   copy each change to ${other}; a crash can lose the last seconds`,
    '--with FOLDER   only deployments change that folder',
    hasDatabase
      ? `--without FOLDER  ${other} needs no copy of it`
      : `--data none     ${other} needs no copy of what the service writes`,
  ]
  return `the service can write to ${listed(folders)}, and ${other} would take over without those changes\nAdd an option that says where they go:\n${options.map(line => `  ${line}`).join('\n')}`
}
