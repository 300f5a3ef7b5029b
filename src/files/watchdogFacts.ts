/** What this host shows of a watchdog device. The device is never opened, because that would start its timer. */
import { existsSync, realpathSync } from 'node:fs'
import { basename, join } from 'node:path'
import type { WatchdogFacts } from '../config/inputs.ts'
import { filesIn, readText } from '../system/optionalFiles.ts'
import { outputNow } from '../system/program.ts'

/** Reads what this host knows about a watchdog device. Tests pass another `root` folder. */
export function watchdogFacts(device: string, root = '/'): WatchdogFacts | undefined {
  if (!existsSync(join(root, device))) return undefined
  const read = (path: string): string => readText(join(root, path))
  const name = nameOf(join(root, device))
  const folder = '/etc/systemd/system.conf.d'
  const files = ['/etc/systemd/system.conf', ...filesIn(join(root, folder)).map(path => join(folder, basename(path)))]
  const written = files.map(read).join('\n')
  const last = (key: string): string | undefined =>
    [...written.matchAll(new RegExp(`^\\s*${key}\\s*=[^\\S\\n]*(\\S*)`, 'gm'))].at(-1)?.[1]
  const isOn = !/^(0\w*|off|)$/.test(last('RuntimeWatchdogSec') ?? '')
  const ofSystemd = last('WatchdogDevice') || '/dev/watchdog'
  return {
    ...driverFacts(name, root),
    isForSystemd: isOn && nameOf(join(root, ofSystemd)) === name,
    isVirtual: isVirtual(root),
  }
}

/** The kernel's name of a device. /dev/watchdog is another name of the first one. */
function nameOf(path: string): string {
  const name = basename(existsSync(path) ? realpathSync(path) : path)
  return name === 'watchdog' ? 'watchdog0' : name
}

function driverFacts(name: string, root: string): Pick<WatchdogFacts, 'isHardware' | 'cannotStop'> {
  const entry = join(root, '/sys/class/watchdog', name)
  const ipmi = join(root, '/sys/module/ipmi_watchdog')
  // ipmi_watchdog has no entry. If it has taken /dev/watchdog, the kernel numbers the other drivers from 1.
  if (name === 'watchdog0' && !existsSync(entry) && existsSync(ipmi))
    return {
      isHardware: readText(`${ipmi}/parameters/action`).trim() !== 'none',
      cannotStop: /^[1Y]/.test(readText(`${ipmi}/parameters/nowayout`)),
    }
  return {
    isHardware: /^(?!Software Watchdog)./.test(readText(`${entry}/identity`)),
    cannotStop: readText(`${entry}/nowayout`).trim() === '1',
  }
}

/** Files that show the usual virtual machines. Only x86 has the flag of the processor. */
const signsOfVirtual: readonly (readonly [string, RegExp])[] = [
  ['/proc/cpuinfo', /^flags\b.*\bhypervisor\b/m],
  ['/sys/class/dmi/id/sys_vendor', /^(QEMU|VMware)/],
  ['/proc/device-tree/compatible', /dummy-virt/],
]

function isVirtual(root: string): boolean {
  if (signsOfVirtual.some(([path, sign]) => sign.test(readText(join(root, path))))) return true
  return outputNow(join(root, '/usr/bin/systemd-detect-virt'), ['--vm'], { timeout: 5_000 }) !== undefined
}
