/** What the packages refuse before an upgrade. The script runs with its paths below a temporary folder. */
import { spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'

function upgrade(from: string, { status = undefined as object | undefined, active = 'none', files = {} } = {}) {
  using root = mkdtempDisposableSync(join(tmpdir(), 'tandem-preinst-'))
  const all = {
    'usr/lib/tandem/bin/tandem': `#!/bin/sh\necho '${JSON.stringify(status, null, 2) ?? ''}'\n`,
    'bin/systemctl': `#!/bin/sh\n[ "$3" = ${active} ]\n`,
    ...files,
  }
  for (const [path, text] of Object.entries(all)) {
    mkdirSync(dirname(join(root.path, path)), { recursive: true })
    writeFileSync(join(root.path, path), text, { mode: 0o755 })
  }
  const script = readFileSync('debian/tandem.preinst', 'utf8').replace(/\/(usr\/lib|run)\/tandem/g, `${root.path}$&`)
  const env = { PATH: `${root.path}/bin:/usr/bin:/bin` }
  const ran = spawnSync('sh', ['-c', script, 'preinst', 'upgrade', from], { env, encoding: 'utf8' })
  return `${ran.stderr.replace(/\s*tandem:\s+/g, ' ').trim()} (${ran.status})`
}

const current = { version: '0.5.0' }
const started = { 'run/tandem/agents/db.started-by': '/usr/lib/ocf/resource.d/heartbeat/pgsql\n' }

test.each([
  ['a daemon of 0.5.0', { status: current, active: 'tandemd' }],
  ['no daemon', {}],
  ['a resource that 0.5.0 has started', { files: { ...started, 'run/tandem/agents/db.short-name': '' } }],
])('an upgrade from 0.5.0 goes on with %s', (_, host) => {
  expect(upgrade('0.5.0', host)).toBe(' (0)')
})

test.each([
  ['an earlier release', '0.4.0', {}, /install 0.5.0 first/],
  ['its daemon', '0.5.0', { status: { version: '0.4.0' } }, /before 0.5.0 still runs.*restart tandemd/],
  ['a silent daemon', '0.5.0', { active: 'tandemd' }, /tandemd runs, but does not answer.*restart tandemd/],
  [
    'a silent witness',
    '0.5.0',
    { active: 'tandem-witness@north', files: { 'run/tandem-witness/north/lock': '' } },
    /does not answer.*restart tandem-witness@north/,
  ],
  ['a resource under its former name', '0.5.0', { files: started }, /pgsql runs under the name.*tandem standby/],
])('an upgrade is refused because of %s', (_, from, host, cure) => {
  const said = upgrade(from, host)
  expect(said).toMatch(/^Nothing was changed\..*\(1\)$/)
  expect(said).toMatch(cure)
})
