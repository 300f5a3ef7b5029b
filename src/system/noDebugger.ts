/**
 * On SIGUSR1, Node.js opens its debugger on 127.0.0.1:9229 without a password: every local user could then run commands as this
 * process. A handler for the signal prevents that. So each program imports this file before all others.
 */
import { createRequire } from 'node:module'
import { basename } from 'node:path'

const name = basename(process.argv[1] ?? 'tandem', '.cjs')

process.on('SIGUSR1', () => {
  const why = 'In Heartbeat this signal raised the log level; Tandem always records its decisions ("tandem explain")'
  process.stderr.write(`${name}: SIGUSR1 is ignored. ${why}\n`)
})

/**
 * During the first 50 ms or so of a process, the handler above is not installed yet, and SIGUSR1 still opens the debugger. So after
 * this delay the process checks once whether the debugger is open, and exits if it is.
 */
const settledMs = 1_000

setTimeout(() => {
  if (!process.features.inspector) return
  // `import()` would keep the loader for ES modules in memory.
  const inspector: typeof import('node:inspector') = createRequire(process.execPath)('node:inspector')
  if (inspector.url() === undefined || process.execArgv.some(word => word.startsWith('--inspect'))) return
  process.stderr.write(`${name}: the debugger of Node.js is open to all users of this host, so this process exits\n`)
  process.exit(1)
}, settledMs).unref()
