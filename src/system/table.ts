/** Lays out the tables of all commands. */
import { wrap } from './terminal.ts'

type Rows = readonly (readonly string[])[]

export interface TableLayout {
  /** The last column is wrapped to stay within this width, as long as that leaves it 30 characters. */
  readonly width?: number
  /** In place of `columnSizes`. A longer cell is cut. */
  readonly sizes?: readonly number[]
  /** Gives a cell its colour, after it has been padded. */
  readonly paint?: (text: string, row: number, column: number) => string
}

export const columnSizes = (rows: Rows): readonly number[] =>
  (rows[0] ?? []).map((_, column) => Math.max(...rows.map(row => row[column]?.length ?? 0)))

/** The lines, with two blanks between the columns. */
export function table(
  rows: Rows,
  { width, sizes = columnSizes(rows), paint = text => text }: TableLayout = {},
): string[] {
  const last = sizes.length - 1
  const indent = sizes.slice(0, last).reduce((sum, size) => sum + size + 2, 0)
  return rows.flatMap((row, at) => {
    const head = sizes
      .slice(0, last)
      .map((size, column) => paint((row[column] ?? '').slice(0, size).padEnd(size), at, column))
    const text = row[last] ?? ''
    const [first = '', ...more] = width === undefined ? [text] : wrap(text, Math.max(30, width - indent))
    const lines = [[...head, first && paint(first, at, last)].join('  ').trimEnd()]
    return lines.concat(more.map(line => ' '.repeat(indent) + paint(line, at, last)))
  })
}
