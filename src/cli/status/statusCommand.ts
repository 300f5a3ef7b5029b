/** `tandem status`: once, or every second with --watch, as text or JSON. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { clean } from '../../common/untrustedText.ts'
import { briefName, groupCalled } from '../../config/groupNames.ts'
import { type GroupStatus, isStatus, type Status } from '../../protocol/status.ts'
import { type Layout, layoutOf, painter, type Terminal, type Tone, type Toned, wrap } from '../../system/terminal.ts'
import { answersOf, answerText } from '../../views/answers.ts'
import { isWell } from '../../views/verdicts.ts'
import { ask } from '../frame/client.ts'
import { renderLinks } from './renderLinks.ts'
import { type Detail, type GroupRow, groupRows, type NodeRow, nodeRows } from './statusSentences.ts'

export interface StatusOptions {
  readonly runDir: string
  readonly group?: string | undefined
  readonly json: boolean
  /** Show which nodes hear each other instead of what runs where. JSON always has both. */
  readonly links: boolean
  readonly watch: boolean
  readonly color: boolean
}

type Read =
  | { readonly ok: true; readonly status: Status }
  | { readonly ok: false; readonly code: ExitCode; readonly why: string }

const homeAndClear = '\u001b[H\u001b[J'

/**
 * Runs `tandem status`. Exit code 0 if the cluster is healthy, otherwise 6. If a group is given, healthy means that this group runs
 * and another node could take it over.
 */
export async function statusCommand(options: StatusOptions, terminal: Terminal): Promise<number> {
  if (options.links && options.group !== undefined) {
    terminal.err(`tandem: --links shows nodes, not groups; type it without a group: tandem status --links\n`)
    return exit.usage
  }
  if (options.watch) return watch(options, terminal)
  const read = await readStatus(options.runDir)
  if (!read.ok) {
    terminal.err(`tandem: ${read.why}\n`)
    return read.code
  }
  const status = read.status
  const group = groupOf(options, status)
  if (typeof group === 'string') {
    terminal.err(`tandem: ${group}\n`)
    return exit.usage
  }
  const shown = { ...options, group: group?.name }
  terminal.out(
    shown.json ? `${asJson(status, shown.group, 2)}\n` : asText(status, shown, terminal, pageHeight(terminal)),
  )
  const well = group === undefined ? status.state === 'ok' : isWell(group)
  return well ? exit.done : exit.degraded
}

/** Finds the group named on the command line; undefined if none is named. Returns an error message unless exactly one matches. */
const groupOf = ({ group }: StatusOptions, { groups }: Status): GroupStatus | string | undefined =>
  group === undefined ? undefined : groupCalled(group, groups)

/** `tandem names`: prints the names of the groups or nodes, one on each line. The bash completion uses them. */
export async function namesCommand(what: string, runDir: string, terminal: Terminal): Promise<number> {
  const read = await readStatus(runDir)
  if (!read.ok) return exit.failed
  const { groups, nodes } = read.status
  const names = what === 'nodes' ? nodes.map(({ name }) => name) : groups.map(group => briefName(group, groups))
  terminal.out(names.map(name => `${name}\n`).join(''))
  return exit.done
}

/** The status of the daemon, or the reason why there is none. */
export async function readStatus(runDir: string): Promise<Read> {
  const reply = await ask(runDir, { verb: 'status' })
  if (!reply.ok) return { ...reply, code: reply.code === exit.timedOut ? exit.failed : reply.code }
  const { status, text } = reply.answer
  if (isStatus(status)) return { ok: true, status }
  return {
    ok: false,
    code: exit.failed,
    why:
      text ??
      'the daemon has another version than this command; to restart it after an upgrade, type: systemctl restart tandemd',
  }
}

function asJson(status: Status, group: string | undefined, indent: number): string {
  const shown = group === undefined ? status : { ...status, groups: status.groups.filter(({ name }) => name === group) }
  return JSON.stringify(shown, null, indent)
}

function asText(status: Status, options: StatusOptions, terminal: Terminal, height: number): string {
  const { width, color } = layoutOf(terminal, options.color)
  if (options.links) return renderLinks(status, { width: Math.max(80, width), color })
  return renderStatus(status, { width, height, color, group: options.group })
}

/** Output to a pipe or a file may have any number of lines. */
const pageHeight = (terminal: Terminal): number =>
  terminal.isTty ? Math.max(10, terminal.rows()) : Number.POSITIVE_INFINITY

/** `tandem status --watch`: prints the status every second until Ctrl-C, and keeps trying if the daemon is not running. */
async function watch(options: StatusOptions, terminal: Terminal): Promise<number> {
  const interrupted = new Promise<'interrupted'>(resolve => terminal.whenInterrupted(() => resolve('interrupted')))
  for (;;) {
    const read = await Promise.race([readStatus(options.runDir), interrupted])
    if (read === 'interrupted') break
    const group = read.ok ? groupOf(options, read.status) : undefined
    if (typeof group === 'string') {
      terminal.err(`tandem: ${group}\n`)
      return exit.usage
    }
    const shown = { ...options, group: group?.name }
    if (options.json) showJson(read, shown, terminal)
    else showPage(read, shown, terminal)
    if ((await Promise.race([sleep(1000), interrupted])) === 'interrupted') break
  }
  return exit.done
}

function showJson(read: Read, options: StatusOptions, terminal: Terminal): void {
  if (read.ok) terminal.out(`${asJson(read.status, options.group, 0)}\n`)
  else terminal.err(`tandem: ${read.why}\n`)
}

function showPage(read: Read, options: StatusOptions, terminal: Terminal): void {
  const rows = pageHeight(terminal)
  const text = read.ok
    ? asText(read.status, options, terminal, rows - 2)
    : `${read.code === exit.notRunning ? 'daemon not running' : 'no status'}: ${read.why}\n`
  const lines = text.trimEnd().split('\n')
  const over = lines.length - (rows - 2)
  const shown = terminal.isTty && over > 0 ? [...lines.slice(0, rows - 3), `... ${over + 1} more lines`] : lines
  const at = read.ok ? `as of ${read.status.time}; ` : ''
  terminal.out(`${terminal.isTty ? homeAndClear : ''}${shown.join('\n')}\n${at}press Ctrl-C to quit\n`)
}

export interface RenderOptions extends Layout {
  /** The number of lines available. If the page is too long, resources are left out, but never explanations or commands. */
  readonly height: number
  /** Show only the group with this name; undefined: show all groups. */
  readonly group?: string | undefined
}

type Piece = string | Toned
type Line = readonly Piece[]

const levels: readonly Detail[] = ['all', 'troubled', 'none']

/** The status as text: problems first, then the answers, then nodes and groups with the worst at the top. */
export function renderStatus(status: Status, options: RenderOptions): string {
  const shown = options.group === undefined ? status : { ...status, groups: onlyGroup(status, options.group) }
  let lines: readonly Line[] = []
  for (const level of levels) {
    lines = page(shown, level, options.width)
    if (lines.length <= options.height) break
  }
  const paint = painter(options.color)
  const paintPiece = (piece: Piece): string => (typeof piece === 'string' ? piece : paint(piece))
  return lines.map(line => `${line.map(paintPiece).join('').trimEnd()}\n`).join('')
}

function onlyGroup(status: Status, name: string): Status['groups'] {
  return status.groups.filter(group => group.name === name)
}

function page(status: Status, level: Detail, width: number): Line[] {
  const nodes = nodeRows(status)
  const groups = groupRows(status, level)
  return [
    ...headline(status, width),
    ...problems(status, width),
    [],
    ...answersOf(status).flatMap(one => paragraph('', '  ', answerText(one), one.trouble ? 'bad' : 'plain', width)),
    [],
    ...nodeTable(nodes, width),
    [],
    ...groupTable(status, groups, width),
  ]
}

function headline(status: Status, width: number): Line[] {
  const lead = `cluster ${clean(status.cluster)}   `
  const tone = status.state === 'ok' ? 'good' : 'bad'
  return paragraph(lead, '  ', status.headline, tone, width)
}

function problems(status: Status, width: number): Line[] {
  const listed = status.problems.filter(problem => problem.fix !== undefined || !status.headline.includes(problem.text))
  return listed.flatMap(({ level, text, fix }) => [
    ...paragraph(`  ${level.padEnd(9)}`, ' '.repeat(11), text, level === 'error' ? 'bad' : 'warn', width),
    ...(fix ? paragraph(' '.repeat(11), ' '.repeat(16), `fix: ${fix}`, 'plain', width) : []),
  ])
}

function nodeTable(rows: readonly NodeRow[], width: number): Line[] {
  const cells = rows.map(row => [row.name, { text: row.state, tone: row.tone }])
  return table(['node', 'state'], cells, rows, width)
}

function groupTable({ nodes }: Status, rows: readonly GroupRow[], width: number): Line[] {
  const isWitness = nodes.some(({ here, witness }) => here && witness)
  if (isWitness) return [['the witness does not know the groups: type this command on another node']]
  if (rows.length === 0) return [['no groups: haresources is empty']]
  const cells = rows.map(row => [row.name, { text: row.state, tone: row.tone }, row.place, row.since])
  return table(['group', 'state', 'on', 'for'], cells, rows, width)
}

/**
 * Lays out a table in which each row is followed by explanatory sentences. They stand to the right of the row if the terminal is
 * wide enough. Otherwise they go below it, except a first sentence that fits. A name that is too long for the first column gets a
 * line of its own.
 */
function table(
  titles: readonly string[],
  cells: readonly (readonly Piece[])[],
  rows: readonly { readonly sentences: readonly Toned[] }[],
  width: number,
): Line[] {
  const sizes = titles.map((title, i) =>
    Math.min(i === 0 ? 30 : 60, Math.max(title.length, ...cells.map(row => plain(row[i] ?? '').length))),
  )
  const taken = sizes.reduce((sum, size) => sum + size + 2, 0)
  const indent = width - taken >= 50 ? taken : 4
  const lines: Line[] = [[{ text: cellsLine(titles, sizes).map(plain).join(''), tone: 'dim' }]]
  rows.forEach((row, r) => {
    const [name = '', ...others] = cells[r] ?? []
    const long = plain(name).length > (sizes[0] ?? 0)
    const head = cellsLine([long ? '' : name, ...others], sizes)
    const [first, ...rest] = row.sentences.flatMap(({ text, tone }, i) => {
      const beside = i === 0 && clean(text).length <= width - taken
      const wrapped = beside ? [clean(text)] : wrap(text, width - indent)
      return wrapped.map(line => ({
        text: line,
        tone,
        beside: beside || indent === taken,
      }))
    })
    if (long) lines.push([plain(name).slice(0, width)])
    lines.push(cut(first?.beside ? [...head, first] : head, width))
    const below = first === undefined || first.beside ? rest : [first, ...rest]
    lines.push(...below.map(line => [' '.repeat(indent), line]))
  })
  return lines
}

function cellsLine(cells: readonly Piece[], sizes: readonly number[]): Line {
  return cells.map((cell, i) => {
    const text = `${plain(cell).padEnd(sizes[i] ?? 0)}  `
    return typeof cell === 'string' ? text : { ...cell, text }
  })
}

/** Cuts off the line after `width` characters. */
function cut(line: Line, width: number): Line {
  let left = width
  return line.map(piece => {
    const text = plain(piece).slice(0, Math.max(0, left))
    left -= text.length
    return typeof piece === 'string' ? text : { ...piece, text }
  })
}

function paragraph(lead: string, indent: string, text: string, tone: Tone, width: number): Line[] {
  const start = lead.slice(0, width - 20)
  const [head = '', ...more] = wrap(text, width - indent.length, width - start.length)
  return [[start, { text: head, tone }], ...more.map((line): Line => [indent, { text: line, tone }])]
}

function plain(piece: Piece): string {
  return typeof piece === 'string' ? piece : piece.text
}
