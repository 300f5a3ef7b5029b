/** Answers the requests on the control sockets: some itself, the others through the features. */
import { withGroupName } from '../config/groupNames.ts'
import { answerWith, type FenceRequest, type RequestHandlers, type Tell } from '../protocol/requests.ts'
import { ownRound } from '../system/clock.ts'
import type { Responder } from './control/sockets.ts'
import type { Daemon, Feature } from './feature.ts'
import { type Present, warningsAgeMs } from './present.ts'
import type { Reloader } from './reloader.ts'
import { parameterOf } from './state/settingsFor.ts'
import { withHiddenPasswords } from './status/hiddenPasswords.ts'

export function ownAnswers(present: Present, { status }: Daemon, reloader: Reloader): Partial<RequestHandlers> {
  const fence = (request: FenceRequest, tell: Tell) => present.node!.fence(request, note => tell({ note }))
  return {
    async status() {
      await present.fileWarnings!.refresh(warningsAgeMs.asked)
      return { status: withHiddenPasswords(await status(), present.settings.groups) }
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

export function responder(present: Present, own: Partial<RequestHandlers>, features: readonly Feature[]): Responder {
  const answers: RequestHandlers = Object.assign({}, own, ...features.map(feature => feature.answers))
  return async (request, tell) => {
    if (present.node === undefined) throw new Error('tandemd is still starting; try again')
    await ownRound()
    return answerWith(answers, request, tell)
  }
}
