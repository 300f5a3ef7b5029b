/** Whether the DRBD of this host keeps two nodes from writing to the storage of a group. */

import { type Group, typeOf } from '../../common/types.ts'
import { readText } from '../../system/optionalFiles.ts'
import { findProgram, fixedEnvironment, outputNow } from '../../system/program.ts'
import { readResources } from './config.ts'
import { isDrbd } from './devices.ts'
import { isProtected } from './readiness.ts'

/** Without -d, drbdadm prints nothing while this host lacks its address, as early in a boot. */
export const dumpWords: readonly string[] = ['dump', '-d', 'all']

/** The configuration of DRBD, as drbdadm reads it; empty if drbdadm fails, and undefined if it is missing. */
export const drbdDump = (): string | undefined =>
  findProgram('drbdadm') && (outputNow('drbdadm', dumpWords, { env: fixedEnvironment(), timeout: 10_000 }) ?? '')

/** The DRBD resources that the line names. None: it may use any of them. */
const namesIn = ({ resources }: Group): readonly string[] =>
  resources
    .filter(one => isDrbd(typeOf(one)))
    .flatMap(({ agent, args }) =>
      agent === 'ocf' ? args.flatMap(arg => /^drbd_resource=(.+)/.exec(arg)?.[1] ?? []) : args,
    )
    .filter(name => name !== '' && name !== 'all')

/** Undefined if the configuration lacks a resource of the group. */
export function isProtectedByDrbd(dump: string, group: Group, hasClusterQuorum: boolean): boolean | undefined {
  const all = readResources(dump, readText)
  const named = namesIn(group)
  const names = named.length > 0 ? named : [...all.keys()]
  if (names.length === 0 || !names.every(name => all.has(name))) return undefined
  // drbdadm prints node ids only for DRBD 9.
  const around = { isNine: /^\s*node-id\s/m.test(dump), hasClusterQuorum, homes: group.homes }
  return names.every(name => isProtected(name, all.get(name)!, around))
}
