/**
 * Compares `fence` lines with the metadata of their programs. Mistakes in parameters are warnings, because metadata can be
 * incomplete. Messages never repeat a value: it may be a password.
 */

import { closestWord } from './closestWord.ts'
import { refusedParameters } from './fencePrograms.ts'
import type { MetaData, Parameter } from './inputs.ts'
import type { Word } from './lines.ts'
import type { Diagnostics } from './problem.ts'

/** The programs treat "-" and "_" in the name of a parameter alike. */
export const parameterName = (written: string): string => written.replaceAll('-', '_')

/** Why Tandem cannot use the program; undefined: it can. */
export function whyUnfit({ actions, needsUnfencing }: MetaData): string | undefined {
  if (needsUnfencing) return 'its metadata say that it only cuts the node off from a disk or network'
  const missing = ['off', 'status'].find(action => !actions.includes(action))
  return missing && `its metadata do not list the action "${missing}"`
}

/** The tool to which the program passes the password as an argument; undefined: none is known. */
export const toolWithPassword = ({ parameters }: MetaData): string | undefined =>
  ['ipmitool', 'snmpget'].find(tool => parameters.some(({ name }) => name === `${tool}_path`))

/** @param words the words PARAMETER=VALUE after the program. */
export function checkParameters(program: Word, words: readonly Word[], meta: MetaData, diagnostics: Diagnostics): void {
  const known = byName(meta.parameters)
  const given = new Map<Parameter, string>()
  const misspelt = new Set<Parameter | undefined>()
  const warn = (at: Word, text: string, why: string, fix: string): void =>
    diagnostics.warning('HA176', at, { text, why, fix })
  for (const word of words) {
    const [, written = '', value = ''] = /^([\w-]+)=(.+)/.exec(word.text) ?? []
    const name = parameterName(written)
    if (name === '' || refusedParameters.has(name)) continue // an error already
    const parameter = known.get(name)
    if (parameter === undefined) {
      const meant = closestWord(name, [...known.keys()])
      if (meant) misspelt.add(known.get(meant))
      const fix = meant
        ? `did you mean "${meant}"?`
        : `remove it; to list the parameters, type: echo action=metadata | ${program.text}`
      warn(word, `${program.text} has no parameter ${written}`, 'the program ignores it', fix)
      continue
    }
    const first = given.get(parameter) ?? name
    if (first !== name)
      warn(word, `${first} and ${name} are the same parameter`, 'only one value can count', 'remove one')
    given.set(parameter, name)
    const wanted = value.startsWith('@') ? undefined : wantedInstead(value.replace(/^"(.*)"$/, '$1'), parameter)
    if (wanted) warn(word, `wrong value for ${written}`, `${program.text} does not accept it`, `write ${wanted}`)
  }
  // Programs for management boards call ip optional, because one of these two parameters can replace it.
  const needsIp = known.has('port_as_ip') && !['port_as_ip', 'target'].some(name => given.has(known.get(name)!))
  for (const parameter of new Set(known.values())) {
    const { name, required, summary } = parameter
    const isNeeded = (required || (name === 'ip' && needsIp)) && parameter.default === undefined && name !== 'action'
    if (!isNeeded || given.has(parameter) || misspelt.has(parameter)) continue
    if (name === 'plug' && program.text.endsWith('fence_drac5')) continue // its metadata are wrong: only blades need it
    const fix = `add ${name}=VALUE${summary && ` (${summary})`}`
    warn(program, `${program.text} needs the parameter ${name}`, 'it cannot switch off the node without it', fix)
  }
}

/** An old name such as `ipaddr` leads to the parameter that has replaced it. */
const byName = (parameters: readonly Parameter[]): ReadonlyMap<string, Parameter> =>
  new Map(
    parameters.map(one => [parameterName(one.name), parameters.find(({ obsoletes }) => obsoletes === one.name) ?? one]),
  )

/** What to write in place of that value; undefined: it is valid. The rules are those of fencing.py in fence-agents. */
function wantedInstead(value: string, { type, choices }: Parameter): string | undefined {
  if (choices?.every(choice => choice.toLowerCase() !== value.toLowerCase())) return `one of ${choices.join(', ')}`
  if (type === 'boolean' && !/^(1|yes|on|true|0|no|off|false)$/i.test(value)) return '1 or 0'
  if (/^[+-]?\d+$/.test(value)) return undefined
  if (type === 'second') return 'a whole number of seconds, without a unit'
  return type === 'integer' ? 'a whole number' : undefined
}
