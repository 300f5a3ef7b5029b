/** tandem-beat --run-dir DIR [--realtime]: the process that sends and receives heartbeats. */
import '../system/noDebugger.ts'
import { parseArgs } from 'node:util'
import { keepOutputWhole, limitWaitForReader } from '../system/wholeOutput.ts'
import { startBeat } from './beat.ts'
import { newHeartbeatWatchdog } from './serviceManager.ts'

keepOutputWhole()
/** Ignore write errors: if the terminal is closed, this process must still send heartbeats. */
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {})

function readOptions(): { runDir: string; realtime: boolean } {
  try {
    const { values } = parseArgs({
      options: { 'run-dir': { type: 'string' }, realtime: { type: 'boolean', default: false } },
    })
    const runDir = values['run-dir']
    if (runDir !== undefined && runDir !== '') return { runDir, realtime: values.realtime }
    return fail('--run-dir is missing', 2)
  } catch (error) {
    return fail((error as Error).message, 2)
  }
}

function fail(text: string, code: number): never {
  process.stderr.write(`tandem-beat: ${text}; usage: tandem-beat --run-dir DIR [--realtime]\n`)
  process.exit(code)
}

process.title = 'tandem-beat'
const options = readOptions()
const watchdog = newHeartbeatWatchdog(process.env['TANDEM_NOTIFY_FD'])
startBeat({ ...options, exit: code => process.exit(code), onActive: watchdog.active }).then(
  beat => {
    limitWaitForReader()
    watchdog.ready()
    process.on('SIGTERM', () => {
      watchdog.ending()
      beat.end()
    })
    process.on('SIGINT', () => beat.end())
    // Do not exit on SIGHUP (the terminal was closed) or SIGUSR2 (operators sent it to Heartbeat to make it log less).
    for (const signal of ['SIGHUP', 'SIGUSR2'] as const) process.on(signal, () => {})
  },
  (error: Error) => {
    process.stderr.write(`tandem-beat: ${error.message}\n`)
    process.exit(1)
  },
)
