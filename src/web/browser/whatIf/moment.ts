/** What all parts of the scene need to draw one moment of a forecast. */
import type { Model } from '../../../common/model.ts'
import type { Forecast, Frame, Part } from '../../../forecast/types.ts'

export interface Moment {
  readonly model: Model
  readonly parts: readonly Part[]
  readonly forecast: Forecast
  readonly nowMs: number
  readonly frame: Frame
  /** The reader has chosen a part. A menu opens at `button`. */
  choose(part: Part, button: HTMLElement): void
}

/** The part of this kind with these names, such as `{ node: 'alpha' }`. */
export const partOf = ({ parts }: Moment, kind: Part['kind'], names: Record<string, string> = {}): Part | undefined =>
  parts.find(
    part =>
      part.kind === kind &&
      Object.entries(names).every(([key, name]) => (part as Record<string, string>)[key] === name),
  )

export const isBroken = ({ frame }: Moment, part: Part | undefined): boolean =>
  part !== undefined && frame.broken.includes(part.id)

/** The nodes from left to right. The witness runs nothing, so it comes last. */
export const columnsOf = ({ nodes, witness }: Model): readonly string[] =>
  nodes.toSorted((a, b) => Number(a === witness) - Number(b === witness))

/** Joins the names of classes, and leaves out those that do not apply. */
export const classes = (...names: readonly (string | false | undefined)[]): string => names.filter(Boolean).join(' ')

export const percent = (share: number): string => `${(share * 100).toFixed(2)}%`
