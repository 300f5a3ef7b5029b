/** The service manager of all nodes. While a node is enabled, it starts tandemd again 100 ms after each exit. */
import { signal, until } from '../hosts/shell.ts'
import { ended, type NodeTestbed, pidOf, startDaemon, type TestNode } from '../integration/nodeTestbed.ts'

export interface ServiceManager {
  /** Starts tandemd, and starts it again after each exit. */
  enable(node: TestNode): void
  /** Stops no process. After its next exit, tandemd is not started again. */
  disable(node: TestNode): void
  /** Disables the node, sends SIGTERM to tandemd, and waits until both processes of Tandem have ended. */
  stop(node: TestNode): Promise<void>
}

const restartMs = 100
const defaultLimitMs = 20_000

export function startServiceManager(testbed: NodeTestbed): ServiceManager {
  const enabled = new Set<TestNode>()
  function launch(node: TestNode): void {
    const daemon = startDaemon(testbed, node)
    daemon.once('exit', () => {
      setTimeout(() => {
        if (enabled.has(node) && node.host.power && node.daemon === daemon) launch(node)
      }, restartMs)
    })
  }
  return {
    enable(node) {
      if (enabled.has(node)) return
      enabled.add(node)
      launch(node)
    },
    disable: node => void enabled.delete(node),
    async stop(node) {
      enabled.delete(node)
      const daemon = node.daemon!
      await until(`a process of tandemd on ${node.name}`, defaultLimitMs, () => {
        return pidOf(node, 'tandemd') !== undefined || daemon.exitCode !== null
      })
      const pid = pidOf(node, 'tandemd')
      if (pid !== undefined) signal(pid, 'SIGTERM')
      await withTimeLimit(`the exit of tandemd on ${node.name}`, ended(daemon))
      await until(`the exit of tandem-beat on ${node.name}`, defaultLimitMs, () => pidOf(node, 'beat') === undefined)
    },
  }
}

/** Rejects if the promise is still pending after the time limit. */
export async function withTimeLimit<T>(what: string, promise: Promise<T>, limitMs = defaultLimitMs): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<never>((_, reject) => {
    timer = setTimeout(() => reject(new Error(`timed out after ${limitMs / 1000} s, waiting for: ${what}`)), limitMs)
  })
  return Promise.race([promise, timeout]).finally(() => clearTimeout(timer))
}
