/**
 * All that a living process of release 0.5.0 needs from this one: a peer, or the other daemon of this node between the two restarts
 * of an upgrade. When 0.5.0 is no longer the release before, delete this file, and the branches that ask it;
 * also `newOldPeers` in beat/veils.ts.
 */
import { release05 } from './release.ts'
import type { Report, Suspension, SuspensionDetails } from './types.ts'

/**
 * 0.5.0 writes its heartbeats in version 1 or 2 until it has heard every peer, and so after each of its boots. A node that refused
 * them would be deaf to it, and both would stop their groups.
 */
export const oldestVersion = 1

/** Those heartbeats cannot carry its counters. */
export const owesCounters = (report: Report | undefined): boolean => report?.hasCounters === true && !report.counters

/** Version 1 has one end for all groups in maintenance, and no list of the orders that the sender has seen. */
export const hasDetails = <Some extends Suspension>(one: Some): one is Some & { readonly details: SuspensionDetails } =>
  one.details !== undefined

/** Without these flags, 0.5.0 uses a grace of 5 s, ranks the nodes in another way, and asks no peer. They keep their bits. */
export const alwaysSet = { longGrace: true, ranksByTable: true, readsPeerRequests: true } as const

/** Its lines on beat.sock lack these flags. The names in those lines are in `beat/wireNames.ts`. */
export const laterFlags: readonly string[] = ['unprotected', 'lacksData', 'lacksParts']

/**
 * The ending of a file in the run folder, for each OCF resource that runs. Without that file, 0.5.0 would give the agent another
 * instance name after a way back, and the package would refuse the next upgrade.
 */
export const instanceMark = 'short-name'

/** Its `keep` takes only whole folders, and leaves it to the sender to have each file written to disk. */
export const needsWholeCopies = (release: number = release05): boolean => release <= release05

/** Without these in `hello`, its tandemd ends the heartbeat process, or gives the witness the key of the nodes. */
export const inEachHello = { renews: true, bridgesStops: true, knowsWitness: true } as const
