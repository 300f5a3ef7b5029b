/** Judges what was seen in a network against what `tandem status` had said before. Pure. */
import type { GroupStatus, Status } from '../../src/protocol/status.ts'

/** What the judge reads of the status of one node. */
export type Said = Pick<Status, 'node' | 'state' | 'headline' | 'problems'> & {
  readonly groups: readonly Pick<GroupStatus, 'name' | 'ifDies' | 'cutWarning'>[]
}

/** A node said "all well" while the client had got no answer from that address for so long. */
export interface AllWell {
  readonly node: string
  readonly address: string
  readonly unservedS: number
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

/** A fault that both nodes outlive. */
export interface Mishap {
  readonly kind: 'lost cable' | 'silence' | 'pause'
  readonly what: string
  readonly said: readonly Said[]
  readonly onBoth: readonly string[]
  /** The groups that were not served when the fault was repaired. */
  readonly down: readonly string[]
}

/** The network of a host was changed, and still works. `said` is from when `status` has had the time to notice. */
export interface Changed {
  readonly kind: 'change'
  readonly said: readonly Said[]
  readonly moved: readonly string[]
  readonly down: readonly string[]
}

/** An address has had a flaw since before the start, and `status` has had the time to notice. */
export interface Flawed {
  readonly kind: 'flaw'
  readonly said: readonly Said[]
  /** The groups that the client does not reach, or whose address a stranger has. */
  readonly down: readonly string[]
}

export type Scene = PowerLoss | Cut | Mishap | Changed | Flawed

const addressCodes = [
  'UNANSWERED',
  'UNCONFIRMED',
  'STRANGER',
  'REPAIRS',
  'RP-FILTER',
  'ADDRESS',
  'CARRIER',
  'NETWORK',
  'READY',
]
export const aboutAddresses = ({ problems }: Said): readonly string[] =>
  problems.filter(({ code }) => addressCodes.includes(code)).map(({ text }) => text)

const needlessWarnings = (said: readonly Said[]): readonly string[] =>
  said.flatMap(one => aboutAddresses(one).map(text => `law 5: the client is served, but ${one.node} says "${text}"`))

function judgeFlaw({ said, down }: Flawed): readonly string[] {
  const quiet = down.length === 0 ? [] : said.filter(one => aboutAddresses(one).length === 0)
  return quiet.map(
    ({ node }) => `law 4: the client does not reach ${down.join(' and ')}, and ${node} has no word about the address`,
  )
}

const judgeChange = ({ said, moved, down }: Changed): readonly string[] => [
  ...moved.map(group => `law 5: ${group} was moved`),
  ...down.map(group => `law 5: ${group} is not served after the change`),
  ...needlessWarnings(said),
]

/** The time in which `status` notices an address that does not answer, by docs/reference/addresses.md. */
export const detectionS = (deadtimeS: number): number => 3 * deadtimeS + 5

/** Holds at every moment, because no order stops a group in these networks. One sentence for each node and address. */
export function judgeAllWell(allWells: readonly AllWell[], deadtimeS: number): readonly string[] {
  const late = allWells.filter(({ unservedS }) => unservedS > detectionS(deadtimeS))
  return [...new Map(late.map(one => [`${one.node} ${one.address}`, one])).values()].map(
    ({ node, address, unservedS }) =>
      `law 3: ${node} said "all well" when ${address} had not answered the client for ${unservedS.toFixed(1)} s`,
  )
}

/** What "about 6 s later" allows. It is half of the longer deadtime, so a take-over that needs a second deadtime breaks the law. */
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

const namesCable = ({ problems }: Said, group: string): boolean =>
  problems.some(({ code, text }) => code === 'CABLE' && text.includes(group))

/** Returns a sentence for each violation. `isOrdinary`: the network has neither proxy ARP nor NAT, and its ping node is good enough. */
export function judge(scene: Scene, isOrdinary: boolean): readonly string[] {
  if (scene.kind === 'flaw') return judgeFlaw(scene)
  const alarms = scene.said
    .filter(({ state }) => isOrdinary && state !== 'ok')
    .map(({ node, headline }) => `false alarm: before the ${scene.kind}, ${node} said "${headline}"`)
  if (scene.kind === 'change') return [...judgeChange(scene), ...alarms]
  if (scene.kind === 'power loss') return [...judgePowerLoss(scene, isOrdinary), ...alarms]
  return [...judgeCut(scene), ...(scene.kind === 'lost cable' && isOrdinary ? judgeCable(scene) : []), ...alarms]
}

/** Of a group on both nodes, the one without the cable may draw the clients. The warning of two holders covers that. */
function judgeCable({ what, said, down, onBoth }: Mishap): readonly string[] {
  return down.flatMap(group => {
    const hasWarned = (one: Said): boolean => namesCable(one, group) || (onBoth.includes(group) && warns(one, group))
    const quiet = said.filter(one => !hasWarned(one)).map(({ node }) => node)
    return quiet.length === 0
      ? []
      : `law 1: ${group} was not served without ${what}, and ${quiet.join(' and ')} had not warned of that`
  })
}

/** People ask one node, whichever it is. So each node must warn, and the promise of each node must hold. */
function judgeCut({ said, onBoth }: Cut | Mishap): readonly string[] {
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
