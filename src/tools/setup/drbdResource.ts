/** The new DRBD resource: a name, a device and a port that are free on both machines, and its file. */
import { randomBytes } from 'node:crypto'
import { Failure, failure, reworded } from '../../common/failure.ts'
import { installCommand } from '../../common/packages.ts'
import type { Machine } from './machine.ts'
import type { Network, Pair } from './networks.ts'
import { printedLines, script } from './steps.ts'

export interface DrbdResource {
  readonly name: string
  readonly minor: number
  readonly port: number
  readonly isNine: boolean
  /** With it each node proves who it is when they connect. Only the file of the resource has it. */
  readonly secret: string
  /** In the order of the pair. `host` is what `uname -n` prints, with its capitals. */
  readonly ends: readonly { readonly host: string; readonly disk: string; readonly address: string }[]
}

export const deviceOf = ({ minor }: DrbdResource): string => `/dev/drbd${minor}`

export const fileOf = ({ name }: DrbdResource): string => `/etc/drbd.d/${name}.res`

const inventory = `uname -n
echo version $(cat /sys/module/drbd/version 2>/dev/null) $(modinfo -F version drbd 2>/dev/null)
ls -d /etc/drbd.d/*.res /sys/block/drbd* 2>/dev/null || :
cat /etc/drbd.conf /etc/drbd.d/*.res 2>/dev/null | sed 's/#.*//'
ss -Htln | awk '{ print $4 }'`

function sayNoModule({ name, installer }: Machine): string {
  const how =
    installer === 'dnf'
      ? `ELRepo has the packages kmod-drbd9x and drbd9x-utils.`
      : `The kernels for clouds lack it. Boot a usual one, after this command: ${installCommand(installer, 'linux-image-generic')}`
  return `the running kernel of ${name} has no module drbd\n${how}`
}

/** Secure Boot can refuse a module. That must be known before a disk is erased. */
export const loadModule = ({ remote, name }: Machine): Promise<void> =>
  script(remote, 'modprobe drbd').catch(reworded(why => `${name} cannot load the module drbd: ${why}`))

/** Refuses machines whose modules cannot work together. `seen` has the lines of `inventory` for each. */
export async function compareModules(pair: Pair): Promise<{ readonly isNine: boolean; readonly seen: string[][] }> {
  const seen: string[][] = []
  for (const machine of pair) {
    const lines = await printedLines(machine.remote, inventory)
    if (!/^version \d/.test(lines[1]!)) throw new Failure(sayNoModule(machine))
    const [, loaded = '', installed = loaded] = lines[1]!.split(' ')
    if (loaded[0] !== installed[0])
      throw failure`${machine.name} has loaded the module of DRBD ${loaded}, but ${installed} is installed, and could not use this disk after the next boot\nReboot ${machine.name} first.`
    seen.push(lines)
  }
  const [own = '', other = ''] = seen.map(lines => lines[1]!.split(' ')[1])
  if (own[0] !== other[0])
    throw failure`${pair[0].name} has the module of DRBD ${own}, but ${pair[1].name} has that of ${other}; install the same on both`
  return { isNine: !own.startsWith('8'), seen }
}

export async function chooseResource(pair: Pair, network: Network, disks: readonly string[]): Promise<DrbdResource> {
  const { isNine, seen } = await compareModules(pair)
  const taken = seen.flatMap(lines => lines.slice(2)).join('\n')
  const firstFree = (from: number, pattern: (number: number) => string): number =>
    new RegExp(`${pattern(from)}\\b`).test(taken) ? firstFree(from + 1, pattern) : from
  return {
    name: `r${firstFree(0, number => `\\br${number}`)}`,
    minor: firstFree(0, number => `(drbd|minor\\s+)${number}`),
    port: firstFree(7788, number => `[: ]${number}`),
    isNine,
    secret: randomBytes(24).toString('hex'), // DRBD takes at most 63 characters
    ends: seen.map(([host = ''], at) => ({ host, disk: disks[at]!, address: network[at]!.address })),
  }
}

/** @param asksTandem whether DRBD stops writing when it loses the other node, until the handler of Tandem allows it. */
export function resourceText(resource: DrbdResource, asksTandem: boolean): string {
  const { name, port, isNine, secret, ends } = resource
  const fencing = asksTandem
    ? ['fencing resource-and-stonith;  # without the other node, write only if the handler allows it']
    : []
  const section = (title: string, lines: readonly string[]): string[] =>
    lines.length === 0 ? [] : [`${title} {`, ...lines.map(line => `  ${line}`), '}']
  const place = (address: string): string => (address.includes(':') ? `ipv6 [${address}]` : address)
  const lines = section(`resource ${name}`, [
    `device ${deviceOf(resource)};`,
    'meta-disk internal;',
    ...section('options', isNine ? ['auto-promote no;  # only Tandem makes a copy primary'] : []),
    ...section('disk', [
      ...(isNine ? [] : fencing),
      'c-min-rate 20M;  # the least speed of a resync while clients write',
    ]),
    ...section('net', [
      'protocol C;  # a write is confirmed only when both disks have it',
      'verify-alg crc32c;  # for "drbdadm verify"',
      `cram-hmac-alg sha256; shared-secret "${secret}";  # only a host with this secret may connect`,
      ...(isNine ? fencing : []),
      'ping-int 1; ping-timeout 40; timeout 50;  # give a busy or paused node 4 s',
      '# After a split brain, an administrator decides which changes are discarded.',
      'after-sb-0pri discard-zero-changes; after-sb-1pri disconnect; after-sb-2pri disconnect;',
    ]),
    ...section('handlers', asksTandem ? ['fence-peer "/usr/bin/tandem-drbd-fence";'] : []),
    ...ends.map(({ host, disk, address }) => `on ${host} { disk "${disk}"; address ${place(address)}:${port}; }`),
  ])
  return `# Written by tandem setup. Keep it equal on both nodes, and readable only by root.\n${lines.join('\n')}\n`
}
