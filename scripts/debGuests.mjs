/** Two virtual machines with the installed package, functions to control them, and a client that sends requests to the service. */
import { spawn, spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { labFolder as lab } from '../test/machines/folder.mjs'
import { must, run } from './debSystem.mjs'

const address = '10.77.0.100'

/** A client that sends 20 requests per second. A request without an answer within a second counts as lost, and then as late if one comes. */
const probe = `use Socket; use Time::HiRes qw(time sleep); $| = 1; my (%open, $n, $last, $who);
socket(S, AF_INET, SOCK_DGRAM, 0); my $to = sockaddr_in(7777, inet_aton("${address}")); my ($asked, $lost) = (0, 0);
$SIG{TERM} = sub { exit }; my $due = time;
while (1) {
  if (time >= $due) { $due += 0.05; $open{++$n} = time; $asked++; send(S, $n, 0, $to) }
  my $r = ""; vec($r, fileno S, 1) = 1; my $wait = $due - time;
  if (select($r, undef, undef, $wait > 0 ? $wait : 0) && recv(S, my $b, 99, MSG_DONTWAIT)) {
    my ($k, $h, $p) = split " ", $b; print "late\\n" unless delete $open{$k};
    if (defined $who && $who ne "$h $p") { printf "moved %s %.0f\\n", "$h $p", (time - $last) * 1000 }
    elsif (!defined $who) { print "first $h $p\\n" } $who = "$h $p"; $last = time }
  for (sort { $a <=> $b } keys %open) { last if time - $open{$_} < 1; delete $open{$_}; $lost++; print "lost $lost\\n" }
}`

export async function openGuests({ disks, keep, tree, networks = 1 }) {
  process.env.LAB_DIR = disks
  const program = join(lab, 'lab')
  run(program, [
    'up',
    '2',
    '--names',
    'alpha,beta',
    '--networks',
    String(networks),
    '--root',
    tree,
    '--init',
    'systemd',
    ...(keep ? [] : ['--owner', String(process.pid)]),
  ])
  const { exec, control } = await import(pathToFileURL(join(lab, 'client.mjs')).href)

  async function sh(node, command, { allow = false, timeout = 120_000 } = {}) {
    const { code, stdout, stderr } = await exec(node, ['sh', '-c', command], { timeout })
    if (!allow && code !== 0) throw new Error(`${node}: ${command}: exit ${code}\n${stdout}${stderr}`)
    return `${stdout}${stderr}`.trim()
  }
  const pid = async (node, unit) => Number(await sh(node, `systemctl show -p MainPID --value ${unit}`))
  const web = node => sh(node, 'cat /run/web.pid', { allow: true })

  /** Waits until `look` returns true. After the time limit it throws an error with the last result. */
  async function until(what, look, limitS = 180) {
    const end = Date.now() + limitS * 1000
    let seen
    while (Date.now() < end) {
      seen = await look()
      if (seen === true) return
      await sleep(200)
    }
    throw new Error(`${what}: not reached within ${limitS} s; last state: ${JSON.stringify(seen)}`)
  }
  const status = async node => {
    const text = await sh(node, 'tandem status --json', { allow: true })
    try {
      return JSON.parse(text)
    } catch {
      return { text }
    }
  }
  const bothUp = node => async () => {
    const { nodes = [], text } = await status(node)
    return (nodes.length === 2 && nodes.every(({ state }) => state === 'up')) || (text ?? nodes)
  }
  const runsOn = node => async () => {
    const { groups, text } = await status(node)
    return (groups?.[0]?.owner === node && /^(running|alone)$/.test(groups[0].state)) || (text ?? groups)
  }

  // ------------------------------------------------------------------------------------------------------ the client
  const events = []
  let clientProcess
  let late = 0
  function startClient() {
    clientProcess = spawn(program, ['net', 'perl', '-e', probe], {
      stdio: ['ignore', 'pipe', 'inherit'],
      detached: true,
    })
    createInterface(clientProcess.stdout).on('line', line => (line === 'late' ? late++ : events.push(line)))
  }
  /** How long tandemd needs to start here, usually 0.5 s. */
  const pace = { readyS: 0 }
  const slowS = 2
  const lost = () => events.filter(line => line.startsWith('lost')).length

  /** Performs `work` and checks that the service keeps its process and its node, and that the client loses no answers. */
  async function uninterrupted(node, work, { mayExpire = false } = {}) {
    const [before, missedBefore, movesBefore] = [await web(node), lost(), events.length - lost()]
    const [beat, lateBefore] = [await pid(node, 'tandem-beat'), late]
    await work()
    await until('both nodes up', bothUp(node))
    await until(`the service on ${node}`, runsOn(node))
    await sleep(1_500)
    must((await web(node)) === before, `the resource was restarted: process ${before}, then ${await web(node)}`)
    // tandem-beat starts with real-time priority. On a slow machine it then has the only core for longer than the client waits.
    const isStarved = pace.readyS > slowS && (await pid(node, 'tandem-beat')) !== beat
    const excused = isStarved ? late - lateBefore : 0
    const missed = lost() - missedBefore - excused
    must(mayExpire || missed === 0, `${missed} answers lost`)
    must(events.length - lost() === movesBefore, `the service moved: ${events.slice(-3).join('; ')}`)
    const deaths = await sh('beta', "journalctl -u tandemd --no-pager -o cat --since=-20s | grep -c 'is dead' || true")
    must(node === 'beta' || deaths === '0', 'beta declared alpha dead')
    return `${missed} answers lost${excused > 0 ? `; ${excused} came late, while tandem-beat started on a slow machine` : ''}`
  }

  async function restarted(node, unit, work) {
    const before = await pid(node, unit)
    await work(before)
    await until(`${unit} started again`, async () => {
      const now = await pid(node, unit)
      const state = await sh(node, `systemctl is-active ${unit}`, { allow: true })
      return (now !== 0 && now !== before && state === 'active') || `${state}, process ${now}`
    })
  }

  /** The newest lines that Tandem has logged on both machines. */
  async function journals() {
    const command = 'journalctl -u "tandem*" -n 80 --no-pager -o short-monotonic | cut -c1-220'
    const texts = await Promise.all(['alpha', 'beta'].map(node => sh(node, command, { allow: true })))
    return texts.join('\n\n')
  }

  /** The time of the first log line since `sinceS` that matches the pattern. The clocks of both machines begin with that of the host. */
  async function instant(node, unit, sinceS, pattern) {
    const log = await sh(node, `journalctl -u ${unit} --no-pager -o short-unix --since=@${Math.floor(sinceS)}`)
    const line = log.split('\n').find(one => pattern.test(one) && Number(one.split(' ')[0]) >= sinceS)
    must(line !== undefined, `${node}: the log of ${unit} has no line with ${pattern}: ${log}`)
    return Number(line.split(' ')[0])
  }

  return {
    sh,
    pid,
    web,
    until,
    status,
    bothUp,
    runsOn,
    events,
    lost,
    pace,
    uninterrupted,
    restarted,
    journals,
    instant,
    startClient,
    run,
    program,
    control,
    must,
    sleep,
    down() {
      if (clientProcess !== undefined) process.kill(-clientProcess.pid, 'SIGTERM')
      spawnSync(program, ['down'], { stdio: 'ignore' })
    },
  }
}
