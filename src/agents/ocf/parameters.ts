/** Compares the parameters of an OCF resource with those that its agent describes. */
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import type { HostFacts, MetaData, Parameter, ParameterFault } from '../../config/inputs.ts'
import { closestWord } from '../../config/problem.ts'
import { isExecutable } from '../../system/program.ts'
import { isProblem } from '../base/results.ts'
import { ocfMetaData } from './metaData.ts'
import type { OcfAgent } from './needs.ts'
import { ocfPath, parseOcf } from './ocf.ts'
import { agentText } from './text.ts'

/** Agents read these through their shell library. */
const ofLibrary = /^(CRM_meta_|trace_(ra|dir|file)$|crm_feature_set$)/

/** @param text the source of the agent: some read parameters that they do not describe. */
export function parameterFaults(agent: OcfAgent, { parameters }: MetaData, text: string): readonly ParameterFault[] {
  const name = `ocf:${agent.provider}:${agent.type}`
  const written = `ocf::${agent.provider}:${agent.type}`
  const toList = `to list the parameters, type: tandem agent describe ${shellWord(written)}`
  const isWritten = (word: string | undefined): boolean => word !== undefined && !!agent.parameters[word]
  const unwritten = parameters.map(one => one.name).filter(word => !Object.hasOwn(agent.parameters, word))
  const isKnown = (word: string): boolean =>
    parameters.some(one => one.name === word || one.obsoletes === word) ||
    ofLibrary.test(word) ||
    new RegExp(`\\bOCF_RESKEY_${word}\\b`).test(text)
  const unknown = Object.keys(agent.parameters)
    .filter(word => !isKnown(word))
    .map(word => ({ word, meant: closestWord(word, unwritten) }))
  const isGiven = (one: Parameter): boolean =>
    isWritten(one.name) ||
    isWritten(one.obsoletes) ||
    parameters.some(other => other.obsoletes === one.name && isWritten(other.name)) ||
    unknown.some(({ meant }) => meant === one.name)
  const missing = parameters.filter(one => one.required && !isGiven(one))
  const lack = (these: readonly Parameter[]) => ({
    text: `${name} needs the parameter${these.length > 1 ? 's' : ''} ${listed(these.map(one => one.name))}`,
    fix: `add ${these.map(one => `::${one.name}=${one.default ?? 'VALUE'}`).join('')}; ${toList}`,
  })
  const [needed, usual] = [missing.filter(one => !one.default), missing.filter(one => one.default)]
  return [
    ...unknown.map(({ word, meant }) => ({
      text: `${name} has no parameter ${word}`,
      why: 'the agent ignores it',
      fix: meant === undefined ? `remove it; ${toList}` : `write ${meant}`,
      isDoubt: true,
    })),
    ...(needed.length > 0 ? [{ ...lack(needed), why: 'its start and its stop may fail', isDoubt: true }] : []),
    ...(usual.length > 0 ? [{ ...lack(usual), why: 'the agent may use a default', isDoubt: false }] : []),
  ]
}

/** Asks each OCF agent once, however many resources use it. */
export function parameterJudge(): NonNullable<HostFacts['parameterFaults']> {
  const described = new Map<string, MetaData | undefined>()
  return ({ agent, args }) => {
    const written = agent === 'ocf' ? parseOcf(args) : undefined
    if (written === undefined || isProblem(written)) return []
    const file = ocfPath(written)
    if (!described.has(file)) described.set(file, isExecutable(file) ? ocfMetaData(file) : undefined)
    const metaData = described.get(file)
    return metaData === undefined ? [] : parameterFaults(written, metaData, agentText(file))
  }
}
