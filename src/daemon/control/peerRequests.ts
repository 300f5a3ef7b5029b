/** The text of a peer request in a heartbeat. What a program has said, paths, and hashes of lines travel only sealed. */
import * as v from 'valibot'
import { parseJson } from '../../system/storedFile.ts'
import { NoticesNote } from './notices.ts'
import type { Seal } from './seal.ts'
import { FactsNote } from './sharedFacts.ts'

const Content = v.object({
  question: v.optional(
    v.object({
      id: v.number(),
      groups: v.array(v.string()),
      /** For each node, the groups that are about to move there. */
      coming: v.optional(v.record(v.string(), v.array(v.string()))),
    }),
  ),
  answers: v.optional(v.array(v.object({ id: v.number(), why: v.optional(v.string()) })), []),
  facts: v.optional(FactsNote),
  causes: v.optional(FactsNote),
  notices: v.optional(NoticesNote),
})
const Written = v.object({ ...Content.entries, sealed: v.optional(v.string()) })

export type PeerRequest = v.InferOutput<typeof Content>

/** Their words have hashes of lines. The other notices are states, and count for decisions even while a peer changes its release. */
const isPrivate = (topic: string): boolean => topic === 'held-back' || topic === 'taken-back'

function some(notices: NoticesNote | undefined, isWanted: (topic: string) => boolean): NoticesNote | undefined {
  const wanted = Object.entries(notices ?? {}).filter(([topic]) => isWanted(topic))
  return wanted.length === 0 ? undefined : Object.fromEntries(wanted)
}

const isEmpty = (request: object): boolean => Object.values(request).every(part => part === undefined)

/** For a node that cannot open the seal. */
const withoutText = ({ answers, notices, causes: _, ...rest }: Partial<PeerRequest>): Partial<PeerRequest> => ({
  ...rest,
  ...(answers && { answers: answers.map(({ id, why }) => ({ id, why: why && unnamedUser })) }),
  ...(notices && {
    notices: {
      ...notices,
      ...(notices['taken-back'] && { 'taken-back': notices['taken-back'].with(3, unnamedCause) }),
    },
  }),
})

const unnamedUser =
  'a file system could not be unmounted; to see why, type this command on the node that runs the group'
const unnamedCause = 'the log of the other node says why'

/** Undefined if there is nothing to say. @param seal undefined while a node cannot open it. */
export function writeRequest(request: Partial<PeerRequest>, seal: Seal | undefined): string | undefined {
  const inner = { ...request, notices: some(request.notices, isPrivate) }
  const outer = seal
    ? {
        notices: some(request.notices, topic => !isPrivate(topic)),
        sealed: isEmpty(inner) ? undefined : seal.close(JSON.stringify(inner)),
      }
    : withoutText(request)
  const escaped = (char: string): string => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`
  return isEmpty(outer) ? undefined : JSON.stringify(outer).replace(/[^ -~]/g, escaped)
}

/** Undefined if it cannot be read: a later release may use peer requests for something else. */
export function readRequest(text: string, seal: Seal | undefined): PeerRequest | undefined {
  const outer = parseJson(Written, text)
  const inner = outer?.sealed === undefined ? undefined : parseJson(Content, seal?.open(outer.sealed))
  return inner ? { ...inner, notices: { ...outer!.notices, ...inner.notices } } : outer
}
