/** `tandem check --live` asks the real `ip` about a service address. */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { goodHaCf, goodKeys } from '../../config/reading.ts'
import { needs } from '../../needs.ts'
import { type } from '../fake.ts'

let dir = ''
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-live-'))
  write('ha.cf', goodHaCf.replace('eth0 eth1', 'lo'))
  write('authkeys', goodKeys, 0o600)
  write('nodeinfo', 'alpha\n')
  write('haresources', `alpha 10.0.0.100/24/lo Filesystem::${dir}::${dir}/mnt::none::bind\n`)
})
afterEach(() => rmSync(dir, { recursive: true }))

function write(name: string, text: string, mode = 0o644): void {
  writeFileSync(join(dir, name), text)
  chmodSync(join(dir, name), mode)
}
const tandem = (...words: string[]) => type(['tandem', '--run-dir', join(dir, 'run'), ...words, '--config-dir', dir])

/** Writes a file with the facts that this node would print, and returns its path. */
async function factsOf(node: string, change: (facts: Record<string, unknown>) => void = () => {}): Promise<string> {
  const { out } = await tandem('facts')
  const facts = { ...JSON.parse(out), node }
  change(facts)
  write(`${node}.json`, `${JSON.stringify(facts)}\n`)
  return join(dir, `${node}.json`)
}

test('shows whether each resource could start, and compares with the other node', needs('iproute2'), async () => {
  const facts = await factsOf('beta', one => {
    one['groupsDigest'] = 7
  })
  const { out, code } = await tandem('check', '--live', '--facts', facts)
  expect(out).toContain('live checks on alpha:')
  expect(out).toMatch(/10\.0\.0\.100\/24\/lo +can start here\n/)
  expect(out).toMatch(
    /mnt::none::bind +can start here, with warnings\n +warning: \S+\/mnt does not exist; the first start creates it/,
  )
  expect(out).toMatch(
    /compared with beta \(from .*beta\.json\): errors\n +error: haresources differs between alpha and beta/,
  )
  expect(code).toBe(1)
})
