/** `fence` lines against the metadata of real programs. */
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { insteadOfStonithHost } from '../../src/config/fencePrograms.ts'
import { needs } from '../needs.ts'
import { messages } from './fenceMessages.ts'

describe('the fence agents of Debian', needs('fence-agents'), () => {
  test.each([
    ['fence_redfish ip=b username=u system_uri=/1', 'has no parameter system_uri; did you mean "systems_uri"?'],
    ['fence_redfish ip=b usernme=u', 'did you mean "username"?'],
    ['fence_redfish ip=b', 'needs the parameter username; add username=VALUE (Login name)'],
    ['fence_redfish username=u', 'needs the parameter ip'],
    ['fence_redfish ip=b ipaddr=c username=u', 'ip and ipaddr are the same parameter'],
    ['fence_redfish ip=b username=u ssl_insecure=y', 'write 1 or 0'],
    ['fence_redfish ip=b username=u ipport=https', 'write a whole number'],
    ['fence_redfish ip=b username=u power_timeout=20s', 'without a unit'],
    ['fence_apc_snmp ip=b plug=1 snmp_version=2', 'write one of 1, 2c, 3'],
    ['fence_apc_snmp ip=b plug=1 + fence_apc_snmp ip=c', 'needs the parameter plug'],
  ])('%s', (device, text) => expect(messages(device)).toEqual([expect.stringContaining(text)]))

  test('old names, dashes and values from files are valid', () =>
    expect(messages('fence_redfish ipaddr=b login=u ssl-insecure=Yes ipport=@/port')).toEqual([]))

  test('the lines in the documentation are valid', () => {
    const lines = [...readFileSync('docs/tasks/fencing.md', 'utf8').matchAll(/^ {4}fence \w+ +(.*)/gm)]
    expect(lines.length).toBeGreaterThan(5)
    expect(lines.flatMap(([, device]) => messages(device!))).toEqual([])
  })

  test.each([
    'external/ipmi alpha 10.1.0.11 ha secret lanplus',
    'external/drac5 alpha 10.1.0.11 ha',
    'external/riloe alpha 10.1.0.11 ha secret',
    'external/libvirt alpha:vm1 qemu+ssh://10.1.0.30/system',
    'external/vcenter 10.1.0.30 443 https /sdk /store alpha=vm1',
    'apcmaster 10.1.0.20 ha secret',
    'apcmastersnmp 10.1.0.20 161 secret',
    'wti_nps 10.1.0.20 secret',
  ])('the line that replaces "stonith_host * %s" is valid', old =>
    expect(messages(/fence_.*/.exec(insteadOfStonithHost(['*', ...old.split(' ')]))![0])).toEqual([]),
  )
})
