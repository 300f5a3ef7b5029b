/** bin/may-keepalived with a fake systemctl: whether keepalived may start on a host with Tandem. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { systemctl } from '../hosts/systemctl.ts'

const record = { 'var/lib/tandem/keepalived.json': '{}' }

function ask(state: string, atBoot: boolean, files: Record<string, string> = record) {
  const root = mkdtempSync(join(tmpdir(), 'tandem-may-keepalived-'))
  onTestFinished(() => rmSync(root, { recursive: true }))
  const properties = { ActiveState: `echo ${state}`, UnitFileState: `echo ${atBoot ? 'enabled' : 'disabled'}` }
  const all = { ...files, 'run/systemd/system/any': '', 'bin/systemctl': systemctl({ properties }) }
  for (const [path, text] of Object.entries(all)) {
    mkdirSync(dirname(join(root, path)), { recursive: true })
    writeFileSync(join(root, path), text, { mode: 0o755 })
  }
  const script = readFileSync('bin/may-keepalived', 'utf8').replace(/(?<= )\/(?=(etc|run|var)\/)/g, `${root}/`)
  const { status, stdout } = spawnSync('sh', ['-c', script], { env: { PATH: `${root}/bin:${process.env.PATH}` } })
  return status === 0 ? 'starts' : String(stdout)
}

test.for([
  ['active', false],
  ['activating', true],
  ['inactive', true],
] as const)('after a change-over, a tandemd that is %s (enabled: %s) refuses it', ([state, atBoot]) =>
  expect(ask(state, atBoot)).toMatch(/would fight.*migrate --back.*disable --now tandemd && .*--now keepalived/s),
)

test('it starts on the way back by hand', () => expect(ask('inactive', false)).toBe('starts'))

test('it starts where Tandem has not replaced it', () => expect(ask('active', true, {})).toBe('starts'))

test.for([
  ['run/tandem/may-keepalived', ''],
  ['etc/systemd/system/keepalived.service.d/zz-tandem.conf', 'ExecStart=/usr/sbin/keepalived --check\n'],
] as const)('it starts with %s', ([path, text]) =>
  expect(ask('active', true, { ...record, [path]: text })).toBe('starts'),
)
