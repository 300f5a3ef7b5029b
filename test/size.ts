/** The two forms of a suite: the long one, and the one of `--short`, with fewer rounds. */

export const isLong = process.env.TANDEM_FORM === 'long'

/** A number of rounds. `--rounds N` replaces both numbers. */
export const rounds = (counts: { readonly short: number; readonly long: number }): number =>
  Number(process.env.TANDEM_ROUNDS ?? (isLong ? counts.long : counts.short))

/** How many inputs a property gets: a tenth, except in the long form. */
export const runs = (long: number): number => (isLong ? long : Math.ceil(long / 10))
