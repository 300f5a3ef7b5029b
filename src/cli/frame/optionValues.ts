/** Readers for the values of options that several commands have. */
import { InvalidArgumentError } from 'commander'

export function seconds(word: string): number {
  const value = Number(word)
  if (/^[0-9.]+$/.test(word) && value > 0 && value <= 86_400) return value
  throw new InvalidArgumentError('It must be a number of seconds, as in 60 or 2.5.')
}

export const countUpTo =
  (most: number) =>
  (word: string): number => {
    if (/^\d+$/.test(word) && Number(word) >= 1 && Number(word) <= most) return Number(word)
    throw new InvalidArgumentError(`It must be a number from 1 to ${most}.`)
  }
