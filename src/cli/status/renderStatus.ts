/** Lays out the text of `tandem status` for a width and a height. */

import { clean } from '../../common/untrustedText.ts'
import type { Status } from '../../protocol/status.ts'
import { columnSizes } from '../../system/table.ts'
import { type Layout, painter, type Tone, type Toned, wrap } from '../../system/terminal.ts'
import { answersOf, answerText, briefAnswersOf } from '../../views/answers.ts'
import { causesOf, furtherCauses, keyOf, leadText, witnessRemark } from '../../views/verdict.ts'
import { type Detail, type GroupRow, groupRows, type NodeRow, nodeRows, nodesSentence } from './statusSentences.ts'

export interface RenderOptions extends Layout {
  /** The number of lines available. If the page is too long, resources are left out, but never explanations or commands. */
  readonly height: number
  /** Show only the group with this name; undefined: show all groups. */
  readonly group?: string | undefined
}

type Piece = string | Toned
type Line = readonly Piece[]

const levels: readonly Detail[] = ['all', 'troubled', 'none']

/** The status of --verbose: problems first, then the answers, then nodes and groups with the worst at the top. */
export function renderStatus(status: Status, options: RenderOptions): string {
  const shown = options.group === undefined ? status : { ...status, groups: onlyGroup(status, options.group) }
  let lines: readonly Line[] = []
  for (const level of levels) {
    lines = page(shown, level, options.width)
    if (lines.length <= options.height) break
  }
  return painted(lines, options.color)
}

/** More causes would push the places of the groups off the screen. */
const mostCauses = 4

/** The status at a glance: what is wrong and what helps, where the groups run, what happens if their node dies, and the nodes. */
export function renderBrief(status: Status, { group, width, color }: RenderOptions): string {
  const shown = group === undefined ? status : { ...status, groups: onlyGroup(status, group) }
  const causes = causesOf(status, group)
  const said = (text: string, tone: Tone = 'plain'): Line[] => paragraph('', '  ', text, tone, width)
  const fixes = (fix: string | undefined): Line[] => (fix === undefined ? [] : said(`fix: ${fix}`))
  const first = causes.slice(0, mostCauses)
  const more = causes.length - first.length
  const warnings = status.problems.filter(({ level }) => level === 'warning')
  const lines = [
    ...headline(status, width),
    ...first.flatMap((cause, at) => [
      ...(at === 0 && cause.text === leadText(status) ? [] : said(`cause: ${cause.text}`, 'bad')),
      // Causes with the same advice have it once, after the last of them.
      ...fixes(first[at + 1]?.fix === cause.fix ? undefined : cause.fix),
    ]),
    ...(more > 0 ? said(`and ${more} more; to see all, type: tandem status --verbose`) : []),
    ...(causes.length > 0 ? [[]] : []),
    ...(shown.groups.length === 0 ? [[whyNoGroups(status)]] : []),
    ...briefAnswersOf(shown).flatMap(one => said(answerText(one), one.trouble ? 'bad' : 'plain')),
    ...said(nodesSentence(status)),
    ...(warnings.length > 0 ? [[]] : []),
    ...warnings.flatMap(({ text, fix }) => [
      ...said(`warning: ${text}`, 'warn'),
      ...(fix ? paragraph('  ', '    ', `fix: ${fix}`, 'plain', width) : []),
    ]),
  ]
  return painted(lines, color)
}

function painted(lines: readonly Line[], color: boolean): string {
  const paint = painter(color)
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
  const further = furtherCauses(status).map(cause => ({ ...cause, level: 'error' }))
  const listed = status.problems.filter(
    problem =>
      (problem.fix !== undefined || problem.text !== leadText(status)) &&
      !further.some(cause => (problem.about ?? problem.subject) !== undefined && keyOf(cause) === keyOf(problem)),
  )
  return [...further, ...listed].flatMap(({ level, text, fix }) => [
    ...paragraph(`  ${level.padEnd(9)}`, ' '.repeat(11), text, level === 'error' ? 'bad' : 'warn', width),
    ...(fix ? paragraph(' '.repeat(11), ' '.repeat(16), `fix: ${fix}`, 'plain', width) : []),
  ])
}

function nodeTable(rows: readonly NodeRow[], width: number): Line[] {
  const cells = rows.map(row => [row.name, { text: row.state, tone: row.tone }])
  return table(['node', 'state'], cells, rows, width)
}

const whyNoGroups = (status: Status): string =>
  witnessRemark(status).map(text => `${text}: type this command on another node`)[0] ??
  'no groups: haresources is empty'

function groupTable(status: Status, rows: readonly GroupRow[], width: number): Line[] {
  if (witnessRemark(status).length > 0 || rows.length === 0) return [[whyNoGroups(status)]]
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
  const sizes = columnSizes([titles, ...cells.map(row => row.map(plain))]).map((size, i) =>
    Math.min(size, i === 0 ? 30 : 60),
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
