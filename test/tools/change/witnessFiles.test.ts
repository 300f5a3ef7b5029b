/** The ha.cf that a witness gets from `tandem push`, `tandem node` and `tandem setup`. */
import { expect, test } from 'vitest'
import { textOf, withText } from '../../../src/files/sharedFiles.ts'
import type { Member } from '../../../src/tools/change/member.ts'
import { followsNodes, witnessHaCf } from '../../../src/tools/change/witnessFiles.ts'
import { filesFor } from '../../../src/tools/setup/files.ts'
import type { Network, Pair } from '../../../src/tools/setup/networks.ts'
import { filesForWitness, findWitnessLink } from '../../../src/tools/setup/witness.ts'
import { asWitness, listInstances } from '../../../src/tools/setup/witnessHost.ts'

const filesOf = (haCf: string) => ({ 'ha.cf': withText({ base64: '', mode: 0o644 }, haCf) })
const member = (name: string, addresses: object, haCf = '', more = {}) =>
  ({ name, addresses, files: filesOf(haCf), past: {}, ...more }) as unknown as Member
const nodesWith = (haCf: string) =>
  ['alpha', 'beta'].map((name, at) => {
    const addresses = { eth0: [`10.0.0.${at + 1}`, `fd00::${at + 1}`], eth1: [`10.1.0.${at + 1}`] }
    return member(name, addresses, haCf, { prefixes: { '10.0.0.1': 24, '10.1.0.1': 24, 'fd00::1': 64 } })
  })
const copyOf = (lines: string, addresses: object) =>
  textOf(witnessHaCf(member('gamma', addresses), filesOf(lines.replaceAll('; ', '\n'))['ha.cf'], nodesWith('')))

test.each([
  ['ucast eth0 10.0.0.1 10.0.0.2 10.9.0.3 # all', { eth0: ['10.9.0.3'] }, 'ucast eth0 10.0.0.1 10.0.0.2 10.9.0.3'],
  [
    'ucast eth0 10.0.0.1 10.9.0.3; ucast eth1 10.1.0.1',
    { eth1: ['10.9.0.3'] },
    'ucast eth1 10.0.0.1; ucast eth1 10.9.0.3',
  ],
  ['ucast eth0 10.0.0.1; ucast eth0 10.0.0.3', { ens18: ['10.0.0.3'], eth0: ['10.0.0.3'] }, 'the same'],
  [
    'ucast eth0 alpha 10.0.0.3; ucast eth1 alpha-cable',
    { ens18: ['10.0.0.3'] },
    'ucast ens18 alpha; ucast ens18 10.0.0.3',
  ],
  ['ucast eth0 alpha gamma; ucast eth1 10.1.0.1', { eth0: ['10.0.0.3'] }, 'ucast eth0 alpha gamma'],
  ['ucast eth0 10.0.0.1 10.0.0.3; ucast6 eth0 fd00::1', { eth0: ['10.0.0.3'] }, 'ucast eth0 10.0.0.1 10.0.0.3'],
  ['bcast eth0, eth1', { eth1: ['10.0.0.3'], eth0: ['10.1.0.3'] }, 'bcast eth1; bcast eth0'],
  ['mcast eth0 225.0.0.1 694 1 0; bcast eth1', { eth1: ['10.0.0.3'] }, 'mcast eth1 225.0.0.1 694 1 0'],
  ['mcast eth0 225.0.0.1 694 4 0', { eth0: ['10.9.0.3'] }, 'the same'],
])('of "%s", a witness with %j gets %s', (lines, addresses, wanted) => {
  expect(copyOf(lines, addresses)).toBe(`${(wanted === 'the same' ? lines : wanted).replaceAll('; ', '\n')}\n`)
})

test('bcast does not reach a witness behind a router', () => {
  expect(() => copyOf('bcast eth0', { eth0: ['10.9.0.3'] })).toThrow('reaches the witness gamma, which has 10.9.0.3')
})

const pair = ['alpha', 'beta'].map(name => ({ name, interfaces: [{ device: 'eth0' }] })) as unknown as Pair
const networks = [0, 1].map(k =>
  [1, 2].map(n => ({ device: `eth${k}`, address: `10.${k}.0.${n}` })),
) as unknown as Network[]

test('setup gives a witness of other clusters a folder of its own', async () => {
  const run = async ([, , script]: string[]) => ({
    code: 0,
    stdout: script!.includes('route get') ? '10.0.0.1 dev ens18 src 10.0.0.3' : 'web\nalpha-beta\n',
  })
  const interfaces = [{ device: 'ens18', addresses: [{ device: 'ens18', address: '10.0.0.3' }] }]
  const link = await findWitnessLink(pair, networks[0]!, { name: 'gamma', remote: { run }, interfaces } as never)
  expect(link).toMatchObject({ device: 'eth0', ownDevice: 'ens18', instance: 'alpha-beta-2' })
})

test.each([
  [undefined, '/etc/ha.d'],
  ['web', '/etc/ha.d/witness/web'],
])('for the instance %s, setup writes to %s what a push would', (instance, folder) => {
  const link = { name: 'gamma', device: 'eth0', address: '10.0.0.3', ownDevice: 'ens18', instance }
  const answers = { address: { word: '10.0.0.9' }, services: { words: [] }, group: 'main', fencing: { devices: [] } }
  const storage = { resources: [], files: [], protection: { witness: link, watchdog: '/dev/watchdog' } }
  const key = Buffer.alloc(32)
  const [haCf] = filesFor(pair, answers as never, networks, key, 'usual', storage)
  const own = filesForWitness(pair, answers as never, networks[0]!, key, storage, link)
  expect(own.map(({ path }) => path)).toEqual([`${folder}/ha.cf`, `${folder}/authkeys`])
  const follows = (text: string) =>
    followsNodes(member('gamma', { ens18: ['10.0.0.3'] }, text, { instance }), nodesWith(haCf!.text))
  expect(own[1]!.text).toMatch(/^auth 1\n1 witness (?!0{64})[0-9a-f]{64}\n$/)
  expect([follows(own[0]!.text), follows(haCf!.text)]).toEqual([true, false])
})

test('setup takes no name and no address from a witness that would be more than one word in ha.cf', async () => {
  const remote = { name: 'gamma', run: async () => ({ code: 0, stdout: 'web; reboot\u001b[31m\n', stderr: '' }) }
  const addresses = ['10.0.0.3', '10.0.0.3\nrespawn root /bin/true', 'fe80::3%a b'].map(address => ({ address }))
  const texts = { release: '\u001b[31mdebian', architecture: '', version: '', managers: [] }
  const machine = { name: 'gamma', remote, interfaces: [{ device: 'eth0', addresses }], ...texts }
  expect(() => asWitness({ ...machine, name: 'gamma\nrespawn root /bin/true' } as never)).toThrow('hostnamectl')
  const witness = asWitness(machine as never)
  expect(witness).toMatchObject({ release: '[31mdebian', interfaces: [{ addresses: [{ address: '10.0.0.3' }] }] })
  expect((await witness.remote.run([])).stdout).toBe('web; reboot?[31m\n')
  await expect(listInstances(witness.remote)).rejects.toThrow('rename it')
})
