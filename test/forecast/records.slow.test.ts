/** Forecasts for a pair with DRBD and a witness follow the record of who has the data. */
import { expect, test } from 'vitest'
import { agentFacts } from '../../src/agents/builtins.ts'
import { forecast } from '../../src/forecast/forecast.ts'
import { modelFromText } from '../../src/forecast/modelFromText.ts'
import type { Action } from '../../src/forecast/types.ts'

const model = modelFromText(
  {
    haCf: 'keepalive 1\nwarntime 3\ndeadtime 10\nbcast eth0\nauto_failback off\nnode alpha beta\nwitness gamma\n',
    haResources: 'alpha name=web drbddisk::r0 10.0.0.9/24/eth0\n',
  },
  {},
  agentFacts.factsOf,
)

/** Where web runs after these actions, a minute apart. */
function after(actions: string): readonly string[] {
  const timed = actions.split(', ').map((words, at) => {
    const [verb, node] = words.split(' ')
    return { ...({ verb, node } as Action), atMs: at * 60_000 }
  })
  return forecast(model, timed).answers[0]!.nodes
}

test.each([
  ['off alpha', ['beta']],
  ['isolate beta, shutdown alpha, reconnect beta', []],
  ['isolate beta, shutdown alpha, reconnect beta, on alpha', ['alpha']],
  ['isolate beta, reconnect beta, off alpha', ['beta']],
  ['off gamma, off beta', ['alpha']],
  ['off gamma, shutdown alpha', ['beta']],
])('%s: web runs on %j', (actions, nodes) => expect(after(actions)).toEqual(nodes))
