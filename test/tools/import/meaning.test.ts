/** What the constructs of keepalived become, and what the import says about a pair. */
import { describe, expect, test } from 'vitest'
import { readCheck } from '../../../src/config/check.ts'
import { directives, found, imported, instance, script, textsOf, track } from './pair.ts'

const second = { name: 'VI_2', id: 52, address: '10.0.0.102' }
const low = { priority: 100 }

describe('addresses', () => {
  test.each([
    ['10.0.0.100', '10.0.0.100/32/eth0'],
    ['10.0.0.100/24 dev eth1', '10.0.0.100/24/eth1'],
    ['10.0.0.100/24 label eth0:web', '10.0.0.100/24/eth0:web'],
    ['10.0.0.100/24 label web', '10.0.0.100/24/eth0'],
    ['2001:DB8:0::1\n2001:db8::2/64', '[2001:db8::1]/128/eth0 [2001:db8::2]/64/eth0'],
    ['10.0.0.100 }\nvirtual_ipaddress_excluded { 2001:db8::1', '10.0.0.100/32/eth0 [2001:db8::1]/128/eth0'],
  ])('%j', async (address, words) => {
    expect(textsOf(await imported(instance('', { address }))).haResources).toBe(`alpha name=VI_1 ${words}\n`)
  })

  test('an interface with two names is left out', async () => {
    const result = await imported(instance(), instance('', low).replace('eth0', 'ens3'))
    expect(textsOf(result).haResources).toBe('alpha name=VI_1 10.0.0.100/32\n')
    expect(found(result, 'task')).toContain('bcast-names b:3 interface')
  })

  test.each(['10.0.0.101', '10.0.0.100/24', '10.0.0.100\n10.0.0.101'])(
    '%j on only one node is refused',
    async address => {
      const result = await imported(instance(), instance('', { ...low, address }))
      expect(found(result, 'refusal')).toContain('differs b:6 virtual_ipaddress')
    },
  )

  test('an IPv6 address with its subnet may have been the source', async () => {
    expect(found(await imported(instance('', { address: '2001:db8::2/64' })), 'difference')).toContain(
      'source a:7 virtual_ipaddress',
    )
  })
})

describe('home and return', () => {
  const withAh = 'nopreempt\nstate MASTER\nauthentication {\nauth_type AH\nauth_pass x\n}'
  const unset = (lines: string): string => instance(lines).replace('priority 150\n', '')
  test.each([
    ['a higher priority', instance(), instance('', low), 'alpha', 'on'],
    ['state counts less', instance('state MASTER', low), instance(), 'beta', 'on'],
    ['equal', instance(), instance('state MASTER'), 'beta', 'off'],
    ['the default is 100', unset(''), instance('', { priority: 99 }), 'alpha', 'on'],
    ['and 255 with MASTER', unset('state MASTER'), instance(), 'alpha', 'on'],
    ['nopreempt on the higher node', instance('nopreempt'), instance('', low), 'alpha', 'off'],
    ['nopreempt on the lower node', instance(), instance('nopreempt', low), 'alpha', 'on'],
    ['nopreempt with MASTER', instance('nopreempt\nstate MASTER'), instance('', low), 'alpha', 'on'],
    ['nopreempt at 255', instance('nopreempt\nstate BACKUP', { priority: 255 }), instance(), 'alpha', 'on'],
    ['strict mode clears MASTER', instance('nopreempt\nstate MASTER\nstrict_mode'), instance('', low), 'alpha', 'off'],
    [
      'so does vrrp_strict off',
      `global_defs { vrrp_strict off }\n${instance('nopreempt\nstate MASTER')}`,
      instance('', low),
      'alpha',
      'off',
    ],
    ['so does AH', instance(withAh), instance('', low), 'alpha', 'off'],
    ['but not with version 3', instance(`${withAh}\nversion 3`), instance('', low), 'alpha', 'on'],
    [
      'nor with vrrp_version 3',
      `global_defs { vrrp_version 3 }\n${instance(withAh)}`,
      instance('', low),
      'alpha',
      'on',
    ],
    ['nor without a password', instance(withAh.replace('auth_pass x', '')), instance('', low), 'alpha', 'on'],
  ])('%s', async (_, a, b, home, failback) => {
    const result = await imported(a, b)
    expect(result.groups[0]!.home).toBe(home)
    expect(directives(result)).toContain(`auto_failback ${failback}`)
  })

  test('preempt_delay becomes failback_delay, if that has an effect', async () => {
    expect(directives(await imported(instance('preempt_delay 90')))).toContain('failback_delay 90')
    expect(textsOf(await imported(instance('preempt_delay 2'))).haCf).not.toContain('failback_delay')
  })

  test('groups that disagree on the return all stay, with a note', async () => {
    const result = await imported(instance('nopreempt') + instance('', second))
    expect(directives(result)).toContain('auto_failback off')
    expect(found(result, 'difference')).toContain('failback a:2 nopreempt')
  })
})

describe('groups', () => {
  const sync = (lines = ''): string => `vrrp_sync_group G {\n${lines}\ngroup { VI_1 VI_2 }\n}\n`

  test('each instance has its own home, whatever its name and place in the other file', async () => {
    const result = await imported(
      instance() + instance('', { ...second, ...low }),
      instance('', second) + instance('', { ...low, name: 'X' }),
    )
    expect(textsOf(result).haResources).toBe('alpha name=VI_1 10.0.0.100/32/eth0\nbeta name=VI_2 10.0.0.102/32/eth0\n')
  })

  test('a sync group is one line, with each check once', async () => {
    const result = await imported(script() + sync() + instance(track) + instance(track, second))
    expect(textsOf(result).haResources).toBe('alpha name=G 10.0.0.100/32/eth0 10.0.0.102/32/eth0 healthy::chk\n')
  })

  test('a weight counts in a sync group only with sync_group_tracking_weight', async () => {
    const pair = (line: string) =>
      imported(script('weight -60') + sync(line) + instance(track) + instance(track, second))
    expect(found(await pair(''), 'fault')).toContain('weight a:3 weight')
    expect(textsOf(await pair('sync_group_tracking_weight')).haResources).toContain('healthy::chk')
  })

  test('a sync group or an instance in only one file is refused', async () => {
    const two = instance() + instance('', second)
    expect(found(await imported(sync() + two, two), 'refusal')).toContain('differs a:1 vrrp_sync_group')
    expect(found(await imported(two, instance()), 'refusal')).toContain('differs a:10 vrrp_instance')
  })

  test('names that Tandem does not allow are replaced', async () => {
    const result = await imported(instance('', { name: 'a/b' }) + instance('', { ...second, name: 'a:b' }))
    expect(result.groups.map(({ name }) => name)).toEqual(['a_b', 'a_b-2'])
  })

  test('nodes that do not hear each other are told so', async () => {
    const result = await imported(instance(), instance('advert_int 2', { ...low, id: 9 }))
    expect(found(result, 'fault')).toEqual(
      expect.arrayContaining(['deaf b:4 virtual_router_id', 'deaf b:2 advert_int']),
    )
  })
})

describe('links', () => {
  const peers = (own: string, ...others: string[]): string =>
    `unicast_peer {\n${others.join('\n')}\n}\n${own && `unicast_src_ip ${own}`}`
  const [one, two] = ['10.0.0.1', '10.0.0.2']

  test.each([
    [peers(one, two), peers(two, one)],
    [peers('', two), peers('', one)],
    [peers(one, one, two), peers(two, one, two)],
    [peers(one, two), ''],
    [peers(`${one}/24`, `${two}/24`), peers(`${two}-9`, `${one}-9`)],
  ])('each ucast line has the interface of its sender: %#', async (a, b) => {
    const result = await imported(instance(a), instance(b, low).replace('eth0', 'ens3'))
    expect(directives(result).filter(line => line.includes('cast'))).toEqual([`ucast ens3 ${one}`, `ucast eth0 ${two}`])
  })

  test('without peers, bcast', async () => expect(directives(await imported(instance()))).toContain('bcast eth0'))

  test('a third node, or the same peer in both files, is refused', async () => {
    const third = await imported(instance(peers(one, two, '10.0.0.3')), instance(peers(two, one), low))
    expect(found(third, 'refusal')).toEqual(
      expect.arrayContaining(['third-node a:2 unicast_peer', 'third-node a:4 unicast_peer']),
    )
    expect(found(await imported(instance(peers('', two))), 'refusal')).toContain('peers a:3 unicast_peer')
  })

  test('a node without its cable behaves differently, unless there is a ping node', async () => {
    expect(found(await imported(instance()), 'difference')).toContain('no-ping a:3 interface')
    const withPing = await imported(instance(), undefined, { options: { ping: '10.0.0.254' } })
    expect(found(withPing, 'difference')).not.toContain('no-ping a:3 interface')
    expect(found(withPing, 'task')).toContain('hosts a:3 interface')
  })

  test('the caller can choose times, ping node and links', async () => {
    const links = [[one, two].map(address => ({ address, device: 'eth1' }))]
    const lines = directives(
      await imported(instance(), undefined, { options: { pace: 'usual', ping: '10.0.0.254', links } }),
    )
    expect(lines).toEqual(expect.arrayContaining(['deadtime 10', 'ping 10.0.0.254', `ucast eth1 ${two}`]))
    expect(lines).not.toContain('bcast eth0')
  })
})

describe('checks', () => {
  test.each([
    ['', '1s', '1s', 1, 1],
    ['interval 5', '5s', '5s', 1, 1],
    ['interval 2\ntimeout 10\nrise 3\nfall 4', '2s', '10s', 3, 4],
  ])('all four times are written: %j', async (lines, interval, timeout, rise, fall) => {
    const result = await imported(script(lines) + instance(track))
    expect(textsOf(result).agentsIni).toBe(
      `[healthy::chk]\ncheck = command /bin/true\nmonitor_interval = ${interval}\ncheck_timeout = ${timeout}\nrise = ${rise}\nfall = ${fall}\n`,
    )
    expect(found(result, 'difference')).toContainEqual(expect.stringMatching(/^all-sick a:/))
  })

  test.each([
    ['"pidof x > /dev/null"', ['pidof', 'x', '>', '/dev/null']],
    [`"/bin/sh -c 'test ! -e /x || exit 1 # y'"`, ['/bin/sh', '-c', 'test ! -e /x || exit 1 # y']],
    [String.raw`"/bin/sh -c \"echo 'a'; exit $X\""`, ['/bin/sh', '-c', "echo 'a'; exit $X"]],
    ['"/bin/ls /run/*.pid ~ ; {a,b}"', ['/bin/ls', '/run/*.pid', '~', ';', '{a,b}']],
    [`'/bin/test -e /x'`, ['/bin/test', '-e', '/x']],
    ['/bin/test -e /x', ['/bin/test']],
    ['"</run/ok"', ['test', '-r', '/run/ok']],
  ])('Tandem reads the same words in %s', async (command, [program, ...args]) => {
    const [, written = ''] = /^check = (.*)$/m.exec(
      textsOf(await imported(script('', command) + instance(track))).agentsIni,
    )!
    expect(readCheck(written)).toMatchObject({ value: { program, args } })
  })

  test.each([
    [script('', '"</dev/tcp/127.0.0.1/80"') + instance(track), 'check = tcp://127.0.0.1:80'],
    [script('user nobody') + instance(track), 'check_user = nobody'],
    [`global_defs { script_user nobody }\n${script()}${instance(track)}`, 'check_user = nobody'],
    [
      `vrrp_track_process p { process a.out }\n${instance('track_process { p }')}`,
      String.raw`check = command pgrep -x 'a\.out'`,
    ],
    [instance('track_interface {\neth0\neth1\n}'), 'check = command grep -qx 1 /sys/class/net/eth1/carrier'],
  ])('other forms: %#', async (text, line) => {
    const { agentsIni } = textsOf(await imported(text))
    expect(agentsIni.split('\n')).toContain(line)
    expect(agentsIni.match(/^\[/gm)).toHaveLength(1)
  })

  test('the user keepalived_script is the default on a node that has it', async () => {
    const reader = { isOnNode: true, hasUser: async () => true }
    expect(textsOf(await imported(script() + instance(track), undefined, { reader })).agentsIni).toContain(
      'check_user = keepalived_script',
    )
  })

  test.each([
    ['weight -51', track, 150, true],
    ['weight 51', track, 150, true],
    ['weight -50', track, 150, false],
    ['weight 2', 'track_script { chk weight -60 }', 150, true],
    ['weight 2', 'track_script { chk weight 0 }', 150, true],
    ['weight -60', `${track}\nnopreempt`, 150, false],
    ['weight -200', track, 255, false],
    ['weight 1', track, 100, true],
  ])('%j with %j at %i against 100', async (weight, lines, priority, moves) => {
    const result = await imported(script(weight) + instance(lines, { priority }), script(weight) + instance(lines, low))
    expect(textsOf(result).haResources.includes('healthy::chk')).toBe(moves)
    expect(found(result, 'fault').includes('weight a:3 weight')).toBe(!moves)
  })

  test('with enable_script_security and without that user, keepalived has never run the check', async () => {
    const text = `global_defs { enable_script_security }\n${script()}${instance(track)}`
    expect(found(await imported(text), 'task')).toContain('default-user a:2 vrrp_script')
    const reader = { isOnNode: true, hasUser: async () => false }
    expect(found(await imported(text, undefined, { reader }), 'refusal')).toContain('default-user a:2 vrrp_script')
  })

  test('a program without its path is named if another user runs it', async () => {
    const result = await imported(script('user nobody', '"test -e /x"') + instance(`${track}\nnotify logger nobody`))
    expect(found(result, 'fault')).toEqual(expect.arrayContaining(['path a:2 script', 'path a:7 notify']))
  })

  test('reverse is refused', async () => {
    expect(found(await imported(script('weight 60 reverse') + instance(track)), 'refusal')).toContain(
      'reverse a:3 weight',
    )
  })

  test('differences between the files', async () => {
    const beside = (text: string, lines = track) =>
      imported(script('interval 2') + instance(track), text + instance(lines, low))
    expect(found(await beside(script('interval 2', '/bin/false')), 'refusal')).toEqual([
      'differs a:2 script',
      'differs b:2 script',
    ])
    const slower = await beside(script('interval 5'))
    expect(found(slower, 'fault')).toEqual(['differs a:3 interval', 'differs b:3 interval'])
    expect(textsOf(slower).agentsIni).toContain('monitor_interval = 2s')
    expect(found(await beside('', ''), 'task')).toContain('one-sided a:6 track_script')
    const renamed = await beside(script('interval 2').replace('chk', 'x'), 'track_script { x }')
    expect(renamed.groups[0]!.checks).toHaveLength(1)
  })
})

describe('what a script does', () => {
  const withScript = (text: string, lines = '', path = '/etc/k/c.sh') =>
    imported(script(lines, '/etc/k/c.sh') + instance(track), undefined, {
      files: { [path]: text, '/etc/k/d.sh': 'pkill keepalived', '/etc/k/e': '#!/bin/sh\npkill keepalived' },
    })

  test.each([
    'systemctl stop keepalived',
    'pidof x || sudo /bin/systemctl stop "keepalived.service"',
    'service keepalived stop',
    '/etc/init.d/keepalived stop',
    'killall -9 keepalived',
    'control keepalived stop',
    'initctl stop keepalived',
    'kill $(cat /run/keepalived.pid)',
    'kill -9 `pidof keepalived`',
    'ps ax | grep keepalived | cut -c1-6 | xargs kill',
    'systemctl disable --now keepalived',
    'S=keepalived\nsystemctl stop $S',
    'subprocess.call(["systemctl", "stop", "keepalived"])',
    'test -e /x || /etc/k/d.sh',
    'test -e /x || /etc/k/e',
    '. "$(dirname "$0")/d.sh"',
    'sh "$HERE"/d.sh',
    'cd /etc/k; ./e',
  ])('%j stops keepalived', async text => {
    expect(found(await withScript(text), 'refusal')).toContain('stops-keepalived a:2 script')
  })

  test.each([
    '# systemctl stop keepalived',
    'echo "would run: killall keepalived"',
    'systemctl stop nginx >>/var/log/keepalived/log',
    'kill 1234 >>/var/log/keepalived',
    'killall nginx >>/var/log/keepalived',
    'killall -q -0 keepalived',
    'systemctl stop keepalived-exporter',
    'logger -t keepalived stop of nginx',
    'logger -t keepalived restart of nginx',
    'pkill -u keepalived probe',
    'logger keepalived stop is near',
    'test -x /etc/k/d.sh',
  ])('%j does not', async text => expect(found(await withScript(text), 'refusal')).toEqual([]))

  test('it is found in the command, in a copy beside the file, and behind a weight that moves nothing', async () => {
    const inline = imported(script('', `"/bin/sh -c 'pidof x || killall keepalived'"`) + instance(track))
    for (const result of [
      inline,
      withScript('pkill keepalived', '', 'c.sh'),
      withScript('pkill keepalived', 'weight 2'),
    ])
      expect(found(await result, 'refusal')).toContain('stops-keepalived a:2 script')
  })

  test.each([
    '/bin/su root -c /x/guard',
    "/bin/su - root --command='/x/guard -v'",
    '/sbin/runuser -u root -- /x/guard',
    '/usr/bin/setsid -w /x/guard',
    'ionice -c 3 chrt -i 0 /x/guard',
    'ip netns exec blue /x/guard',
    "sh -c 'cd /x&&./guard;exit'",
    '/usr/bin/unheard-of /x/guard.sh',
    'ksh /x/guard.ksh',
  ])('a script is read behind %j, or named as unread', async command => {
    const text = script('', `"${command}"`) + instance(track)
    const files = Object.fromEntries(['', '.sh', '.ksh'].map(end => [`/x/guard${end}`, 'pkill keepalived']))
    expect(found(await imported(text, undefined, { files }), 'refusal')).toContain('stops-keepalived a:2 script')
    expect(found(await imported(text), 'task')).toContain('unread a:2 script')
  })

  test('a script is found in the PATH, and by its first line; other files are not taken for scripts', async () => {
    const files = { '/usr/local/bin/guard': '#!/bin/sh\npkill keepalived', '/x/notes': 'pkill keepalived' }
    const of = (command: string) => imported(script('', `"${command}"`) + instance(track), undefined, { files })
    for (const command of ['guard', 'unheard-of /usr/local/bin/guard'])
      expect(found(await of(command), 'refusal')).toContain('stops-keepalived a:2 script')
    for (const command of ['unheard-of /x/notes', "sh -c 'grep -q x /x/notes >/x/out'", 'flock /run/lock/x true'])
      expect([...found(await of(command), 'refusal'), ...found(await of(command), 'task')]).toEqual([])
  })

  test.each([
    'pgrep -x webd && exit 0; nohup webd & sleep 1; pgrep -x webd',
    'pgrep -x webd || webd >/dev/null 2>&1 &',
    'pgrep -x webd || (webd &)',
    'webd & sleep 1; pgrep -x webd',
    'webd >>log 2>&1 & echo $! >pid',
  ])('%j is refused, because the service would end with the check', async text => {
    expect(found(await withScript(text), 'refusal')).toContain('background a:2 script')
    expect(found(await withScript(text, 'weight 2'), 'task')).toContain('restarts a:2 script')
    const apart = await imported(script('', '"setsid -w /c"') + instance(track), undefined, { files: { '/c': text } })
    expect(found(apart, 'refusal')).toEqual([])
  })

  test.each([
    '/etc/init.d/webd start',
    'pidof webd || /opt/webd/sbin/webd',
    'if ! pgrep webd; then\nwebd -d\nsleep 2\npgrep webd\nfi',
    '/opt/tomcat/bin/startup.sh',
    'probe &\nwait',
    'webd & probe',
    '#!/usr/bin/python3\nsubprocess.Popen(["webd"])',
  ])('%j may leave a service behind, and gets a note', async text => {
    const result = await withScript(text)
    expect([found(result, 'refusal'), found(result, 'task')]).toEqual([
      [],
      expect.arrayContaining(['restarts a:2 script']),
    ])
  })

  test.each([
    'pgrep webd || systemctl start webd',
    'test $((flags & 4)) = 4 && sed "s/a/ & /" /x',
    '. /lib/lsb/functions.sh',
    'pgrep webd || setsid nohup webd &',
    'curl "http://127.0.0.1/?a=1&b=2" &>/dev/null && probe 2>&1 |& tail',
    '#!/usr/bin/python3\nready = (flags &\n  4)',
  ])('%j works as before', async text => {
    const result = await withScript(text)
    expect([...found(result, 'refusal'), ...found(result, 'task')]).toEqual([])
  })

  test('other traps', async () => {
    expect(found(await withScript('systemctl restart keepalived'), 'refusal')).toContain('starts-keepalived a:2 script')
    expect(found(await withScript('ip -4 addr | grep 10.0.0.100/24'), 'task')).toContain('seeks-address a:2 script')
    expect(found(await withScript('systemctl start nginx', 'weight 2'), 'task')).toContain('restarts a:2 script')
    expect(found(await withScript('', '', 'elsewhere'), 'task')).toContain('unread a:2 script')
    expect(found(await imported(script('', '"[[ -f /x ]]"') + instance(track)), 'refusal')).toContain(
      'shell a:2 script',
    )
    const role = await imported(instance('notify /n'), undefined, { files: { '/n': 'redis-cli SLAVEOF no one' } })
    expect(found(role, 'task')).toContain('role a:2 notify')
  })
})

describe('notify', () => {
  test('each script gets the arguments of keepalived, the one for its state first', async () => {
    const { haResources, agentsIni } = textsOf(
      await imported(instance('notify "/n -v"\nnotify_master "/m up"\nnotify_stop /s')),
    )
    expect(haResources).toContain('notify::VI_1 notify::VI_1-all')
    expect(agentsIni).toContain('[notify::VI_1]\non_active = command /m up\non_exit = command /s\n')
    for (const [key, state] of Object.entries({ active: 'MASTER', waiting: 'BACKUP', sick: 'FAULT', exit: 'STOP' }))
      for (const [node, priority] of Object.entries({ alpha: 150, beta: 100 }))
        expect(agentsIni).toContain(`on_${key}.${node} = command /n -v INSTANCE VI_1 ${state} ${priority}\n`)
  })

  test('with a weight, a sick node is BACKUP at a lower priority', async () => {
    const { agentsIni } = textsOf(await imported(script('weight 60') + instance(`${track}\nnotify /n`)))
    expect(agentsIni).toContain('on_active.alpha = command /n INSTANCE VI_1 MASTER 210\n')
    expect(agentsIni).toContain('on_sick.alpha = command /n INSTANCE VI_1 BACKUP 150\n')
  })

  test('a sync group has the priority 0', async () => {
    const { agentsIni } = textsOf(
      await imported(`vrrp_sync_group G {\ngroup { VI_1 }\nnotify /n nobody\n}\n${instance()}`),
    )
    expect(agentsIni).toMatch(/^\[notify::G\]\non_active = command \/n GROUP G MASTER 0\n.*user = nobody\n$/s)
  })

  test('a line on one node is for that node', async () => {
    const result = await imported(instance('notify_master /m'), instance('', low))
    expect(textsOf(result).agentsIni).toBe('[notify::VI_1]\non_active.alpha = command /m\n')
    expect(found(result, 'fault')).toEqual(['differs a:2 notify_master'])
  })

  test('an argument without quotes is refused, because keepalived takes it for a user', async () => {
    expect(found(await imported(instance('notify_backup /n backup')), 'refusal')).toContain(
      'notify-user a:2 notify_backup',
    )
  })
})

test('mails are carried over only with smtp_alert', async () => {
  const globals = 'global_defs {\nnotification_email { ops@example.com }\nsmtp_server 10.0.0.25 587\n}\n'
  expect(directives(await imported(globals + instance('smtp_alert')))).toContain(
    'alert mail ops@example.com via 10.0.0.25:587',
  )
  expect(found(await imported(globals + instance()), 'idle')).toContain('no-mail a:2 notification_email')
})

test('routes and virtual_server are left to the user', async () => {
  const server = 'virtual_server 10.0.0.100 80 {\nreal_server 10.0.0.5 80 { weight 1 }\n}\n'
  const result = await imported(instance('virtual_routes { default via 10.0.0.254 }') + server)
  expect(found(result, 'task')).toEqual(
    expect.arrayContaining(['not-carried a:2 virtual_routes', 'virtual-server a:10 virtual_server']),
  )
  expect(result.nodes[1].virtualServers).toHaveLength(1)
})

describe('virtual_server', () => {
  const server = (line: string): string => `virtual_server 10.0.0.100 80 {\nreal_server 10.0.0.1 80 {\n${line}\n}\n}\n`

  test('each group leaves a node where keepalived has ended, whatever the other checks are called', async () => {
    const text = script().replace('chk', 'keepalived') + instance('track_script { keepalived }') + instance('', second)
    const { haResources, agentsIni } = textsOf(await imported(text + server('')))
    expect(haResources).toMatch(/ healthy::keepalived-2 healthy::keepalived\n.*eth0 healthy::keepalived\n$/)
    expect(agentsIni).toContain('[healthy::keepalived]\ncheck = command pidof keepalived\n')
  })

  test.each([
    ['notify_down', 'systemctl stop keepalived'],
    ['notify_down', 'systemctl restart keepalived'],
    ['quorum_down', 'ip addr del 10.0.0.100/32 dev eth0'],
  ])('%s with %j is named', async (keyword, text) => {
    const result = await imported(server(`${keyword} "/d now"`) + instance(), undefined, { files: { '/d': text } })
    expect(found(result, 'task')).toContain(`balancer-script a:3 ${keyword}`)
  })
})

test('a check that only one node tracks is not called unused on the other', async () => {
  const result = await imported(script() + instance(track), script() + instance('', low))
  expect(found(result, 'task')).toContain('one-sided a:6 track_script')
  expect(found(result, 'fault')).toEqual([])
})
