/**
 * The one way to leave out a test: it says what it needs. The last line of a run counts what was not tested, and why.
 *
 *     describe('the exact lease', needs('root', 'nftables'), () => ...)
 *     test('150 kills', { ...needs('long form'), timeout: 600_000 }, () => ...)
 */
import type { TestContext, TestOptions } from 'vitest'
import { isInstalled } from '../scripts/programs.mjs'
import { isLong } from './size.ts'

/** A missing `program` is a failure in `.ci/run`, which installs them all. A test that was not chosen is not counted. */
export interface Lack {
  readonly kind: 'program' | 'host' | 'form' | 'choice'
  readonly why: string
}

/** `root`, `long form`, a package of scripts/programs.mjs, or the result of a function below. */
export type Need = string | Lack | undefined

/** A program that is no plain Debian package here. `name` completes "... is missing". */
export const program = (isThere: unknown, name: string): Need =>
  isThere ? undefined : { kind: 'program', why: `${name} is missing` }

/** What no installation can bring, such as a feature of the kernel. `what` completes "no ...". */
export const ofHost = (isThere: unknown, what: string): Need =>
  isThere ? undefined : { kind: 'host', why: `no ${what}` }

/** For a test that an option of the suite selects, or that does not apply to this case. */
export const chosen = (isChosen: unknown): Need => (isChosen ? undefined : { kind: 'choice', why: 'not chosen' })

function lackOf(need: Need): Lack | undefined {
  if (typeof need !== 'string') return need
  if (need === 'long form') return isLong ? undefined : { kind: 'form', why: 'only in the long form' }
  return lackOf(need === 'root' ? ofHost(process.geteuid?.() === 0, 'root') : program(isInstalled(need), need))
}

/** A program is not missed by a test that would not run anyway. */
function firstLack(wanted: readonly Need[]): Lack | undefined {
  const lacks = wanted.map(lackOf).filter(lack => lack !== undefined)
  return ['choice', 'form', 'host', 'program'].flatMap(kind => lacks.filter(lack => lack.kind === kind))[0]
}

/** For code outside the tests, such as the set-up of a file. */
export const has = (...wanted: readonly Need[]): boolean => firstLack(wanted) === undefined

/** The options of `describe` or `test`. */
export function needs(...wanted: readonly Need[]): TestOptions {
  const lack = firstLack(wanted)
  return lack === undefined ? {} : { skip: true, meta: { lack } }
}

/** Inside a test or `beforeEach`, for what is known only then. */
export function needsNow({ task, skip }: TestContext, ...wanted: readonly Need[]): void {
  const lack = firstLack(wanted)
  if (lack === undefined) return
  Object.assign(task.meta, { lack })
  skip(lack.why)
}
