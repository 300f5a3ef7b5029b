/**
 * With the default route on another interface, the kernel takes packets of far clients only if `rp_filter` is not strict. That
 * shows only after a take-over, so each node reports its setting, and `tandem status` compares them.
 */
import { closeSync, openSync, readSync } from 'node:fs'
import { readIfThere } from '../../system/optionalFiles.ts'

/** The interfaces of the IPv4 default routes. They come first in this file, which can be huge on a router. */
export function defaultDevices(): readonly string[] {
  try {
    const [file, start] = [openSync('/proc/net/route', 'r'), Buffer.alloc(1_024)]
    const text = start.toString('latin1', 0, readSync(file, start))
    closeSync(file)
    return [...text.matchAll(/^(\S+)\t0{8}(?:\t\S+){5}\t0{8}\t/gm)].map(([, device]) => device!)
  } catch {
    return []
  }
}

/** Undefined: the replies to far clients leave by this interface, or there are no such clients. */
export function filterOn(device: string, defaults: readonly string[]): 'looseFilter' | 'strictFilter' | undefined {
  if (defaults.length === 0 || defaults.includes(device)) return undefined
  const values = ['all', device].map(name => Number(readIfThere(`/proc/sys/net/ipv4/conf/${name}/rp_filter`) ?? 0))
  return Math.max(...values) === 1 ? 'strictFilter' : 'looseFilter'
}
