/**
 * `tandem-drbd-fence`: the program that DRBD calls to ask about a peer to which it has no connection ("fence-peer" in drbd.conf).
 * Until the program exits, DRBD freezes the I/O of the resource, or does not make it primary. Replaces Heartbeat's
 * drbd-peer-outdater and dopd.
 */

import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { ask, defaultRunDir } from '../../cli/frame/client.ts'
import { readStatus } from '../../cli/status/statusCommand.ts'
import { span } from '../../common/duration.ts'
import type { AloneAnswer } from '../../common/types.ts'
import type { Terminal } from '../../system/terminal.ts'
import { type FenceAnswer, fenceAnswer, fenceCodes, needsRecord, noDisk, peerIn } from './fenceAnswer.ts'
import { askAboutDisk } from './peerDisk.ts'

const usage = `tandem-drbd-fence [-t SECONDS] [-p PEER] [-r RESOURCE] [--run-dir DIR]

Tells DRBD whether its peer is dead, fenced, outdated or active. DRBD calls this
program itself. Write in the configuration of DRBD:

  disk { fencing resource-and-stonith; }    (DRBD 9: in the section net)
  handlers { fence-peer "/usr/bin/tandem-drbd-fence"; }

  -t SECONDS   how long to wait until the state of the peer is clear (default: 60).
               If DRBD has frozen the disk and the peer sends no heartbeats, the
               program waits up to 10 minutes, until the peer is switched off or sends
               heartbeats again. If that happens later, tandemd unfreezes the disk.
  -p PEER      host name of the peer (default: from DRBD)
  -r RESOURCE  name of the DRBD resource (default: from DRBD)

Exit codes, as defined by DRBD:
  4  the disk of the peer is outdated, or the peer has "disk none" (DRBD 9)
  5  the peer is dead, or silent and unable to take over; never without the
     quorum (DRBD 9)
  6  the peer is active, and can use its disk: DRBD does not promote the resource
     here, and marks the disk of this node as outdated
  7  the peer was fenced
  1  unknown: DRBD keeps I/O frozen and does not promote the resource
`

/** Pause between two status requests to the daemon. */
const retryMs = 250
/** A new record takes four writes to disk. Writes wait meanwhile, so the first pauses are short. */
const soonMs = 30
const soonForMs = 1_500
/** The longest time that this program waits. It is just below the 600 s after which its caller, drbdadm, gives up. */
const longestMs = 590_000

export async function drbdFence(words: readonly string[], terminal: Terminal): Promise<number> {
  const options = readOptions(words, terminal.env)
  if (typeof options === 'string') {
    terminal.err(`${options}\n\n${usage}`)
    return fenceCodes.unknown
  }
  if (options.help) {
    terminal.out(usage)
    return 0
  }
  const { peer, nodeId, resource, seconds, runDir } = options
  const sinceMs = performance.now()
  let untilMs = sinceMs + seconds * 1_000
  let hasTold = false
  const say = (text: string): void => terminal.err(`tandem-drbd-fence: ${resource}: ${text}\n`)
  const end = (code: number, why: string): number => {
    say(`${why}; exit code ${code}`) // log the reason here, because DRBD logs only the exit code
    return code
  }
  const disk = await askAboutDisk({ resource, peer, nodeId }, terminal.env)
  if (disk === 'none') return end(fenceCodes.outdated, noDisk(peer))
  if (disk === 'disputed')
    say(`the files of DRBD and the running DRBD disagree whether ${peer} has a disk; type: drbdadm adjust ${resource}`)
  for (;;) {
    const read = await readStatus(runDir)
    const alone = read.ok && needsRecord(read.status, peer, resource) ? await askRecord(runDir, resource) : undefined
    const answer: FenceAnswer = read.ok
      ? fenceAnswer(read.status, peer, resource, performance.now() - sinceMs, disk !== 'unknown', alone)
      : { later: fenceCodes.unknown, why: `tandemd does not answer: ${read.why}` }
    if ('code' in answer) return end(answer.code, answer.why)
    const nowMs = performance.now()
    if (answer.untilOff) untilMs = Math.min(sinceMs + longestMs, Math.max(untilMs, nowMs + seconds * 1_000))
    const isPending = alone?.is === 'pending'
    const tells: boolean = answer.untilOff === true && !hasTold && (!isPending || nowMs - sinceMs >= soonForMs)
    if (tells) say(`${answer.why}; ${isPending ? 'writes wait' : 'waits until it is off or heard again'}`)
    hasTold ||= tells
    if (nowMs + retryMs >= untilMs)
      return end(answer.later, `${answer.why} (waited ${span((nowMs - sinceMs) / 1_000)})`)
    await sleep(isPending && nowMs - sinceMs < soonForMs ? soonMs : retryMs)
  }
}

async function askRecord(runDir: string, name: string): Promise<AloneAnswer> {
  const reply = await ask(runDir, { verb: 'go-alone', name })
  if (reply.ok && reply.answer.alone !== undefined) return reply.answer.alone
  return { is: 'pending', why: `tandemd does not answer: ${reply.ok ? reply.answer.text : reply.why}` }
}

function readOptions(words: readonly string[], env: Terminal['env']) {
  try {
    const { values } = parseArgs({
      args: [...words],
      options: {
        timeout: { type: 'string', short: 't', default: '60' },
        peer: { type: 'string', short: 'p' },
        resource: { type: 'string', short: 'r' },
        'run-dir': { type: 'string', default: defaultRunDir },
        help: { type: 'boolean', short: 'h', default: false },
      },
    })
    const seconds = Number(values.timeout)
    if (!(seconds > 0 && seconds <= 3_600)) return `-t ${values.timeout} is not a number of seconds up to 3600`
    const peer = values.peer ?? peerIn(env)
    const resource = values.resource ?? env['DRBD_RESOURCE']
    if (!values.help && peer === undefined)
      return 'no peer given: DRBD gives it in DRBD_PEER; if you type this command yourself, add -p PEER'
    if (!values.help && resource === undefined)
      return 'no resource given: DRBD gives it in DRBD_RESOURCE; if you type this command yourself, add -r RESOURCE'
    const nodeId = values.peer === undefined ? env['DRBD_PEER_NODE_ID'] : undefined
    return { help: values.help, seconds, peer: peer ?? '', nodeId, resource: resource ?? '', runDir: values['run-dir'] }
  } catch (error) {
    return (error as Error).message
  }
}
