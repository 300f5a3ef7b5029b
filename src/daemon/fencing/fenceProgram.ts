/** Runs a fence program once. The protocol is that of Debian's package fence-agents, see FenceAgentAPI. */

import { rmSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { isPasswordName } from '../../common/untrustedText.ts'
import type { FenceDevice } from '../../config/settings.ts'
import { linesOf } from '../../config/text.ts'
import { type Clock, withTimeLimit } from '../../system/clock.ts'
import { logName } from '../../system/logs.ts'
import { explain, type Ran } from '../../system/ran.ts'
import { endEarlier, type RunProgram, runner } from '../../system/runner.ts'
import { decode } from '../../system/text.ts'
import type { boardProxies } from './boardProxy.ts'

export interface CallOptions {
  readonly timeoutMs: number
  /** See `RunRequest`. */
  readonly isDeadline?: boolean
  /** Ends the program and its child processes early. A program that still waits for its start is not started. */
  readonly cancel?: AbortSignal | undefined
}

export interface Called {
  /** The exit code; undefined: the program did not end by itself. */
  readonly code: number | undefined
  /** What happened, for operators. It contains no password. */
  readonly text: string
  /** The board has a certificate that this node does not trust. */
  readonly isStranger?: boolean
}

/** Runs the program of a power switch with one action. Never rejects. */
export type CallDevice = (device: FenceDevice, action: 'status' | 'off' | 'on', options: CallOptions) => Promise<Called>

const readLimitMs = 2_000
const graceMs = 1_000

export function openFencePrograms(
  logDir: string,
  clock: Clock,
  proxyFor?: ReturnType<typeof boardProxies>,
): CallDevice {
  let run: RunProgram | undefined
  // End the fence programs that an earlier tandemd has left running. One might still wait for a slow device, and switch the node
  // off after it has booted again.
  const isFree = endEarlier(logDir, clock)
  return async (device, action, { timeoutMs, isDeadline, cancel }) => {
    const command = sayDevice(device)
    try {
      await isFree
      const parameters = await valuesOf(device)
      run ??= runner(logDir, clock)
      // Label a status query as `monitor`: the runner lets that action run in parallel with others, so it need not wait for an
      // "off".
      const request = { resource: command, action: action === 'status' ? 'monitor' : action }
      using proxy = await proxyFor?.(device)
      // The proxy has checked the board, and has no certificate that the program could check.
      const ofProxy = proxy ? ([['ssl_insecure', '1']] as const) : []
      const input = inputFor(new Map([...parameters, ...ofProxy]), action)
      const limits = { timeoutMs, isDeadline, graceMs, ...(cancel && { cancel }) } as const
      // On a busy host, the usual priority would let the turn end before the program has answered.
      const keeps = isDeadline ? 'priority' : undefined
      const ran = await run({
        ...request,
        file: device.program,
        args: [],
        input,
        keeps,
        isParsed: true,
        ...limits,
        ...(proxy && { env: proxy.env }),
      })
      rmSync(join(logDir, logName(request.resource, request.action)), { force: true }) // it may contain the password
      const output = withoutNoise(withoutValues(ran.output, device, parameters))
      const failure = proxy?.failure()
      if (failure && (failure.isStranger || codeOf(ran) === 1))
        return { ...failure, code: undefined, text: `${command}: ${failure.text}` }
      const isStranger = !ran.ok && ran.output.includes('CERTIFICATE_VERIFY_FAILED')
      return { code: codeOf(ran), text: explain({ ...ran, command, output }), ...(isStranger && { isStranger }) }
    } catch (error) {
      return { code: undefined, text: `${command}: ${(error as Error).message}` }
    }
  }
}

/** A shell that cannot read its script ends with 2, which would mean "off". */
function codeOf({ end, fault, output }: Ran): number | undefined {
  const isFromShell = fault !== undefined && /syntax error|illegal |bad substitution|numeric argument/i.test(output)
  return end.by === 'exit' && !isFromShell ? end.code : undefined
}

/** The device as in ha.cf, but without passwords. */
export const sayDevice = ({ program, parameters }: FenceDevice): string =>
  [
    program,
    ...[...parameters].filter(([name, value]) => !isSecret(name, value)).map(([name, value]) => `${name}=${value}`),
  ].join(' ')

const isSecret = (name: string, value: string): boolean => value.startsWith('@') || isPasswordName(name)

async function valuesOf({ parameters }: FenceDevice): Promise<ReadonlyMap<string, string>> {
  const read = async (value: string): Promise<string> => {
    if (!value.startsWith('@')) return value
    const file = value.slice(1)
    const bytes = await withTimeLimit(readFile(file), readLimitMs, `${file} cannot be read: the disk does not answer`)
    const decoded = decode(bytes)
    if ('unreadable' in decoded) throw new Error(`${file} cannot be read: ${decoded.unreadable}; ${decoded.fix}`)
    const [line = ''] = linesOf(decoded.text)
    if (line === '') throw new Error(`the first line of ${file} is empty`)
    return line
  }
  return new Map(await Promise.all([...parameters].map(async ([name, value]) => [name, await read(value)] as const)))
}

/**
 * The standard input of the program. `action` comes last, so that no parameter can override it. It must never be missing: the
 * default action is a reboot.
 */
const inputFor = (parameters: ReadonlyMap<string, string>, action: string): string =>
  [...[...parameters].map(([name, value]) => `${name}=${quoted(value)}`), `action=${action}`, ''].join('\n')

/** Quotes a value that would otherwise be changed: fence programs strip blanks around a value, and then one pair of quotes. */
const quoted = (value: string): string => (/^\s|\s$|^".*"$/.test(value) ? `"${value}"` : value)

function withoutValues(output: string, { parameters }: FenceDevice, values: ReadonlyMap<string, string>): string {
  const secrets = [...parameters].filter(([name, value]) => isSecret(name, value)).map(([name]) => values.get(name)!)
  return secrets
    .filter(secret => secret !== '')
    .sort((a, b) => b.length - a.length) // one secret may be part of another one
    .reduce((text, secret) => text.replaceAll(secret, '***'), output)
}

/** Reduces an error message to its cause: removes the timestamp, and the fixed phrases that Debian's programs add. */
const withoutNoise = (output: string): string =>
  output
    .replace(/^.*Please use '-h' for usage.*$/gm, '')
    .replace(/^[\d-]+ [\d:,]+ [A-Z]+: /gm, '')
    .replace(/HTTPS?ConnectionPool.*?\(Caused by \w+\(['"]?(<.*?>[:,'" ]+)?/g, '')
