/** A fake daemon with given answers, and a terminal that records its output. */
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
// `run` would load these at the first command, and vitest needs many seconds for that on a busy machine.
import '../../src/programs/commands.ts'
import { run } from '../../src/programs/run.ts'
import type { ControlRequest } from '../../src/protocol/requests.ts'
import type { Terminal } from '../../src/system/terminal.ts'

export interface Shown {
  readonly code: number
  readonly out: string
  readonly err: string
}

export interface Fake {
  readonly runDir: string
  /** What it was asked, oldest first. */
  readonly asked: ControlRequest[]
}

type Behaviour = (request: ControlRequest, socket: Socket) => void

/** Answers each request with these lines. A value that is not a string is sent as JSON. */
export function says(...lines: readonly unknown[]): Behaviour {
  return (_, socket) => {
    for (const line of lines) socket.write(`${typeof line === 'string' ? line : JSON.stringify(line)}\n`)
  }
}

/** Runs the body with a fake daemon, and removes the daemon and its folder afterwards. */
export async function withDaemon<T>(behave: Behaviour, body: (fake: Fake) => Promise<T>, socketName = 'control.sock') {
  const runDir = mkdtempSync(join(tmpdir(), 'tandem-cli-'))
  const asked: ControlRequest[] = []
  const open = new Set<Socket>()
  const server = createServer(socket => {
    let pending = ''
    open.add(socket)
    socket.on('error', () => {})
    socket.on('data', data => {
      const lines = (pending + data).split('\n')
      pending = lines.pop() ?? ''
      for (const line of lines) {
        const request = JSON.parse(line) as ControlRequest
        asked.push(request)
        behave(request, socket)
      }
    })
  })
  await new Promise<void>(resolve => server.listen(join(runDir, socketName), resolve))
  try {
    return await body({ runDir, asked })
  } finally {
    for (const socket of open) socket.destroy()
    await new Promise(resolve => server.close(resolve))
    rmSync(runDir, { recursive: true, force: true })
  }
}

export interface Typed {
  readonly isTty?: boolean
  /** Width of the terminal. Default 80. */
  readonly columns?: number
  readonly env?: Readonly<Record<string, string>>
  /** Called with each piece of output. `interrupt` does the same as Ctrl-C. */
  readonly onOut?: (text: string, interrupt: () => void) => void
  readonly question?: Terminal['question']
}

/** Runs a command line. The first word is the name of the program. */
export async function type(words: readonly string[], typed: Typed = {}): Promise<Shown> {
  const { terminal, said } = newTerminal(typed)
  const [called = 'tandem', ...rest] = words
  const code = await run(called, rest, terminal)
  return { code, ...said }
}

/** A new terminal, and its output so far. */
export function newTerminal(typed: Typed = {}) {
  const said = { out: '', err: '' }
  let interrupt = (): void => {}
  const terminal: Terminal = {
    out: text => {
      said.out += text
      typed.onOut?.(text, () => interrupt())
    },
    err: text => {
      said.err += text
    },
    isTty: typed.isTty ?? false,
    columns: () => typed.columns ?? 80,
    rows: () => 24,
    env: typed.env ?? {},
    whenInterrupted: then => {
      interrupt = then
    },
    question: typed.question,
  }
  return { terminal, said }
}
