/** The process of the primary hangs, on whole nodes: status must report it in time, and there must never be a second primary. */
import { setTimeout as sleep } from 'node:timers/promises'
import { runIn } from '../hosts/host.ts'
import {
  group,
  type NodeTestbed,
  openNodes,
  patienceMs,
  peer,
  runs,
  status,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { type Member, name, newMember, problemsOf, startTandem, untilReplicated } from './member.ts'
import { runTandem } from './typed.ts'

export interface Standstill {
  /** Time from SIGSTOP until status reported it. */
  readonly detectedMs: number
  /** The longest status request on either node, and the longest time without a heartbeat. */
  readonly statusMs: number
  readonly silenceMs: number
  readonly problem: string
  /** The final state of the group, with the reason and the command in status. */
  readonly group: string
}

export async function standstill(print: (line: string) => void): Promise<Standstill> {
  const testbed = await openNodes(['db1', 'db2'])
  try {
    await testbed.gateway()
    return await runTest(testbed, print)
  } finally {
    await testbed.close()
  }
}

async function runTest(testbed: NodeTestbed, print: (line: string) => void): Promise<Standstill> {
  const [db1, db2] = [
    await newMember(testbed, testbed.node('db1'), 1),
    await newMember(testbed, testbed.node('db2'), 2),
  ]
  for (const one of [db1, db2]) startTandem(testbed, one, 'mysql-pair')
  await untilStatus(db1.node, 'the first start', runs(name, 'db1'), 60_000)
  await untilReplicated(db1, db2)
  const watching = watch(db1, db2)
  const began = performance.now()
  await signal(db1, 'STOP')
  const seen = await untilStatus(db1.node, 'the problem in status', one => silent.test(problemsOf(one)), patienceMs)
  const detectedMs = Math.round(performance.now() - began)
  const problem =
    problemsOf(seen)
      .split('\n')
      .find(text => silent.test(text)) ?? ''
  const stuck = await untilStatus(db1.node, 'the blocked group', one => group(one, name).state === 'blocked', 90_000)
  const { why = '', fix = '' } = group(stuck, name)
  print(`after ${Math.round(performance.now() - began)} ms: ${why}; ${fix}`)
  if ((await db2.server.value('SELECT @@read_only')) !== '1') throw new Error('there are two primaries')
  const { statusMs, silenceMs } = await watching.end()
  await signal(db1, 'CONT')
  const { code, out } = await runTandem(testbed, db1.node, 'clear', name)
  if (code !== 0) throw new Error(`clear: ${code} ${out}`)
  await untilStatus(
    db1.node,
    'the primary after the command clear',
    one => ['db1', 'db2'].some(node => runs(name, node)(one)),
    60_000,
  )
  return { detectedMs, statusMs, silenceMs, problem, group: `blocked: ${why}; ${fix}` }
}

const silent = /does not answer within 5 s/

/** Uses the process id in the namespace of the host, as in the pid file. */
const signal = ({ node, server }: Member, name: string): Promise<string> =>
  runIn(node.host, ['sh', '-c', `kill -${name} $(cat ${server.dir}/mysqld.pid)`])

/** Repeatedly requests the status of both nodes, and measures the requests and the time without heartbeats. */
function watch(...members: readonly Member[]): { end(): Promise<{ statusMs: number; silenceMs: number }> } {
  let ended = false
  const longest = { statusMs: 0, silenceMs: 0 }
  const work = async ({ node }: Member, other: Member): Promise<void> => {
    while (!ended) {
      const began = performance.now()
      const seen = await status(node)
      longest.statusMs = Math.max(longest.statusMs, Math.round(performance.now() - began))
      const { silentS = 0 } = seen === undefined ? {} : peer(seen, other.node.name)
      longest.silenceMs = Math.max(longest.silenceMs, Math.round(1_000 * silentS))
      await sleep(50)
    }
  }
  const [one, other] = members as [Member, Member]
  const all = Promise.all([work(one, other), work(other, one)])
  return {
    async end() {
      ended = true
      await all
      return longest
    },
  }
}
