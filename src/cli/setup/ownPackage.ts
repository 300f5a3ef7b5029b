/** The Debian package of Tandem that a new node gets. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { failureOf, thisHost } from '../remote/remote.ts'
import { script } from './steps.ts'

export interface OwnPackage {
  readonly version: string
  readonly content: Buffer
}

/** Packs the installed files again, into $1/tandem.deb. Small systems leave out the documentation, so missing files are no error. */
const repack = `umask 022; mkdir -p "$1/tree/DEBIAN"; cd "$1/tree"
dpkg-query -L tandem | sed -n 's|^/|./|p' | tar -C / --no-recursion --ignore-failed-read -cf - -T - 2>/dev/null | tar -xf -
dpkg-query -s tandem | sed '/^Status:/d; /^Config-Version:/d; /^Conffiles:/d; /^ \\/etc\\//d' >DEBIAN/control
for name in $(dpkg-query --control-list tandem); do cp -p "$(dpkg-query --control-path tandem "$name")" "DEBIAN/$name"; done
dpkg-deb -Zgzip -z1 --root-owner-group --build . ../tandem.deb`

/** Returns the package in `file`, or else the one that is installed on this host, or the problem. */
export async function findPackage(file: string | undefined): Promise<OwnPackage | string> {
  if (file !== undefined) return readPackage(resolve(file))
  const folder = mkdtempSync(join(tmpdir(), 'tandem-package-'))
  try {
    const problem = await script(thisHost(), `dpkg-query -s tandem >/dev/null\n${repack}`, [folder])
    if (problem === undefined) return await readPackage(join(folder, 'tandem.deb'))
    return `cannot make a package from the Tandem of this host: ${problem.split('\n')[0]}\nName the package file with the option: --package FILE`
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

async function readPackage(file: string): Promise<OwnPackage | string> {
  const result = await thisHost().run(['dpkg-deb', '--show', file])
  const [name, version = ''] = result.stdout.trim().split('\t')
  if (name === 'tandem') return { version, content: readFileSync(file) }
  const why = result.code === 0 ? `it is the package ${name}` : failureOf(result)
  return `${file} is not the package of Tandem (${why})\nGive --package a file such as tandem_0.1.0_all.deb, or leave the option out.`
}
