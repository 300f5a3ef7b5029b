/** Answers the requests on the control sockets: some itself, the others through the features. */
import { groupsMeant, withGroupName } from '../config/groupNames.ts'
import { type Hide, hiddenIn, lineOf, type Named } from '../config/hider.ts'
import {
  answerWith,
  type ControlRequest,
  type FenceRequest,
  type RequestHandlers,
  type Tell,
} from '../protocol/requests.ts'
import { ownRound } from '../system/clock.ts'
import type { ClientRole, Responder } from './control/sockets.ts'
import type { Daemon, Feature } from './feature.ts'
import { type Present, warningsAgeMs } from './present.ts'
import type { Reloader } from './reloader.ts'
import { parameterOf } from './state/settingsFor.ts'

export function ownAnswers(present: Present, { status }: Daemon, reloader: Reloader): Partial<RequestHandlers> {
  const fence = (request: FenceRequest, tell: Tell) => present.node!.fence(request, note => tell({ note }))
  return {
    async status({ group }) {
      await present.fileWarnings!.refresh(warningsAgeMs.asked)
      return { status: await status(), ...(group !== undefined && { group }) }
    },
    parameter: ({ name }) => ({ value: parameterOf(present.settings, name) }),
    order(request, tell) {
      const [node, order] = [present.node!, withGroupName(request.order, present.settings.groups)]
      return request.dryRun ? node.dryRun(order, tell) : node.order(order, request.wait, request.timeoutMs, tell)
    },
    reload: (request, tell) => reloader.reload(note => tell({ note }), !request.isLenient, request),
    'reload-result': ({ id }) => reloader.resultOf(id),
    'reload-undo': ({ id, why }) => reloader.undo(id, why),
    'reload-plan': ({ folder }) => reloader.plan(folder),
    'fence-test': fence,
    'fence-off': fence,
    'fence-prove': fence,
  }
}

/** No answer has a secret, whoever asks. */
export function responder(
  present: Present,
  own: Partial<RequestHandlers>,
  features: readonly Feature[],
  hide: Daemon['hide'],
): Responder {
  const answers: RequestHandlers = Object.assign({}, own, ...features.map(feature => feature.answers))

  /** Only root may name a group by a secret. For a reader, the answer would tell whether a guess is right. */
  function withShownGroup(request: ControlRequest, client: ClientRole): ControlRequest {
    const { groups } = present.settings
    const named = <T extends { readonly group?: string }>(about: T): T => {
      const known = client === 'root' ? groups : groups.map(one => shownGroup(one, hide()))
      const meant = about.group === undefined ? [] : groupsMeant<Named>(about.group, known)
      // The usual error repeats the word, and hiding a part of it would confirm a guess too.
      if (client !== 'root' && meant.length > 1)
        throw new Error(
          `that word is in several groups; type one of their names: ${meant.map(({ name }) => name).join(', ')}`,
        )
      const found = withGroupName(about, known)
      return client === 'root' && found.group !== undefined ? { ...found, group: hide()(found.group) } : found
    }
    if (request.verb === 'records') return { ...request, query: named(request.query) }
    if (request.verb !== 'status') return request
    return groupsMeant(request.group ?? '', groups).length === 1 && client === 'root'
      ? named(request)
      : { verb: 'status' }
  }

  return async (request, tell, client) => {
    if (present.node === undefined) throw new Error('tandemd is still starting; try again')
    await ownRound()
    try {
      const answer = await answerWith(answers, withShownGroup(request, client), line => tell(hiddenIn(line, hide())))
      return hiddenIn(answer, hide())
    } catch (error) {
      const { message } = error as Error
      throw new Error(hide()(message))
    }
  }
}

const shownGroup = (group: Named, hide: Hide): Named => ({ name: hide(group.name), line: lineOf(group).map(hide) })
