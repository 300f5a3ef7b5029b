/** Reads the `respawn` lines of ha.cf, among them those for programs of Heartbeat. */
import type { Entry } from './entries.ts'
import type { HostFacts } from './inputs.ts'
import type { Word } from './lines.ts'
import { type Diagnostics, rangeOf } from './problem.ts'
import type { Respawn } from './settings.ts'

/**
 * Heartbeat's program ipfail moved groups to the node that reaches more ping nodes. This function is built into Tandem, and a
 * respawn line with ipfail switches it on.
 */
export function readIpfail(entries: readonly Entry[], pinged: boolean, diagnostics: Diagnostics): boolean {
  const lines = entries.filter(entry => entry.directive === 'respawn' && entry.isValid && isIpfail(entry.values[1]))
  for (const { values } of lines) {
    const program = values[1]!
    if (pinged) continue
    const message = {
      text: 'ipfail has no effect without ping',
      why: 'it compares how many ping nodes each node reaches',
    }
    const fix = 'write "ping ADDRESS" with the address of a router, or remove the line'
    diagnostics.warning('HA171', program, { ...message, fix })
  }
  return lines.length > 0
}

const nameOf = (program: Word): string => program.text.slice(program.text.lastIndexOf('/') + 1)

export const isIpfail = (program: Word | undefined): boolean => program !== undefined && nameOf(program) === 'ipfail'

export function readRespawns(entries: readonly Entry[], host: HostFacts, diagnostics: Diagnostics): Respawn[] {
  return entries
    .filter(entry => entry.directive === 'respawn' && entry.isValid)
    .flatMap(entry => readRespawn(entry, host, diagnostics))
}

function readRespawn({ word, values }: Entry, host: HostFacts, diagnostics: Diagnostics): Respawn[] {
  const [user, program, ...args] = values
  if (!user) return []
  if (!program) {
    const fix = `write respawn ${user.text} /path/to/program`
    diagnostics.error('HA109', rangeOf(word, user), {
      text: 'respawn without a program',
      why: 'the program is missing',
      fix,
    })
    return []
  }
  if (isIpfail(program)) return []
  const name = nameOf(program)
  if (name === 'dopd') {
    const why = 'tandemd itself marks the DRBD data of a disconnected peer as outdated'
    const fix =
      'remove this line. In the configuration of DRBD, replace the fence-peer line, which calls drbd-peer-outdater, by: fence-peer "/usr/bin/tandem-drbd-fence";'
    diagnostics.warning('HA170', program, { text: 'dopd is not started', why, fix })
    return []
  }
  if (/\/(lib|lib64|libexec)\/heartbeat\//.test(program.text)) {
    const why = 'it works only with Heartbeat'
    diagnostics.warning('HA170', program, { text: `${name} is not started`, why, fix: 'remove the line' })
    return []
  }
  const isPath = program.text.startsWith('/')
  const fault = isPath ? host.programFault?.(program.text) : undefined
  if (fault) diagnostics.warning('HA170', program, { ...fault, why: 'the program may be unable to run' })
  if (!isPath || host.isExecutable?.(program.text) === false) {
    if (fault) return []
    const why = isPath ? 'there is no such program on this host' : 'it is not a full path'
    const fix = isPath ? 'install it, and type "tandem reload"; or remove the line' : 'write the full path'
    diagnostics.warning('HA170', program, { text: `${program.text} is not started`, why, fix })
    return []
  }
  return [{ user: user.text, program: program.text, args: args.map(arg => arg.text) }]
}
