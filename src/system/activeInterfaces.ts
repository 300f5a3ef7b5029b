import { networkInterfaces } from 'node:os'
import { fromActiveInterfaces, type Interface } from '../common/hostNetwork.ts'
import { unlessThrows } from '../common/unlessThrows.ts'

/** Interfaces that are up and have carrier and an address. Fast, because it starts no program. Empty without a free file handle. */
export const activeInterfaces = (): readonly Interface[] => fromActiveInterfaces(unlessThrows(networkInterfaces) ?? {})
