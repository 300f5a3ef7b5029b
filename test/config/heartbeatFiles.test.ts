/**
 * Constructs in the files of real Heartbeat clusters, and what they mean in Tandem. Heartbeat 3.0.6 started with each of them, except
 * where it is said.
 */
import { describe, expect, test } from 'vitest'
import type { HostFacts } from '../../src/config/inputs.ts'
import { read } from './reading.ts'

const usual = `logfacility local0
keepalive 2
deadtime 30
warntime 10
initdead 120
bcast eth1
auto_failback off
split_policy take
node web1
node web2
`
const host: Partial<HostFacts> = {
  nodeName: 'web1',
  hasScript: name => ['httpd', 'mysqld', 'drbddisk', 'Filesystem'].includes(name),
  isExecutable: path => path === '/usr/local/bin/watch-raid',
  hostAddress: name => ({ web1: '127.0.1.1', web2: '10.9.0.2' })[name],
  addressFacts: address =>
    address === '10.9.0.1' ? { device: 'eth0' } : address === '10.9.0.2' ? { node: 'web2' } : {},
  isGateway: address => address === '10.9.0.254',
}

interface Construct {
  readonly what: string
  /** Lines that replace those of the same directive in the usual ha.cf. */
  readonly haCf?: readonly string[]
  readonly haResources?: string
  readonly authKeys?: string
  /** Words of the settings, see `meaningOf`. */
  readonly means: readonly string[]
  /** Words of the only message. Without them there is none. */
  readonly says?: string
}

function readingOf({ haCf = [], haResources = 'web1 10.9.0.100/24/eth0 httpd\n', authKeys }: Partial<Construct>) {
  const replaced = new Set(haCf.map(line => line.split(/\s/)[0]))
  const kept = usual.split('\n').filter(line => !replaced.has(line.split(' ')[0]))
  return read({ haCf: [...kept, ...haCf, ''].join('\n'), haResources, authKeys }, host)
}

/** The settings in words: links, times, ping nodes, groups with the arguments of their agents, keys and programs. */
function meaningOf(construct: Partial<Construct>): string[] {
  const { settings, problems } = readingOf(construct)
  if (!settings) return problems.filter(({ level }) => level === 'error').map(({ text }) => `refused: ${text}`)
  const { links, timing, pings, groups, keys, respawn } = settings
  return [
    ...links.map(link => `${link.name} port ${link.port}`),
    ...Object.entries(timing).map(([name, ms]) => `${name.replace(/Ms$/, '')} ${ms / 1_000} s`),
    ...pings.map(({ name, addresses }) => `ping ${[name, ...addresses].join(' ')}`),
    `without an answer: ${settings.splitPolicy}`,
    ...groups.map(({ homes, resources }) =>
      [homes.join(', '), ...resources.map(({ agent, args }) => [agent, ...args].join(' '))].join(' | '),
    ),
    `keys ${[...keys.secrets.keys()].join(' ')}`,
    ...respawn.map(({ program }) => `runs ${program}`),
    ...(settings.watchdog === undefined ? [] : [`feeds ${settings.watchdog}`]),
  ]
}

const constructs: readonly Construct[] = [
  {
    what: 'a watchdog',
    haCf: ['watchdog /dev/watchdog'],
    means: ['feeds /dev/watchdog'],
  },
  {
    what: 'a udpport line after the links, as in the example of Heartbeat',
    haCf: ['bcast eth1', 'udpport 694'],
    means: ['bcast eth1 port 694'],
  },
  {
    what: 'another udpport after the links: they use 694, as the firewall allows',
    haCf: ['bcast eth1', 'udpport 1694', 'ucast eth0 10.9.0.2'],
    means: ['bcast eth1 port 694', 'ucast eth0 10.9.0.2 port 1694'],
    says: 'bcast eth1 uses port 694, because udpport 1694 comes after it',
  },
  {
    what: 'ucast lines for both nodes, so that their files are equal',
    haCf: ['ucast eth0 10.9.0.1', 'ucast eth0 10.9.0.2'],
    means: ['ucast eth0 10.9.0.1 port 694', 'ucast eth0 10.9.0.2 port 694'],
  },
  {
    what: 'host names of /etc/hosts after ucast; the one of this node has no effect',
    haCf: ['ucast eth0 web1', 'ucast eth0 web2'],
    means: ['ucast eth0 10.9.0.2 port 694'],
  },
  {
    what: 'a link-local address with its interface after ucast6',
    haCf: ['ucast6 eth1 FE80::2%eth1', 'ucast6 eth1 2001:db8:0::2%eth1'],
    means: ['ucast eth1 fe80::2 port 694', 'ucast eth1 2001:db8::2 port 694'],
  },
  {
    what: 'a link-local address with another interface',
    haCf: ['ucast6 eth1 fe80::2%eth0'],
    means: ['ucast eth1 fe80::2 port 694'],
    says: 'fe80::2 is used on eth1, not on eth0',
  },
  {
    what: 'interfaces with a comma',
    haCf: ['bcast eth0, eth1'],
    means: ['bcast eth0 port 694', 'bcast eth1 port 694'],
  },
  { what: 'milliseconds', haCf: ['keepalive 1000ms', 'deadtime 30000msec'], means: ['keepalive 1 s', 'deadtime 30 s'] },
  {
    what: 'keepalive 2ms, a slip for two seconds',
    haCf: ['keepalive 2ms'],
    means: ['keepalive 1 s'],
    says: 'keepalive 2 ms is too short, so 1 s is used',
  },
  {
    what: 'warntime not below deadtime',
    haCf: ['deadtime 15', 'warntime 20'],
    means: ['warntime 7.5 s', 'deadtime 15 s'],
    says: 'warntime 20 s is not between keepalive and deadtime, so 7.5 s is used',
  },
  {
    what: 'a deadtime of few keepalives: heartbeats are sent more often',
    haCf: ['keepalive 2', 'deadtime 5', 'warntime 2500ms'],
    means: ['keepalive 1 s', 'deadtime 5 s'],
    says: 'deadtime 5 s is short',
  },
  {
    what: 'initdead below deadtime (Heartbeat refused it)',
    haCf: ['initdead 10'],
    means: ['initdead 30 s'],
    says: 'initdead 10 s is shorter than deadtime 30 s, so 30 s is used',
  },
  {
    what: 'a ping line with both nodes and a router: only the router counts',
    haCf: ['ping 10.9.0.1 10.9.0.2 10.9.0.254'],
    means: ['ping 10.9.0.254 10.9.0.254'],
    says: '"10.9.0.1" is not used as a ping node, "10.9.0.2" is not used as a ping node',
  },
  {
    what: 'a ping_group of the nodes alone: nothing is asked before a take-over, as without ping',
    haCf: ['ping_group both 10.9.0.1 10.9.0.2'],
    means: ['without an answer: take'],
    says: '"10.9.0.1" is not used as a ping node, "10.9.0.2" is not used as a ping node',
  },
  {
    what: 'this node and an unknown address: it is probably the other node',
    haCf: ['ping 10.9.0.1 192.168.7.2'],
    means: ['without an answer: take'],
    says: '"10.9.0.1" is not used as a ping node, "192.168.7.2" is not used as a ping node',
  },
  {
    what: 'this node and its default gateway, which is not the other node',
    haCf: ['ping 10.9.0.1 10.9.0.254'],
    means: ['ping 10.9.0.254 10.9.0.254'],
    says: '"10.9.0.1" is not used as a ping node',
  },
  {
    what: 'ping_group without its name',
    haCf: ['ping_group 10.9.0.253 10.9.0.254'],
    means: ['ping 10.9.0.253 10.9.0.253 10.9.0.254'],
    says: 'ping_group without a name before "10.9.0.253"',
  },
  {
    what: 'a ping line that was not filled in',
    haCf: ['ping'],
    means: ['without an answer: take'],
    says: 'ping without a value has no effect',
  },
  {
    what: 'a program that exists',
    haCf: ['respawn root /usr/local/bin/watch-raid'],
    means: ['runs /usr/local/bin/watch-raid'],
  },
  {
    what: 'a program that does not exist (Heartbeat refused it)',
    haCf: ['respawn root /usr/local/bin/gone'],
    means: ['bcast eth1 port 694'],
    says: '/usr/local/bin/gone is not started',
  },
  {
    what: 'a log file without its folder',
    haCf: ['logfile ha.log'],
    means: ['bcast eth1 port 694'],
    says: '"ha.log" is not a full path',
  },
  {
    what: 'three nodes, and all groups at home on one of them',
    haCf: ['node web1 web2 web3'],
    means: ['web1, web2, web3 | IPaddr 10.9.0.100/24/eth0 | httpd'],
    says: 'all other nodes can take over the groups of web1; the first choice is web2',
  },

  {
    what: 'mask, interface with a label, and broadcast address',
    haResources: 'web1 IPaddr::10.9.0.100/24/eth0:0/10.9.0.255 httpd\n',
    means: ['web1, web2 | IPaddr 10.9.0.100/24/eth0:0/10.9.0.255 | httpd'],
  },
  {
    what: 'surplus slashes in an address',
    haResources: 'web1 10.9.0.100/24/eth0/ IPaddr2::10.9.0.101//24 IPaddr::10.9.0.102/24/eth0:0/ 10.9.0.103/\n',
    means: [
      'web1, web2 | IPaddr 10.9.0.100/24/eth0 | IPaddr2 10.9.0.101/24 | IPaddr 10.9.0.102/24/eth0:0 | IPaddr 10.9.0.103',
    ],
  },
  {
    what: 'an interface without a mask: the interface has it',
    haResources: 'web1 IPaddr::10.9.0.100/eth0:1\n',
    means: ['web1, web2 | IPaddr 10.9.0.100//eth0:1'],
  },
  {
    what: 'an IPv6 address, in full for Heartbeat, or short',
    haResources: 'web1 IPv6addr::2001:db8:0:0:0:0:0:10/64/eth0 IPv6addr::2001:db8::11/64 2001:db8::12/64/eth0\n',
    means: [
      'web1, web2 | IPaddr2 2001:db8:0:0:0:0:0:10/64/eth0 | IPaddr2 2001:db8::11/64 | IPaddr 2001:db8::12/64/eth0',
    ],
  },
  {
    what: 'the name of an agent in the wrong case (Heartbeat did not find it)',
    haResources: 'web1 IPAddr::10.9.0.100/24/eth0\n',
    means: ['web1, web2 | IPaddr 10.9.0.100/24/eth0'],
    says: '"IPAddr" is used as IPaddr',
  },
  {
    what: 'an argument that a template left empty',
    haResources: 'web1 Filesystem::/dev/drbd0::/srv/web::\n',
    means: ['web1, web2 | Filesystem /dev/drbd0 /srv/web'],
    says: 'an argument of Filesystem is empty',
  },
  {
    what: 'a group on several lines with backslashes',
    haResources: 'web1 \\\n  drbddisk::r0 \\\n\tFilesystem::/dev/drbd0::/srv/web::ext4 \\\n  httpd\n',
    means: ['web1, web2 | drbddisk r0 | Filesystem /dev/drbd0 /srv/web ext4 | httpd'],
  },

  {
    what: 'all lines of the example authkeys: weak keys that do not sign are not accepted',
    authKeys: 'auth 3\n1 crc\n2 sha1 HI!\n3 md5 a-long-enough-passphrase\n',
    means: ['keys 3'],
    says: 'key 1 is ignored, key 2 is ignored, md5 is replaced by HMAC-SHA256 with the same key',
  },
]

describe('this construct of Heartbeat works', () => {
  test.each(constructs.map(construct => [construct.what, construct] as const))('%s', (_what, construct) => {
    expect(meaningOf(construct)).toEqual(expect.arrayContaining([...construct.means]))
    expect(
      readingOf(construct)
        .problems.filter(({ code }) => code !== 'HA163') // protection.test.ts has that warning
        .map(({ text }) => text)
        .filter(text => !text.startsWith('split_policy'))
        .join(', '),
    ).toBe(construct.says ?? '')
  })
})

/** Here Tandem would do harm, or something that the administrator relies on is missing. */
describe('this construct is refused, and the message says what to write', () => {
  test.each<[string, Partial<Construct>, string]>([
    ['fencing', { haCf: ['stonith_host * apcmaster 10.9.0.9 admin secret'] }, 'fence_apc ip=10.9.0.9 username=admin'],
    ['Pacemaker', { haCf: ['crm yes'] }, 'write "crm no"'],
    ['a serial cable', { haCf: ['serial /dev/ttyS0'] }, 'write a bcast or ucast line for a second interface'],
    [
      'a group on two lines without a backslash',
      { haResources: 'web1 10.9.0.100 drbddisk::r0\nFilesystem::/dev/drbd0::/srv/web::ext4 httpd\n' },
      'write in line 1: web1 10.9.0.100 drbddisk::r0 \\',
    ],
    [
      'the same with the name of a script',
      { haResources: 'web1 \\\n 10.9.0.100\nmysqld\n' },
      'write in line 2: 10.9.0.100 \\',
    ],
    [
      'a line without its node',
      { haResources: '10.9.0.100/24/eth0 httpd\n' },
      'write the node first: web1 10.9.0.100/24',
    ],
    [
      'the service address as a ping node',
      { haCf: ['ping 10.9.0.100'] },
      'in the ping line of ha.cf, write the address of a router',
    ],
    ['crc as the only key', { authKeys: 'auth 1\n1 crc\n' }, '"allow_insecure_auth yes" in ha.cf'],
  ])('%s', (_what, construct, fix) => {
    const errors = readingOf(construct).problems.filter(({ level }) => level === 'error')
    expect(errors.map(problem => problem.fix)).toEqual([expect.stringContaining(fix)])
  })
})
