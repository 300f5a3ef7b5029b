/**
 * The turn of one host in a round of `tandem patch`. A unit does it on that host, so it needs no connection, and goes on after a boot.
 * The host runs no group when it begins.
 */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { exit } from '../../common/exitCodes.ts'
import { caught, failure, reworded } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { jsonText } from '../../common/jsonText.ts'
import type { Settings } from '../../config/settings.ts'
import { isOver, roundFile, Turn, turnFile } from '../../files/patchRecords.ts'
import type { Status } from '../../protocol/status.ts'
import { type Remote, thisHost } from '../../remote/remote.ts'
import { parseJson } from '../../system/storedFile.ts'
import type { Terminal } from '../../system/terminal.ts'
import { isServing } from '../../views/groupStates.ts'
import { settingsHere } from '../add/runningPair.ts'
import { groupIn } from '../replace/proof.ts'
import { isDatabase } from '../setup/database.ts'
import { loadModuleFor } from '../setup/diskSteps.ts'
import { inspect, type Machine } from '../setup/machine.ts'
import { shell } from '../setup/shell.ts'
import { askStatus, checkStep, hasWholeDisks, isCopying, untilStatus } from '../setup/start.ts'
import { endless, patient, readTexts, script, writeFiles } from '../setup/steps.ts'
import { pendingOn } from './updates.ts'

export const unit = 'tandem-patch'
const unitPath = `/etc/systemd/system/${unit}.service`
export const turnPath = `${usualFolders.stateDir}/${turnFile}`
export const roundPath = `${usualFolders.stateDir}/${roundFile}`

/** The second call is that of the Tandem which the first one has installed. */
const unitText = `# Written by "tandem patch", which removes it again.
[Unit]
Description=The turn of this host in a round of tandem patch
After=network-online.target tandemd.service
[Service]
ExecStart=/bin/sh -c 'tandem patch-turn && tandem patch-turn'
[Install]
WantedBy=multi-user.target
`

export const removeUnit = `systemctl -q disable ${unit} 2>/dev/null || :; rm -f ${unitPath}; systemctl daemon-reload; sync`

export const readTurn = async (remote: Remote): Promise<Turn | undefined> =>
  parseJson(Turn, (await readTexts(remote, [turnPath]))[0])

export const saveTurn = (remote: Remote, turn: Omit<Turn, 'version' | 'time'>): Promise<void> =>
  writeFiles(remote, [
    { path: turnPath, text: jsonText({ ...turn, version: 1, time: new Date().toISOString() }), mode: '644' },
  ])

export async function beginTurn(remote: Remote, turn: Omit<Turn, 'version' | 'time' | 'stage'>): Promise<void> {
  await writeFiles(remote, [{ path: unitPath, text: unitText, mode: '644' }])
  await saveTurn(remote, { ...turn, stage: 'updating' })
  await script(
    remote,
    `systemctl daemon-reload; systemctl -q enable ${unit}; sync; systemctl restart ${unit}`,
    [],
    patient,
  )
}

/** All other hosts are there, and serve all groups from whole copies. */
const canDoWithout = (host: string, status: Status): boolean =>
  status.nodes.every(({ name, state, leaving }) => name === host || (state === 'up' && !leaving)) &&
  status.groups.every(group => group.state === 'halted' || (isServing(group) && !group.on.includes(host))) &&
  hasWholeDisks(status)

const bootNow = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()

async function update(here: Machine, { groups, self, witness }: Settings, turn: Turn): Promise<void> {
  const { remote, name, installer } = here
  const isNode = self !== witness
  await untilStatus(remote, status => (canDoWithout(name, status) ? 'done' : 'not yet'))
  if (isNode) await script(remote, 'tandem standby', [], patient)
  if (turn.onlyReboots) return
  // The primary would wait for a replica whose server restarts, but not for one that has left.
  if (isNode && groups.some(({ resources }) => resources.some(isDatabase)))
    await script(remote, 'systemctl stop tandemd', [], patient)
  const failed = await caught(script(remote, shell('patch-packages'), [installer], endless))
  await script(remote, 'systemctl start tandemd', [], patient)
  if (failed) throw failure`${installer} has failed: ${failed.message}`
}

const checkMs = 60_000

async function comeBack(here: Machine, { groups, self, witness }: Settings): Promise<void> {
  const { remote, name } = here
  const own = self === witness ? [] : groups.filter(({ homes }) => homes.includes(self))
  await loadModuleFor(here, own)
  await untilStatus(remote, ({ nodes }) =>
    nodes.every(({ state }) => state !== 'dead' && state !== 'unseen') ? 'done' : 'not yet',
  )
  if (self === witness) return
  // After a boot, a disk or a database needs a moment to find its partner.
  for (let endMs = performance.now() + checkMs; ; await sleep(3_000)) {
    const failed = await caught(checkStep(remote, () => undefined).run())
    const status = await askStatus(remote)
    if (!failed) break
    if (status && isCopying(status)) endMs = performance.now() + checkMs
    if (performance.now() > endMs) throw failed
  }
  const { groups: seen = [] } = (await askStatus(remote)) ?? {}
  // The update may have mended what has failed in the last round.
  for (const group of seen.filter(({ failedOn }) => failedOn.includes(name)))
    await script(remote, 'tandem clear "$1"', [group.name], patient)
  await script(remote, 'tandem unstandby', [], patient)
  // A group that no other node could take is `alone`.
  const running = own.filter(group => seen.some(one => one.name === group.name && one.state !== 'halted'))
  await untilStatus(remote, status =>
    running.every(group => groupIn(status, group.name)?.state === 'running')
      ? 'done'
      : isCopying(status)
        ? 'goes on'
        : 'not yet',
  ).catch(reworded(why => `it cannot take over: ${why}`))
}

/** The command that was typed on this host must get its last words out. */
const lastWordsMs = 5_000

async function work(here: Machine, turn: Turn, enter: (more: Partial<Turn>) => Promise<void>): Promise<void> {
  const { remote, name } = here
  const settings = settingsHere()
  await enter({})
  if (turn.stage === 'updating') return update(here, settings, turn).then(() => enter({ stage: 'updated' }))
  const isDue = turn.stage === 'updated' && (turn.onlyReboots || (await pendingOn(here, false)).needsReboot)
  // An earlier turn may have installed the new Tandem, and then failed.
  const isOld = here.version !== '' && !here.version.startsWith((await askStatus(remote))?.version ?? '')
  if (turn.stage === 'updated' && (isOld || turn.release !== here.version))
    await script(remote, 'tandem check >&2; systemctl restart tandemd; systemctl restart tandem-beat', [], patient)
  if (isDue || (turn.stage === 'rebooting' && turn.boot === bootNow())) {
    await untilStatus(remote, status => (canDoWithout(name, status) ? 'done' : 'not yet')).catch(
      reworded(why => `it was not rebooted, because the cluster cannot do without it: ${why}`),
    )
    await enter({ stage: 'rebooting', boot: bootNow() })
    await sleep(turn.leader === name ? lastWordsMs : 0)
    await script(remote, 'systemctl --no-block reboot')
    // The shutdown ends this process.
    await sleep(patient.timeoutMs)
    throw failure`it has not rebooted`
  }
  await enter({ stage: 'returning' })
  await comeBack(here, settings)
  if (turn.leader === name) await script(remote, 'rm -f "$1"', [roundPath])
  await enter({ stage: 'done' })
}

export async function takeTurn(terminal: Terminal): Promise<number> {
  const here = await inspect(thisHost())
  const first = await readTurn(here.remote)
  if (first === undefined || isOver(first)) return exit.done
  let turn = first
  async function enter(more: Partial<Turn>): Promise<void> {
    turn = { ...turn, ...more, pid: process.ppid }
    terminal.out(`${[turn.stage, turn.why].filter(Boolean).join(': ')}\n`)
    // The next call of the command may write the unit anew as soon as it sees the end.
    if (isOver(turn)) await script(here.remote, removeUnit, [], patient)
    await saveTurn(here.remote, turn)
  }
  const failed = await caught(work(here, first, enter))
  if (failed) await enter({ stage: 'failed', why: failed.message })
  return exit.done
}
