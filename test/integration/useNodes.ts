/**
 * The nodes of a test file. Call `useNodes` at the top of the file or of a `describe`. Its tests, and the hooks that are written
 * after the call, then find the hosts in the variables below. Each test file has a process of its own, and so its own variables.
 */
import { afterAll, afterEach, beforeAll, beforeEach } from 'vitest'
import { clean, type NodeTestbed, openNodes, switchOn, type TestNode } from './nodeTestbed.ts'

export let testbed: NodeTestbed
export let alpha: TestNode
export let beta: TestNode
export let gamma: TestNode

interface Options {
  /** By default alpha and beta. A host with another name than the three above is `testbed.node(name)`. */
  readonly names?: readonly string[]
  /**
   * What each test begins with: `clean hosts` are switched on and connected, without daemons, state and service addresses; `new
   * hosts` are for tests that change the network. By default a test finds the hosts as the one before has left them.
   */
  readonly eachTest?: 'clean hosts' | 'new hosts'
}

export function useNodes({ names, eachTest }: Options = {}): void {
  const [before, after] = eachTest === 'new hosts' ? [beforeEach, afterEach] : [beforeAll, afterAll]
  before(async () => {
    testbed = await openNodes(names)
    alpha = testbed.node('alpha')
    beta = testbed.node('beta')
    gamma = testbed.node('gamma')
  })
  after(() => testbed?.close())
  if (eachTest === 'clean hosts')
    beforeEach(async () => {
      await switchOn(testbed)
      await clean(testbed)
    })
}
