/** The lines of the kernel log about one DRBD resource. DRBD tells some things only there. Does no I/O. */
import type { DrbdState } from './state.ts'

/**
 * Any account can bring a text into the log, as the name of a program that crashes. Such a line begins with the name of the process,
 * of at most 15 characters, and its pid. After a line break in it, dmesg indents.
 */
function isOfDriver(line: string): boolean {
  const text = line.replace(/^\[ *\d+\.\d+\] ?(\[ *[TC]\d+\] )?/, '')
  return /^(block drbd\d|drbd[ \d])/.test(text) && !/^.{0,15}(\[\d+\]| \(\d+\))/.test(text)
}

/**
 * DRBD 8.4 begins its lines with `drbd r0:` or `block drbd0:`, and DRBD 9 with `drbd r0 beta:` or `drbd r0/0 drbd0 beta:`.
 * @param peer lines about other peers than this one are left out.
 */
export function linesAbout(
  log: string,
  name: string,
  { volumes }: Pick<DrbdState, 'volumes'>,
  peer = 'peer',
): readonly string[] {
  const minors = [...volumes.values()].flatMap(({ minor }) => minor ?? [])
  const own = new RegExp(`\\b(drbd ${RegExp.escape(name)}[/ :]|drbd(${minors.join('|') || '-'})[: ])`)
  const peerIn = (line: string): string => /\bdrbd [^\s:]+(?: drbd\d+)? (?!drbd\d+:)([^\s:]+): /.exec(line)?.[1] ?? peer
  return log
    .split('\n')
    .filter(line => own.test(line) && isOfDriver(line) && (peer === 'peer' || peerIn(line) === peer))
}
