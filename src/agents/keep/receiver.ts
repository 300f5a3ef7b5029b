/** Receives copies from other nodes. rsync writes the files; `judgeCopy` decides whether they replace the folder. */

import { mkdir, writeFile } from 'node:fs/promises'
import { type Advised, advise, withFix } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import { type CopyVerdict, hasDiverged, isNewer, judgeCopy, type Stamp } from '../../resources/keptCopy.ts'
import { withTimeLimit } from '../../system/clock.ts'
import { notInstalled } from '../../system/installAdvice.ts'
import { findProgram, ownProgram } from '../../system/program.ts'
import type { Kept } from './folder.ts'
import type { KeepAnswer } from './requests.ts'
import { hasNewerCopy } from './sender.ts'
import { exchange, incomingOf, locked, recover, remove } from './store.ts'

/** The process of bin/keep-receive that becomes rsync. */
export interface Transfer {
  /** Lets it start rsync with this configuration file. */
  begin(config: string): void
  /** Kills it if it still runs. Resolves when it and its children have ended. */
  end(): Promise<void>
}

export interface Receiver {
  /** Returns undefined if the transfer has begun. */
  offer(stamp: Stamp, transfer: Transfer): Promise<KeepAnswer | undefined>
  commit(stamp: Stamp): Promise<KeepAnswer>
  /** Ends the running transfer, so that `incoming` is free. Call it with the folder locked. */
  abort(): Promise<void>
}

export const foreignProblem = ({ path }: Kept, node: string): Advised & { readonly text: string } => ({
  text: `${path} on ${node} has files that keep did not put there, and keep never replaces such a folder`,
  ...advise({ text: `type on ${node}`, command: `mv ${shellWord(path)} ${shellWord(`${path}.old`)}`, on: node }),
})

export const foreignText = (...args: Parameters<typeof foreignProblem>): string => withFix(foreignProblem(...args))

/**
 * rsync runs as a daemon for one connection, because only then it locks itself into the folder with chroot(2). So no path,
 * symbolic link or option of the sender reaches a file outside of it. Devices, setuid bits and extended attributes (file
 * capabilities) are refused, because they would give root rights to a local user. See rsyncd.conf(5).
 */
const rsyncConfig = (folder: string): string => `log file = /dev/null
reverse lookup = no
[copy]
path = ${folder}
use chroot = yes
uid = 0
gid = 0
read only = no
write only = yes
list = no
numeric ids = no
name converter = cd ${shellWord(ownProgram('setup'))} && exec sh convert-names.sh
munge symlinks = no
incoming chmod = Fu-s,Fg-s
refuse options = D devices specials copy-devices write-devices xattrs
timeout = 60
`

export function newReceiver(kept: Kept): Receiver {
  let current: { readonly stamp: Stamp; readonly transfer: Transfer } | undefined
  let isFirst = true
  const refusals: Readonly<Record<Exclude<CopyVerdict, 'accept'>, string | undefined>> = {
    running: `it runs ${kept.group} too`,
    foreign: foreignText(kept, kept.self),
    older: hasNewerCopy,
    same: undefined,
  }

  async function abort(): Promise<void> {
    if (current) await withTimeLimit(current.transfer.end(), 5_000, 'an earlier rsync does not end; check the disk')
    current = undefined
  }

  /** Runs `work` if this node accepts the copy. The check is repeated at the commit: the group may have started here since. */
  const ifAccepted = <T>(stamp: Stamp, work: (own: Stamp | undefined) => Promise<T>): Promise<T | KeepAnswer> =>
    locked(kept, async () => {
      const holding = await recover(kept)
      const verdict = judgeCopy(holding, stamp)
      return verdict === 'accept' ? work(holding.stamp) : { holding, why: refusals[verdict] }
    })

  return {
    abort,
    offer: (stamp, transfer) =>
      ifAccepted(stamp, async () => {
        if (findProgram('rsync') === undefined) return { why: `on ${kept.self}, ${notInstalled('rsync')}` }
        await abort()
        // An rsync from before the start of this daemon may still write to the old folder.
        if (isFirst) await remove(incomingOf(kept))
        isFirst = false
        await mkdir(incomingOf(kept), { recursive: true })
        const config = `${kept.store}/rsyncd.conf`
        await writeFile(config, rsyncConfig(incomingOf(kept)))
        current = { stamp, transfer }
        transfer.begin(config)
        return undefined
      }),
    commit: stamp =>
      ifAccepted(stamp, async own => {
        if (current === undefined || isNewer(stamp, current.stamp) || isNewer(current.stamp, stamp))
          return { why: 'the copy was interrupted' }
        await abort()
        const saveOld = hasDiverged(own, stamp, kept.self)
        await exchange(kept, stamp, saveOld)
        if (saveOld)
          kept.host.note(
            `${kept.resource}: the copy from ${stamp.writer} may lack the last changes that this node had; they are saved as the copy "replaced"; to see it, type: tandem keep list`,
          )
        return { holding: { stamp, isRunning: false, isForeign: false } }
      }),
  }
}
