import { describe, expect, test } from 'vitest'
import { withCaution, withGroup, withSections, withWords } from '../../../src/tools/add/editFiles.ts'

const none = { storage: [], services: [], addresses: [], hasNoData: false }
const disk = ['drbddisk::r1', 'Filesystem::/dev/drbd1::/srv/more::ext4']
const groupOf = words => ({
  name: 'main',
  resources: words.split(' ').map(name => ({
    name,
    address: /^\d/.test(name),
    agent: name.split('::')[0],
    args: [],
    facts: { replicates: name.startsWith('drbd') },
  })),
})

describe('the line of a group', () => {
  const web = 'drbddisk::r0 nginx 10.0.0.9'

  test.for([
    ['a service comes last, so that nothing restarts', web, { services: ['redis'] }, `${web} redis`],
    [
      'with its disk and its address',
      web,
      { storage: disk, services: ['smbd'], addresses: ['10.0.0.8'] },
      `${web} ${disk.join(' ')} smbd 10.0.0.8`,
    ],
    [
      'a disk for the present services comes before them',
      web,
      { storage: disk },
      `drbddisk::r0 ${disk.join(' ')} nginx 10.0.0.9`,
    ],
    ['a database is first', web, { storage: ['mysqlrole::main'] }, `mysqlrole::main ${web}`],
    [
      'the first data come before the address',
      '10.0.0.9',
      { storage: disk, services: ['smbd'] },
      `${disk.join(' ')} smbd 10.0.0.9`,
    ],
    ['a service without data comes after it', '10.0.0.9', { services: ['nginx'] }, '10.0.0.9 nginx'],
  ])('%s', ([, before, words, after]) =>
    expect(withWords(`alpha name=main ${before} # ours\n`, 0, groupOf(before), { ...none, ...words })).toBe(
      `alpha name=main ${after} # ours\n`,
    ),
  )

  test('a group without name= keeps its first resource, and so its name', () =>
    expect(withWords('alpha 10.0.0.9\n', 0, groupOf('10.0.0.9'), { ...none, storage: ['mysqlrole::main'] })).toBe(
      'alpha 10.0.0.9 mysqlrole::main\n',
    ))

  test('other lines, comments and continued lines stay', () => {
    const text = '# two groups\nbeta 10.0.0.7 \\\n  squid\n\nalpha name=main data=none 10.0.0.9 \\\n  nginx\n'
    expect(withWords(text, 1, groupOf('10.0.0.9 nginx'), { ...none, services: ['redis'] })).toBe(
      text.replace(' data=none', '').replace('nginx', 'nginx redis'),
    )
  })

  test('data=none is written', () =>
    expect(
      withWords('alpha name=main 10.0.0.9', 0, groupOf('10.0.0.9'), { ...none, services: ['nginx'], hasNoData: true }),
    ).toBe('alpha data=none name=main 10.0.0.9 nginx'))

  test('a line that is not understood is refused', () =>
    expect(() => withWords('alpha name= main 10.0.0.9\n', 0, groupOf('10.0.0.9'), none)).toThrow('cannot edit'))

  test('a new group gets a line of its own, also after a line without an end', () =>
    expect(
      withGroup('alpha 10.0.0.9', 'alpha', 'time', { ...none, addresses: ['10.0.0.8'], services: ['clock'] }),
    ).toBe('alpha 10.0.0.9\nalpha name=time 10.0.0.8 clock\n'))
})

describe('agents.ini', () => {
  const present = '# ours\n[nginx]\ncheck = tcp://127.0.0.1:80\ncompare = /opt/a  # reports\n'

  test('gets a new section at its end', () =>
    expect(withSections(present, '[redis]\nfall = 2\n')).toBe(`${present}\n[redis]\nfall = 2\n`))

  test('is made if it is missing', () => expect(withSections('', '[redis]\nfall = 2\n')).toBe('[redis]\nfall = 2\n'))

  test('gets new keys and words in a section that it has', () =>
    expect(withSections(present, '[nginx]\nfall = 2\ncompare = !/etc/b\n')).toBe(
      '# ours\n[nginx]\nfall = 2\ncheck = tcp://127.0.0.1:80\ncompare = /opt/a !/etc/b  # reports\n',
    ))

  test('keeps its check', () =>
    expect(() => withSections(present, '[nginx]\ncheck = none\n')).toThrow('has the key check'))
})

describe('ha.cf', () => {
  const quick =
    'node alpha beta\nkeepalive 100ms\nwarntime 500ms\ndeadtime 1 # quick\nlone_start on\nsplit_policy take\n'
  const caution = { nodes: ['alpha', 'beta'], pace: 'steady', endsTaking: true, hasData: true }
  const directives = text => text.replace(/ *#.*/g, '').trim().split('\n')

  test('loses what suits only a pair without data', () =>
    expect(directives(withCaution(quick, { ...caution, protection: { personDecides: true } }))).toEqual([
      ...['node alpha beta', 'keepalive 500ms', 'warntime 2', 'deadtime 6'],
      ...['split_policy wait', 'unfenced_takeover no'],
    ]))

  test('gets the power switches', () =>
    expect(directives(withCaution(quick, { ...caution, fences: ['fence_a', 'fence_b'] })).slice(-3)).toEqual([
      'deadtime 6',
      'fence alpha fence_a',
      'fence beta fence_b',
    ]))

  test('stays as it is for an address', () =>
    expect(withCaution(quick, { ...caution, pace: undefined, endsTaking: false, hasData: false })).toBe(quick))
})
