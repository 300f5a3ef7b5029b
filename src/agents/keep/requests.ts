/** The requests that the daemon answers about a kept folder, and their answers. Each is one line of JSON. */
import * as v from 'valibot'
import type { NodeId } from '../../common/types.ts'
import { parseJson } from '../../system/storedFile.ts'

const Count = v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(2 ** 50))
const Node = v.pipe(
  v.string(),
  v.regex(/^[\w.-]{1,255}$/),
  v.transform(name => name as NodeId),
)
const version = { epoch: v.object({ counter: Count, minter: Node }), number: Count }
export const StampSchema = v.object({ ...version, writer: Node, base: v.optional(v.object(version)), madeAtMs: Count })

const Name = v.pipe(v.string(), v.maxLength(100))
const transfer = { stamp: StampSchema, id: Name, size: v.object({ files: Count, folders: Count, bytes: Count }) }

/** What another node may ask. None of these requests returns a file. Release 0.5.0 sends no optional field, and knows no `amend`. */
export const NodeRequest = v.variant('verb', [
  v.object({ verb: v.literal('state'), from: Node }),
  /** Starts rsync, which writes the whole folder to `incoming`. */
  v.object({ verb: v.literal('offer'), ...transfer, id: v.optional(transfer.id), size: v.optional(transfer.size) }),
  /** The same for only the changes. `base` is the `name` of the last commit, or the `id` of a transfer that was not committed. */
  v.object({ verb: v.literal('amend'), ...transfer, base: Name }),
  /** The sender confirms that rsync has sent everything. Copies with the same `name` are equal on all nodes. */
  v.object({ verb: v.literal('commit'), stamp: StampSchema, id: v.optional(Name), name: v.optional(Name) }),
  /** The receiver is to deliver its copy to a node of the group, with its own key. */
  v.object({ verb: v.literal('send'), to: Node }),
])
export type NodeRequest = v.InferOutput<typeof NodeRequest>

export type Offer = Extract<NodeRequest, { verb: 'offer' | 'amend' }>
export type Commit = Extract<NodeRequest, { verb: 'commit' }>

/** What the command `tandem keep` may ask. */
export const OperatorRequest = v.variant('verb', [
  v.object({ verb: v.literal('push') }),
  v.object({ verb: v.literal('restore'), copy: v.string() }),
])
export type OperatorRequest = v.InferOutput<typeof OperatorRequest>

const KeepAnswerSchema = v.object({
  /** Why the request failed or was refused. */
  why: v.optional(v.string()),
  holding: v.optional(v.object({ stamp: v.optional(StampSchema), isRunning: v.boolean(), isForeign: v.boolean() })),
  /** For `state`: why copies do not reach the node that asks. */
  undelivered: v.optional(v.string()),
  /** For `state`: the next copy to this node would be a whole one, because its daemon has started since the last. */
  lacksBase: v.optional(v.boolean()),
  /** For an operator: what was done. */
  lines: v.optional(v.array(v.string())),
})
export type KeepAnswer = v.InferOutput<typeof KeepAnswerSchema>

/** Finds the answer in the output of a program, which may also contain messages of ssh and rsync. */
export const answerIn = (output: string): KeepAnswer | undefined =>
  parseJson(
    KeepAnswerSchema,
    output.split('\n').findLast(line => line.startsWith('{')),
  )
