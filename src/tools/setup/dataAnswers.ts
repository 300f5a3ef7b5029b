/** The questions and options that only a pair with a disk or a database has: where the data are, and what protects them. */

import { posix } from 'node:path'
import { failIf, failure } from '../../common/failure.ts'
import { unitsOf } from '../../common/serviceFiles.ts'
import { listed } from '../../common/words.ts'
import { surveyApplication } from './application.ts'
import { ofSystem } from './folders.ts'
import type { Pair } from './networks.ts'
import { type Ask, matching } from './questions.ts'
import { hostNameFor, recipesOf } from './recipes.ts'
import type { Services } from './services.ts'
import type { WhyNot } from './steps.ts'
import type { Keeper } from './unplacedData.ts'

export interface DataFlags {
  readonly disk?: readonly string[]
  readonly mount?: readonly string[]
  readonly database?: boolean
  readonly roundFloats?: boolean
  readonly erase?: readonly string[]
  readonly copyConfig?: string
  readonly fence: readonly string[]
  readonly witness?: string
  readonly watchdog?: string
  readonly personDecides?: boolean
  readonly prove?: boolean
  readonly data?: string
  readonly name?: string
  /** `tandem add` sets it: the group has a disk that is mounted there, and no new one is named. */
  readonly usedMount?: string | undefined
}

export const usualGroup = 'main'

/** For folders that cannot hold the others. */
export const ownMountFor = (group: string): string => `/srv/${hostNameFor(group)}-disk`

export interface Protection {
  readonly hasSwitches: boolean
  /** As ssh takes it. */
  readonly witness?: string | undefined
  readonly watchdog?: string | undefined
  readonly personDecides?: boolean | undefined
}

export interface DataAnswers extends Protection {
  /** `devices` are in the order of the pair. `more` has the further folders of `--mount`. */
  readonly disk?:
    | {
        readonly devices: readonly string[]
        readonly mount: string
        readonly more: readonly string[]
        /** The mount point of a disk that the group has. The folders go there, and `devices` is empty. */
        readonly used?: string
      }
    | undefined
  readonly hasDatabase: boolean
  readonly roundFloats: boolean
  /** What may be erased, each as NODE=DEVICE or NODE=databases. */
  readonly erased: readonly string[]
}

export const wantsDisk = ({ disk = [], usedMount }: DataFlags): boolean => disk.length > 0 || usedMount !== undefined

export const wantsData = (flags: DataFlags): boolean => wantsDisk(flags) || flags.database === true

/** Refuses options that would have no effect, or that contradict each other. */
export function whyNotForData(flags: DataFlags): WhyNot {
  if (flags.mount?.length && !wantsDisk(flags)) return '--mount needs the option --disk DEVICE'
  if (flags.roundFloats && !flags.database) return '--round-floats needs the option --database'
  if (wantsData(flags))
    return /^n/i.test(flags.data ?? '') ? '--data none contradicts --disk and --database; leave it out' : undefined
  if (flags.witness !== undefined)
    return `--witness needs --disk or --database. Set the pair up without it, then type: tandem node add ${flags.witness} --witness`
  const { erase, watchdog, personDecides, prove } = flags
  const given = { erase: erase?.[0], watchdog, 'person-decides': personDecides, prove }
  const [name] = Object.entries(given).find(([, value]) => value) ?? []
  return name && `--${name} needs the option --disk or --database`
}

export function whyTwice({ units }: Services, { database }: DataFlags): WhyNot {
  const server = database ? units.find(unit => unitsOf.mariadb.test(unit)) : undefined
  return server && `with --database, ${server} runs on both machines all the time; leave out --service ${server}`
}

export async function askForData(
  pair: Pair,
  services: Services,
  flags: DataFlags,
  ask: Ask,
  keepers: readonly Keeper[] = [],
  present?: Protection,
): Promise<DataAnswers> {
  const hasDatabase = flags.database === true
  failIf(whyTwice(services, flags))
  const disk = wantsDisk(flags) ? await askDisk(pair, services, flags, ask, keepers) : undefined
  const erasable = [
    ...(disk?.devices.map((device, at) => `${pair[at]!.name}=${device}`) ?? []),
    `${pair[1].name}=databases`,
  ]
  const { erase: erased = [] } = flags
  const stray = erased.find(word => !erasable.includes(word))
  if (stray !== undefined) throw failure`--erase ${stray}: this command can erase only ${listed(erasable)}`
  const protection = present ?? (await askProtection(pair, flags, ask))
  return { disk, hasDatabase, roundFloats: flags.roundFloats === true, erased, ...protection }
}

async function askDisk(
  pair: Pair,
  { units }: Services,
  flags: DataFlags,
  ask: Ask,
  keepers: readonly Keeper[],
): Promise<NonNullable<DataAnswers['disk']>> {
  const { disk: typed = [], usedMount: used } = flags
  if (used !== undefined) {
    for (const path of flags.mount ?? []) if (whyNoMount(path)) throw failure`--mount ${path}: ${whyNoMount(path)}`
    const needy = units.find(unit => recipesOf([unit]).some(({ afterCopy }) => afterCopy))
    if (needy !== undefined) throw failure`${needy} needs a disk of its own; name one with --disk DEVICE`
    const usual = recipesOf(units).flatMap(({ mount }) => mount?.[pair[0].installer] ?? [])
    return { devices: [], mount: usual[0] ?? used, more: (flags.mount ?? []).map(path => posix.resolve(path)), used }
  }
  const [forBoth] = typed.length === 1 ? typed : []
  const devices = pair.map(({ name }) => forBoth ?? typed.find(one => one.startsWith(`${name}=`))?.split('=')[1] ?? '')
  if (typed.length > 2 || devices.some(device => !/^\/dev\/[\w./:+@-]+$/.test(device)))
    throw failure`--disk: write one device for both machines, such as --disk /dev/vdb, or ${pair.map(({ name }) => `--disk ${name}=DEVICE`).join(' ')}`
  const [first, ...more] = flags.mount ?? []
  for (const path of more) if (whyNoMount(path)) throw failure`--mount ${path}: ${whyNoMount(path)}`
  const areFound = keepers.every(({ name }) => recipesOf([name]).length > 0)
  const [ofRecipe] = recipesOf(areFound ? units : []).flatMap(({ mount }) => mount?.[pair[0].installer] ?? [])
  const scope = { units, added: [], leftOut: [], moving: [] }
  const folders = (first ?? ofRecipe) === undefined ? (await surveyApplication(pair[0], scope)).folders : []
  const written = folders.filter(({ isDeployed }) => !isDeployed)
  // A home is one of several, and a folder that an account has chosen gets no mount.
  const fitting = written.find(({ path, byRoot }) => byRoot && !path.startsWith('/home/'))?.path
  const usual = ofRecipe ?? fitting ?? (written.length > 0 ? ownMountFor(flags.name ?? usualGroup) : undefined)
  const mount = await ask({
    about: 'The replicated disk is mounted on a folder. What is in that folder now is copied to the disk.',
    text: 'Folder for the disk',
    option: '--mount FOLDER',
    given: first,
    ...(usual !== undefined && { usual }),
    read(text) {
      failIf(whyNoMount(text))
      return posix.resolve(text)
    },
  })
  return { devices, mount, more: more.map(path => posix.resolve(path)) }
}

export function whyNoMount(text: string): WhyNot {
  // haresources separates words by blanks, and arguments by `::`.
  if (!/^\/[\w./+@-]*$/.test(text)) return 'write a full path of letters, digits and . _ + @ -, such as /srv/data'
  const path = posix.resolve(text)
  return ofSystem.test(path)
    ? `each machine needs its own ${path}; name the folder with the data of the service`
    : undefined
}

const aboutProtection = `If the machines cannot reach each other, both might write to the data. Choose what prevents that:
  switches  a node switches the other one off first, by its management board or its hypervisor
  witness   a third host votes on which node goes on
  person    no node takes over from a silent one until you type a command`

const protectionOptions = (pair: Pair): string =>
  `${pair.map(({ name }) => `--fence ${name}=ADDRESS`).join(' ')}, or --witness HOST, or --person-decides, to say what keeps two nodes from writing to the data`

/** There is no default, also not with `--yes`. */
async function askProtection(pair: Pair, flags: DataFlags, ask: Ask): Promise<Protection> {
  const given = {
    hasSwitches: flags.fence.some(word => word !== 'none'),
    witness: flags.witness,
    personDecides: flags.personDecides,
  }
  if (given.personDecides && (given.hasSwitches || given.witness !== undefined))
    throw failure`--person-decides contradicts --fence and --witness; choose one of them`
  const chosen: Protection = Object.values(given).some(Boolean)
    ? given
    : await ask<Protection>({
        about: aboutProtection,
        text: 'Protection of the data (switches, witness or person)',
        option: protectionOptions(pair),
        given: undefined,
        read: async text => {
          if (text === 'person') return { hasSwitches: false, personDecides: true }
          if (text === 'switches' && flags.fence.length > 0) throw failure`that contradicts --fence none`
          if (text === 'switches') return { hasSwitches: true }
          if (text !== 'witness') throw failure`write switches, witness or person`
          const witness = await ask({
            text: 'Name or address of the witness',
            option: '--witness HOST',
            given: undefined,
            read: matching(/./s, 'name the third host'),
          })
          return { hasSwitches: false, witness }
        },
      })
  // A group has one record of who has the data. If that belongs to the disk, nothing stops a database that is cut off.
  const needsWatchdog =
    flags.database === true && wantsDisk(flags) && chosen.witness !== undefined && !chosen.hasSwitches
  const watchdog = flags.watchdog ?? (needsWatchdog ? '/dev/watchdog' : undefined)
  if (watchdog !== undefined && !/^\/dev\/[\w/]+$/.test(watchdog))
    throw failure`--watchdog: write a device, such as /dev/watchdog`
  return { ...chosen, watchdog }
}
