/** What a copy of files needs of a host: a stand-in for the unit of its server, and the login to the other host. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { backupHostOf } from '../../../src/agents/mysql/reseed/backupHost.ts'
import { runProgram } from '../../../src/system/runProgram.ts'
import { streamProgram } from '../../../src/system/streaming.ts'
import { inHost, runIn } from '../../hosts/host.ts'
import type { Member } from '../member.ts'

/** While this file exists, the site does not start the server. A boot removes it. */
const stopFile = ({ node }: Member): string => join(node.runDir, 'server-stopped')

export const isStopped = (member: Member): boolean => existsSync(stopFile(member))
export const leaveStopped = (member: Member): void => writeFileSync(stopFile(member), '')

const systemctl = (member: Member): string => `#!/bin/sh
pid=$(cat ${member.server.dir}/mysqld.pid 2>/dev/null)
case "$*" in
show*mariadb*) printf 'MainPID=%s\\nId=mariadb.service\\n' "$pid" ;;
'stop mariadb.service')
  : >${stopFile(member)}
  # After a power loss, the file of the server names another process.
  grep -qsE '(mariadbd|mysqld)' "/proc/\${pid:-none}/cmdline" || exit 0
  kill "$pid"; while [ -e "/proc/$pid" ]; do sleep 0.1; done ;;
'start mariadb.service') rm -f ${stopFile(member)} ;;
'is-active mariadb.service') [ -e ${stopFile(member)} ] || echo active ;;
*) exit 1 ;;
esac
`

/** Call this after each boot of the host. */
export async function installUnit(member: Member): Promise<void> {
  const folder = join(member.node.host.dir, 'programs')
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'systemctl'), systemctl(member), { mode: 0o755 })
  await runIn(member.node.host, [
    'sh',
    '-ec',
    'cp -an "$1"/. "$0" || :; mount --bind "$0" "$1"',
    folder,
    '/usr/local/sbin',
  ])
}

export function loginTo({ node: { host } }: Member) {
  const there = (argv: readonly string[]) => (host.power === undefined ? ['false'] : inHost(host, argv))
  return backupHostOf({
    run: (argv, { input } = {}) => runProgram(there(argv), input),
    stream: argv => streamProgram(there(argv)),
  })!
}
