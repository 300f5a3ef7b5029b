/** Finds out, with the addresses of this moment, whether a `healthy::` check measures another node than this one. */
import { advise } from '../../common/advice.ts'
import type { Group, NodeId } from '../../common/types.ts'
import type { CheckTarget } from '../../config/check.ts'
import { aimAtOwnNode, hostsAsked, isBackend, isLoopback, plainHost, servicePlaces } from '../../config/checkAim.ts'
import type { Cluster } from '../../core/state.ts'
import type { Finding } from '../../protocol/status.ts'

export interface AimFacts {
  readonly groups: readonly Group[]
  state(): Cluster
  /** The addresses of a host that are known without waiting. */
  addressesOf(host: string): readonly string[]
  /** The addresses from which the heartbeats of that peer come. */
  sources(peer: NodeId): readonly string[]
}

export interface WrongAim {
  readonly problem: Finding
  /** Whether a result says something about this node now: it has the service address, or that belongs to a backend. */
  readonly counts: boolean
}

/** Returns a function that says what is wrong with the aim of this check now; undefined: nothing. */
export function wrongAim(facts: AimFacts, name: string, target: CheckTarget): () => WrongAim | undefined {
  const hosts = hostsAsked(target).flatMap(({ host, isSure }) => (isSure && !isLoopback(host) ? host : []))
  if (hosts.length === 0) return () => undefined
  const places = servicePlaces(facts.groups)
  const homes = facts.groups.flatMap(group => (group.resources.some(one => one.name === name) ? group.homes : []))
  const correct = `correct its line "check" in agents.ini: ${aimAtOwnNode}`
  const problem = (level: Finding['level'], what: string): Finding => ({
    level,
    code: 'CHECK',
    text: `${name} asks ${what}`,
    ...advise(level === 'error' ? correct : `unless that is meant, ${correct}`, {
      text: 'then type',
      command: 'tandem reload',
    }),
  })

  function aimAt(address: string): WrongAim | undefined {
    const { config, groups } = facts.state()
    const place = places.get(address)
    if (place === undefined) {
      const node = homes.find(home => home !== config.self && facts.sources(home).map(plainHost).includes(address))
      const what = `the node ${node} (${address}), so it does not show whether ${config.self} works`
      return node && { problem: problem('error', what), counts: false }
    }
    const what = `the service address ${address}, so it measures only the node that has this address`
    if (isBackend(place.group, name)) return { problem: problem('warning', what), counts: true }
    const { run } = groups.get(place.group.name)!
    return { problem: problem('error', what), counts: run.known && run.job === undefined && run.up > place.at }
  }

  return () => {
    const aims = hosts.flatMap(host => facts.addressesOf(host)).flatMap(address => aimAt(plainHost(address)) ?? [])
    return aims.find(({ counts }) => !counts) ?? aims[0]
  }
}
