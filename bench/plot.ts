/** Draws curves in plain text. */

export interface Curve {
  /** The character that marks its points. */
  readonly mark: string
  readonly label: string
  readonly points: readonly (readonly [x: number, y: number])[]
}

export interface PlotOptions {
  readonly xLabel: string
  /** In characters. */
  readonly width?: number
  readonly height?: number
}

/** Both axes are linear and start at 0. Where several curves meet, the plot shows the mark of the last one. */
export function plot(curves: readonly Curve[], { xLabel, width = 64, height = 14 }: PlotOptions): readonly string[] {
  const all = curves.flatMap(({ points }) => points)
  const maxX = Math.max(...all.map(([x]) => x))
  const maxY = Math.max(...all.map(([, y]) => y))
  const column = (x: number): number => Math.round((x / maxX) * (width - 1))
  const row = (y: number): number => height - 1 - Math.round((y / maxY) * (height - 1))
  const canvas = Array.from({ length: height }, () => Array<string>(width).fill(' '))
  for (const { mark, points } of curves) for (const [x, y] of points) canvas[row(y)]![column(x)] = mark
  const yLabels = new Map([0, height - 1].map(at => [at, String(round((maxY * (height - 1 - at)) / (height - 1)))]))
  const margin = Math.max(...[...yLabels.values()].map(({ length }) => length))
  const axis = Array<string>(width + 3).fill(' ')
  for (const x of new Set(all.map(([at]) => at))) write(axis, column(x), String(x))
  return [
    ...canvas.map((line, i) => `${(yLabels.get(i) ?? '').padStart(margin)} |${line.join('').trimEnd()}`),
    `${' '.repeat(margin)} +${'-'.repeat(width)}`,
    `${' '.repeat(margin)}  ${axis.join('').trimEnd()}  ${xLabel}`,
    ...curves.map(({ mark, label }) => `${' '.repeat(margin)}  ${mark}  ${label}`),
  ]
}

function write(line: string[], at: number, text: string): void {
  for (const [i, letter] of [...text].entries()) line[at + i] = letter
}

const round = (value: number): number => Number(value.toPrecision(3))
