import { describe, expect, test } from 'vitest'
import type { BindContext } from '../../src/agents/base/agent.ts'
import { isProblem } from '../../src/agents/base/results.ts'
import { bindContext, meaningOf, resolve } from '../../src/agents/resolve.ts'
import type { GroupName, NodeId } from '../../src/common/types.ts'
import { settingsOf } from '../config/reading.ts'
import { installed } from '../madeUpHost/host.ts'

installed({})

const context = (resource: string): BindContext => ({
  resource,
  group: 'web' as GroupName,
  node: 'alpha' as NodeId,
  configDir: '/srv/ha.d',
  directives: new Map(),
})

function find(words: string, executable: readonly string[], present: readonly string[] = []) {
  const [agent = '', ...args] = words.split('::')
  const files = {
    isExecutable: (path: string) => executable.includes(path),
    exists: (path: string) => [...executable, ...present].includes(path),
  }
  const found = resolve({ name: words, agent, args, address: false }, context(words), files)
  return isProblem(found) ? found.problem : found.kind
}

const everywhere = [
  '/srv/ha.d/resource.d/Raid1',
  '/etc/ha.d/resource.d/Raid1',
  '/usr/lib/ocf/resource.d/heartbeat/Raid1',
  '/etc/init.d/Raid1',
  '/etc/systemd/system/Raid1.service',
]

describe('resolve', () => {
  test('searches the places in order', () => {
    const kinds = everywhere.map((_, i) => find('Raid1::/etc/x::/dev/y', everywhere.slice(i)))
    expect(kinds).toEqual(['resource.d', 'resource.d', 'ocf', 'lsb', expect.stringContaining('takes no arguments')])
    expect(find('nginx', [], ['/lib/systemd/system/nginx.service'])).toBe('systemd')
    expect(find('nginx', ['/etc/init.d/nginx'], ['/lib/systemd/system/nginx.service'])).toBe('lsb')
    expect(find('getty@tty1', [], ['/lib/systemd/system/getty@.service'])).toBe('systemd')
  })
  test('if systemd runs, a unit comes before an init script, but after a script in resource.d', () => {
    const present = ['/run/systemd/system', '/lib/systemd/system/nginx.service']
    const scripts = ['/srv/ha.d/resource.d/nginx', '/etc/init.d/nginx']
    expect(scripts.map((_, i) => find('nginx', scripts.slice(i), present))).toEqual(['resource.d', 'systemd'])
    expect(find('nginx::argument', ['/etc/init.d/nginx'], present)).toBe('lsb')
    // A unit that systemd has generated from the init script does not count.
    const generated = ['/run/systemd/system', '/run/systemd/generator.late/nginx.service']
    expect(find('nginx', ['/etc/init.d/nginx'], generated)).toBe('lsb')
  })
  test('check tells what the name of an init script means on a host with systemd', () => {
    const meaning = (present: readonly string[]) => {
      const files = {
        isExecutable: (path: string) => path === '/etc/init.d/web',
        exists: (path: string) => present.includes(path),
      }
      return meaningOf({ name: 'web', agent: 'web', args: [], address: false }, context('web'), files)
    }
    expect(meaning(['/run/systemd/system', '/lib/systemd/system/web.service'])).toBeUndefined()
    expect(meaning(['/run/systemd/system'])).toBe(
      'web is the init script /etc/init.d/web; Tandem runs it, but systemd 260 and later ignore init scripts: write a unit /etc/systemd/system/web.service in its place',
    )
    expect(meaning([])).toBeUndefined()
  })
  test('a script does not replace the built-in agent for addresses', () => {
    expect(find('IPaddr::10.0.0.9/24/eth0', ['/etc/ha.d/resource.d/IPaddr'])).toBe('address')
    expect(find('IPaddr2::10.0.0.9', [])).toBe('address')
    expect(find('IPaddr2::[2001:db8::10]/64/eth0', [])).toBe('address')
    expect(find('IPv6addr::2001:db8::10/64/eth0', [])).toBe('address')
    expect(find('IPaddr2', [])).toContain('names no address')
  })
  test('Filesystem is built in, unless resource.d has a script, or the OCF agent is written', () => {
    const ocfAgent = '/usr/lib/ocf/resource.d/heartbeat/Filesystem'
    expect(find('Filesystem::/dev/drbd0::/data::ext4', [ocfAgent, '/etc/init.d/Filesystem'])).toBe('filesystem')
    expect(find('Filesystem::/dev/drbd0::/data', ['/etc/ha.d/resource.d/Filesystem'])).toBe('resource.d')
    expect(find('ocf::heartbeat:Filesystem::device=/dev/drbd0::directory=/data', [ocfAgent])).toBe('ocf')
    expect(find('Filesystem::/dev/drbd0', [])).toContain('write Filesystem::DEVICE::DIRECTORY')
  })
  test('ocf:: and systemd:: name an OCF agent and a unit', () => {
    expect(find('ocf::heartbeat:Dummy::state=/x', ['/usr/lib/ocf/resource.d/heartbeat/Dummy'])).toBe('ocf')
    expect(find('systemd::nginx', [], ['/usr/lib/systemd/system/nginx.service'])).toBe('systemd')
    expect(find('ocf::heartbeat:Nothing', [])).toBe(
      '/usr/lib/ocf/resource.d/heartbeat/Nothing is missing or not executable; correct its name, or apt-get install resource-agents',
    )
    expect(find('systemd::nothing', [])).toBe(
      'there is no systemd unit nothing.service; correct its name, or install the package that provides it',
    )
  })
  test('drbddisk is built in, although drbd-utils installs a script; drbdupper and the OCF agent are not', () => {
    expect(find('drbddisk::r0', ['/etc/ha.d/resource.d/drbddisk'])).toBe('drbd')
    expect(find('drbd::r0', [])).toBe('drbd')
    expect(find('drbdupper::r0', ['/etc/ha.d/resource.d/drbdupper'])).toBe('resource.d')
    const agent = '/usr/lib/ocf/resource.d/linbit/drbd'
    expect(find('ocf::linbit:drbd::drbd_resource=r0', [agent])).toBe('ocf')
  })
  test('a problem names what is missing and the command to type', () => {
    expect(find('mytask', [])).toBe(
      'no resource script mytask: not in /srv/ha.d/resource.d/mytask, not in /etc/init.d/mytask, and no systemd unit of that name',
    )
    expect(find('postgresql', [])).toMatch(/; type: apt-get install postgresql$/)
    expect(find('systemd::smbd', [])).toMatch(/correct its name, or apt-get install samba$/)
    expect(find('httpd', [])).toContain('apt-get install apache2, and write apache2 in haresources')
    expect(find('LVM::vg0', [])).toContain('apt-get install resource-agents')
    expect(find('thing', [], ['/etc/init.d/thing'])).toBe(
      '/etc/init.d/thing is not executable; type: chmod +x /etc/init.d/thing',
    )
  })
  test.each(['../../bin/sh', 'a/b', '', '.hidden', 'a b'])('"%s" is not a name', agent => {
    expect(find(agent, [`/etc/ha.d/resource.d/${agent}`, `/etc/init.d/${agent}`])).toContain('is not the name')
  })
})

test.each([
  ['alpha 10.0.0.9 IPsrcaddr::10.0.0.9', true],
  ['alpha 10.0.0.9 ocf::heartbeat:IPsrcaddr::ipaddress=10.0.0.9', true],
  ['alpha 10.0.0.9 apache2', undefined],
])('%s: the address never expires: %s', (haResources, lasts) => {
  const settings = settingsOf({ haResources: `${haResources}\n` })
  const [group] = settings.groups
  const [address] = group!.resources
  const nothing = { isExecutable: () => false, exists: () => false }
  const bound = resolve(address!, bindContext(address!, group!, settings, '/etc/ha.d'), nothing)
  expect(isProblem(bound) || bound.address?.lasts).toBe(lasts)
})
