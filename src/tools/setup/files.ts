/** The configuration files that `tandem setup` writes. Does no I/O. */
import { agentFacts } from '../../agents/builtins.ts'
import { usualFolders } from '../../common/folders.ts'
import { usualKeyFile } from '../../config/fencePrograms.ts'
import { readSettings } from '../../config/readSettings.ts'
import { renderProblems } from '../../config/render.ts'
import type { Answers } from './answers.ts'
import type { Network, Pair } from './networks.ts'
import type { NewFile, Problem } from './steps.ts'
import { textsFor } from './texts.ts'
import type { Pace } from './times.ts'

const { configDir } = usualFolders
const agentsIniPath = `${configDir}/agents.ini`

/** ha.cf, haresources and authkeys; then agents.ini with a check, and the password of the power switches if there is one. */
export function filesFor(
  pair: Pair,
  answers: Answers,
  links: readonly Network[],
  key: Buffer,
  pace: Pace = 'usual',
): NewFile[] {
  const { address, services, group, check, ping, fencing } = answers
  const { haCf, haResources, agentsIni } = textsFor({
    nodes: pair.map(({ name }) => name),
    links,
    ping,
    fences: fencing.devices,
    group,
    resources: [
      address.word,
      ...services.words,
      ...(check && !services.words.includes(check.resource) ? [check.resource] : []),
    ],
    check,
    pace,
  })
  const hasPassword = /:\/\/[^/]*@/.test(check?.text ?? '')
  return [
    { path: `${configDir}/ha.cf`, text: haCf, mode: '644' },
    { path: `${configDir}/haresources`, text: haResources, mode: '644' },
    { path: `${configDir}/authkeys`, text: `auth 1\n1 sha256 ${key.toString('hex')}\n`, mode: '600' },
    ...(agentsIni === undefined ? [] : [{ path: agentsIniPath, text: agentsIni, mode: hasPassword ? '600' : '644' }]),
    ...(fencing.password === undefined ? [] : [{ path: usualKeyFile, text: `${fencing.password}\n`, mode: '600' }]),
  ]
}

/** The errors that the files have on any machine. `tandem check` finds the others after the installation. */
export function mistakesIn(files: readonly NewFile[], nodeName: string): Problem {
  const source = (at: number) => ({ name: files[at]!.path, text: files[at]!.text })
  const sources = {
    haCf: source(0),
    haResources: source(1),
    authKeys: source(2),
    agentsIni: { name: agentsIniPath, text: files.find(({ path }) => path === agentsIniPath)?.text },
  }
  const errors = readSettings(sources, { nodeName, hasScript: () => true, ...agentFacts }).problems.filter(
    one => one.level === 'error',
  )
  if (errors.length === 0) return undefined
  return `the answers give files with errors:\n${renderProblems(errors, sources, { format: 'text', color: false }).trimEnd()}`
}
