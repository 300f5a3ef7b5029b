/** The lines of the kernel log about one DRBD resource. DRBD tells some things only there. Does no I/O. */
import type { DrbdState } from './state.ts'

const escaped = (text: string): string => text.replace(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)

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
  const own = new RegExp(`\\b(drbd ${escaped(name)}[/ :]|drbd(${minors.join('|') || '-'})[: ])`)
  const peerIn = (line: string): string => /\bdrbd [^\s:]+(?: drbd\d+)? (?!drbd\d+:)([^\s:]+): /.exec(line)?.[1] ?? peer
  return log.split('\n').filter(line => own.test(line) && (peer === 'peer' || peerIn(line) === peer))
}
