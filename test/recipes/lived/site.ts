/** alpha and beta as containers with systemd, apt and ssh, an empty disk each, and a stand-in for DRBD. */
import { copyFileSync, existsSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { execa } from 'execa'
import { diskFolder } from '../../../scripts/debSystem.mjs'
import { inNetwork } from '../../hosts/place.ts'
import { type GuestName, guests } from '../../lab/lab.ts'
import { getProduct } from '../../mysql/products.ts'
import { type Containers, type Host, openContainers } from '../containers.ts'
import { debianWith } from '../debian.ts'
import { hostnames } from '../servers.ts'
import { type Product, products } from './products.ts'
import { traits } from './traits.ts'

/** Node.js must find /proc/drbd, which only the module could make. */
const withProcDrbd = `const fs = require('fs')
for (const name of ['existsSync', 'readFileSync', 'openSync']) {
  const real = fs[name]
  fs[name] = (path, ...more) => real(path === '/proc/drbd' ? '/etc/proc-drbd' : path, ...more)
}`

export const standIn = `cd /usr/local/sbin
for name in drbdadm drbdsetup; do install /stand-in/drbd.pl $name; done
printf '#!/bin/sh\\necho 8.4.11\\n' >modinfo; printf '#!/bin/sh\\n' >modprobe; chmod +x modinfo modprobe
echo 'version: 8.4.11 (api:1/proto:86-101)' >/etc/proc-drbd; cp /stand-in/proc.cjs /etc/proc-drbd.cjs
cat >preload-drbd <<'END'
file=/usr/lib/tandem/bin/modules/find-node.sh
[ ! -e $file ] || grep -q proc-drbd $file || echo '[ ! -e /etc/proc-drbd.cjs ] || export NODE_OPTIONS=--require=/etc/proc-drbd.cjs' >>$file
END
sh preload-drbd; echo 'post-invoke=sh /usr/local/sbin/preload-drbd' >/etc/dpkg/dpkg.cfg.d/preload-drbd
# The last release runs on the Node.js of Debian.
if [ ! -e /usr/lib/node ]; then
  mv /usr/bin/node /usr/lib/node; printf '#!/bin/sh\\nexec /usr/lib/node --require /etc/proc-drbd.cjs "$@"\\n' >/usr/bin/node; chmod +x /usr/bin/node
fi`

export const network = `sed -i '/^127.0.1.1/d; /^10.77.0.[12]\\s/d; /localhost/d' /etc/hosts; printf '127.0.0.1 localhost\\n10.77.0.1 alpha\\n10.77.0.2 beta\\n' >>/etc/hosts
sed -i 's/^n1,n2/alpha,beta/' /root/.ssh/known_hosts
ip route replace default via 10.77.0.254
systemctl is-system-running --wait >/dev/null || :`

/** The hosts cannot reach the archive, so all packages that setup or a trait may install are in their cache. */
export function treeOf(product: Product): string {
  const isNagios = product === products.nagios
  const parts = [
    ...(isNagios ? [product] : [products.postgresql, products.mariadb]),
    ...traits.filter(({ kinds }) => kinds.includes('nagios') === isNagios),
  ]
  const cached = [...new Set(parts.flatMap(({ packages = [] }) => packages)), 'locales'].sort()
  return debianWith(['drbd-utils', 'rsync', 'cron', 'openssl', 'acl', 'strace'], cached)
}

function bindsFor(product: Product): string[] {
  if (product !== products.mysql) return []
  const mysql = getProduct('mysql-8.4')
  if (typeof mysql === 'string') throw new Error(mysql)
  return [`--bind-ro=${mysql.home}:/opt/mysql`]
}

/** The files that the installation of a product adds. They are made once and reused. */
export async function layerOf(product: Product): Promise<string> {
  const layer = `${treeOf(product)}-${product.unit}`
  if (existsSync(layer)) return layer
  const containers = await openContainers(treeOf(product), hostnames, { more: () => bindsFor(product) })
  try {
    await containers.sh(
      'n1',
      `set -e; export DEBIAN_FRONTEND=noninteractive; ${product.install}\nsystemctl stop ${product.stops}`,
    )
    await containers.crash('n1')
    await execa('cp', ['-aT', containers.changesOf('n1'), `${layer}.new`])
    renameSync(`${layer}.new`, layer)
    return layer
  } finally {
    await containers.close()
  }
}

export interface Site {
  /** The paths of the empty disk, and of the package of Tandem. */
  readonly disk: string
  readonly deb: string
  /** On containers: a folder of this machine that the hosts see as /share. */
  readonly share?: string
  readonly containers?: Containers
  /** Programs start twenty times slower than on a real server. */
  readonly isSlow?: true
  /** Returns the output. Throws if the command fails. */
  sh(host: GuestName, command: string): Promise<string>
  /** Returns the exit code. */
  type(host: GuestName, line: string, onOutput: (text: string) => void): Promise<number | undefined>
  /** The words that run these in the network of the clients. */
  outside(words: string[]): readonly string[]
  /** Replaces beta by a copy of alpha. Its service is stopped meanwhile. */
  clone(): Promise<void>
  /** What the replicated disk had not been told to keep is lost. */
  cutPower(host: GuestName): Promise<void>
  close(): Promise<void>
}

/** EXT4_IOC_SHUTDOWN, without writing the journal. */
const dropUnwritten = `for folder in $(findmnt -no TARGET /dev/drbd0); do
  perl -e 'open my $in, "<", $ARGV[0] or die; my $how = pack "L", 2; ioctl $in, 0x8004587d, $how or die $!' "$folder"
done`

interface Other {
  /** The files of the hosts, with the product installed. */
  readonly tree?: string
  /** The host gamma, which has no disk. */
  readonly hasThird?: boolean
}

export async function openSite(product: Product, deb: string, isBare: boolean, other: Other = {}): Promise<Site> {
  const layer = other.tree === undefined ? await layerOf(product) : undefined
  const dir = mkdtempSync(join(diskFolder(), 'tandem-lived-'))
  const loops: string[] = []
  let containers: Containers | undefined
  async function close() {
    await containers?.close()
    for (const loop of loops) await execa('losetup', ['--detach', loop])
    rmSync(dir, { recursive: true })
  }
  try {
    for (const name of ['n1', 'n2', 'shared', 'volume']) {
      const attach = 'truncate -s 1G "$1"; losetup --find --show "$1"'
      loops.push((await execa('sh', ['-ec', attach, 'sh', join(dir, `${name}.disk`)])).stdout)
    }
    writeFileSync(join(dir, 'device'), (await execa('stat', ['-c', '%Hr %Lr', loops[2]!])).stdout)
    writeFileSync(join(dir, 'proc.cjs'), withProcDrbd)
    copyFileSync(join(import.meta.dirname, 'drbd.pl'), join(dir, 'drbd.pl'))
    copyFileSync(deb, join(dir, 'tandem.deb'))
    const more = (host: Host) => [
      '--timezone=off',
      `--bind=${dir}:/stand-in`,
      ...(host === 'n3' ? [] : [`--bind=${loops[guests.indexOf(host)]}:/dev/vdb`]),
      ...(host === 'n1' ? [`--bind=${loops[3]}:/dev/vdc`] : []),
      ...bindsFor(product),
    ]
    const names = { ...hostnames, ...(other.hasThird && { n3: 'gamma' }) }
    const own = await openContainers(other.tree ?? treeOf(product), names, {
      more,
      layers: { n1: layer, ...(!isBare && { n2: layer }) },
    })
    containers = own
    await Promise.all(guests.map(host => own.sh(host, `set -e; ${network}\n${standIn}`)))
    const boot = async (host: GuestName) => {
      await own.boot(host)
      await own.sh(host, network)
    }
    return {
      disk: '/dev/vdb',
      deb: '/stand-in/tandem.deb',
      share: own.share,
      containers: own,
      sh: own.sh,
      async type(host, line, onOutput) {
        const [file, ...words] = own.enter(host)
        const options = { reject: false, all: true, stdin: 'ignore', timeout: 900_000 } as const
        const child = execa(file!, [...words, 'env', 'HOME=/root', 'sh', '-c', line], options)
        child.all.on('data', data => onOutput(String(data)))
        return (await child).exitCode
      },
      outside: words => inNetwork(own.lan, words),
      close,
      async clone() {
        await Promise.all([own.crash('n2'), own.sh('n1', `systemctl stop ${product.stops}`)])
        await execa('sh', ['-ec', 'rm -r "$2"; cp -aT "$1" "$2"', 'sh', own.changesOf('n1'), own.changesOf('n2')])
        await Promise.all([boot('n2'), own.sh('n1', `systemctl start ${product.unit}`)])
      },
      async cutPower(host) {
        await own.sh(host, dropUnwritten)
        await own.crash(host)
        rmSync(join(dir, hostnames[host]), { force: true })
      },
    }
  } catch (error) {
    await close()
    throw error
  }
}
