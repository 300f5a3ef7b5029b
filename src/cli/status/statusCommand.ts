/** `tandem status`: once, or every second with --watch, as text or JSON. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type ExitCode, exit } from '../../common/exitCodes.ts'
import { briefName, groupCalled } from '../../config/groupNames.ts'
import { type GroupStatus, isStatus, type Status } from '../../protocol/status.ts'
import { failOn, layoutOf, type Terminal } from '../../system/terminal.ts'
import { severityOf } from '../../views/verdict.ts'
import { ask } from '../frame/client.ts'
import { renderLinks } from './renderLinks.ts'
import { renderBrief, renderStatus } from './renderStatus.ts'

export interface StatusOptions {
  readonly runDir: string
  readonly group?: string | undefined
  readonly json: boolean
  /** Show which nodes hear each other instead of what runs where. JSON always has both. */
  readonly links: boolean
  readonly verbose?: boolean
  readonly watch: boolean
  readonly color: boolean
  /** Only the exit code tells whether this node runs the group. */
  readonly here?: boolean
}

type Read =
  | { readonly ok: true; readonly status: Status; readonly group?: string }
  | { readonly ok: false; readonly code: ExitCode; readonly why: string }

const homeAndClear = '\u001b[H\u001b[J'
const otherVersion =
  'the daemon has another version than this command; to restart it after an upgrade, type: systemctl restart tandemd'

/**
 * Runs `tandem status`. Exit code 0 if the cluster is healthy, otherwise 6. If a group is given, healthy means that this group runs
 * and another node could take it over.
 */
export async function statusCommand(options: StatusOptions, terminal: Terminal): Promise<number> {
  const fail = failOn(terminal)
  if (options.links && options.group !== undefined)
    return fail(exit.usage, '--links shows nodes, not groups; type it without a group: tandem status --links')
  if (options.here && options.group === undefined)
    return fail(exit.usage, '--here needs a group, as in: tandem status GROUP --here')
  if (options.watch) return watch(options, terminal)
  const read = await readStatus(options.runDir, options.group)
  if (!read.ok) return fail(read.code, read.why)
  const status = read.status
  const group = groupOf(options, read)
  if (typeof group === 'string') return fail(exit.usage, group)
  if (options.here && group !== undefined) {
    return group.runsHere ? exit.done : exit.notHere
  }
  const shown = { ...options, group: group?.name }
  terminal.out(
    shown.json ? `${asJson(status, shown.group, 2)}\n` : asText(status, shown, terminal, pageHeight(terminal)),
  )
  const well = (group === undefined ? status.state : severityOf(status, group)) === 'ok'
  return well ? exit.done : exit.degraded
}

/** Finds the group named on the command line; undefined if none is named. Returns an error message unless exactly one matches. */
const groupOf = ({ group }: StatusOptions, read: Read & { ok: true }): GroupStatus | string | undefined =>
  group === undefined ? undefined : groupCalled(read.group ?? group, read.status.groups)

/** `tandem names`: prints the names of the groups or nodes, one on each line. The bash completion uses them. */
export async function namesCommand(what: string, runDir: string, terminal: Terminal): Promise<number> {
  const read = await readStatus(runDir)
  if (!read.ok) return exit.failed
  const { groups, nodes } = read.status
  const names = what === 'nodes' ? nodes.map(({ name }) => name) : groups.map(group => briefName(group, groups))
  terminal.out(names.map(name => `${name}\n`).join(''))
  return exit.done
}

/**
 * The status of the daemon, or the reason why there is none.
 * @param word it may mean a group by a secret, which the status lacks. Then the result has the name of that group.
 */
export async function readStatus(runDir: string, word?: string): Promise<Read> {
  const reply = await ask(runDir, { verb: 'status', ...(word !== undefined && { group: word }) })
  if (!reply.ok) return { ...reply, code: reply.code === exit.timedOut ? exit.failed : reply.code }
  const { status, group, text } = reply.answer
  if (isStatus(status)) return { ok: true, status, ...(group !== undefined && { group }) }
  return { ok: false, code: exit.failed, why: text ?? otherVersion }
}

function asJson(status: Status, group: string | undefined, indent: number): string {
  const shown = group === undefined ? status : { ...status, groups: status.groups.filter(({ name }) => name === group) }
  return JSON.stringify(shown, null, indent)
}

function asText(status: Status, options: StatusOptions, terminal: Terminal, height: number): string {
  const { width, color } = layoutOf(terminal, options.color)
  if (options.links) return renderLinks(status, { width: Math.max(80, width), color })
  const render = options.verbose ? renderStatus : renderBrief
  return render(status, { width, height, color, group: options.group })
}

/** Output to a pipe or a file may have any number of lines. */
const pageHeight = (terminal: Terminal): number =>
  terminal.isTty ? Math.max(10, terminal.rows()) : Number.POSITIVE_INFINITY

/** `tandem status --watch`: prints the status every second until Ctrl-C, and keeps trying if the daemon is not running. */
async function watch(options: StatusOptions, terminal: Terminal): Promise<number> {
  const interrupted = new Promise<'interrupted'>(resolve => terminal.whenInterrupted(() => resolve('interrupted')))
  for (;;) {
    const read = await Promise.race([readStatus(options.runDir, options.group), interrupted])
    if (read === 'interrupted') break
    const group = read.ok ? groupOf(options, read) : undefined
    if (typeof group === 'string') return failOn(terminal)(exit.usage, group)
    const shown = { ...options, group: group?.name }
    if (options.json) showJson(read, shown, terminal)
    else showPage(read, shown, terminal)
    if ((await Promise.race([sleep(1000), interrupted])) === 'interrupted') break
  }
  return exit.done
}

function showJson(read: Read, options: StatusOptions, terminal: Terminal): void {
  if (read.ok) terminal.out(`${asJson(read.status, options.group, 0)}\n`)
  else terminal.err(`tandem: ${read.why}\n`)
}

function showPage(read: Read, options: StatusOptions, terminal: Terminal): void {
  const rows = pageHeight(terminal)
  const text = read.ok
    ? asText(read.status, options, terminal, rows - 2)
    : `${read.code === exit.notRunning ? 'daemon not running' : 'no status'}: ${read.why}\n`
  const lines = text.trimEnd().split('\n')
  const over = lines.length - (rows - 2)
  const shown = terminal.isTty && over > 0 ? [...lines.slice(0, rows - 3), `... ${over + 1} more lines`] : lines
  const at = read.ok ? `as of ${read.status.time}; ` : ''
  terminal.out(`${terminal.isTty ? homeAndClear : ''}${shown.join('\n')}\n${at}press Ctrl-C to quit\n`)
}
