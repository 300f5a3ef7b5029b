/** With `no_accept`, keepalived drops the packets to its addresses. After `tandem migrate` has killed it, they answer. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { newFindings } from '../../src/tools/import/findings.ts'
import { localReader } from '../../src/tools/import/localReader.ts'
import { readNode } from '../../src/tools/import/node.ts'
import { readDump } from '../../src/tools/migrate/keepalivedDump.ts'
import { removeRules } from '../../src/tools/migrate/keepalivedService.ts'
import { inNetwork, newPlace, type Place } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { onOwnHost, startAndDump } from '../referee/dump.ts'

let place: Place

vi.mock(import('../../src/tools/migrate/initSystem.ts'), async original => {
  const real = await original()
  return { ...real, succeeds: (...argv: string[]) => real.succeeds(...inNetwork(place, argv)) }
})

const confWith = (line: string): string => `global_defs {\n${line}\n}
vrrp_instance A {\ninterface eth0\nvirtual_router_id 1\nversion 3\nadvert_int 0.1\nno_accept
virtual_ipaddress {\n10.0.0.9\n}\nvirtual_ipaddress_excluded {\nfd00::9\nfe80::9\n}\n}\n`

test.for([
  ['', 'keepalived'],
  ['nftables fence', 'fence'],
  ['dynamic_interfaces', 'keepalived'],
] as const)('with %j', needs('root', 'keepalived', 'nftables'), async ([line, table]) => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-rules-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  place = await newPlace()
  onTestFinished(place.close)
  const path = join(folder, 'keepalived.conf')
  writeFileSync(path, confWith(line))
  const untilMaster = "until ip addr | grep -q fe80::9/ && nft list ruleset | grep -q 'fe80::9 '; do sleep 0.05; done"
  const dump = await onOwnHost(folder, `${startAndDump}; ${untilMaster}; cat keepalived.data`, place)
  const answering = async () => {
    const script = 'for one in 10.0.0.9 fd00::9; do ! ping -qc1 -W1 $one >&2 || echo $one; done'
    return (await run(inNetwork(place, ['sh', '-c', script]))).match(/\S+/g) ?? []
  }
  expect(await answering()).toEqual([])

  const { model } = await readNode({ name: 'alpha', path, reader: localReader(true) }, newFindings())
  await removeRules(model.dropTable)
  expect(await answering()).toEqual(['10.0.0.9', 'fd00::9'])
  // The rule for a link-local address does not apply to packets from the host itself.
  expect(await run(inNetwork(place, ['nft', 'list', 'ruleset']))).not.toContain('fe80::9')
  expect(readDump(dump)).toMatchObject([{ drops: { table } }])
})
