/** `tandem drill`: a measured fail-over of the real cluster that undoes itself. tandemd does the work; this file asks and prints. */
import { Argument, type Command, InvalidArgumentError } from 'commander'
import { ask } from '../../cli/frame/client.ts'
import { countUpTo } from '../../cli/frame/optionValues.ts'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { jsonText } from '../../common/jsonText.ts'
import { clean } from '../../common/untrustedText.ts'
import { parseDuration } from '../../config/values.ts'
import { type DrillAnswer, type DrillKind, drillKinds, longestDrillMs } from '../../protocol/drill.ts'
import type { DrillRequest } from '../../protocol/requests.ts'
import { failOn, layoutOf, type Terminal, wrap } from '../../system/terminal.ts'
import { renderDrill, renderDrills } from './render.ts'

const about = `
The command says what it will do and what clients will see, and asks before it begins. It is
refused unless the cluster is healthy and another node is ready. Afterwards the groups move back.

  network  This node stops its groups and goes silent. The other node waits for deadtime, makes
           its checks and takes over, as after a real failure. It needs the program nft.
  node     The power switch of the other node cuts its power, and switches it on again after the
           take-over. It needs fence lines in ha.cf, and "tandem fence prove" before.
  move     A planned move of all groups. It shows that they can run on the other node.
  list     Lists the drills that this node has run.
  abort    Ends the running drill early, and undoes it. Ctrl-C does the same.

The default is "network". It is "move" if ha.cf has fence lines, if ha.cf forbids an automatic
take-over, or if nft is missing.

A probe on this node asks the first address of each group 20 times a second: by HTTP or TCP if the
group has a web server or a check with a port, and otherwise by ping. An address can answer a ping
before the service works; to measure the service then, name its port.

  tandem drill --port 443

Exit codes: 0 the drill has passed, 1 it has failed or was interrupted, 4 refused.`

interface Flags {
  readonly yes: boolean
  readonly dryRun: boolean
  readonly json: boolean
  readonly max?: number
  readonly port?: number
  readonly onlyPings?: boolean
}

export function addDrill(program: Command, terminal: Terminal, finish: (code: number) => void): void {
  program
    .command('drill')
    .description('Cause a real fail-over, measure the outage, and move the groups back')
    .addArgument(new Argument('[what]', 'the kind of drill, or what to do').choices([...drillKinds, 'list', 'abort']))
    .option('-y, --yes', 'do not ask for a confirmation', false)
    .option('--dry-run', 'only say what the drill would do', false)
    .option('--port <number>', 'let the probe connect to this TCP port', countUpTo(65_535))
    .option('--only-pings', 'let the probe only ping, as if a firewall keeps this node from the service')
    .option('--max <time>', 'time limit for the take-over to begin, such as 60s (default: deadtime + 20s)', limit)
    .option('--json', 'print the result as JSON (schema tandem/drills/v1)', false)
    .option('--measure', 'measure the outage; this is the default')
    .addHelpText('after', about)
    .action(async (what: DrillKind | 'list' | 'abort' | undefined, flags: Flags) =>
      finish(await drillCommand(what, { ...program.opts(), ...flags }, terminal)),
    )
}

export async function drillCommand(
  what: DrillKind | 'list' | 'abort' | undefined,
  { runDir, yes, dryRun, json, max, port, onlyPings }: Flags & { readonly runDir: string },
  terminal: Terminal,
): Promise<number> {
  const { width } = layoutOf(terminal, false)
  const fail = failOn(terminal)
  /** With --json, stdout has only the JSON. */
  const say = json ? terminal.err : terminal.out
  const printJson = ({ drills }: DrillAnswer): void => terminal.out(jsonText({ schema: 'tandem/drills/v1', drills }))

  async function send(step: DrillRequest['step'], kind?: DrillKind): Promise<DrillAnswer> {
    const onNote = (note: string): void => say(`${clean(note)}\n`)
    const request = { verb: 'drill', step, kind, maxMs: max, port, onlyPings } as const
    const reply = await ask(runDir, request, { onNote })
    return reply.ok ? { code: exit.failed, text: '', ...reply.answer } : { code: reply.code, text: reply.why }
  }
  const failWith = ({ code, text }: DrillAnswer): number => fail(code as ExitCode, clean(text))

  if (what === 'list' || what === 'abort') {
    const answer = await send(what)
    if (answer.code !== exit.done) return failWith(answer)
    if (what === 'abort') say(`${clean(answer.text)}\n`)
    else if (json) printJson(answer)
    else say(answer.drills?.length ? renderDrills(answer.drills, width) : noDrillText)
    return exit.done
  }

  const plan = await send('plan', what)
  if (plan.code !== exit.done) return failWith(plan)
  say(paragraphs(plan.text, width))
  if (dryRun) return exit.done
  if (!yes && !/^y(es)?$/i.test((await terminal.question?.('Go on? [y/N] '))?.trim() ?? ''))
    return fail(exit.refused, 'nothing was changed; to run the drill without being asked for confirmation, add --yes')
  say('\n')
  terminal.whenInterrupted(() => {
    terminal.err('tandem: undoing the drill; if you press Ctrl-C again, tandemd still completes that\n')
    void send('abort')
  })
  const answer = await send('run', plan.kind)
  const [drill] = answer.drills ?? []
  if (drill === undefined) return failWith(answer)
  if (json) printJson(answer)
  else say(renderDrill(drill, width))
  return answer.text === '' ? answer.code : fail(exit.failed, `the result is not saved: ${clean(answer.text)}`)
}

const noDrillText = 'this node has run no drill; to run one, type: tandem drill\n'

/** Wraps each line. The further lines of a numbered step are indented. */
const paragraphs = (text: string, width: number): string =>
  text
    .split('\n')
    .flatMap(line => {
      const [number = ''] = /^ +\d+\. /.exec(line) ?? []
      const parts = wrap(line.slice(number.length), width - number.length)
      return parts.map((part, at) => `${at === 0 ? number : ' '.repeat(number.length)}${part}\n`)
    })
    .join('')

function limit(word: string): number {
  const read = parseDuration(word)
  if ('value' in read && read.value <= longestDrillMs) return read.value
  throw new InvalidArgumentError(`Write a time of at most ${longestDrillMs / 60_000}m, such as 60s or 2m.`)
}
