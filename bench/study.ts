/** What a case of studies.ts returns. */
export interface Study {
  /** For `--json`. */
  readonly figures: object
  readonly text: string
  readonly failures: readonly string[]
}
