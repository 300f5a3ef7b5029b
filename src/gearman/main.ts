/** tandem-gearman: a bridge from the query socket of Nagios 4 to gearmand. It shares no state with the cluster manager. */
import '../system/noDebugger.ts'
import { createHash } from 'node:crypto'
import { readFileSync, write } from 'node:fs'
import { hostname } from 'node:os'
import { getSystemErrorMap } from 'node:util'
import { keepOutputWhole, limitWaitForReader } from '../system/wholeOutput.ts'
import { serve } from './bridge.ts'
import { dispatcher } from './dispatch.ts'
import { keyOf } from './jobText.ts'
import { readNagiosConfig } from './nagiosConfig.ts'
import { type BridgeOptions, gearmanCommand } from './options.ts'

const log = (line: string): void => void process.stderr.write(`tandem-gearman: ${line}\n`)

function readKey(path: string): Buffer {
  const key = keyOf(readFileSync(path))
  if (key === undefined) throw new Error(`${path}: the first line is empty; type: openssl rand -base64 24 >${path}`)
  return key
}

/** Reads the file of an option. On an error, exits with the code that keeps systemd from starting this program again. */
function load<T>(option: string, path: string, read: (path: string) => T): T {
  try {
    return read(path)
  } catch (error) {
    const { errno = 0, message } = error as NodeJS.ErrnoException
    const why = getSystemErrorMap().get(errno)?.[1]
    log(why === undefined ? message : `${path}: ${why}; give ${option} a file that the user of Nagios can read`)
    process.exit(6)
  }
}

/** Sends a message to systemd, through the socket that bin/notify has opened. */
function notify(message: string): void {
  if (process.env.TANDEM_NOTIFY_FD) write(Number(process.env.TANDEM_NOTIFY_FD), message, () => undefined)
}

keepOutputWhole()
const { queue, keyFile, nagiosConfig, local = [] } = gearmanCommand().parse().opts<BridgeOptions>()
const key = keyFile === undefined ? undefined : load('--key-file', keyFile, readKey)
const nagios = load('--nagios-config', nagiosConfig, readNagiosConfig)
if (key === undefined) log('checks and results are not encrypted; to encrypt them, add --key-file FILE')
if (process.getuid?.() === 0) log('local checks run as root; start this program as the user of Nagios instead')

// Each Nagios needs its own queue for results. The name survives a restart, so that no results stay in gearmand for ever.
const resultQueue = `tandem_${hostname()}_${createHash('sha256').update(nagios.querySocket).digest('hex').slice(0, 8)}`
const stop = new AbortController()
for (const signal of ['SIGTERM', 'SIGINT']) process.on(signal, () => stop.abort())
limitWaitForReader()
notify('READY=1')
setInterval(notify, 1_000, 'WATCHDOG=1')

const run = dispatcher({ ...queue, key, resultQueue, local, stop: stop.signal }, log)
void serve(nagios, { run, log, stop: stop.signal }).then(() => process.exit(0))
