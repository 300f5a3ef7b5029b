/** The configuration files that `tandem setup` writes. Does no I/O. */

import { agentFacts } from '../../agents/builtins.ts'
import { usualFolders } from '../../common/folders.ts'
import { usualKeyFile } from '../../config/fencePrograms.ts'
import { readSettings } from '../../config/readSettings.ts'
import { renderProblems } from '../../config/render.ts'
import type { SetupAnswers } from './answers.ts'
import type { Network, Pair } from './networks.ts'
import { isService } from './services.ts'
import { configFile, type NewFile, type WhyNot } from './steps.ts'
import { type ProtectionLines, textsFor } from './texts.ts'
import type { Pace } from './times.ts'

const { configDir } = usualFolders
const agentsIniPath = `${configDir}/agents.ini`

/** What a disk or a database adds to the files. */
export interface Storage {
  /** They start before the services. */
  readonly resources: readonly string[]
  /** For agents.ini. */
  readonly section?: string | undefined
  readonly files: readonly NewFile[]
  readonly protection?: ProtectionLines
}

/** ha.cf, haresources and authkeys; then agents.ini with a check, and the password of the power switches if there is one. */
export function filesFor(
  pair: Pair,
  answers: SetupAnswers,
  links: readonly Network[],
  key: Buffer,
  pace: Pace = 'usual',
  storage?: Storage,
  compared: readonly string[] = [],
): NewFile[] {
  const { address, services, group, check, ping, fencing } = answers
  const { haCf, haResources, ...texts } = textsFor({
    nodes: pair.map(({ name }) => name),
    links,
    ping,
    fences: fencing.devices,
    group,
    protection: storage?.protection,
    resources: [
      // With data the address is last, so that no client meets a service without them.
      ...(storage ? [...storage.resources, ...services.words, address.word] : [address.word, ...services.words]),
      ...(check && !services.words.includes(check.resource) ? [check.resource] : []),
    ],
    check,
    pace,
    hasNoData: storage === undefined,
    ...(services.words.some(isService) && { services: answers.hasNoData ? 'free of data' : 'may have data' }),
    ...(compared.length > 0 && {
      compare: { resource: services.words.findLast(isService) ?? address.word, paths: compared },
    }),
  })
  const agentsIni = [texts.agentsIni, storage?.section].filter(Boolean).join('\n') || undefined
  return [
    configFile('ha.cf', haCf),
    configFile('haresources', haResources),
    { path: `${configDir}/authkeys`, text: `auth 1\n1 sha256 ${key.toString('hex')}\n`, mode: '600' },
    ...(agentsIni === undefined ? [] : [configFile('agents.ini', agentsIni)]),
    ...(fencing.password === undefined ? [] : [{ path: usualKeyFile, text: `${fencing.password}\n`, mode: '600' }]),
    ...(storage?.files ?? []),
  ]
}

/**
 * The errors that the files have on any machine. `tandem check` finds the others after the installation.
 * @param unprotected the codes of warnings about unprotected storage, if they count now.
 */
export function mistakesIn(files: readonly NewFile[], nodeName: string, unprotected: readonly string[] = []): WhyNot {
  const source = (at: number) => ({ name: files[at]!.path, text: files[at]!.text })
  const sources = {
    haCf: source(0),
    haResources: source(1),
    authKeys: source(2),
    agentsIni: { name: agentsIniPath, text: files.find(({ path }) => path === agentsIniPath)?.text },
  }
  const { problems } = readSettings(sources, { nodeName, hasScript: () => true, ...agentFacts })
  const errors = problems.filter(one => one.level === 'error')
  const risk = problems.find(({ code }) => unprotected.includes(code))
  if (errors.length === 0) return risk && `${risk.text}\nAdd the option --fence for each node.`
  return `the answers give files with errors:\n${renderProblems(errors, sources, { format: 'text', color: false }).trimEnd()}`
}
