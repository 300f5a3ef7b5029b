/** The accounts of an application. The other machine gets them one by one, and never the files in which a host lists them. */
import { listed } from '../../common/words.ts'
import type { Machine } from './machine.ts'
import type { Pair } from './networks.ts'
import { shell } from './shell.ts'
import { printedLines, rowsOf, type Step, script } from './steps.ts'

export interface Account {
  readonly name: string
  readonly uid: number
  /** Its own group first. */
  readonly groups: readonly string[]
  readonly gids: readonly number[]
  readonly home: string
  readonly shell: string
  /** Empty if it has no password. */
  readonly hash: string
}

export const isPerson = ({ uid }: Pick<Account, 'uid'>): boolean => uid >= 1_000 && uid < 60_000

/** Whoever is in one of these groups can become root, or read what only root should. */
const privileged = [
  'root',
  'sudo',
  'wheel',
  'admin',
  'adm',
  'shadow',
  'disk',
  'staff',
  'docker',
  'lxd',
  'incus-admin',
  'libvirt',
]

export const isAdministrator = ({ groups }: Account): boolean => groups.some(group => privileged.includes(group))

/** Only those in the files of the host. A directory server gives its accounts to both machines. */
export async function accountsOn({ remote }: Machine): Promise<Account[]> {
  const list = `awk -F: -v OFS='\\t' '{ $1 = $1; print substr(FILENAME, 6), $0 }' /etc/passwd /etc/group /etc/shadow`
  const lines = await printedLines(remote, list)
  const [groups, hashes] = [rowsOf(lines, 'group'), new Map(rowsOf(lines, 'shadow') as [string, string][])]
  return rowsOf(lines, 'passwd').map(([name = '', , uid, gid, , home = '', shell = '']) => {
    const own = [
      groups.find(group => group[2] === gid) ?? [name, '', gid!],
      ...groups.filter(group => group[2] !== gid && group[3]?.split(',').includes(name)),
    ]
    const hash = hashes.get(name) ?? ''
    const gids = own.map(group => Number(group[2]))
    return {
      name,
      uid: Number(uid),
      groups: own.map(([group = '']) => group),
      gids,
      home,
      shell,
      hash: hash.startsWith('$') ? hash : '',
    }
  })
}

export interface AccountPlan {
  /** After the packages, which make most accounts of services. */
  readonly steps: readonly Step[]
  readonly missing: readonly string[]
  /** They exist on both machines, with different passwords. */
  readonly otherPasswords: readonly string[]
}

/**
 * @param withPasswords the service lets people log in with their passwords.
 * @param replacesPasswords an account that the other machine has already gets the password too.
 */
export async function planAccounts(
  [here, there]: Pair,
  accounts: readonly Account[],
  withPasswords: boolean,
  replacesPasswords: boolean,
): Promise<AccountPlan> {
  const theirs = new Map((accounts.length === 0 ? [] : await accountsOn(there)).map(one => [one.name, one]))
  const missing = accounts.filter(({ name }) => !theirs.has(name))
  const logsIn = (one: Account): boolean => withPasswords && isPerson(one)
  const unequal = accounts.filter(one => logsIn(one) && (theirs.get(one.name)?.hash ?? one.hash) !== one.hash)
  const changed = replacesPasswords ? unequal : []
  function step(some: readonly Account[], says: string): Step[] {
    const lines = some.map(one => {
      const others = isPerson(one) ? one.groups.slice(1).filter(group => !privileged.includes(group)) : []
      const hash = logsIn(one) ? one.hash || '!' : ''
      return `${[one.name, one.uid, one.groups[0], one.gids[0], others.join(' '), one.home, one.shell, hash].join(':')}\n`
    })
    const run = () => script(there.remote, shell('make-accounts'), [], { input: lines.join('') })
    return some.length === 0 ? [] : [{ node: there.name, says, run }]
  }
  const names = (some: readonly Account[]): string[] => some.map(({ name }) => name)
  const passwords = missing.some(logsIn) ? `, with the passwords that people have on ${here.name}` : ''
  return {
    steps: [
      ...step(
        missing,
        `create ${missing.length === 1 ? 'the account' : 'the accounts'} ${listed(names(missing))}${missing.every(isPerson) ? '' : ', unless a package has done that'}${passwords}`,
      ),
      ...step(changed, `give ${listed(names(changed))} the password that is set on ${here.name}`),
    ],
    missing: names(missing),
    otherPasswords: replacesPasswords ? [] : names(unequal),
  }
}
