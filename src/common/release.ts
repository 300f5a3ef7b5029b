/**
 * The releases of Tandem as numbers, which the hosts tell each other. New behaviour between hosts asks for a release
 * (`core/releases.ts`), and gets no flag of its own.
 */

/** A host that tells no number has this release. */
export const release05 = 5
export const release06 = 6

/** Raise it by one for each release that behaves in a new way towards other hosts. */
export const ownRelease: number = 6

/** A heartbeat has six bits for the number. */
export const releaseValues = 2 ** 6

export const isToldRelease = (value: unknown): boolean =>
  typeof value === 'number' && Number.isInteger(value) && value > release05 && value < releaseValues
