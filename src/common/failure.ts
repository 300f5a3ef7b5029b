/** The error that ends a command, and the few ways to go on after one. Each other exception is a bug, and passes through. */
import { type ExitCode, exit } from './exitCodes.ts'

/** Its message is for the administrator, and can have several lines. */
export class Failure extends Error {
  readonly code: ExitCode
  constructor(message: string, code: ExitCode = exit.refused) {
    super(message)
    this.code = code
  }
}

/** Its message says how to go on, so a caller adds no advice of its own. */
export class AdvisedFailure extends Failure {}

/** A `Failure` with the text of the template. */
export const failure = (parts: TemplateStringsArray, ...values: readonly unknown[]): Failure =>
  new Failure(String.raw({ raw: parts }, ...values))

/** Throws the reason that a function `why…` has found. */
export function failIf(reason: string | undefined): void {
  if (reason !== undefined) throw new Failure(reason)
}

/** For `catch`: handles only a `Failure`. */
export const onFailure =
  <T>(handle: (failed: Failure) => T) =>
  (error: unknown): T => {
    if (error instanceof Failure) return handle(error)
    throw error
  }

/** For `catch`: throws the failure again, with more words. */
export const reworded = (say: (why: string) => string, code?: ExitCode): ((error: unknown) => never) =>
  onFailure(failed => {
    throw new (failed instanceof AdvisedFailure ? AdvisedFailure : Failure)(say(failed.message), code ?? failed.code)
  })

/** For `catch`: where the caller can do without the result. */
export const orElse = <T>(fallback: T): ((error: unknown) => T) => onFailure(() => fallback)

/** The result or the failure, for a caller that goes on after both. */
export const attempt = <T>(work: Promise<T>): Promise<T | Failure> => work.catch(onFailure(failed => failed))

/** The same for work without a result. */
export const caught = (work: Promise<unknown>): Promise<Failure | undefined> => attempt(work.then(() => undefined))

/** As `Promise.all`, but it lets all work end, and then throws the first failure in the order of the list. */
export async function allInOrder<const T extends readonly unknown[]>(works: T) {
  for (const result of await Promise.allSettled(works)) if (result.status === 'rejected') throw result.reason
  return Promise.all(works)
}
