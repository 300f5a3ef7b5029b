/** The import reads a file as keepalived does, names each line that it does not carry over, and keeps its limits. */
import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import { renderFindings } from '../../../src/tools/import/report.ts'
import { runs } from '../../size.ts'
import { directives, found, imported, instance, script, textsOf, track } from './pair.ts'

const plain = script('interval 2\nfall 3') + instance(track)

describe('the spelling changes nothing', () => {
  test.each<[string, (text: string) => string]>([
    ['CRLF', text => text.replaceAll('\n', '\r\n')],
    ['CR alone', text => text.replaceAll('\n', '\r')],
    ['tabs', text => text.replaceAll(' ', '\t').replaceAll('\n', '\t\n\t')],
    ['comments with #', text => text.replaceAll('\n', '# } "é\n')],
    ['comments with !', text => `! { \n${text.replaceAll('\n', ' ! nopreempt\n')}`],
    ['a stray CR in a comment', text => text.replace('interface eth0', '$& # was\rnopreempt')],
    ['each brace on its own line', text => text.replace(/[{}]/g, '\n$&\n')],
    ['no blank at braces', text => text.replace(/\s*([{}])\s*/g, '$1')],
    ['values in quotes', text => text.replace(/eth0|150/g, '"$&"')],
    ['a byte order mark', text => `\ufeff${text}`],
  ])('%s', async (_, respell) => {
    const result = await imported(respell(plain), respell(plain.replace('priority 150', 'priority 100')))
    expect(textsOf(result)).toEqual(textsOf(await imported(plain)))
  })

  test('UTF-16 is read, with a note that keepalived cannot', async () => {
    const result = await imported(Buffer.from(`\ufeff${plain}`, 'utf16le'), plain.replace('150', '100'))
    expect(textsOf(result)).toEqual(textsOf(await imported(plain)))
    expect(found(result, 'fault')).toEqual(['encoding a:1'])
  })
})

describe('a backslash', () => {
  const withPriority = (line: string) =>
    imported(instance().replace('priority 150', line), instance('', { priority: 105 }))

  test.each(['priority 110 # see C:\\', 'priority 110 \\', 'priority 110 ! \\\r'])(
    'at the end of %j joins the number',
    async line => {
      const result = await withPriority(line)
      expect(result.groups[0]!.home).toBe('beta')
      expect(found(result, 'task')).toEqual(['backslash a:5 priority'])
    },
  )

  test.each(['# C:\\\npriority 110', 'priority 110 # C:\\\\', 'priority 110 # C:\\ ', 'priority " 110"'])(
    'changes nothing in %j',
    async line => {
      const result = await withPriority(line)
      expect(result.groups[0]!.home).toBe('alpha')
      expect([...found(result, 'task'), ...found(result, 'fault')]).toEqual([])
    },
  )

  test('does not keep # from beginning a comment', async () => {
    const result = await imported(instance(String.raw`notify_master /m\#1 nobody`))
    expect(textsOf(result).agentsIni).toBe('[notify::VI_1]\non_active = command /m\n')
    expect(found(result, 'fault')).toContain('backslash a:2 notify_master')
  })
})

describe('what keepalived ignores is ignored, and named', () => {
  test.each([
    ['priorty 200', 'unknown a:2 priorty'],
    ['constructor 1', 'unknown a:2 constructor'],
    ['state master', 'state a:2 state'],
    ['state BACKUP nopreempt', 'extra-words a:2 state'],
    ['advert_int soon', 'number a:2 advert_int'],
    ['track_script { other }', 'not-tracked a:2 track_script'],
    ['state MASTER\nnopreempt', 'void a:3 nopreempt'],
    ['state MASTER\npreempt_delay 30', 'void a:3 preempt_delay'],
  ])('%j', async (lines, finding) => {
    const result = await imported(instance(lines))
    expect(found(result, 'fault')).toContain(finding)
    expect(textsOf(result)).toEqual(textsOf(await imported(instance())))
  })

  test.each([
    ['10.0.0.100 10.0.0.101', 'extra-words a:7 virtual_ipaddress'],
    ['10.0.0.100/255.255.255.0', 'number a:7 virtual_ipaddress'],
    ['10.0.0.100\n2001:db8::1', 'family a:8 virtual_ipaddress'],
    ['10.0.0.100\n10.0.0.100/24', 'twice a:8 virtual_ipaddress'],
  ])('the addresses %j', async (address, finding) => {
    const result = await imported(instance('', { address }))
    expect(found(result, 'fault')).toContain(finding)
    expect(textsOf(result).haResources).toBe('alpha name=VI_1 10.0.0.100/32/eth0\n')
  })

  test('a script that is defined below its instance, or that nothing tracks', async () => {
    const below = await imported(instance(track) + script())
    expect(found(below, 'fault')).toEqual(
      expect.arrayContaining(['not-tracked a:2 track_script', 'untracked a:10 vrrp_script']),
    )
    expect(textsOf(below).agentsIni).toBe('')
  })

  test('an unknown block outside all others', async () => {
    expect(found(await imported(`pool one {\n10.0.0.5\n}\n${instance()}`), 'fault')).toContain('unknown a:1 pool')
  })

  test('lines that need no counterpart', async () => {
    const result = await imported(
      `global_defs {\nrouter_id A\nvrrp_garp_interval 0\n}\n${instance('garp_master_delay 1')}`,
    )
    const lines = ['process a:2 router_id', 'garp a:3 vrrp_garp_interval', 'garp b:6 garp_master_delay']
    expect(found(result, 'idle')).toEqual(expect.arrayContaining(lines))
  })
})

test.each([
  [instance('use_vmac'), 'virtual-mac a:2 use_vmac'],
  [instance('track_file { f }'), 'tracker a:2 track_file'],
  [instance('virtual_ipadress { 10.0.0.7 }'), 'unknown a:2 virtual_ipadress'],
  [instance('track_script chk'), 'syntax a:2 track_script'],
  [instance('priority'), 'syntax a:2 priority'],
  [instance('\u00a0nopreempt'), 'syntax a:2 \u00a0nopreempt'],
  [instance('', { address: '10.0.0.300' }), 'address a:7 virtual_ipaddress'],
  [instance('', { address: '10.0.0.9 use_vmac' }), 'address a:7 virtual_ipaddress'],
  [instance('', { address: '10.0.0.0/24' }), 'invalid a:7 virtual_ipaddress'],
  [instance('', { address: '' }), 'no-address a:1 vrrp_instance'],
  [instance().slice(0, -2), 'syntax a:1 vrrp_instance'],
  [`$IF=eth0\n${instance()}`, 'template a:1 $IF='],
  [instance('@alpha nopreempt'), 'template a:2 @alpha'],
  [instance('~SEQ(i, 1, 2) debug 1'), 'template a:2 ~SEQ(i,'],
  [instance('state {{ state }}'), 'template a:2 state'],
  [script('', '"/bin/true') + instance(track), 'syntax a:2 script'],
  [script('', `"/bin/sh -c 'x"`) + instance(track), 'command a:2 script'],
  [script('fall 5000') + instance(track), 'invalid a:3 fall'],
  ['', 'no-instance a:1'],
])('refusal %#', async (text, finding) => {
  const result = await imported(text)
  expect(found(result, 'refusal')).toContain(finding)
  expect(result.texts).toBeUndefined()
})

test.each(['@alpha priority 7', '$NAME=value', '~SEQ(i, 1, 2) debug 1'])(
  '%s is refused also after a password on the same line',
  async rest => {
    const result = await imported(instance(`authentication {\nauth_pass x } ${rest}`))
    expect(found(result, 'refusal')).toContain('template a:3 (hidden)')
  },
)

describe('include', () => {
  const second = instance('', { name: 'VI_2', id: 52, address: '10.0.0.102' })

  test('follows patterns in order, relative to the including file, also inside a block', async () => {
    const files = {
      'd/20.conf': instance('include more/t*'),
      'd/10.conf': script(),
      'd/.hidden.conf': second,
      'd/30.conf.old': second,
      'd/more/track': track,
    }
    const result = await imported('include d/[0-9.]*.{conf,cfg}\n', undefined, { files })
    expect(result.nodes[0].files).toEqual(['a', 'd/10.conf', 'd/20.conf', 'd/more/track'])
    expect(textsOf(result).haResources).toBe('alpha name=VI_1 10.0.0.100/32/eth0 healthy::chk\n')
  })

  test('is refused after a password on the same line, and works on the next one', async () => {
    const parted = (blank: string) =>
      imported(instance(`authentication { auth_pass x }${blank}include more`), undefined, {
        files: { more: 'nopreempt' },
      })
    expect(found(await parted(' '), 'refusal')).toContain('include a:2 (hidden)')
    expect(directives(await parted('\n'))).toContain('auto_failback off')
  })

  test('a finding names the included file', async () => {
    const result = await imported('include d/x\n', undefined, { files: { 'd/x': instance('use_vmac') } })
    expect(found(result, 'refusal')).toEqual(['virtual-mac d/x:2 use_vmac'])
  })

  test('what is missing beside a copy may exist on the node', async () => {
    expect(found(await imported(`include x.conf\n${instance()}`), 'refusal')).toContain('include a:1 include')
    expect(found(await imported(`include d/*\n${instance()}`), 'task')).toContain('include a:1 include')
    const onNode = await imported(`include x.conf\n${instance()}`, undefined, { reader: { isOnNode: true } })
    expect(found(onNode, 'fault')).toContain('include a:1 include')
  })

  test('a file that both nodes get is named', async () => {
    const result = await imported(`include /etc/x\n${instance()}`, undefined, { files: { '/etc/x': second } })
    expect(found(result, 'task')).toEqual(['shared-file /etc/x:1'])
  })
})

describe.each(['/etc/keepalived', '/usr/local/etc/keepalived'])('a copy of %s', folder => {
  const paths = ['a/keepalived.conf', 'b/keepalived.conf'] as const

  test('has the included files, whatever this machine has in that folder', async () => {
    const files = {
      'a/conf.d/x.conf': instance(),
      'b/conf.d/x.conf': instance('', { priority: 100 }),
      [`${folder}/conf.d/x.conf`]: instance('use_vmac'),
    }
    const result = await imported(`include ${folder}/conf.d/*.conf`, undefined, { files, paths })
    expect(textsOf(result).haResources).toBe('alpha name=VI_1 10.0.0.100/32/eth0\n')
    expect(found(result, 'task')).toEqual([])
  })

  test('has the scripts, and a finding in both is one finding', async () => {
    const stops = 'pkill keepalived'
    const files = { 'a/scripts/c.sh': stops, 'b/scripts/c.sh': stops, [`${folder}/scripts/c.sh`]: 'exit 0' }
    const result = await imported(script('', `${folder}/scripts/c.sh`) + instance(track), undefined, { files, paths })
    expect(result.findings.filter(({ level }) => level === 'refusal')).toMatchObject([
      { text: expect.stringContaining(`line 1 of ${folder}/scripts/c.sh`), at: paths.map(file => ({ file })) },
    ])
  })
})

describe('a script from another folder', () => {
  const text = script('', '/usr/local/bin/c.sh') + instance(track)
  const [stops, passes] = ['pkill keepalived', 'exit 0']

  test.each(['b/c.sh', 'b/usr/local/bin/c.sh'])('is read from its copy %s, not from this machine', async copy => {
    const files = { '/usr/local/bin/c.sh': passes, [copy]: stops }
    const result = await imported(text, undefined, { files, paths: ['a/keepalived.conf', 'b/keepalived.conf'] })
    expect(found(result, 'refusal')).toEqual(['stops-keepalived b/keepalived.conf:2 script'])
  })

  test('is read from this machine for the file that is in use here, and if there is no copy', async () => {
    const files = { '/usr/local/bin/c.sh': stops, '/etc/keepalived/c.sh': passes }
    const paths = ['/etc/keepalived/keepalived.conf', 'b/keepalived.conf'] as const
    const result = await imported(text, undefined, { files, paths })
    expect(found(result, 'refusal')).toEqual(paths.map(path => `stops-keepalived ${path}:2 script`))
  })
})

describe('a second list of a sync group', () => {
  const both = instance() + instance('', { name: 'VI_2', id: 52, address: '10.0.0.101' })
  const withLists = (first: string, after = '') =>
    imported(`vrrp_sync_group G {\ngroup {\n${first}}\ngroup {\nVI_2\n}\n${after}}\n${both}`)

  test('is skipped, as keepalived does', async () => {
    const result = await withLists('VI_1\n')
    expect(textsOf(result).haResources.trim().split('\n')).toHaveLength(2)
    expect(found(result, 'fault')).toContain('twice a:5 group')
  })

  test('is refused if lines follow it, because keepalived takes them for lines outside the block', async () => {
    expect(found(await withLists('VI_1\n', 'notify /bin/true\n'), 'refusal')).toContain('twice a:5 group')
  })

  test('counts if the first one is empty', async () => {
    expect(found(await withLists(''), 'fault').join()).not.toContain('twice')
  })
})

const doubling = [...Array(13).keys()].map(n => [n, n < 12 ? `include ${n + 1}\n`.repeat(2) : ''])
test.each<[string, string, Record<string, string>]>([
  ['a circle', 'include x', { x: 'include a' }],
  ['files that double', 'include 0', Object.fromEntries(doubling)],
  ['large files together', 'include x\ninclude x', { x: '# comment\n'.repeat(60_000) }],
  ['a long line', 'x'.repeat(1_000_000), {}],
  ['many braces', `${'{}'.repeat(500)}\n`.repeat(1_000), {}],
  ['many alternatives', `include ${'{a,b}'.repeat(100)}`, {}],
])('the limit for %s', async (_, text, files) => {
  expect(found(await imported(text, instance(), { files }), 'refusal')).toContainEqual(expect.stringMatching(/^limit /))
})

test('a log is refused with few lines, and a pattern with many stars ends', async () => {
  const log = await imported('Dec 28 started\n'.repeat(10_000))
  expect(log.texts).toBeUndefined()
  expect(renderFindings(log.findings).length).toBeLessThan(10_000)
  const stars = await imported(`include ${'*a'.repeat(100)}b\n${instance()}`, undefined, {
    files: { ['a'.repeat(250)]: '' },
  })
  expect(stars.texts).toBeDefined()
})

test('a hundred groups are imported', async () => {
  const each = (n: number) => instance(track, { name: `VI_${n}`, id: n + 1, address: `10.0.${n}.9` })
  const result = await imported(script() + [...Array(100).keys()].map(each).join(''))
  expect(textsOf(result).haResources.match(/healthy::chk\n/g)).toHaveLength(100)
})

test('a long list of places is wrapped, and loses none', async () => {
  const each = (n: number) => instance('use_vmac', { name: `VI_${n}`, id: n + 1, address: `10.0.${n}.9` })
  const report = renderFindings((await imported([...Array(100).keys()].map(each).join(''))).findings, 80)
  expect(Math.max(...report.split('\n').map(line => line.length))).toBeLessThanOrEqual(80)
  expect(report.match(/\d+/g)).toHaveLength(200)
})

test.each([
  'authentication {\nauth_type PASS\nauth_pass Geheim\n}',
  'authentication { auth_type PASS auth_pass Geheim }',
  'authentication {\nauth_pass\nGeheim\n}',
  'authentication {\nauth_pas Geheim\n}',
  'authentication {\nauth_pass=Geheim\n}',
  'authentication {\nauth_pass x}Geheim\n}',
  'authentication {\nauth_pass x{Geheim\n}',
  'authentication {\nauth_pass x}@Geheim\n}',
  'authentication {\nauth_pass x}$Geheim=1\n}',
  'authentication {\nauth_pass x}include Geheim\n}',
  'authentication { auth_type PASS auth_pass x}Geheim }',
  'authentication {\nauth_pass "Geheim\u00a0\n}',
  'authentication {\nGeheim\n}',
  'auth_pass Geheim',
  'auth_pass:Geheim',
  'unicast_peer {\nauth_pass Geheim\n}',
  'vrrp_sync_group {\nauth_pass Geheim\n}',
  '$PASS=Geheim',
])('the password is nowhere in the result: %j', async lines => {
  const result = await imported(instance(lines), instance('authentication {\nauth_type PASS\nauth_pass other\n}'))
  expect(JSON.stringify(result)).not.toMatch(/Geheim|auth_pass/)
})

const pieces = fc.constantFrom(
  ...`${plain}notify x\nunicast_peer { 10.0.0.1 }\nweight -9\n" \\ # include *`.split(/(?<=\s)/),
)
property.prop([fc.array(fc.tuple(fc.nat(), fc.nat(2), pieces), { maxLength: 4 })], { numRuns: runs(3_000) })(
  'a damaged file gives texts, or a refusal with its line',
  async changes => {
    const words = plain.split(/(?<=\s)/)
    for (const [at, removed, piece] of changes) words.splice(at % words.length, removed, piece)
    const result = await imported(words.join(''))
    expect(result.texts === undefined).toBe(found(result, 'refusal').length > 0)
    for (const { at } of result.findings) expect(Math.min(at.length, ...at.map(({ line }) => line))).toBeGreaterThan(0)
  },
)
