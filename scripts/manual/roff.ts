/** Writes plain text in the man(7) language. */

/** Escapes text so that man shows it unchanged, and takes no part of it for a formatting command. */
export function roff(text: string): string {
  return text
    .replace(/[\\]/g, '\\e')
    .replace(/-/g, '\\-')
    .replace(/'/g, '\\(aq')
    .replace(/`/g, '\\(ga')
    .replace(/\^/g, '\\(ha')
    .replace(/~/g, '\\(ti')
    .replace(/^\./gm, '\\&.')
}

export const bold = (text: string): string => `\\fB${roff(text)}\\fR`
export const paragraph = (text: string): string => `.PP\n${roff(text)}\n`
/** A term, already formatted, with its indented description. An empty line in the text begins a new paragraph. */
export const tagged = (term: string, text: string): string =>
  `.TP\n${term}\n${roff(text).replaceAll('\n\n', '\n.IP\n')}\n`
/** Indented text with its own line breaks. */
export const verbatim = (text: string): string => `.PP\n.in +4\n.nf\n${roff(text)}\n.fi\n.in\n`
export const section = (title: string, ...parts: readonly string[]): string => `.SH ${title}\n${parts.join('')}`
export const subsection = (title: string, ...parts: readonly string[]): string => `.SS ${title}\n${parts.join('')}`

export interface Page {
  readonly name: string
  readonly section: '1' | '5' | '8'
  /** The description in the section NAME. */
  readonly about: string
  readonly version: string
}

/** The manual section for our configuration files. Not plain "5", where Heartbeat's package installs pages with the same names. */
export const filesSection = '5tandem'

export function page({ name, section: number, about, version }: Page, ...parts: readonly string[]): string {
  const title = `.TH "${roff(name.toUpperCase())}" "${number === '5' ? filesSection : number}" "" "Tandem ${roff(version)}" "Tandem"\n`
  const plain = '.nh\n.ad l\n'
  return `${title}${plain}${section('NAME', `${roff(name)} \\- ${roff(about)}\n`)}${parts.join('')}`
}

/**
 * Converts the text of a `--help` to paragraphs, lists and tables, which man wraps to the width of the terminal. An indented line is
 * an item of a list or table, or a command. A line with a deeper indentation continues the one above it.
 */
export const prose = (text: string): string =>
  text
    .replace(/\n {3,}/g, ' ')
    .split(/\n\s*\n|\n(?= {2})/)
    .filter(part => part.trim() !== '')
    .map(part => (part.startsWith('  ') ? item(part.trim()) : paragraph(part.trim())))
    .join('')

function item(line: string): string {
  const [, bullet, text = ''] = /^(-|\d\.) (.*)$/s.exec(line) ?? []
  if (bullet !== undefined) return `.IP ${bullet === '-' ? '\\(bu' : bullet} 3\n${roff(text)}\n`
  const [, term, meaning = ''] = /^(?!tandem )(.*?) {2,}(.*)$/s.exec(line) ?? []
  return term === undefined ? commandLine(line) : tagged(bold(term), meaning)
}

/** Formats an example command, indented. If it is too long for the terminal, its continuation lines are indented further. */
const commandLine = (line: string): string => `.PP\n.in +8\n.ti -4\n${roff(line)}\n.in\n`

export const seeAlso = (...pages: readonly string[]): string =>
  section(
    'SEE ALSO',
    `${pages.map(name => name.replace(/^(.*)(\(\d\))$/, (_, what, number) => `${bold(what)}${number}`)).join(',\n')}\n`,
  )
