/**
 * The host that unit tests see in place of the real one. It has the programs of `basics` in guard.cjs, and no others. A test fails
 * if it looks for another one, unless its file has said what is installed:
 *
 *     installed({ '/usr/sbin/fence_redfish': 'exit 0' })
 */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { inject } from 'vitest'
import { packages } from '../../scripts/programs.mjs'

/** Each worker has one. */
const folder = join(inject('hostFolder'), String(process.pid))
const [root, complaints, traps, links] = ['root', 'complaints', 'traps', 'basics'].map(name => join(folder, name)) as [
  string,
  string,
  string,
  string,
]

/** A child process may run as another user, who cannot read the checkout. So it gets a copy of the guard. */
const places = {
  root,
  complaints,
  uid: process.geteuid?.(),
  gid: process.getegid?.(),
  guard: join(folder, 'guard.cjs'),
  own: [tmpdir(), ...['../..', '../../node_modules'].map(path => realpathSync(new URL(path, import.meta.url)))],
}

const usualFiles = {
  '/etc/hosts': '127.0.0.1 localhost\n::1 localhost\n',
  '/etc/passwd': 'root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/nonexistent:/usr/sbin/nologin\n',
  '/etc/group': 'root:x:0:\nnogroup:x:65534:\n',
  '/proc/net/dev': 'Inter-|\n face |\n    lo: 0\n  eth0: 0\n',
}

function write(path: string, text: string, mode: number): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o755 })
  writeFileSync(path, text, { mode })
}

const guard: { basics: string[]; enter(host: object): void } = createRequire(import.meta.url)('./guard.cjs')

/** The guard does not see what a shell starts. So the programs that Tandem is known to use report themselves. */
function makeFolder(): void {
  const folders = ['/usr/bin', '/bin', ...(process.env['PATH'] ?? '').split(':')]
  write(places.guard, readFileSync(new URL('guard.cjs', import.meta.url), 'utf8'), 0o644)
  write(complaints, '', 0o666)
  chmodSync(complaints, 0o666)
  mkdirSync(links, { recursive: true, mode: 0o755 })
  for (const name of guard.basics) {
    const found = name === 'node' ? process.execPath : folders.map(place => join(place, name)).find(existsSync)
    if (found !== undefined) symlinkSync(found, join(links, name))
  }
  for (const name of [...Object.values(packages), 'ss', 'ssh', 'systemctl'])
    if (!name.includes('/') && !guard.basics.includes(name))
      write(join(traps, name), `#!/bin/sh\necho 'started ${name}' >>'${complaints}'\nexit 127\n`, 0o755)
}

/** Before each file. */
export function enterBareHost(): void {
  if (!existsSync(links)) makeFolder()
  rmSync(root, { recursive: true, force: true })
  for (const [path, text] of Object.entries(usualFiles)) write(root + path, text, 0o644)
  for (const path of ['/usr/bin', '/usr/sbin']) mkdirSync(root + path, { recursive: true })
  guard.enter({ ...places, isDescribed: false, path: [links, traps] })
}

/** For the rest of this file, the host has these shell scripts, and it is known that all other programs are missing. */
export function installed(scripts: Readonly<Record<string, string>>): void {
  takeComplaints() // the imports of the file were loaded before this call
  for (const [path, text] of Object.entries(scripts)) write(root + path, `#!/bin/sh\n${text}\n`, 0o755)
  guard.enter({ ...places, isDescribed: true, path: [`${root}/usr/sbin`, `${root}/usr/bin`, links] })
}

/** The attempts to find or start a program since the last call. */
export function takeComplaints(): string[] {
  const lines = readFileSync(complaints, 'utf8').split('\n').filter(Boolean)
  if (lines.length > 0) writeFileSync(complaints, '')
  return [...new Set(lines)]
}
