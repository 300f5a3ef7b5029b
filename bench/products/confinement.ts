/** Keeps the daemons of other products from changing or restarting this machine. */
import { type Host, runIn, spawnIn } from '../../test/hosts/host.ts'

/**
 * Until its next boot, the host can write only to its own /run and /dev/shm, its network settings, and these folders, which are
 * empty. Pacemaker reboots through /proc/sysrq-trigger when it panics, and corosync may move itself to the root cgroup.
 * With `bind`, a remount changes only the view of this host.
 * @param shared a folder of this machine that stays writable too
 */
export async function seal(host: Host, ownFolders: readonly string[] = [], shared = ''): Promise<void> {
  const script = `
    shared=$1; shift
    [ -z "$shared" ] || mount --bind "$shared" "$shared"
    for folder; do mount -t tmpfs -o mode=755 tmpfs "$folder"; done
    mount --bind /proc/sys /proc/sys
    mount --bind /proc/sys/net /proc/sys/net
    [ ! -e /proc/sysrq-trigger ] || mount --bind /proc/sysrq-trigger /proc/sysrq-trigger
    findmnt --list --noheadings --output TARGET | sort -u | while read -r target; do
      case " /proc /proc/sys/net /run /dev/shm $shared $* " in *" $target "*) continue ;; esac
      # A mount that another one hides cannot be reached.
      ! mountpoint -q "$target" || mount -o remount,bind,ro "$target"
    done`
  await runIn(host, ['sh', '-ec', script, 'sh', shared, ...ownFolders])
}

const dangerous = '-sys_boot,-sys_module,-sys_time,-sys_rawio,-sys_admin,-mknod'

/** Starts a daemon in a sealed host, without the rights to reboot, load modules, set the clock, or mount. */
export function spawnConfined(host: Host, argv: readonly string[], log: string): void {
  spawnIn(host, ['setpriv', '--bounding-set', dangerous, '--inh-caps', dangerous, ...argv], log)
}

/** Creates a file in a folder that only the host sees. */
export async function putFile(host: Host, path: string, text: string): Promise<void> {
  await runIn(host, ['sh', '-ec', 'printf %s "$1" >"$2"', 'sh', text, path])
}
