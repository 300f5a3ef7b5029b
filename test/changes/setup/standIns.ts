/**
 * Two hosts for `tandem setup --disk`, each in namespaces of its own, with a real disk, file system, rsync and wipefs. Scripts take
 * the place of systemd, DRBD and tandemd. The service `shop` writes a record before each command that reaches its host.
 */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { execa } from 'execa'
import { limited, type RunOptions } from '../../../src/remote/remote.ts'
import { runProgram } from '../../../src/system/runProgram.ts'
import { streamProgram } from '../../../src/system/streaming.ts'
import { systemctl } from '../../hosts/systemctl.ts'

export const forStandIns = ['root', 'util-linux', 'mount', 'iproute2', 'e2fsprogs', 'rsync', 'drbd-utils']

const units = {
  each: 'enabled=/etc/units/$unit',
  start: `[ ! -e /etc/units/$unit.masked ] || { echo "Unit $unit is masked" >&2; exit 1; }
    runs && return
    path=$(sed -n s/^AssertPathIsMountPoint=//p /etc/systemd/*/$unit.service.d/*.conf 2>/dev/null)
    [ -z "$path" ] || mountpoint -q "$path" || { echo "Assertion failed on job for $unit" >&2; exit 1; }
    if [ $unit = tandemd ] && [ "$(uname -n)" = alpha ]; then
      [ -e /etc/ha.d/ha.cf ] || return 0
      drbdadm primary && mount /dev/drbd0 /srv/shop && : >/run/units/shop || exit 1
    fi
    : >/run/units/$unit`,
  properties: { Id: 'echo $unit.service' },
  verbs: {
    'list-unit-files': 'echo shop.service enabled',
    mask: ': >/etc/units/$unit.masked',
    unmask: 'rm -f /etc/units/$unit.masked',
  },
}

/** The real drbdmeta writes the signature. A primary is the disk itself. A copy that has had data has its generations in a file. */
const drbdadm = `case $1 in
  dump | sh-*) exec /usr/sbin/drbdadm "$@" ;;
  get-gi) cat /etc/generations 2>/dev/null || drbdmeta --force 250 v08 "$(/usr/sbin/drbdadm sh-ll-dev r0)" internal get-gi ;;
  adjust) cp /etc/drbd.d/r0.res /run/r0.res ;;
  create-md) rm -f /etc/generations; drbdmeta --force 250 v08 /dev/shared internal create-md 2>/dev/null ;;
  primary) ln -sf shared /dev/drbd0 ;;
  secondary) rm /dev/drbd0 ;;
  role) [ -e /dev/drbd0 ] && echo Primary/Secondary || echo Secondary/Secondary ;;
  cstate) echo Connected ;;
esac`

const status = {
  state: 'ok',
  problems: [],
  groups: [{ name: 'main', state: 'running', on: ['alpha'] }],
  drbd: [{ resource: 'r0', disk: 'UpToDate', peers: [{ disk: 'UpToDate' }] }],
}

const programs = {
  systemctl: systemctl(units),
  drbdadm,
  tandem: `case $1 in check) echo '{"problems":[]}' ;; status) [ -e /run/units/tandemd ] && echo '${JSON.stringify(status)}' ;; esac`,
  'dpkg-query': 'case $* in *tandem) echo installed 1 ;; esac',
  // The other file systems are those of the machine that runs the test.
  df: '[ "$1" = --local ] || exec /bin/df "$@"; echo own ext4 /srv; echo own ext4 /etc/shop',
  modinfo: 'echo 8.4.11',
  modprobe: ':',
  sync: ':',
}

const prepare = `dir=$1 disk=$2 number=$3
hostname "$4"
mount -t tmpfs tmpfs "$dir/own"; cd "$dir/own"
mkdir etc etc.work dev
mount -t overlay overlay -o lowerdir=/etc,upperdir=etc,workdir=etc.work /etc
for top in /run /var/lib; do mount -t tmpfs tmpfs $top; done
mount --bind "$dir/srv" /srv; mount --bind "$dir/bin" /usr/local/sbin
cp -a /dev/null /dev/zero /dev/urandom /dev/stdin /dev/fd "$disk" dev; ln -s "$disk" dev/shared; mount --bind dev /dev
rm -rf /etc/ha.d /etc/drbd.d /etc/fstab
mkdir -p /run/systemd/system /run/units /run/lock /var/lib/drbd /etc/units /etc/ha.d /etc/shop /srv/shop/orders
echo 'include "drbd.d/*.res";' >/etc/drbd.conf
ip link add eth0 up type veth peer name wire; ip link set wire up; ip addr add 10.0.0.$number/24 dev eth0
echo "shop:x:777:777::/srv/shop:/bin/false" >>/etc/passwd; echo shop:x:777: >>/etc/group
echo "of $4" >/etc/shop/shop.conf; echo "old data of $4" >/srv/shop/orders/old; chown -R shop:shop /srv/shop
: >/etc/units/shop; : >/run/units/shop
echo ready; exec cat`

/** All records have one size, so only its time shows that the file `last` has changed. Two commands may come at once. */
const write = `if [ -e /run/units/shop ] && flock 9 && echo "$1" >>/srv/shop/records; then echo "$1" >/srv/shop/last; echo "$1" >&9; fi 9>>"$2"
shift 2; exec "$@"`

const boot = `umount /run/tandem-setup/disk /srv/shop 2>/dev/null
rm -rf /run/tandem-setup /run/units/* /dev/drbd0
for unit in shop tandemd; do [ ! -e /etc/units/$unit ] || systemctl start $unit 2>/dev/null; done; :`

export type StandIn = Awaited<ReturnType<typeof openStandIn>>

export async function openStandIn(name: 'alpha' | 'beta', megabytes = 64, number = name === 'alpha' ? 1 : 2) {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-stand-in-'))
  for (const folder of ['own', 'srv', 'bin']) mkdirSync(join(dir, folder))
  for (const [file, text] of Object.entries(programs))
    writeFileSync(join(dir, 'bin', file), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  const confirmedPath = join(dir, 'confirmed')
  writeFileSync(confirmedPath, '')
  const attach = 'truncate -s "$2"M "$1"; losetup --find --show "$1"'
  const disk = (await execa('sh', ['-ec', attach, 'sh', join(dir, 'disk'), `${megabytes}`])).stdout
  const words = ['sh', '-ec', prepare, 'sh', dir, disk, `${number}`, name]
  const holder = spawn('unshare', ['--mount', '--uts', '--net', ...words], { stdio: ['pipe', 'pipe', 'inherit'] })
  const ended = once(holder, 'close')
  const close = async () => {
    holder.stdin.end()
    await ended
    await execa('losetup', ['--detach', disk])
    rmSync(dir, { recursive: true })
  }
  if (await Promise.race([ended.then(() => true), once(holder.stdout, 'data').then(() => false)])) {
    await close()
    throw new Error(`${name} cannot be prepared`)
  }
  const enter = ['nsenter', '-t', `${holder.pid}`, '--mount', '--uts', '--net']
  let count = 100_000
  const run = (argv: readonly string[], { input, timeoutMs = 60_000 }: RunOptions = {}) =>
    runProgram([...enter, 'sh', '-c', write, 'sh', `${count++}`, confirmedPath, ...limited(argv, timeoutMs)], input)
  async function sh(script: string) {
    const { code, stdout, stderr } = await runProgram([...enter, ...limited(['sh', '-c', script], 600_000)])
    if (code !== 0) throw new Error(`${name}: ${script}: exit code ${code}\n${stdout}${stderr}`)
    return stdout.trim()
  }
  return {
    name,
    run,
    stream: (argv: readonly string[]) => streamProgram([...enter, ...limited(argv, 600_000)]),
    sh,
    close,
    /** After a power cut. */
    boot: () => sh(boot),
    runsShop: async () => (await sh('ls /run/units')).split('\n').includes('shop'),
    /** The records that the service has written. */
    confirmed: () => readFileSync(confirmedPath, 'utf8').trim(),
  }
}
