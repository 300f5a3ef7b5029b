/** Gets and reads the XML in which OCF agents and fence programs describe themselves (ra-api-1). */
import { basename } from 'node:path'
import { type X2jOptions, XMLParser } from 'fast-xml-parser'
import { unlessThrows } from '../../common/unlessThrows.ts'
import type { MetaData, Parameter } from '../../config/inputs.ts'
import { fixedEnvironment, outputNow, resultNow } from '../../system/program.ts'
import { whyNotAsRoot } from '../../system/rootPrograms.ts'
import { ocfRoot } from './ocf.ts'
import { agentText, callsCloud, writtenMetaData } from './text.ts'

/** An XML element: its attributes in `$`, its text in `_`, and a list of children for each tag. */
type Element = { readonly $?: Readonly<Record<string, string>>; readonly _?: string } & {
  readonly [tag in Tag]?: readonly Element[]
}
type Tag = 'resource-agent' | 'shortdesc' | 'parameters' | 'parameter' | 'content' | 'option' | 'actions' | 'action'

const options: X2jOptions = {
  ignoreAttributes: false,
  attributeNamePrefix: '',
  attributesGroupName: '$',
  textNodeName: '_',
  alwaysCreateTextNode: true,
  parseTagValue: false,
  isArray: (_tag, _path, _isLeaf, isAttribute) => !isAttribute,
  stopNodes: ['*.longdesc'], // do not parse <longdesc>: it is not needed, and some agents have a bare "<" in it
}

/** Parses the XML in which an agent or fence program describes itself. Returns undefined for any other text. */
export function readMetaData(xml: string): MetaData | undefined {
  const root = unlessThrows((): Element => new XMLParser(options).parse(xml))
  const agent = root?.['resource-agent']?.[0]
  if (agent === undefined) return undefined
  const actions = (agent.actions?.[0]?.action ?? []).map(({ $ = {} }) => $)
  return {
    summary: summaryOf(agent),
    parameters: (agent.parameters?.[0]?.parameter ?? []).map(readParameter),
    actions: actions.flatMap(({ name }) => name ?? []),
    needsUnfencing: actions.some(({ automatic }) => isTrue(automatic)),
  }
}

function readParameter(element: Element): Parameter {
  const { name = '', required, obsoletes } = element.$ ?? {}
  const [content] = element.content ?? []
  return {
    name,
    required: isTrue(required),
    default: oneLine(content?.$?.['default']) || undefined,
    summary: summaryOf(element),
    type: content?.$?.['type'],
    choices: content?.option?.flatMap(({ $ }) => $?.['value'] ?? []),
    obsoletes,
  }
}

const isTrue = (text = ''): boolean => /^(1|true|yes)$/.test(text)
const oneLine = (text = ''): string => text.replace(/\s+/g, ' ').trim()
const summaryOf = ({ shortdesc }: Element): string => oneLine(shortdesc?.[0]?._)

/**
 * Runs a fence program to get its description of itself, without passing it an address or a password. Returns undefined if the
 * program fails, prints no description, or takes longer than 20 s.
 */
export function fenceMetaData(path: string): MetaData | undefined {
  if (whyNotAsRoot(path) !== undefined) return undefined
  const output = outputNow(path, [], { input: 'action=metadata\n', cwd: '/', env: fixedEnvironment(), timeout: 20_000 })
  return output === undefined ? undefined : readMetaData(output)
}

/** Runs an OCF agent to get its description. It gets no network if that can be had: an agent of a cloud may call out at any time. */
export function ocfMetaData(file: string): MetaData | undefined {
  if (whyNotAsRoot(file) !== undefined) return undefined
  const text = agentText(file)
  const how = { cwd: '/', env: { ...fixedEnvironment(), OCF_ROOT: ocfRoot }, timeout: 10_000 }
  const ask = (program: string, ...args: string[]): MetaData | undefined =>
    readMetaData(resultNow(program, [...args, 'meta-data'], how).stdout ?? '')
  const asRoot = process.getuid?.() === 0 ? [] : ['--map-root-user']
  const askOffline = (): MetaData | undefined => ask('unshare', ...asRoot, '--net', file)
  if (callsCloud(basename(file), text)) return readMetaData(writtenMetaData(text)) ?? askOffline()
  return askOffline() ?? ask(file)
}
