/** `keep::FOLDER` on a pair: the setup, and what happens when ssh fails. Only in the long form. The tests run in order. */
import { appendFileSync, readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { peek, run } from '../hosts/shell.ts'
import {
  configure,
  log,
  powerLoss,
  powerOn,
  runIn,
  runs,
  startDaemon,
  type TestNode,
  type,
  until,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from '../integration/useNodes.ts'
import { needs } from '../needs.ts'
import { bootKeepHost, forKeep, installSshd, keepIn, keyOptions, onDisk } from './keepHosts.ts'

const folder = '/srv/state'
const haCf =
  'keepalive 200ms\ndeadtime 4s\ninitdead 15s\nbcast eth0\nauto_failback off\nsplit_policy take\nnode alpha beta\n'
const haresources = `alpha name=app keep::${folder} svc::web\n`
const limitMs = 60_000

const write = (node: TestNode, text: string): void => writeFileSync(onDisk(node, `${folder}/f`), text)
const read = (node: TestNode, from = folder): string | undefined => peek(onDisk(node, `${from}/f`))
const arrives = (node: TestNode, text: string) => until(`"${text}" on ${node.name}`, limitMs, () => read(node) === text)
const shell = (node: TestNode, script: string): Promise<string> => runIn(node.host, ['sh', '-c', script], limitMs)
const tandemOn = (node: TestNode): string => `${process.execPath} ${testbed.dist}/tandem.cjs --run-dir ${node.runDir}`
const checkLive = (node: TestNode): Promise<string> =>
  shell(node, `${tandemOn(node)} check --live --no-ssh --config-dir ${node.configDir}; true`)
const reports = (node: TestNode, words: string) =>
  untilStatus(node, words, ({ problems }) => problems.some(({ text }) => text.includes(words)), limitMs)
const runsOn = (node: TestNode) => untilStatus(node, `app on ${node.name}`, runs('app', node.name), limitMs)
/** Ends the shared connection of `node`, so that its next copy needs a new login. */
const hangUp = (node: TestNode, peer: TestNode) =>
  shell(node, `ssh -F none -S ${node.runDir}/agents/ssh-${peer.name} -O exit ${peer.name}; true`)

async function boot(node: TestNode): Promise<void> {
  await powerOn(node)
  await testbed.heal(node.name)
  await bootKeepHost(testbed, node)
  startDaemon(testbed, node)
}

/** Lets root on alpha run `tandem keep ...` on beta, with the folders of the simulated host. */
async function allowRootLogin(): Promise<void> {
  const key = join(testbed.dir, 'operator')
  await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key])
  const command = `${tandemOn(beta)} \${SSH_ORIGINAL_COMMAND#tandem} --config-dir ${beta.configDir} ${keyOptions(beta).join(' ')}`
  appendFileSync(join(beta.host.dir, 'ssh/authorized_keys'), `command="${command}" ${readFileSync(`${key}.pub`)}`)
  writeFileSync(`${key}.conf`, `IdentityFile ${key}\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\n`)
  await shell(alpha, `mount --bind ${key}.conf /etc/ssh/ssh_config`)
}

describe('keep on a pair', { ...needs('long form', ...forKeep), timeout: 240_000 }, () => {
  useNodes()
  beforeAll(async () => {
    for (const node of [alpha, beta]) configure(node, { haCf, haresources })
    await installSshd(testbed)
  }, 120_000)

  test('the agent follows the rules for agents', async () => {
    const words = `agent test keep::/srv/trial --config-dir ${alpha.configDir}`
    expect(await shell(alpha, `${tandemOn(alpha)} ${words}`)).toContain('the agent follows the rules')
  })

  test('without keys the group runs; check --live and status name the command that sets them up', async () => {
    expect(await checkLive(alpha)).toContain('no ssh key for copies; type: tandem keep setup')
    for (const node of [alpha, beta]) startDaemon(testbed, node)
    await runsOn(alpha)
    await reports(alpha, 'copying to beta fails: this node has no ssh key')
    write(alpha, 'one')
    await allowRootLogin()
    for (const _twice of [1, 2])
      expect(await keepIn(testbed, alpha, 'setup', ...keyOptions(alpha))).toContain('each other: alpha, beta')
    expect(readFileSync(join(beta.host.dir, 'ssh/authorized_keys'), 'utf8').match(/^\w+/gm)).toEqual([
      'command',
      'restrict',
      'restrict',
    ])
    await arrives(beta, 'one')
    expect(await checkLive(beta)).toMatch(/keep::\/srv\/state +can start here\n/)
  })

  test('the hourly copy is renewed after an hour, and the one before it stays', async () => {
    const hourly = onDisk(beta, '/srv/.state.keep/hourly')
    await until('the first hourly copy', limitMs, () => read(beta, '/srv/.state.keep/hourly/files') === 'one')
    write(alpha, 'two')
    await arrives(beta, 'two')
    utimesSync(hourly, 0, Date.now() / 1_000 - 3_601)
    await until('the next hourly copy', limitMs, () => read(beta, '/srv/.state.keep/hourly/files') === 'two')
    expect(['hourly.1', 'daily'].map(name => read(beta, `/srv/.state.keep/${name}/files`))).toEqual(['one', 'one'])
  })

  test('a database that appears in the folder ends the copies, but not the service', async () => {
    writeFileSync(onDisk(alpha, `${folder}/ibdata1`), '')
    await reports(alpha, 'ibdata1 belongs to a database')
    for (const verb of ['stop', 'start']) expect((await type(alpha, verb, 'app')).code).toBe(0)
    await runsOn(alpha)
    rmSync(onDisk(alpha, `${folder}/ibdata1`))
    write(alpha, 'three')
    await arrives(beta, 'three')
  })

  test('a wrong host key ends the copies; the stop succeeds, and the other node does not start with its old copy', async () => {
    const knownHosts = join(alpha.configDir, 'keep/known_hosts')
    const right = readFileSync(knownHosts, 'utf8')
    writeFileSync(knownHosts, right.replace(/^beta .*\n/m, '').replace('alpha', 'beta'))
    await hangUp(alpha, beta)
    write(alpha, 'four')
    await reports(alpha, 'its host key is unknown or has changed')
    expect(await checkLive(beta)).toContain('error: alpha has a newer copy')
    expect((await type(alpha, 'stop', 'app')).code).toBe(0)
    expect(log(alpha)).toContain('beta did not get the last copy')
    await type(alpha, 'standby')
    await type(beta, 'start', 'app')
    await until('the refusal', limitMs, () => log(beta).includes('alpha has a newer copy of /srv/state'))
    expect(read(beta)).toBe('three')

    writeFileSync(knownHosts, right)
    await type(beta, 'clear', 'app')
    await runsOn(beta)
    expect(read(beta)).toBe('four')
    await type(alpha, 'unstandby')
  })

  test('a hanging sshd on a peer delays neither a stop nor a start for long, and the start warns', async () => {
    await shell(
      alpha,
      'for name in /proc/[0-9]*/comm; do [ "$(cat $name)" != sshd ] || echo $name | cut -d/ -f3; done >/run/frozen; kill -STOP $(cat /run/frozen)',
    )
    for (const verb of ['stop', 'start']) expect((await type(beta, verb, 'app', '--timeout', '30')).code).toBe(0)
    await reports(beta, 'started without knowing whether alpha has a newer copy')
    await shell(alpha, 'kill -CONT $(cat /run/frozen)')
    write(beta, 'five')
    await arrives(alpha, 'five')
  })

  test('if the node with the newest copy returns late, the running group wins, and that copy is saved', async () => {
    await powerLoss(testbed, alpha)
    await type(beta, 'stop', 'app')
    write(beta, 'only on beta')
    // As after many moves that alpha has missed.
    const record = onDisk(beta, '/srv/.state.keep/record.json')
    writeFileSync(record, readFileSync(record, 'utf8').replace(/"counter":\d+/, '"counter":9000'))
    await type(beta, 'start', 'app')
    await powerLoss(testbed, beta)
    await boot(alpha)
    await untilStatus(alpha, 'the daemon', () => true, limitMs)
    await type(alpha, 'takeover')
    await runsOn(alpha)
    write(alpha, 'six')
    await boot(beta)
    await arrives(beta, 'six')
    expect(read(alpha)).toBe('six')
    await until('the saved copy', limitMs, () => read(beta, '/srv/.state.keep/replaced/files') === 'only on beta')
    expect(log(alpha)).toContain('beta has changes that this node lacked')
  })
})
