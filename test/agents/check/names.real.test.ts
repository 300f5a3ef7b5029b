/** Checks with host names beside a name server that drops most queries, with the resolver of the C library. */
import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { buildSync } from 'esbuild'
import { expect, onTestFinished, test } from 'vitest'
import { needs } from '../../needs.ts'

const files = {
  'resolv.conf': 'nameserver 127.0.0.1\noptions timeout:30 attempts:1\n',
  'nsswitch.conf': 'hosts: files dns\n',
  hosts: '127.0.0.1 localhost\n# 127.0.0.9 listed.example\n127.0.0.1 other listed.example\n',
}

test('a silent name holds up nothing else', {
  ...needs('root', 'util-linux', 'iproute2', 'mount'),
  timeout: 120_000,
}, async () => {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-names-'))
  onTestFinished(() => rmSync(dir, { recursive: true }))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text)
  const entryPoints = [fileURLToPath(new URL('silentNames.ts', import.meta.url))]
  buildSync({ entryPoints, bundle: true, platform: 'node', outfile: join(dir, 'main.cjs'), logLevel: 'error' })
  const driver = createRequire(import.meta.url).resolve('mysql2')
  writeFileSync(join(dir, 'tandem-mysql2.cjs'), `module.exports = require(${JSON.stringify(driver)})`)
  const mounts = Object.keys(files).map(name => `mount --bind ${name} /etc/${name}`)
  const script = ['ip link set lo up', ...mounts, `exec "$0" main.cjs`].join(' && ')
  const apart = ['--net', '--pid', '--mount-proc', '--kill-child', 'sh', '-c', script, process.execPath]
  const { stdout } = await promisify(execFile)('unshare', apart, { cwd: dir, timeout: 100_000, killSignal: 'SIGKILL' })
  const { queries, children, ...found } = JSON.parse(stdout)
  expect(found).toEqual({
    before: ['passes', 'tcp://moving.example:80: no program listens there'],
    gone: 'http://gone.example/: the host name is unknown; write its address instead',
    silent: expect.stringContaining(': the look-up of the host name has not ended within 300 ms'),
    others: ['passes', 'passes', 'passes'],
    after: ['passes', expect.stringMatching(/^http:\/\/app.example:81\/: no program listens there/)],
  })
  expect(queries.filter((name: string) => /^(silent0|database|localhost|a|listed)$/i.test(name)).sort()).toEqual([
    'database',
    'silent0',
  ])
  expect(children).toBeLessThanOrEqual(15)
})
