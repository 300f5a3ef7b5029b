import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { BindContext } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { might } from '../../../src/agents/base/results.ts'
import { systemd } from '../../../src/agents/systemd/systemd.ts'
import { look } from '../../../src/cli/check/live.ts'
import { goodHaCf, goodKeys } from '../../config/reading.ts'
import { installed } from '../../madeUpHost/host.ts'
import { needs } from '../../needs.ts'
import { type } from '../fake.ts'

installed({})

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

describe('tandem check --live', () => {
  test('looks here for the programs that the other node needs', async () => {
    write('check_both', '#!/bin/sh\n', 0o750)
    const facts = await factsOf('beta', one => {
      one['programs'] = { [`${dir}/check_own`]: '1', [`${dir}/check_both`]: '2' }
      one['programUses'] = { [`${dir}/check_own`]: '3 services use it', [`${dir}/check_both`]: '1 host uses it' }
    })
    const { out } = await tandem('check', '--live', '--facts', facts)
    expect(out).toContain(`warning: ${dir}/check_own is installed on beta but not on alpha; 3 services use it\n`)
    expect(out).toContain(`note: alpha and beta have different versions of ${dir}/check_both\n`)
  })

  test('does not read a secret of root that the other node calls a program', needs('root'), async () => {
    const facts = await factsOf('beta', one => {
      one['programs'] = { [`${dir}/authkeys`]: '1' }
      one['programUses'] = { [`${dir}/authkeys`]: '1 host uses it' }
    })
    expect((await tandem('check', '--live', '--facts', facts)).out).not.toContain('different versions')
  })

  test('does not compare with a node that only votes', async () => {
    write('ha.cf', `${goodHaCf.replace('eth0 eth1', 'lo')}node voter\nspare beta\n`)
    const { out } = await tandem('check', '--live', '--no-ssh')
    expect(out.match(/not compared with \w+/g)).toEqual(['not compared with beta'])
  })

  test('JSON has the results of both checks', async () => {
    const { out } = await tandem('check', '--live', '--facts', await factsOf('beta'), '--format', 'json')
    expect(JSON.parse(out)).toMatchObject({
      schema: 'tandem/check/v1',
      live: { node: 'alpha', compared: [{ node: 'beta', findings: [] }] },
    })
  })

  test('names a script without status, does not call it, and says what to write', async () => {
    mkdirSync(join(dir, 'resource.d'))
    write('resource.d/mytask', `#!/bin/sh\n: >${dir}/called\n`, 0o755)
    write('haresources', 'alpha mytask\n')
    const { out, code } = await tandem('check', '--live', '--no-ssh')
    expect(out).toMatch(
      /mytask +state unknown\n +warning: \S+mytask does not know the argument "status", .* status must print "running"/,
    )
    expect([code, existsSync(join(dir, 'called'))]).toEqual([6, false])
  })

  test('says of a running service too that the host starts it at boot, but not what would hinder its start', async () => {
    const shown = (active: string) =>
      `LoadState=loaded\nActiveState=${active}\nSubState=x\nResult=success\nUnitFileState=enabled\n`
    const hostWith = (active: string) =>
      ({ clock: { nowMs: () => 0 }, run: async () => ({ ok: true, output: shown(active) }) }) as unknown as Host
    const unit = systemd('web.service', { resource: 'web' } as BindContext)
    const bound = { ...unit, ready: async (host: Host) => [might('no carrier'), ...(await unit.ready!(host))] }
    const atBoot = expect.stringContaining(
      'systemd starts web.service at boot, but only Tandem may start it; type: systemctl disable',
    )
    const textsOf = async (active: string) => (await look(bound, hostWith(active))).findings.map(({ text }) => text)
    expect(await textsOf('active')).toEqual([atBoot])
    expect(await textsOf('inactive')).toEqual(['no carrier', atBoot])
  })

  test('refuses facts of this node, and of a node that is not in ha.cf', async () => {
    const { out } = await tandem(
      'check',
      '--live',
      '--no-ssh',
      '--facts',
      await factsOf('alpha'),
      await factsOf('zeta'),
    )
    expect(out).toContain('has the facts of this node; give the file of another node')
    expect(out).toContain('has the facts of zeta, which is not a node of ha.cf')
    expect(out).toMatch(
      /not compared with beta\n +warning: --no-ssh was given, .* type on beta: tandem facts > beta\.json/,
    )
  })

  test('does not check the host if the files have errors', async () => {
    write('haresources', 'omega 10.0.0.100/24/lo\n')
    const { out, code } = await tandem('check', '--live')
    expect(out).toContain('this host was not checked, because the files have errors')
    expect(code).toBe(1)
    expect((await tandem('facts')).code).toBe(1)
  })

  test.each([
    [['check', '--facts', 'x'], '--facts requires --live'],
    [['check', '--live', '--format', 'gcc'], '--live supports the formats text and json, not gcc'],
    [['check', '--live', '--node', 'beta'], '--live checks only this host: type "tandem check --live" on beta'],
  ])('%j is refused', async (words, why) => {
    const { err, code } = await tandem(...words)
    expect(err).toContain(why)
    expect(code).toBe(2)
  })
})
