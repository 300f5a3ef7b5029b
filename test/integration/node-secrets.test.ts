/** A marked secret in each place where a user can write one: none is in a log, a message or an answer. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import type { Status } from '../../src/protocol/status.ts'
import { peek, run, signal } from '../hosts/shell.ts'
import {
  configure,
  ended,
  type Files,
  launcher,
  log,
  patienceMs,
  pidOf,
  quickPair,
  restartManager,
  runIn,
  startDaemon,
  type TestNode,
  type,
  until,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

/** No message has these letters in a row. Half of the secrets look like ordinary words. */
const trace = /zq/i
const at = (name: string): string => join(testbed.dir, name)
const key = `${'5'.repeat(56)}0badc0de`

const resources = {
  argument: 'talk::one::admin::zqargument',
  twin: 'talk::one::admin::zqtwin',
  first: 'talk::Zq7First!x',
  named: 'talk::two::password=zqnamed',
  option: 'talk::three::--token::zqoption',
  url: 'talk::four::https://me:Zq%2Furl@example.com/?key=Zq1query',
  ocf: 'ocf::lab:talk::user=app::passwd=zqparameter::extra=Zq9Extra',
  mount: 'Filesystem:://127.0.0.1/share::/run/share::cifs::username=me,password=Zq3mount',
}

const files = (): Required<Files> => ({
  haCf: `${quickPair}logfile /run/ha-log
metrics /run/tandem.prom
respawn root ${at('daemon')} --login zqrespawn Zq2respawn
alert program ${at('deliver')} Zq4deliver
alert program ${at('echo')} zqalert
${['alpha', 'beta'].map(node => `fence ${node} ${at('fence_lab')} plug=${node} password=zqfence token=@${at('fence.key')} access_key=Zq5access proxy=http://me:Zq6proxy@127.0.0.1/`).join('\n')}
`,
  haresources: `${Object.values(resources)
    .map(name => `alpha ${name}`)
    .join('\n')}
alpha name=site svc::web healthy::command healthy::page notify::hook
alpha name=waits mysqlwait::127.0.0.1:1
alpha name=file mysqlwait::127.0.0.1:2
`,
  agentsIni: `[default]
retries = 0
monitor_interval = 1s
[${resources.named}]
start_timeout = 20s
[healthy::command]
check = command ${at('echo')} --password zqcheck zqbare
[healthy::page]
check = http://me:zqlogin@127.0.0.1:1/Zq8pathToken?key=zqkey
[notify::hook]
on_waiting = command ${at('echo')} zqhook
on_sick = command ${at('echo')} zqhook
[mysqlwait::127.0.0.1:1]
password = zqdatabase
start_timeout = 1s
[mysqlwait::127.0.0.1:2]
credentials = ${at('client.cnf')}
start_timeout = 1s
`,
  authkeys: `auth 1\n1 sha256 ${key}\n`,
})

/** All that was seen, by its source. */
const seen = new Map<string, string>()

function expectNoSecret(): void {
  // The fingerprint of a host key of this machine can have any letters, and so can the name of the temporary folder.
  const linesOf = (text: string) => text.replaceAll(/SHA256:[\w+/]{43}|tandem-node-\w{1,6}/g, '').split('\n')
  const lines = [...seen].flatMap(([source, text]) => linesOf(text).map(line => `${source}: ${line}`))
  const leaks = lines.filter(line => trace.test(line.slice(line.indexOf(': '))) || line.includes(key.slice(-12)))
  seen.clear()
  expect(leaks.map(line => line.slice(0, 600))).toEqual([])
}

/** Types a command inside the host. */
async function say(node: TestNode, ...words: string[]): Promise<string> {
  const command = [launcher(testbed, 'tandem'), '--run-dir', node.runDir, ...words]
  const text = await runIn(node.host, ['sh', '-c', '"$@" 2>&1; echo "exit code $?"', 'sh', ...command])
  seen.set(`${seen.size} ${words.slice(0, 2).join(' ')}`, text)
  return text
}

/** The whole answer on the socket of `status_group`. */
function read(node: TestNode, request: object): Promise<string> {
  return new Promise((resolve, reject) => {
    let text = ''
    const socket = connect(join(node.runDir, 'monitor.sock'), () => socket.write(`${JSON.stringify(request)}\n`))
    socket.on('data', chunk => (text += chunk)).on('error', reject)
    socket.on('close', () => {
      seen.set(`${seen.size} monitor.sock`, text.replaceAll('","', '",\n"'))
      resolve(text)
    })
  })
}

const allRecords = { verb: 'records', query: { limit: 5_000, debug: true } }
const hasFailed = (status: Status): boolean =>
  status.groups.every(one => one.name === 'site' || one.failedOn.length > 0)

useNodes()
beforeAll(async () => {
  const script = (path: string, text: string): void => writeFileSync(path, `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  script(at('echo'), 'echo "wrong arguments $*"; exit 1')
  script(at('daemon'), 'exec sleep 600')
  script(at('deliver'), `{ echo "$MON_SERVICE"; cat; } >>${at('messages')}`)
  script(at('fence_lab'), '[ $# = 0 ] || exit 1; tr "\\n" " "; exit 1')
  writeFileSync(at('fence.key'), 'zqfencefile\n', { mode: 0o600 })
  writeFileSync(at('client.cnf'), '[client]\nuser = app\npassword = zqoptionfile\n', { mode: 0o600 })
  mkdirSync(at('ocf/lab'), { recursive: true })
  script(
    at('ocf/lab/talk'),
    'case $1 in start) echo "ocf-exit-reason:wrong $OCF_RESKEY_passwd and $OCF_RESKEY_extra"; exit 1 ;; monitor) exit 7 ;; esac',
  )
  for (const node of [alpha, beta]) {
    const overlay = `lowerdir=${at('over')}:/usr/lib`
    mkdirSync(at('over/ocf'), { recursive: true })
    await run(['cp', '-rT', at('ocf'), at('over/ocf/resource.d')])
    await runIn(node.host, ['mount', '-t', 'overlay', '-o', overlay, 'overlay', '/usr/lib'])
    script(
      join(node.configDir, 'resource.d/talk'),
      'for last; do :; done\ncase $last in start) echo "no login with $*"; exit 1 ;; status) echo stopped ;; esac',
    )
    configure(node, files())
    startDaemon(testbed, node)
  }
  for (const node of [alpha, beta]) await untilStatus(node, 'the failures', hasFailed, 60_000)
}, 120_000)

test('no command shows a secret of resources that fail', { timeout: 120_000 }, async () => {
  const config = ['--config-dir', alpha.configDir]
  const names = (await untilStatus(alpha, 'the status', () => true)).groups.map(({ name }) => name)
  expect(new Set(names).size).toBe(names.length)
  for (const words of ['status', 'status --json', 'status --plugin', 'fence status', 'fence test', 'alert test'])
    await say(alpha, ...words.split(' '))
  for (const words of ['check', 'check --format json', 'check --live --no-ssh', 'facts', 'export pcs'])
    await say(alpha, ...words.split(' '), ...config)
  await say(alpha, 'check', '--live', '--no-ssh', '--format', 'json', ...config)
  await say(alpha, 'simulate', '--crash', 'alpha', ...config)
  await say(alpha, 'drill', '--dry-run')
  await say(alpha, 'agent', 'test', resources.named, ...config)
  await say(alpha, 'agent', 'test', 'talk::five::zqtyped', ...config)
  await say(alpha, 'agent', 'test', 'talk::five::zqtyped', '--json', ...config)
  await say(alpha, 'agent', 'describe', resources.url, ...config)
  expect(await say(alpha, 'history', '-v', '--limit', '1000')).toContain('no login with one admin *** start')
  await say(alpha, 'history', '--format', 'json', '--limit', '1000')
  for (const name of names)
    for (const words of [['explain'], ['explain', '--format', 'json'], ['timeline'], ['status']]) {
      const { out, err } = await type(alpha, ...words, name)
      seen.set(`${seen.size} ${words[0]}`, out + err)
    }
  expectNoSecret()
})

test('commands take the written name of a group, and the one that they show', async () => {
  for (const name of [resources.twin, 'talk::one::admin::***#2']) {
    const { out } = await type(alpha, 'status', '--json', name)
    expect(JSON.parse(out).groups).toMatchObject([{ name: 'talk::one::admin::***#2' }])
    expect((await type(alpha, 'explain', name)).out).toMatch(/^talk::one::admin::\*\*\*#2 runs on no node/)
    expect((await type(alpha, 'history', '--group', name)).out).toContain('talk::one::admin::***#2')
    expect(await say(alpha, 'stop', name, '--reason', 'test')).toContain('exit code 0')
    const halted = (await untilStatus(alpha, 'the status', () => true)).groups.filter(one => one.state === 'halted')
    expect(halted.map(one => one.name)).toEqual(['talk::one::admin::***#2'])
    await say(alpha, 'start', name, '--no-wait')
  }
  expectNoSecret()
})

test('the read-only socket has no secret, and does not tell whether a guess is right', async () => {
  for (const verb of ['status', 'overview', 'model']) expect(await read(alpha, { verb })).toContain('talk::two')
  await read(alpha, { verb: 'timing', days: 1 })
  await read(alpha, allRecords)
  for (const name of ['respawn', 'alert', 'fence']) await read(alpha, { verb: 'parameter', name })
  const about = (group: string) => read(alpha, { verb: 'records', query: { group, codes: ['job-failed'], limit: 1 } })
  expect(await about('password=zqnamed')).toBe(await about('password=zqwrong'))
  const guess = (word: string) => about(`talk::one::admin::x ${word} y`)
  expect(await guess('Zq7First!x')).toBe(await guess('Zq7Wrong!x'))
  expect(await read(alpha, { verb: 'status', group: resources.named })).not.toMatch(/"group":"[^"]*","done"/)
  expectNoSecret()
})

function mistakesIn(good: Files): Files[] {
  return [
    {
      haCf: `${good.haCf}respwan root /bin/true zqmisspelt\nrespawn = root /bin/true zqsign\nrespawn /bin/true Zq1user
respawn root true zqrelative "zq quoted" \\\n  --token zqbroken\nalert /bin/true zqkind\nalert progam /bin/true zqkind#zq
alert mail ops via me:zqrelay@relay\nfence gamma fence_lab password=zq zqloose\nstonith_host alpha apc host me zqold\n`,
    },
    {
      haresources: `${good.haresources}gamma talk::a::zqnode\n${resources.argument}\nalpha ${resources.named} ${resources.url}
alpha talk::b::password=zq$zq\nalpha talk::c::password="zq\nalpha talk:Zq1colon\nalpha talk::d::zqhash#zq
alpha missing::e::zqmissing ocf::lab:talk::zqnovalue ocf::lab:gone::key=zqgone systemd::nginx::zqsurplus
alpha LVM::vg::zqsurplus webui::nginx::htp://me:zqscheme@/ talk::f::zq*glob talk::g::::zqempty\n`,
    },
    {
      agentsIni: `${good.agentsIni}[talk::one::admin::zqargumen]\nretries = 1\n[${resources.url}\n[${resources.twin}] x
pasword = zqkey\npassword: zqcolon\ncheck = comand /bin/true zqguess\n`,
    },
    { authkeys: `auth 2\n1 sha265 ${key}\n1 md5 zqshort zq\n` },
  ]
}

test.for(['ha.cf', 'haresources', 'agents.ini', 'authkeys'].map((name, at) => [name, at] as const))(
  'no mistake in a line of %s shows a secret',
  { timeout: 120_000 },
  async ([, at]) => {
    configure(alpha, { ...files(), ...mistakesIn(files())[at] })
    for (const format of ['text', 'json', 'gcc'])
      expect(await say(alpha, 'check', '--config-dir', alpha.configDir, '--format', format)).toContain('exit code 1')
    expect(await say(alpha, 'reload')).toContain('exit code 1')
    await say(alpha, 'export', 'pcs', '--config-dir', alpha.configDir)
    expectNoSecret()
  },
)

test('no mistake shows a secret after a restart with the older files', { timeout: 120_000 }, async () => {
  const good = files()
  const mistakes = mistakesIn(good)
  configure(alpha, { ...good, ...mistakes[0], ...mistakes[1] })
  await restartManager(testbed, alpha)
  await untilStatus(alpha, 'the older files', ({ problems }) => problems.some(({ code }) => code === 'FILES'))
  await read(alpha, { verb: 'status' })
  configure(alpha, good)
  expect(await say(alpha, 'reload')).toContain('exit code 0')
  expectNoSecret()
})

test('a reload that changes a secret shows neither the former nor the new one', { timeout: 120_000 }, async () => {
  const good = files()
  configure(alpha, { ...good, haresources: good.haresources.replace('svc::web', 'svc::web talk::six::zqadded') })
  await say(alpha, 'reload', '--dry-run')
  configure(alpha, { ...good, haresources: good.haresources.replace('zqargument', 'zqchanged') })
  await say(alpha, 'reload')
  await read(alpha, allRecords)
  configure(alpha, good)
  await say(alpha, 'reload')
  expectNoSecret()
})

test('the logs, the history, the metrics and the alerts have no secret', async () => {
  await until('an alert', patienceMs, () => peek(at('messages'))?.includes('talk::two::password=***') === true)
  seen.set('alerts', readFileSync(at('messages'), 'utf8'))
  for (const node of [alpha, beta]) {
    seen.set(`log of ${node.name}`, log(node))
    seen.set(`history of ${node.name}`, readFileSync(join(node.stateDir, 'records.jsonl'), 'utf8'))
    seen.set(`files of ${node.name}`, await runIn(node.host, ['cat', '/run/ha-log', '/run/tandem.prom']))
  }
  for (const text of [
    'daemon ..." as root',
    'wrong *** and ***',
    'wrong arguments --password *** ***',
    'access_key=***',
  ])
    expect(log(alpha)).toContain(text)
  expectNoSecret()
})

test('the history of an earlier release has no secret either, with or without a daemon', async () => {
  const record = (group: string, said: string): string => {
    const why = `${group}: /etc/ha.d/resource.d/${group.split('::').join(' ')} start: exit code 1, it said: ${said}`
    const job = { op: 'start', resources: [group], beganAtMs: 0, ok: false, why }
    const about = { code: 'job-failed', level: 'ERROR', text: `earlier ${why}`, group, event: `${group}/1.alpha`, job }
    return `${JSON.stringify({ v: 1, time: new Date().toISOString(), atMs: 1, boot: '0', node: 'beta', ...about })}\n`
  }
  const records = [record(resources.argument, 'zqargument?'), record('talk::old::password=zqformer', 'not zqformer')]
  appendFileSync(join(beta.stateDir, 'records.jsonl'), records.join(''))
  await restartManager(testbed, beta)
  await untilStatus(beta, 'the restart', () => true)
  expect((await read(beta, allRecords)).match(/"earlier talk/g)).toHaveLength(2)
  await read(beta, { verb: 'overview' })
  signal(pidOf(beta, 'tandemd')!, 'SIGUSR2')
  await ended(beta.daemon!)
  const stored = ['--state-dir', beta.stateDir]
  expect(await say(beta, 'history', '--group', resources.argument, ...stored)).toContain('earlier talk::one')
  await say(beta, 'history', '--format', 'json', '--limit', '1000', ...stored)
  await say(beta, 'explain', resources.named, ...stored)
  expectNoSecret()
})
