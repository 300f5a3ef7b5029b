import { chmodSync, mkdirSync, renameSync, symlinkSync, truncateSync } from 'node:fs'
import { dirname } from 'node:path'
import { expect, test } from 'vitest'
import { readFolder, whyUnusable } from '../../../src/agents/keep/folder.ts'
import { scan } from '../../../src/agents/keep/scan.ts'
import { context, keptHere, put } from './keptHere.ts'

const problemOf = (...args: string[]) => (readFolder(args, context) as { problem?: string }).problem

test.each(
  '/ /etc /etc/ /srv /var/lib /var/log /home/ann /home/ann/.ssh /etc/ssh /etc/cron.d /usr/lib/x /run/x /var/lib/tandem/x /opt/cluster'.split(
    ' ',
  ),
)('%s belongs to the host', path => expect(problemOf(path)).toContain('belongs to the host'))

test.each(['/srv/leases', '/srv/leases/', '/var/lib/dhcp', '/etc/letsencrypt', '/usr/local/nagios/var'])(
  '%s can be kept',
  path => expect(problemOf(path)).toBeUndefined(),
)

test.each([[], ['srv/x'], ['/srv/../etc'], ['/srv//x'], ['/srv/%x'], ['/srv/x', 'more']])('%j is no path', (...args) =>
  expect(problemOf(...args)).toContain('write keep::FOLDER'),
)

test.each(['ibdata1', 'main/PG_VERSION', 'a/b/state.db-wal'])('%s is part of a database', async name => {
  const { path } = keptHere()
  put(`${path}/${name}`)
  await expect(scan(path)).rejects.toThrow(`${path}/${name} belongs to a database`)
})

test('256 MiB are the limit', async () => {
  const { path } = keptHere()
  put(`${path}/sparse`)
  truncateSync(`${path}/sparse`, 256 * 2 ** 20)
  await scan(path)
  put(`${path}/sub/one`, '1')
  await expect(scan(path)).rejects.toThrow('more than 256 MiB')
})

test('a scan follows no link, and notices a rename in a subfolder', async () => {
  const { path } = keptHere()
  put(`${path}/sub/a`)
  symlinkSync('/usr', `${path}/link`)
  const before = await scan(path)
  expect([...before.folders.keys()]).toEqual([path, `${path}/sub`])
  expect((await scan(path)).fingerprint).toBe(before.fingerprint)
  renameSync(`${path}/sub/a`, `${path}/sub/b`)
  expect((await scan(path)).fingerprint).not.toBe(before.fingerprint)
})

test('a link is refused, also one that leads to a folder of the host', async () => {
  const kept = keptHere()
  symlinkSync('/etc', kept.path)
  expect(await whyUnusable(kept)).toContain('is a symbolic link')
  expect(await whyUnusable({ ...kept, path: `${kept.path}/ssh` })).toContain('/etc/ssh belongs to the host')
})

test('a parent that other users can change is refused', async () => {
  const kept = keptHere()
  mkdirSync(kept.path)
  expect(await whyUnusable(kept)).toBeUndefined()
  chmodSync(dirname(kept.path), 0o775)
  expect(await whyUnusable(kept)).toContain('users other than root can change')
})
