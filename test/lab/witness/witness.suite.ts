/** A pair with real DRBD, Tandem's handler and a witness: fixed scenes, random sequences of faults, and upgrades. */
import { resolve } from 'node:path'
import { afterAll, beforeAll, describe, test } from 'vitest'
import { forMachines } from '../../machines/forMachines.ts'
import { chosen, needs, needsNow, ofHost } from '../../needs.ts'
import { history, latestRelease } from '../../released/releases.ts'
import { seed } from '../../seed.ts'
import { options, root } from '../../suite.ts'
import { copyOf, copyScenes } from './copies.ts'
import { play, type Scene } from './judge.ts'
import { backups, longPause, shortPauses } from './pauses.ts'
import { restoreScenes } from './restoreScenes.ts'
import { scenes } from './scenes.ts'
import { rebootsOf, restoreOf, sequenceOf } from './sequences.ts'
import { openSite, type Site } from './site.ts'
import { upgrades } from './upgrades.ts'

/** Each seed of the tests has a thousand sequences of its own. */
const { first = (Math.abs(seed - 1) % 100_000) * 1_000 + 1, seeds = 3, product = root } = options
const generated = {
  sequences: sequenceOf,
  'restore-sequences': restoreOf,
  'copy-sequences': copyOf,
  reboots: rebootsOf,
  'short-pauses': shortPauses,
  'long-pauses': longPause,
  backups,
}
const parts = ['scenes', 'restores', ...Object.keys(generated), 'upgrades']
const only: readonly string[] = options.only ?? ['scenes', 'restores', 'sequences', 'upgrades']
const pace = options['shortest-times'] ? 'witnessed' : options['usual-times'] ? 'steady' : undefined
const hasServiceWatchdogs = options['service-watchdogs'] === true
const hasWitness = options['without-witness'] !== true

for (const text of only)
  if (
    !parts.includes(text) &&
    ![...scenes, ...copyScenes, ...restoreScenes, ...upgrades].some(({ name }) => name.includes(text))
  )
    throw new Error(`--only ${text}: write ${parts.join(', ')}, or a part of the name of a scene`)

const modules = process.env['LAB_MODULES']
const commandFor = (words: string): string =>
  [
    modules && `LAB_MODULES=${modules}`,
    `npm run suite -- witness ${words}`,
    pace && (pace === 'steady' ? '--usual-times' : '--shortest-times'),
    hasServiceWatchdogs && '--service-watchdogs',
    !hasWitness && '--without-witness',
    product !== root && `--product ${product}`,
  ]
    .filter(Boolean)
    .join(' ')

const playsOf = (part: string, list: readonly Scene[]) =>
  list.map(scene => ({
    scene,
    isChosen: only.some(text => text === part || scene.name.includes(text)),
    again: commandFor(`--only '${scene.name}'`),
  }))

const plays = [
  ...playsOf('scenes', [...scenes, ...copyScenes]),
  ...playsOf('restores', restoreScenes),
  ...Object.entries(generated).flatMap(([part, sceneOf]) =>
    Array.from({ length: seeds }, (_, at) => ({
      scene: sceneOf(first + at),
      isChosen: only.includes(part),
      again: commandFor(`--only ${part} --first ${first + at} --seeds 1`),
    })),
  ),
  // These come last, because they may leave the hosts with the release.
  ...playsOf('upgrades', upgrades),
]

describe('a pair with a witness', needs(...forMachines), () => {
  let site: Site
  /** What passes leaves the hosts fit for the next one, which saves a boot. */
  let isFit = false
  beforeAll(async () => {
    site = await openSite({ product: resolve(product), pace, hasServiceWatchdogs, hasWitness })
    // The witness and the clients would outlive an interrupted run.
    for (const signal of ['SIGINT', 'SIGTERM'])
      process.once(signal, () => {
        site.pair.lab.close()
        process.kill(process.pid, signal)
      })
  })
  afterAll(() => site?.pair.lab.close())

  for (const { scene, isChosen, again } of plays)
    test(scene.name, needs(chosen(isChosen && (hasWitness || scene.needsNoWitness === true))), async context => {
      needsNow(context, ofHost(site.isNine || !scene.needsNine, 'module of DRBD 9'))
      if (upgrades.includes(scene)) needsNow(context, history(latestRelease))
      const beganMs = Date.now()
      const took = (): string => `${Math.round((Date.now() - beganMs) / 1_000)} s`
      if (!isFit) await site.renew()
      isFit = false
      try {
        const outcome = await play(site, scene)
        console.log(`passed in ${took()}: ${scene.name}: ${outcome}`)
      } catch (error) {
        console.log(`FAILED in ${took()}: ${scene.name}: ${(error as Error).message}\nTo repeat it, type: ${again}`)
        console.error(await site.diagnosis())
        throw error
      }
      isFit = true
    })
})
