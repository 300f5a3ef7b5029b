/** What the tests of the power switches mean for the promise of a take-over. */
import type { NodeId } from '../../common/types.ts'
import type { FenceFacts } from '../../core/takeover.ts'
import type { TextFiles } from '../../system/durableFiles.ts'
import type { Fencer } from '../fencing/fencer.ts'

const anyNode = { state: 'up', here: false, standby: false, leaving: false, links: [] } as const

/** `notes` name the power switches that passed their last test, so that a reload does not withdraw the promise until the next one. */
export function fenceFactsOf(
  { withTest, tookMs }: Pick<Fencer, 'withTest' | 'tookMs'>,
  notes: Pick<TextFiles, 'read' | 'write'>,
): FenceFacts {
  const passed = new Map<NodeId, string>()
  return {
    tookMs,
    works(name) {
      const { fence } = withTest({ name, ...anyNode })
      if (fence === undefined) return false
      const page = `${name}.fence`
      const lines = fence.switches.map(({ line }) => `${line}\n`).join('')
      if (!passed.has(name)) passed.set(name, notes.read(page) ?? '')
      const works = !fence.problems.some(({ level }) => level === 'error')
      if (works && fence.askedS === undefined) return passed.get(name) === lines || undefined
      const now = works ? lines : ''
      if (passed.get(name) !== now) notes.write(page, now).catch(() => undefined) // the next tandemd tests them anyway
      passed.set(name, now)
      return works
    },
  }
}
