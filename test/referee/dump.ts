/** Lets the real keepalived read a file, and compares its dump with the model of the import. */
import { basename } from 'node:path'
import type { Command, Instance, NodeModel, Place, Tracker } from '../../src/tools/import/model.ts'
import type { NodeReading } from '../../src/tools/import/node.ts'
import { inNetwork, type Place as Namespace } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { devices } from './oddFiles.ts'

const links = devices.flatMap((name, nth) => [
  `link add ${name} up type veth peer name far${nth}`,
  `link set far${nth} up`,
  `addr add fe80::1/64 dev ${name} nodad`,
])

/**
 * Runs a shell in a folder, on a host of its own that is connected to nothing. All that it starts is killed when it ends.
 * @param place a network that outlives the shell
 */
export const onOwnHost = (folder: string, script: string, place?: Namespace): Promise<string> =>
  run(
    [
      ...(place ? inNetwork(place, ['unshare']) : ['unshare', '--net']),
      ...['--pid', '--mount-proc', '--kill-child', 'setsid', 'sh', '-c'],
      `mount -t tmpfs none /run && ip -batch - && cd ${folder} || exit 1; export TMPDIR=$PWD; ${script}`,
    ],
    ['link set lo up', ...links, 'addr add 10.0.0.1/24 dev eth0', 'addr add fd00::1/64 dev eth0 nodad', ''].join('\n'),
    120_000,
  )

/** For `onOwnHost`: starts keepalived, and waits for keepalived.data. The shell ends if keepalived does. */
export const startAndDump = `keepalived -nlGP -f $PWD/keepalived.conf >log 2>&1 &
  await() {
    for _ in $(seq 2000); do
      grep -qs "$1" $2 && return
      ! grep -qsE 'Stopp|died' log && kill -0 $! || exit 0
      sleep 0.01
    done
    cat log >&2; exit 1
  }
  await 'Startup complete' log; kill -USR1 $!; await '< Interfaces >' keepalived.data`

/** Undefined unless keepalived runs with the file and, if that is asked for, `keepalived -t` has no complaint. */
export async function dumpIn(folder: string, mustPassTest: boolean): Promise<string | undefined> {
  const test = mustPassTest ? 'keepalived -t -f $PWD/keepalived.conf >log 2>&1 || exit 0' : ':'
  return (await onOwnHost(folder, `${test}; ${startAndDump}; cat keepalived.data`)) || undefined
}

export interface Fact {
  readonly what: string
  readonly dumped: string
  readonly read: string
  /** The lines from which the import has it. */
  readonly at: readonly (Place | undefined)[]
}

const fieldIn = (text: string, name: string): string | undefined =>
  new RegExp(`^ {1,3}${name} = (.*)$`, 'm').exec(text)?.[1]
const listIn = (text: string, name: string): readonly string[] =>
  [...text.matchAll(new RegExp(`^ {3}${name}.*:\\n((?: {4}.*\\n)*)`, 'gm'))].flatMap(
    ([, list = '']) => list.match(/\S.*/g) ?? [],
  )
const partOf = (dump: string, kind: string, name: string): string =>
  dump
    .split(/^(?= VRRP (?:Instance|Script|Sync Group) = |-+< )/m)
    .find(one => one.split(/,|\n/)[0] === ` VRRP ${kind} = ${name}`) ?? ''

const setOf = (all: readonly string[]): string => [...new Set(all)].sort().join(' | ')

/** keepalived shows the program with its links resolved. */
const commandText = ({ words: [program = '', ...args], user }: Command): string =>
  `${[basename(program), ...args].map(word => `'${word}'`).join(' ')} as ${user ?? 'root'}`
const dumpedCommand = (words = '', ids = ''): string =>
  `${words.replace(/^'[^']*\//, "'")} as ${ids.startsWith('0:') ? 'root' : 'nobody'}`

const scriptNames = { master: 'Master', backup: 'Backup', fault: 'Fault', stop: 'Stop', any: 'Generic' } as const

const fact = (what: string, dumped: unknown, read: unknown, ...at: Fact['at']): Fact => ({
  what,
  dumped: `${dumped ?? ''}`,
  read: `${read ?? ''}`,
  at,
})

function trackerFacts(text: string, { tracked, notifies, mails }: Tracker): readonly Fact[] {
  const counted = tracked.filter(({ ignored }) => ignored === undefined)
  return [
    fact(
      'tracks',
      setOf(listIn(text, 'Tracked')),
      setOf(counted.map(({ check, weight }) => `${check.name} weight ${weight.value}`)),
      ...tracked.flatMap(({ at, weight, check }) => [at, weight.at, check.command.at]),
    ),
    ...Object.entries(scriptNames).map(([on, name]) => {
      const dumped = fieldIn(text, `${name} state transition script`)?.split(', uid:gid ')
      const read = notifies.find(one => one.on === on)
      return fact(`notify ${on}`, dumped && dumpedCommand(...dumped), read && commandText(read), read?.at)
    }),
    fact('mails', fieldIn(text, 'Using smtp notification'), mails ? 'yes' : 'no', mails),
  ]
}

function instanceFacts(text: string, one: Instance, password: string | undefined): readonly Fact[] {
  const field = (name: string): string | undefined => fieldIn(text, name)
  const ms = (value = '0'): number => Math.round(Number.parseFloat(value) * (value.includes('milli') ? 1 : 1_000))
  const addresses = listIn(text, 'Virtual IP').map(line => {
    const [, address = '', mask = address.includes(':') ? 128 : 32] = /^([^/ ]+)(?:\/(\d+))?/.exec(line)!
    return `${address}/${mask} ${/ dev (\S+)/.exec(line)?.[1]} ${/ label (\S+)/.exec(line)?.[1]}`
  })
  return [
    fact('interface', field('Interface'), one.interface.value, one.interface.at),
    fact('router id', field('Virtual Router ID'), one.routerId.value, one.routerId.at),
    fact('priority', field('Priority'), one.priority.value, one.priority.at),
    fact('preemption', field('Preempt') === 'enabled', one.preempt.value, one.preempt.at),
    fact('delay', ms(field('Preempt delay')), one.preemptDelayMs.value, one.preemptDelayMs.at),
    fact('interval', ms(field('Advert interval')), one.advertMs.value, one.advertMs.at),
    // The dump does not show the password of AH.
    fact(
      'password',
      field('Password') ?? field('Authentication type') === 'IPSEC_AH',
      field('Password') === undefined ? password !== undefined : password,
      one.authenticationAt,
    ),
    fact('source', /^(\S+) \(from conf/.exec(field('Using src_ip') ?? '')?.[1], one.source?.value, one.source?.at),
    fact(
      'peers',
      setOf(listIn(text, 'Unicast Peer').map(line => line.split(' ')[0]!)),
      setOf(one.peers.map(({ value }) => value)),
      ...one.peers.map(({ at }) => at),
    ),
    fact(
      'addresses',
      setOf(addresses),
      setOf(one.addresses.map(({ address, mask, device, label }) => `${address}/${mask} ${device} ${label}`)),
      ...one.addresses.map(({ at }) => at),
    ),
    ...trackerFacts(text, one),
  ]
}

function scriptFacts(text: string, check: NodeModel['checks'][number]): readonly Fact[] {
  const { command, intervalMs, timeoutMs, rise, fall } = check
  const numberOf = (name: string): number => Number.parseFloat(fieldIn(text, name) ?? '')
  const dumped = dumpedCommand(fieldIn(text, 'Command'), fieldIn(text, 'Script uid:gid'))
  return [
    fact('command', dumped, commandText(command), command.at),
    fact('interval', 1_000 * numberOf('Interval'), intervalMs.value, intervalMs.at),
    fact(
      'timeout',
      1_000 * (numberOf('Timeout') || numberOf('Interval')),
      timeoutMs.value,
      timeoutMs.at,
      intervalMs.at,
    ),
    fact('rise', numberOf('Rise'), rise.value, rise.at),
    fact('fall', numberOf('Fall'), fall.value, fall.at),
  ]
}

/** All that the import takes from a file, beside what keepalived has taken. */
export function factsOf(dump: string, { model, passwords }: NodeReading): readonly Fact[] {
  const { instances, syncGroups, checks } = model
  const trackers = [...instances, ...syncGroups]
  const of = (name: string, facts: readonly Fact[]) => facts.map(one => ({ ...one, what: `${name}: ${one.what}` }))
  const isTracked = (check: unknown): boolean =>
    trackers.some(({ tracked }) => tracked.some(one => one.check === check && one.ignored === undefined))
  return [
    fact(
      'instances and groups',
      setOf(dump.match(/(?<=^ VRRP (Instance|Sync Group) = )[^,\n]*/gm) ?? []),
      setOf(trackers.map(({ name }) => name)),
    ),
    fact('table', fieldIn(dump, 'nftables table name') ?? 'keepalived', model.dropTable),
    ...instances.flatMap(one =>
      of(one.name, instanceFacts(partOf(dump, 'Instance', one.name), one, passwords.get(one.name))),
    ),
    ...syncGroups.flatMap(one => {
      const text = partOf(dump, 'Sync Group', one.name)
      const members = fact('members', setOf(listIn(text, 'VRRP member')), setOf(one.members), one.at)
      return of(one.name, [members, ...trackerFacts(text, one)])
    }),
    ...checks
      .filter(one => isTracked(one) && partOf(dump, 'Script', one.name))
      .flatMap(one => of(one.name, scriptFacts(partOf(dump, 'Script', one.name), one))),
  ]
}
