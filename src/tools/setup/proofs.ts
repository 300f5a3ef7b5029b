/** What `tandem setup` offers when a pair with data runs: the proof of fencing, and a drill while a client writes. */
import { setTimeout as sleep } from 'node:timers/promises'
import { askAndShow } from '../../cli/frame/client.ts'
import { tenths } from '../../common/duration.ts'
import { exit } from '../../common/exitCodes.ts'
import { servesUnheardMs, usualTurnMs } from '../../common/fenceTurn.ts'
import { usualFolders } from '../../common/folders.ts'
import { clean } from '../../common/untrustedText.ts'
import { readSettings } from '../../config/readSettings.ts'
import type { Settings } from '../../config/settings.ts'
import { type AdvisedTurn, advisedTurn, readMeasured } from '../../daemon/fencing/turnAdvice.ts'
import { longestGapMs } from '../../features/drill/clientProbe.ts'
import { drillCommand } from '../../features/drill/command.ts'
import { hostFacts, readFiles, scriptFinder } from '../../files/readFiles.ts'
import { confirm } from '../../remote/questions.ts'
import { notFinished, type Remote } from '../../remote/remote.ts'
import type { Terminal } from '../../system/terminal.ts'
import { databaseClient, semiSyncLine } from './database.ts'
import { type Client, recipesOf } from './recipes.ts'
import type { Outline } from './record.ts'
import { waitStep } from './start.ts'
import { carryOut, type Problem, printedLines, readTexts, type Step, script, writeStep } from './steps.ts'

export interface Offer {
  readonly here: Remote
  readonly other: string
  /** Returns a login to the other node, a new one if that node has been off; or the problem. */
  readonly reach: () => Promise<Remote | string>
  readonly outline: Outline
  readonly terminal: Terminal
  /** The option `--prove`: yes to all offers. `--yes` alone switches no machine off. */
  readonly isWanted: boolean
  /** With `--yes`, nothing is asked. */
  readonly mayAsk: boolean
}

/** Makes the offers. Returns the commands that are still to be typed for a proven fail-over, or the problem. */
export async function offerProofs(offer: Offer): Promise<string[] | string> {
  const { here, other, outline, terminal, isWanted, mayAsk } = offer
  const agrees = async (question: string): Promise<boolean> =>
    isWanted || (mayAsk && confirm(terminal, `\n${question}`))
  const onOther = outline.hasSwitches
    ? [`tandem fence prove    # on ${other}; it switches ${here.name} off and on`]
    : []
  const drill = outline.hasSwitches ? 'tandem drill node' : 'tandem drill'
  if (outline.hasSwitches) {
    if (
      !(await agrees(
        `Prove that fencing works? That switches ${other} off and on again; writes may wait for about a minute.`,
      ))
    )
      return ['tandem fence prove', drill, ...onOther]
    const problem = (await proveFencing(offer)) ?? (await writeTurn(offer))
    if (problem !== undefined) return problem
  }
  const how = outline.hasSwitches
    ? `moves the service to ${other}, and cuts the power there`
    : `moves the service to ${other} and back`
  if (!(await agrees(`Run a drill while a test client writes? It ${how}, so clients are interrupted.`)))
    return [drill, ...onOther]
  return (await drillWithWrites(offer)) ?? (await waitStep(here, outline.group).run()) ?? onOther
}

async function proveFencing({ here, other, outline, terminal }: Offer): Promise<Problem> {
  const print = (text: string): void => terminal.out(`${clean(text)}\n`)
  const request = { verb: 'fence-prove', node: other } as const
  const show = ({ code = exit.failed, text = '' }: { readonly code?: number; readonly text?: string }): number => {
    if (text !== '') print(text)
    return code
  }
  const code = await askAndShow(usualFolders.runDir, request, terminal, show, { onNote: print })
  if (code !== exit.done) return `fencing of ${other} is not proven; correct the cause, then type: tandem fence prove`
  return waitStep(here, outline.group).run()
}

/**
 * The turn that `tandem fence prove` advises for the other node. Undefined if the usual turn must stay. This command would not
 * outlive the proof for its own host. So the time of the other power switch counts for both, if they are of one kind;
 * `tandem status` warns if a later proof finds one too slow.
 */
export async function turnToWrite(
  settings: Settings,
  other: string,
  stateDir: string,
): Promise<AdvisedTurn | undefined> {
  const measured = (await readMeasured(settings, stateDir)).find(({ node }) => node === other)
  const advised = measured && advisedTurn(measured)
  const programs = new Set([...settings.fences.values()].flat(2).map(({ program }) => program))
  return advised?.turnMs === usualTurnMs || programs.size > 1 ? undefined : advised
}

async function writeTurn({ here, other, reach, terminal }: Offer): Promise<Problem> {
  const { configDir, stateDir } = usualFolders
  const { settings } = readSettings(readFiles(configDir), hostFacts(configDir, scriptFinder(configDir)))
  if (settings === undefined) return `the files in ${configDir} have errors; to see them, type: tandem check`
  const paths = ['ha.cf', 'agents.ini'].map(name => `${configDir}/${name}`)
  const texts = await readTexts(here, paths)
  if (typeof texts === 'string') return texts
  const [haCf = '', agentsIni] = texts
  const advised = await turnToWrite(settings, other, stateDir)
  if (advised === undefined || /^fence_turn/m.test(haCf)) return undefined
  const { offMs, turnMs } = advised
  const line = `fence_turn ${turnMs / 1_000}`
  const newIni = agentsIni?.replace(
    /^semi_sync_timeout.*/m,
    semiSyncLine(servesUnheardMs(settings.timing.deadtimeMs, turnMs)),
  )
  const files = [
    {
      path: paths[0]!,
      text: `${haCf}${line.padEnd(27)} # the power switch of ${other} has needed ${tenths(offMs / 1_000)}\n`,
      mode: '644',
    },
    ...(newIni === agentsIni ? [] : [{ path: paths[1]!, text: newIni!, mode: '600' }]),
  ]
  const there = await reach()
  if (typeof there === 'string') return there
  const reload = (remote: Remote): Step => ({
    node: remote.name,
    says: 'reload',
    run: () => script(remote, 'tandem reload', [], { timeoutMs: 300_000 }),
  })
  const nodes = [there, here]
  return carryOut(
    [...nodes.map(remote => writeStep(remote, `write "${line}" into ha.cf`, () => files)), ...nodes.map(reload)],
    terminal,
  )
}

/** The folder exists only on the replicated disk, so a write cannot land below the empty mount point. */
function fileClient(mount: string): Client {
  const folder = `${mount}/.tandem-drill`
  return {
    where: `to ${mount}`,
    prepare: `mkdir ${folder}; : >${folder}/writes; sync -f ${folder}`,
    write: `echo "$1" | dd of=${folder}/writes oflag=append conv=notrunc,nocreat,fsync status=none`,
    read: `cat ${folder}/writes`,
    remove: `rm -r ${folder}`,
  }
}

function clientsOf({ disk, database, units, address }: Outline): Client[] {
  const ofDisk = disk ? [recipesOf(units).find(({ client }) => client)?.client ?? fileClient(disk.mount)] : []
  return [...ofDisk, ...(database ? [databaseClient(address, database.port)] : [])]
}

const pauseMs = 100

/** Writes until `stop`, on whichever node has the service address. A write counts only if this process has got its answer. */
function keepWriting(nodes: readonly Remote[], address: string, { write }: Client) {
  const confirmed = new Map<number, number>()
  const text = `[ -n "$(ip -o addr show to "$2")" ]\n${write}`
  let [count, isOn] = [0, true]
  const loop = async (remote: Remote): Promise<void> => {
    while (isOn) {
      const id = ++count
      const { code } = await remote.run(['sh', '-ec', text, 'sh', `${id}`, address], { timeoutMs: 10_000 })
      if (code === notFinished.lost) return
      if (code === 0) confirmed.set(id, performance.now())
      await sleep(code === 0 ? pauseMs : 3 * pauseMs)
    }
  }
  const loops = nodes.map(loop)
  /** Waits for one more confirmed write, for at most a minute. */
  async function next(): Promise<boolean> {
    const [before, endMs] = [confirmed.size, performance.now() + 60_000]
    while (confirmed.size === before && performance.now() < endMs) await sleep(pauseMs)
    return confirmed.size > before
  }
  const stop = async (): Promise<void> => {
    isOn = false
    await Promise.all(loops)
  }
  return { confirmed, next, stop }
}

/** The result of one client as a sentence, and whether all its confirmed writes are there. */
export function judgeWrites(where: string, confirmed: ReadonlyMap<number, number>, stored: readonly string[]) {
  const found = new Set(stored.map(Number))
  const missing = [...confirmed.keys()].filter(id => !found.has(id)).length
  const timesMs = [...confirmed.values()]
  const gap = tenths((longestGapMs(timesMs, timesMs[0]!, timesMs.at(-1)!) ?? 0) / 1_000)
  const result = missing === 0 ? 'none is missing' : `${missing} of them are MISSING`
  return {
    isWhole: missing === 0,
    says: `${confirmed.size} writes ${where} were confirmed, and ${result}. The longest outage was ${gap}.`,
  }
}

async function drillWithWrites({ here, reach, outline, terminal }: Offer): Promise<Problem> {
  const there = await reach()
  if (typeof there === 'string') return there
  const clients = clientsOf(outline)
  for (const { where, prepare } of clients) {
    const problem = await script(here, prepare)
    if (problem !== undefined) return `the test client cannot write ${where}: ${problem}`
  }
  const writers = clients.map(client => keepWriting([here, there], outline.address, client))
  const allWrite = async (): Promise<boolean> => (await Promise.all(writers.map(({ next }) => next()))).every(Boolean)
  const flags = { runDir: usualFolders.runDir, yes: true, dryRun: false, json: false }
  const drill = async (): Promise<Problem> => {
    const unsettled = await waitStep(here, outline.group).run()
    if (unsettled !== undefined) return unsettled
    if (!(await allWrite())) return 'the test client cannot write, so no drill was run'
    if ((await drillCommand(outline.hasSwitches ? 'node' : undefined, flags, terminal)) !== exit.done)
      return 'the drill has not passed; to see the state, type: tandem status'
    return (await allWrite()) ? undefined : 'the test client cannot write since the drill'
  }
  const problems = [await drill()]
  await Promise.all(writers.map(({ stop }) => stop()))
  for (const [at, { where, read, remove }] of clients.entries()) {
    const stored = await printedLines(here, read)
    if (typeof stored === 'string') {
      problems.push(`the writes ${where} cannot be checked, so they were not removed: ${stored}`)
      continue
    }
    const { isWhole, says } = judgeWrites(where, writers[at]!.confirmed, stored)
    if (isWhole) terminal.out(`${says}\n`)
    problems.push(isWhole ? await script(here, remove) : says)
  }
  return problems.filter(Boolean).join('\n') || undefined
}
