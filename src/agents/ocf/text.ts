/** What the text of an OCF agent tells without running it. Most agents are shell scripts; for others the answers are rougher. */
import { statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { unlessThrows } from '../../common/unlessThrows.ts'
import { readIfThere } from '../../system/optionalFiles.ts'

/** A larger file is a compiled program. */
const mostBytes = 2_000_000

function readText(path: string): string {
  const file = unlessThrows(() => statSync(path))
  return file?.isFile() && file.size <= mostBytes ? (readIfThere(path) ?? '') : ''
}

/** The text of an agent, and of the libraries and descriptions that it names, if they lie beside it or in its folder under lib. */
export function agentText(file: string): string {
  const text = readText(file)
  const folders = [dirname(file), dirname(file).replace('/resource.d/', '/lib/')]
  const named = new Set(withoutComments(text).match(/(?<=\/)[\w.-]+\.(sh|xml|metadata)\b/g))
  const others = [...named].flatMap(name => [...new Set(folders)].map(folder => readText(join(folder, name))))
  return [...others, text].join('\n')
}

const withoutComments = (text: string): string => text.replace(/(^|[ \t])#(?![{\w]*\}).*$/gm, '')

export const canPromote = (text: string): boolean =>
  /<action\b[^>]*\bname=\\?["']promote\b|add_action\(\s*(name=)?["']promote\b/.test(
    withoutComments(text).replace(/<!--.*?-->/gs, ''),
  )

/** Whether the agent asks if it is promotable, and nowhere refuses to work if it is not. */
export function hasSingleMode(text: string): boolean {
  const code = withoutComments(text)
  return /\bocf_is_ms\b/.test(code) && !/(! *ocf_is_ms|ocf_is_ms *\|\|)[^\n]*(\n[^\n]*){0,3}?OCF_ERR_/.test(code)
}

const cloudNames = /^(aliyun|aws|azure|gcp|ibm-cloud|ocivip|openstack|osceip|powervs)/
const metadataAddresses = /169\.254\.169\.254|100\.100\.100\.200|fd00:ec2::254|metadata\.google\.internal/

/** Whether the agent talks to a cloud. It may do so at any call, so Tandem runs it only for a resource that an operator has written. */
export const callsCloud = (type: string, text: string): boolean => cloudNames.test(type) || metadataAddresses.test(text)

/** The description that a shell script would print for `meta-data`, with the defaults that it sets plainly; else empty. */
export function writtenMetaData(text: string): string {
  const xml = /<resource-agent\b.*<\/resource-agent>/s.exec(text)?.[0] ?? ''
  const defaultOf = (name: string): string =>
    new RegExp(`^\\s*${name}=(["']?)([^"'$\`<&\\n]*)\\1$`, 'm').exec(text)?.[2] ?? ''
  return xml.replace(/\$\{(\w+)\}|\$(\w+)/g, (_, braced?: string, bare?: string) => defaultOf(braced ?? bare ?? ''))
}

const program =
  /(?<![\w$-]|\$\{)(crm_(?:attribute|master|mon|node|resource|simulate|standby|failcount|ticket)|crmadmin|cibadmin|attrd_updater|stonith_admin|ocf_promotion_score|(?<=HA_BIN\}\/)pingd)(?![\w=-])/g

/** Tandem never asks for these actions. */
const otherActions = /promote|demote|notify|migrate_(to|from)/i
/** Tests that are false under Tandem, or with which an agent finds out whether Pacemaker is there. */
const guard =
  /\bocf_is_(ms|clone)\b|\b(have_binary|command -v|which|type|test -x|\[ -x) +\S*(crm|cibadmin|attrd_updater)/
const isGuard = (test: string): boolean => guard.test(test) && !/!|\|\|/.test(test)

/** The programs of Pacemaker that a start, stop or check of the agent may call. */
export function pacemakerPrograms(text: string): readonly string[] {
  const code = withoutComments(text.replace(/<resource-agent\b.*?<\/resource-agent>/gs, ''))
  const { main, defined } = definitionsIn(unguarded(code.split('\n')))
  const reached = [main]
  for (const part of reached) {
    for (const word of new Set(part.match(/\w+/g))) {
      const body = defined.get(word)
      if (body !== undefined && !otherActions.test(word)) reached.push(body)
      defined.delete(word)
    }
  }
  const found = reached.flatMap(part => part.match(program) ?? [])
  return [...new Set(found.map(name => (name === 'ocf_promotion_score' ? 'crm_attribute' : name)))].sort()
}

const indentOf = (line: string): number => line.replaceAll('\t', '        ').search(/\S|$/)

/** Leaves out messages, the code for other actions, and the code behind a guard. A block ends where its indentation ends. */
function unguarded(lines: readonly string[]): readonly string[] {
  let skipBelow: number | undefined
  return lines.filter(line => {
    if (skipBelow !== undefined && (/^\s*(then)?\s*$/.test(line) || indentOf(line) > skipBelow)) return false
    const test = /^\s*(?:el)?if\s(.*)/.exec(line)?.[1]
    const label = /^\s*([\w|-]+)\)/.exec(line)?.[1]
    const opens = (test !== undefined && isGuard(test)) || label?.split('|').every(one => otherActions.test(one))
    skipBelow = opens ? indentOf(line) : undefined
    const isMessage = /^\s*(ocf_log|ocf_exit_reason|echo)\s[^`|;&]*$/.test(line) && !line.includes('$(')
    return !opens && !isMessage && !(line.includes('&&') && isGuard(line.slice(0, line.indexOf('&&'))))
  })
}

/** Separates the functions and the variables that name a program from the code that always runs. */
function definitionsIn(lines: readonly string[]): { readonly main: string; readonly defined: Map<string, string> } {
  const defined = new Map<string, string>()
  const add = (name: string, line: string): void => void defined.set(name, `${defined.get(name) ?? ''}${line}\n`)
  let open = ''
  for (const line of lines) {
    const begins = /^(?:function\s+(\w+)|(\w+)\s*\(\s*\))(.*)/.exec(line)
    const variable = /^\s*(?:local |readonly |export )?(\w+)=(?![^\n]*(?:`|\$\())("[^"]*"|\S*)\s*$/.exec(line)
    if (begins) open = begins[1] ?? begins[2]!
    add(variable?.[1] ?? open, begins?.[3] ?? variable?.[2] ?? line)
    if (/^\}/.test(line) || (begins && /\}\s*$/.test(line))) open = ''
  }
  // The library ocf-rarun calls the functions AGENT_start and so on by itself.
  const actions = /ocf_rarun/.test(defined.get('') ?? '')
    ? [...defined.keys()].filter(name => /_(start|stop|monitor)$/.test(name))
    : []
  return { main: `${defined.get('') ?? ''}${actions.join(' ')}`, defined }
}
