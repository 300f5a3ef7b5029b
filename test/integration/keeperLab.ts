/** For tests in which the test process itself keeps service addresses, in the place of tandemd. */
import type { Host } from '../../src/agents/base/host.ts'
import { nowMs, whileAnswering } from '../hosts/shell.ts'

/** As `outlast` of nodeLab.ts: returns when the keeper and its `ip` have worked for so long. `meanwhile` runs after each answer. */
export const outlastKeeper = (host: Host, ms: number, meanwhile: () => unknown = () => {}): Promise<void> =>
  whileAnswering('the keeper of the addresses', ms, async () => {
    const shown = await host.addresses.show()
    meanwhile()
    return 'problem' in shown ? undefined : nowMs()
  })
