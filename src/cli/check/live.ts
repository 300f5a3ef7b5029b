/** `tandem check --live`: checks whether each resource could start on this host, and compares this host with the other nodes. */

import { join } from 'node:path'
import type { BindContext, Bound } from '../../agents/base/agent.ts'
import type { Host } from '../../agents/base/host.ts'
import type { Advice } from '../../agents/base/results.ts'
import { isProblem, might } from '../../agents/base/results.ts'
import { runCheck } from '../../agents/check/check.ts'
import { createHost } from '../../agents/host.ts'
import { keepersIn, localFolderOf, readRecord, sayLocalData } from '../../agents/localData.ts'
import { bindContext, resolve, scriptFault } from '../../agents/resolve.ts'
import { isScript, statusRemedy } from '../../agents/scripts/scriptStatus.ts'
import { withFix } from '../../common/advice.ts'
import { usualFolders } from '../../common/folders.ts'
import { jsonText } from '../../common/jsonText.ts'
import { type GroupName, isHealthCheck, type NodeId, type ProbeStatus, type Resource } from '../../common/types.ts'
import { hiddenIn, hiderFor } from '../../config/hider.ts'
import { nodesWithGroups } from '../../config/nodes.ts'
import type { Settings } from '../../config/settings.ts'
import { shortTurnProblems } from '../../daemon/fencing/turnAdvice.ts'
import { shortagesHere } from '../../daemon/resources/readiness.ts'
import { newStopTimes, stopQuery } from '../../daemon/resources/stopTimes.ts'
import { readRecords } from '../../files/recordFiles.ts'
import { withWrittenNames } from '../../files/recordNames.ts'
import type { Finding } from '../../protocol/status.ts'
import { textFiles } from '../../system/durableFiles.ts'
import { filesHere } from '../../system/program.ts'
import { sayFault } from '../../system/programFault.ts'
import { runner } from '../../system/runner.ts'
import { table } from '../../system/table.ts'
import { createColors } from '../../system/terminal.ts'
import type { CheckOptions, CheckResult } from './check.ts'
import { differences } from './differences.ts'
import { type Facts, factsBySsh, factsFromFile, gatherFacts, type PeerFacts } from './facts.ts'

export interface LiveOptions extends Pick<CheckOptions, 'configDir' | 'format' | 'color'> {
  readonly runDir: string
  /** The files given with `--facts`. Each contains the output of `tandem facts` on one or more nodes. */
  readonly files: readonly string[]
  /** Whether to run `tandem facts` by ssh on the nodes for which `files` has no file. */
  readonly ssh: boolean
}

/** The part `live` of the output of `tandem check --live --format json`. */
interface LiveResult {
  readonly node: NodeId
  readonly resources: readonly ResourceResult[]
  readonly host: readonly Advice[]
  readonly compared: readonly Comparison[]
}

interface ResourceResult {
  readonly group: GroupName
  readonly resource: string
  readonly status: ProbeStatus
  /** Set if the check of agents.ini was run: that of a `healthy::` resource, or of one that runs here. */
  readonly check?: 'passes' | 'fails'
  readonly findings: readonly Advice[]
}

interface Comparison {
  readonly node: string
  /** How the facts of the node were obtained: `by ssh` or `from beta.json`. Undefined if that failed; `findings` then says why. */
  readonly by: string | undefined
  readonly findings: readonly Advice[]
}

/** Adds the live checks to the result of `tandem check`, unless the files have errors. */
export async function addLiveChecks(checked: CheckResult, options: LiveOptions): Promise<CheckResult> {
  const { output, exitCode, settings } = checked
  if (settings === undefined) {
    const note = '\nthis host was not checked, because the files have errors: correct them first\n'
    return { output: `${output}${options.format === 'text' ? note : ''}`, exitCode, settings }
  }
  const live = hiddenIn(await checkLive(settings, options), hiderFor(settings))
  const levels = [...live.resources, { findings: live.host }, ...live.compared].flatMap(({ findings }) =>
    findings.map(({ level }) => level),
  )
  const worst = levels.includes('error') ? 1 : levels.includes('warning') && exitCode === 0 ? 6 : exitCode
  const both =
    options.format === 'json'
      ? jsonText({ ...JSON.parse(output), live })
      : `${output}${output.endsWith('\n') ? '' : '\n'}\n${renderLive(live, options.color)}`
  return { output: both, exitCode: worst, settings }
}

/** One line for each service whose data nothing replicates. Nothing if the files have errors. */
export async function localDataText({ settings }: CheckResult, configDir: string, runDir: string): Promise<string> {
  if (settings === undefined) return ''
  const found = await withHost(runDir, host => findLocalData(host, settings, configDir))
  return found.map(({ text }) => `${hiderFor(settings)(text)}\n`).join('')
}

/** Collects what `tandem facts` prints about this node: user IDs, package versions and so on. */
export const factsHere = (settings: Settings, configDir: string, runDir: string): Promise<Facts> =>
  withHost(runDir, async host => hiddenIn(await gatherFacts(host, settings, configDir), hiderFor(settings)))

export async function withHost<T>(runDir: string, use: (host: Host) => Promise<T>): Promise<T> {
  const host = createHost({ runDir, leaseSeconds: 0, report: () => {} })
  try {
    return await use({ ...host, run: runner(join(runDir, 'agents'), host.clock, true) })
  } finally {
    host.close()
  }
}

function checkLive(settings: Settings, options: LiveOptions): Promise<LiveResult> {
  const { configDir, files, runDir, ssh } = options
  const { stateDir } = usualFolders
  return withHost(runDir, async host => {
    const resources = await checkResources(host, settings, configDir)
    const given = files.map(file => ({ file, found: factsFromFile(file) }))
    const fromFiles = given.flatMap(({ file, found }) =>
      'problem' in found ? [] : found.map((facts): PeerFacts => ({ facts, by: `from ${file}` })),
    )
    const addresses = settings.links.flatMap(link => (link.kind === 'ucast' && !link.own ? link.peer : []))
    const peers = await Promise.all(
      nodesToCompare(settings).map(async node => {
        const own = fromFiles.find(({ facts }) => facts.node === node)
        return {
          node,
          found: own ?? (ssh ? await factsBySsh(host, node, settings.witness ? [] : addresses) : notAsked),
        }
      }),
    )
    const theirs = peers.flatMap(({ found }) => ('facts' in found ? [found.facts] : []))
    const mine = await gatherFacts(host, settings, configDir, theirs)
    const compared = peers.map(({ node, found }) => compareWith(node, mine, found))
    const wrongFiles = given.flatMap(({ file, found }) => wrongFile(file, found, settings))
    const lacks = await shortagesHere(host.read, stateDir, '/run')
    const localData = await findLocalData(host, settings, configDir)
    const slowStops = await findSlowStops(settings, stateDir)
    const slowSwitches = (await shortTurnProblems(settings, stateDir)).map(findingOf)
    return {
      node: settings.self,
      resources,
      host: [...localData, ...lacks, ...slowStops, ...slowSwitches, ...wrongFiles],
      compared,
    }
  })
}

/** A witness, or another node that only votes, needs none of the users, packages and programs of the services. */
function nodesToCompare(settings: Settings): readonly NodeId[] {
  const nodes = nodesWithGroups(settings)
  return nodes.includes(settings.self) ? nodes.filter(node => node !== settings.self) : []
}

/** Checks each resource of the groups that may run on this node. */
async function checkResources(host: Host, settings: Settings, configDir: string): Promise<readonly ResourceResult[]> {
  const groups = settings.groups.filter(({ homes }) => homes.includes(settings.self))
  return Promise.all(
    groups.flatMap(group =>
      group.resources.map(resource => checkResource(host, resource, bindContext(resource, group, settings, configDir))),
    ),
  )
}

async function checkResource(host: Host, resource: Resource, context: BindContext): Promise<ResourceResult> {
  const bound = resolve(resource, context, filesHere)
  const about = { group: context.group, resource: resource.name }
  if (isProblem(bound)) return { ...about, status: 'unknown', findings: [{ level: 'error', text: bound.problem }] }
  const { status, findings: found } = await look(bound, host)
  const check = isHealthCheck(resource) || status === 'running' ? context.operations?.check : undefined
  const why = check && (await runCheck(check, resource.name, host))
  const checked = check && ({ check: why === undefined ? 'passes' : 'fails' } as const)
  const findings = why === undefined ? found : [might(why), ...found]
  const fault = scriptFault(resource, context, filesHere)
  // A status call that the fault has spoilt names it.
  const isTold = fault === undefined || status === 'unknown'
  return { ...about, status, ...checked, findings: isTold ? findings : [might(sayFault(fault)), ...findings] }
}

/** The state of a resource, and what is wrong with it on this host. */
export async function look(bound: Bound, host: Host): Promise<Pick<ResourceResult, 'status' | 'findings'>> {
  const { status, blind, advice: cure, why: reason = 'its monitor gives no clear answer' } = await bound.monitor(host)
  const why =
    blind && isScript(bound) ? `${reason}, so Tandem will not monitor the resource; ${statusRemedy(bound)}` : reason
  const advice = (await bound.advice?.(host)) ?? []
  const unclear: readonly Advice[] = status === 'unknown' || cure ? [{ level: 'warning', text: why }] : []
  const hindrances = ((await bound.ready?.(host)) ?? []).filter(({ atBoot }) => atBoot || status === 'stopped')
  return { status, findings: [...unclear, ...hindrances, ...advice] }
}

async function findLocalData(host: Host, settings: Settings, configDir: string): Promise<readonly Advice[]> {
  const lasting = textFiles(join(usualFolders.stateDir, 'agents'))
  const found: Advice[] = []
  for (const group of settings.groups.filter(({ homes }) => homes.includes(settings.self))) {
    const record = readRecord(lasting, group.name)
    const keepers = keepersIn(group, at => {
      const resource = group.resources[at]!
      const bound = resolve(resource, bindContext(resource, group, settings, configDir), filesHere)
      return isProblem(bound) ? undefined : bound
    })
    for (const keeper of keepers.filter(({ isEssential }) => !(isEssential && record?.isSource))) {
      const folder = await localFolderOf(keeper, settings.groups, host)
      if (folder !== undefined)
        found.push({ level: 'error', text: withFix(sayLocalData(group.name, keeper, folder, record?.server)) })
    }
  }
  return found
}

/** Searches the history of this node for resources that were slow to stop. Finds none if this user cannot read the history. */
async function findSlowStops(settings: Settings, stateDir: string): Promise<readonly Advice[]> {
  const times = newStopTimes()
  const found = await readRecords(stateDir, stopQuery).catch(() => undefined)
  for (const record of withWrittenNames(found?.records ?? [], settings.groups)) times.add(record)
  return times.problems(settings).map(findingOf)
}

const findingOf = ({ level, text, fix }: Finding): Advice => ({ level, text: `${text}; ${fix}` })

const notAsked = { problem: '--no-ssh was given, and --facts names no file of that node' }

function compareWith(node: NodeId, mine: Facts, found: PeerFacts | { readonly problem: string }): Comparison {
  if ('facts' in found) return { node, by: found.by, findings: differences(mine, found.facts, found.skew) }
  const byHand = `to compare without ssh, type on ${node}: tandem facts > ${node}.json; copy the file to this node and type here: tandem check --live --facts ${node}.json`
  return { node, by: undefined, findings: [{ level: 'warning', text: `${found.problem}; ${byHand}` }] }
}

/** Returns an error if a file given with `--facts` is unreadable, or does not come from other nodes of this cluster. */
function wrongFile(
  file: string,
  found: ReturnType<typeof factsFromFile>,
  { nodes, self }: Settings,
): readonly Advice[] {
  if ('problem' in found) return [{ level: 'error', text: found.problem }]
  if (found.every(({ node }) => node === self))
    return [{ level: 'error', text: `${file} has the facts of this node; give the file of another node` }]
  const node = found.find(({ node }) => !nodes.some(one => one === node))?.node
  if (node === undefined) return []
  return [{ level: 'error', text: `${file} has the facts of ${node}, which is not a node of ha.cf` }]
}

function renderLive({ node, resources, host, compared }: LiveResult, color: boolean): string {
  const paint = createColors(color)
  const levels = { error: paint.red('error'), warning: paint.yellow('warning'), note: paint.dim('note') }
  const lineOf = ({ level, text }: Advice): string => `      ${levels[level]}: ${text}\n`
  const heads = table(
    resources.map(({ resource, status, findings, check }) => [resource, stateText(status, findings, check)]),
  )
  const groups = [...new Set(resources.map(({ group }) => group))].map(group => {
    const lines = resources.flatMap((one, at) =>
      one.group === group ? `    ${heads[at]}\n${one.findings.map(lineOf).join('')}` : [],
    )
    return `  ${paint.bold(group)}\n${lines.join('')}`
  })
  const hostPart = host.length === 0 ? '' : `  this host\n${host.map(lineOf).join('')}`
  const comparison = ({ node, by, findings }: Comparison): string => {
    const title = by === undefined ? `not compared with ${node}` : `compared with ${node} (${by}): ${worstOf(findings)}`
    return `${title}\n${findings.map(lineOf).join('')}`
  }
  return `live checks on ${node}:\n${groups.join('')}${hostPart}${compared.map(comparison).join('')}`
}

const startTexts = {
  errors: 'cannot start here',
  warnings: 'can start here, with warnings',
  'no problems': 'can start here',
} as const

function stateText(status: ProbeStatus, findings: readonly Advice[], check: ResourceResult['check']): string {
  if (check) return status === 'running' ? `runs here; its check ${check}` : `its check ${check} here`
  if (status === 'running') return 'runs here'
  return status === 'unknown' ? 'state unknown' : startTexts[worstOf(findings)]
}

function worstOf(findings: readonly Advice[]): keyof typeof startTexts {
  if (findings.some(({ level }) => level === 'error')) return 'errors'
  return findings.some(({ level }) => level === 'warning') ? 'warnings' : 'no problems'
}
