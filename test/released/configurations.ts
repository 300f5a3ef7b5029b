/** Generates the four configuration files, as people write them: mostly usable, and each with something unusual. */
import { chmodSync, mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { chance, pick, type Random, whole } from '../../src/forecast/hosts/random.ts'
import { encodings } from '../config/variants.ts'
import { seeded } from '../seed.ts'

const names = ['ha.cf', 'haresources', 'agents.ini', 'authkeys'] as const
type Name = (typeof names)[number]

interface Draft {
  readonly random: Random
  /** The configuration folder. All paths that a daemon would write to are in it. */
  readonly dir: string
  readonly nodes: readonly string[]
  readonly lines: Record<Name, string[]>
  /** Changes of the written files. */
  readonly afterwards: (() => void)[]
}

const oneOf = ({ random }: Draft, ...all: string[]): string => pick(random, all)
const someOf = ({ random }: Draft, share: number, all: string[]): string[] => all.filter(() => chance(random, share))
const hex = ({ random }: Draft): string => Array.from({ length: 64 }, () => whole(random, 0, 15).toString(16)).join('')

/** @param isTame a real daemon may run the files: they name no watchdog, mailer, system log, database or unit of this host. */
function haCf(d: Draft, isTame: boolean): string[] {
  const { dir, nodes, random } = d
  const one = (...all: string[]): string => oneOf(d, ...all)
  const isFenced = nodes.length > 1 && chance(random, 0.3)
  return [
    ...one(
      'keepalive 100ms;warntime 500ms;deadtime 1;initdead 30',
      'keepalive 0.5;deadtime 5s',
      'keepalive 2;warntime 10;deadtime 30;initdead 2m;deadping 30',
      'keepalive 200ms;deadtime 1500ms;initdead 10',
      'keepalive .25;deadtime 4000000us',
      'keepalive 1;deadtime 1h',
    ).split(';'),
    ...someOf(d, 0.2, [`udpport ${one('694', '695', '10694')}`]),
    ...one(
      'bcast eth0',
      'bcast eth0,eth1',
      'udp eth0 eth1',
      'ucast eth0 10.77.0.1;ucast eth0 10.77.0.2',
      'mcast eth0 239.0.0.43 694 1 0;ucast6 eth1 fd78::2',
      'mcast6 eth0 ff02::43 694 1 0',
    ).split(';'),
    ...(chance(random, 0.5) ? [`node ${nodes.join(one(' ', ', '))}`] : nodes.map(node => `node ${node}`)),
    one('auto_failback off', 'auto_failback off', 'auto_failback on', 'auto_failback legacy', 'nice_failback on', ''),
    ...one(
      '',
      'split_policy take',
      'split_policy wait',
      'ping 10.77.0.254',
      'ping_group up 10.77.0.253 10.77.0.254;split_policy ask',
      'ping 10.77.0.254;respawn root /usr/lib/heartbeat/ipfail',
    ).split(';'),
    ...(nodes.length > 2 ? [one('', `spare ${nodes.at(-1)}`, nodes.length === 3 ? `witness ${nodes[2]}` : '')] : []),
    ...(isFenced ? nodes.map(node => `fence ${node} ${dir}/resource.d/svc plug=${node}`) : []),
    ...(isFenced ? someOf(d, 0.2, ['failed_stop fence', 'fence_turn 10']) : []),
    ...someOf(d, 0.08, [
      ...[`logfile ${dir}/log`, `debugfile ${dir}/debug`, `metrics ${dir}/tandem.prom`, 'cluster shop', 'realtime off'],
      ...[`respawn root ${dir}/resource.d/svc helper --flag=1`, `alert program ${dir}/resource.d/svc`],
      ...[`unfenced_takeover ${one('yes', 'no')}`, 'allow_insecure_auth yes', 'status_group root', 'announce frames'],
      ...['hbaping fc', 'env A=b', 'qserver q', 'crm no', 'pacemaker off', 'autojoin none', '# größer – “so”'],
      ...(isTame
        ? []
        : [
            'logfacility local0',
            'watchdog /dev/watchdog',
            'alert mail root ha@example.org via mail.example.org:25',
            'alert mon /bin/true',
          ]),
    ]),
    ...someOf(
      d,
      0.03,
      'baud 19200;use_logd yes;conn_logd_time 60;syslogmsgfmt true;log_badpack on;debug 1;hopfudge 1;apiauth ipfail uid=root;msgfmt netstring;compression bz2;compression_threshold 2;traditional_compression no;max_rexmit_delay 250;normalpoll on;uuidfrom nodename;hbgenmethod time;rtprio 5;memreserve 100;coredumps true;coreroot /tmp;record_config_changes on;record_pengine_inputs on;enable_config_writes on;crm_daemon_dir /x;crmd_spawns_pengine on'.split(
        ';',
      ),
    ),
    ...someOf(d, 0.02, ['exact_lease off', 'failback_delay 2h\nlone_start on']),
  ]
}

/** A resource, and lines that its section of agents.ini may have. */
function resource(d: Draft, n: number, isTame: boolean): readonly [word: string, ...keys: string[]] {
  const one = (...all: string[]): string => oneOf(d, ...all)
  const tame: (readonly [string, ...string[]])[] = [
    [one(`10.77.0.${100 + n}`, `10.77.0.${100 + n}/24/eth0`, `IPaddr::10.77.0.${100 + n}/255.255.255.0/eth0:${n}`)],
    [
      one(
        `IPaddr2::10.77.0.${100 + n}/24/eth0/10.77.0.255`,
        `IPv6addr::fd77::${100 + n}/64/eth0`,
        `[fd77::${100 + n}]/64`,
      ),
    ],
    [`svc::s${n}${one('', '::a=b', '::/srv/Büro', '::password=x', '::東京', '::a,b;c')}`, 'start_timeout = 2m'],
    [
      `Filesystem::${one(`/dev/sdzz${n}`, `LABEL=no${n}`, `-Uno-${n}`)}::${d.dir}/m${n}${one('', '::ext4', '::xfs::noatime')}`,
      'read_within = 10s',
    ],
    [`keep::${d.dir}/kept${n}`],
  ]
  const others: typeof tame = [
    [`${one('drbddisk', 'drbd')}::r${n}`, 'connect_wait = 10s', 'sync_wait = 1m'],
    [`Filesystem::${one('nas:/x', 'tmpfs')}::/srv/m${n}::${one('nfs', 'tmpfs')}`],
    [`${one('nagios', 'naemon', 'icinga')}::unit${n}`],
    [`webui::app${n}::http://127.0.0.1:1/`, 'status = 200', 'text = "a # b"', 'within = 5s', 'certificate = off'],
    [
      `mysqlrole::db${n}`,
      'password = "a;b"',
      'replication_password = c',
      `databases = ${d.nodes.map((node, at) => `${node}=127.0.0.1:${at + 1}`).join(' ')}`,
      'max_lag = 30',
      'semi_sync = off',
    ],
    [`mysqlwait::127.0.0.1:${n + 1}`, 'password = x', 'user = me', 'answer_within = 3s'],
    [
      one(
        `ocf::heartbeat:Dummy::state=/run/s${n}`,
        `systemd::app@${n}.service`,
        `MailTo::root::s${n}`,
        `LVM::vg${n}`,
        `app${n}`,
      ),
    ],
  ]
  const mayReturn = !d.lines['ha.cf'].includes('auto_failback off')
  return pick(
    d.random,
    isTame ? tame : [...tame, ...others].filter(([word]) => !mayReturn || !word.startsWith('mysqlrole')),
  )
}

function addGroups(d: Draft, isTame: boolean): void {
  const { random, lines } = d
  const usual = [
    'monitor_interval = 5s',
    'monitor_timeout=20',
    'retries = 0 ; never',
    'failover_limit = 1',
    'forget_after = 10m',
  ]
  lines['agents.ini'].push(...someOf(d, 0.3, ['[default]\nstop_timeout = 90s']))
  for (let group = 0, count = whole(random, 1, 4); group < count; group++) {
    const resources = Array.from({ length: whole(random, 1, 4) }, (_, at) => resource(d, 4 * group + at, isTame))
    const words = [
      pick(random, d.nodes.slice(0, 2)),
      ...someOf(d, 0.4, [`name=g${group}`]),
      ...resources.map(([word]) => word),
    ]
    lines.haresources.push(words.join(oneOf(d, ' ', ' ', '\t', ' \\\n  ')) + oneOf(d, '', '', ' # a comment'))
    for (const [word, ...keys] of resources) {
      const chosen = [
        ...keys.filter(key => /password|databases/.test(key) || chance(random, 0.3)),
        ...someOf(d, 0.08, usual),
      ]
      if (chosen.length > 0) lines['agents.ini'].push(`[${word}]`, ...chosen)
    }
  }
}

type Oddity = (d: Draft) => unknown

/** Adds one of these texts to the file. DIR stands for the folder. */
const add =
  (name: Name, ...texts: string[]): Oddity =>
  d =>
    d.lines[name].push(oneOf(d, ...texts).replaceAll('DIR', d.dir))

/** Adds the resource `svc::odd` with one of these lines in its section. */
const key =
  (...texts: string[]): Oddity =>
  d => [add('haresources', 'alpha svc::odd')(d), add('agents.ini', ...texts.map(text => `[svc::odd]\n${text}`))(d)]

const password =
  (...texts: string[]): Oddity =>
  d => [
    add('haresources', 'alpha mysqlwait::127.0.0.1:99')(d),
    add('agents.ini', ...texts.map(text => `[mysqlwait::127.0.0.1:99]\n${text}`))(d),
  ]

const file =
  (name: string, content: string | Uint8Array, mode = 0o755): Oddity =>
  d =>
    d.afterwards.push(() => writeFileSync(join(d.dir, name), content, { mode }))

const all =
  (...oddities: Oddity[]): Oddity =>
  d =>
    oddities.map(one => one(d))

const rewrite =
  (change: (text: string, d: Draft) => string | Uint8Array): Oddity =>
  d => {
    const name = pick(d.random, names)
    d.afterwards.push(() => writeFileSync(join(d.dir, name), change(textOf(d, name), d)))
  }

const mounts = (first: string, second: string, home = 'alpha'): Oddity =>
  add('haresources', `alpha name=one Filesystem::${first}\n${home} name=two Filesystem::${second}`)

const many = (count: number, line: (nth: number) => string): string =>
  Array.from({ length: count }, (_, nth) => line(nth)).join('\n')

/** One or more for each doubt and limit. Those with `mysql` in their name are not tame. */
export const oddities: Readonly<Record<string, Oddity>> = {
  nothing: () => undefined,
  'two subvolumes': mounts('/dev/sdzy1::DIR/a::btrfs::subvol=a', '/dev/sdzy1::DIR/b::btrfs::subvol=b'),
  'one mount twice': mounts('LABEL=none::DIR/a', 'LABEL=none::DIR/a'),
  'harmless: one ISO twice': mounts('/dev/sr99::DIR/a::iso9660::ro', '/dev/sr99::DIR/b::iso9660::ro'),
  'harmless: a local disk on each node': mounts('/dev/sdzy1::DIR/a', '/dev/sdzy1::DIR/b', 'beta'),
  'harmless: a script twice': add('haresources', 'alpha name=one svc::x svc::x\nalpha name=two svc::x'),
  'harmless: a dash in an argument': add('haresources', 'alpha svc::/srv/Büro–Nord', 'alpha svc::Anna’s::a…b'),
  'harmless: a dash in a path': add(
    'ha.cf',
    'logfile DIR/Büro–Nord',
    'respawn root DIR/resource.d/svc a–b',
    'cluster a–b',
  ),
  'harmless: a dash in a key': add('authkeys', '9 sha1 0123456789–abcdef'),
  'harmless: a dash in a mysql password': password('password = ab–cd', 'password = "“ab”"'),
  'harmless: a script called healthy': all(
    file('resource.d/healthy', '#!/bin/sh\n'),
    add('haresources', 'alpha healthy', 'alpha healthy::a::b'),
  ),
  'harmless: scripts called data and name': add(
    'haresources',
    'alpha data none',
    'alpha name web',
    'alpha svc::data=none',
  ),
  'harmless: a directive twice': add('ha.cf', 'realtime on\nrealtime off', 'node alpha', 'bcast eth0\nbcast eth0'),
  'harmless: sections twice': key('retries = 1\nretries = 2', 'retries = 1\n[svc::odd]\n[nothing]\nretries = 3'),
  'harmless: 90 groups': add(
    'haresources',
    many(90, nth => `alpha svc::many${nth}`),
  ),
  'harmless: 300 warnings': add(
    'ha.cf',
    many(300, () => 'realtime on'),
  ),
  'harmless: a large file': add(
    'haresources',
    many(9_000, () => `# ${'x'.repeat(100)}`),
  ),
  'harmless: a byte order mark': rewrite(text => `\ufeff${text}`),
  'harmless: CRLF': rewrite((text, d) => text.replaceAll('\n', oneOf(d, '\r\n', '\r\r\n'))),
  'harmless: other blanks': rewrite((text, d) => text.replaceAll(/(?<=^\w+) /gm, oneOf(d, '\t', '\u00a0', '  ', '\f'))),
  'harmless: no last line end': rewrite(text => text.trimEnd()),
  'harmless: Latin-1 in a comment': rewrite(text =>
    Buffer.concat([Buffer.from('# größer\n', 'latin1'), Buffer.from(text)]),
  ),
  'harmless: zero bytes in a comment': rewrite(text => `${text}# \0\0\n`),
  'zero bytes at the beginning': rewrite((text, d) => `${oneOf(d, '#\0 \0\n', '#\0\n', '#\0x\n')}${text}`),
  'another encoding': rewrite((text, d) => pick(d.random, Object.values(encodings))(text)),
  capitals: rewrite(text => text.replace(/^[a-z_]+/gm, word => word.toUpperCase())),
  'CR alone': rewrite(text => text.replaceAll('\n', '\r')),
  'one CR': add('haresources', 'alpha svc::a\rbeta svc::b', '# old\ralpha svc::b'),
  'a line separator': add('ha.cf', '# wait\u2028realtime on'),
  'a long line': d => add(pick(d.random, names), `#${'x'.repeat(300_000)}`)(d),
  '300 doubts': add('haresources', `alpha ${many(300, nth => `svc::–${nth} \\`)}\n svc::last`),
  'a typographic beginning': add(
    'haresources',
    'alpha svc::–v',
    'alpha svc::“a”',
    'alpha svc::a\u200bb',
    'alpha svc::b\ufffdcher',
    'alpha svc::a\x1bb',
  ),
  'a typographic option': add('ha.cf', 'respawn root DIR/resource.d/svc –v', 'cluster we\u00adb'),
  'an invisible character in a key': add('authkeys', '9 sha1 0123456789abcdef\u200b', '9 md5 0123456789abcdef\ufffd'),
  'a # in a word': add('haresources', 'alpha svc::a#b'),
  'a # in a path': add('ha.cf', 'logfile DIR/log#1'),
  'a comma in a number': add('ha.cf', 'initdead 9000,9000', 'initdead 1m 2h', 'udpport 1,694'),
  'quotes in ha.cf': add('ha.cf', 'respawn root DIR/resource.d/svc "a b"', 'respawn root DIR/resource.d/svc \\'),
  'a backslash after a group': add('haresources', 'alpha svc::a \\\nalpha svc::b'),
  'a dead link': d =>
    d.afterwards.push(() => [rmSync(join(d.dir, 'agents.ini')), symlinkSync('nowhere', join(d.dir, 'agents.ini'))]),
  'a script that cannot run': all(file('resource.d/dos', '#!/bin/sh\r\n'), add('haresources', 'alpha dos')),
  'healthy without a script': add(
    'haresources',
    'alpha healthy::proxy',
    'alpha svc::a healthy',
    'alpha svc::a healthy::a::b',
  ),
  'a health check': all(
    add('haresources', 'alpha data=none svc::h healthy::up'),
    add('agents.ini', '[healthy::up]\ncheck = tcp://127.0.0.1:1\nrise = 2\nfall = 3'),
  ),
  'healthy that is never checked': all(
    add('haresources', 'alpha svc::h healthy::up'),
    add('agents.ini', '[healthy::up]\nmonitor_interval = off'),
  ),
  'a check': key(
    'check = http://127.0.0.1:1/\ncheck_timeout = 1s',
    'check = command /bin/true "a b"',
    'check = https://127.0.0.1:1\ncheck_certificate = off',
    'name = odd',
  ),
  'a section with an odd name': add('agents.ini', '[svc–x]\nretries = 1'),
  'odd ends of lines in agents.ini': key(
    'retries = "1" # "2"',
    "retries = '1';x",
    'retries = 1 \u2028',
    'retries\u00a0= 1',
    '\ufeffretries = 1',
  ),
  'a mysql password in doubt': password('password = ab #cd', 'password = "ab', 'password = "a\\"b"'),
  'a mysql password in typographic quotes': password('password = “ab”', 'password = a\u200bb'),
  'a mysql password that begins with quotes': password('password = "" # "a"', "password = '' ; 'b'"),
  'a mysql option file in doubt': all(
    file('my.cnf', '[client]\npassword = a#b\n', 0o600),
    password('credentials = DIR/my.cnf'),
  ),
  'an odd mysql option file': d =>
    all(
      file(
        'my.cnf',
        oneOf(
          d,
          '[client]\npassword = a\n!include /nowhere\n',
          'stray\n[client]\npassword=a\n[open\n',
          '#\0x\n[client]\npassword = a\n',
          '[client]\r\npassword = "a\r\nport = x\r\n',
          `[client]\npassword = a\n#${'x'.repeat(300_000)}\n`,
        ),
        0o600,
      ),
      password('credentials = DIR/my.cnf'),
    )(d),
  'odd interfaces': add(
    'haresources',
    'alpha 10.77.0.99/24/a-very-long-interface',
    'alpha 10.77.0.99/24/eth0:label',
    'alpha ipaddr::10.77.0.99',
  ),
  'an odd nodeinfo': d =>
    file(
      'nodeinfo',
      oneOf(d, 'alpha\r\n', '\ufeffalpha\n', ' ALPHA \nbeta\n', '\ralpha\n', 'alpha.example.org'),
      0o644,
    )(d),
}

const textOf = ({ lines }: Draft, name: Name): string => lines[name].map(line => `${line}\n`).join('')

/** Fills `dir` with the nth configuration of the node alpha. Returns the names of its oddities. */
export function writeConfiguration(dir: string, nth: number, isTame = false): readonly string[] {
  const random = seeded(`configuration ${nth}`)
  const count = pick(random, [2, 2, 2, 2, 3, 4, 16])
  const nodes = ['alpha', 'beta', ...Array.from({ length: count - 2 }, (_, at) => `node${at + 3}`)]
  const d: Draft = {
    random,
    dir,
    nodes,
    lines: { 'ha.cf': [], haresources: [], 'agents.ini': [], authkeys: [] },
    afterwards: [],
  }
  d.lines['ha.cf'].push(...haCf(d, isTame))
  addGroups(d, isTame)
  d.lines.authkeys.push(oneOf(d, `auth 1\n1 sha256 ${hex(d)}`, `auth 2\n1 md5 ${hex(d)}\n2 sha1 ${hex(d)}#x # new`))
  const known = Object.keys(oddities).filter(name => !isTame || !name.includes('mysql'))
  const chosen = new Set([known[nth % known.length]!, ...(chance(random, 0.3) ? [pick(random, known)] : [])])
  for (const name of chosen) oddities[name]!(d)

  rmSync(dir, { recursive: true, force: true })
  mkdirSync(join(dir, 'resource.d'), { recursive: true, mode: 0o755 })
  writeFileSync(join(dir, 'resource.d/svc'), '#!/bin/sh\necho stopped\n', { mode: 0o755 })
  writeFileSync(join(dir, 'nodeinfo'), 'alpha\n')
  for (const name of names) writeFileSync(join(dir, name), textOf(d, name))
  for (const name of names) chmodSync(join(dir, name), 0o600)
  for (const change of d.afterwards) change()
  return [...chosen]
}
