/** Checks the permissions of files and scripts. Tandem uses and runs them as root, so only root may change or replace them. */
import { shellWord } from '../common/shellWord.ts'
import type { Owned, SourceFile } from './inputs.ts'
import { type Diagnostics, type ProblemText, wholeFile } from './problem.ts'

/**
 * Write permission for the Unix groups root (0) and staff (50) is harmless. On Debian, members of staff can change programs in
 * /usr/local, and so can become root anyway.
 */
const trustedGroups: readonly number[] = [0, 50]
const sticky = 0o1000

/**
 * Returns a problem for each file and folder that users other than root can change.
 *
 * @param owned the file, followed by its parent folders, because write permission for a folder allows replacing the file. In a
 * sticky folder, such as /tmp, only the owner of a file can replace it.
 * @param which `all` includes the entries that are `isIndirect`.
 */
export function writableByOthers(owned: readonly Owned[], which: 'direct' | 'all' = 'direct'): readonly ProblemText[] {
  const [file] = owned
  return owned
    .filter(one => which === 'all' || !one.isIndirect)
    .filter(one => one.uid !== 0 || (isWritable(one) && (one === file || !(one.mode & sticky))))
    .map(one => {
      const { path, uid, mode } = one
      const why = one === file ? 'Tandem uses its content with root privileges' : `this allows replacing ${file?.path}`
      if (uid !== 0)
        return {
          text: `${path} belongs to user ${uid}`,
          why,
          fix: `run: chown ${one.isIndirect ? '-h ' : ''}root:root ${shellWord(path)}`,
        }
      const permissions = mode.toString(8).padStart(4, '0')
      return {
        text: `users other than root can write to ${path} (${permissions})`,
        why,
        fix: `run: chmod go-w ${shellWord(path)}`,
      }
    })
}

const isWritable = ({ gid, mode }: Owned): boolean =>
  (mode & 0o002) !== 0 || ((mode & 0o020) !== 0 && !trustedGroups.includes(gid))

/**
 * Reports each file and folder that users other than root can change.
 *
 * @param reported the texts of the problems so far. A folder that contains several files is reported only once.
 */
export function checkWriters(owned: readonly Owned[] = [], reported: Set<string>, diagnostics: Diagnostics): void {
  for (const message of writableByOthers(owned)) {
    if (!reported.has(message.text)) diagnostics.error('HA003', wholeFile, message)
    reported.add(message.text)
  }
}

/** Checks that only root can read or change authkeys. With one of its keys, an attacker could forge heartbeats. */
export function checkKeyFile({ name, mode, uid, isSymlink }: SourceFile, diagnostics: Diagnostics): void {
  const refuse = (code: 'HA311' | 'HA312' | 'HA313', text: string, why: string, command: string): void =>
    diagnostics.error(code, wholeFile, { text, why, fix: `run: ${command}` })
  if (isSymlink) {
    const command = `cp --remove-destination "$(readlink -f ${shellWord(name)})" ${shellWord(name)}`
    refuse('HA313', 'the file is a symbolic link', 'users who can change its target can replace the keys', command)
  }
  if (uid !== undefined && uid !== 0) {
    refuse(
      'HA312',
      `the file belongs to user ${uid}`,
      'only root is allowed to read the keys',
      `chown root:root ${shellWord(name)}`,
    )
  }
  if (mode !== undefined && mode !== 0o600 && mode !== 0o400) {
    const why =
      (mode & 0o077) === 0 ? 'only root needs to read and write it' : 'other users can read or change the keys'
    refuse(
      'HA311',
      `the permissions are ${mode.toString(8).padStart(4, '0')}, not 0600`,
      why,
      `chmod 600 ${shellWord(name)}`,
    )
  }
}

/** Checks an agents.ini that contains a password: only root may read it. */
export function checkSecretFile({ name, mode, uid }: SourceFile, diagnostics: Diagnostics): void {
  if (uid !== undefined && uid !== 0) {
    const message = { text: `the file belongs to user ${uid}`, why: 'it contains a password' }
    diagnostics.error('HA412', wholeFile, { ...message, fix: `run: chown root:root ${shellWord(name)}` })
  }
  if (mode !== undefined && (mode & 0o077) !== 0) {
    const text = `the permissions are ${mode.toString(8).padStart(4, '0')}, and the file contains a password`
    diagnostics.error('HA411', wholeFile, {
      text,
      why: 'other users can read or change it',
      fix: `run: chmod 600 ${shellWord(name)}`,
    })
  }
}

/** A file that does not stop Tandem if it is open, because tandemd closes it. */
export function checkClosed({ name, mode }: SourceFile, hasSecrets: boolean, diagnostics: Diagnostics): void {
  if (!hasSecrets || mode === undefined || (mode & 0o077) === 0) return
  if (diagnostics.problems.some(({ code }) => code === 'HA411')) return
  diagnostics.warning('HA411', wholeFile, {
    text: `the permissions are ${mode.toString(8).padStart(4, '0')}, and the file may contain a password`,
    why: 'other users can read it until tandemd closes it',
    fix: `run: chmod 600 ${shellWord(name)}`,
  })
}
