/** The two forms of the suites monitoring, changes, page and recipes: the long one, and with `--short` the one of `.ci/run`. */

export const isLong = process.env.TANDEM_FORM === 'long'

/** A number of rounds. `--rounds N` replaces both numbers. */
export const rounds = (counts: { readonly short: number; readonly long: number }): number =>
  Number(process.env.TANDEM_ROUNDS ?? (isLong ? counts.long : counts.short))
