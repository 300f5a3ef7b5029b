/** The main program of tandemd: reads the configuration files, runs this node, and answers the `tandem` command. */
import '../system/noDebugger.ts'
import { fail } from '../daemon/host/fatal.ts'
import { readOptions } from '../daemon/host/options.ts'
import { aliveFileWriter, openService } from '../daemon/host/service.ts'
import { openManager } from '../daemon/manager.ts'
import { answerAsReader, isReader } from '../daemon/reload/reader.ts'
import { startUp } from '../daemon/startup.ts'
import { keepOutputWhole } from '../system/wholeOutput.ts'
import { openFeatures } from './features.ts'

async function main(): Promise<void> {
  keepOutputWhole()
  // Ignore write errors. Otherwise tandemd would crash if its terminal is closed.
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined)
  const options = readOptions()
  if (process.getuid?.() !== 0) return fail('must be run as root: it configures addresses and starts services', 1)
  const service = openService(process.env['TANDEM_NOTIFY_FD'], undefined, aliveFileWriter(options['run-dir']))
  const startup = await startUp(options)
  const manager = await openManager(startup, service, openFeatures)

  manager.start()
  for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, manager.shutDown)
  // `systemctl restart` sends SIGUSR2, also during an upgrade.
  process.on('SIGUSR2', manager.endForRestart)
  process.on('SIGHUP', manager.reload)
  service.ready()
}

if (isReader()) answerAsReader()
else main().catch((error: Error) => fail(error.stack ?? error.message, 1))
