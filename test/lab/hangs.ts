/** Programs that hang or are killed: the fault must be reported within its time limit, and nothing else may be delayed. */
import { group, secondGroup } from './files.ts'
import { type GuestName, guests, other } from './lab.ts'
import { ensure, groupIn, type Pair, sleep, statusOf, tandem, until, untilLogged, untilWell } from './pair.ts'
import type { Scenario } from './scenes.ts'

/** Two checks, one every 3 s (agents.ini of the second group), with a time limit of 2 s each, and 4 s for a slow machine. */
const detectionLimitMs = 3_000 + 2_000 + 3_000 + 2_000 + 4_000
/** The time limit of the agent for drbdadm and drbdsetup, except during a start. */
const callLimitMs = 10_000

interface Fault {
  readonly name: string
  readonly unit: string
  readonly signal: 'KILL' | 'STOP'
  readonly message: RegExp
}

const faults: readonly Fault[] = [
  {
    name: 'Nagios is killed',
    unit: 'nagios-two',
    signal: 'KILL',
    message: /nagios-two\.service failed: signal/,
  },
  {
    name: 'Nagios hangs',
    unit: 'nagios-two',
    signal: 'STOP',
    message: /does not answer on \S+nagios\.qh within 2 s: it hangs/,
  },
  {
    name: 'the web server accepts connections and does not answer',
    unit: 'page-two',
    signal: 'STOP',
    message: /http:\/\/127\.0\.0\.1:8080\/: no answer within 2 s/,
  },
]

export const hangScenarios: readonly Scenario[] = [
  {
    name: 'drbdsetup hangs: the group keeps running, and status reports it',
    async run(pair) {
      const active = await untilWell(pair)
      await withoutDelays(pair, () =>
        withHangingProgram(pair, active, 'drbdsetup', async () => {
          const begunMs = Date.now()
          const message = /cannot read the state of r0: .*still running after 10 s.*; the group keeps running/
          await until('the problem in status', 3_000 + callLimitMs + 5_000, async () =>
            (await statusOf(pair, active))?.problems.some(({ code, text }) => code === 'DRBD' && message.test(text)),
          )
          printTime('reported', begunMs)
          await sleep(15_000) // several more checks
          const now = groupIn(await statusOf(pair, active))
          ensure(now?.state === 'running' && now.on[0] === active, `the group is ${now?.state} on ${now?.on}`)
        }),
      )
      ensure((await untilWell(pair)) === active, `the group has left ${active}`)
    },
  },
  {
    name: 'drbdadm hangs during a stop: the group starts on no other node, and the other group moves without delay',
    async run(pair) {
      const active = await untilWell(pair)
      const successor = other(active)
      await tandem(pair, active, `move ${secondGroup} --to ${active}`)
      await untilWell(pair)
      await withoutDelays(pair, () =>
        withHangingProgram(pair, active, 'drbdadm', async () => {
          const begunMs = Date.now()
          const ordered = pair.lab.exec(active, [`${pair.root}/bin/tandem`, 'standby'], { timeout: 120_000 })
          const meanwhile = await until('the other group on the other node', 120_000, async () => {
            const status = await statusOf(pair, successor)
            return /running|alone/.test(stateOn(status, secondGroup, successor)) && status
          })
          ensure(groupIn(meanwhile)?.state === 'stopping', 'the other group has moved only after the hanging stop')
          printTime('the other group moved', begunMs)
          const { code, stderr } = await ordered
          printTime('the stop was ended', begunMs)
          // Every stop that fails is tried twice.
          const hungMs = await msSinceFirstCall(pair, active, 'secondary')
          ensure(hungMs < 2 * callLimitMs + 5_000, `the stop did not end at its time limit, but after ${hungMs} ms`)
          const message = 'drbdadm secondary r0: still running after 10 s, killed'
          ensure(code === 1 && stderr.includes(message), `standby: ${code}, ${stderr}`)
          const [here, there] = [await statusOf(pair, active), await statusOf(pair, successor)].map(one => groupIn(one))
          ensure(
            here?.state === 'blocked' && there?.state === 'blocked',
            `the group is ${here?.state} on the active node, ${there?.state} on the other`,
          )
          ensure(here!.why?.includes(message) === true, `${here!.why}`)
        }),
      )
      await tandem(pair, active, `clear ${group}`)
      await until('the group on the other node', 30_000, async () =>
        stateOn(await statusOf(pair, successor), group, successor),
      )
      await tandem(pair, active, 'unstandby')
      ensure((await untilWell(pair)) === successor, `the group did not come to ${successor}`)
    },
  },
  ...faults.map(
    ({ name, unit, signal, message }): Scenario => ({
      name: `${name}: its group moves, and the other group keeps running`,
      programs: ['nagios4', 'apache2'],
      async run(pair) {
        const active = await untilWell(pair)
        await tandem(pair, active, `move ${secondGroup} --to ${active}`)
        await untilWell(pair)
        await withoutDelays(pair, async () => {
          const begunMs = Date.now()
          const failed = new RegExp(`has failed: .*${message.source}`)
          const detectedMs = await untilLogged(pair, active, failed, detectionLimitMs, () =>
            pair.lab.sh(active, `systemctl kill -s ${signal} ${unit}`),
          )
          ensure(detectedMs <= detectionLimitMs, `detected after ${detectedMs} ms`)
          console.log(`  detected after ${(detectedMs / 1_000).toFixed(1)} s`)
          await until('the group on the other node', 30_000, async () =>
            stateOn(await statusOf(pair, active), secondGroup, other(active)),
          )
          printTime('the group moved', begunMs)
          const why = groupIn(await statusOf(pair, active), secondGroup)?.why ?? ''
          ensure(message.test(why), `the reason in status is: ${why}`)
          const first = groupIn(await statusOf(pair, active))
          ensure(
            first?.state === 'running' && first.on[0] === active,
            `the first group is ${first?.state} on ${first?.on}`,
          )
        })
        await tandem(pair, active, `clear ${secondGroup}`)
        await untilWell(pair)
      },
    }),
  ),
]

/** The state of the group if it is only on that node, otherwise an empty string. */
function stateOn(status: Awaited<ReturnType<typeof statusOf>>, name: string, guest: GuestName): string {
  const now = groupIn(status, name)
  return now !== undefined && now.on.length === 1 && now.on[0] === guest && now.state !== 'starting' ? now.state : ''
}

const printTime = (what: string, sinceMs: number): void =>
  console.log(`  ${what} after ${((Date.now() - sinceMs) / 1_000).toFixed(1)} s`)

const hangingCalls = '/run/hanging-calls'

/** The time since the hanging program was first called with this word. */
async function msSinceFirstCall({ lab }: Pair, guest: GuestName, word: string): Promise<number> {
  const lines = await lab.sh(guest, `date +%s%3N; grep -m 1 ${word} ${hangingCalls}`)
  const [nowMs, calledMs] = lines.split('\n').map(line => Number.parseInt(line, 10))
  return nowMs! - calledMs!
}

/** Replaces a program of the guest by one that never ends, during `work`. */
async function withHangingProgram(
  { lab }: Pair,
  guest: GuestName,
  program: string,
  work: () => Promise<void>,
): Promise<void> {
  const path = `/usr/local/sbin/${program}`
  await lab.write(guest, path, `#!/bin/sh\necho "$(date +%s%3N) $*" >>${hangingCalls}\nexec sleep 1000\n`, '755')
  try {
    await work()
  } finally {
    await lab.sh(guest, `rm -f ${path} ${hangingCalls}`)
  }
}

/** Repeatedly requests the status from the manager, and prints how long each answer took, in ms. */
const statusLoop = `
use strict; use IO::Socket::UNIX; use Time::HiRes qw(time sleep); $| = 1;
while (1) {
  my $at = time;
  my $socket = IO::Socket::UNIX->new(Peer => '/run/tandem/monitor.sock');
  my $answer;
  if ($socket) { print $socket qq({"verb":"status"}\\n); $answer = <$socket> }
  printf "%.0f\\n", (time - $at) * 1000 if defined $answer;
  sleep 0.3;
}
`
/** Much longer than an answer takes, even on a busy machine. */
const gapLimitMs = 3_000

/** Checks that during `work` both managers answer all the time and no heartbeat is late. */
async function withoutDelays({ lab }: Pair, work: () => Promise<void>): Promise<void> {
  const countLate = async (): Promise<number> => {
    const command = 'grep -cE "Late heartbeat|is dead" /var/log/ha-log || :'
    const counts = await Promise.all(guests.map(guest => lab.sh(guest, command)))
    return counts.reduce((sum, text) => sum + Number(text), 0)
  }
  const before = await countLate()
  const ended = new AbortController()
  const worst = { answerMs: 0, gapMs: 0 }
  const loops = guests.map(guest => {
    let lastMs = Date.now()
    const onStdout = (data: Buffer): void => {
      worst.gapMs = Math.max(worst.gapMs, Date.now() - lastMs)
      lastMs = Date.now()
      for (const line of data.toString().split('\n')) worst.answerMs = Math.max(worst.answerMs, Number(line))
    }
    const loop = lab.exec(guest, ['perl', '-e', statusLoop], { timeout: 600_000, onStdout, signal: ended.signal })
    return loop.catch(() => undefined).then(() => Date.now() - lastMs)
  })
  try {
    await work()
  } finally {
    ended.abort()
  }
  const gapMs = Math.max(worst.gapMs, ...(await Promise.all(loops)))
  console.log(`  longest answer of a manager: ${worst.answerMs} ms; longest time between two answers: ${gapMs} ms`)
  ensure(gapMs < gapLimitMs, 'a manager did not answer in time')
  ensure((await countLate()) === before, 'a heartbeat was late')
}
