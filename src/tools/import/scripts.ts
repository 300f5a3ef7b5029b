/** Reads the scripts of a node, and reports what would go wrong under Tandem. It runs nothing. */
import { posix } from 'node:path'
import { folderOf, placesOf } from './copies.ts'
import { type Findings, shown } from './findings.ts'
import { balancerCheck } from './groups.ts'
import type { Command, NodeInput, Place } from './model.ts'
import { checkProgram, isOfSystem } from './programs.ts'
import { type Call, callsIn, codeOf, signs, waitForStartIn } from './scriptText.ts'

/**
 * `dropped`: a check that is not carried over. keepalived has run it, so it may have done more than check. `balancer`: a script of
 * virtual_server, which stays with keepalived.
 */
export type ScriptRole = 'check' | 'dropped' | 'notify' | 'balancer'

interface Script {
  /** Its path on the node; undefined for the command itself. */
  readonly file: string | undefined
  readonly lines: readonly string[]
  /** The line `#!`, if it has one. */
  readonly interpreter?: string | undefined
}

const mostFiles = 1_000
const mostForOneCommand = 50
/** The folders of the PATH in which an administrator keeps scripts. */
const localFolders = ['/usr/local/sbin/', '/usr/local/bin/']

/** The scripts of packages name much that they do not do here. */
const isOfPackage = (file: string): boolean =>
  isOfSystem(file) || /^\/(lib\/lsb\/|etc\/(profile|bashrc|(rc\.d\/)?init\.d\/))/.test(file)

/** Returns a function that looks at one command of this node. */
export function scriptReader(
  input: NodeInput,
  findings: Findings,
): (command: Command, role: ScriptRole) => Promise<void> {
  const { reader } = input
  const known = new Map<string, Omit<Script, 'file'> | undefined>()

  async function read(path: string): Promise<Omit<Script, 'file'> | undefined> {
    if (!known.has(path) && known.size < mostFiles) {
      const found = await reader.file(path)
      const text = found.is === 'read' ? new TextDecoder().decode(found.bytes) : undefined
      // A compiled program has no lines.
      const lines = text === undefined || text.startsWith('\x7fELF') ? [] : codeOf(text)
      known.set(path, text === undefined ? undefined : { lines, interpreter: /^#!.*/.exec(text)?.[0] })
    }
    return known.get(path)
  }

  /** The file is the one that keepalived uses on this machine, so the scripts of this machine are the right ones. */
  const isInUse = reader.isOnNode || /^(\/usr\/local)?\/etc\/keepalived\/$/.test(folderOf(posix.resolve(input.path)))

  /**
   * A script from another folder of the node may have been copied beside the configuration, or into a folder there. This machine may
   * have another script with that path, so the copies come first.
   */
  async function find(file: string): Promise<Script | undefined> {
    const parts = file.split('/')
    const copies = reader.isOnNode
      ? []
      : parts.slice(1).map((_, nth) => folderOf(input.path) + parts.slice(nth + 1).join('/'))
    const places = placesOf(file, '', input).map(place => place.join(''))
    const paths = isInUse ? [...places, ...copies] : [...places.filter(path => path !== file), ...copies, file]
    for (const path of paths) {
      const found = await read(path)
      if (found) return { ...found, file }
    }
    return undefined
  }

  return async (command, role) => {
    const { at, words } = command
    const [program = ''] = words
    const own: Script = { file: undefined, lines: codeOf(words.join(' ')) }
    const inPath = program.includes('/') ? [] : localFolders.map(folder => ({ path: folder + program, isSure: false }))
    const first = program.startsWith('/') ? [{ path: program, isSure: true }] : inPath
    const [scripts, calls] = [[own], [...first, ...callsIn(own.lines)] as (Call & { by?: string })[]]
    const seen = new Set<string>()
    for (const { path, isSure, by } of calls) {
      const file = posix.resolve(posix.dirname(by ?? '/'), path)
      if (seen.has(`${file} ${isSure}`) || (by !== undefined && isOfPackage(file))) continue
      const script = seen.size < mostForOneCommand ? await find(file) : undefined
      seen.add(`${file} ${isSure}`)
      if (script && (isSure || script.interpreter) && scripts.every(one => one.file !== file)) {
        scripts.push(script)
        calls.push(...callsIn(script.lines).map(call => ({ ...call, by: file })))
      }
      const mayBeMissed = reader.isOnNode ? !path.startsWith('/') || seen.size > mostForOneCommand : !isOfSystem(file)
      if (!script && isSure && mayBeMissed && (by === undefined || /\.\w+$/.test(file))) {
        const fix = reader.isOnNode
          ? 'see that it neither stops nor starts keepalived or a service'
          : 'copy it beside the keepalived.conf, and import again'
        findings.task('unread', at, `the import could not read ${shown(by === undefined ? file : path)}`, fix)
      }
    }
    reportSigns(scripts, at, role, findings)
    if (role !== 'check' && role !== 'notify') return
    if (at.keyword === 'script' || role === 'notify')
      findings.difference(
        'environment',
        at,
        "a command gets a fixed PATH and LC_ALL=C, and no variable of keepalived's environment",
        'if it needs one, such as from /etc/default/keepalived, set that in the script',
        "commands get no variable of keepalived's environment",
      )
    await checkProgram(command, reader, known.get(program) !== undefined, findings)
  }
}

/** 0 if there is none. */
const lineWith = (sign: RegExp, { lines }: Script): number => lines.findIndex(one => sign.test(one)) + 1

const inShell = (sign: RegExp, script: Script): number =>
  /python|perl|ruby|php|node|lua|\.(py|pl|rb)$/.test(script.interpreter ?? script.file ?? '')
    ? 0
    : lineWith(sign, script)

const startIn = (script: Script): number =>
  inShell(signs.leavesChild, script) ||
  inShell(signs.hasAmpersand, script) ||
  lineWith(signs.mayLeaveChild, script) ||
  waitForStartIn(script.lines)

function reportSigns(scripts: readonly Script[], at: Place, role: ScriptRole, findings: Findings): void {
  /** Reports the first line with the sign, and returns whether there is one. */
  const report = (
    sign: RegExp | ((script: Script) => number),
    level: 'refusal' | 'task',
    kind: string,
    does: string,
    fix: string,
  ): boolean =>
    scripts.some(script => {
      const { file } = script
      const line = sign instanceof RegExp ? lineWith(sign, script) : sign(script)
      if (line > 0) findings[level](kind, at, `${file ? `line ${line} of ${file}` : 'the command'} ${does}`, fix)
      return line > 0
    })
  if (role === 'balancer') {
    const fix = 'if it should move the address, write a vrrp_script that tests the service, and import again'
    report(
      signs.stopsKeepalived,
      'task',
      'balancer-script',
      `stops keepalived. Only ${balancerCheck} then moves the address, after some seconds`,
      'keep that check; or write one that tests the service',
    )
    report(
      signs.reloadsKeepalived,
      'task',
      'balancer-script',
      'restarts or reloads keepalived, which moves no address any more',
      fix,
    )
    report(
      signs.changesAddress,
      'task',
      'balancer-script',
      'changes an address or an interface, and Tandem puts its own addresses back',
      fix,
    )
    return
  }
  const stops = 'stops keepalived. Under Tandem that moves nothing, and all looks well'
  const exit = 'write "exit 1" in its place, and remove the weight of the check if it has one'
  const starts = 'starts keepalived, which would take the address beside Tandem'
  const asks = 'asks for keepalived, which will not run any more'
  const mentions = 'has the word keepalived, and that will not run any more'
  const isReported =
    (role !== 'notify' && report(signs.stopsKeepalived, 'refusal', 'stops-keepalived', stops, exit)) ||
    (role !== 'dropped' && report(signs.startsKeepalived, 'refusal', 'starts-keepalived', starts, 'remove that')) ||
    report(signs.stopsKeepalived, 'task', 'notify-stops', stops, 'write a check for what the script tests') ||
    report(signs.asksKeepalived, 'task', 'names-keepalived', asks, 'remove that from the script')
  if (!isReported)
    report(
      signs.mentionsKeepalived,
      'task',
      'mentions-keepalived',
      mentions,
      'see that the script neither needs nor stops it',
    )
  const restart = 'write Restart=always in the unit of the service'
  if (role === 'dropped') {
    const does = 'starts a service, and Tandem will not run this check'
    report(script => lineWith(signs.startsService, script) || startIn(script), 'task', 'restarts', does, restart)
    return
  }
  // Tandem kills the process group of a check when that ends; keepalived only after a time-out.
  if (role === 'check' && !scripts[0]!.lines.some(line => /\bsetsid\b/.test(line))) {
    const ends = 'Tandem ends that with the check, which may then pass while the service is dead'
    const fix = `${restart}, and only check here; or write script "/usr/bin/setsid -w PROGRAM"`
    const surely = (script: Script): number =>
      lineWith(/\bwait\b/, script) > 0 ? 0 : inShell(signs.leavesChild, script)
    if (!report(surely, 'refusal', 'background', `starts a program in the background. ${ends}`, fix))
      report(startIn, 'task', 'restarts', `seems to start a service. Unless it is a daemon, ${ends}`, fix)
  }
  const seeks = 'looks at the addresses of the host. Tandem may show the service address with /32 or /128'
  report(signs.seeksAddress, 'task', 'seeks-address', seeks, 'see that it does not depend on the mask')
  if (role === 'notify') {
    const does =
      'seems to change the role of a service. No move waits for a hook, so both nodes may have that role for a while'
    report(signs.changesRole, 'task', 'role', does, 'for data, write a resource such as mysqlrole in its place')
  }
}
