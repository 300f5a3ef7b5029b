/** A pair with the real keepalived, a client that probes each address every 10 ms, and an observer of the holders. */
import { type ChildProcess, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { inNetwork, type Place } from '../../hosts/place.ts'
import { run, until } from '../../hosts/shell.ts'

export type Side = 0 | 1
export const sides = [0, 1] as const

/** Two hosts with keepalived; at least the first has Tandem. Host I has 10.77.0.(I+1) on eth0, and root can log in from each to the other. */
export interface Site {
  readonly names: readonly [string, string]
  readonly hasSystemd: boolean
  /** Has the switch br0, with 10.77.0.254. */
  readonly lan: Place
  readonly places: readonly [Place, Place]
  /** Returns the output. Throws if the script fails. */
  sh(side: Side, script: string): Promise<string>
}

/** Each form that keepalived can give an address. */
const ipv4 = [
  '10.77.0.100',
  '10.77.0.101/24',
  '10.77.0.140/25',
  '10.77.0.141/25',
  '10.77.0.102/24 label eth0:web',
  '10.99.0.100/24',
]
const ipv6 = ['fd77::100/128', 'fd77::101/64']
const bare = (line: string): string => line.split(/[/ ]/)[0]!
const addresses = [...ipv4, ...ipv6].map(bare)

const block = (head: string, ...lines: readonly string[]): string =>
  `${head} {\n${lines.map(line => `${line.replace(/^/gm, '  ')}\n`).join('')}}`
const instance = (name: string, id: number, priority: number, ...more: string[]): string =>
  block(
    `vrrp_instance ${name}`,
    'interface eth0',
    `virtual_router_id ${id}`,
    `priority ${priority}`,
    'advert_int 1',
    ...more,
  )
const check = (...more: string[]): string =>
  block('vrrp_script well', 'script "/usr/bin/test ! -e /run/sick"', 'interval 1', 'fall 2', ...more)
const tracks = block('track_script', 'well')
const notify = 'notify /etc/keepalived/notify.sh'
const password = block('authentication', 'auth_type PASS', 'auth_pass s3\\#cret')

/** `holder`: of the IPv4 and of the IPv6 addresses. keepalived starts on the first of these first. */
export const layouts = {
  'one instance': {
    holders: [0, 0],
    text: (side: Side) => [
      check(),
      instance(
        'VI_1',
        51,
        [150, 100][side]!,
        `state ${['MASTER', 'BACKUP'][side]}`,
        password,
        tracks,
        notify,
        block('virtual_ipaddress', ...ipv4),
        block('virtual_ipaddress_excluded', ...ipv6),
      ),
    ],
  },
  'an instance on each node': {
    holders: [0, 1],
    text: (side: Side) => [
      check('weight -60'),
      instance(
        'VI_4',
        51,
        [150, 100][side]!,
        `unicast_src_ip 10.77.0.${side + 1}`,
        block('unicast_peer', `10.77.0.${2 - side}`),
        tracks,
        notify,
        block('virtual_ipaddress', ...ipv4),
      ),
      instance('VI_6', 52, [100, 150][side]!, tracks, notify, block('virtual_ipaddress', ...ipv6)),
    ],
  },
  'a sync group away from its home': {
    holders: [1, 1],
    text: (side: Side) => [
      check(),
      block('vrrp_sync_group both', block('group', 'VI_4', 'VI_6'), tracks, notify),
      instance('VI_4', 51, [150, 100][side]!, 'state BACKUP', 'nopreempt', block('virtual_ipaddress', ...ipv4)),
      instance('VI_6', 52, [150, 100][side]!, 'state BACKUP', 'nopreempt', block('virtual_ipaddress', ...ipv6)),
    ],
  },
} as const

export type Layout = keyof typeof layouts

const port = 7100
const sockets = `use Socket qw(:all); $| = 1;
my %s = map { socket my $s, $_, SOCK_DGRAM, 0; setsockopt $s, SOL_SOCKET, 33, 1 << 24; $_, $s } AF_INET, AF_INET6;` // SO_RCVBUFFORCE
const server = `${sockets} setsockopt $s{+AF_INET6}, IPPROTO_IPV6, IPV6_V6ONLY, 1;
bind $s{+AF_INET}, pack_sockaddr_in ${port}, INADDR_ANY or die $!; bind $s{+AF_INET6}, pack_sockaddr_in6 ${port}, IN6ADDR_ANY or die $!;
my $all = ''; vec($all, fileno $_, 1) = 1 for values %s;
while (1) {
  select my $ready = $all, undef, undef, undef;
  for my $s (values %s) { while (my $from = recv $s, my $got, 99, MSG_DONTWAIT) { send $s, "$got $ARGV[0]", 0, $from } }
}`
/** It never repeats a probe. Prints each answer: the number, the address and the host. */
const client = `${sockets}
for (my $n = 1; ; $n++) {
  for (@ARGV) {
    if (/:/) { send $s{+AF_INET6}, "$n $_", 0, pack_sockaddr_in6 ${port}, inet_pton AF_INET6, $_ }
    else { send $s{+AF_INET}, "$n $_", 0, pack_sockaddr_in ${port}, inet_aton $_ }
  }
  select undef, undef, undef, 0.01;
  my $lines = '';
  for my $s (values %s) { while (recv $s, my $answer, 99, MSG_DONTWAIT) { $lines .= "$answer\\n" } }
  print $lines;
}`

export interface Seen {
  readonly probes: number
  /** By address: how many, and the time of day of the first, to find it in the logs. */
  readonly lost: Readonly<Record<string, string>>
  /** Each time that a node other than the holder got an address, or answered for it. */
  readonly strangers: readonly string[]
}

export interface Ran {
  readonly code: number
  /** With each run of blanks and line ends as one blank. */
  readonly output: string
}

export interface KeepalivedPair {
  readonly site: Site
  /** Ends both managers, writes the files, and starts keepalived. */
  begin(layout: Layout): Promise<void>
  /** What has happened since `begin` or the last call. It waits for further answers, so that an outage that still lasts is not missed. */
  seen(): Promise<Seen>
  /** Types `tandem WORDS`. Its process id is in /run/migrate.pid. */
  tandem(side: Side, words: string): Promise<Ran>
  /** The service addresses of the host, with mask, label and whether they expire. */
  formsOn(side: Side): Promise<readonly string[]>
  stopKeepalived(side: Side): Promise<unknown>
  close(): void
}

export const put = (site: Site, side: Side, path: string, text: string, mode = '644'): Promise<string> =>
  site.sh(side, `echo ${Buffer.from(text).toString('base64')} | base64 -d | install -D -m ${mode} /dev/stdin ${path}`)

export const onBoth = (site: Site, script: string): Promise<string[]> =>
  Promise.all(sides.map(side => site.sh(side, script)))

export async function openPair(site: Site): Promise<KeepalivedPair> {
  const children: ChildProcess[] = []
  const follow = (place: Place, argv: readonly string[], onLine: (line: string) => void = () => {}): void => {
    const [file, ...args] = inNetwork(place, argv)
    const child = spawn(file!, args, { stdio: ['ignore', 'pipe', 'inherit'] })
    createInterface(child.stdout).on('line', onLine)
    children.push(child)
  }
  const ip = (place: Place, ...lines: string[]) => run(inNetwork(place, ['ip', '-batch', '-']), `${lines.join('\n')}\n`)
  await ip(site.lan, 'addr replace fd77::fe/64 dev br0 nodad', 'route replace 10.99.0.0/24 dev br0 src 10.77.0.254')
  let layout: Layout = 'one instance'
  let strangers = new Set<string>()
  const holderOf = (address: string): Side => layouts[layout].holders[address.includes(':') ? 1 : 0]
  for (const side of sides) {
    await ip(
      site.places[side],
      `addr replace fd77::${side + 1}/64 dev eth0 nodad`,
      `addr replace fe80::${side + 1}/64 dev eth0 nodad`,
      'route replace default via 10.77.0.254',
    )
    follow(site.places[side], ['perl', '-e', server, String(side)])
    follow(site.places[side], ['ip', '-o', 'monitor', 'address'], line => {
      const address = /^\d+: .*? inet6? ([^/ ]+)/.exec(line)?.[1] ?? ''
      if (addresses.includes(address) && holderOf(address) !== side)
        strangers.add(`${site.names[side]} gets ${address}`)
    })
    await put(site, side, '/etc/keepalived/notify.sh', '#!/bin/sh\necho "$2 $3" >>/run/notified\n', '755')
  }
  const answered = new Map(addresses.map(address => [address, new Set<number>()]))
  let [highest, counted] = [0, 0]
  const timeOf: number[] = []
  follow(site.lan, ['perl', '-e', client, ...addresses], line => {
    const [number, address = '', side] = line.split(' ')
    answered.get(address)?.add(Number(number))
    for (; highest < Number(number); highest++) timeOf[highest + 1] = Date.now()
    if (holderOf(address) !== Number(side)) strangers.add(`${site.names[Number(side)]} answers for ${address}`)
  })

  async function seen(): Promise<Seen> {
    const before = highest
    await until('answers', 60_000, () => highest > before + 20)
    const last = highest
    await until('the late answers', 60_000, () => highest > last + 30)
    const numbers = Array.from({ length: last - counted }, (_, at) => counted + 1 + at)
    const lost = [...answered].flatMap(([address, got]) => {
      const [first, ...more] = numbers.filter(number => !got.delete(number))
      return first === undefined ? [] : [[address, `${1 + more.length} from ${new Date(timeOf[first]!).toISOString()}`]]
    })
    const result = {
      probes: numbers.length * addresses.length,
      lost: Object.fromEntries(lost),
      strangers: [...strangers],
    }
    counted = last
    strangers = new Set()
    return result
  }

  async function formsOn(side: Side): Promise<readonly string[]> {
    const lines = (await run(inNetwork(site.places[side], ['ip', '-o', 'addr']))).split('\n')
    return lines
      .flatMap(line => {
        const [, device, address = '', mask] = /^\d+: (\S+) +inet6? ([^/ ]+)\/(\d+)/.exec(line) ?? []
        const traits = [
          /eth0:\w+/.exec(line)?.[0],
          /deprecated/.exec(line)?.[0],
          !line.includes('valid_lft forever') && 'expires',
        ]
        return addresses.includes(address) ? [`${address}/${mask}`, device, ...traits.filter(Boolean)].join(' ') : []
      })
      .sort()
  }

  // Each host has processes of its own, so these names reach no others.
  const untilGone = (pattern: string): string => `while pgrep -f '${pattern}' >/dev/null; do sleep 0.1; done`
  const stopKeepalived = (side: Side) =>
    site.sh(
      side,
      site.hasSystemd
        ? 'systemctl stop keepalived'
        : `/etc/init.d/keepalived stop; ${untilGone('^/usr/sbin/keepalived')}`,
    )

  async function begin(wanted: Layout): Promise<void> {
    const daemon = '^([^ ]*node .*/)?tandem(d|-beat)(.cjs|$| )'
    await onBoth(
      site,
      site.hasSystemd
        ? 'systemctl -q disable --now tandemd || :'
        : `for pid in $(pgrep -f '${daemon}'); do kill $pid; done; ${untilGone(daemon)}`,
    )
    await Promise.all(sides.map(stopKeepalived))
    layout = wanted
    for (const side of sides) {
      await put(
        site,
        side,
        '/etc/keepalived/keepalived.conf',
        `global_defs {\n  script_user root\n}\ninclude conf.d/*.conf\n`,
      )
      await put(site, side, '/etc/keepalived/conf.d/vrrp.conf', `${layouts[layout].text(side).join('\n')}\n`)
    }
    const start = site.hasSystemd
      ? 'systemctl -q enable --now keepalived'
      : 'update-rc.d keepalived enable; /etc/init.d/keepalived start </dev/null >/dev/null 2>&1'
    const [first] = layouts[layout].holders
    await site.sh(first, start)
    await until('the first MASTER', 60_000, async () => (await formsOn(first)).length === addresses.length, 200)
    await site.sh(first === 0 ? 1 : 0, start)
    const isPlaced = async (side: Side) =>
      (await formsOn(side)).length === addresses.filter(one => holderOf(one) === side).length
    const isStable = async () => {
      const { lost, strangers } = await seen()
      const hasTold = (await site.sh(first === 0 ? 1 : 0, 'cat /run/notified || :')).includes('BACKUP')
      return hasTold && (await isPlaced(0)) && (await isPlaced(1)) && Object.keys(lost).length + strangers.length === 0
    }
    let stableLooks = 0
    // A BACKUP that has just started has not heard its MASTER yet.
    await until('a stable keepalived', 60_000, async () => {
      stableLooks = (await isStable()) ? stableLooks + 1 : 0
      return stableLooks >= 3
    })
    await onBoth(site, ': >/run/notified')
  }

  async function tandem(side: Side, words: string): Promise<Ran> {
    const command = `echo $$ >/run/migrate.pid; exec env -i PATH=/usr/local/sbin:/usr/sbin:/usr/bin HOME=/root tandem ${words}`
    await site.sh(
      side,
      `rm -f /run/typed.code; setsid -f sh -c 'sh -c "$1" >/run/typed.out 2>&1; echo $? >/run/typed.code' sh '${command}' </dev/null >/dev/null 2>&1`,
    )
    const codeNow = (): Promise<string> => site.sh(side, 'cat /run/typed.code 2>/dev/null || :')
    await until(`the end of tandem ${words}`, 400_000, async () => (await codeNow()) !== '', 500)
    const output = await site.sh(side, 'cat /run/typed.out')
    if (process.env.TANDEM_SHOW !== undefined) console.log(`${site.names[side]}# tandem ${words}\n${output}`)
    return { code: Number(await codeNow()), output: output.replace(/\s+/g, ' ') }
  }

  const close = (): void => {
    for (const child of children) child.kill()
  }
  return { site, begin, seen, tandem, formsOn, stopKeepalived, close }
}
