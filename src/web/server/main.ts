/** The entry point of bin/tandem-page. systemd starts it when a client connects to tandem-page.socket, and it ends when idle. */
import '../../system/noDebugger.ts'
import { parseArgs } from 'node:util'
import { exit } from '../../common/exitCodes.ts'
import { usualFolders } from '../../common/folders.ts'
import { keepOutputWhole } from '../../system/wholeOutput.ts'
import { servePage } from './servePage.ts'

/** systemd passes its sockets from this file descriptor on: see sd_listen_fds(3). */
const firstFd = 3

async function main(): Promise<void> {
  keepOutputWhole()
  const { values } = parseArgs({
    options: {
      'run-dir': { type: 'string', default: usualFolders.runDir },
      'allow-host': { type: 'string', multiple: true, default: [] },
      // In seconds. Longer than the usual interval of Prometheus, so that not each scrape starts a process.
      idle: { type: 'string', default: '20' },
    },
  })
  const count = Number(process.env['LISTEN_PID']) === process.pid ? Number(process.env['LISTEN_FDS']) : 0
  if (!(count > 0))
    throw new Error(
      'only systemd starts this program; type: systemctl enable --now tandem-page.socket, or: tandem page',
    )
  const idleMs = Number(values.idle) * 1000
  if (!(idleMs > 0)) throw new Error('--idle needs a number of seconds, such as --idle 20')

  let idle: NodeJS.Timeout | undefined
  function onCount(open: number): void {
    clearTimeout(idle)
    // systemd keeps the sockets open, and starts this program again for the next client.
    if (open === 0) idle = setTimeout(() => process.exit(), idleMs)
  }
  const listen = Array.from({ length: count }, (_, at) => ({ fd: firstFd + at }))
  await servePage({ runDir: values['run-dir'], allowHost: values['allow-host'], listen, onCount })
  onCount(0)
}

main().catch((error: Error) => {
  process.stderr.write(`tandem-page: ${error.message}\n`)
  process.exit(exit.failed)
})
