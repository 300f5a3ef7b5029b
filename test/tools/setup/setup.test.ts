/** The decisions of `tandem setup`. `npm run suite -- firsthour` runs the whole command on virtual machines. */
import { describe, expect, test } from 'vitest'
import { caught, Failure } from '../../../src/common/failure.ts'
import { readInterfaces } from '../../../src/common/hostNetwork.ts'
import type { SetupAnswers } from '../../../src/tools/setup/answers.ts'
import { filesFor, mistakesIn } from '../../../src/tools/setup/files.ts'
import { hostsSteps } from '../../../src/tools/setup/hosts.ts'
import { type Machine, whyNotFree, whyUnlike } from '../../../src/tools/setup/machine.ts'
import { heartbeatNetworks, type Pair, readServiceAddress } from '../../../src/tools/setup/networks.ts'
import { readServices, suggestServices } from '../../../src/tools/setup/services.ts'
import { runOrUndo, type Step } from '../../../src/tools/setup/steps.ts'
import { newTerminal } from '../../cli/fake.ts'

function machine(name: string, addresses: Record<string, string>, more: Partial<Machine> = {}): Machine {
  const links = Object.entries(addresses).map(([ifname, local], ifindex) => ({
    ifname,
    ifindex,
    flags: ['UP', 'LOWER_UP'],
    addr_info: [
      {
        family: local.includes(':') ? 'inet6' : 'inet',
        local,
        prefixlen: local.includes(':') ? 64 : 24,
        scope: 'global',
      },
    ],
  }))
  const facts = { release: 'debian 13', installer: 'apt', isSupported: true, managers: [], hosts: '', remote: { name } }
  return { name, interfaces: readInterfaces(JSON.stringify(links)), ...facts, ...more } as Machine
}

const alpha = machine('alpha', {
  docker0: '172.17.0.1',
  eth1: '10.9.0.1',
  eth0: '10.0.0.1',
  eth2: 'fd00::1',
  eth3: '10.3.0.1',
})
const beta = machine('beta', { docker0: '172.17.0.1', eth0: '10.0.0.2', ens4: '10.9.0.2', eth2: 'fd00::2' })
const pair: Pair = [alpha, beta]
const address = readServiceAddress('10.0.0.100', pair)

describe('the service address', () => {
  test.each([
    ['10.0.0.100', '10.0.0.100/24/eth0'],
    ['10.0.0.100/24/eth0', '10.0.0.100/24/eth0'],
    ['10.9.0.100', '10.9.0.100/24'],
    ['fd00::100', 'fd00::100/64/eth2'],
  ])('%s is written as %s', (text, word) => expect(readServiceAddress(text, pair)).toMatchObject({ word }))

  test.each([
    ['10.0.0', 'not an IP address'],
    ['10.0.0.2', 'address of beta itself'],
    ['10.3.0.100', 'no network that both'],
    ['172.17.0.9', 'no network that both'],
    ['10.0.0.100/16', 'wrong mask'],
    ['10.0.0.100/24/eth1', 'wrong interface'],
  ])('%s is refused', (text, why) => expect(() => readServiceAddress(text, pair)).toThrow(why))
})

describe('the files', () => {
  const links = heartbeatNetworks(pair, address.network, [])
  const services = { words: ['nginx'], units: ['nginx'], packages: [] }
  const files = (more: Partial<SetupAnswers>) =>
    filesFor(
      pair,
      { address, services, group: 'web', ping: '10.0.0.254', fencing: { devices: [] }, ...more },
      links,
      Buffer.alloc(32, 'a key'),
    )

  test('have a link in each common network, over the interface of the sender', () =>
    expect(files({})[0]!.text.match(/^ucast \S+ \S+/gm)).toEqual([
      ...['ucast eth0 10.0.0.1', 'ucast eth0 10.0.0.2'],
      ...['ucast ens4 10.9.0.1', 'ucast eth1 10.9.0.2'],
      ...['ucast eth2 fd00::1', 'ucast eth2 fd00::2'],
    ]))

  test('let both nodes take over without a check only without data, a ping node and fencing', () => {
    const fencing = { devices: ['fence_redfish ip=a', 'fence_redfish ip=b'] }
    const all = [{}, { ping: undefined }, { ping: undefined, fencing }].map(more => files({ ...more, hasNoData: true }))
    expect(all.map(([haCf]) => haCf!.text.includes('split_policy take'))).toEqual([false, true, false])
    expect(all.map(some => mistakesIn(some, 'alpha'))).toEqual([undefined, undefined, undefined])
  })

  test('are checked before they are written', () =>
    expect(
      mistakesIn(files({ fencing: { devices: ['fence_redfish ip=a', 'fence_redfish ip=a'] } }), 'alpha'),
    ).toContain('the same power switch'))

  test('cannot name an interface that does not lead to the other node', () =>
    expect(() => heartbeatNetworks(pair, address.network, ['eth3'])).toThrow('eth3 does not lead to beta'))
})

describe('interfaces with labels and other names', () => {
  const link = (ifname: string, local: string, more: object = {}, label = ifname) => ({
    ifname,
    flags: ['UP', 'LOWER_UP'],
    addr_info: [{ family: 'inet', local, prefixlen: 24, label }],
    ...more,
  })
  const having = (one: Machine, ...links: object[]): Machine => ({
    ...one,
    interfaces: readInterfaces(JSON.stringify(links)),
  })
  const unlike: Pair = [
    having(
      alpha,
      link('eth0', '10.0.0.1', { altnames: ['enp0s3'] }),
      link('eth1', '10.9.0.1', {}, 'eth1:ha'),
      link('eth2', '10.0.0.8', { flags: ['UP'] }),
    ),
    having(beta, link('ens18', '10.0.0.2'), link('ens19', '10.9.0.2')),
  ]
  const clients = readServiceAddress('10.0.0.100', unlike).network
  const devicesOf = (...names: string[]) =>
    heartbeatNetworks(unlike, clients, names).map(ends => ends.map(({ device }) => device).join(' '))

  test('a cable whose only address has a label carries heartbeats', () =>
    expect(devicesOf()).toEqual(['eth0 ens18', 'eth1 ens19']))

  test('--interface takes an alternative name', () => expect(devicesOf('enp0s3')).toEqual(['eth0 ens18']))

  test.each(['eth0', 'enp0s3', 'ens18'])('the service address may name %s, and is written without it', name =>
    expect(readServiceAddress(`10.0.0.100/24/${name}`, unlike)).toMatchObject({ word: '10.0.0.100/24' }),
  )

  test.each(['10.0.0.8', '10.9.0.1'])('%s is an address of alpha', text =>
    expect(() => readServiceAddress(text, unlike)).toThrow('address of alpha itself'),
  )
})

describe('services', () => {
  const has = (...names: string[]) => ({ units: new Map(names.map(name => [name, 'enabled'])), scripts: ['mine'] })

  test('the default leaves out what each machine needs for itself', () =>
    expect(suggestServices(has('ssh', 'nagios4', 'postfix', 'apache2'))).toBe('apache2 nagios'))

  test('known packages are installed where they are missing', () =>
    expect(readServices('apache2, nagios mine', pair, [has('apache2'), has()])).toEqual({
      words: ['apache2', 'nagios', 'mine'],
      units: ['apache2', 'nagios4'],
      packages: [['nagios4'], ['apache2', 'nagios4']],
    }))

  test('an unknown one must be on this host, which gives it to the other machine', () => {
    expect(readServices('shop', pair, [has('shop'), has()])).toMatchObject({ units: ['shop'], packages: [[], []] })
    expect(() => readServices('shop', pair, [has(), has('shop')])).toThrow('there is no service "shop" on alpha')
  })
})

test.each([
  [{ nodes: ['beta', 'gamma'] }, 'already in a cluster'],
  [{ managers: ['tandemd'] }, 'systemctl disable --now tandemd'],
  [{ managers: ['corosync'] }, 'corosync runs there'],
  [{ isSupported: false }, 'not a Debian with systemd'],
])('a machine with %j is not free', (facts, why) => expect(whyNotFree({ ...beta, ...facts })).toContain(why))

test('another release needs an option', () => {
  const old = { ...beta, release: 'debian 12' }
  expect([whyUnlike(alpha, old, false), whyUnlike(alpha, old, true)]).toEqual([
    expect.stringContaining('debian 12'),
    undefined,
  ])
})

test('/etc/hosts gets a line only if it lacks the address in the network of the clients', () => {
  const count = (hosts: string): number => hostsSteps({ ...alpha, hosts }, 'beta', '10.0.0.2').length
  expect(['', '10.9.0.2 beta', '10.0.0.2 beta.example.com beta'].map(count)).toEqual([1, 1, 0])
})

describe('steps', () => {
  async function run(fails: readonly string[], interruptAt?: string) {
    const done: string[] = []
    const act = (name: string) => async () => {
      done.push(name)
      if (fails.includes(name)) throw new Failure('broken')
    }
    const steps = ['a', 'b', 'c'].map((says): Step => ({ node: 'beta', says, run: act(says), undo: act(`-${says}`) }))
    const { terminal } = newTerminal({ onOut: (text, interrupt) => text === `beta: ${interruptAt}\n` && interrupt() })
    return { problem: (await caught(runOrUndo(steps, terminal)))?.message, done: done.join(' ') }
  }

  test('a failure undoes the failed step and those before it', async () =>
    expect(await run(['b'])).toEqual({
      problem: expect.stringContaining('All changes were undone'),
      done: 'a b -b -a',
    }))

  test('Ctrl-C undoes too', async () => expect((await run([], 'b')).done).toBe('a b -b -a'))

  test('a failed undo is named, and the others still run', async () =>
    expect(await run(['c', '-b'])).toEqual({
      problem: expect.stringContaining('by hand:\n  on beta: b (broken)'),
      done: 'a b c -c -b -a',
    }))
})
