/**
 * The recipe two-mons with Debian's mon, ssh and curl. The test types the commands of the README, and shortens the times in mon.cf.
 * It replaces only what receives the messages: sendmail and the push server write them to files.
 */
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { beforeAll, describe, expect, test } from 'vitest'
import { processesOf, spawnIn } from '../hosts/host.ts'
import { ownSystem, put, shell, startSshd } from '../hosts/ownSystem.ts'
import { rootOf } from '../hosts/processes.ts'
import { nowMs, peek, signal, wake } from '../hosts/shell.ts'
import { spread } from '../hosts/stats.ts'
import {
  behave,
  misbehave,
  powerLoss,
  sleep,
  startNodes,
  type TestNode,
  type,
  until,
} from '../integration/nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from '../integration/useNodes.ts'
import { needs } from '../needs.ts'
import { isLong, rounds } from '../size.ts'
import { commandsOfStep, recipeFolder } from './recipeHost.ts'

const count = rounds({ short: 1, long: 10 })
const limitMs = 90_000 * (count + 1)

const intervalS = isLong ? 5 : 1
/** Longer, because each check of the cluster starts ssh and Node.js. */
const clusterIntervalS = isLong ? 10 : 2
const failureDurationS = isLong ? 10 : 2
/** mon answers its partner only between its other work, so a shorter limit gives false alarms on a busy machine. */
const timeoutS = isLong ? 10 : 5
/** The README states interval + 15 s with a timeout of 10 s. */
const toldWithinS = intervalS + timeoutS + 5
/**
 * mon works in steps of a second. It reads a result 1 or 2 s after the start of the check, counts `interval` from then on, and needs
 * another step to start the next one. A failure just after one check is therefore told after two reads and that step.
 */
const stepsS = 5

const shortened = (monCf: string): string =>
  monCf
    .replace(/interval 1m(?=\s+monitor tandem)/, `interval ${clusterIntervalS}s`)
    .replaceAll('interval 1m', `interval ${intervalS}s`)
    .replace('--failure_duration=1800', `--failure_duration=${failureDurationS}`)
    .replace('--timeout=10', `--timeout=${timeoutS}`)

const names = ['alpha', 'beta', 'mona', 'monb']
const hosts = `127.0.0.1 localhost push.example.com\n${names.map((name, i) => `10.0.0.${i + 1} ${name}.example.com ${name}\n`).join('')}`

/** Both write one line for each message to /run/inbox, and fail while a file such as /run/inbox/mail-fails exists. */
const sendmail = `#!/bin/sh
[ ! -e /run/inbox/mail-fails ] || exit 75
echo "$(sed -n '/^Subject: /,$p' | tr '\\n' ' ' | cut -c 10-)" >>/run/inbox/mail
`
const pushServer = String.raw`
const fs = require('fs'), pem = fs.readFileSync('/run/push.pem')
require('https').createServer({ key: pem, cert: pem }, async (request, response) => {
  const text = await require('stream/consumers').text(request)
  if (fs.existsSync('/run/inbox/push-fails')) response.statusCode = 503
  else fs.appendFileSync('/run/inbox/push', text.replaceAll('\n', ' ') + '\n')
  response.end()
}).listen(443, '127.0.0.1')`
const webServer = String.raw`
use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalPort => 80, Listen => 9) or die $@;
while (my $client = $server->accept) { while (<$client>) { last if /^\r?$/ } print $client "HTTP/1.0 200 OK\r\n\r\nfine\n" }`

let mona: TestNode
let monb: TestNode
let folder: string

const follow = (node: TestNode, step: number): Promise<string> =>
  shell(node, `cd "$1"\n${commandsOfStep('two-mons', step)}`, folder)

async function prepareNode(node: TestNode): Promise<void> {
  await startSshd(node)
  spawnIn(node.host, ['perl', '-e', webServer], 'web.log')
}

/** Returns the public ssh key of the host. */
async function prepareMon(node: TestNode): Promise<string> {
  await put(node, '/usr/lib/sendmail', sendmail, '755')
  await shell(
    node,
    `install -d -m 777 /run/inbox /run/mon
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=push.example.com -keyout /run/push.pem -out /run/push.pem 2>&1
    mkdir -p /etc/ssl/certs; openssl x509 -in /run/push.pem >/etc/ssl/certs/ca-certificates.crt`,
  )
  spawnIn(node.host, [process.execPath, '-e', pushServer], 'push.log')
  await follow(node, 2)
  return (await shell(node, 'cat /var/lib/mon/.ssh/tandem.pub')).trim()
}

/** As Debian's mon.service does. */
const startMon = (node: TestNode): void =>
  void spawnIn(node.host, ['setpriv', '--reuid=mon', '--regid=mon', '--init-groups', '/usr/sbin/mon'], 'mon.log')
const monOf = (node: TestNode): number[] =>
  processesOf(node.host).flatMap(({ pid, command }) => (/^\S*perl.* \/usr\/sbin\/mon$/.test(command) ? [pid] : []))

const messages = (node: TestNode, channel: 'mail' | 'push'): string[] =>
  (peek(`${rootOf(node.host.power!.init)}/run/inbox/${channel}`) ?? '').split('\n').slice(0, -1)

/** Returns a function that waits for a message that arrives after this call, and returns the time at which it was found. */
function expecting(node: TestNode, channel: 'mail' | 'push' = 'mail'): (text: RegExp) => Promise<number> {
  const from = messages(node, channel).length
  return async text => {
    const since = (): string[] => messages(node, channel).slice(from)
    await until(`${channel} ${text} from ${node.name}`, 45_000, () => since().some(one => text.test(one))).catch(
      error => {
        throw new Error(`${error.message}; it has sent:\n${since().join('\n')}`)
      },
    )
    return nowMs()
  }
}

/**
 * Repeats a fault, each time at another point of mon's interval. `round` waits for the messages, and returns how long they took, in
 * ms. Only the long form, which is for an idle machine, compares that with the figure of the README.
 */
async function measure(what: string, statedS: number, round: () => Promise<number>): Promise<void> {
  const seconds: number[] = []
  for (let i = 0; i < count; i++) {
    await sleep((i / count) * intervalS * 1_000)
    seconds.push(Math.round((await round()) / 100) / 10)
  }
  console.log(`${what}: told after ${seconds.join(' ')} s; ${JSON.stringify(spread(seconds))}`)
  if (isLong) expect(Math.max(...seconds)).toBeLessThanOrEqual(statedS)
}

describe('recipe two-mons', needs('root', 'mon', 'openssh-server', 'curl', 'openssl'), () => {
  useNodes({ names })
  beforeAll(async () => {
    mona = testbed.node('mona')
    monb = testbed.node('monb')
    folder = `${testbed.dir}/recipe`
    cpSync(recipeFolder('two-mons'), folder, { recursive: true })
    const edit = (file: string, change: (text: string) => string): void =>
      writeFileSync(`${folder}/${file}`, change(readFileSync(`${folder}/${file}`, 'utf8')))
    edit('mon.cf', shortened)
    await Promise.all(
      names.map(testbed.node).map(node => ownSystem(testbed, node).then(() => put(node, '/etc/hosts', hosts))),
    )
    await Promise.all([alpha, beta].map(prepareNode))
    const [a, b] = await Promise.all([mona, monb].map(prepareMon))
    await follow(monb, 3)
    edit('authorized_keys', text => text.replace('PUBLIC-KEY-OF-MONA', a!).replace('PUBLIC-KEY-OF-MONB', b!))
    await Promise.all([alpha, beta].map(node => follow(node, 4)))
    await startNodes(testbed, [alpha, beta], {
      haCf: 'node alpha beta\nkeepalive 500ms\nwarntime 3\ndeadtime 6\ninitdead 30\nbcast eth0\nstatus_group tandem-status\n',
      haresources: 'alpha name=web 10.0.0.100/24/eth0 svc::web\n',
      agentsIni: '[svc::web]\nmonitor_interval = 1s\nretries = 0\n',
    })
    expect(await Promise.all([mona, monb].map(node => follow(node, 6)))).toEqual(['all well\n', 'all well\n'])
    for (const node of [mona, monb]) startMon(node)
  }, 120_000)

  test('the ssh key reads the status and does nothing else', async () => {
    const ssh = 'runuser -u mon -- ssh -i /var/lib/mon/.ssh/tandem -l tandem-status'
    expect(await shell(mona, `${ssh} alpha.example.com 'echo a shell' </dev/null`)).toMatch(/^TANDEM OK - all well/)
    await expect(shell(mona, `${ssh} -W localhost:22 alpha.example.com </dev/null`)).rejects.toThrow(/prohibited/)
  })

  test('a killed partner is told by mail and by push message', { timeout: limitMs }, async () => {
    await measure('partner killed', toldWithinS, async () => {
      const [mail, push] = [expecting(mona), expecting(mona, 'push')]
      const atMs = nowMs()
      for (const pid of monOf(monb)) signal(pid, 'SIGKILL')
      await mail(/^ALERT monb\/mon: .*monb\.example\.com:(CONNECT|list_opstatus)/)
      const toldMs = await push(/^ALERT monb\/mon on mona: /)
      const recovery = expecting(mona)
      startMon(monb)
      await recovery(/^UPALERT monb\/mon/)
      return toldMs - atMs
    })
  })

  test('a frozen partner is told, also while mail does not work', { timeout: limitMs }, async () => {
    await shell(mona, 'touch /run/inbox/mail-fails')
    await measure('partner frozen', toldWithinS, async () => {
      const [push, pids, atMs] = [expecting(mona, 'push'), monOf(monb), nowMs()]
      for (const pid of pids) signal(pid, 'SIGSTOP')
      const toldMs = await push(/^ALERT monb\/mon on mona: monb\.example\.com:TIMEOUT/)
      for (const pid of pids) wake(pid)
      await push(/^UPALERT monb\/mon/)
      return toldMs - atMs
    }).finally(() => shell(mona, 'rm /run/inbox/mail-fails'))
  })

  test('if the alerts of one mon fail, its partner reports the failure, but not a failure to reach the partner', {
    timeout: limitMs,
  }, async () => {
    const alertsOfMonb = (about: string): number =>
      (peek(`${rootOf(monb.host.power!.init)}/var/log/mon/history.log`) ?? '')
        .split('\n')
        .filter(line => line.startsWith(`alert ${about} `)).length
    await shell(monb, 'touch /run/inbox/mail-fails /run/inbox/push-fails')
    // From now on monb looks for mona at an address where no mon runs, while mona still reaches monb.
    const before = alertsOfMonb('mona mon')
    await put(monb, '/etc/hosts', hosts.replace('10.0.0.3', '10.0.0.1'))
    await until('the alert of monb about mona', 45_000, () => alertsOfMonb('mona mon') > before)
    await measure("the partner's alerts fail", failureDurationS + intervalS + stepsS, async () => {
      const [mail, sent] = [expecting(mona), alertsOfMonb('web http')]
      await shell(monb, 'ip route add unreachable 10.0.0.100')
      await until('the alert of monb', 45_000, () => alertsOfMonb('web http') > sent)
      const atMs = nowMs()
      const toldMs = await mail(/^ALERT monb\/mon: monb\.example\.com\(.*\[web:http\{10\.0\.0\.100\}\]/)
      await shell(monb, 'ip route del unreachable 10.0.0.100')
      await mail(/^UPALERT monb\/mon/)
      return toldMs - atMs
    })
    expect(messages(monb, 'mail').filter(text => text.includes('web/http'))).toEqual([])
    expect(messages(mona, 'mail').filter(text => text.includes('mona:'))).toEqual([])
  })

  test('a degraded cluster is told, and then that it is down', async () => {
    const mail = expecting(mona)
    expect((await type(beta, 'standby')).code).toBe(0)
    await mail(/^ALERT cluster\/tandem: WARNING on alpha\.example\.com.* TANDEM WARNING - .*beta/)
    misbehave(alpha, 'web.start-fails')
    behave(alpha, 'web.up')
    await mail(/^ALERT cluster\/tandem: CRITICAL on alpha\.example\.com.* TANDEM CRITICAL - web is down/)
  })

  test('a cluster without power is told', { ...needs('long form'), timeout: limitMs }, async () => {
    const mail = expecting(mona)
    for (const node of [alpha, beta]) await powerLoss(testbed, node)
    await mail(/^ALERT cluster\/tandem: no status on alpha\.example\.com, no status on beta\.example\.com/)
    const isAboutWeb = (text: string): boolean => text.startsWith('ALERT web/http: 10.0.0.100')
    await until('the mail about the service address', 45_000, () => messages(mona, 'mail').some(isAboutWeb))
  })
})
