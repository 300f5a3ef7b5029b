/** The rules of src/common/hostNetwork.ts, on what the real kernel and the real `ip` say. Each case has a network namespace of its own. */
import { execFileSync } from 'node:child_process'
import { describe, expect, test } from 'vitest'
import {
  fromActiveInterfaces,
  type HostNetwork,
  interfaceNamed,
  interfaceOf,
  isMine,
  readHostNetwork,
} from '../../src/common/hostNetwork.ts'
import { needs } from '../needs.ts'

const cards = ['eth0', 'eth1'].flatMap(name => [
  `link add ${name} type veth peer name ${name}-port`,
  `link set ${name} up`,
  `link set ${name}-port up`,
])

function outputAfter(commands: readonly string[], last: string): string {
  const script = [...['link set lo up', ...cards, ...commands].map(words => `ip ${words}`), last].join('\n')
  return execFileSync('unshare', ['--net', 'sh', '-ec', script], { encoding: 'utf8' })
}

const networkAfter = (...commands: readonly string[]): HostNetwork =>
  readHostNetwork(outputAfter(commands, showNetwork.map(args => `ip ${args.join(' ')}`).join('\n')))

const own = 'addr add 10.0.0.1/24 dev eth0'
const other = 'addr add 10.1.0.1/24 dev eth1'
const byOther = [other, 'route add default via 10.1.0.254']

describe('the network of a host', needs('root'), () => {
  test.each<[string, string, readonly string[]]>([
    ['without carrier', '10.0.0.1', [own, 'link set eth0-port down']],
    ['on an interface that is down', '10.0.0.1', [own, 'link set eth0 down']],
    ['with a label', '10.0.0.1', [`${own} label eth0:1`]],
    ['on lo', '192.0.2.1', ['addr add 192.0.2.1/32 dev lo']],
    ['of a point-to-point link', '10.5.0.1', ['addr add 10.5.0.1 peer 10.5.0.2 dev eth0']],
    ['in another notation', 'FD00:0::1', ['addr add fd00::1/64 dev eth0']],
    ['with its scope', 'fe80::1%eth0', ['addr add fe80::1/64 dev eth0']],
  ])('an address %s is mine', (_, address, commands) => {
    expect(isMine(address, networkAfter().interfaces)).toBe(false)
    expect(isMine(address, networkAfter(...commands).interfaces)).toBe(true)
  })

  test('a link-local address is mine only on its interface', () => {
    const { interfaces } = networkAfter('addr add fe80::1/64 dev eth0')
    expect([isMine('fe80::1%eth1', interfaces), isMine('fe80::1', interfaces, 'eth1')]).toEqual([false, false])
  })

  test.each<[string, string, string | undefined, readonly string[]]>([
    ['its subnet', '10.0.0.9', 'eth0', [own, ...byOther]],
    ['its subnet, without carrier', '10.0.0.9/24', 'eth0', [own, ...byOther, 'link set eth0-port down']],
    ['its subnet, on an interface that is down', '10.0.0.9/24', 'eth0', [own, ...byOther, 'link set eth0 down']],
    ['the subnet of a labelled address', '10.0.0.9', 'eth0', [`${own} label eth0:1`, ...byOther]],
    ['the narrower subnet', '10.0.0.9', 'eth1', [own, 'addr add 10.0.0.2/28 dev eth1']],
    ['a direct route', '10.7.0.9', 'eth0', [...byOther, 'route add 10.7.0.0/24 dev eth0']],
    ['the default route', '192.0.2.9/32', 'eth1', [own, ...byOther]],
    ['the default route, but no mask', '192.0.2.9', undefined, [own, ...byOther]],
    [
      'a route with two gateways',
      '192.0.2.9/32',
      'eth0',
      [own, 'route add default nexthop via 10.0.0.3 nexthop via 10.0.0.4'],
    ],
    ['a route of another table', '192.0.2.9/32', 'eth0', [own, 'route add default via 10.0.0.3 table 7']],
    ['its subnet, although lo has it', '10.0.0.9', 'eth0', [own, 'addr add 10.0.0.9/32 dev lo']],
    ['its present place', '10.0.0.9', 'eth1', [own, 'addr add 10.0.0.9/32 dev eth1']],
    ['its IPv6 subnet', 'fd00::9', 'eth0', ['addr add fd00::1/64 dev eth0', ...byOther]],
    ['only an IPv4 default route', 'fd00::9/64', undefined, byOther],
    ['the IPv6 default route', 'fd00::9/64', 'eth0', [...byOther, '-6 route add default dev eth0']],
    [
      'an alternative name',
      '10.0.0.9/24/the-cable-to-clients',
      'eth1',
      ['link property add dev eth1 altname the-cable-to-clients'],
    ],
    ['a label', '10.0.0.9/24/eth1:1', 'eth1', [own]],
    ['a name that does not exist', '10.0.0.9/24/eth2', undefined, [own]],
  ])('with %s, %s is on %s', (_, text, expected, commands) => {
    const [address = '', prefix, device] = text.split('/')
    const wanted = { address, prefix: prefix === undefined ? undefined : Number(prefix), device }
    expect(interfaceOf(wanted, networkAfter(...commands))?.device).toBe(expected)
  })

  test('the subnet of a service address does not attract others', () => {
    const network = networkAfter('addr add 10.7.0.8/24 dev eth0', 'addr add fd00::8/64 dev eth0')
    for (const address of ['10.7.0.9', 'fd00::9']) {
      expect(interfaceOf({ address }, network)?.device).toBe('eth0')
      expect(interfaceOf({ address }, network, one => one.endsWith('8'))).toBeUndefined()
    }
  })

  test('Node.js lists a label as an interface; it is read as a part of its interface', () => {
    const untilUp = `timeout 20 sh -c 'until ip link show eth0 | grep -q "state UP"; do sleep 0.05; done'`
    const print = `'${process.execPath}' -p 'JSON.stringify(os.networkInterfaces())'`
    const interfaces = fromActiveInterfaces(JSON.parse(outputAfter([`${own} label eth0:1`], `${untilUp}; ${print}`)))
    expect(interfaceNamed('eth0', interfaces)?.addresses).toContainEqual(
      expect.objectContaining({ address: '10.0.0.1', prefix: 24 }),
    )
  })
})

/** The arguments of the calls of `ip` that show the whole network. `readHostNetwork` reads their output. */
const showNetwork: readonly (readonly string[])[] = [
  ['-j', 'addr', 'show'],
  ['-j', 'route', 'show', 'table', 'all'],
]
