import { describe, expect, test } from 'vitest'
import type { Resource } from '../../src/common/types.ts'
import { briefly, haCfWith, read, settingsOf } from './reading.ts'

const groupsOf = (haResources: string) => settingsOf({ haResources }).groups
const wordsOf = (haResources: string) =>
  groupsOf(haResources).map(({ resources }) => resources.map(({ agent, args }) => [agent, ...args]))
const problemOf = (haResources: string, host = {}) => read({ haResources }, host).problems[0]

describe('groups', () => {
  test('have the name of their first resource, and their home node comes first', () => {
    const haCf = haCfWith('node beta alpha gamma', 'spare gamma alpha')
    expect(settingsOf({ haCf, haResources: 'BETA IPaddr2::10.0.0.1/24/eth0 web::a::b\n' }).groups).toEqual([
      {
        name: 'IPaddr2::10.0.0.1/24/eth0',
        homes: ['beta', 'gamma', 'alpha'],
        resources: [
          { name: 'IPaddr2::10.0.0.1/24/eth0', agent: 'IPaddr2', args: ['10.0.0.1/24/eth0'], address: true },
          { name: 'web::a::b', agent: 'web', args: ['a', 'b'], address: false },
        ],
      },
    ])
  })

  test('continue on the next line after a backslash', () => {
    expect(wordsOf('alpha a \\\n  b\\\n\tc::x#y d\\\nbeta e # f \\\nalpha g\n')).toEqual([
      [['a'], ['b'], ['c', 'x']],
      [['e']],
      [['g']],
    ])
  })

  test('a backslash at the end of a comment has no effect', () => {
    expect(wordsOf('# x \\\nalpha a\n')).toEqual([[['a']]])
  })

  test.each([
    ['10.0.0.1', ['IPaddr', '10.0.0.1']],
    ['10.0.0.1/24/eth0:1/10.0.0.255', ['IPaddr', '10.0.0.1/24/eth0:1/10.0.0.255']],
    ['IPaddr::10.0.0.1/24/10.0.0.255', ['IPaddr', '10.0.0.1/24/10.0.0.255']],
    ['IPaddr::10.0.0.1/255.255.255.0', ['IPaddr', '10.0.0.1/255.255.255.0']],
    ['10.0.0.1/', ['IPaddr', '10.0.0.1']],
    ['10.0.0.1/24/eth0/', ['IPaddr', '10.0.0.1/24/eth0']],
    ['IPaddr::10.0.0.1/24/eth0:0/', ['IPaddr', '10.0.0.1/24/eth0:0']],
    ['10.0.0.1//24', ['IPaddr', '10.0.0.1/24']],
    ['IPaddr::10.0.0.1/eth0:1', ['IPaddr', '10.0.0.1//eth0:1']],
    ['IPaddr::10.0.0.1/24::', ['IPaddr', '10.0.0.1/24']],
    ['IPAddr::10.0.0.1', ['IPaddr', '10.0.0.1']],
    ['2001:db8::10/64/eth0', ['IPaddr', '2001:db8::10/64/eth0']],
    ['IPaddr2::fe80::1', ['IPaddr2', 'fe80::1']],
    ['IPv6addr::2001:db8:0:0:0:0:0:10/64', ['IPaddr2', '2001:db8:0:0:0:0:0:10/64']],
    ['10.0.0.1//eth0', ['IPaddr', '10.0.0.1//eth0']],
    ['[2001:db8::10]/64/eth0', ['IPaddr', '[2001:db8::10]/64/eth0']],
    ['IPaddr2::[2001:DB8::10]', ['IPaddr2', '[2001:DB8::10]']],
    ['IPv6addr::[::1:2]/64', ['IPaddr2', '[::1:2]/64']],
    ['10.0.0.0/31', ['IPaddr', '10.0.0.0/31']],
    ['10.0.0.255/16', ['IPaddr', '10.0.0.255/16']],
  ])('%s is an address', (word, words) => {
    const group = groupsOf(`alpha ${word}\n`)[0]
    expect(group?.resources[0]).toEqual({ name: word, agent: words[0], args: words.slice(1), address: true })
  })

  test.each([
    ['a::b', ['a', 'b']],
    ['fe::ed', ['fe', 'ed']],
    ['drbddisk::r0', ['drbddisk', 'r0']],
    ['Filesystem::/dev/drbd0::/data::ext4::noatime,acl', ['Filesystem', '/dev/drbd0', '/data', 'ext4', 'noatime,acl']],
    ['db::[::1]:5432::x', ['db', '[::1]:5432', 'x']],
    ['ocf::linbit:drbd::drbd_resource=r0', ['ocf', 'linbit:drbd', 'drbd_resource=r0']],
    ['web@1.service', ['web@1.service']],
    ['1st', ['1st']],
  ])('%s is not an address', (word, [agent, ...args]) => {
    const { facts: _, ...resource } = groupsOf(`alpha ${word}\n`)[0]!.resources[0]!
    expect(resource).toEqual({ name: word, agent, args, address: false })
  })
})

describe('refused', () => {
  test.each([
    ['gamma 10.0.0.1', 'HA201 1:1-6'],
    // biome-ignore lint/suspicious/noTemplateCurlyInString: as people write it
    ['alpha IPaddr::${IPADDR}/24', 'HA205 1:15-24'],
    ['alpha a::`id`', 'HA205 1:10-14'],
    ['alpha a::"b', 'HA206 1:10-11'],
    ['alpha [2001:db8::10', 'HA207 1:7-20'],
    ['alpha 10.0.0.256', 'HA208 1:7-17'],
    ['alpha 10.0.0.1/33', 'HA208 1:16-18'],
    ['alpha 10.0.0.1/0', 'HA208 1:16-17'],
    ['alpha 10.0.0.1/24/eth0/x', 'HA208 1:24-25'],
    ['alpha 10.0.0.1/24/e:t:h', 'HA208 1:19-24'],
    ['alpha IPaddr::10.0.0.1::24', 'HA215 1:25-27'],
    ['alpha [2001:db8::10]/129', 'HA208 1:22-25'],
    ['alpha [2001:db8::10]/64/eth0/10.0.0.255', 'HA208 1:30-40'],
    ['alpha [10.0.0.1]', 'HA208 1:7-17'],
    ['alpha IPaddr:10.0.0.1', 'HA211 1:7-22'],
    ['alpha ::x', 'HA211 1:7-10'],
    ['alpha x\nalpha y\nbeta x', 'HA203 3:6-7'],
    ['alpha 10.0.0.1/24\nbeta IPaddr2::10.0.0.1/16/eth0', 'HA209 2:15-31'],
    ['alpha [2001:db8::1]\nbeta x [2001:DB8:0::0:1]/64', 'HA209 2:8-28'],
    ['alpha [fe80::1]/64/eth0\nbeta x [fe80::1]/64/eth0', 'HA209 2:8-25'],
    ['alpha [fe80::1]/64/eth0\nbeta x [fe80::1]/64', 'HA209 2:8-20'],
  ])('%j: %s', (text, expected) => {
    const reading = read({ haResources: text })
    expect(
      reading.problems.map(({ code, line, column, endColumn }) => `${code} ${line}:${column}-${endColumn}`),
    ).toEqual([expected])
    expect(reading.settings).toBeUndefined()
  })

  test('the address of a heartbeat peer', () => {
    const reading = read({ haCf: haCfWith('ucast eth0 10.0.0.2'), haResources: 'alpha 10.0.0.2/24/eth0\n' })
    expect(briefly(reading)).toEqual(['error HA209 1:7'])
  })

  test('the address of a ping node', () => {
    const haCf = haCfWith('ping 2001:DB8::9', 'ping_group x 10.0.0.1 10.0.0.2')
    expect(briefly(read({ haCf, haResources: 'alpha 10.0.0.2/24/eth0 x\nbeta [2001:db8:0::9]/64\n' }))).toEqual([
      'error HA219 1:7',
      'error HA219 2:6',
    ])
    expect(briefly(read({ haCf, haResources: 'alpha 10.0.0.3/24/eth0\n' }))).toEqual([])
  })

  test('a link-local address is another one on another interface', () => {
    const haResources = 'alpha name=gw [fe80::1]/64/eth0 [fe80::1]/64/eth1\n'
    expect(briefly(read({ haCf: haCfWith('ping fe80::1%eth2'), haResources }))).toEqual([])
    expect(briefly(read({ haCf: haCfWith('ping fe80::1%eth1'), haResources }))).toEqual(['error HA219 1:33'])
  })

  test('more than 100 groups', () => {
    const lines = Array.from({ length: 101 }, (_, i) => `alpha script${i}\n`)
    expect(read({ haResources: lines.slice(0, 100).join('') }).problems).toEqual([])
    expect(briefly(read({ haResources: lines.join('') }))).toEqual(['error HA212 101:1'])
  })

  test('two names with the same checksum', () => {
    // A known pair of words that FNV-1a, 32 bit, cannot tell apart.
    expect(briefly(read({ haResources: 'alpha costarring\nbeta liquid\n' }))).toEqual(['error HA217 2:6'])
  })
})

describe('warnings', () => {
  test('a missing script, with a suggestion', () => {
    expect(problemOf('alpha 10.0.0.1 Filesytem::/x\n', { hasScript: () => false })).toMatchObject({
      level: 'warning',
      code: 'HA210',
      fix: 'did you mean "Filesystem"?',
    })
    expect(problemOf('alpha 10.0.0.1 x\n', { hasScript: () => true })).toBeUndefined()
    expect(
      problemOf('alpha 10.0.0.1 ocf::heartbeat:IPsrcaddr systemd::web\n', { hasScript: () => false }),
    ).toBeUndefined()
    expect(problemOf('alpha 10.0.0.1 x\n', { hasScript: () => undefined })).toBeUndefined()
  })

  test('a reason from the host why a resource cannot run', () => {
    const hindrance = ({ agent, args }: Resource) => (args.length === 1 ? undefined : `${agent} wants one argument`)
    expect(briefly(read({ haResources: 'alpha 10.0.0.1 x::1\n' }, { hindrance }))).toEqual([])
    expect(problemOf('alpha 10.0.0.1 x\n', { hindrance })).toMatchObject({
      level: 'warning',
      code: 'HA210',
      text: 'x wants one argument',
    })
  })

  test('an agent that exists and refuses its arguments is not called missing', () => {
    const hindrance = ({ agent }: Resource) => (agent === 'keep' ? '/etc belongs to the host' : undefined)
    expect(problemOf('alpha 10.0.0.1 keep::/etc\n', { hindrance, hasScript: () => true })).toMatchObject({
      fix: 'correct the arguments; to see what they mean, type: tandem agent describe keep',
    })
  })

  test.each([
    ['a::b::', 'HA204 1:13-15', ['b']],
    ['x::::b', 'HA204 1:10-12', ['b']],
    ['x::"b"', 'HA206 1:12-13', ['"b"']],
  ])('%s: the agent gets what it got from Heartbeat', (word, expected, args) => {
    const { problems, settings } = read({ haResources: `alpha a ${word}\n` })
    expect(problems.map(({ code, line, column, endColumn }) => `${code} ${line}:${column}-${endColumn}`)).toEqual([
      expected,
    ])
    expect(settings?.groups[0]?.resources[1]?.args).toEqual(args)
  })

  test('a service in two groups', () => {
    expect(briefly(read({ haResources: 'alpha a web\nbeta b web\n' }))).toEqual(['warning HA213 2:8'])
  })

  test('a service twice in one group', () => {
    expect(problemOf('alpha a web b web\n')).toMatchObject({
      code: 'HA213',
      why: 'this group has it already',
      fix: 'remove one of them',
    })
  })

  test.each(['alpha\n', '', '# nothing\n'])('no resources: %j', text => {
    const { settings, problems } = read({ haResources: text })
    expect(settings?.groups).toEqual([])
    expect(problems.length).toBeGreaterThan(0)
  })

  test('a missing interface of an address', () => {
    expect(problemOf('alpha 10.0.0.1/24/eth9:x\n', { interfaces: ['eth0', 'eth1'] })).toMatchObject({
      code: 'HA218',
      column: 19,
      endColumn: 23,
    })
  })
})

describe('digest of the groups', () => {
  const digest = (text: string): number => settingsOf({ haResources: text }).groupsDigest

  test('does not depend on order, comments and blanks', () => {
    expect(digest('alpha a b\nbeta c\n')).toBe(digest('# x\nbeta   c\nALPHA a \\\n b # y\n'))
  })

  test.each(['alpha a b c\nbeta d\n', 'beta a b\nbeta c\n', 'alpha b a\nbeta c\n', 'alpha a b\n'])(
    'differs for %j',
    text => {
      expect(digest(text)).not.toBe(digest('alpha a b\nbeta c\n'))
    },
  )
})

test('an ambiguous name causes a note', () => {
  const meaning = ({ agent }: Resource) => (agent === 'nginx' ? 'nginx is the unit' : undefined)
  const { notes, problems } = read({ haResources: 'alpha 10.0.0.1/24/eth0 nginx other\n' }, { meaning })
  expect(notes).toMatchObject([{ code: 'HA224', line: 1, column: 24, text: 'nginx is the unit' }])
  expect(problems).toEqual([])
})
