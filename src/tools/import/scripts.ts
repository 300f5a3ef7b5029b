/** Looks into the commands and scripts of a node for what would go wrong under Tandem. It runs nothing. */
import { posix } from 'node:path'
import { listed } from '../../common/words.ts'
import { writableByOthers } from '../../config/permissions.ts'
import { type Findings, shown } from './findings.ts'
import type { Command, NodeInput } from './model.ts'

/** `dropped`: a check that is not carried over. If it stops keepalived, it has moved the address all the same. */
export type Role = 'check' | 'dropped' | 'notify'

const mostScripts = 1_000
const name = String.raw`(?<![\w.-])keepalived(?:\.service)?(?![\w./-])`
const near = '[^;&|\\n]{0,200}'
/** Both `systemctl stop keepalived` and `service keepalived stop`. */
const orders = (verbs: string): string =>
  `\\b(?:systemctl|supervisorctl|docker|podman|monit|sv)\\b${near}\\s(?:${verbs})\\s${near}${name}|${name}["']?\\s+(?:${verbs})\\b`
const noProbe = '(?!\\s+(?:-0|-s\\s*0|--signal[ =]0)\\b)'
const stops = new RegExp(
  `${orders('stop|kill|down|--now')}|\\b(?:killall|pkill)\\b${noProbe}${near}${name}|\\bkill\\b${noProbe}[^;&\\n]{0,200}keepalived|${name}[^;&\\n]{0,200}xargs[ \\w-]{0,20} kill\\b${noProbe}|disable\\s${near}${name}\\s+--now`,
  'i',
)
const starts = new RegExp(orders('start|restart|reload-or-restart'), 'i')
const seeksAddress = /\bip\s+(?:-\w+\s+){0,4}a(?:d|dd|ddr|ddress)?\b|\bifconfig\b|\bhostname\s+-I/
const asksKeepalived = new RegExp(
  `\\b(?:pidof|pgrep|killall|ps|grep|is-active|status)\\b${near}${name}|keepalived\\.(?:pid|data)`,
)
const changesRole =
  /\b(?:slaveof|replicaof|read_only|(?:stop|start|reset) (?:slave|replica)|change master|pg_promote|pg_ctl\w*|repmgr|conntrackd|drbdadm|u?mount)\b/i
const shellWords = /^(\[\[|\(.*|!|if|for|while|cd|exit|exec|source|\.|\w+=.*)$/s
const shellSign = /^(\d?[<>]|[|&;])|;$|^`|^\$[({]/
const takesScript = /^((ba|da|k|z)?sh|python[\d.]*|perl|ruby|php|env|sudo|timeout|nice|nohup|flock)$/

/** Returns a function that looks at one command of this node. */
export function scriptReader(
  { path, reader }: NodeInput,
  findings: Findings,
): (command: Command, role: Role) => Promise<void> {
  type Script = { readonly file: string; readonly lines: readonly string[] } | undefined
  const known = new Map<string, Script>()

  async function read(file: string): Promise<Script> {
    if (!known.has(file) && known.size < mostScripts) {
      const found = await reader.file(file)
      const text = found.is === 'read' ? new TextDecoder().decode(found.bytes) : undefined
      // A compiled program has no lines.
      const lines = text === undefined || text.startsWith('\x7fELF') ? [] : text.split('\n').map(codeOf)
      known.set(file, text === undefined ? undefined : { file, lines })
    }
    return known.get(file)
  }

  /** A copy of /etc/keepalived has the scripts beside the configuration. */
  const copyOf = (file: string): string => path.replace(/[^/]*$/, '') + posix.basename(file)

  return async (command, role) => {
    const { at, words } = command
    const [program = '', ...args] = words
    const named = [program, ...(takesScript.test(posix.basename(program)) ? args.flatMap(arg => arg.split(/\s+/)) : [])]
    const scripts: NonNullable<Script>[] = [{ file: '', lines: [words.join(' ')] }]
    const unread: string[] = []
    for (const file of named.filter(one => one.startsWith('/'))) {
      const script = reader.isOnNode ? await read(file) : ((await read(file)) ?? (await read(copyOf(file))))
      if (script) scripts.push(script)
      else if (
        !/^(\/usr)?\/s?bin\/[^.]*$|^\/dev\//.test(file) &&
        (file === program || /\.(sh|py|pl|rb|php)$/.test(file))
      )
        unread.push(shown(file))
    }
    const find = (form: RegExp): string | undefined => {
      for (const { file, lines } of scripts) {
        const index = lines.findIndex(line => form.test(line))
        if (index >= 0) return file === '' ? 'the command' : `line ${index + 1} of ${file}`
      }
      return undefined
    }
    const [stop, start] = [find(stops), find(starts)]
    if (stop && role !== 'notify') {
      const text = `${stop} stops keepalived. Under Tandem that moves nothing, and all looks well`
      findings.refusal(
        'stops-keepalived',
        at,
        text,
        'write "exit 1" in its place, and remove the weight of the check if it has one',
      )
    } else if (start && role !== 'dropped')
      findings.refusal(
        'starts-keepalived',
        at,
        `${start} starts keepalived, which would take the address beside Tandem`,
        'remove that',
      )
    else if (stop)
      findings.task(
        'notify-stops',
        at,
        `${stop} stops keepalived. Under Tandem that moves nothing`,
        'write a check for what the script tests',
      )
    if (unread.length > 0 && !reader.isOnNode) {
      const text = `${listed(unread)} could not be read on this machine, so the import has not looked for traps in it`
      findings.task(
        'unread',
        at,
        text,
        'see that it neither stops nor starts keepalived, and that only root can change it; or copy it beside the file, and import again',
      )
    }
    if (role === 'dropped') return
    const [seeks, asks, changes] = [seeksAddress, asksKeepalived, changesRole].map(find)
    if (seeks)
      findings.task(
        'seeks-address',
        at,
        `${seeks} looks at the addresses of the host. Tandem may show the service address with /32 or /128`,
        'see that it does not depend on the mask',
      )
    if (asks && !stop)
      findings.task('asks-keepalived', at, `${asks} asks for keepalived, which will not run any more`, 'remove that')
    if (changes && role === 'notify')
      findings.task(
        'role',
        at,
        `${changes} seems to change the role of a service. Tandem waits for no hook, so the old node may still have its role when the new one takes it`,
        'for data, write a resource such as mysqlrole in its place',
      )
    await checkProgram(command, role)
  }

  async function checkProgram({ at, words: [program = '', ...args], user }: Command, role: Role): Promise<void> {
    const withShell = `if you mean a shell, write ${at.keyword} "/bin/sh -c '...'"`
    if (shellWords.test(program))
      return findings.refusal(
        'shell',
        at,
        'the command begins with a word of the shell. No shell runs it, so keepalived finds no program',
        withShell,
      )
    if (program.includes('/') && !program.startsWith('/'))
      return findings.refusal('relative', at, `${shown(program)} is a relative path`, 'write the whole path')
    const [sign] = args.flatMap(arg => (/\s/.test(arg) ? [] : (shellSign.exec(arg)?.[0] ?? [])))
    if (sign !== undefined)
      findings.fault(
        'shell',
        at,
        `no shell runs the command, so the program gets "${sign}" as an argument, under Tandem too`,
        withShell,
      )
    if (role === 'check' && /^(killall|pidof|pgrep|pkill)$/.test(posix.basename(program)) && at.keyword === 'script')
      findings.fault(
        'by-name',
        at,
        'a check by the name of a process passes even if that is frozen',
        'if the service has a URL, write check = http://127.0.0.1/... in agents.ini',
      )
    const where = reader.isOnNode ? 'the node' : 'this machine'
    if (user !== undefined && (await reader.hasUser?.(user)) === false)
      findings[reader.isOnNode ? 'refusal' : 'task'](
        'user',
        at,
        `${where} has no user ${user}, who runs the command. Without that user keepalived ignores the line`,
        'see that both nodes have the user',
      )
    const found = await reader.program?.(program)
    if (found === undefined) return
    const [problem] = [...(found.fault?.isFatal ? [found.fault] : []), ...writableByOthers(found.owned)]
    if (problem) findings.refusal('rights', at, `${problem.text}, so Tandem would not run it`, problem.fix)
    else if (found.owned.length > 0) return
    else if (reader.isOnNode || known.get(program))
      findings.refusal(
        'program',
        at,
        `${shown(program)} is missing or not executable, so keepalived ignores the line`,
        'install it or type chmod +x; or remove the line',
      )
    else if (!program.startsWith('/') || /^(\/usr)?\/s?bin\/[^.]*$/.test(program))
      findings.task('program', at, `this machine has no program ${shown(program)}`, 'see that both nodes have it')
  }
}

/** A line without its comment, and without the texts that it only prints. */
const codeOf = (line: string): string =>
  line
    .slice(0, 1_000)
    .replace(
      /\b(?:echo|logger|printf|log)\b[ \w.-]{0,40}(?:"(?:[^"`$]|\$(?!\()){0,500}"|'[^']*')(?!\s*\|\s*(?:\w*sh|at)\b)/g,
      '',
    )
    .replace(/(?<!\S)#.*/s, '')
