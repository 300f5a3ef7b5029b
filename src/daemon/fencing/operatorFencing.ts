/**
 * Carries out the commands `tandem fence test`, `tandem fence off` and `tandem fence prove`. The last two run only one at a time.
 */

import type { NodeId } from '../../common/types.ts'
import type { Note } from '../../core/note.ts'
import { otherNodes } from '../../core/rightNode.ts'
import type { Cluster } from '../../core/state.ts'
import type { Ending, FenceRequest } from '../../protocol/requests.ts'
import type { Status } from '../../protocol/status.ts'
import { isServing } from '../../views/groupStates.ts'
import { nextOff } from './powerSwitch.ts'
import { openProofs, type ProofOptions, type TellLine, whyUnhealthy } from './proofs.ts'

export interface OperatorFencing {
  /** Carries out the request. Returns the exit code and the last line that the command prints. */
  answer(request: FenceRequest, tell: TellLine): Promise<Ending>
  /**
   * While `tandem fence off` or `prove` runs, returns a sentence that says so. It is the reason for refusing `tandem reload`
   * meanwhile.
   */
  underWay(): string | undefined
}

export interface OperatorFencingOptions extends ProofOptions {
  /** Why no test may begin now, such as a running drill. */
  readonly busy?: () => string | undefined
  readonly noted: (note: Note) => void
  readonly say: (level: 'ERROR' | 'info', text: string) => void
}

const takeoverMs = 60_000

export function openOperatorFencing(options: OperatorFencingOptions): OperatorFencing {
  const { fencer, node, noted, say } = options
  let underWay: string | undefined
  const { until, switchOff, prove, resume } = openProofs(options)

  async function off(name: NodeId, tell: TellLine): Promise<Ending> {
    const { groups } = node().quickStatus()
    const open = new Set(groups.flatMap(({ name: group, on, owner }) => ([...on, owner].includes(name) ? [group] : [])))
    tell(`${name}: switching it off`)
    const { why, isWrong, tookMs } = await switchOff(name, tell)
    if (why !== undefined) {
      if (isWrong) await fencer.switchOn(name)
      const then = `once you have switched ${name} off in another way, type: tandem fence confirm ${name} --reason WHY`
      return { code: 1, text: `${why}; ${then}` }
    }
    if (tookMs !== undefined) void fencer.saveProof(name, { off: nextOff(fencer.proofOf(name), Date.now(), tookMs) })
    const isTakenOver = await until(takeoverMs, () => {
      for (const group of node().quickStatus().groups)
        if (isServing(group) && !group.on.includes(name) && open.delete(group.name))
          tell(`${group.name}: runs on ${group.on.join(' and ')}`)
      return open.size === 0
    })
    return isTakenOver
      ? { code: 0, text: `${name} is off` }
      : { code: 5, text: `${name} is off; still down: ${[...open].join(', ')}; to see why, type: tandem status` }
  }

  async function carryOut(name: NodeId, work: () => Promise<Ending>): Promise<Ending> {
    underWay = `an operator has ordered to switch off ${name}; try again when this order has ended`
    try {
      const answer = await work()
      say(answer.code === 0 ? 'info' : 'ERROR', answer.text) // log it too: the operator might have pressed Ctrl-C
      return answer
    } finally {
      underWay = undefined
    }
  }

  void fencer.unfinished().then(async found => {
    for (const [name, progress] of found) await carryOut(name, () => resume(name, progress, line => say('info', line)))
  })

  return {
    underWay: () => underWay,
    async answer(request, tell) {
      if (request.verb === 'fence-test') return fencer.test(request.node, tell)
      const name = request.node.toLowerCase() as NodeId
      const words = request.verb === 'fence-off' ? `fence off ${name} (${request.reason})` : `fence prove ${name}`
      const why = underWay ?? options.busy?.() ?? whyRefused(node().state(), node().quickStatus(), request, name)
      if (why !== undefined) {
        noted({ code: 'refused', words, user: request.user, why })
        return { code: 4, text: why }
      }
      noted({ code: 'ordered', words, user: request.user, groups: [], moves: [] })
      return carryOut(name, () => (request.verb === 'fence-off' ? off(name, tell) : prove(name, tell)))
    },
  }
}

/** Returns the reason for refusing `tandem fence off` or `prove`, with what to type instead. Undefined: the command is allowed. */
function whyRefused({ config }: Cluster, status: Status, request: FenceRequest, node: NodeId): string | undefined {
  const { self, nodes, fencing } = config
  if (!fencing) return 'ha.cf has no fence line, so this node cannot switch off another one'
  if (node === self)
    return `${node} is this node, and cannot switch itself off; type the command on ${otherNodes({ config })}`
  if (!nodes.includes(node)) return `no node ${node}; ha.cf lists ${nodes.join(', ')}`
  if (node === config.witness) return `${node} is the witness: it runs no groups, and has no fence line`
  if (request.verb === 'fence-prove') {
    const why = whyUnhealthy(status)
    return why && `this test needs a healthy cluster, but ${why}; to see what to do, type: tandem status`
  }
  const why = 'accept' in request ? undefined : whyKeep(status, node)
  return why && `${why}; to switch it off anyway, type: tandem fence off ${node} --accept-outage --reason WHY`
}

/**
 * Returns a reason not to switch the node off: it is healthy, it might be healthy but out of our reach, or it was shut down
 * cleanly.
 */
function whyKeep({ nodes, groups, problems }: Status, name: NodeId): string | undefined {
  if (problems.some(({ code }) => code === 'ISOLATED'))
    return `this node has no contact with the others, so ${name} may be in good health`
  const { state, death } = nodes.find(node => node.name === name)!
  if (death === 'left') return `${name} was shut down, runs no groups, and might be under repair`
  const held = groups.filter(({ on }) => on.includes(name))
  if (state !== 'up' || held.some(group => !isServing(group))) return undefined
  return `${name} is in good health, and its groups would be down for a while; to shut it down, type there: systemctl poweroff`
}
