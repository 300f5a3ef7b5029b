/** `tandem status --links`: which nodes receive heartbeats from each other, and the state of each link of this node. */

import { span } from '../../common/duration.ts'
import { clean } from '../../common/untrustedText.ts'
import type { HearingRow, HearingStatus, LinkStatus, NodeStatus, Status } from '../../protocol/status.ts'
import { columnSizes, table } from '../../system/table.ts'
import { type Layout, painter, type Tone, type Toned, wrap } from '../../system/terminal.ts'

type Paint = (cell: Toned) => string

/** The output of `tandem status --links`. A width of 80 characters is enough for the largest cluster, which has 16 nodes. */
export function renderLinks(status: Status, { width, color }: Layout): string {
  const paint = painter(color)
  const { hearing } = status
  const grid =
    hearing === undefined
      ? wrap(
          'it is unknown which nodes hear each other: the heartbeat process does not answer; see "systemctl status tandem-beat"',
          width,
        )
      : [...gridLines(hearing, width, paint), '', ...cutLines(status, hearing, width, paint)]
  const lines = [...grid, '', ...linkLines(status, width, paint)]
  return lines.map(line => `${line.trimEnd()}\n`).join('')
}

const gap = 1
const longestName = 20

/** The table of which node hears which. If the node names do not fit above the columns, rows and columns are numbered. */
function gridLines({ rows }: HearingStatus, width: number, paint: Paint): string[] {
  const names = shortNames(rows.map(({ listener }) => listener))
  const widest = Math.max(4, ...names.map(name => name.length))
  const named = widest + rows.length * (widest + gap) <= width
  const number = (index: number): string => `${index + 1}`.padStart(`${rows.length}`.length)
  const room = named ? 0 : `${rows.length}`.length + 1
  const cellSize = named ? widest : Math.min(6, Math.max(3, Math.floor((width - room - widest) / rows.length) - gap))
  const nameSize = named ? widest : Math.min(widest, width - room - rows.length * (cellSize + gap))
  const pad = ' '.repeat(gap)
  const heading = names.map((name, index) => pad + (named ? name : number(index)).padStart(cellSize)).join('')
  const lines = rows.map((row, index) => {
    const name = `${named ? '' : `${number(index)} `}${names[index]!.slice(0, nameSize).padEnd(nameSize)}`
    const cells = rows.map(({ listener }) => cellOf(row, listener, cellSize))
    return name + cells.map(({ text, tone }) => pad + paint({ text: text.padStart(cellSize), tone })).join('')
  })
  return [
    'Row: the node that receives heartbeats. Column: the node that sends them.',
    'Number: seconds since the newest heartbeat, as reported by the receiving node.',
    paint({ text: ' '.repeat(room + nameSize) + heading, tone: 'dim' }),
    ...lines,
    ...legend(rows, cellSize, width).map(text => paint({ text, tone: 'dim' })),
  ]
}

const deafWord = (size: number): string => (size < 4 ? 'XXX' : 'DEAF')

function cellOf({ listener, known, hears }: HearingRow, node: string, size: number): Toned {
  if (listener === node) return { text: '.', tone: 'dim' }
  const heard = hears.find(one => one.node === node)
  if (!known || heard === undefined) return { text: '?', tone: 'dim' }
  const { state, lastS } = heard
  if (state === 'deaf') return { text: deafWord(size), tone: 'bad' }
  if (state === 'silent' || lastS === undefined) return { text: '-', tone: 'dim' }
  return { text: age(lastS), tone: state === 'late' ? 'warn' : 'plain' }
}

const age = (seconds: number): string => (seconds < 9.95 ? seconds.toFixed(1) : `${Math.min(999, Math.round(seconds))}`)

/** Explains the symbols (DEAF, -, ?) that occur in the table of which node hears which. */
function legend(rows: readonly HearingRow[], size: number, width: number): string[] {
  const states = rows.flatMap(({ hears }) => hears)
  const signs = [
    states.some(({ state }) => state === 'deaf')
      ? `${deafWord(size)}: the row node receives no heartbeats from the column node, which is up`
      : '',
    states.some(({ state }) => state === 'silent')
      ? '-: no node has received heartbeats from the column node for longer than deadtime'
      : '',
    rows.some(({ known }) => !known) ? '?: unknown, because this node receives no heartbeats from the row node' : '',
  ]
  return wrap(signs.filter(sign => sign !== '').join('; '), width)
}

/** The node names without their domains, if they are still different then. Names that are too long are cut. */
function shortNames(names: readonly string[]): readonly string[] {
  const bare = names.map(name => clean(name).replace(/\..*$/, ''))
  const unique = new Set(bare).size === names.length ? bare : names.map(clean)
  return unique.map(name => (name.length > longestName ? `${name.slice(0, longestName - 1)}~` : name))
}

function cutLines(status: Status, { rows, cuts }: HearingStatus, width: number, paint: Paint): string[] {
  if (cuts.length > 0)
    return cuts.flatMap(({ text, fix }) => [
      ...wrap(text, width).map(line => paint({ text: line, tone: 'bad' })),
      ...wrap(`fix: ${fix}`, width - 7, width - 2).map((line, index) => `${index === 0 ? '  ' : '       '}${line}`),
    ])
  const unheard = status.nodes.filter(
    // Leave out nodes that were shut down cleanly: they have no links.
    ({ name, links }) => links.length > 0 && rows.some(row => row.listener === name && !row.known),
  )
  const all = rows.every(({ known, hears }) => known && hears.every(({ state }) => state === 'hears'))
  if (unheard.length === 0)
    return [all ? 'all nodes hear each other' : 'no broken connection found between running nodes']
  const names = unheard.map(({ name }) => clean(name)).join(', ')
  return wrap(
    `this node receives no heartbeats from ${names}, so it cannot know whether its own heartbeats arrive there; if ${names} is running, type there: tandem status --links`,
    width,
  )
}

/** A table with a row for each heartbeat link from another node: its state, lost heartbeats, longest gap and last heartbeat. */
function linkLines({ node, nodes }: Status, width: number, paint: Paint): string[] {
  const peers = nodes.filter(({ here, links }) => !here && links.length > 0)
  if (peers.length === 0) return []
  const cells = peers.flatMap(peer => peer.links.map(link => linkCells(peer, link)))
  const titles = ['from', 'link', 'state', 'lost', 'longest gap', 'last'].map((text): Toned => ({ text, tone: 'dim' }))
  const rows = [titles, ...cells]
  const texts = rows.map(row => row.map(({ text }) => text))
  const sizes = columnSizes(texts)
  const spare = Math.min(0, width - sizes.reduce((sum, size) => sum + size + 2, -2))
  // If the table is too wide, shorten the link names first (those of multicast links are long), then the node names.
  const [first = 0, second = 0] = sizes
  const link = Math.max(Math.min(12, second), second + spare)
  const from = Math.max(4, first + spare + second - link)
  const lines = table(texts, {
    sizes: [from, link, ...sizes.slice(2)],
    paint: (text, row, column) => paint({ text, tone: rows[row]![column]!.tone }),
  })
  return [`what ${clean(node)} (this node) hears on each link:`, ...lines]
}

function linkCells({ name }: NodeStatus, link: LinkStatus): readonly Toned[] {
  const tone: Tone = link.state === 'up' ? 'plain' : 'bad'
  const plain = (text: string): Toned => ({ text, tone: 'plain' })
  const seen = link.received + link.lost > 0
  return [
    plain(clean(name)),
    plain(clean(link.name)),
    { text: link.state === 'unseen' ? 'never heard' : link.state === 'dead' ? 'DEAD' : link.state, tone },
    { text: seen ? lossOf(link) : '-', tone: link.lost > 0 ? 'warn' : 'plain' },
    plain(seen ? span(link.longestGapS) : '-'),
    plain(link.lastS === undefined ? '-' : `${span(link.lastS)} ago`),
  ]
}

function lossOf({ received, lost }: LinkStatus): string {
  const percent = (100 * lost) / (received + lost)
  return lost === 0 ? '0 %' : percent < 0.1 ? '<0.1 %' : `${percent.toFixed(1)} %`
}
