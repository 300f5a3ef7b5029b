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

/** What another node may ask. None of these requests returns a file. */
export const NodeRequest = v.variant('verb', [
  v.object({ verb: v.literal('state'), from: Node }),
  /** Starts rsync, which writes to `incoming`. */
  v.object({ verb: v.literal('offer'), stamp: StampSchema }),
  /** The sender confirms that rsync has sent everything. */
  v.object({ verb: v.literal('commit'), stamp: StampSchema }),
  /** The receiver is to deliver its copy to a node of the group, with its own key. */
  v.object({ verb: v.literal('send'), to: Node }),
])
export type NodeRequest = v.InferOutput<typeof NodeRequest>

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
