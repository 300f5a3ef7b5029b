/** The name of the person who has typed a command. */
import { readFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { unlessThrows } from '../common/unlessThrows.ts'

/** What the kernel shows for a process that no login has started, such as a service. */
const noLogin = '4294967295'

/** Behind `sudo` and `su`, that is the user who has logged in. A user without an entry in /etc/passwd is named by number. */
export function loginName(env: Readonly<Record<string, string | undefined>> = process.env): string {
  const bySudo = env['SUDO_USER']
  if (bySudo && bySudo !== 'root') return bySudo
  const own = String(process.getuid?.())
  const uid = unlessThrows(() => readFileSync('/proc/self/loginuid', 'utf8').trim()) ?? noLogin
  if (uid === noLogin || uid === own) return unlessThrows(() => userInfo().username) ?? `uid ${own}`
  const users = unlessThrows(() => readFileSync('/etc/passwd', 'utf8').split('\n')) ?? []
  return users.map(line => line.split(':')).find(fields => fields[2] === uid)?.[0] ?? `uid ${uid}`
}
