/**
 * The hosts n1 and n2 as containers of systemd-nspawn: each has its own files, network and systemd. They share the kernel of this
 * machine, so programs start many times faster than in a virtual machine.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { execa } from 'execa'
import { diskFolder } from '../../scripts/debSystem.mjs'
import { inNetwork, newPlace, type Place } from '../hosts/place.ts'
import { peek, run, signal, until } from '../hosts/shell.ts'
import { type GuestName, guests } from '../lab/laboratory.ts'

export interface Containers {
  /** Has 10.77.0.254 and 10.77.1.254. Host nI has 10.77.K.I on ethK. */
  readonly lan: Place
  /** The network of each host. */
  readonly places: Readonly<Record<GuestName, Place>>
  /** The hosts see this folder as /share. */
  readonly share: string
  /** Runs a shell command, and returns its output. Throws if it fails. */
  sh(host: GuestName, command: string): Promise<string>
  /** The words that run the program after them on this host. */
  enter(host: GuestName): string[]
  /** A power loss. */
  crash(host: GuestName): Promise<void>
  boot(host: GuestName): Promise<void>
  /** Drops everything between the hosts, or ends that. */
  separate(is: boolean): Promise<void>
  close(): Promise<void>
}

const limitMs = 300_000
const networks = [0, 1]

/** In a mount namespace of its own, so that it looks the same whichever version of control groups this machine uses. */
const withCgroups = (script: string, ...args: string[]): string[] => [
  ...['unshare', '--mount', 'sh', '-ec'],
  `mount -t tmpfs tmpfs /sys/fs/cgroup; mount -t cgroup2 cgroup2 /sys/fs/cgroup\n${script}`,
  'sh',
  ...args,
]

const bootScript = `name=$1 tree=$2 dir=$3 cgroup=/sys/fs/cgroup/$4 netns=$5 hostname=$6
mkdir "$cgroup"; echo $$ >"$cgroup/cgroup.procs"
mount -t tmpfs tmpfs /run
cd "$dir/$name"
mount -t overlay overlay -o "lowerdir=$tree,upperdir=upper,workdir=work" root
echo "$hostname" >root/etc/hostname
grep -qsw "$hostname" root/etc/hosts || echo "127.0.1.1 $hostname" >>root/etc/hosts
exec systemd-nspawn --quiet --boot --directory=root --machine="$hostname" --register=no --keep-unit --link-journal=no --resolv-conf=off \\
  --console=passive --capability=CAP_NET_ADMIN --network-namespace-path="$netns" --bind-ro="$dir/share:/share"`

/** @param tree the files of both hosts; it is not changed. */
export async function openContainers(tree: string, hostnames = { n1: 'n1', n2: 'n2' }): Promise<Containers> {
  const dir = mkdtempSync(join(diskFolder(), 'tandem-containers-'))
  const lan = await newPlace()
  const places = { n1: await newPlace(), n2: await newPlace() }
  const running = new Map<GuestName, ChildProcess>()
  const cgroupOf = (host: GuestName): string => `${basename(dir)}-${host}`
  const ip = (place: Place, lines: readonly string[]): Promise<string> =>
    run(inNetwork(place, ['ip', '-batch', '-']), `${lines.join('\n')}\n`, limitMs)
  const childrenOf = (pid: number | undefined): number[] =>
    (peek(`/proc/${pid}/task/${pid}/children`) ?? '').split(' ').filter(Boolean).map(Number)
  const initOf = (host: GuestName): number | undefined =>
    childrenOf(running.get(host)?.pid).find(pid => peek(`/proc/${pid}/comm`) === 'systemd\n')

  const containers: Containers = {
    lan,
    places,
    share: join(dir, 'share'),
    enter: host => [
      ...['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'LC_ALL=C.UTF-8'],
      ...['nsenter', '-t', String(initOf(host)), '-m', '-u', '-i', '-n', '-p', '-r', '-w'],
    ],
    async sh(host, command) {
      const [file, ...words] = containers.enter(host)
      return (await execa(file!, [...words, 'sh', '-c', command], { timeout: limitMs })).stdout.trim()
    },
    async boot(host) {
      const place = places[host]
      await ip(
        lan,
        networks.flatMap(k => [
          `link add ${host}-${k} type veth peer name eth${k} netns ${place.pid}`,
          `link set ${host}-${k} master br${k} up`,
        ]),
      )
      await ip(
        place,
        networks.flatMap(k => [`addr add 10.77.${k}.${host[1]}/24 dev eth${k}`, `link set eth${k} up`]),
      )
      const [file, ...args] = withCgroups(bootScript, host, tree, dir, cgroupOf(host), place.netns, hostnames[host])
      const env = {
        PATH: process.env['PATH'],
        SYSTEMD_NSPAWN_UNIFIED_HIERARCHY: '1',
        SYSTEMD_NSPAWN_API_VFS_WRITABLE: 'network', // the settings in /proc/sys/net, which belong to its own network
      }
      const child = spawn(file!, args, { env, stdio: ['ignore', 'ignore', 'inherit'] })
      running.set(host, child)
      await until(`sshd on ${host}`, limitMs, () => {
        if (child.exitCode !== null) throw new Error(`systemd-nspawn has ended with ${child.exitCode}`)
        return initOf(host) !== undefined && containers.sh(host, 'systemctl is-active ssh').then(Boolean, () => false)
      })
    },
    async crash(host) {
      const child = running.get(host)
      if (child === undefined) return
      await ip(
        lan,
        networks.map(k => `link del ${host}-${k}`),
      )
      for (const pid of childrenOf(child.pid)) signal(pid, 'SIGKILL')
      await until(`the end of ${host}`, limitMs, () => child.exitCode !== null || child.signalCode !== null)
      running.delete(host)
      await run(withCgroups('find "/sys/fs/cgroup/$1" -type d -delete', cgroupOf(host)), '', limitMs)
    },
    async separate(is) {
      const ports = guests.flatMap(host => networks.map(k => `${host}-${k}`))
      await ip(
        lan,
        ports.map(port => `link set ${port} type bridge_slave isolated ${is ? 'on' : 'off'}`),
      )
    },
    async close() {
      for (const host of guests) await containers.crash(host).catch(error => console.error(String(error)))
      for (const place of [lan, places.n1, places.n2]) await place.close()
      rmSync(dir, { recursive: true, force: true })
    },
  }
  try {
    mkdirSync(containers.share)
    for (const host of guests)
      for (const part of ['upper', 'work', 'root']) mkdirSync(join(dir, host, part), { recursive: true })
    // A fixed hardware address, because a bridge would change it with its ports.
    const bridge = (k: number): string[] => [
      `link add br${k} address 02:00:00:77:0${k}:fe up type bridge`,
      `addr add 10.77.${k}.254/24 dev br${k}`,
    ]
    await ip(lan, networks.flatMap(bridge))
    await Promise.all(guests.map(containers.boot))
    return containers
  } catch (error) {
    await containers.close()
    throw error
  }
}
