/** bin/may-heartbeat with a fake systemctl: whether the service manager may start Heartbeat on a host with Tandem. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { systemctl } from '../hosts/systemctl.ts'

function ask(tandem: { readonly state: string; readonly atBoot: boolean }) {
  const bin = mkdtempSync(join(tmpdir(), 'tandem-may-heartbeat-'))
  onTestFinished(() => rmSync(bin, { recursive: true }))
  const properties = {
    ActiveState: `echo ${tandem.state}`,
    UnitFileState: `echo ${tandem.atBoot ? 'enabled' : 'disabled'}`,
  }
  writeFileSync(join(bin, 'systemctl'), systemctl({ properties }), { mode: 0o755 })
  const { status, stdout } = spawnSync(resolve('bin/may-heartbeat'), {
    env: { PATH: `${bin}:${process.env['PATH']}` },
    encoding: 'utf8',
  })
  return { mayStart: status === 0, says: stdout }
}
const refusal = { mayStart: false, says: expect.stringContaining('first type: systemctl disable --now tandemd') }

test('Heartbeat may start where Tandem is only installed', () => {
  expect(ask({ state: 'inactive', atBoot: false })).toEqual({ mayStart: true, says: '' })
})

test('Heartbeat may not start beside Tandem', () => {
  expect(ask({ state: 'active', atBoot: false })).toEqual(refusal)
})

test('Heartbeat, still enabled after the change, does not start first at boot', () => {
  expect(ask({ state: 'inactive', atBoot: true })).toEqual(refusal)
})
