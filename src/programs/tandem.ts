/** The entry point of bin/tandem, also under its other names (hb_takeover, cl_status, ...). */
import '../system/noDebugger.ts'
import { writeFileSync } from 'node:fs'
import { safeForTerminal, type Terminal } from '../system/terminal.ts'
import { keepOutputWhole } from '../system/wholeOutput.ts'
import { run } from './run.ts'

const terminal: Terminal = {
  out: text => process.stdout.write(safeForTerminal(text)),
  err: text => {
    process.stderr.write(safeForTerminal(text))
    if (process.env['DRBD_RESOURCE'] !== undefined) logBesideDrbd(safeForTerminal(text))
  },
  isTty: process.stdout.isTTY === true,
  columns: () => process.stdout.columns ?? 80,
  rows: () => process.stdout.rows ?? 24,
  env: process.env,
  whenInterrupted: then => {
    process.once('SIGINT', then)
    process.once('SIGTERM', then)
  },
  // Node.js loads several modules at the first use of stdin.
  get question() {
    return process.stdin.isTTY ? question : undefined
  },
}

async function question(text: string, how?: { readonly hidden: boolean }): Promise<string> {
  const { outputNow } = await import('../system/program.ts')
  // stty leaves line editing and Ctrl-C to the terminal. Node.js restores the settings if a signal ends it.
  const echo = (mode: string): unknown =>
    how?.hidden && outputNow('stty', [mode], { stdio: ['inherit', 'ignore', 'ignore'] })
  echo('-echo')
  terminal.err(text)
  return new Promise(resolve => {
    const end = (line?: unknown): void => {
      process.stdin.off('data', end).off('end', end).pause()
      echo('echo')
      if (how?.hidden || line === undefined) terminal.err('\n')
      resolve(String(line ?? ''))
    }
    if (process.stdin.readableEnded) end()
    else process.stdin.on('data', end).on('end', end).resume()
  })
}

/**
 * Writes a message to the kernel log, where DRBD logs too. DRBD runs tandem-drbd-fence without stderr, so the message would
 * otherwise be lost.
 */
function logBesideDrbd(text: string): void {
  try {
    writeFileSync('/dev/kmsg', `<4>${text}`)
  } catch {
    // Ignore the error: the write fails without root and in containers, and DRBD needs only our exit code.
  }
}

/** The shell script in bin/ passes the name under which it was started as first argument: `--called=NAME`. */
const [first = '', ...rest] = process.argv.slice(2)
const named = first.startsWith('--called=')
const called = named ? first.slice('--called='.length) : (process.argv[1] ?? 'tandem')
const words = named ? rest : process.argv.slice(2)

let isOutputLost = false
keepOutputWhole(error => {
  // A reader that leaves early (`tandem push | head -1`) is no error, and must not interrupt a change.
  if (error.code !== 'EPIPE' && !isOutputLost) {
    isOutputLost = true
    terminal.err(`tandem: the output cannot be written: ${error.message}\n`)
  }
  if (words.some(word => word === '--watch' || /^-[a-z]*w[a-z]*$/.test(word))) end(0)
})

function end(code: number): never {
  process.exit(code === 0 && isOutputLost ? 1 : code)
}

run(called, words, terminal).then(end, (error: unknown) => {
  terminal.err(`tandem: internal error, please report it: ${error instanceof Error ? error.stack : error}\n`)
  process.exit(1)
})
