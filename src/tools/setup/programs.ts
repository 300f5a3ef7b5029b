/** The programs that the package of Tandem does not depend on. Small systems install no recommended packages. */
import { packageName } from '../../common/packages.ts'
import type { Machine } from './machine.ts'
import { isTrue } from './steps.ts'

const recommended = { ping: 'iputils-ping', nft: 'nftables' } as const

/** The others are for a replicated disk. */
const packages = { ...recommended, drbdadm: 'drbd-utils', rsync: 'rsync', 'mkfs.ext4': 'e2fsprogs' } as const

/** These are installed without what they recommend, which is a mail server. */
export const installedAlone: readonly string[] = [packages.drbdadm]

export type Program = keyof typeof packages

export const hasProgram = ({ remote }: Machine, program: Program): Promise<boolean> =>
  isTrue(remote, `command -v ${program}`)

export async function programsOn(machine: Machine): Promise<Program[]> {
  const found: Program[] = []
  for (const program of Object.keys(recommended) as Program[])
    if (await hasProgram(machine, program)) found.push(program)
  return found
}

/** The packages of those programs that the machine lacks. */
export async function missingPackages(machine: Machine, programs: readonly Program[]): Promise<string[]> {
  const names = new Set<string>()
  for (const program of programs)
    if (!(await hasProgram(machine, program))) names.add(packageName(machine.installer, packages[program]))
  return [...names]
}
