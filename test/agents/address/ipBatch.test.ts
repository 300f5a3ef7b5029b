import { describe, expect, test } from 'vitest'
import { deleteLine, replaceLine, routeQuestions } from '../../../src/agents/address/ipBatch.ts'
import type { PlacedAddress } from '../../../src/agents/address/serviceAddress.ts'
import { routesTo } from '../../../src/common/hostNetwork.ts'

const none = '[ ]'
const connected = '{"dst":"10.0.0.0/16","dev":"eth0","prefsrc":"10.0.0.1"}'
const byGateway = '{"dst":"default","gateway":"10.0.0.254","dev":"eth1"}'

test('a single address needs one question', () => {
  const asked = routeQuestions(['10.0.0.9'])
  expect(asked.lines).toEqual(['route show table all to match 10.0.0.9\n'])
  const routes = asked.read([`[${byGateway},${connected}]`])
  expect(routesTo('10.0.0.9', routes.get('10.0.0.9') ?? []).map(({ device, prefix }) => [device, prefix])).toEqual([
    ['eth0', 16],
    ['eth1', 0],
  ])
})

test('addresses of one /24 share two questions: routes to all of it, and routes to parts of it', () => {
  const asked = routeQuestions(['10.0.1.9', '10.0.2.9', '10.0.1.200'])
  expect(asked.lines).toEqual([
    'route show table all to match 10.0.1.0/24\n',
    'route show table all to root 10.0.1.0/24\n',
    'route show table all to match 10.0.2.9\n',
  ])
  const upper = '[{"dst":"10.0.1.128/25","dev":"eth2"}]'
  const routes = asked.read([`[${byGateway},${connected}]`, upper, none, '[{"ifindex":1}]'])
  const seen = (address: string) =>
    routesTo(address, routes.get(address) ?? []).map(({ device, prefix }) => [device, prefix])
  expect(seen('10.0.1.9')).toEqual([
    ['eth0', 16],
    ['eth1', 0],
  ])
  expect(seen('10.0.1.200')).toEqual([
    ['eth2', 25],
    ['eth0', 16],
    ['eth1', 0],
  ])
  expect(seen('10.0.2.9')).toEqual([])
})

test('a host route leads only to its address', () => {
  const asked = routeQuestions(['10.0.1.9', '10.0.1.10'])
  const routes = asked.read([none, '[{"dst":"10.0.1.10","dev":"eth3"}]'])
  expect(routes.get('10.0.1.9')).toEqual([])
  expect(routes.get('10.0.1.10')).toEqual([
    { network: '10.0.1.10', device: 'eth3', direct: true, prefix: 32, source: undefined },
  ])
})

describe('commands for ip', () => {
  const placed: PlacedAddress = { family: 4, address: '10.0.0.9', prefix: 32, device: 'eth0', writtenPrefix: 24 }
  test.each([
    [placed, 3, 'addr replace 10.0.0.9/32 brd 10.0.0.255 dev eth0 valid_lft 3 preferred_lft 0\n'],
    [placed, undefined, 'addr replace 10.0.0.9/32 brd 10.0.0.255 dev eth0 valid_lft forever preferred_lft 0\n'],
    [
      { ...placed, label: 'eth0:0', broadcast: '10.0.0.63' },
      1,
      'addr replace 10.0.0.9/32 brd 10.0.0.63 dev eth0 label eth0:0 valid_lft 1 preferred_lft 0\n',
    ],
    [{ ...placed, beside: true } as const, 3, 'addr replace 10.0.0.9/32 dev eth0 valid_lft 3 preferred_lft 0\n'],
    [
      { ...placed, beside: true, label: 'eth0:0' } as const,
      3,
      'addr replace 10.0.0.9/32 brd 10.0.0.255 dev eth0 label eth0:0 valid_lft 3 preferred_lft 0\n',
    ],
    [
      { ...placed, beside: true, broadcast: '10.0.0.63' } as const,
      3,
      'addr replace 10.0.0.9/32 brd 10.0.0.63 dev eth0 valid_lft 3 preferred_lft 0\n',
    ],
    [{ ...placed, writtenPrefix: 32 }, 3, 'addr replace 10.0.0.9/32 dev eth0 valid_lft 3 preferred_lft 0\n'],
    [
      { family: 6, address: '2001:db8::9', prefix: 128, device: 'eth0', writtenPrefix: 64 } as const,
      3,
      'addr replace 2001:db8::9/128 dev eth0 nodad valid_lft 3 preferred_lft 0\n',
    ],
  ])('%o for %s', (one, seconds, line) => {
    expect(replaceLine(one, seconds)).toBe(line)
  })
  test('removal', () => {
    expect(deleteLine(placed)).toBe('addr del 10.0.0.9/32 dev eth0\n')
  })
})
