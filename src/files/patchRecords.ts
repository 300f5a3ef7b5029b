/** The records of `tandem patch`, in the state folder. The command writes them, and tandemd shows them in the status. */
import * as v from 'valibot'

/** On the node where the command was typed, from its first step until all hosts are done. */
export const roundFile = 'patch-round.json'

const Question = v.object({
  port: v.number(),
  site: v.exactOptional(v.string()),
  isSecure: v.exactOptional(v.boolean()),
})

export const Round = v.object({
  version: v.literal(1),
  id: v.string(),
  /** In the order of their turns. */
  hosts: v.array(v.string()),
  /** `--reboot`: no updates. */
  onlyReboots: v.boolean(),
  /** Of the command. */
  pid: v.number(),
  /** The group that is being moved, and what its clients got before. */
  unproven: v.optional(
    v.object({ group: v.string(), from: v.string(), answers: v.array(v.tuple([Question, v.nullable(v.string())])) }),
  ),
  /** Why it has stopped. */
  why: v.optional(v.string()),
})

export type Round = v.InferOutput<typeof Round>

/** On each host, from the beginning of its turn. It stays until the next round. */
export const turnFile = 'patch-turn.json'

export const Turn = v.object({
  version: v.literal(1),
  /** That of the round. */
  id: v.string(),
  /** The node where the command was typed. */
  leader: v.string(),
  /** `--reboot`: no updates. */
  onlyReboots: v.boolean(),
  stage: v.picklist(['updating', 'updated', 'rebooting', 'returning', 'done', 'failed']),
  /** Of the last change. */
  time: v.string(),
  /** Of the unit that does the work. */
  pid: v.optional(v.number()),
  /** The boot that is to end. */
  boot: v.optional(v.string()),
  /** Of Tandem, before the update. */
  release: v.string(),
  why: v.optional(v.string()),
  /** On the leader: the hosts of the round. */
  hosts: v.optional(v.array(v.string())),
})

export type Turn = v.InferOutput<typeof Turn>

export const isOver = ({ stage }: Turn): boolean => stage === 'done' || stage === 'failed'
