/** Runs inside a virtual machine. Carries out one request per line of its input with the real agents, and prints the answer. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync } from 'node:fs'
import { createInterface } from 'node:readline'
import type { BindContext, Bound } from '../../src/agents/base/agent.ts'
import { isProblem } from '../../src/agents/base/results.ts'
import { createHost } from '../../src/agents/host.ts'
import { earlyContext, resolve } from '../../src/agents/resolve.ts'
import { look } from '../../src/cli/check/live.ts'
import type { GroupName, NodeId, Timing } from '../../src/common/types.ts'
import { usualOperations } from '../../src/config/operations.ts'
import { heldFileText } from '../../src/daemon/host/held.ts'
import { scriptFinder } from '../../src/files/readFiles.ts'

export interface Request {
  readonly op: 'sh' | 'start' | 'stop' | 'kill' | 'monitor' | 'check' | 'about' | 'held'
  /** The shell script, or the resource as in haresources. */
  readonly text: string
  readonly movingFolders?: readonly string[]
  readonly stopTimeoutMs?: number
}

const host = createHost({ runDir: mkdtempSync('/run/driver-'), leaseSeconds: 0, report: () => {} })
const bounds = new Map<string, Bound>()

function bind({ text, movingFolders = [], stopTimeoutMs }: Request): Bound {
  const key = JSON.stringify([text, movingFolders, stopTimeoutMs])
  const [agent = '', ...args] = text.split('::')
  const resource = { name: text, agent, args, address: false }
  const operations = { ...usualOperations, stopTimeoutMs }
  const context: BindContext = { ...earlyContext(resource, 'n1' as NodeId, '/etc/ha.d'), movingFolders, operations }
  const bound = bounds.get(key) ?? resolve(resource, context, host)
  if (isProblem(bound)) throw new Error(bound.problem)
  bounds.set(key, bound)
  return bound
}

async function answer(request: Request): Promise<unknown> {
  if (request.op === 'sh') {
    const { status, stdout, stderr } = spawnSync('bash', ['--norc', '-ec', request.text], { encoding: 'utf8' })
    if (status !== 0) throw new Error(`${request.text}: exit code ${status}: ${stdout}${stderr}`)
    return stdout.trim()
  }
  const bound = bind(request)
  switch (request.op) {
    case 'start':
      return bound.start(host, { holdUntilMs: undefined })
    case 'stop':
      return bound.stop(host)
    case 'kill':
      return bound.kill!(host)
    case 'monitor':
      return bound.monitor(host)
    case 'check':
      return (await look(bound, host)).findings.map(({ level, text }) => `${level}: ${text}`)
    case 'about': {
      const isKnownToDaemon = scriptFinder('/etc/ha.d')(request.text.replace(/^systemd::/, ''))
      return { kind: bound.kind, ...bound.timeouts, isKnownToDaemon, troubles: bound.troubles?.() }
    }
    case 'held': {
      const timing = { keepaliveMs: 1_000, deadtimeMs: 30_000 } as Timing
      const held = {
        timing,
        graceMs: 30_000,
        hangLimitMs: 27_000,
        restartLimitMs: 10_000,
        beatPid: undefined,
        groups: ['g' as GroupName],
        untouched: [],
      }
      return heldFileText({ ...held, lastStops: () => [bound.lastStop!(host)!] }, () => '')
    }
  }
}

async function serve(): Promise<void> {
  for await (const line of createInterface({ input: process.stdin })) {
    const { id, ...request } = JSON.parse(line) as Request & { readonly id: number }
    const told = await answer(request).then(
      value => ({ value }),
      (error: Error) => ({ error: error.message }),
    )
    console.log(JSON.stringify({ id, ...told }))
  }
  host.close()
}

void serve()
