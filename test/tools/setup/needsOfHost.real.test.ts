/** What the boot and the security modules of a host give to a service. Both machines are this host, with an /etc and a /run of the test. */
import { execFileSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { runProgram } from '../../../src/system/runProgram.ts'
import type { Machine } from '../../../src/tools/setup/machine.ts'
import { findNeeds, surveyPaths } from '../../../src/tools/setup/needs.ts'
import type { Pair } from '../../../src/tools/setup/networks.ts'
import { planCopy } from '../../../src/tools/setup/serviceSettings.ts'
import { script } from '../../../src/tools/setup/steps.ts'
import { joinSurveys, type Survey } from '../../../src/tools/setup/survey.ts'
import { needs } from '../../needs.ts'

describe('the other machine', needs('root', 'util-linux', 'mount'), () => {
  let top = ''
  beforeEach(() => {
    top = mkdtempSync(join(tmpdir(), 'tandem-needs-'))
    execFileSync(
      'sh',
      ['-ec', 'for host in alpha beta; do for name in bin etc work run shm srv; do mkdir -p $host/$name; done; done'],
      { cwd: top },
    )
  })
  afterEach(() => rmSync(top, { recursive: true }))

  const enter = `cd "$1"; shift; mount -t overlay overlay -o lowerdir=/etc,upperdir=etc,workdir=work,index=off /etc
    chmod 1777 shm; mount -n --bind shm /dev/shm; mount -n --bind srv /srv; mount -n --bind run /run; PATH=$PWD/bin:$PATH; exec "$@"`

  const pair = ['alpha', 'beta'].map(name => {
    const run = (argv: string[], { input = '' } = {}) =>
      runProgram(['unshare', '--mount', 'sh', '-ec', enter, 'sh', join(top, name), ...argv], input)
    return { name, installer: 'apt', hosts: '', interfaces: [], remote: { name, run } } as unknown as Machine
  }) as unknown as Pair
  const [alpha, beta] = pair
  const program = ({ remote }: Machine, name: string, text: string) =>
    script(remote, 'printf "#!/bin/sh\\n%s\\n" "$2" >bin/$1; chmod +x bin/$1', [name, text])

  async function give(told: Partial<Survey>) {
    const survey = joinSurveys([{ users: ['daemon'] }, told])
    const found = await findNeeds(pair, survey, await surveyPaths(alpha, survey, []), [])
    for (const step of found.steps) await step.run()
    return found
  }
  const onBeta = (path: string) => readFileSync(join(top, 'beta', path), 'utf8')

  test('gets the rule of tmpfiles.d for a folder, or a new one unless a unit makes the folder', async () => {
    await script(
      alpha.remote,
      `install -d -m 750 -o daemon /dev/shm/db /dev/shm/sort /run/db /run/pid; mkdir -p /etc/tmpfiles.d /etc/systemd/system
      echo 'd /var/run/db/ 750 daemon' >/etc/tmpfiles.d/db.conf; echo 'd /dev/shm/db2' >/etc/tmpfiles.d/other.conf
      echo 'd "/dev/shm/sort"' >/etc/tmpfiles.d/sort.conf; echo RuntimeDirectory=x pid >/etc/systemd/system/db.service`,
    )
    const folders = ['/dev/shm/db', '/dev/shm/sort', '/run/db', '/run/pid']
    const { files, warnings } = await give({ folders, ofRoot: ['/etc/systemd/system/db.service'] })
    expect([files, warnings]).toEqual([['/etc/tmpfiles.d/db.conf', '/etc/tmpfiles.d/sort.conf'], []])
    expect(onBeta('etc/tmpfiles.d/tandem-folders.conf')).toMatch(/^#.*\nd \/dev\/shm\/db 0750 daemon root -\n$/)
    expect((await give({ folders, ofRoot: ['/etc/systemd/system/db.service'] })).steps).toEqual([])
  })

  test('gets no rule that would give its own folder to the service, and no file from memory', async () => {
    await script(alpha.remote, `install -d -o daemon /dev/shm/taken '/dev/shm/a%h'; echo secret >/dev/shm/key`)
    await script(beta.remote, 'mkdir /dev/shm/taken')
    const { files, warnings } = await give({ folders: ['/dev/shm/taken', '/dev/shm/a%h'], named: ['/dev/shm/key'] })
    expect([files, warnings.map(text => /uses (\S+), which a boot removes/.exec(text)?.[1])]).toEqual([
      [],
      ['/dev/shm/taken', '/dev/shm/a%h', '/dev/shm/key'],
    ])
    expect(() => onBeta('etc/tmpfiles.d/tandem-folders.conf')).toThrow('ENOENT')
  })

  test('gets the rules of SELinux that concern the service, and then labels for the new folders', async () => {
    const ofService = [
      'boolean -m -1 mysql_connect_any',
      "port -a -t mysqld_port_t -r 's0' -p tcp 3307",
      "fcontext -a -f a -t var_log_t -r 's0' '/srv/logs(/.*)?'",
      'fcontext -a -e /var/lib/x /srv/logs/db',
    ]
    const ofBoth = ['boolean -D', 'fcontext -D', 'permissive -a mysqld_safe_t']
    const others = ["port -a -t ssh_port_t -r 's0' -p tcp 2222", "fcontext -a -f a -t bin_t -r 's0' '/srv/web(/.*)?'"]
    for (const [machine, rules, modules] of [
      [alpha, [...ofBoth, ...ofService, ...others], '400 site pp\n100 mysql pp'],
      [beta, ofBoth, ''],
    ] as const) {
      await program(machine, 'selinuxenabled', ':')
      await program(machine, 'semodule', `echo '${modules}'`)
      await program(
        machine,
        'semanage',
        `[ $1 = export ] || exec cat >>/srv/calls\ncat <<END\n${rules.join('\n')}\nEND`,
      )
      await program(machine, 'restorecon', 'echo "$*" >>/srv/calls')
    }
    await script(alpha.remote, 'mkdir -p /srv/logs/db')
    const { packages, warnings } = await give({ folders: ['/srv/logs/db'], domains: ['mysqld_t'] })
    expect([packages, warnings]).toEqual([
      ['policycoreutils-python-utils'],
      [expect.stringContaining('module site of')],
    ])
    expect(onBeta('srv/calls').trim().split('\n')).toEqual([
      ...ofService,
      '-i -- /srv/logs /srv/logs/db',
      '-R -- /srv/logs',
      '-R -- /srv/logs/db',
    ])
  })

  test('needs no tar before its packages are installed', async () => {
    await script(alpha.remote, 'echo 1 >/etc/shop')
    await script(beta.remote, 'echo 2 >/etc/shop')
    const { run } = beta.remote
    const withoutTar = `mkdir -p few; ln -sf /usr/bin/* few; rm few/tar; PATH=$PWD/few exec "$@"`
    const small = { ...beta, remote: { ...beta.remote, run: argv => run(['sh', '-ec', withoutTar, 'sh', ...argv]) } }
    const wishes = {
      given: 'yes',
      ending: '.old',
      accounts: [],
      reported: new Map(),
      ask: async () => 'yes',
      warn() {},
    }
    expect((await planCopy([alpha, small], ['/etc/shop'], wishes)).steps).toMatchObject([
      { says: expect.stringContaining('copy /etc/shop') },
    ])
  })
})
