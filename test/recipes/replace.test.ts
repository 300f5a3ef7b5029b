/**
 * `tandem node replace` with real DRBD, on virtual machines that `tandem setup` has made a pair. A client writes all the time. With
 * `LAB_MODULES`, the machines have DRBD 9.
 */
import { execFileSync } from 'node:child_process'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, inject, onTestFinished, test } from 'vitest'
import { diskFolder } from '../../scripts/debSystem.mjs'
import { shell } from '../../src/tools/setup/shell.ts'
import { openPage } from '../docs/page.ts'
import { type GuestName, type Lab, type Machine, openLab } from '../lab/lab.ts'
import { until } from '../lab/pair.ts'
import { labFolder } from '../machines/folder.mjs'
import { needs } from '../needs.ts'
import { history, latestRelease, packageOf, type Release } from '../released/releases.ts'
import { endAtFirstFailure } from '../suite.ts'
import { openContainers } from './containers.ts'
import { debianWith, forRecipes, suite } from './debian.ts'
import { patienceMs, printDiagnosis, report, seconds, untilWell } from './site.ts'
import { newWriter, type Writer } from './writer.ts'

const fence = suite === 'bookworm' ? 'fence-agents' : 'fence-agents-redfish'
const treeWith = (service: string): string => debianWith([fence, 'drbd-utils', 'rsync', service])

const setup = 'tandem setup n2 --address 10.77.0.100 --ping 10.77.0.254 --yes --disk /dev/ubdb'
const replace = 'tandem node replace n2 --yes'
const limitMs = 3_600_000

let lab: Lab
let writer: Writer

async function boot(service: string, hasClient: boolean, deb = inject('deb')): Promise<void> {
  const disks = { disk: '200M', secondDisk: '220M', diskFolder: diskFolder() }
  lab = await openLab(labFolder, { root: treeWith(service), memoryMb: 1_024, hasClient, ...disks })
  writer = newWriter()
  expect(await lab.startBoards(() => undefined)).toBe(true)
  await backUp('new')
  await lab.sh('n1', `dpkg --install /lab/host${deb} && echo secret >/root/password && sync`, patienceMs)
}

const images = (): string[] => readdirSync(join(lab.dir, 'n2')).filter(name => name.endsWith('.img'))

function copyImages(from: string, to: string): void {
  for (const name of images().map(one => join(lab.dir, 'n2', one)))
    execFileSync('cp', ['--sparse=always', name + from, name + to])
}

async function backUp(name: string): Promise<void> {
  await lab.sh('n2', 'sync')
  await lab.control('freeze', 'n2')
  copyImages('', `.${name}`)
  await lab.control('thaw', 'n2')
}

/** n2 loses its power, and comes back with the disks of that backup. */
async function restore(name: string): Promise<void> {
  await lab.switchOff('n2')
  await until('the loss of n2', patienceMs, async () =>
    /fenced|believed|barred/.test((await statusOn('n1')).nodes.find(({ name }) => name === 'n2').death),
  )
  await writer.untilWriting()
  copyImages(`.${name}`, '')
  if (await lab.isOff('n2')) await lab.control('start', 'n2')
  await lab.sh('n2', 'until systemctl is-active -q multi-user.target 2>/dev/null; do sleep 1; done', patienceMs)
}

/** It has neither Tandem, nor DRBD, nor these packages. It finds them in the cache of apt. */
async function emptyMachine(packages: string): Promise<void> {
  await restore('new')
  await lab.sh('n2', `set -f; DEBIAN_FRONTEND=noninteractive apt-get purge -qy drbd-utils ${packages}`, limitMs)
}

const statusOn = async (guest: GuestName) => JSON.parse((await lab.exec(guest, ['tandem', 'status', '--json'])).stdout)

async function run(line: string, on: Machine = 'n1') {
  let output = ''
  const onStdout = (data: Buffer): void => {
    output += data
    report(String(data).trimEnd())
  }
  const { code } = await lab.exec(on, ['sh', '-c', `exec 2>&1; ${line}`], { timeout: limitMs, onStdout })
  return { code, output }
}

async function type(line: string, wanted = 0, on: Machine = 'n1'): Promise<string> {
  const { code, output } = await run(line, on)
  expect(code, output).toBe(wanted)
  return output.replace(/\s+/g, ' ')
}

/** The client ends at its first error, which fails the test. */
async function whileWriting<T>(what: string, work: () => Promise<T>): Promise<T> {
  const accounts = 'cat /etc/passwd /etc/group'
  const before = await lab.sh('n1', accounts)
  await writer.untilWriting()
  writer.takePauseMs()
  const beganMs = performance.now()
  const result = await work()
  await writer.untilWriting()
  const pause = seconds(writer.takePauseMs())
  report(`${what}: ${seconds(performance.now() - beganMs)}; the longest wait of the client was ${pause}`)
  expect(await lab.sh('n1', accounts)).toBe(before)
  expect(await untilWell(lab)).toBe('n1')
  return result
}

/** Other accounts get the numbers of that one: a service that runs, and a group with a program that has its rights. */
async function takeNumbersOf(account: string): Promise<void> {
  const [uid, gid] = (await lab.sh('n1', `id -u ${account}; id -g ${account}`)).split('\n')
  await lab.sh(
    'n2',
    `set -e; groupadd --system -g ${gid} guards; useradd --system -u ${uid} -g guards clock
    install -o clock -g guards -m 640 /dev/null /var/lib/clock; install -g guards -m 2755 /bin/true /usr/local/bin/guard
    printf '[Service]\\nUser=clock\\nExecStart=/bin/sleep 1d\\n' >/etc/systemd/system/clock.service; systemctl start clock`,
  )
}

async function expectOthersWhole(): Promise<void> {
  const look = `stat -c '%U %G %a' /var/lib/clock /usr/local/bin/guard; stat -c %U:%G /proc/$(systemctl show --value -p MainPID clock)`
  expect(await lab.sh('n2', look)).toBe('clock guards 640\nroot guards 2755\nclock:guards')
}

async function cutSurvivor(): Promise<readonly string[]> {
  await lab.sh('n2', 'sync')
  await lab.control('crash', 'n1')
  const serves = async () => (await lab.sh('n2', 'ip -4 -o addr show')).includes(' 10.77.0.100/')
  await until('the group on n2', patienceMs, serves, 1_000)
  return [...writer.confirmed]
}

/** On these machines, tandem-beat can need a deadtime for its restart. The active node would then switch the waiting one off. */
async function upgrade(): Promise<void> {
  await type('tandem disarm --for 30m --reason upgrade && tandem maintenance on --for 30m --reason upgrade')
  const steps = `dpkg --install /lab/host${inject('deb')} && systemctl restart tandemd && systemctl restart tandem-beat && sync`
  for (const guest of ['n2', 'n1'] as const) await lab.sh(guest, steps, patienceMs)
  await type('tandem maintenance off && tandem arm')
  expect(await untilWell(lab)).toBe('n1')
}

describe('PostgreSQL with power switches', { ...needs(...forRecipes), timeout: limitMs }, () => withPostgresql())

describe(
  'PostgreSQL in a pair that the last release has made',
  { ...needs(...forRecipes, 'long form', history(latestRelease)), timeout: limitMs },
  () => withPostgresql(latestRelease),
)

function withPostgresql(madeBy?: Release): void {
  endAtFirstFailure(() => printDiagnosis(lab), patienceMs)
  afterAll(() => lab?.close())

  const psql = (guest: GuestName, text: string) => lab.sh(guest, `cd /; runuser -u postgres -- psql -qAt -c "${text}"`)
  const inserts = `printf '%s\\n' 'INSERT INTO notes VALUES (gen_random_uuid()) RETURNING id \\watch 0.1' |
    psql -qAt -v ON_ERROR_STOP=1 'host=10.77.0.100 user=app dbname=postgres' 2>&1; echo ended`

  function startClient(): void {
    const { add, fail } = writer
    const client = ['chroot', treeWith('postgresql'), 'env', 'LC_ALL=C', 'sh', '-c', inserts]
    lab.runOnNetwork(client, line => (/^[\da-f-]{36}$/.test(line) ? add(line) : line !== '' && fail(line)))
  }

  test('an empty machine with other uids and another disk takes the place of a lost one', async () => {
    await boot('postgresql', false, madeBy && packageOf(madeBy))
    await lab.sh('n1', 'echo host all app 10.77.0.0/24 trust | tee -a /etc/postgresql/*/main/pg_hba.conf')
    await psql('n1', 'CREATE ROLE app LOGIN; CREATE TABLE notes (id uuid PRIMARY KEY); GRANT ALL ON notes TO app')
    const switches =
      '--fence n1=10.77.0.201 --fence n2=10.77.0.202 --fence-user ha --fence-password-file /root/password'
    await type(`${setup} --service postgresql ${switches}`)
    if (madeBy) await upgrade()
    startClient()
    await writer.untilWriting()
    await emptyMachine('postgresql "^postgresql-[0-9]+$" postgresql-common')
    await lab.sh('n2', 'userdel postgres; rm -rf /var/lib/postgresql /etc/postgresql /run/postgresql')
    await takeNumbersOf('postgres')
    const said = await whileWriting('a lost node', () => type(`${replace} --disk /dev/ubdc`))
    expect(said).toMatch(/give the user clock and its files the uid \d+.*n2 has a full copy.*is not tried on n2/)
    expect(await lab.sh('n2', 'id postgres; drbdadm sh-ll-dev r0')).toBe(
      `${await lab.sh('n1', 'id postgres')}\n/dev/ubdc`,
    )
    await expectOthersWhole()
    expect(await type(`${replace} --disk /dev/ubdc`)).toContain('Nothing to do')
  })

  test('after a power loss of the survivor, the new node has each confirmed row', async () => {
    const confirmed = await cutSurvivor()
    const stored = new Set((await psql('n2', 'SELECT id FROM notes')).split('\n'))
    expect(confirmed.length).toBeGreaterThan(100)
    expect(confirmed.filter(id => !stored.has(id))).toEqual([])
    report(`all ${confirmed.length} rows are there`)
  })

  test('the former survivor returns', needs('long form'), async () => {
    await lab.control('start', 'n1')
    if ((await untilWell(lab)) === 'n2') await lab.sh('n2', 'tandem move main --to n1', patienceMs)
    writer = newWriter()
    startClient()
  })

  test('the living node gets a new disk, as the manual says', needs('long form'), async () => {
    await lab.sh('n2', 'drbdadm detach r0')
    const adapt = (text: string) =>
      text.replaceAll('alpha', 'n1').replaceAll('beta', 'n2').replaceAll('--disk /dev/vdc', '--disk /dev/ubdb --yes')
    const page = openPage('docs/tasks/second-year.md', (_, line) => run(line), { sections: ['A lost disk'], adapt })
    await whileWriting('a new disk', () => page.playAll())
    expect(await lab.sh('n1', 'grep "on n2" /etc/drbd.d/r0.res')).toContain('/dev/ubdb')
  })

  test('a copy with writes of its own is overwritten only by order', needs('long form'), async () => {
    await lab.sh(
      'n2',
      `set -e; systemctl stop tandemd; drbdadm down r0; sed -i.good '/fenc/d' /etc/drbd.d/r0.res
      drbdadm up r0; drbdadm disconnect r0; drbdadm primary --force r0; mount /dev/drbd0 /mnt; echo own >/mnt/own; umount /mnt
      drbdadm down r0; mv /etc/drbd.d/r0.res.good /etc/drbd.d/r0.res; systemctl start tandemd`,
    )
    await until('the split brain', patienceMs, async () => (await statusOn('n1')).drbd[0].splitBrain, 1_000)
    const [, order] = /may have writes of its own.*type: (.*--accept-data-loss --reason WHY)/.exec(
      await type(replace, 4),
    )!
    expect(await whileWriting('a split brain', () => type(`${order} --yes`))).toContain('give up its copy of r0')
  })

  test('a restored node gets a new copy', needs('long form'), async () => {
    await backUp('whole')
    const counted = performance.now() + 20_000 // a restore within two turns of the counters goes unnoticed
    await until('more turns', patienceMs, async () => performance.now() > counted)
    await restore('whole')
    await until('the invalid copy', patienceMs, async () => (await statusOn('n1')).groups[0].invalidOn, 1_000)
    expect(await whileWriting('a restore', () => type(replace))).toContain('give up its copy of r0')
  })

  test('a node with a new address keeps its copy', needs('long form'), async () => {
    const move = 'ip addr del 10.77.1.2/24 dev eth1; ip addr add 10.77.1.22/24 dev eth1'
    await lab.sh('n2', `systemctl stop tandemd; drbdadm down r0; ${move}`)
    expect(await whileWriting('a new address', () => type(replace))).not.toContain('give up its copy')
    for (const guest of ['n1', 'n2'] as const)
      expect(await lab.sh(guest, 'grep -lF 10.77.1.22 /etc/drbd.d/r0.res /etc/ha.d/ha.cf | wc -l')).toBe('2')
  })
}

describe('a pair that a person has made', { ...needs(...forRecipes), timeout: limitMs }, () => {
  endAtFirstFailure(() => printDiagnosis(lab), patienceMs)
  afterAll(() => lab?.close())

  const resource = (nth: number, disk: string): string => `resource r${nth} {
  device /dev/drbd${nth}; disk ${disk}; meta-disk internal; # of both nodes
  on n1 { address 10.77.1.1:779${nth}; }
  on n2 { address 10.77.1.2:779${nth}; }
}`
  const files = `cat >/etc/drbd.d/data.res <<END\n${resource(0, '/dev/ubdb')}\n${resource(1, '/dev/ubdc')}\nEND
    cd /etc/ha.d; printf 'auth 1\\n1 sha256 %s\\n' ${'0123456789abcdef'.repeat(4)} | install -m 600 /dev/stdin authkeys
    printf 'node n1 n2\\nucast eth0 10.77.0.1\\nucast eth0 10.77.0.2\\nping 10.77.0.254\\ndeadtime 10\\nauto_failback off\\nunfenced_takeover yes\\n' >ha.cf
    echo n1 drbddisk::r0 Filesystem::/dev/drbd0::/srv/a::ext4 drbddisk::r1 Filesystem::/dev/drbd1::/srv/b::ext4 10.77.0.100/24/eth0 >haresources
    mkdir /srv/a /srv/b; modprobe drbd; drbdadm create-md --force all; drbdadm up all`

  test('with two resources in one file gets a new node, which has the data of both', async () => {
    await boot('nfs-kernel-server', false)
    await lab.sh('n2', `dpkg --install /lab/host${inject('deb')}`, patienceMs)
    for (const guest of ['n1', 'n2'] as const) await lab.sh(guest, `set -e; ${files}`, patienceMs)
    const fill = `drbdadm wait-connect r$n; drbdadm new-current-uuid --clear-bitmap r$n/0; drbdadm primary r$n; mkfs.ext4 -q /dev/drbd$n`
    await lab.sh('n1', `set -e; for n in 0 1; do ${fill}; drbdadm secondary r$n; done`, patienceMs)
    for (const guest of ['n1', 'n2'] as const) await lab.sh(guest, 'systemctl enable --now tandemd', patienceMs)
    await lab.sh(
      'n1',
      'until mountpoint -q /srv/b; do sleep 1; done; echo a >/srv/a/file; echo b >/srv/b/file',
      limitMs,
    )
    await lab.switchOff('n2')
    copyImages('.new', '')
    await lab.control('start', 'n2')
    await lab.sh('n2', 'until systemctl is-active -q multi-user.target 2>/dev/null; do sleep 1; done', patienceMs)
    // The larger disk is that of r1.
    expect(await type(`${replace} --disk r0=/dev/ubdc --disk r1=/dev/ubdb`, 4)).toMatch(/ubdb/)
    await type(`${replace} --disk r0=/dev/ubdb --disk r1=/dev/ubdc`)
    await lab.sh('n1', 'sync; tandem standby', patienceMs)
    expect(await lab.sh('n2', 'until mountpoint -q /srv/b; do sleep 1; done; cat /srv/[ab]/file', limitMs)).toBe('a\nb')
  })
})

describe('NFS with a witness', { ...needs(...forRecipes), timeout: limitMs }, () => {
  endAtFirstFailure(() => printDiagnosis(lab), patienceMs)
  afterAll(() => lab?.close())

  const writes = `use IO::Handle; $| = 1;
open my $file, '>', '/mnt/files/records' or die "open: $!";
for (my $n = 1; ; $n++) { syswrite($file, "$n\\n") or die "write: $!"; $file->sync or die "fsync: $!"; print "$n\\n"; select undef, undef, undef, 0.1 }`

  test('an empty machine with other uids and another disk takes the place of a lost one, and is tried', async () => {
    await boot('nfs-kernel-server', true)
    // The root of a guest is an overlay, which cannot be exported. So the export begins to work only on the new disk.
    await lab.sh(
      'n1',
      `set -e; sed -i s/^n1,n2/n1,n2,client/ /root/.ssh/known_hosts; useradd --system -U files; install -d -o files -g files /srv/files/export
      echo "/srv/files/export 10.77.0.0/24(rw,sync,fsid=0,no_subtree_check,all_squash,anonuid=$(id -u files),anongid=$(id -g files))" >>/etc/exports`,
    )
    await type(`${setup} --mount /srv/files --service nfs-server --witness client`)
    await lab.sh('client', 'mkdir /mnt/files; mount -t nfs4 -o hard,timeo=100 10.77.0.100:/ /mnt/files', patienceMs)
    let rest = ''
    const onStdout = (data: Buffer): void => {
      const lines = (rest + data).split('\n')
      rest = lines.pop()!
      for (const line of lines) writer.add(line)
    }
    void lab
      .exec('client', ['perl', '-e', writes], { timeout: 0, onStdout })
      .then(({ stderr }) => stderr, String)
      .then(writer.fail)
    await writer.untilWriting()
    await emptyMachine('nfs-kernel-server')
    await takeNumbersOf('files')
    await lab.sh('n2', 'useradd --system -U -u 777 files; mkfs.ext4 -q /dev/ubdc')
    expect(await type(`${replace} --disk /dev/ubdc`, 4)).toContain('is not empty')
    await whileWriting('a lost node', () => type(`${replace} --disk /dev/ubdc --erase`))
    expect(await lab.sh('n2', 'id files')).toBe(await lab.sh('n1', 'id files'))
    await expectOthersWhole()
    expect(await type(`${replace} --prove`)).toContain('The service has worked on both nodes')
    expect(await untilWell(lab)).toBe('n1')
  })

  test('after a power loss of the survivor, the new node has each confirmed record', async () => {
    const confirmed = await cutSurvivor()
    await writer.untilWriting()
    const stored = await lab.sh('n2', 'cat /srv/files/export/records')
    expect(confirmed.length).toBeGreaterThan(100)
    expect(stored.split('\n').slice(0, confirmed.length)).toEqual(confirmed)
    report(`all ${confirmed.length} records are there`)
  })
})

test('a service that does not start with the new number of its account is named', {
  ...needs(...forRecipes, 'systemd-container'),
  timeout: limitMs,
}, async () => {
  const hosts = await openContainers(debianWith([], ['mariadb-server', 'mariadb-backup']), { n1: 'alpha', n2: 'beta' })
  onTestFinished(hosts.close)
  writeFileSync(join(hosts.share, 'renumber'), shell('renumber-account'))
  await hosts.sh(
    'n2',
    `set -e; useradd --system -u 700 chime
    printf '[Service]\\nUser=chime\\nExecStartPre=sh -c "id -u | grep -qx 700"\\nExecStart=sleep 1d\\n' >/etc/systemd/system/chime.service; systemctl start chime`,
  )
  expect(await hosts.sh('n2', 'sh -e /share/renumber passwd chime 701 2>&1; echo exit $?')).toMatch(
    /chime.service does not start now that chime has the number 701.*\nexit 1$/,
  )
})
