/** Translates the files of a keepalived pair into those of Tandem. Begin here to read this folder. All I/O goes through the readers. */
import { agentFacts } from '../../agents/builtins.ts'
import { secretsIn } from '../../config/checkSecrets.ts'
import { checkSettings } from '../../config/readSettings.ts'
import { type ClusterOptions, writeHaCf } from './cluster.ts'
import { type Findings, newFindings, shown } from './findings.ts'
import { balancerCheck, type Piece, type Written, writeGroups } from './groups.ts'
import type { Both, Check, Imported, ImportedTexts, NodeInput, NodeModel, Place } from './model.ts'
import { wordsOf } from './movers.ts'
import { type NodeReading, readNode } from './node.ts'
import { orderOf } from './order.ts'
import { scriptReader } from './scripts.ts'
import { both, unitsOf } from './units.ts'

export async function importKeepalived(inputs: Both<NodeInput>, options: ClusterOptions = {}): Promise<Imported> {
  const findings = newFindings()
  const readings = [await readNode(inputs[0], findings), await readNode(inputs[1], findings)] as const
  const nodes = both(readings, ({ model }) => model)
  // After a line that could not be read, a comparison of the files would only report its consequences.
  if (findings.isRefused())
    return { nodes, findings: findings.list(), groups: [], autoFailback: false, texts: undefined }
  reportSharedFiles(inputs, nodes, findings)
  const all = unitsOf(readings, findings).map(unit => ({ unit, order: orderOf(unit, findings) }))
  const written = writeGroups(all, balancerOf(nodes, findings), findings)
  const { haCf, autoFailback } = writeHaCf(nodes, all, options, findings)
  const carried = written.groups.flatMap(({ checks }) => checks.map(({ check }) => check))
  reportUntracked(readings, carried, findings)
  for (const nth of [0, 1] as const) await inspectScripts(inputs[nth], nodes[nth], carried, findings)
  const commands = [
    ...nodes.flatMap(({ checks }) => checks.filter(one => isAmong(carried, one))).map(({ command }) => command),
    ...nodes.flatMap(notifiesOf),
  ]
  const texts: ImportedTexts = {
    haCf,
    haResources: written.haResources.map(words => `${joined(words, ' ')}\n`).join(''),
    agentsIni: written.agentsIni.map(lines => `${joined(lines, '\n')}\n`).join('\n'),
    hasSecrets: commands.some(
      ({ words, at }) => secretsIn(words.slice(1)).length > 0 || nodes.some(one => one.privateFiles.includes(at.file)),
    ),
  }
  if (!findings.isRefused()) verify(texts, written, nodes, findings)
  const { groups } = written
  return { nodes, findings: findings.list(), groups, autoFailback, texts: findings.isRefused() ? undefined : texts }
}

const joined = (pieces: readonly Piece[], between: string): string => pieces.map(({ text }) => text).join(between)

const notifiesOf = ({ instances, syncGroups }: NodeModel) =>
  [...instances, ...syncGroups].flatMap(({ notifies }) => notifies)

const isAmong = (checks: readonly Check[], check: Check): boolean => checks.some(one => wordsOf(one) === wordsOf(check))

/** A line virtual_server, if both nodes have one. */
function balancerOf(nodes: Both<NodeModel>, findings: Findings): Place | undefined {
  const all = nodes.flatMap(({ virtualServers }) => virtualServers)
  const isOnBoth = nodes.every(({ virtualServers }) => virtualServers.length > 0)
  const check = isOnBoth
    ? `With ${balancerCheck}, a group leaves a node where keepalived does not run`
    : 'Only one node has it, so nothing moves a group when keepalived ends'
  const fix = 'let keepalived go on with only this, by its option --check, as tandem migrate does'
  if (all.length > 0)
    findings.task('virtual-server', all, `Tandem is no load balancer, so it is not carried over. ${check}`, fix)
  return isOnBoth ? all[0] : undefined
}

/** A check that the other node tracks has a finding of its own. */
function reportUntracked(readings: Both<NodeReading>, carried: readonly Check[], findings: Findings): void {
  for (const { check, isNamed } of readings.flatMap(({ untracked }) => untracked)) {
    if (isAmong(carried, check) && carried.some(({ name }) => name === check.name)) continue
    const fix = isNamed
      ? 'correct the entry that names it'
      : `if it should count, name it in track_${check.source} of the instance`
    const isTrackedElsewhere = carried.some(({ name }) => name === check.name)
    const result = isTrackedElsewhere ? "and the import takes the other node's" : 'and is not carried over'
    findings.fault('untracked', check.at, `nothing tracks ${shown(check.name)}, so it moves nothing, ${result}`, fix)
  }
}

/** On one machine, an absolute `include` gives both nodes the same file, although each has its own. */
function reportSharedFiles(inputs: Both<NodeInput>, [first, second]: Both<NodeModel>, findings: Findings): void {
  if (inputs[0].reader.isOnNode || inputs[0].path === inputs[1].path) return
  for (const file of first.files.filter(one => second.files.includes(one))) {
    const fix = 'if the nodes have different ones, give each node a folder with its files, and write a relative include'
    findings.task('shared-file', { file, line: 1, keyword: '' }, 'this included file was read for both nodes', fix)
  }
}

async function inspectScripts(
  input: NodeInput,
  node: NodeModel,
  carried: readonly Check[],
  findings: Findings,
): Promise<void> {
  const inspect = scriptReader(input, findings)
  const tracked = [...node.instances, ...node.syncGroups].flatMap(one => one.tracked)
  const carriedWords = new Set(carried.map(wordsOf))
  // keepalived does not run a check that it ignores.
  const run = tracked.filter(({ check, ignored }) => ignored === undefined || carriedWords.has(wordsOf(check)))
  for (const check of new Set(run.map(one => one.check)))
    if (check.tcp === undefined) await inspect(check.command, carriedWords.has(wordsOf(check)) ? 'check' : 'dropped')
  for (const notify of notifiesOf(node)) await inspect(notify, 'notify')
  for (const command of node.balancerCommands) await inspect(command, 'balancer')
}

/** Reads the texts as `tandem check` does on each node, and refuses the line of keepalived behind each error. */
function verify(texts: ImportedTexts, written: Written, nodes: Both<NodeModel>, findings: Findings): void {
  const files = {
    haCf: { name: 'ha.cf', text: texts.haCf },
    haResources: { name: 'haresources', text: texts.haResources },
    agentsIni: { name: 'agents.ini', text: texts.agentsIni },
    authKeys: { name: 'authkeys', text: `auth 1\n1 sha256 ${'0123456789abcdef'.repeat(4)}\n` },
  }
  const iniLines = written.agentsIni.flatMap(lines => [...lines, undefined])
  function originOf(file: string, line: number, column: number): Place | undefined {
    if (file === files.agentsIni.name) return iniLines[line - 1]?.at
    if (file !== files.haResources.name) return undefined
    const words = written.haResources[line - 1] ?? []
    return words[joined(words, ' ').slice(0, column).split(' ').length - 1]?.at
  }
  for (const { name, instances } of nodes) {
    const { problems } = checkSettings(files, { nodeName: name, hasScript: () => true, ...agentFacts })
    for (const { file, line, column, level, code, text, why, fix } of problems) {
      const at = originOf(file, line, column)
      if (level === 'error')
        findings.refusal(
          'invalid',
          at ?? instances[0]!.at,
          `tandem check would refuse it in ${file} (${code}): ${text}; ${why}`,
          fix,
        )
      else if (at) findings.task('warning', at, `tandem check will warn in ${file} (${code}): ${text}; ${why}`, fix)
    }
  }
}
