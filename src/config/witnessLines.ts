/** The lines of ha.cf that a witness gets. All others are for the nodes, and they and the comments may have passwords. */
import { withoutKeys } from '../common/untrustedText.ts'
import { type Directive, isDirective, renamed } from './directives.ts'
import { type Word, wordsByLine } from './lines.ts'
import { isIpfail } from './respawn.ts'
import { sureParts } from './secretParts.ts'

/** The hosts, links and times; the other settings that all hosts compare; and those for its own daemons. */
const needed: readonly Directive[] = [
  ...(['node', 'witness', 'cluster', 'udpport', 'bcast', 'ucast', 'ucast6', 'mcast', 'mcast6'] as const),
  ...(['keepalive', 'warntime', 'deadtime', 'initdead', 'ping', 'ping_group', 'deadping', 'spare'] as const),
  ...(['auto_failback', 'nice_failback', 'failback_delay', 'split_policy', 'unfenced_takeover'] as const),
  ...(['allow_insecure_auth', 'realtime', 'exact_lease', 'watchdog', 'status_group', 'metrics'] as const),
  ...(['logfile', 'debugfile', 'logfacility'] as const),
]

function directiveOf([first]: readonly Word[]): Directive | undefined {
  const name = /^[\w-]*/.exec(first?.text.toLowerCase() ?? '')![0]
  return isDirective(name) ? name : renamed.get(name)
}

function wordsForWitness(words: readonly Word[]): readonly string[] {
  const [directive, texts] = [directiveOf(words), words.map(({ text }) => text)]
  // It sends alerts when both nodes are gone. The arguments of a program may be secret.
  if (directive === 'alert') return texts[1]?.toLowerCase() === 'mail' || texts.length === 3 ? texts : []
  if (directive === 'respawn') return isIpfail(words[2]) ? texts.slice(0, 3) : []
  return directive !== undefined && needed.includes(directive) ? texts : []
}

export const linesForWitness = (haCf: string): string =>
  wordsByLine(haCf)
    .map(wordsForWitness)
    .flatMap(words => (words.length > 0 ? `${words.join(' ')}\n` : []))
    .join('')

const linesWith = (haCf: string, directive: Directive): readonly (readonly Word[])[] =>
  wordsByLine(haCf).filter(words => directiveOf(words) === directive)

export const hasAlerts = (haCf: string): boolean => linesWith(haCf, 'alert').length > 0

export const alertProgramsIn = (haCf: string): readonly string[] =>
  linesWith(haCf, 'alert').flatMap(([, , program]) => (program?.text.startsWith('/') ? program.text : []))

/** A value that is covered already is none. */
const hasSecret = (word: string): boolean => sureParts(word).some(({ from, to }) => /[^*]/.test(word.slice(from, to)))

/** The directives of the lines that a witness does not need and that may have a secret; `#` stands for comments. */
export function secretLinesIn(haCf: string): readonly string[] {
  const lines = haCf.split('\n')
  const found = wordsByLine(haCf).flatMap((words, at) => {
    const [directive, line] = [directiveOf(words), lines[at] ?? '']
    const isKept = wordsForWitness(words).length > 0
    if (withoutKeys(line) !== line || line.split(/\s+/).some(hasSecret)) return isKept ? '#' : (directive ?? '#')
    const hasArguments = directive === 'env' || (['alert', 'respawn'].includes(directive ?? '') && words.length > 3)
    return hasArguments && !isKept ? directive! : []
  })
  return [...new Set(found)]
}
