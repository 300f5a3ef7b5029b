/** The differences between two nodes that `tandem check --live` reports. */
import { describe, expect, test } from 'vitest'
import { differences } from '../../../src/cli/check/differences.ts'
import { type Facts, factsSchema, readFacts } from '../../../src/cli/check/facts.ts'
import { memoryShortage } from '../../../src/daemon/resources/readiness.ts'

const alpha: Facts = {
  schema: factsSchema,
  node: 'alpha',
  version: '0.1.0',
  atMs: 1_000_000,
  configDigest: 1,
  groupsDigest: 2,
  users: { nagios: '105:108' },
  groups: { nagios: '108' },
  hostKeys: { ed25519: 'SHA256:a' },
  userKeys: { 'nagios/rsa': 'SHA256:n' },
  links: { '/var/lib/nagios': '/mnt/shared/nagios' },
  packages: { 'nagios4-core': '4.4.6-4' },
}
const beta = (changed: Partial<Facts> = {}): Facts => ({ ...alpha, node: 'beta', ...changed })
const found = (theirs: Facts, skew?: Parameters<typeof differences>[2]) =>
  differences(alpha, theirs, skew).map(({ level, text }) => `${level}: ${text}`)

describe('differences', () => {
  test('none between equal nodes', () => expect(found(beta())).toEqual([]))

  test.each<[string, Partial<Facts>, RegExp]>([
    ['ha.cf', { configDigest: 9 }, /^error: ha.cf differs between alpha and beta, .* type there: tandem reload/],
    ['haresources', { groupsDigest: 9 }, /^error: haresources differs between alpha and beta/],
    [
      'a uid',
      { users: { nagios: '112:108' } },
      /^error: user nagios has uid:gid 105:108 on alpha and 112:108 on beta, .*usermod -u 105 -g 108 nagios/,
    ],
    [
      'a gid',
      { groups: { nagios: '110' } },
      /^error: group nagios has gid 108 on alpha and 110 on beta; type on beta: groupmod -g 108 nagios/,
    ],
    ['a user', { users: {} }, /^warning: user nagios exists on alpha but not on beta/],
    [
      'a link',
      { links: {} },
      /^error: \/var\/lib\/nagios is a symbolic link to .* on alpha but not on beta; .* type: ln -s \/mnt\/shared\/nagios \/var\/lib\/nagios$/,
    ],
    [
      'the target of a link',
      { links: { '/var/lib/nagios': '/mnt/other' } },
      /^error: \/var\/lib\/nagios is a symbolic link to \/mnt\/shared\/nagios on alpha and to \/mnt\/other on beta/,
    ],
    [
      'a version',
      { packages: { 'nagios4-core': '4.5' } },
      /^warning: package nagios4-core has version 4.4.6-4 on alpha and 4.5 on beta/,
    ],
    ['a package', { packages: {} }, /^warning: package nagios4-core is installed on alpha but not on beta/],
    ['host keys', { hostKeys: { ed25519: 'SHA256:b' } }, /^note: the ssh host keys differ \(ed25519\)/],
    ['a user key', { userKeys: { 'nagios/rsa': 'SHA256:x' } }, /^note: the ssh keys of nagios\/rsa differ/],
  ])('one finding if only this differs: %s', (_what, changed, text) => {
    const all = found(beta(changed))
    expect(all).toHaveLength(1)
    expect(all[0]).toMatch(text)
  })

  describe('the advice never changes the node that has the data', () => {
    const inventory = (hash: string) => ({ key: 'k', 'file /etc/postgresql/pg_hba.conf': hash })
    const survivor = { ...alpha, serves: true, inventory: inventory('a') }
    const fresh = beta({
      serves: false,
      users: { nagios: '112:110' },
      groups: { nagios: '110' },
      inventory: inventory('b'),
    })
    const said = (mine: Facts, theirs: Facts) => differences(mine, theirs, undefined).map(({ text }) => text)

    test('wherever the command is typed', () => {
      expect(said(fresh, survivor)).toEqual([
        expect.stringMatching(/another user; on beta stop .*usermod -u 105 -g 108 nagios/),
        expect.stringMatching(/on beta; type on beta: groupmod -g 108/),
        expect.stringContaining(
          'pg_hba.conf differs between alpha and beta; to make beta like alpha, type: tandem sync',
        ),
      ])
      expect(said(survivor, fresh)).toEqual(said(fresh, survivor))
    })

    test.each([
      ['the other node has another release', false, undefined],
      ['no node serves', false, false],
      ['each node serves a group', true, true],
    ])('and says where to look if %s', (_what, here, there) => {
      const [user, group] = said({ ...fresh, serves: here }, { ...survivor, serves: there })
      for (const text of [user, group]) expect(text).toMatch(/only if the data have the numbers of \w+ \(ls -ln/)
    })
  })

  test('a link that exists only on the other node', () => {
    const links = { ...alpha.links, '/etc/nagios4': '/mnt/shared/etc' }
    expect(found(beta({ links }))[0]).toMatch(
      /^error: \/etc\/nagios4 is a symbolic link to \/mnt\/shared\/etc on beta but not on alpha/,
    )
  })

  test('a suggested command contains no shell characters that came from another node', () => {
    for (const target of ['/srv/$(reboot)', '/srv/a b', '-f', '/srv;id']) {
      const [text = ''] = found(beta({ links: { ...alpha.links, '/etc/nagios4': target } }))
      expect(text).toContain('the command is not shown')
      expect(text).not.toContain('ln -s /')
    }
  })

  test('clocks, unless the difference is within the error of the measurement', () => {
    expect(found(beta(), { apartMs: 3_200, uncertainMs: 50 })).toEqual([
      'warning: the clock of beta is 3.2 s ahead of the clock of alpha; to check the time service, type on both nodes: chronyc tracking',
    ])
    expect(found(beta(), { apartMs: -3_200, uncertainMs: 50 })[0]).toContain('3.2 s behind')
    expect(found(beta(), { apartMs: 3_200, uncertainMs: 2_500 })).toEqual([])
  })
})

describe('readFacts', () => {
  test('skips text that the login prints', () => {
    expect(readFacts(`Welcome to beta!\n${JSON.stringify(beta())}\n`)).toEqual(beta())
  })
  test.each([
    ['no facts', 'tandem: command not found\n', 'no facts found'],
    ['incomplete facts', '{"schema":"tandem/facts/v1","node":"be', 'incomplete'],
    ['control characters', JSON.stringify(beta({ version: '9\u001b[2J' })), 'control characters'],
    ['facts of another version', '{"schema":"tandem/facts/v2","node":"beta"}', 'damaged or from another version'],
  ])('reports the problem: %s', (_what, output, problem) =>
    expect(readFacts(output)).toEqual({ problem: expect.stringContaining(problem) }),
  )
})

test('less than 5 % of free memory is reported, an unreadable /proc/meminfo is not', () => {
  expect(memoryShortage('MemTotal: 1000 kB\nMemAvailable: 40 kB\n')).toEqual([
    expect.objectContaining({ text: expect.stringContaining('only 4 % of the memory of this node is available') }),
  ])
  expect(memoryShortage('MemTotal: 1000 kB\nMemAvailable: 60 kB\n')).toEqual([])
  expect(memoryShortage('')).toEqual([])
})

describe('the programs of resources', () => {
  const [programs, programUses] = [
    { '/p/a': '1', '/p/b': '2', '/p/c': '3' },
    { '/p/a': '2 services use it', '/p/b': '' },
  ]
  const texts = (mine: Facts, theirs: Facts) =>
    differences(mine, theirs, undefined).map(one => `${one.level}: ${one.text}`)

  test('both nodes name a missing program, and another version is a note', () => {
    const active = { ...alpha, programs, programUses }
    const spare = beta({ programs: { '/p/a': 'missing', '/p/b': '9', '/p/c': 'missing' } })
    const missing = 'warning: /p/a is installed on alpha but not on beta; 2 services use it'
    expect(texts(active, spare)).toEqual([missing, 'note: alpha and beta have different versions of /p/b'])
    expect(texts(spare, active)[0]).toBe(missing)
  })

  test('a node that says nothing about a program does not lack it', () =>
    expect(texts({ ...alpha, programs, programUses }, beta())).toEqual([]))
})
