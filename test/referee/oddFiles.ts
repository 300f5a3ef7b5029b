/** Seeded files for keepalived, in forms that few people write. Pure. */
import { chance, pick, type Random, randomFor, whole } from '../../src/forecast/hosts/random.ts'

export const devices = ['eth0', 'eth1', 'bond0.10'] as const

/** A line, or a line and its block. */
type Item = string | readonly [string, readonly Item[]]

interface Dice {
  readonly random: Random
  one<T>(...from: T[]): T
  /** One of the items, or nothing. */
  maybe(probability: number, ...from: Item[]): readonly Item[]
  /** The same for a mistake, about which keepalived complains before it runs. */
  wrong(probability: number, ...from: Item[]): readonly Item[]
}

function diceOf(random: Random, hasMistakes: boolean): Dice {
  const maybe: Dice['maybe'] = (probability, ...from) => (chance(random, probability) ? [pick(random, from)] : [])
  return {
    random,
    one: (...from) => pick(random, from),
    maybe,
    wrong: (probability, ...from) => maybe(hasMistakes ? probability : 0, ...from),
  }
}

const shuffled = <T>({ random }: Dice, all: readonly T[]): readonly T[] =>
  all
    .map(one => ({ one, rank: random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ one }) => one)

const number = ({ random, one }: Dice, least: number, most: number): string =>
  one('N', 'N', 'N', '0N', '+N', '"N"', '" N"').replace('N', `${whole(random, least, most)}`)
const weight = ({ one }: Dice): string => `weight ${one('0', '-0', '2', '+20', '-60', '"-5"', '253', '-253')}`
const truth = ({ one }: Dice, keyword: string): string => keyword + one('', ' on', ' true', ' yes', ' off', ' no')

const command = ({ one }: Dice): string =>
  one(
    '/bin/true',
    '"/bin/true"',
    "'/bin/true -v'",
    '"true  two   blanks"',
    `"/bin/true 'a b' c"`,
    '"/bin/true # no comment ! {}"',
    String.raw`"/bin/true \"a b\" c"`,
    String.raw`/bin/true\ a\#b`,
    String.raw`"/bin/true a\\ b \x41 \101"`,
    `"/bin/true '' x''y"`,
    '"/bin/true $HOME > /dev/null"',
    '"/bin/"true',
    '"/bin/true é"',
  )

function tracking(dice: Dice, scripts: readonly string[], others: readonly string[]): readonly Item[] {
  const { maybe, wrong, one } = dice
  const entry = (name: string): string => one(name, name, `"${name}"`, `${name} ${weight(dice)}`)
  return [
    ...scripts.map((name): Item => ['track_script', [entry(name), ...wrong(0.1, name, 'missing')]]),
    ...maybe(0.2, ['track_interface', [entry(one(...others))]]),
    ...['', '_master', '_backup', '_fault', '_stop'].flatMap(ending => [
      ...maybe(0.2, `notify${ending} ${command(dice)}${one('', '', ' nobody', ' root root')}`),
      ...wrong(0.02, `notify${ending} "/bin/true again"`),
    ]),
    ...maybe(0.15, truth(dice, 'smtp_alert')),
  ]
}

function script(dice: Dice, name: string): Item {
  const { maybe, wrong } = dice
  const times = ['interval', 'timeout', 'rise', 'fall'].flatMap(keyword => [
    ...maybe(0.5, `${keyword} ${number(dice, 1, 9)}`),
    ...maybe(0.1, `${keyword} ${number(dice, 1, 9)}`),
    ...wrong(0.1, `${keyword} 0`, `${keyword} 3s`, `${keyword} -1`, `${keyword} 2.5`),
  ])
  const lines = [
    `script ${command(dice)}`,
    ...times,
    ...maybe(0.4, weight(dice)),
    ...wrong(0.05, 'weight 254', 'weight -300', 'weight -20;'),
    ...maybe(0.3, 'user nobody', 'user root', 'user "nobody" nogroup'),
    ...maybe(0.1, 'init_fail'),
  ]
  return [`vrrp_script ${name}`, shuffled(dice, lines)]
}

function address({ one, maybe }: Dice, family: 4 | 6, host: number): string {
  const written =
    family === 4
      ? `10.0.0.${host}${one('', '/24', '/32', '/024', '/+16')}`
      : one(`fd00::${host}`, `FD00:0:0::0${host}`, `fd00::10.0.0.${host}`, `fe80::${host}`) + one('', '/64', '/128')
  const options = [
    ...maybe(0.3, `dev ${one(...devices)}`, 'dev "eth0"'),
    ...maybe(family === 4 ? 0.2 : 0, 'label eth0:web', 'label "eth0:1"', 'label web'),
    ...maybe(family === 4 ? 0.1 : 0, 'scope global', 'scope link', 'brd 10.0.0.255'),
    ...maybe(0.1, 'no_track', 'noprefixroute', 'preferred_lft 0'),
  ]
  return [one(written, written, `"${written}"`), ...one(options, options.toReversed())].join(' ')
}

function unicast({ one, maybe }: Dice, family: 4 | 6): readonly Item[] {
  const host = (last: number): string =>
    (family === 4 ? '10.0.0.' : one('fd00::', 'FD00:0::')) + last + one('', '', '/24', '/32', '-9')
  return [
    ...maybe(0.7, `${one('unicast_src_ip', 'mcast_src_ip')} ${host(1)}`),
    ['unicast_peer', [host(2) + one('', '', ' min_ttl 1', ' max_ttl 255 min_ttl 0'), ...maybe(0.2, host(1), host(2))]],
  ]
}

function instance(dice: Dice, name: string, nth: number, scripts: readonly string[]): Item {
  const { one, maybe, wrong, random } = dice
  const [family, device, base] = [one<4 | 6>(4, 4, 4, 6), one(...devices), 100 + 10 * nth] as const
  const first = address(dice, family, base)
  const password = `auth_pass ${one('secret', '"a b#c"', '12345678', String.raw`a\!b`, "it's")}`
  const lines: readonly Item[] = [
    `interface ${one(device, `"${device}"`)}`,
    `virtual_router_id ${number(dice, base, base + 9)}`,
    ...maybe(0.85, `priority ${number(dice, 1, 254)}`),
    ...maybe(0.15, `priority ${number(dice, 1, 254)}`, 'priority 255'),
    ...maybe(0.6, 'state BACKUP', 'state "BACKUP"', 'state MASTER'),
    ...maybe(0.25, 'nopreempt'),
    ...maybe(0.1, 'preempt'),
    ...maybe(0.2, `preempt_delay ${one('0', '2.5', '.5', '30.', '007', '1000')}`),
    ...maybe(0.4, `advert_int ${one('1', '2.0', '"3"', '+1', '04')}`),
    ...maybe(0.15, 'version 2', 'version 3'),
    ...maybe(0.1, 'accept', 'no_accept', truth(dice, 'strict_mode'), 'garp_master_delay 1', 'dont_track_primary'),
    ...maybe(0.3, ['authentication', shuffled(dice, [...maybe(0.9, 'auth_type PASS', 'auth_type AH'), password])]),
    ['virtual_ipaddress', [first, ...maybe(0.3, address(dice, family, base + 1))]],
    ...maybe(0.1, ['virtual_ipaddress', [address(dice, family, base + 2)]]),
    ...maybe(0.25, ['virtual_ipaddress_excluded', [one(address(dice, one(4, 6), base + 3), first)]]),
    ...(chance(random, 0.35) ? unicast(dice, family) : []),
    ...tracking(
      dice,
      scripts,
      devices.filter(other => other !== device),
    ),
    ...wrong(0.3, 'state MASTER', 'state master', 'nopreempt', 'preempt_delay 9', 'priorty 7', 'priority 300'),
    ...wrong(0.3, 'advert_int 0.4', 'advert_int 1.5', 'advert_int soon', 'strict_mode maybe', 'version 4'),
    ...wrong(0.2, 'priority 110 # see C:\\', 'priority 120 \\', 'nopreempt ! \\', 'preempt_delay 5s'),
    ...wrong(0.3, ['authentication', one(['auth_type AH'], ['auth_type AH', password], ['auth_type ah', password])]),
    // The import refuses these.
    ...maybe(0.02, 'use_vmac', '@other priority 7', '$NAME=value', '~SEQ(i, 1, 2) debug 1'),
  ]
  return [`vrrp_instance ${name}`, shuffled(dice, lines)]
}

function settings(dice: Dice): readonly Item[] {
  const { one, maybe, random } = dice
  const names = shuffled(dice, ['VI_1', 'web.a-b', '51', 'priority', 'ä']).slice(0, one(1, 1, 2, 3))
  const scripts = shuffled(dice, ['chk', 'weight', 'a/b']).slice(0, one(0, 1, 1, 2))
  const hasGroup = names.length > 1 && chance(random, 0.5)
  const trackerOf = scripts.map(() => whole(random, hasGroup ? -1 : 0, names.length - 1))
  const trackedBy = (nth: number): readonly string[] => scripts.filter((_, at) => trackerOf[at] === nth)
  const globals: readonly Item[] = [
    'enable_script_security',
    `script_user ${one('root', 'root root', 'nobody')}`,
    ...maybe(0.3, 'router_id a', 'router_id "a b" # C:\\', 'vrrp_garp_master_repeat 1'),
    ...maybe(0.15, 'vrrp_version 3', 'vrrp_version 2'),
    ...maybe(0.1, truth(dice, 'vrrp_strict')),
    ...maybe(0.2, 'nftables', 'nftables fence', 'nftables "fence"'),
    ...maybe(0.15, truth(dice, 'smtp_alert'), truth(dice, 'smtp_alert_vrrp')),
  ]
  const group: Item = [
    'vrrp_sync_group G',
    shuffled(dice, [
      ['group', one(names, [names.join(' ')], names.slice(0, 2))],
      ...maybe(0.5, 'sync_group_tracking_weight'),
      ...tracking(dice, trackedBy(-1), ['lo']),
    ]),
  ]
  const instances = names.map((name, nth) => instance(dice, one(name, `"${name}"`), nth, trackedBy(nth)))
  return [
    ['global_defs', shuffled(dice, globals)],
    ...scripts.map(name => script(dice, name)),
    ...shuffled(dice, [...instances, ...(hasGroup ? [group] : []), ['global_defs', ['umask 077']] as const]),
  ]
}

/** The files by their paths below the folder. `keepalived.conf` includes the others. */
export function oddFiles(seed: number, folder: string, hasMistakes: boolean): Readonly<Record<string, string>> {
  const dice = diceOf(randomFor(seed, 'odd files'), hasMistakes)
  const { one, random } = dice
  const files: Record<string, string> = {}
  const [end, blank, indent] = [one('\n', '\n', '\r\n'), one(' ', ' ', '\t', '  '), one('', '  ', '\t')]
  const comment = (): string =>
    chance(random, 0.15) ? one(' # priority 1', '! }', '#{', ' # "', ' # C:\\\\', " ! it's", ' ') : ''
  let included = 0

  function include(item: Item, base: string): string {
    const name = `part${++included}`
    files[`${base}${name}/a.conf`] = textOf([item], `${base}${name}/`)
    files[`${base}${name}/a.conf.old`] = 'priority 1\n'
    const pattern = `${one('', './', `${folder}/${base}`)}${name}/${one('a.conf', '*.conf', '[a-c].con?', '{a,b}.conf')}`
    return `${one('include', 'include', 'includer')}${blank}${pattern}${comment()}${end}`
  }

  function textOf(items: readonly Item[], base: string): string {
    const texts = items.map(item => {
      if (chance(random, 0.02)) return include(item, base)
      const before = indent + (chance(random, 0.05) ? one(end, `# nopreempt${end}`, `\f${end}`) : '')
      if (typeof item === 'string') return before + item.replace(' ', blank) + comment() + end
      const opening = one(` {${end}`, ` {${comment()}${end}`, `{${end}`, `${comment()}${end}{${end}`, ' { ', '{')
      const inner = textOf(item[1], base)
      const isTight = chance(random, 0.2) && !/([#!\\]|include).*\s*$/.test(inner)
      return `${before}${item[0]}${opening}${isTight ? inner.trimEnd() : inner}}${chance(random, 0.1) ? ' ' : comment() + end}`
    })
    return texts.join('')
  }

  const main = textOf(settings(dice), '')
  return { ...files, 'keepalived.conf': one(main, main, main.trimEnd()) }
}
