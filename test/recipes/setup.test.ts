/**
 * `tandem setup` with a disk or a database on virtual machines, each time from a service that has data. With `LAB_MODULES`, the
 * machines have DRBD 9.
 */
import { afterEach, describe, expect, inject, test } from 'vitest'
import { diskFolder } from '../../scripts/debSystem.mjs'
import { type GuestName, guests, type Lab, type Machine, openLab } from '../lab/lab.ts'
import { labFolder } from '../machines/folder.mjs'
import { needs } from '../needs.ts'
import { breakOff, ways } from './breakOff.ts'
import { debianWith, forRecipes, suite } from './debian.ts'
import { patienceMs, printDiagnosis, report } from './site.ts'

const forAll = ['drbd-utils', 'rsync']
const fence = suite === 'bookworm' ? 'fence-agents' : 'fence-agents-redfish'
const withPostgresql = [...forAll, 'postgresql', fence, 'lvm2', 'mdadm', 'fdisk']
const withNagios = [...forAll, 'mariadb-server', 'nagios4', 'apache2', fence]

const setup = 'tandem setup n2 --address 10.77.0.100 --ping 10.77.0.254 --yes'
const switches = '--fence n1=10.77.0.201 --fence n2=10.77.0.202 --fence-user ha --fence-password-file /root/password'

const limitMs = 3_600_000

describe('tandem setup', { ...needs(...forRecipes), timeout: limitMs }, () => {
  let lab: Lab

  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') await printDiagnosis(lab)
    lab?.close()
  }, patienceMs)

  /** The machines cannot reach the archive, so each has the package of Tandem already. */
  async function boot(packages: readonly string[], hasClient = false) {
    lab = await openLab(labFolder, {
      root: debianWith(packages),
      disk: '256M',
      memoryMb: 1_024,
      diskFolder: diskFolder(),
      hasClient,
    })
    expect(await lab.startBoards(() => undefined)).toBe(true)
    const all: Machine[] = [...guests, ...(hasClient ? ['client' as const] : [])]
    const install = `dpkg --install /lab/host${inject('deb')} && echo secret >/root/password && sync`
    await Promise.all(all.map(machine => lab.sh(machine, install, patienceMs)))
  }

  const start = async (line: string, onOutput: (text: string) => void) =>
    (await lab.exec('n1', ['sh', '-c', line], { timeout: limitMs, onStdout: data => onOutput(String(data)) })).code

  async function type(line: string, code = 0) {
    let said = ''
    const ended = await start(`${line} 2>&1`, text => {
      said += text
      report(text.trimEnd())
    })
    expect(ended, said).toBe(code)
    return said.replace(/\s+/g, ' ')
  }

  /** Asks the node that has the group, moves the group, and asks the other one. */
  async function onBoth(question: string) {
    const first = await lab.sh('n1', question)
    await lab.sh('n1', 'tandem move main --to n2', patienceMs)
    return [first, await lab.sh('n2', question)]
  }

  const psql = (text: string) => `cd /; runuser -u postgres -- psql -qAt -c "${text}"`
  const mariadb = (text: string) => `mariadb -NBe "${text}"`
  const fillMariadb = mariadb(
    'CREATE DATABASE shop; USE shop; CREATE TABLE old (i SERIAL); INSERT INTO old SELECT seq FROM seq_1_to_10000',
  )
  const sum = '50005000'

  test('PostgreSQL with power switches', async () => {
    await boot(withPostgresql)
    await lab.sh('n1', psql('CREATE TABLE old AS SELECT generate_series(1, 10000) i'))
    const said = await type(`${setup} --disk /dev/ubdb --service postgresql ${switches} --prove`)
    expect(said).toMatch(
      /fencing of n2 is proven.*after a power loss took.*to PostgreSQL were confirmed, and none is missing/,
    )
    const advised = /"(fence_turn \d+)" is long enough/.exec(said)?.[1] ?? '' // a slow power switch gets no line
    expect(await lab.sh('n2', "sed -n 's/^\\(fence_turn [0-9]*\\).*/\\1/p' /etc/ha.d/ha.cf")).toBe(advised)
    expect(await onBoth(psql('SELECT sum(i) FROM old'))).toEqual([sum, sum])
  })

  test('Nagios with its page and a database', async () => {
    await boot(withNagios)
    await lab.sh('n1', `systemctl enable --now nagios4; ${fillMariadb}`)
    const comment = 'printf "[0] ADD_HOST_COMMENT;localhost;1;admin;an old comment\\n" >/var/lib/nagios4/rw/nagios.cmd'
    await lab.sh('n1', `until [ -p /var/lib/nagios4/rw/nagios.cmd ]; do sleep 1; done; ${comment}`, 60_000)
    const said = await type(`${setup} --disk /dev/ubdb --database --service nagios ${switches} --prove`)
    expect(said).toMatch(
      /after a power loss took.*to \/srv\/nagios were confirmed, and none.*to the database were confirmed, and none/,
    )
    expect(await lab.sh('n2', 'cat /etc/ha.d/haresources')).toMatch(
      /mysqlrole::main drbddisk::r0 \S+ nagios webui::apache2::\S+ 10\.77\.0\.100/,
    )
    const question = `grep -c "an old comment" /var/lib/nagios4/retention.dat; ${mariadb('SELECT sum(i) FROM shop.old')}`
    expect(await onBoth(question)).toEqual([`1\n${sum}`, `1\n${sum}`])
  })

  test('MariaDB with power switches', async () => {
    await boot(['mariadb-server', fence])
    await lab.sh('n1', fillMariadb)
    const said = await type(`${setup} --database ${switches} --prove`)
    expect(said).toMatch(/after a power loss took.*to the database were confirmed, and none is missing/)
    expect(await onBoth(mariadb('SELECT sum(i) FROM shop.old'))).toEqual([sum, sum])
  })

  test('NFS with a witness', async () => {
    await boot([...forAll, 'nfs-kernel-server'], true)
    // The root of a guest is an overlay, which cannot be exported. So the export begins to work only on the new disk.
    await lab.sh(
      'n1',
      `sed -i s/^n1,n2/n1,n2,client/ /root/.ssh/known_hosts; mkdir -p /srv/files/export; echo old >/srv/files/export/old
      echo '/srv/files/export 10.77.0.0/24(rw,sync,fsid=0,no_subtree_check)' >>/etc/exports; useradd --uid 1234 writer`,
    )
    const said = await type(
      `${setup} --disk /dev/ubdb --mount /srv/files --service nfs-server --name home_dirs --witness client --prove`,
    )
    expect(said).toContain('n2 lacks the account writer')
    expect(said).toMatch(/drill passed.*to \/srv\/files were confirmed, and none is missing/)
    await lab.sh('client', 'mkdir /mnt/files; mount -t nfs4 -o hard,timeo=100 10.77.0.100:/ /mnt/files', patienceMs)
    await lab.control('crash', 'n1')
    expect(await lab.sh('client', 'cat /mnt/files/old', patienceMs)).toBe('old')
  })

  // The other refusals are played on stand-ins: test/changes/setup-disk.test.ts.
  test('refuses disks of LVM and of a RAID, and a PostgreSQL with data on another disk', async () => {
    await boot(withPostgresql)
    const refusal = (more = '') => type(`${setup} --disk /dev/ubdb --service postgresql --person-decides ${more}`, 4)
    await lab.sh('n2', 'pvcreate -q /dev/ubdb')
    expect(await refusal()).toContain('on n2 is not empty: it has a physical volume of LVM')
    await lab.sh(
      'n2',
      'wipefs -qa /dev/ubdb; mdadm --create /dev/md0 --run --level 1 --raid-devices 2 /dev/ubdb missing',
    )
    expect(await refusal('--erase n2=/dev/ubdb')).toContain('/dev/ubdb on n2 is in use')
    await lab.sh('n2', 'mdadm --stop /dev/md0')
    expect(await refusal()).toContain('it has a member of a RAID')
    await lab.sh('n2', psql('CREATE DATABASE wiki'))
    expect(await refusal('--erase n2=/dev/ubdb')).toContain('n2 has databases of its own')
    const tablespace = psql("CREATE TABLESPACE fast LOCATION '/srv/fast'")
    await lab.sh('n1', `mkdir /srv/fast; mount -t tmpfs -o mode=700,uid=postgres tmpfs /srv/fast; ${tablespace}`)
    expect(await refusal('--erase n2=/dev/ubdb')).toContain('a file system is mounted on /srv/fast')
  })

  /** It notes a record outside its folder only after that record is on disk. */
  const shop = `[Service]
ExecStart=/usr/bin/perl -MIO::Handle -e 'while (1) { for my $$path ("/srv/shop/records", "/root/confirmed") { open my $$file, ">>", $$path or die; print $$file "$$^T ", $$count + 0, "\\\\n"; $$file->flush; $$file->sync or die } $$count++; select undef, undef, undef, 0.2 }'
[Install]
WantedBy=multi-user.target
`

  test('the test move finds a handler that cannot reach tandemd when the kernel calls it', async () => {
    await boot([...forAll, 'nfs-kernel-server'], true)
    const prepare = async (guest: GuestName) => {
      await lab.write(guest, '/etc/systemd/system/shop.service', shop)
      await lab.sh(
        guest,
        'sed -i s/^n1,n2/n1,n2,client/ /root/.ssh/known_hosts; mkdir /srv/shop; systemctl enable --now shop',
      )
    }
    await Promise.all(guests.map(prepare))
    await type(`${setup} --disk /dev/ubdb --mount /srv/shop --service shop --witness client`)
    const helper = (program: string) => lab.sh('n2', `printf ${program} >/sys/module/drbd/parameters/usermode_helper`)
    const traces = () =>
      Promise.all(guests.map(guest => lab.sh(guest, 'ls /sys/block/drbd* -d /run/drbd/* /var/lib/drbd/*; losetup')))
    const [before, server] = [await traces(), await lab.sh('n1', 'systemctl show -p MainPID shop; dmesg --clear')]
    // As a security module would, it keeps only what the kernel starts from the socket.
    const confined = `#!/bin/sh\nexec unshare --mount sh -c 'mount -t tmpfs tmpfs /run/tandem; exec /sbin/drbdadm "$@"' sh "$@"\n`
    await lab.write('n2', '/root/confined', confined)
    await lab.sh('n2', 'chmod +x /root/confined')
    for (const [program, why] of [
      ['/root/confined', 'tandemd does not answer'],
      ['disabled', 'Remove the option usermode_helper'],
    ] as const) {
      await helper(program)
      expect(await type('tandem setup n2 --prove', 1)).toMatch(
        new RegExp(`does not reach tandemd when the kernel of n2 calls it.*${why}.*was not moved`),
      )
    }
    expect(await lab.sh('n1', 'systemctl show -p MainPID shop')).toBe(server)
    expect(await lab.sh('n1', 'dmesg')).not.toMatch(/drbd0|drbd r0/)
    expect((await lab.exec('n1', ['tandem', 'status'])).code).toBe(0)
    await helper('/sbin/drbdadm')
    const said = await type('tandem setup n2 --prove')
    expect(said).toMatch(/n1: let the kernel call.*n2: let the kernel call.*and none is missing/)
    expect(said).not.toContain('warning')
    expect(await traces()).toEqual(before)
  })

  const steps = [
    'n2: see that it has the versions',
    'n2: keep tandemd from starting',
    'n1: keep tandemd from starting',
    'n2: stop shop',
    'n2: write ha.cf',
    'n1: write ha.cf',
    'n2: move the original',
    'n2: make the DRBD resource',
    'n1: make the DRBD resource',
    'n1: make a file system',
    'n1: copy /srv/shop',
    'n2: let r0 ask Tandem',
    'n1: see that no other program',
    'n2: check the files',
    'n1: stop shop',
    'n1: copy what has changed',
    'n1: unmount the new disk',
    'n1: let r0 ask Tandem',
    'n1: move the original',
    'n1: check the files',
    'n1: start tandemd',
    'n2: start tandemd',
    'n1: wait until main runs',
    'n1: see that all programs',
    'n1: ask the power switches',
    'n2: wait until DRBD has copied',
  ]

  // Each call goes on from what the one before has left. TANDEM_STEPS=FROM-TO plays only a part.
  test('broken off at each step, with the ways in turn', needs('long form'), async () => {
    await boot([...forAll, fence])
    const prepare = async (guest: GuestName) => {
      await lab.write(guest, '/etc/systemd/system/shop.service', shop)
      await lab.sh(guest, `mkdir /srv/shop; head -c 30M /dev/urandom >/srv/shop/old; systemctl enable --now shop; sync`)
    }
    await Promise.all(guests.map(prepare))
    const old = await lab.sh('n1', 'md5sum /srv/shop/old')
    const runs = async () => (await lab.exec('n1', ['systemctl', '-q', 'is-active', 'shop'])).code === 0
    const expectNewestData = async () => {
      const missing =
        'cp /root/confirmed /tmp/confirmed; grep -avxFf /srv/shop/records /tmp/confirmed; md5sum /srv/shop/old'
      expect(await lab.sh('n1', missing)).toBe(old)
    }
    const on = async (guest: GuestName) => {
      await lab.control('start', guest)
      await lab.sh(guest, 'until systemctl is-active -q multi-user.target 2>/dev/null; do sleep 1; done', patienceMs)
    }
    const machines = { start, sh: lab.sh, off: lab.switchOff, on }
    const command = `${setup} --disk /dev/ubdb --mount /srv/shop --service shop ${switches}`
    const [from = 1, to = steps.length] = process.env['TANDEM_STEPS']?.split('-').map(Number) ?? []
    for (const [at, step] of [...steps.entries()].slice(from - 1, to)) {
      const way = ways[at % ways.length]!
      const { code, said } = await breakOff(machines, command, step, way)
      const message = said.slice(said.lastIndexOf('tandem: '))
      report(`${way} at "${step}": ${code === undefined ? '' : message.trim()}`)
      if (code === 0) break
      if (code !== undefined) expect(message).toMatch(/All changes were undone|type the same command again/)
      if (/The service runs on n1/.test(message)) expect(await runs()).toBe(true)
      if (await runs()) await expectNewestData()
    }
    await type(command)
    expect(await lab.sh('n1', 'findmnt -no SOURCE /srv/shop')).toBe('/dev/drbd0')
    await expectNewestData()
    expect(await lab.sh('n1', 'wc -l </root/confirmed').then(Number)).toBeGreaterThan(100)
  })
})
