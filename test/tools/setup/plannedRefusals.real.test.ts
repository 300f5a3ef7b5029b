/** What `tandem setup` finds out about other accounts and the kernel before it changes anything. Both machines are this host. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { caught } from '../../../src/common/failure.ts'
import { runProgram } from '../../../src/system/runProgram.ts'
import { findFolders } from '../../../src/tools/setup/folders.ts'
import type { Machine } from '../../../src/tools/setup/machine.ts'
import { findNeeds, type Paths } from '../../../src/tools/setup/needs.ts'
import { recipesOf } from '../../../src/tools/setup/recipes.ts'
import { append, editSteps } from '../../../src/tools/setup/serviceSettings.ts'
import { withTrust } from '../../../src/tools/setup/shell.ts'
import { joinSurveys } from '../../../src/tools/setup/survey.ts'
import { needs } from '../../needs.ts'

describe('setup beside the account daemon', needs('root', 'util-linux'), () => {
  let top = ''
  const sh = (text: string, ...args: string[]): string =>
    execFileSync('sh', ['-ec', text, 'sh', ...args], { cwd: top, encoding: 'utf8', stdio: 'pipe' })
  beforeEach(() => {
    top = mkdtempSync(join(tmpdir(), 'tandem-planned-'))
    sh('chmod 755 .; mkdir bin etc; install -d -o daemon own')
  })
  afterEach(() => rmSync(top, { recursive: true }))

  /** @param before starts each program. */
  function machine(name: string, ...before: string[]): Machine {
    const env = { PATH: `${top}/bin:${process.env['PATH']}` }
    const run = (argv: string[], { input = '' } = {}) => runProgram([...before, ...argv], input, { env })
    return { name, installer: 'apt', hosts: '', remote: { name, run } } as unknown as Machine
  }
  const program = (name: string, text: string) =>
    sh('printf "#!/bin/sh\\n%s\\n" "$2" >bin/$1; chmod +x bin/$1', name, text)

  function foldersFor(mount: string, served: string, ofRoot = ['the list of the NFS clients']) {
    const wanted = { moving: [], reported: [], inside: [served], ofRoot }
    return findFolders([machine('alpha'), machine('beta')], mount, wanted, () => undefined)
  }

  test('a backslash in a name does not lead tar through a link', () => {
    sh('echo marker >etc/secret; cd own; ln -s ../etc l; echo own >"$1"', 'l\\057secret')
    expect(sh(withTrust('pack "$1" | tar -xOf -'), `${top}/own/l\\057secret`)).toBe('own\n')
  })

  test('the group staff is as good as root, as it is for the daemon', () => {
    const changers = (gid: string) =>
      sh(withTrust('chgrp "$2" "$1"; chmod 2775 "$1"; changers "$1"'), `${top}/bin`, gid)
    expect([changers('50'), changers('51')]).toEqual(['', `* ${top}/bin\n`])
  })

  test('a sticky export of root can be the mount point, and a client cannot bring its own list of clients', async () => {
    sh('mkdir -m 1777 export; install -d -o daemon export/.nfs-clients')
    expect(await foldersFor(`${top}/export`, `${top}/export`)).toMatchObject({ mount: `${top}/export` })
    const { afterCopy } = recipesOf(['nfs-server'])[0]!
    expect(sh(withTrust(`${afterCopy}\nstat -c '%U %a' "$1/.nfs-clients"`), `${top}/export`)).toBe('root 700\n')
  })

  test('the advice for any other open export leads to a mount point that is taken', async () => {
    // Folders in /tmp are the system's.
    await expect(foldersFor(`${top}/own`, `${top}/own`)).rejects.toThrow(`Move ${top}/own into a new folder`)
    const above = mkdtempSync('/srv/tandem-planned-')
    onTestFinished(() => rmSync(above, { recursive: true }))
    sh('install -d -o daemon "$1/own"', above)
    const advised = /--mount (\S+)$/.exec((await caught(foldersFor(`${above}/own`, `${above}/own`)))!.message)?.[1]
    expect(await foldersFor(advised!, `${above}/own`)).toMatchObject({ mount: above })
  })

  test('a kernel without nosymfollow is refused', async () => {
    program('findmnt', 'case $2 in OPTIONS) echo ro,nodev ;; esac')
    await expect(foldersFor(`${top}/own`, `${top}/own`, [])).rejects.toThrow('on alpha, a safe copy needs Linux 5.10')
  })

  test('settings that root cannot edit are refused, without the advice to remove their link', async () => {
    sh('echo x >own/real.cnf; ln -s real.cnf own/my.cnf')
    const here = machine('alpha')
    const refusal = (await caught(editSteps([here], here, append([`${top}/own/my.cnf`], ['x']), '.old')))?.message
    expect(refusal).toContain(`${top}/own/my.cnf is a symbolic link`)
    expect(refusal).not.toContain('remove the link')
  })

  test('a file of Apache that root does not read is named', async () => {
    sh('echo "SSLCertificateFile /etc/a.pem" >etc/site.conf; ln -s ../etc own/current')
    program('apache2ctl', `echo "  (1) ${top}/own/current/site.conf"; echo "  (2) ${top}/etc/site.conf"`)
    const survey = await recipesOf(['apache2'])[0]!.survey!(machine('alpha'), ['apache2'], 'web')
    expect(survey).toMatchObject({ warnings: [expect.stringContaining(`${top}/own/current/site.conf`)] })
  })

  test('a service gets no file to the places where the system obeys it, and no package for a file that it cannot read', async () => {
    sh(
      'mkdir etc/cron.d etc/app; touch etc/cron.d/job etc/cron.d/named etc/app/key; install -m 600 /dev/null etc/closed',
    )
    const inEtc = `for name in passwd group; do cp /etc/$name ${top}/etc; done; mount --bind ${top}/etc /etc; exec "$@"`
    program('awk', `exec ${sh('readlink -f "$(command -v awk)"').trim()} "$@"`)
    const files = ['/etc/cron.d/job', '/etc/cron.d/named', '/etc/app/key', `${top}/etc/closed`]
    const paths: Paths = {
      real: path => path,
      isOfRoot: path => path.endsWith('named'),
      folders: [],
      files: files.map(path => ({
        path,
        bytes: 1,
        isLink: false,
        from: path.endsWith('closed') ? 'other' : undefined,
      })),
    }
    const pair = [machine('alpha', 'unshare', '--mount', 'sh', '-ec', inEtc, 'sh'), machine('beta')] as const
    expect(await findNeeds(pair, joinSurveys([{ users: ['daemon'], named: files }]), paths, [])).toMatchObject({
      files: ['/etc/cron.d/named', '/etc/app/key'],
      packages: [],
      warnings: [expect.stringContaining('/etc/cron.d/job')],
    })
  })
})
