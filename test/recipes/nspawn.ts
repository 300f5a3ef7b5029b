/** One container of systemd-nspawn, with its own systemd and control group, in a network namespace that exists already. */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { childrenOf, statOf } from '../hosts/processes.ts'
import { run, signal, until } from '../hosts/shell.ts'

export interface Container {
  readonly nspawn: ChildProcess
  /** Its systemd, as numbered outside. Undefined until that runs. */
  init(): number | undefined
  /** A power loss. Its files stay. */
  end(): Promise<void>
}

interface ContainerOptions {
  /** Its files; they are not changed. */
  readonly tree: string
  /** Its changes go to the folder `name` in here. It sees the folder `share` in here as /share. */
  readonly dir: string
  readonly name: string
  readonly hostname: string
  readonly netns: string
  /** More options of systemd-nspawn. */
  readonly more?: readonly string[]
}

const limitMs = 300_000

/** In a mount namespace of its own, so that it looks the same whichever version of control groups this machine uses. */
const withCgroups = (script: string, ...args: string[]): string[] => [
  ...['unshare', '--mount', 'sh', '-ec'],
  `mount -t tmpfs tmpfs /sys/fs/cgroup; mount -t cgroup2 cgroup2 /sys/fs/cgroup\n${script}`,
  'sh',
  ...args,
]

const bootScript = `name=$1 tree=$2 dir=$3 cgroup=/sys/fs/cgroup/$4 netns=$5 hostname=$6
shift 6
mkdir "$cgroup"; echo $$ >"$cgroup/cgroup.procs"
mount -t tmpfs tmpfs /run
cd "$dir/$name"
# xino: folders keep their inode numbers across a boot, as on a real disk.
mount -t overlay overlay -o "lowerdir=$tree,upperdir=upper,workdir=work,xino=on" root
echo "$hostname" >root/etc/hostname
grep -qsw "$hostname" root/etc/hosts || echo "127.0.1.1 $hostname" >>root/etc/hosts
exec systemd-nspawn --quiet --boot --directory=root --machine="$hostname" --register=no --keep-unit --link-journal=no --resolv-conf=off \\
  --console=passive --capability=CAP_NET_ADMIN --network-namespace-path="$netns" --bind-ro="$dir/share:/share" "$@"`

export function startContainer({ tree, dir, name, hostname, netns, more = [] }: ContainerOptions): Container {
  for (const part of ['upper', 'work', 'root']) mkdirSync(join(dir, name, part), { recursive: true })
  const cgroup = `${basename(dir)}-${name}`
  const [file, ...args] = withCgroups(bootScript, name, tree, dir, cgroup, netns, hostname, ...more)
  const env = {
    PATH: process.env['PATH'],
    SYSTEMD_NSPAWN_UNIFIED_HIERARCHY: '1',
    SYSTEMD_NSPAWN_API_VFS_WRITABLE: 'network', // the settings in /proc/sys/net, which belong to its own network
  }
  const nspawn = spawn(file!, args, { env, stdio: ['ignore', 'ignore', 'inherit'] })
  return {
    nspawn,
    init: () => childrenOf(nspawn.pid!).find(pid => statOf(pid)?.name === 'systemd'),
    async end() {
      const hasEnded = (): boolean => nspawn.exitCode !== null || nspawn.signalCode !== null
      await until(`the end of ${name}`, limitMs, () => {
        // Again and again, because a container that has only just been started has no process yet.
        if (!hasEnded()) for (const pid of childrenOf(nspawn.pid!)) signal(pid, 'SIGKILL')
        return hasEnded()
      })
      await run(withCgroups('find "/sys/fs/cgroup/$1" -type d -delete', cgroup), '', limitMs)
    },
  }
}
