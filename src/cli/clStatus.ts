/** `cl_status` with the sub-commands, messages and exit codes of Heartbeat 3.0.6, answered from the status of Tandem. */
import { exit } from '../common/exitCodes.ts'
import type { NodeState, NodeStatus, Status } from '../protocol/status.ts'
import type { Terminal } from '../system/terminal.ts'
import { ask } from './frame/client.ts'
import { readStatus } from './status/statusCommand.ts'

/** The exit codes of Heartbeat's cl_status, which differ from those of tandem. */
const code = { ok: 0, fail: 1, parameter: 11, timeout: 12, unknown: 13 } as const

/**
 * Maps Tandem's node states to the words that Heartbeat printed. Heartbeat had no `late` (no heartbeat for longer than warntime)
 * and no `sick` (tandemd does not respond). Such a node is not dead, so it is shown as active.
 */
const nodeWords: Readonly<Record<NodeState, string>> = {
  up: 'active',
  late: 'active',
  sick: 'active',
  unseen: 'init',
  dead: 'dead',
}

interface Call {
  readonly name: string
  /** The one-letter options on the command line, such as `m` for `-m`. */
  readonly flags: ReadonlySet<string>
  /** The NAME in `cl_status hbparameter -p NAME`. */
  readonly parameter: string | undefined
  readonly words: readonly string[]
  readonly runDir: string
  readonly terminal: Terminal
}

/** Runs `cl_status` and returns its exit code. Without a sub-command, it prints the usage. */
export async function clStatus(args: readonly string[], runDir: string, terminal: Terminal): Promise<number> {
  const [name, ...rest] = args
  if (name === undefined || name === '-h' || name === '--help') {
    terminal.out(clStatusUsage)
    return code.ok
  }
  const letters = Object.hasOwn(optionLetters, name) ? optionLetters[name] : undefined
  if (letters === undefined) return complain(terminal, code.parameter, `${name}: invalid sub-command.`)
  const options = parseOptions(rest, letters)
  const call: Call = { name, ...options, runDir, terminal }
  const read = await readStatus(runDir)
  if (!read.ok) {
    const isStopped = read.code === exit.notRunning
    if (isStopped && name === 'hbstatus') return stopped(call, read.why)
    const reason = isStopped ? "hb_api_signon: Can't initiate connection to heartbeat" : read.why
    // `hbstatus` must not return `fail` here: scripts would conclude that the daemon is stopped, but it might be running.
    const exitCode = name === 'hbstatus' ? code.unknown : code.fail
    return complain(terminal, exitCode, 'Cannot signon with heartbeat', `REASON: ${reason}`)
  }
  if (options.wrong !== undefined)
    return complain(terminal, code.parameter, `Error: getopt returned character code ${options.wrong}.`)
  return name === 'hbparameter' ? hbparameter(call) : (commands[name] ?? listnodes)(call, read.status)
}

const commands: Readonly<Record<string, (call: Call, status: Status) => number>> = {
  hbstatus,
  listnodes,
  nodestatus: (call, status) =>
    ofNode(call, status, 'Not enough parameters.', node => {
      const word = nodeWords[node.state]
      say(call, word, `The cluster node ${node.name} is ${word}`)
      return word === 'active' ? code.ok : code.fail
    }),
  nodetype: (call, status) =>
    ofNode(call, status, 'No enough parameter.', ({ name }) => say(call, 'normal', `The node ${name}'s type: normal`)),
  nodeweight: (call, status) =>
    ofNode(call, status, 'Not enough parameters.', ({ name }) =>
      say(call, '100', `The weight of the cluster node ${name} is 100`),
    ),
  nodesite: (call, status) =>
    ofNode(call, status, 'Not enough parameters.', ({ name }) =>
      say(call, '', `The site of the cluster node ${name} is `),
    ),
  listhblinks,
  hblinkstatus,
  clientstatus,
  rscstatus: (call, status) => {
    const held = holding(status)
    return say(call, held, `This node is holding ${held} resources.`)
  },
}

function say({ flags, terminal }: Call, short: string, human: string): number {
  terminal.out(`${flags.has('m') ? human : short}\n`)
  return code.ok
}

function complain(terminal: Terminal, exitCode: number, ...lines: readonly string[]): number {
  for (const line of lines) terminal.err(`ERROR: ${line}\n`)
  return exitCode
}

function lacking({ terminal }: Call, text: string): number {
  terminal.err(`${text}\n`)
  return code.parameter
}

function stopped({ flags, terminal }: Call, why: string): number {
  terminal.out(`Heartbeat is stopped on this machine.\n${flags.has('v') ? `(${why})\n` : ''}`)
  return code.fail
}

function hbstatus(call: Call, status: Status): number {
  const { terminal, flags } = call
  if (!flags.has('v')) {
    terminal.out('Heartbeat is running on this machine.\n')
    return code.ok
  }
  const version = `tandem ${status.version} (node: ${status.node})`
  terminal.out(
    flags.has('m')
      ? `Heartbeat version ${version}\nResources controlled by "haresources"\n`
      : `version:\t${version}\nmanaged by:\t"haresources"\n`,
  )
  return listnodes(call, status)
}

function listnodes({ flags, terminal }: Call, status: Status): number {
  if (flags.has('m')) terminal.out('The nodes are as follow:\n')
  if (flags.has('p') && !flags.has('n')) return code.ok
  for (const node of status.nodes) {
    if (!flags.has('v')) {
      terminal.out(`${node.name}\n`)
      continue
    }
    terminal.out(`\n${node.name}\t${nodeWords[node.state]}\t(nodetype: normal)\n`)
    for (const link of linksOf(node, status)) terminal.out(`\t${link.name}\t${link.state}\n`)
  }
  return code.ok
}

function ofNode(call: Call, status: Status, few: string, then: (node: NodeStatus) => number): number {
  const [name] = call.words
  if (name === undefined) return lacking(call, few)
  const node = nodeNamed(status, name)
  return node === undefined ? lacking(call, 'Error. May be due to incorrect node name') : then(node)
}

function nodeNamed(status: Status, name: string): NodeStatus | undefined {
  return status.nodes.find(node => node.name.toLowerCase() === name.toLowerCase())
}

/**
 * The heartbeat links of a node, each as up or dead, the only states that Heartbeat had. The status lists no links for the local
 * node. For that node, this returns the links over which it hears the other nodes, and reports them all as up.
 */
function linksOf(node: NodeStatus, status: Status): { name: string; state: 'up' | 'dead' }[] {
  const own = node.here && node.links.length === 0
  const all = own ? status.nodes.flatMap(({ links }) => links) : node.links
  const names = [...new Set(all.map(({ name }) => name))]
  return names.map(name => ({
    name,
    state: own || all.some(link => link.name === name && link.state === 'up') ? 'up' : 'dead',
  }))
}

function listhblinks(call: Call, status: Status): number {
  const { words, flags, terminal } = call
  if (words[0] === undefined) return lacking(call, 'No enough parameter.')
  const node = nodeNamed(status, words[0])
  if (node === undefined) return complain(terminal, code.unknown, 'Cannot start heartbeat link interface walk.')
  if (flags.has('m')) terminal.out('\tthis node has the following heartbeat links:\n')
  for (const { name, state } of linksOf(node, status))
    terminal.out(flags.has('v') ? `\t${name}\t${state}\n` : `\t${name}\n`)
  return code.ok
}

function hblinkstatus(call: Call, status: Status): number {
  const [nodeName, linkName] = call.words
  if (nodeName === undefined || linkName === undefined) return lacking(call, 'No enough parameter.')
  const node = nodeNamed(status, nodeName)
  const link = node && linksOf(node, status).find(({ name }) => name === linkName)
  if (link === undefined) return complain(call.terminal, code.unknown, 'Cannot get heartbeat link status')
  say(call, link.state, `The node ${nodeName}'s heartbeat link ${linkName} is ${link.state}`)
  return link.state === 'up' ? code.ok : code.fail
}

/** Always answers `offline`. In Heartbeat, programs could register as clients; Tandem has no such interface. */
function clientstatus(call: Call): number {
  if (call.words.length < 2) return lacking(call, 'No enough parameter.')
  call.terminal.out('offline\n')
  return code.fail
}

/**
 * The answer of `cl_status rscstatus`: which groups run on this node. If only some groups do, the answer is "local" if one of them
 * normally runs here, otherwise "foreign". Unlike Heartbeat, this does not count a group whose start has failed.
 */
function holding(status: Status): string {
  if (status.groups.some(({ state }) => state === 'starting' || state === 'stopping')) return 'transition'
  const held = status.groups.filter(({ on }) => on.includes(status.node))
  if (held.length === 0) return 'none'
  if (held.length === status.groups.length) return 'all'
  return held.some(({ home }) => home === status.node) ? 'local' : 'foreign'
}

async function hbparameter(call: Call): Promise<number> {
  const { parameter, runDir, terminal } = call
  if (parameter === undefined) return complain(terminal, code.parameter, 'parameter name required')
  const reply = await ask(runDir, { verb: 'parameter', name: parameter })
  if (!reply.ok) return complain(terminal, reply.code === exit.timedOut ? code.timeout : code.fail, reply.why)
  const { value } = reply.answer
  if (value === undefined) return complain(terminal, code.fail, `Cannot get parameter ${parameter}'s value`)
  return say(call, value, `Heartbeat parameter ${parameter}'s value: ${value}`)
}

/** The option letters of each sub-command, in getopt's form: a colon after letters that take a value. */
const optionLetters: Readonly<Record<string, string>> = {
  hbstatus: 'mv',
  listnodes: 'mpnv',
  nodestatus: 'm',
  nodeweight: 'm',
  nodesite: 'm',
  nodetype: 'm',
  listhblinks: 'mv',
  hblinkstatus: 'm',
  clientstatus: 'm',
  rscstatus: 'm',
  hbparameter: 'mp:',
}

interface Options {
  /** The one-letter options on the command line, such as `m` for `-m`. */
  readonly flags: ReadonlySet<string>
  readonly words: readonly string[]
  /** The value of `-p`, the only option with a value. */
  readonly parameter: string | undefined
  /** `?` if the command line has an unknown option, as getopt(3) would return it; otherwise undefined. */
  readonly wrong: string | undefined
}

/** Parses the arguments like getopt(3): options can stand anywhere, and `-mv` is the same as `-m -v`. */
function parseOptions(args: readonly string[], letters: string): Options {
  const flags = new Set<string>()
  const words: string[] = []
  let parameter: string | undefined
  let wrong: string | undefined
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] ?? ''
    if (!/^-./.test(arg)) {
      words.push(arg)
      continue
    }
    for (let j = 1; j < arg.length; j++) {
      const letter = arg.charAt(j)
      if (!letters.includes(letter) || letter === ':') wrong ??= '?'
      flags.add(letter)
      if (!letters.includes(`${letter}:`)) continue
      parameter = arg.slice(j + 1) || args[++i]
      break
    }
  }
  return { flags, words, parameter, wrong }
}

export const clStatusUsage = `usage: cl_status SUB-COMMAND [OPTION...] [ARGUMENT...]

  hbstatus [-v]             whether the daemon runs on this node; with -v also the
                            state of all nodes and heartbeat links
  listnodes [-v]            the names of all nodes; with -v also their state and links
  listnodes -n              the names of all nodes
  listnodes -p              prints nothing, because ping nodes are not listed
  nodestatus NODE           active, dead, or init (no heartbeat received yet)
  nodetype NODE             always prints "normal"
  nodeweight NODE           always prints "100"
  nodesite NODE             always prints an empty line
  listhblinks NODE [-v]     the heartbeat links of NODE; with -v also their state
  hblinkstatus NODE LINK    the state of a heartbeat link: up or dead
  clientstatus NODE CLIENT  always prints "offline"
  rscstatus                 which groups run on this node: "none", "all", "local" (some, and at
                            least one of them normally runs here), "foreign" (some, and all of
                            them normally run elsewhere), or "transition" (a group is starting
                            or stopping now)
  hbparameter -p NAME       the value of a directive in ha.cf, such as deadtime

With the option -m, each sub-command prints a whole sentence instead of a single word.
`
