/** Debian 13 for ARM in QEMU. Its packages are only unpacked, so this machine need not be able to run their programs. */
import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { cached, once, run } from '../../scripts/debSystem.mjs'

/** The processor and the 16 KiB pages of a Raspberry Pi 5. */
export const architectures = {
  arm64: { qemu: 'qemu-system-aarch64', cpu: 'cortex-a76', kernel: 'linux-image-arm64-16k' },
}

const packages =
  '?essential,mount,kmod,busybox-static,systemd,systemd-sysv,systemd-container,dbus,libatomic1,libstdc++6,iproute2,nftables,iputils-ping'

/** It does what the scripts of the packages would do, and takes out what the kernel needs to find its disk. */
const makeDisk = `release=$1
for file in passwd group; do cp tree/usr/share/base-passwd/$file.master tree/etc/$file; done
ln -s mawk tree/usr/bin/awk
: >tree/etc/machine-id
depmod -b tree "$release"
mv "tree/boot/vmlinuz-$release" kernel
mkdir initrd
cp tree/usr/bin/busybox initrd
modprobe -d tree -S "$release" --show-depends -a virtio_mmio virtio_blk crc32c_generic ext4 |
  awk '$1 == "insmod" && !seen[$2]++ { print 100 + NR, $2 }' |
  while read -r place module; do xz -dcf "$module" >"initrd/$place.ko"; done
mkfs.ext4 -q -d tree disk 2G`

/** A folder with the kernel, the disk and the files of the initrd. It is made once and reused. */
const debianFor = architecture =>
  once(cached(`tandem-trixie-${architecture}-2`), folder => {
    const tree = join(folder, 'tree')
    mkdirSync(folder)
    const include = [packages, architectures[architecture].kernel].flatMap(list => list.split(','))
    const options = ['--mode=root', '--variant=extract', `--architectures=${architecture}`, '--skip=check/qemu']
    run('mmdebstrap', [...options, ...include.map(name => `--include=${name}`), 'trixie', tree])
    run('sh', ['-ec', makeDisk, 'sh', readdirSync(join(tree, 'usr/lib/modules'))[0]], { cwd: folder })
    rmSync(tree, { recursive: true })
  })

const init = `#!/busybox sh
/busybox mkdir -p /bin /dev /disk
/busybox --install -s /bin
for module in /*.ko; do insmod $module; done
mount -t devtmpfs dev /dev
mount -t ext4 /dev/vda /disk
cp -a /test /disk
mount --move /dev /disk/dev
exec switch_root /disk /bin/sh /test/start`

const start = script => `export PATH=/usr/sbin:/usr/bin
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t tmpfs tmp /tmp
mount -m -t devpts pts /dev/pts
cd /test
(set -e; ldconfig; systemd-sysusers 2>/dev/null; ${script})
echo "exit code $?"
busybox poweroff -f`

/**
 * Boots a machine without a network, and runs the shell script there, in a copy of `work`/test. Returns the lines of its console.
 * Its clock counts one nanosecond for each instruction, so the load on this machine changes no time there.
 */
export async function emulate(architecture, work, script) {
  const debian = debianFor(architecture)
  const { qemu, cpu } = architectures[architecture]
  cpSync(join(debian, 'initrd'), work, { recursive: true })
  writeFileSync(join(work, 'init'), init, { mode: 0o755 })
  writeFileSync(join(work, 'test/start'), start(script))
  run('sh', ['-ec', 'find init busybox *.ko test | cpio -o -H newc >initrd'], { cwd: work })
  const words = [
    ...`-M virt -cpu ${cpu} -m 2G -nic none -icount shift=0,sleep=off -nographic -no-reboot`.split(' '),
    ...['-kernel', 'kernel', '-initrd', join(work, 'initrd')],
    // With the same addresses at each start of a program, QEMU translates its code only once.
    ...['-append', 'console=ttyAMA0 quiet panic=-1 norandmaps'],
    ...['-drive', 'file=disk,format=raw,if=none,id=disk,snapshot=on', '-device', 'virtio-blk-device,drive=disk'],
  ]
  const lines = []
  for await (const line of execa(qemu, words, { cwd: debian, stdin: 'ignore', timeout: 3_600_000 })) {
    console.log(`${architecture}: ${line}`)
    lines.push(line.trimEnd()) // the console ends its lines with CR LF
  }
  return lines
}
