/** Lets a server listen on an address that its host lacks: the service address on the other node, or its own before the network is up. */
import { isIpv4, isIpv6 } from '../../common/addresses.ts'
import { isWildcard } from '../../common/listening.ts'
import type { Machine } from './machine.ts'
import { withTrust } from './shell.ts'
import { isTrue, readTexts, restoreLine, type Step, script, undoneBy, writeFiles } from './steps.ts'

/** It counts after /etc/sysctl.conf. */
export const bindFile = '/etc/sysctl.d/zz-tandem.conf'

const isMovable = (word: string): boolean => !isWildcard(word) && !/^(127\.|::1$)/.test(word)

/** None if the machine has that setting, also after a boot, or if these addresses need none. */
export async function freeBindSteps({ remote, name }: Machine, addresses: readonly string[]): Promise<Step[]> {
  const [before] = await readTexts(remote, [bindFile])
  const families = Object.entries({ ipv4: isIpv4, ipv6: isIpv6 }).flatMap(([family, is]) =>
    addresses.filter(isMovable).some(is) || before?.includes(family) ? family : [],
  )
  const names = families.map(family => `net.${family}.ip_nonlocal_bind`)
  const paths = names.map(one => `/proc/sys/${one.replaceAll('.', '/')}`)
  const text = `# Written by Tandem. A database server names the service address, and must also start without it.\n${names.map(one => `${one} = 1\n`).join('')}`
  const off: string[] = []
  for (const path of paths) if (!(await isTrue(remote, 'grep -qx 1 "$1"', [path]))) off.push(path)
  if (names.length === 0 || (before === text && off.length === 0)) return []
  const set = (value: number): string => `for path; do echo ${value} >"$path"; done`
  return [
    {
      node: name,
      says: `set ${names.join(' and ')} in ${bindFile}, so that the server also starts without the service address`,
      async run() {
        await writeFiles(remote, [{ path: bindFile, text, mode: '644' }])
        await script(remote, set(1), off)
      },
      ...undoneBy(remote, withTrust(`${restoreLine(bindFile, before)}\n${set(0)} 2>/dev/null || :`), off),
    },
  ]
}
