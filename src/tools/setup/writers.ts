/** Test clients that write while the service moves, and afterwards look for each write that was confirmed to them. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { tenths } from '../../common/duration.ts'
import { allInOrder, attempt, Failure, failure } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import { clean } from '../../common/untrustedText.ts'
import { longestGapMs } from '../../features/drill/clientProbe.ts'
import { failureOf, notFinished, type Remote } from '../../remote/remote.ts'
import { shell } from './shell.ts'
import { patient, printedLines, type Step, script, undoneBy } from './steps.ts'
import type { Client } from './survey.ts'

export function fileClient(mount: string): Client {
  const call = (verb: string): string => `set -- ${verb} ${shellWord(mount)} "$@"\n${shell('file-client')}`
  return {
    where: `to ${mount}`,
    isRemote: false,
    prepare: call('prepare'),
    write: call('write'),
    read: call('read'),
    remove: call('remove'),
  }
}

/** A condition for the shell: this node has the service address. */
const serves = (address: string): string => `[ -n "$(ip -o addr show to ${address})" ]`

/** The password comes as input, because each user of a host can read a command line. */
const withPassword = (text: string): string => `read -r password\n${text}`

/** The ending satisfies the usual rules for passwords. MySQL takes at most 32 bytes for replication. */
export const newPassword = (): string => `${randomBytes(18).toString('base64url')}-Aa1`

const globalAddresses = `ip -o addr show scope global | awk '{ sub("/.*", "", $4); print $4 }'`

/** The steps that let the client write. Each node has the undo, because the service may be on either by then. */
export const clientSteps = (nodes: readonly Remote[], address: string, client: Client, password: string): Step[] =>
  nodes.map((remote, at) => ({
    node: remote.name,
    says: `prepare a test client that writes ${client.where}`,
    async run() {
      const own = await allInOrder(nodes.map(node => printedLines(node, globalAddresses)))
      const hosts = `hosts=${shellWord([...new Set([address, ...own.flat()])].join(' '))}\n`
      if (at === 0)
        await script(remote, hosts + withPassword(client.prepare), [], { ...patient, input: `${password}\n` })
      if (client.access) await script(remote, hosts + client.access.add)
    },
    ...undoneBy(remote, `(${client.access?.remove ?? ':'}\n)\n${serves(address)} || exit 0\n${client.remove}`),
  }))

const pauseMs = 100
const longestPauseMs = 2_000
const patienceMs = 60_000

export interface Writer {
  readonly client: Client
  /** Waits until a write from that node is confirmed; from any, if the client is not remote. */
  next(from?: string): Promise<void>
  /** Ends the writes, also if the holder of the data was not reached. Returns a sentence about them, or throws it if one is missing. */
  judge(holder: Remote | Failure): Promise<string>
}

/** Writes from each node until `judge`. A write counts only if this process has got its answer. */
export function keepWriting(nodes: readonly Remote[], address: string, client: Client, password: string): Writer {
  const confirmed = new Map<number, number>()
  /** By node: when the last write began that was confirmed, and why the last one has failed. */
  const [confirmedMs, failures] = [new Map<string, number>(), new Map<string, string>()]
  const text = withPassword(`${client.isRemote ? '' : serves(address)}\n${client.write}`)
  let [count, isOn] = [0, true]
  const loop = async (remote: Remote): Promise<void> => {
    while (isOn) {
      const [id, beganMs] = [++count, performance.now()]
      const result = await remote.run(['sh', '-ec', text, 'sh', `${id}`], { timeoutMs: 10_000, input: `${password}\n` })
      if (result.code === notFinished.lost) return
      if (result.code === 0) {
        confirmed.set(id, performance.now())
        confirmedMs.set(remote.name, beganMs)
      } else
        failures.set(
          remote.name,
          clean(result.stderr.trim().replace(/^.*unknown (option|variable).*\n/gm, '') || failureOf(result)),
        )
      // On a slow host, the client would otherwise take the processor from the service.
      const tookMs = performance.now() - beganMs
      await sleep(Math.max(Math.min(2 * tookMs, longestPauseMs), result.code === 0 ? pauseMs : 3 * pauseMs))
    }
  }
  const loops = nodes.map(loop)
  return {
    client,
    async next(from) {
      const sinceMs = performance.now()
      const names = from !== undefined && client.isRemote ? [from] : nodes.map(({ name }) => name)
      while (!names.some(name => (confirmedMs.get(name) ?? 0) > sinceMs)) {
        if (performance.now() > sinceMs + patienceMs)
          throw failure`the test client on ${names[0]} cannot write ${client.where}: ${failures.get(names[0]!) ?? 'it gets no answer'}`
        await sleep(pauseMs)
      }
    },
    async judge(holder) {
      isOn = false
      await Promise.all(loops)
      const stored = holder instanceof Failure ? holder : await attempt(printedLines(holder, client.read, [], patient))
      if (stored instanceof Failure) throw failure`the writes ${client.where} cannot be checked: ${stored.message}`
      const { isWhole, says } = judgeWrites(client.where, confirmed, stored)
      if (!isWhole) throw new Failure(says)
      return says
    },
  }
}

/** The result of one client as a sentence, and whether all its confirmed writes are there. */
export function judgeWrites(where: string, confirmed: ReadonlyMap<number, number>, stored: readonly string[]) {
  const found = new Set(stored.map(Number))
  const missing = [...confirmed.keys()].filter(id => !found.has(id)).length
  const timesMs = [...confirmed.values()]
  const gap = tenths((longestGapMs(timesMs, timesMs[0]!, timesMs.at(-1)!) ?? 0) / 1_000)
  const result = missing === 0 ? 'none is missing' : `${missing} of them are MISSING`
  return {
    isWhole: missing === 0,
    says: `${confirmed.size} writes ${where} were confirmed, and ${result}. The longest outage was ${gap}.`,
  }
}
