/** The rule by which DRBD 9 gives a node the disk quorum (`calc_quorum` in its drbd_state.c). */

interface Voters {
  readonly disks: number
  /** Hosts with `disk none`. They have no vote, but decide a tie. */
  readonly diskless: number
}

export function votersOf(hosts: readonly { readonly isDiskless: boolean }[]): Voters {
  const diskless = hosts.filter(({ isDiskless }) => isDiskless).length
  return { disks: hosts.length - diskless, diskless }
}

/** How many hosts with a disk the option `quorum` demands; 0 if it is off. */
export function votesNeeded(quorum: string, disks: number): number {
  if (quorum === 'majority') return Math.floor(disks / 2) + 1
  return quorum === 'all' ? disks : Number(quorum) || 0
}

/** Whether the hosts that are `left` of `all` keep the disk quorum. */
export function keepsDiskQuorum(quorum: string, all: Voters, left: Voters): boolean {
  const needed = votesNeeded(quorum, all.disks)
  const isTie = all.disks % 2 === 0 && left.disks === needed - 1
  return left.disks >= needed || (isTie && left.diskless > all.diskless / 2)
}
