/** `npm run demo`: causes faults one after the other and prints what happens; with `--json` also the figures. */

import { appendFileSync, readFileSync, writeFileSync } from 'node:fs'
import { parseArgs, styleText } from 'node:util'
import { type MeasuredCluster, roles, startServing } from '../test/hosts/measuredCluster.ts'
import { inNetwork } from '../test/hosts/place.ts'
import { closeOnSignal, serviceAddress, setUp } from '../test/hosts/setup.ts'
import { nowMs, run } from '../test/hosts/shell.ts'
import type { Row } from '../test/hosts/stats.ts'
import { beatStopped, bothKilled, bothStopped, type Case, daemonKill, powerLoss, takeover } from './cases.ts'

/** The same times as in etc-examples/demo/ha.cf. */
const timing = { keepaliveMs: 500, warntimeMs: 1500, deadtimeMs: 5000 }

interface DemoCase {
  readonly key: string
  readonly title: string
  readonly run: Case
  /** The result, one sentence for each line. */
  conclusions(row: Row): readonly string[]
}

const outageText = (row: Row): string => `The client had no service for ${row['outage_ms']} ms.`

const demoCases: readonly DemoCase[] = [
  {
    key: 'crash',
    title: 'The active host loses power',
    run: powerLoss,
    conclusions: row => [
      outageText(row),
      `The deadtime of ${row['deadtime_ms']} ms started at the last heartbeat, ${row['since_heartbeat_ms']} ms before the fault.`,
      `The takeover took another ${row['overhead_ms']} ms.`,
      'The old host is running again. The service stays on the other one (auto_failback off).',
    ],
  },
  {
    key: 'takeover',
    title: 'An administrator moves the service back',
    run: takeover,
    conclusions: row => [outageText(row), `The command took ${row['command_ms']} ms.`],
  },
  {
    key: 'daemonKill',
    title: 'The daemons are killed, one after the other, and started again',
    run: daemonKill,
    conclusions: row => [
      outageText(row),
      row['duplicate'] ? 'THE ADDRESS WAS ON BOTH HOSTS.' : 'The address was never on two hosts.',
    ],
  },
  {
    key: 'bothKilled',
    title: 'Both daemons are killed and not started again; the host keeps running',
    run: bothKilled,
    conclusions: leaseConclusions,
  },
  { key: 'bothStopped', title: 'Both daemons are paused', run: bothStopped, conclusions: leaseConclusions },
  {
    key: 'beatStopped',
    title: 'Only the heartbeat process is paused',
    run: beatStopped,
    conclusions: leaseConclusions,
  },
]

function leaseConclusions(row: Row): readonly string[] {
  return [
    `The address was removed from the old host after ${row['released_ms']} ms and added to the other one after ${row['taken_ms']} ms.`,
    outageText(row),
    row['overlap_ms'] === 0 ? 'It was never on two hosts.' : `IT WAS ON TWO HOSTS FOR ${row['overlap_ms']} ms.`,
  ]
}

/** True if the address was on two hosts at the same time. This must never happen. */
const onTwoHosts = (row: Row): boolean => row['duplicate'] === true || Number(row['overlap_ms'] ?? 0) > 0

/** `root`: the folder of the source tree, with built programs. Returns exit code 1 if an address was on two hosts. */
export async function demo(root: string, argv: readonly string[], fromMs = nowMs()): Promise<number> {
  const { values } = parseArgs({
    args: [...argv],
    options: { json: { type: 'boolean' }, record: { type: 'string' }, only: { type: 'string' } },
  })
  const paint = (style: Parameters<typeof styleText>[0], text: string) =>
    process.stdout.isTTY && !process.env['NO_COLOR'] ? styleText(style, text) : text
  const print = (text: string) => console.log(text)
  const say = (text: string) => print(`${((nowMs() - fromMs) / 1000).toFixed(1).padStart(7)} s  ${text}`)
  const { record } = values
  if (record !== undefined) writeFileSync(record, '')
  const recorder = record === undefined ? () => {} : (line: string) => appendFileSync(record, `${toJson(line)}\n`)

  print(paint('bold', 'Tandem: two hosts, alpha and beta; one service: an address and a web server'))
  const cluster = await setUp({ root, timing, live: true, say, record: recorder })
  closeOnSignal(cluster.testbed.close)
  const results: Record<string, Row> = {}
  try {
    say('alpha and beta are switched on; tandemd starts on both')
    await startServing(cluster)
    await printActiveHost(cluster, say)
    const wanted = values.only?.split(',')
    const selected = demoCases.filter(one => wanted?.includes(one.key) ?? true)
    for (const [i, demoCase] of selected.entries()) {
      print(`\n${paint('bold', `${i + 1}. ${demoCase.title}`)}`)
      const row = await demoCase.run(cluster)
      results[demoCase.key] = row
      for (const line of demoCase.conclusions(row)) say(paint(onTwoHosts(row) ? 'red' : 'green', line))
      await printActiveHost(cluster, say)
    }
    print('')
  } catch (error) {
    printLogs(cluster, text => print(text))
    throw error
  } finally {
    await cluster.testbed.close()
    say('the hosts, the network and the files of the demo have been removed')
  }
  if (values.json) print(JSON.stringify(results))
  return Object.values(results).some(onTwoHosts) ? 1 : 0
}

async function printActiveHost(cluster: MeasuredCluster, say: (text: string) => void): Promise<void> {
  const page = await run(inNetwork(cluster.testbed.client, ['perl', '-e', webClient, serviceAddress])).catch(
    () => 'nothing',
  )
  say(`${roles(cluster).active.name} is active; the client reads this web page: "${page.trim()}"`)
}

/** Prints the last line of the web page. Uses Perl, because every Debian system has it. */
const webClient = `use IO::Socket::INET;
my $s = IO::Socket::INET->new(PeerAddr => "$ARGV[0]:80", Timeout => 3) or die "no web server: $!\\n";
print $s "GET / HTTP/1.0\\r\\n\\r\\n"; my @lines = <$s>; print $lines[-1];`

/** Prints the end of each log, to explain a failure. */
function printLogs(cluster: MeasuredCluster, print: (text: string) => void): void {
  for (const host of cluster.testbed.hosts) {
    const log = readFileSync(`${host.dir}/tandemd.log`, 'utf8').trimEnd().split('\n').slice(-25)
    print(`\n--- ${host.name}: end of tandemd.log`)
    for (const line of log) print(`    ${line}`)
  }
}

const kinds: Record<string, string> = {
  R: 'answer',
  A: 'address',
  W: 'who-has',
  G: 'announcement',
  H: 'heartbeat',
  N: 'note',
}

/** Converts a line of observer.pl to a JSON object. */
function toJson(line: string): string {
  const [kind = '', at, ...rest] = line.split(' ')
  if (kind === 'N') return JSON.stringify({ kind: 'note', t: Number(at), text: rest.join(' ') })
  const [host, second, third] = rest
  const named =
    kind === 'R'
      ? { question: Number(second), asked: Number(third) }
      : kind === 'A'
        ? { change: second, address: third }
        : kind === 'W'
          ? { question: Number(second) }
          : kind === 'H'
            ? { to: second }
            : { address: second }
  return JSON.stringify({ kind: kinds[kind] ?? kind, t: Number(at), host, ...named })
}
