/** Finds the lines of the configuration files that only Tandem understands. Heartbeat would not start again with them. */
import type { Directive } from '../../config/directives.ts'
import type { ConfigFiles, SourceFile } from '../../config/inputs.ts'
import { wordsByLine } from '../../config/lines.ts'
import { noDataWord } from '../../config/noData.ts'

const ownDirectives: readonly string[] = [
  'alert',
  'allow_insecure_auth',
  'announce',
  'failed_stop',
  'fence',
  'lone_start',
  'metrics',
  'spare',
  'split_policy',
  'status_group',
  'unfenced_takeover',
  'witness',
] satisfies Directive[]
const times: readonly string[] = ['keepalive', 'warntime', 'deadtime', 'initdead', 'deadping'] satisfies Directive[]

/** The directives in the text of ha.cf that Heartbeat does not know. */
export const ownDirectivesIn = (haCf: string): readonly string[] =>
  ownDirectives.filter(name => wordsByLine(haCf, 'comma').some(([first]) => first?.text.toLowerCase() === name))

/** The text of ha.cf, with these directives turned into comments. */
export const withoutOwnDirectives = (haCf: string): string =>
  haCf
    .split('\n')
    .map(line => (ownDirectivesIn(line).length > 0 ? `# only for Tandem: ${line}` : line))
    .join('\n')

/** The lines that Heartbeat needs, but cannot read. Each text names the place, and what to write. */
export function unreadableLines({ haCf, haResources, authKeys }: ConfigFiles): readonly string[] {
  const search = (file: SourceFile, isForeign: (words: readonly string[]) => boolean, what: string, fix: string) =>
    wordsByLine(file.text ?? '', file === haCf ? 'comma' : 'blank')
      .filter(words => isForeign(words.map(({ text }) => text.toLowerCase())))
      .map(([first]) => `${file.name}:${first!.line}: Heartbeat could not start again with ${what}; ${fix}`)
  return [
    ...search(
      haCf,
      ([name = '', value = '0']) => times.includes(name) && !/^[\d.]+(ms|us)?$/.test(value),
      'this unit of time',
      'write the seconds without a unit',
    ),
    ...search(
      haResources,
      words => words.some(word => word.startsWith('name=')),
      '"name="',
      'remove it until the change is done',
    ),
    ...search(
      haResources,
      words => words.some(word => word === noDataWord),
      `"${noDataWord}"`,
      'remove it until the change is done',
    ),
    ...search(
      authKeys,
      ([, method]) => method === 'sha256',
      'the method sha256',
      'write sha1 in its place on both nodes',
    ),
  ]
}
