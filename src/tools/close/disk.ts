/** Closes the database servers of a group with a disk. They read their new settings at one move. */
import { allInOrder } from '../../common/failure.ts'
import { freeBindSteps } from '../setup/freeBind.ts'
import { surveyServices } from '../setup/recipes.ts'
import { newEnding } from '../setup/secondNode.ts'
import { editSteps } from '../setup/serviceSettings.ts'
import { patient, type Step, script, undoneBy } from '../setup/steps.ts'
import { aboutListening, type ClosePlan, handOver, isSameList, type Site } from './site.ts'

export async function planDisk({ pair, group, needed }: Site, units: readonly string[]): Promise<ClosePlan> {
  const [holder, other] = pair
  const { listeners } = await surveyServices(holder, units, group.name)
  const all = await allInOrder(
    listeners.map(async listener => {
      const list = await listener.widened(await listener.chosen(), needed)
      const running = await listener.widened(listener.running, [])
      return { listener, list, isDone: isSameList(running, list) }
    }),
  )
  const unbound = all.flatMap(({ listener, list }) => (listener.bindsFreely ? [] : list))
  const binds = (await allInOrder([other, holder].map(machine => freeBindSteps(machine, unbound)))).flat()
  const open = all.filter(({ isDone }) => !isDone)
  if (open.length === 0) return { steps: binds, about: [] }
  const edits = await allInOrder(
    open.map(({ listener, list }, at) =>
      editSteps([other, holder], holder, listener.edit(list), `${newEnding()}.${at}`),
    ),
  )
  // The undo of this step comes after those of the edits, so the service then starts with its former settings.
  const back: Step = {
    node: holder.name,
    says: `have ${group.name} here before the change`,
    run: async () => {},
    ...undoneBy(holder.remote, handOver(group, holder)),
  }
  const move: Step = {
    node: other.name,
    says: `take ${group.name} over, with the new settings`,
    run: () => script(other.remote, handOver(group, other), [], patient),
  }
  const about = await allInOrder(open.map(({ listener, list }) => aboutListening(pair, listener, [list, list])))
  return {
    steps: [back, ...binds, ...edits.flat(), move],
    about: [
      ...about.flat(),
      `Clients lose ${group.name} once, for as long as a move takes. It stays on ${other.name}.`,
    ],
  }
}
