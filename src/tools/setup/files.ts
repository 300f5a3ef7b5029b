/** The configuration files that `tandem setup` writes. Does no I/O. */
import { agentFacts } from '../../agents/builtins.ts'
import { usualFolders } from '../../common/folders.ts'
import { usualKeyFile } from '../../config/fencePrograms.ts'
import { readSettings } from '../../config/readSettings.ts'
import { renderProblems } from '../../config/render.ts'
import type { Answers } from './answers.ts'
import type { Network, Pair } from './networks.ts'
import type { NewFile, Problem } from './steps.ts'

const { configDir } = usualFolders

/** ha.cf, haresources and authkeys, then the password of the power switches if there is one. */
export function filesFor(pair: Pair, answers: Answers, links: readonly Network[], key: Buffer): NewFile[] {
  const { address, services, group, fencing } = answers
  const haResources = `${[pair[0].name, `name=${group}`, address.word, ...services.words].join(' ')}\n`
  return [
    { path: `${configDir}/ha.cf`, text: haCf(pair, answers, links), mode: '644' },
    { path: `${configDir}/haresources`, text: haResources, mode: '644' },
    { path: `${configDir}/authkeys`, text: `auth 1\n1 sha256 ${key.toString('hex')}\n`, mode: '600' },
    ...(fencing.password === undefined ? [] : [{ path: usualKeyFile, text: `${fencing.password}\n`, mode: '600' }]),
  ]
}

function haCf(pair: Pair, { ping, fencing: { devices } }: Answers, links: readonly Network[]): string {
  // A node ignores the line with its own address. So each line names the interface of the node that sends to that address.
  const ucast = (network: Network): string[][] =>
    network.map((to, at) => [`ucast ${network[1 - at]!.device} ${to.address}`, `heartbeats to ${pair[at]!.name}`])
  const isUnguarded = ping === undefined && devices.length === 0
  const lines = [
    [`node ${pair.map(({ name }) => name).join(' ')}`],
    ['keepalive 1', 'a heartbeat each second'],
    ['warntime 3', 'silent for 3 s: a warning'],
    ['deadtime 10', 'silent for 10 s: the other node takes over'],
    ['initdead 60', 'the same after a boot'],
    ['auto_failback off', 'after a repair the services stay where they are'],
    ...links.flatMap(ucast),
    ...(ping === undefined ? [] : [[`ping ${ping}`, 'shows a node whether it is cut off']]),
    ...(isUnguarded ? [['split_policy take', 'if the network fails, BOTH nodes run the services']] : []),
    ...devices.map((device, at) => [`fence ${pair[at]!.name} ${device}`]),
  ]
  return lines.map(([line = '', why]) => (why === undefined ? `${line}\n` : `${line.padEnd(27)} # ${why}\n`)).join('')
}

/** The errors that the files have on any machine. `tandem check` finds the others after the installation. */
export function mistakesIn(files: readonly NewFile[], nodeName: string): Problem {
  const source = (at: number) => ({ name: files[at]!.path, text: files[at]!.text })
  const sources = {
    haCf: source(0),
    haResources: source(1),
    authKeys: source(2),
    agentsIni: { name: `${configDir}/agents.ini`, text: undefined },
  }
  const errors = readSettings(sources, { nodeName, hasScript: () => true, ...agentFacts }).problems.filter(
    one => one.level === 'error',
  )
  if (errors.length === 0) return undefined
  return `the answers give files with errors:\n${renderProblems(errors, sources, { format: 'text', color: false }).trimEnd()}`
}
