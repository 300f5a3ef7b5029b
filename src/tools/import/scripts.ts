/** Reads the scripts of a node, and reports what would go wrong under Tandem. It runs nothing. */
import { posix } from 'node:path'
import type { Findings } from './findings.ts'
import type { Command, NodeInput, Place } from './model.ts'
import { checkProgram, isOfSystem } from './programs.ts'
import { codeOf, scriptsIn, signs } from './scriptText.ts'

/** `dropped`: a check that is not carried over. keepalived has run it, so it may have done more than check. */
export type Role = 'check' | 'dropped' | 'notify'

/** The file is undefined for the command itself. */
interface Script {
  readonly file: string | undefined
  readonly lines: readonly string[]
}

const mostScripts = 1_000
const mostForOneCommand = 20
const takesScript = /^((ba|da|k|z)?sh|python[\d.]*|perl|ruby|php|env|sudo|timeout|nice|nohup|flock)$/

/** Returns a function that looks at one command of this node. */
export function scriptReader(
  { path, reader }: NodeInput,
  findings: Findings,
): (command: Command, role: Role) => Promise<void> {
  const known = new Map<string, Script | undefined>()

  async function read(file: string): Promise<Script | undefined> {
    if (!known.has(file) && known.size < mostScripts) {
      const found = await reader.file(file)
      const text = found.is === 'read' ? new TextDecoder().decode(found.bytes) : undefined
      // A compiled program has no lines.
      known.set(file, text === undefined ? undefined : { file, lines: text.startsWith('\x7fELF') ? [] : codeOf(text) })
    }
    return known.get(file)
  }

  /** A copy of /etc/keepalived has the scripts beside the configuration. */
  const readOrCopy = async (file: string): Promise<Script | undefined> =>
    (await read(file)) ?? (reader.isOnNode ? undefined : await read(path.replace(/[^/]*$/, '') + posix.basename(file)))

  return async (command, role) => {
    const { at, words } = command
    const [program = '', ...args] = words
    const runsOthers = takesScript.test(posix.basename(program))
    const named = [program, ...(runsOthers ? args.flatMap(arg => arg.split(/\s+/)) : [])].filter(one =>
      one.startsWith('/'),
    )
    const scripts: Script[] = [{ file: undefined, lines: codeOf(words.join(' ')) }]
    const files = new Set(named.slice(0, mostForOneCommand))
    for (const file of files) {
      const script = await readOrCopy(file)
      if (script) {
        scripts.push(script)
        for (const other of scriptsIn(script.lines)) if (files.size < mostForOneCommand) files.add(other)
      } else if (!reader.isOnNode && !isOfSystem(file) && (file === program || /\.(sh|py|pl|rb|php)$/.test(file))) {
        const text = 'a script of this line could not be read on this machine, so the import has not looked into it'
        const fix =
          'copy it beside the keepalived.conf, and import again; or see that it neither stops nor starts keepalived, and that only root can change it'
        findings.task('unread', at, text, fix)
      }
    }
    reportSigns(scripts, at, role, findings)
    if (role !== 'dropped') await checkProgram(command, reader, known.get(program) !== undefined, findings)
  }
}

function reportSigns(scripts: readonly Script[], at: Place, role: Role, findings: Findings): void {
  /** Reports the first line with the sign, and returns whether there is one. */
  const report = (sign: RegExp, level: 'refusal' | 'task', kind: string, does: string, fix: string): boolean =>
    scripts.some(({ file, lines }) => {
      const line = lines.findIndex(one => sign.test(one)) + 1
      if (line > 0) findings[level](kind, at, `${file ? `line ${line} of ${file}` : 'the command'} ${does}`, fix)
      return line > 0
    })
  const stops = 'stops keepalived. Under Tandem that moves nothing, and all looks well'
  const exit = 'write "exit 1" in its place, and remove the weight of the check if it has one'
  const starts = 'starts keepalived, which would take the address beside Tandem'
  const asks = 'names keepalived, which will not run any more'
  const isReported =
    (role !== 'notify' && report(signs.stopsKeepalived, 'refusal', 'stops-keepalived', stops, exit)) ||
    (role !== 'dropped' && report(signs.startsKeepalived, 'refusal', 'starts-keepalived', starts, 'remove that')) ||
    report(signs.stopsKeepalived, 'task', 'notify-stops', stops, 'write a check for what the script tests')
  if (!isReported)
    report(signs.namesKeepalived, 'task', 'names-keepalived', asks, 'see that the script neither needs nor stops it')
  if (role === 'dropped') {
    const does = 'starts a service, and Tandem will not run this check'
    report(signs.startsService, 'task', 'restarts', does, 'write Restart=always in the unit of the service')
    return
  }
  const seeks = 'looks at the addresses of the host. Tandem may show the service address with /32 or /128'
  report(signs.seeksAddress, 'task', 'seeks-address', seeks, 'see that it does not depend on the mask')
  if (role === 'notify') {
    const does =
      'seems to change the role of a service. No move waits for a hook, so both nodes may have that role for a while'
    report(signs.changesRole, 'task', 'role', does, 'for data, write a resource such as mysqlrole in its place')
  }
}
