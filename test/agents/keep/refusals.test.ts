import { chmodSync, linkSync, mkdirSync, symlinkSync, truncateSync } from 'node:fs'
import { dirname } from 'node:path'
import { expect, test } from 'vitest'
import { readFolder, whyUnusable } from '../../../src/agents/keep/folder.ts'
import { mostBytes, mostEntries, scan } from '../../../src/agents/keep/scan.ts'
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

test('5 GB are the limit', async () => {
  const { path } = keptHere()
  put(`${path}/sparse`)
  truncateSync(`${path}/sparse`, mostBytes)
  await scan(path)
  put(`${path}/sub/one`, '1')
  await expect(scan(path)).rejects.toThrow('more than 5 GB')
})

test('50 000 files are the limit', async () => {
  const { path } = keptHere()
  put(`${path}/sub/0`)
  for (let name = 1; name < mostEntries; name++) linkSync(`${path}/sub/0`, `${path}/sub/${name}`)
  await scan(path)
  put(`${path}/one`)
  await expect(scan(path)).rejects.toThrow('more than 50000 files')
})

test('a scan follows no link', async () => {
  const { path } = keptHere()
  put(`${path}/sub/a`, '12')
  symlinkSync('/usr', `${path}/link`)
  expect(await scan(path)).toMatchObject({ files: 2, folders: 1, bytes: 6 })
})

test('a missing folder, and the copies of another kept folder, are refused', async () => {
  const { path } = keptHere()
  await expect(scan(path)).rejects.toThrow('is missing')
  put(`${path}/ü/.inner.keep/record.json`)
  await expect(scan(path)).rejects.toThrow(`${path}/ü/.inner.keep holds the copies of another kept folder`)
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
