/** `fence` lines against the metadata of real programs. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { fenceMetaData } from '../../src/cli/agent/metaData.ts'
import { insteadOfStonithHost } from '../../src/config/fencePrograms.ts'
import type { MetaData } from '../../src/config/inputs.ts'
import { haCfWith, read } from './reading.ts'

const asked = new Map<string, MetaData | undefined>()

/** The messages about a program with its parameters. */
function messages(device: string, uid = 0): string[] {
  const { problems, notes } = read(
    { haCf: haCfWith(`fence alpha ${device}`) },
    {
      programAt: path => [{ path, uid, gid: 0, mode: 0o755 }],
      fenceMetaData: path => asked.get(path) ?? asked.set(path, fenceMetaData(path)).get(path),
    },
  )
  return [
    ...problems.filter(({ code }) => /HA17[46]/.test(code)).map(({ level, text, fix }) => `${level}: ${text}; ${fix}`),
    ...notes.filter(({ code }) => code === 'HA176').map(({ text }) => text),
  ]
}

describe.skipIf(!existsSync('/usr/sbin/fence_redfish'))('needs the package fence-agents', { timeout: 60_000 }, () => {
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
    const lines = [...readFileSync('docs/fencing.md', 'utf8').matchAll(/^ {4}fence \w+ +(.*)/gm)]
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

describe('an own program', () => {
  function printing(text: string): string {
    const dir = mkdtempSync(join(tmpdir(), 'tandem-metadata-'))
    onTestFinished(() => rmSync(dir, { recursive: true }))
    writeFileSync(join(dir, 'fence'), `#!/bin/sh\ncat >$0.input\necho '${text}'\n`, { mode: 0o755 })
    return join(dir, 'fence')
  }

  test('needs no metadata, and is asked without its parameters', () => {
    const program = printing('<usage')
    expect(messages(`${program} plug=1`)).toEqual([`${program} prints no metadata, so its parameters are not checked`])
    expect(readFileSync(`${program}.input`, 'utf8')).toBe('action=metadata\n')
  })

  test('is not run if another user can change it', () => {
    const program = printing('')
    messages(program, 1000)
    expect(existsSync(`${program}.input`)).toBe(false)
  })

  test.each(['', '<action name="status"/><action name="on" automatic="1"/>'])(
    'is refused with the actions off %s',
    more => {
      const program = printing(`<resource-agent><actions><action name="off"/>${more}</actions></resource-agent>`)
      expect(messages(program)).toEqual([expect.stringMatching(/^error: .* cannot prove that a node is off/)])
    },
  )
})
