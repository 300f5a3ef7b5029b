/** A node that takes part in a change: this host, or another node over ssh. */

import { exit } from '../../common/exitCodes.ts'
import { Failure } from '../../common/failure.ts'
import type { Folders } from '../../common/folders.ts'
import { reloadLimitMs } from '../../protocol/requests.ts'
import { failureOf, notFinished, type Remote } from '../../remote/remote.ts'
import type { Terminal } from '../../system/terminal.ts'
import {
  type AnswerOf,
  type Arguments,
  type NodeReply,
  type NodeVerb,
  orderMs,
  perform,
  type Snapshot,
} from './nodeSide.ts'

/** A node has not answered, so it may or may not have done the step. */
export class NodeLost extends Failure {}

/** The host has only the files of other clusters. */
export class NoFiles extends Failure {}

export const notConfirmed = ({ question }: Terminal): Failure =>
  new Failure(`nothing was changed${question ? '' : '; without a terminal, confirm with --yes'}`)

export const wrongHost = (name: string, hostName: string): Failure =>
  new Failure(
    `the host that ssh reaches as ${name} calls itself ${hostName}; if it is the right host, type there: hostnamectl set-hostname ${name}`,
  )

/** Sends a request to a node. Rejects with `NodeLost` or another `Failure`. */
export type AskNode = <V extends NodeVerb>(verb: V, args: Arguments<V>) => Promise<AnswerOf<V>>

/** The fields of `Snapshot` describe the node before the change. */
export interface Member extends Snapshot {
  readonly name: string
  readonly ask: AskNode
  /** By the files of this node, not by its own word. */
  readonly isWitness?: boolean
  /** On a witness of several clusters: the instance of tandem-witness@.service for this one. */
  readonly instance?: string | undefined
}

export const askLocal =
  (name: string, folders: Folders): AskNode =>
  async (verb, args) =>
    answerOf(name, await perform(folders, verb, args))

export const askRemote =
  ({ name, run }: Remote, instance?: string): AskNode =>
  async (verb, args) => {
    const timeoutMs = ['install', 'result', 'takeBack'].includes(verb)
      ? reloadLimitMs + 20_000
      : ['order', 'stop', 'retire'].includes(verb)
        ? orderMs + 10_000
        : 120_000
    // An option, because a release that does not know instances must refuse the request.
    const words = ['tandem', 'change-step', ...(instance === undefined ? [] : [`--instance=${instance}`]), verb]
    const result = await run(words, { input: JSON.stringify(args), timeoutMs })
    if (result.code === notFinished.lost || result.code === notFinished.timedOut)
      throw new NodeLost(`${name} does not answer`, exit.failed)
    if (result.code === 127) throw new Failure(`Tandem is not installed on ${name}; install its package there`)
    if (result.code === exit.usage)
      throw new Failure(`Tandem on ${name} is too old for this command; install the same version on all nodes`)
    if (result.code !== exit.done) throw new Failure(`${name}: ${failureOf(result)}`, exit.failed)
    // A start file of the shell may have printed lines before the answer.
    return answerOf(name, JSON.parse(result.stdout.trimEnd().split('\n').at(-1)!))
  }

function answerOf<T>(name: string, outcome: NodeReply): T {
  if ('why' in outcome) throw new Failure(`${name}: ${outcome.why}`)
  return outcome.answer as T
}

export const groupsOn = ({ name, status }: Member): readonly string[] =>
  status?.groups.filter(({ on }) => on.includes(name)).map(group => group.name) ?? []

const loadOf = (node: Member): number => (node.isWitness ? -1 : groupsOn(node).length)

/**
 * Nodes without groups come first: if new files do harm, it shows there before it can reach a service. The witness is the very first,
 * so that its failure undoes nothing on a node.
 */
export const inSafeOrder = (members: readonly Member[]): readonly Member[] =>
  members.toSorted((a, b) => loadOf(a) - loadOf(b) || a.name.localeCompare(b.name))
