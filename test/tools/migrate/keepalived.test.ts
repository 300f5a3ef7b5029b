/** The parts of `tandem migrate` for keepalived that do no I/O. */
import { describe, expect, test } from 'vitest'
import { type Interface, readInterfaces } from '../../../src/common/hostNetwork.ts'
import type { Status } from '../../../src/protocol/status.ts'
import { nest } from '../../../src/tools/import/blocks.ts'
import { newFindings } from '../../../src/tools/import/findings.ts'
import type { NodeInput } from '../../../src/tools/import/model.ts'
import { readStatements } from '../../../src/tools/import/statements.ts'
import { importKeepalived } from '../../../src/tools/import/translate.ts'
import { forKeepalived, forTandem } from '../../../src/tools/migrate/addressForms.ts'
import { withHandOverTimes, withoutHandOverTimes } from '../../../src/tools/migrate/handOverTimes.ts'
import { type Dumped, readDump, whyNoDump } from '../../../src/tools/migrate/keepalivedDump.ts'
import { loginsFor } from '../../../src/tools/migrate/keepalivedNetwork.ts'
import type { KeepalivedReport, TriedFiles } from '../../../src/tools/migrate/keepalivedNode.ts'
import {
  blockingIn,
  blockingTheWayBack,
  planToKeepalived,
  planToTandem,
  refusalsOf,
  whyNotRunning,
} from '../../../src/tools/migrate/keepalivedPlan.ts'
import { optionIn } from '../../../src/tools/migrate/keepalivedProcesses.ts'
import { standInText } from '../../../src/tools/migrate/standIn.ts'
import type { Machine } from '../../../src/tools/setup/machine.ts'

const input = (name: string, text: string): NodeInput => ({
  name,
  path: '/k.conf',
  reader: {
    isOnNode: true,
    file: async path =>
      path === '/k.conf' ? { is: 'read', bytes: Buffer.from(text), isExecutable: false } : { is: 'missing' },
    list: async () => [],
  },
})
const conf = (priority: number, inside = '', outside = ''): string => `vrrp_script well {\nscript /bin/well\n}
vrrp_instance VI_1 {\ninterface eth0\nvirtual_router_id 1\npriority ${priority}\ntrack_script {\nwell\n}\n${inside}\nvirtual_ipaddress {\n10.0.0.9/24\n}\n}\n${outside}\n`
const imported = (inside = '', outside = '') =>
  importKeepalived([input('alpha', conf(150, inside, outside)), input('beta', conf(100, inside, outside))])

function eth0(...addresses: string[]): readonly Interface[] {
  const shown = addresses.map(one => ({
    family: one.includes(':') ? 'inet6' : 'inet',
    local: one.split('/')[0],
    prefixlen: Number(one.split('/')[1]),
  }))
  return readInterfaces(JSON.stringify([{ ifname: 'eth0', flags: ['UP', 'LOWER_UP'], addr_info: shown }]))
}

function report(
  name: 'alpha' | 'beta',
  holds: boolean,
  dumped: Partial<Dumped> = {},
  more: Partial<KeepalivedReport> = {},
): KeepalivedReport {
  const state = holds ? { state: 'MASTER' } : { state: 'BACKUP', master: '10.0.0.1' }
  return {
    version: '1',
    name,
    hasSystemd: true,
    hasRecord: false,
    hasNft: true,
    service: { argv: [], folder: '/', file: '/k.conf', name: 'keepalived', isUnit: true, startsAtBoot: true },
    dump: [
      {
        name: 'VI_1',
        priority: name === 'alpha' ? 150 : 100,
        preempt: true,
        addresses: ['10.0.0.9/24'],
        isStandIn: false,
        ...state,
        ...dumped,
      },
    ],
    interfaces: eth0(name === 'alpha' ? '10.0.0.1/24' : '10.0.0.2/24', ...(holds ? ['10.0.0.9/24'] : [])),
    obstacles: [],
    answers: {},
    ...more,
  }
}
const [alpha, beta] = [report('alpha', true), report('beta', false)]
const well: TriedFiles = { errors: [], warnings: [], sick: {} }
const sick: TriedFiles = { ...well, sick: { 'healthy::well': 'exit code 1' } }
const refused = (text: string) => ({ refusals: [expect.stringContaining(text)] })

test('reads a dump only when it is complete', () => {
  const text = `------< VRRP Topology >------
 VRRP Instance = VI_1
   State = BACKUP
   Master router = 10.0.0.1
   Master priority = 150
   Priority = 100
   Effective priority = 40
   Preempt = disabled
   Virtual IP (2):
     10.0.0.9 dev eth0 scope global
     10.0.0.8/24 brd 10.0.0.255 dev eth0 scope global label eth0:1
   Virtual IP Excluded :
     fd00::9 dev tandem-none scope global no_track deprecated
   Unicast Peer :
     10.0.0.1 min_ttl 0 max_ttl 255
------< VRRP Scripts >------
   State = idle
`
  expect(readDump(text)).toBeUndefined()
  expect(readDump(`${text}------< Interfaces >------\n`)).toEqual([
    {
      name: 'VI_1',
      state: 'BACKUP',
      master: '10.0.0.1',
      priority: 100,
      preempt: false,
      addresses: ['10.0.0.8/24', '10.0.0.9/32', 'fd00::9/128'],
      isStandIn: true,
    },
  ])
})

test.each(['-f /a', '-f/a', '-nDf /a', '--use-file /a', '--use-file=/a', '-f /b -f /a'])(
  'finds the file in "%s"',
  words => expect(optionIn(['keepalived', '-p/run/f.pid', ...words.split(' '), '-D'], 'f', 'use-file')).toBe('/a'),
)

test('a dump that does not come is blamed on state_dump_file, if the file has that', async () => {
  const { nodes } = await imported('', 'global_defs {\nstate_dump_file /var/log/k\n}')
  expect(whyNoDump(nodes[0])).toMatch(/^\/k.conf:17: .*state_dump_file.*remove the line/)
  expect(whyNoDump((await imported()).nodes[0])).toContain('look at its log')
})

describe('the change', () => {
  test('keepalived ends first on the node without addresses', async () => {
    expect(refusalsOf(await imported(), [alpha, beta])).toEqual([])
    expect(planToTandem(await imported(), [alpha, beta], [well, well])).toMatchObject({
      order: [
        { name: 'beta', part: { instances: [{ holds: false }] } },
        { name: 'alpha', part: { instances: [{ holds: true }] } },
      ],
    })
  })

  test.each<[string, KeepalivedReport, KeepalivedReport]>([
    ['runs with the priority 90, but the file has 100', alpha, report('beta', false, { priority: 90 })],
    ['runs with preemption off', alpha, report('beta', false, { preempt: false })],
    ['runs with the addresses 10.0.0.9/32', alpha, report('beta', false, { addresses: ['10.0.0.9/32'] })],
    ['with iptables', alpha, report('beta', false, { drops: {} })],
    ['nft is not installed', alpha, report('beta', false, { drops: { table: 'keepalived' } }, { hasNft: false })],
    [
      'runs with the nftables table fence, but the file has keepalived',
      alpha,
      report('beta', false, { drops: { table: 'fence' } }),
    ],
    ['is in the file, but does not run', alpha, report('beta', false, {}, { dump: [] })],
    ['both alpha and beta have addresses', alpha, report('beta', true)],
    ['no node has the addresses', report('alpha', false), beta],
    ['VI_1 is FAULT on alpha, but has its addresses', report('alpha', true, { state: 'FAULT' }), beta],
    ['has heard no MASTER', alpha, report('beta', false, {}, { dump: report('beta', true, { state: 'BACKUP' }).dump })],
  ])('refuses: %s', async (text, a, b) =>
    expect(refusalsOf(await imported(), [a, b])).toEqual([expect.stringContaining(text)]),
  )

  test('an address in both lists is no difference from the dump', async () => {
    const found = await imported('virtual_ipaddress_excluded {\n10.0.0.9\n}')
    const twice = { addresses: ['10.0.0.9/24', '10.0.0.9/32'] }
    expect(refusalsOf(found, [report('alpha', true, twice), report('beta', false, twice)])).toEqual([])
  })

  test('a sick holder is refused, a sick waiting node only named', async () => {
    expect(planToTandem(await imported(), [alpha, beta], [sick, well])).toEqual(refused('healthy::well fails on alpha'))
    expect(planToTandem(await imported(), [alpha, beta], [well, sick])).toMatchObject({
      warnings: [expect.stringContaining('fails on beta')],
    })
  })

  test('a group away from its home is refused if Tandem would move it', async () => {
    const away = [report('alpha', false), report('beta', true)] as const
    expect(planToTandem(await imported(), away, [well, well])).toEqual(refused('would move it to alpha'))
    expect(planToTandem(await imported(), away, [sick, well])).toHaveProperty('order')
    expect(planToTandem(await imported('nopreempt'), away, [well, well])).toHaveProperty('order')
  })

  test('a pair that is halfway is sent back; a keepalived that does not run is to be started', () => {
    expect(whyNotRunning([alpha, { ...beta, dump: undefined }])).toEqual([
      expect.stringContaining('systemctl start keepalived'),
    ])
    for (const halfway of [{ ...beta, dump: undefined, hasRecord: true }, report('beta', false, { isStandIn: true })])
      expect(whyNotRunning([alpha, halfway])).toEqual([expect.stringContaining('tandem migrate --back')])
  })

  test('virtual_server stays with keepalived, and gets a check; routes and lvs_flush are refused', async () => {
    const server = 'virtual_server 10.0.0.9 80 {\n}'
    const found = await imported('', server)
    expect(blockingIn(found)).toEqual([])
    expect(found.texts!.haResources).toMatch(/healthy::well healthy::keepalived\n$/)
    expect(planToTandem(found, [alpha, beta], [well, well])).toMatchObject({
      order: [{ part: { keepsBalancer: true } }, {}],
    })
    expect(refusalsOf(await imported('', `global_defs {\nlvs_flush\n}\n${server}`), [alpha, beta]).join()).toContain(
      'with lvs_flush',
    )
    expect(blockingIn(await imported('virtual_routes {\n10.9.0.0/24 dev eth0\n}'))).toHaveLength(1)
  })
})

test.each([
  ['stops-keepalived', '/bin/systemctl stop keepalived', ''],
  ['names-keepalived', '/bin/pidof keepalived', ''],
  ['names-keepalived', "/bin/sh -c 'ps ax | grep -q keepalived'", ''],
  ['names-keepalived', '/etc/init.d/keepalived status', ''],
  ['notify-stops', '/bin/well', 'notify_fault "/bin/systemctl stop keepalived"'],
])('the finding %s prevents the change', async (kind, script, inside) => {
  const text = (priority: number) => conf(priority, inside).replace('/bin/well', `"${script}"`)
  const found = await importKeepalived([input('alpha', text(150)), input('beta', text(100))])
  expect(blockingIn(found).map(one => one.kind)).toContain(kind)
})

test.each([
  "mysql -u keepalived -e 'select 1'",
  'logger -t keepalived nginx is down',
  'psql -c select keepalived',
  "sh -c 'ps ax | grep nginx | grep -v keepalived'",
])('the mere word in %j is shown, and does not prevent the change', async script => {
  const text = (priority: number) => conf(priority).replace('/bin/well', `"${script}"`)
  const found = await importKeepalived([input('alpha', text(150)), input('beta', text(100))])
  expect(blockingIn(found)).toEqual([])
  expect(found.findings).toContainEqual(expect.objectContaining({ level: 'task', kind: 'mentions-keepalived' }))
})

describe('the way back', () => {
  const line = ['10.0.0.9/24/eth0', 'healthy::well']
  const under = (one: KeepalivedReport, group: object = {}, nodes: object[] = [{}, {}]): KeepalivedReport => ({
    ...one,
    dump: undefined,
    status: { nodes, groups: [{ name: 'VI_1', line, ...group }] } as unknown as Status,
  })
  const away = [report('alpha', false), report('beta', true)] as const

  test.each<[string, KeepalivedReport, KeepalivedReport]>([
    ['haresources has nginx', under(alpha, { line: [...line, 'nginx'] }), under(beta)],
    ['fence lines', under(alpha), under(beta, {}, [{ fence: {} }, {}])],
    ['more than two nodes', under(alpha, {}, [{}, {}, {}]), under(beta)],
    ['fails on alpha', under(alpha, { sickOn: ['alpha'] }), under(beta)],
    ['tandem move VI_1 --to alpha', under(away[0]), under(away[1])],
  ])('refuses: %s', async (text, a, b) => expect(planToKeepalived(await imported(), [a, b])).toEqual(refused(text)))

  test('is open with a check that works only under keepalived, but not with a line that cannot be read', async () => {
    const text = (priority: number) => conf(priority).replace('/bin/well', `"/bin/sh -c 'webd &'"`)
    const found = await importKeepalived([input('alpha', text(150)), input('beta', text(100))])
    expect([blockingIn(found).length, blockingTheWayBack(found)]).toEqual([1, []])
    expect(planToKeepalived(found, [under(alpha), under(beta)])).toHaveProperty('order')
    expect(blockingTheWayBack(await imported('use_vmac'))).toHaveLength(1)
  })

  test('an address may be written in another way, and one that nobody has goes to its home', async () => {
    const pair = [under(away[0], { line: ['IPaddr2::10.0.0.9'] }), under(beta)] as const
    expect(planToKeepalived(await imported(), pair)).toMatchObject({
      groups: [{ on: 'alpha' }],
      warnings: [expect.stringContaining('no node has')],
    })
  })
})

test('a stand-in keeps what the other node checks, and adds and tells nothing', async () => {
  const text = `vrrp_sync_group G { group { A }\nnotify /bin/g\n}
vrrp_instance A {\nnopreempt\npriority 7\nauthentication { auth_pass a\\#b\n}\nnotify_master "/bin/n #1"\nvirtual_ipaddress { 10.0.0.9/24 dev eth1 label eth1:1 }\n}
vrrp_instance B {\nnotify "/bin/n #2" # stays\n}`
  const findings = newFindings()
  const entries = nest((await readStatements(input('alpha', text), findings)).statements, findings)
  expect(
    standInText(entries, new Map([['A', 'holds']]))
      .split('\n')
      .slice(4)
      .join(' '),
  ).toBe(
    'vrrp_sync_group G { group { A } smtp_alert off } vrrp_instance A { state MASTER priority 254 smtp_alert off authentication { auth_pass a\\#b } ' +
      'virtual_ipaddress { 10.0.0.9/24 dev tandem-none no_track } } vrrp_instance B { notify "/bin/n #2" } ',
  )
})

describe('the forms of an address', () => {
  const form = (address: string, mask: number) => ({ address, mask, device: 'eth0' })
  const short = (lines: string) => lines.split('\n').flatMap(line => line.split(' ').slice(1, 5).join(' ') || [])

  test('an IPv4 address gets its new mask before it loses the old one, and only if it needs one', () => {
    const forms = [form('10.0.0.8', 24), form('10.0.0.9', 25), form('10.9.0.9', 24), form('10.0.0.7', 25)]
    const { before, change } = forTandem(forms, eth0('10.0.0.1/24', '10.0.0.8/24', '10.0.0.9/25', '10.9.0.9/24'))
    expect([before, ...short(change)]).toEqual([
      '',
      'replace 10.0.0.8/24 dev eth0',
      'replace 10.0.0.9/32 dev eth0',
      'replace 10.9.0.9/24 dev eth0',
      'del 10.0.0.9/25 dev eth0',
    ])
  })

  test('an IPv6 address is on lo while its mask changes', () => {
    const { before, change, after } = forKeepalived(
      [form('fd00::9', 64)],
      [form('fd00::8', 64)],
      eth0('fd00::1/64', 'fd00::9/128'),
    )
    expect(short(before + change + after)).toEqual([
      'add fd00::9/128 dev lo',
      'del fd00::9/128 dev eth0',
      'replace fd00::9/64 dev eth0',
      'del fd00::9/128 dev lo',
    ])
  })
})

test('the hand-over times leave ha.cf as it was', () => {
  const haCf = 'node a b\n Deadtime 1 # quick\nkeepalive 100ms\n'
  const edited = withHandOverTimes(haCf)
  expect(edited.match(/^\s*deadtime \d+/gim)).toEqual(['deadtime 10'])
  expect([withHandOverTimes(edited), withoutHandOverTimes(edited)]).toEqual([edited, haCf])
})

test.each<[string, KeepalivedReport, string, readonly string[]]>([
  ['the MASTER that it hears', beta, '10.0.0.1 alpha.example.com alpha\n10.0.0.3 gamma', ['alpha', '10.0.0.1']],
  [
    'the only other host of its network',
    alpha,
    '10.0.0.1 alpha\n10.0.0.2 beta\n10.0.0.9 www\n10.0.0.254 router\n10.1.0.1 far',
    ['beta', '10.0.0.2'],
  ],
  ['nobody, if there are several', alpha, '10.0.0.2 beta\n10.0.0.3 gamma', []],
])('a node takes for the other one %s', async (_, own, hosts, logins) => {
  const machine = { name: own.name, hosts, interfaces: own.interfaces, gateways: ['10.0.0.254'] } as unknown as Machine
  expect(loginsFor(machine, own, (await imported()).nodes[0])).toEqual(logins)
})
