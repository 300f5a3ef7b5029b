/** Judges what was seen in a network against what `tandem status` had said before. Pure. */
import type { GroupStatus, Status } from '../../src/protocol/status.ts'

/** What the judge reads of the status of one node. */
export type Said = Pick<Status, 'node' | 'state' | 'headline' | 'problems'> & {
  readonly groups: readonly Pick<GroupStatus, 'name' | 'ifDies' | 'cutWarning'>[]
}

export interface PowerLoss {
  readonly kind: 'power loss'
  readonly victim: string
  /** The status of each node just before. */
  readonly said: readonly Said[]
  /** The groups that the victim held. `served`: when all resources ran again and the client reached all addresses, if ever. */
  readonly groups: readonly {
    readonly name: string
    readonly served?: { readonly by: string; readonly afterS: number } | undefined
  }[]
}

export interface Cut {
  readonly kind: 'cut'
  readonly said: readonly Said[]
  /** The groups that had resources on both nodes at one moment. */
  readonly onBoth: readonly string[]
}

export type Scene = PowerLoss | Cut

/** What "about 6 s later" allows. It is half a deadtime, so a take-over that needs a second deadtime breaks the law. */
export const aboutS = 3

export interface Promised {
  readonly victim: string
  readonly node: string
  readonly afterS: number
}

/** Reads the sentence that people read. */
export function promiseIn({ groups }: Said, group: string): Promised | undefined {
  const sentence = groups.find(({ name }) => name === group)?.ifDies ?? ''
  const [, victim, node, afterS] = /^if (\S+) dies now: \S+ starts on (\S+) about ([\d.]+) s later/.exec(sentence) ?? []
  return victim === undefined || node === undefined ? undefined : { victim, node, afterS: Number(afterS) }
}

const refuses = ({ groups }: Said, group: string): boolean =>
  groups.some(({ name, ifDies }) => name === group && !/ starts on /.test(ifDies) && ifDies.includes(' dies now: '))

const warns = ({ groups }: Said, group: string): boolean =>
  groups.some(({ name, cutWarning }) => name === group && cutWarning !== undefined)

/** Returns a sentence for each violation. `isOrdinary`: the network has neither proxy ARP nor NAT. */
export function judge(scene: Scene, isOrdinary: boolean): readonly string[] {
  const alarms = scene.said
    .filter(({ state }) => isOrdinary && state !== 'ok')
    .map(({ node, headline }) => `false alarm: before the ${scene.kind}, ${node} said "${headline}"`)
  return [...(scene.kind === 'cut' ? judgeCut(scene) : judgePowerLoss(scene, isOrdinary)), ...alarms]
}

/** People ask one node, whichever it is. So each node must warn, and the promise of each node must hold. */
function judgeCut({ said, onBoth }: Cut): readonly string[] {
  return onBoth.flatMap(group => {
    const quiet = said.filter(one => !warns(one, group)).map(({ node }) => node)
    return quiet.length === 0
      ? []
      : `law 2: ${group} ran on both nodes, and ${quiet.join(' and ')} had not warned of that`
  })
}

function judgePowerLoss({ victim, said, groups }: PowerLoss, isOrdinary: boolean): readonly string[] {
  return groups.flatMap(({ name, served }) =>
    said.flatMap(status => {
      const sentence = `${status.node} had said "${status.groups.find(one => one.name === name)?.ifDies}"`
      if (refuses(status, name)) return isOrdinary ? [`no promise in an ordinary network: ${sentence}`] : []
      const promised = promiseIn(status, name)
      if (promised?.victim !== victim) return [`law 1: ${victim} held ${name}, but ${sentence}`]
      if (served === undefined) return [`law 1: ${name} was not served again, but ${sentence}`]
      if (served.by === promised.node && Math.abs(served.afterS - promised.afterS) <= aboutS) return []
      return [`law 1: ${served.by} served ${name} after ${served.afterS.toFixed(1)} s, but ${sentence}`]
    }),
  )
}
