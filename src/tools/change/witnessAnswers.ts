/**
 * What the commands take from the answers of a witness, which may be in other hands. Each answer is parsed, and all that a command
 * does not need is dropped. What is left goes into no file of a node, except for IP addresses.
 */

import { isIP } from 'node:net'
import { relative } from 'node:path'
import * as v from 'valibot'
import { exit } from '../../common/exitCodes.ts'
import { Failure } from '../../common/failure.ts'
import { isPackagedScript } from '../../common/packages.ts'
import { clean } from '../../common/untrustedText.ts'
import { alertProgramsIn, linesForWitness } from '../../config/witnessLines.ts'
import { textOf } from '../../files/sharedFiles.ts'
import type { Remote } from '../../remote/remote.ts'
import { isPlainName } from '../setup/witnessHost.ts'
import { type AskNode, askRemote, type Member, NodeLost } from './member.ts'
import type { AnswerOf, Arguments, NodeVerb } from './nodeSide.ts'

const oneLine = (text: string): string => clean(text).slice(0, 400)

const Name = v.pipe(v.string(), v.check(isPlainName))
const Version = v.pipe(v.string(), v.regex(/^\d[\w.+~-]{0,40}$/))
const Address = v.pipe(
  v.string(),
  v.check(text => isIP(text) !== 0 && !text.includes('%')),
)
const Line = v.pipe(v.string(), v.transform(oneLine))
const Lines = v.pipe(
  v.array(Line),
  v.transform(lines => lines.slice(0, 20)),
)
const File = v.object({
  base64: v.pipe(v.string(), v.regex(/^[\w+/]*={0,2}$/)),
  mode: v.pipe(
    v.number(),
    v.transform(mode => mode & 0o755),
  ),
})
const Digests = v.optional(v.object({ nodeCount: v.number(), configDigest: v.number(), groupsDigest: v.number() }))

const Read = v.object({
  hostName: Name,
  version: v.optional(Version, '0'),
  files: v.record(v.string(), v.nullable(File)),
  past: v.object({ 'ha.cf': v.optional(v.array(v.string()), []) }),
  change: v.optional(v.unknown()),
  status: v.optional(
    v.object({
      version: Version,
      nodes: v.array(v.object({ name: Name, state: v.picklist(['unseen', 'up', 'late', 'dead', 'sick']) })),
    }),
  ),
  isLoaded: v.boolean(),
  addresses: v.record(v.string(), v.array(Address)),
})

const Checked = v.object({
  errors: Lines,
  warnings: Lines,
  warningsBefore: v.array(Line),
  digests: Digests,
  before: Digests,
  refusal: v.optional(Line),
})

const nothing = (): undefined => undefined

/** A new request does not compile until it has a row here. */
const parsers: {
  readonly [V in NodeVerb]: (answer: unknown, args: Arguments<V>, programs: readonly string[]) => AnswerOf<V>
} = {
  read(answer, { more }, programs) {
    const needed = ['ha.cf', 'authkeys', ...programs]
    const { files, change, status, addresses, ...rest } = v.parse(Read, answer)
    const has = (name: string): boolean => Object.hasOwn(files, name) && files[name] !== null
    return {
      ...rest,
      files: Object.fromEntries(needed.filter(has).map(name => [name, files[name]!])),
      needless: [...new Set(['agents.ini', 'haresources', ...more])].filter(
        name => has(name) && !needed.includes(name) && !isPackagedScript(name),
      ),
      // The nodes know which change is unfinished, and how it goes on.
      change: undefined,
      hasChange: change !== undefined,
      status: status && { ...status, groups: [] },
      addresses: Object.fromEntries(Object.entries(addresses).filter(([device]) => isPlainName(device))),
    }
  },
  findInstances: (answer, { instances }) =>
    v.parse(v.array(v.nullable(v.string())), answer).filter(one => one === null || instances.includes(one)),
  check: answer => v.parse(Checked, answer),
  install: () => null,
  result: () => null,
  begin: nothing,
  takeBack: nothing,
  hear: nothing,
  order: nothing,
  start: nothing,
  stop: nothing,
  retire: nothing,
  end: nothing,
}

export const fromWitness = (name: string): string =>
  `${name} is the witness, so type no command on a node because ${name} says so.`

/** The files of the configuration folder that the witness runs for its alerts. An instance has another folder. */
export const alertFiles = (instance: string | undefined, { files }: Member, configDir: string): readonly string[] =>
  (instance === undefined ? alertProgramsIn(linesForWitness(textOf(files['ha.cf']))) : [])
    .map(program => relative(configDir, program))
    .filter(name => !name.startsWith('..') && !['haresources', 'agents.ini'].includes(name))

/** @param programs the files that it needs beside ha.cf and authkeys. */
export function askWitness(remote: Remote, instance?: string, programs: readonly string[] = []): AskNode {
  const { name } = remote
  const ask = askRemote(remote, instance)
  return async <V extends NodeVerb>(verb: V, args: Arguments<V>): Promise<AnswerOf<V>> => {
    try {
      return parsers[verb](await ask(verb, args), args, programs) as AnswerOf<V>
    } catch (error) {
      if (error instanceof NodeLost) throw error
      if (error instanceof Failure) throw new Failure(`${oneLine(error.message)}\n${fromWitness(name)}`, error.code)
      throw new Failure(
        `the answer of the witness ${name} is not one that Tandem gives; look at that host`,
        exit.failed,
      )
    }
  }
}
