/** All chance in tests comes from one seed. It is 1, unless `TANDEM_SEED` names another, as the nightly run does. */
import { randomFor } from '../src/forecast/hosts/random.ts'

export const seed = Number(process.env['TANDEM_SEED'] ?? 1)

/** A row of numbers from 0 to below 1. Make one for each use, so that it does not depend on which other tests have run. */
export const seeded = (use: string): (() => number) => randomFor(seed, use)
