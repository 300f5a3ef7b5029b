/** Starts programs that look at the network, such as `ip`, and reads their output; and tries TCP connections. */
import { randomBytes } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { connect } from 'node:net'
import type { Clock } from './clock.ts'
import { fixedEnvironment, startProcess } from './program.ts'

export interface Probe {
  kill(): void
}

export interface ProbeEvents {
  /** Called once, after the end of the program. `missing`: it is not installed. */
  ended(output: string, missing: boolean): void
}

export type StartProbe = (file: string, args: readonly string[], events: ProbeEvents) => Probe

/** Enough for `ip` to list thousands of addresses. */
const longestOutput = 4 * 1024 * 1024

export const realProbe: StartProbe = (file, args, events) => {
  // `detached` gives the program its own process group, so that a Ctrl-C in the terminal of tandemd does not end it.
  const stdio = ['ignore', 'pipe', 'pipe'] as const
  const child = startProcess(file, args, { stdio: [...stdio], cwd: '/', env: fixedEnvironment(), detached: true })
  let output = ''
  let over = false
  const end = (missing: boolean): void => {
    if (over) return
    over = true
    events.ended(output, missing)
  }
  for (const stream of [child.stdout, child.stderr]) {
    stream?.setEncoding('utf8')
    stream?.on('error', () => {})
    stream?.on('data', (chunk: string) => {
      if (over) return
      output += chunk
      if (output.length > longestOutput) child.kill('SIGKILL')
    })
  }
  child.on('error', (error: NodeJS.ErrnoException) => {
    output += `${file}: ${error.message}\n`
    end(error.code === 'ENOENT')
  })
  child.on('close', () => end(false))
  return { kill: () => void child.kill('SIGKILL') }
}

/** For connections that only show whether a host answers. A refused connection is an answer as well. */
export const sshPort = 22

/**
 * Calls back once when the host accepts or refuses the connection; never if it does not answer. Returns a function that cancels
 * the attempt.
 */
export type TryConnect = (address: string, answered: (what: string) => void, port?: number) => () => void

const answers: Readonly<Record<string, string>> = { ECONNREFUSED: 'refused', ECONNRESET: 'refused' }

export const tryConnect: TryConnect = (address, answered, port = sshPort) => {
  const socket = connect({ host: address, port })
  socket.on('connect', () => {
    answered('accepted')
    socket.destroy()
  })
  socket.on('error', (error: NodeJS.ErrnoException) => {
    const what = answers[error.code ?? '']
    if (what !== undefined) answered(what)
  })
  return () => void socket.destroy()
}

/**
 * sshd 9.8 and later counts a second against a source address for each connection without a login, and locks it out when 15 have
 * piled up. Each second that passes takes one away.
 */
const restPerConnectionMs = 1_500

/** After a host has accepted a connection, that answer stands until sshd has forgiven it, and no other connection is made. */
export function sparingly(tryConnect: TryConnect, clock: Pick<Clock, 'nowMs' | 'after'>): TryConnect {
  const accepted = new Set<string>()
  let untilMs = Number.NEGATIVE_INFINITY
  return (address, answered) => {
    if (clock.nowMs() < untilMs) return accepted.has(address) ? clock.after(0, () => answered('accepted')) : () => {}
    accepted.clear()
    return tryConnect(address, what => {
      if (what === 'accepted') {
        accepted.add(address)
        untilMs = Math.max(untilMs, clock.nowMs()) + restPerConnectionMs
      }
      answered(what)
    })
  }
}

const echoMs = 400

/** Whether a datagram to this address arrives at this host, as it does at the public address of a host behind NAT. */
export function comesBack(address: string): Promise<boolean> {
  return new Promise(resolve => {
    const socket = createSocket(address.includes(':') ? 'udp6' : 'udp4')
    const nonce = randomBytes(16)
    // `setImmediate` lets a delayed tandemd read a datagram that has arrived.
    const timer = setTimeout(() => setImmediate(() => end(false)), echoMs)
    let over = false
    function end(isBack: boolean): void {
      if (over) return
      over = true
      clearTimeout(timer)
      socket.close()
      resolve(isBack)
    }
    socket.on('error', () => end(false))
    socket.on('message', message => message.equals(nonce) && end(true))
    socket.bind(0, () => socket.send(nonce, socket.address().port, address))
  })
}
