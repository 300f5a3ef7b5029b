/**
 * The recipe monitoring-spare with Debian's nagios4, sshd and rsync. The test types the commands of the README; the short form
 * shortens the times in ha.cf. A script takes the place of systemd, and another one writes the mails to a file.
 */
import { appendFileSync, chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { afterAll, afterEach, describe, expect, test } from 'vitest'
import { ownSystem, put, shell, startSshd } from '../hosts/ownSystem.ts'
import { nowMs, patienceMs, peek, run } from '../hosts/shell.ts'
import { spread } from '../hosts/stats.ts'
import { inOwnNamespace, systemctl } from '../hosts/systemctl.ts'
import {
  configure,
  group,
  hasAddress,
  launcher,
  type NodeTestbed,
  openNodes,
  powerLoss,
  runs,
  sleep,
  startDaemon,
  status,
  type TestNode,
  type,
  until,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import { isLong, rounds } from '../size.ts'
import { forKeep, onDisk } from './keepHosts.ts'
import { commandsOfStep, recipeFolder } from './recipeHost.ts'

const folder = recipeFolder('monitoring-spare')
const recipe = (name: string): string => readFileSync(`${folder}/${name}`, 'utf8')
const haCf = isLong
  ? recipe('ha.cf')
  : recipe('ha.cf').replace('keepalive 1\nwarntime 5\ndeadtime 10', 'keepalive 250ms\nwarntime 2\ndeadtime 4')
const deadtimeS = Number(/^deadtime (\d+)/m.exec(haCf)![1])

const cores = [
  { core: 'north', home: 'alpha', address: '10.0.0.101' },
  { core: 'south', home: 'beta', address: '10.0.0.102' },
] as const
type Core = (typeof cores)[number]

/** Starts and stops an instance as the lines of the installed nagios@.service say. The process namespace acts as its cgroup. */
const instances = {
  ...inOwnNamespace,
  each: `value() { sed -n "s/%i/\${unit#*@}/g; s/^$1=//p" /etc/systemd/system/nagios@.service; }`,
  start: `user=$(value User)
    install -d -o "$user" -g "$user" "/run/$(value RuntimeDirectory)" "/var/log/$(value LogsDirectory)"
    setsid unshare --pid --fork --mount-proc setpriv --reuid="$user" --regid="$user" --init-groups $(value ExecStart) >/dev/null 2>&1 &
    echo $! >"/run/$unit.pid"
    until runs; do kill -0 $! || exit 1; sleep 0.02; done`,
  stop: `pid=$(main) && kill -TERM $pid
    while runs; do sleep 0.02; done
    rm -rf "/run/$(value RuntimeDirectory)"`,
}

/** Gamma lacks this program from the beginning to the end. */
const ownCheck = '/usr/local/lib/nagios/check_snmp_int.pl'

/** Fails while the file CORE-fails exists in its folder, and leaves a file CORE-on-NODE there. */
const checkFlag = '#!/bin/sh\ncd "$(dirname "$0")"\n: >"$1-on-$(uname -n)"\necho checked\ntest ! -e "$1-fails"\n'

/** The service `web` is checked every second. */
const objects = (core: string, share: string): string => {
  const define = (kind: string, ...lines: string[]): string => `define ${kind} {\n${lines.join('\n')}\n}\n`
  const service = (name: string, ...lines: string[]): string =>
    define('service', 'use generic-service', `host_name ${core}`, `service_description ${name}`, ...lines)
  const quick = ['check_interval 0.017', 'max_check_attempts 1', 'notification_interval 0', 'flap_detection_enabled 0']
  return [
    define('host', 'use generic-host', `host_name ${core}`, 'max_check_attempts 1', 'contact_groups admins'),
    define('command', 'command_name own', `command_line ${ownCheck} -H $HOSTADDRESS$`),
    define('command', 'command_name flag', `command_line ${share}/check_flag ${core}`),
    service('web', 'check_command flag', ...quick),
    ...['eth0', 'eth1'].map(name => service(name, 'check_command own', 'notifications_enabled 0')),
  ].join('')
}

const share = (testbed: NodeTestbed): string => `${testbed.dir}/share`
/** The node and the subject of each mail. */
const mails = (testbed: NodeTestbed): string[] => (peek(`${share(testbed)}/mails`) ?? '').split('\n').slice(0, -1)
const follow = (node: TestNode, step: number, core = ''): Promise<string> =>
  shell(node, `cd "$1"; core=$2\n${commandsOfStep('monitoring-spare', step)}`, folder, core)

/** Gives the host its own /srv and the program told, and lets root log in from the other hosts. */
const prepare = `
  mkdir "$2"; mount --bind "$2" /srv
  install -D "$3" /usr/lib/tandem/told
  mkdir -p /root/.ssh; mount -t tmpfs -o mode=700 tmpfs /root/.ssh
  cp "$1/operator.pub" /root/.ssh/authorized_keys
  printf 'IdentityFile %s/operator\\nStrictHostKeyChecking accept-new\\n' "$1" >/root/.ssh/config`

async function install(testbed: NodeTestbed, node: TestNode): Promise<void> {
  const hosts = [...testbed.nodes.keys()].map((name, i) => `10.0.0.${i + 1} ${name}\n`)
  await put(node, '/etc/hosts', hosts.join(''))
  await shell(node, prepare, testbed.dir, onDisk(node, '/srv'), launcher(testbed, 'told'))
  await startSshd(node)
  await put(node, '/usr/local/sbin/systemctl', systemctl(instances), '755')
  await put(
    node,
    '/usr/bin/mail',
    `#!/bin/sh\ncat >/dev/null\necho "${node.name} $2" >>${share(testbed)}/mails\n`,
    '755',
  )
  if (node.name !== 'gamma') await put(node, ownCheck, '#!/bin/sh\necho OK\n', '755')
  await follow(node, 2)
}

/** Sets up the recipe on five new hosts. Returns when both cores have told that `web` fails, and gamma has that state. */
async function setUp(testbed: NodeTestbed): Promise<void> {
  const nodes = [...testbed.nodes.values()]
  mkdirSync(share(testbed))
  chmodSync(share(testbed), 0o777)
  writeFileSync(`${share(testbed)}/check_flag`, checkFlag, { mode: 0o755 })
  for (const node of nodes) configure(node, { haCf, haresources: recipe('haresources') })
  await Promise.all(nodes.map(node => ownSystem(testbed, node)))
  await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', `${testbed.dir}/operator`])
  await Promise.all(['alpha', 'beta', 'gamma'].map(name => install(testbed, testbed.node(name))))
  await follow(testbed.node('alpha'), 6)
  for (const { core, home } of cores) {
    await follow(testbed.node(home), 3, core)
    writeFileSync(onDisk(testbed.node(home), `/srv/${core}/etc/conf.d/own.cfg`), objects(core, share(testbed)))
    await follow(testbed.node(home), 4, core)
    writeFileSync(`${share(testbed)}/${core}-fails`, '')
  }
  for (const node of nodes) startDaemon(testbed, node)
  for (const { core, home } of cores) {
    await untilStatus(testbed.node('gamma'), `${core} on ${home}`, runs(core, home), 120_000)
    const state = (): string => peek(onDisk(testbed.node('gamma'), `/srv/${core}/var/retention.dat`)) ?? ''
    await until(`the state of ${core} on gamma`, 120_000, () => /^current_notification_number=1$/m.test(state()))
  }
}

/** Returns the seconds from the power loss until gamma has the address, and its core has run a check. */
async function kill(testbed: NodeTestbed, { core, home, address }: Core): Promise<number> {
  const gamma = testbed.node('gamma')
  rmSync(`${share(testbed)}/${core}-on-gamma`, { force: true })
  const atMs = nowMs()
  await powerLoss(testbed, testbed.node(home))
  await untilStatus(gamma, `${core} on gamma`, runs(core, 'gamma'), 40_000)
  await until(`a check of ${core} on gamma`, 40_000, () => existsSync(`${share(testbed)}/${core}-on-gamma`))
  const seconds = Math.round((nowMs() - atMs) / 100) / 10
  expect(await hasAddress(gamma, address)).toBe(true)
  return seconds
}

describe('recipe monitoring-spare', needs(...forKeep, 'nagios4-core'), () => {
  let current: NodeTestbed | undefined
  async function cluster(): Promise<NodeTestbed> {
    if (current !== undefined) return current
    current = await openNodes(['alpha', 'beta', 'gamma', 'vote1', 'vote2'])
    await setUp(current)
    return current
  }
  async function close(): Promise<void> {
    await current?.close()
    current = undefined
  }
  afterAll(close)
  afterEach(({ task }) => {
    if (task.result?.state !== 'fail' || current === undefined) return
    for (const name of ['alpha', 'beta', 'gamma']) console.error(peek(`${current.dir}/${name}/tandemd.log`))
  })

  test('the spare names a missing check program and a missing module', { timeout: 400_000 }, async () => {
    const testbed = await cluster()
    const [alpha, gamma] = [testbed.node('alpha'), testbed.node('gamma')]
    const module = '/usr/local/lib/nagios/livestatus.o'
    const config = (node: TestNode): string => onDisk(node, '/srv/north/etc/nagios.cfg')
    const original = readFileSync(config(alpha), 'utf8')
    await put(alpha, module, '')
    appendFileSync(config(alpha), `broker_module=${module} /run/nagios/north/live\n`)
    await until('the copy on gamma', patienceMs, () => peek(config(gamma))?.includes(module) === true)

    await shell(alpha, 'tandem facts >"$1"', `${testbed.dir}/alpha.json`)
    const checked = await shell(gamma, 'tandem check --live --no-ssh --facts "$1" || true', `${testbed.dir}/alpha.json`)
    expect(checked).toContain(
      `error: ${module} is not installed; /srv/north/etc/nagios.cfg loads it as a broker module`,
    )
    expect(checked).toContain(`warning: ${ownCheck} is not installed; 2 services use it`)
    expect(checked).toContain(`${ownCheck} is installed on alpha but not on gamma; in group north, 2 services use it`)

    // An order makes the daemon check now what it otherwise checks every five minutes.
    expect((await type(gamma, 'move', 'north', '--to', 'gamma')).code).toBe(4)
    const shown = (await type(gamma, 'status', '-v')).out.replace(/\s+/g, ' ')
    expect(shown).toContain(`north could start here, but ${ownCheck} is not installed; 2 services use it`)
    expect(shown).toContain(`${module} is not installed`)
    await untilStatus(
      alpha,
      'north without gamma',
      now => !group(now, 'north').couldStartOn.some(node => node === 'gamma'),
    )

    // The missing check program alone does not prevent a move.
    writeFileSync(config(alpha), original)
    await until('the copy on gamma', patienceMs, () => peek(config(gamma)) === original)
    expect(await type(gamma, 'move', 'north', '--to', 'gamma')).toMatchObject({ code: 0 })
    expect(await type(alpha, 'move', 'north', '--to', 'alpha')).toMatchObject({ code: 0 })
  })

  const count = rounds({ short: 1, long: 10 })
  test('both cores run on the spare after their nodes die one after the other', {
    timeout: count * 400_000,
  }, async () => {
    const [first, second]: [number[], number[]] = [[], []]
    for (let round = 0; round < count; round++) {
      const testbed = await cluster()
      const gamma = testbed.node('gamma')
      const [one, other] = round % 2 === 0 ? cores : [cores[1], cores[0]]
      await sleep((round * 370) % 1_000) // another point between two heartbeats in each round
      first.push(await kill(testbed, one))
      second.push(await kill(testbed, other))
      console.log(`round ${round + 1}: ${one.core} after ${first.at(-1)} s, ${other.core} after ${second.at(-1)} s`)
      expect(runs(one.core, 'gamma')((await status(gamma))!)).toBe(true)

      // Gamma knows that the problems were told: it sends only the recoveries.
      for (const { core } of cores) rmSync(`${share(testbed)}/${core}-fails`)
      await until(
        'the recoveries',
        patienceMs,
        () => mails(testbed).filter(mail => mail.includes('RECOVERY')).length >= 2,
      )
      expect(mails(testbed).sort()).toEqual([
        'alpha ** PROBLEM Service Alert: north/web is WARNING **',
        'beta ** PROBLEM Service Alert: south/web is WARNING **',
        'gamma ** RECOVERY Service Alert: north/web is OK **',
        'gamma ** RECOVERY Service Alert: south/web is OK **',
      ])
      await close()
    }
    console.log(
      `deadtime ${deadtimeS} s; first: ${JSON.stringify(spread(first))}; second: ${JSON.stringify(spread(second))}`,
    )
  })
})
