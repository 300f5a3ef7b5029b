/** What `tandem migrate` asks a node of a keepalived pair before it changes anything. Each node answers for itself. */

import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { text as readAll } from 'node:stream/consumers'
import about from '../../../package.json' with { type: 'json' }
import { whyNoExactLease } from '../../agents/address/gateTrial.ts'
import { runCheck } from '../../agents/check/check.ts'
import { withHost } from '../../cli/check/live.ts'
import { usualFolders } from '../../common/folders.ts'
import type { Interface } from '../../common/hostNetwork.ts'
import { shellWord } from '../../common/shellWord.ts'
import { isHealthCheck } from '../../common/types.ts'
import { writableByOthers } from '../../config/permissions.ts'
import { checkSettings, readSettings } from '../../config/readSettings.ts'
import { isUnsafe } from '../../config/rootPrograms.ts'
import { hostFacts, readFiles, scriptFinder } from '../../files/readFiles.ts'
import type { Status } from '../../protocol/status.ts'
import { failureOf, type Remote } from '../../remote/remote.ts'
import { heartbeatPid } from '../../system/otherManagers.ts'
import { wayTo } from '../../system/owners.ts'
import { findProgram, isExecutable } from '../../system/program.ts'
import { whyNotAsRoot } from '../../system/rootPrograms.ts'
import { type Entry, nest } from '../import/blocks.ts'
import { newFindings } from '../import/findings.ts'
import { localReader } from '../import/localReader.ts'
import type { FileRead, ImportedTexts, Reader } from '../import/model.ts'
import { readStatements } from '../import/statements.ts'
import { importKeepalived } from '../import/translate.ts'
import { hasSystemd } from './initSystem.ts'
import { type Dumped, whyNoDump } from './keepalivedDump.ts'
import { allKeepalived, dumpOf, optionIn, seesSameFile, vrrpHere } from './keepalivedProcesses.ts'
import { backupOf, hasRecord, type Service, serviceHere } from './keepalivedService.ts'
import { interfacesHere, statusHere } from './tandemService.ts'

const { configDir, runDir } = usualFolders

export interface KeepalivedReport {
  readonly version: string
  readonly name: string
  readonly hasSystemd: boolean
  readonly hasNft: boolean
  readonly service: Service
  /** A change has begun here, and the way back has not been completed. */
  readonly hasRecord: boolean
  /** A sentence, if that record is damaged. */
  readonly unread?: readonly string[]
  /** Undefined unless keepalived runs VRRP. */
  readonly dump?: readonly Dumped[] | undefined
  /** Undefined unless tandemd runs. */
  readonly status?: Status | undefined
  /** Undefined unless /etc/ha.d has usable files. */
  readonly files?:
    | { readonly nodes: readonly string[]; readonly resources: readonly string[]; readonly hasFencing: boolean }
    | undefined
  readonly interfaces: readonly Interface[]
  /** Why neither change is possible. Each text says what to do. */
  readonly obstacles: readonly string[]
  readonly whyNoExactLease?: string | undefined
  /** What the import will probably ask about the files. Each question of its own would start Node.js once more. */
  readonly answers: ImportAnswers
}

/** By `keyOf` the question. */
type ImportAnswers = Record<string, unknown>
const keyOf = (...question: readonly unknown[]): string => JSON.stringify(question)

const factsHere = () => hostFacts(configDir, scriptFinder(configDir))

async function report(): Promise<KeepalivedReport> {
  const unread: string[] = []
  const service = await serviceHere(text => unread.push(text))
  const [running, status] = [vrrpHere(), await statusHere(10_000)]
  const { file, argv, tmp = '/tmp' } = service
  const exposed = whyNotAsRoot(argv[0]!) ?? whyDumpIsExposed(tmp)
  const dump = running && exposed === undefined ? await dumpOf(running) : undefined
  const { settings } = readSettings(readFiles(configDir), factsHere())
  const answers: ImportAnswers = {}
  const distrusted = new Set(exposed === undefined ? [] : [exposed])
  const input = { name: hostname(), path: file, reader: onlyOfRoot(readerOf(askHere, answers), distrusted) }
  const { nodes } = await importKeepalived([input, input])
  const byHand = 'see "tandem import keepalived --help" for a change by hand'
  const rules: readonly (readonly [boolean, string])[] = [
    [heartbeatPid() !== undefined, 'Heartbeat runs beside keepalived, and uses the files in /etc/ha.d'],
    [allKeepalived().length > 1, `more than one keepalived runs; ${byHand}`],
    [running !== undefined && !seesSameFile(running), `keepalived runs in a container; ${byHand}`],
    [optionIn(argv, 's', 'namespace') !== undefined, `keepalived has the option --namespace; ${byHand}`],
    [running !== undefined && dump === undefined && distrusted.size === 0, whyNoDump(nodes[0])],
    [
      existsSync(backupOf(file)),
      `an earlier "tandem migrate" was killed, or is still at work; in the first case type: mv ${shellWord(backupOf(file))} ${shellWord(file)}`,
    ],
    [!existsSync(file), `${file} does not exist; restore it`],
    [!isExecutable(argv[0]!), `${argv[0]} does not exist; install the package keepalived`],
  ]
  return {
    version: about.version,
    name: hostname().toLowerCase(),
    hasSystemd: hasSystemd(),
    hasNft: findProgram('nft') !== undefined,
    service,
    hasRecord: hasRecord(),
    unread,
    dump,
    status,
    files: settings && {
      nodes: settings.nodes,
      resources: settings.groups.flatMap(({ resources }) => resources.map(({ name }) => name)),
      hasFencing: settings.fences.size > 0,
    },
    interfaces: await interfacesHere(),
    whyNoExactLease: whyNoExactLease(),
    answers,
    obstacles: rules
      .flatMap(([applies, text]) => (applies ? text : []))
      .concat([...distrusted].map(why => `only root may be able to change the files of keepalived, but ${why}`)),
  }
}

/** The folder may be sticky, as /tmp is: only a dump of root counts. */
function whyDumpIsExposed(folder: string): string | undefined {
  const dump = { path: `${folder}/keepalived.data`, uid: 0, gid: 0, mode: 0o600 }
  const [open] = writableByOthers([dump, ...wayTo(folder).passed.toReversed()])
  return open && `${open.text}; ${open.fix}`
}

/** Reads no file that another account can change or replace. @param reasons gets why. */
function onlyOfRoot(reader: Reader, reasons = new Set<string>()): Reader {
  async function file(path: string): Promise<FileRead> {
    const why = whyNotAsRoot(path)
    if (why === undefined) return reader.file(path)
    reasons.add(why)
    return { is: 'unreadable', why }
  }
  return { ...reader, file }
}

export interface TriedFiles {
  readonly errors: readonly string[]
  readonly warnings: readonly string[]
  /** Why each failing `healthy::` check fails. */
  readonly sick: Readonly<Record<string, string>>
}

/** HA223 takes an address that keepalived holds for one of the host, and advises removing it. */
const misleading = 'HA223'

/** Checks the files that would be written, and runs each of their checks once. */
async function tryFiles({ haCf, haResources, agentsIni }: ImportedTexts): Promise<TriedFiles> {
  const hiding = ['healthy', 'notify']
    .filter(agent => haResources.includes(` ${agent}::`))
    .flatMap(agent =>
      [`${configDir}/resource.d/${agent}`, `/etc/init.d/${agent}`]
        .filter(path => existsSync(path))
        .map(
          path =>
            `the script ${path} would be used in place of the built-in agent ${agent}::; give it another name, or remove it`,
        ),
    )
  if (hiding.length > 0) return { errors: hiding, warnings: [], sick: {} }
  const source = (name: string, text: string) => ({ name: `the new ${name}`, text, mode: 0o600, uid: 0 })
  const files = {
    haCf: source('ha.cf', haCf),
    haResources: source('haresources', haResources),
    agentsIni: source('agents.ini', agentsIni),
    authKeys: source('authkeys', newAuthKeys()),
  }
  const { settings, problems } = checkSettings(files, factsHere())
  const texts = (level: 'error' | 'warning'): string[] =>
    problems
      .filter(one => (isUnsafe(one) ? 'error' : one.level) === level && (level === 'error' || one.code !== misleading))
      .map(({ file, text, why, fix }) => `${file}: ${text}: ${why}; ${fix}`)
  const names = new Set(
    settings?.groups.flatMap(({ resources }) => resources.filter(isHealthCheck).map(({ name }) => name)),
  )
  const sick: Record<string, string> = {}
  await withHost(runDir, async host => {
    for (const name of names) {
      const check = settings?.operations.get(name)?.check
      const why = check && (await runCheck(check, name, host))
      if (why !== undefined) sick[name] = why
    }
  })
  return { errors: texts('error'), warnings: texts('warning'), sick }
}

export const newAuthKeys = (): string => `auth 1\n1 sha256 ${randomBytes(32).toString('hex')}\n`

const readerHere = onlyOfRoot(localReader(true))

/** The statements of keepalived.conf and of the files that it includes. */
export async function statementsHere(path: string): Promise<readonly Entry[]> {
  const findings = newFindings()
  const { statements } = await readStatements({ name: hostname(), path, reader: readerHere }, findings)
  const entries = nest(statements, findings)
  if (findings.isRefused()) throw new Error(`${path} has changed since the plan was made, and cannot be read`)
  return entries
}

const questions = {
  report,
  tryFiles,
  async file(path: string) {
    const found = await readerHere.file(path)
    return found.is === 'read' ? { ...found, bytes: Buffer.from(found.bytes).toString('base64') } : found
  },
  list: (folder: string) => readerHere.list(folder),
  program: (name: string) => readerHere.program!(name),
  hasUser: (name: string) => readerHere.hasUser!(name),
}

type Questions = typeof questions
type Name = keyof Questions

/** Throws if the node gives no answer. */
export type AskKeepalived = <N extends Name>(
  name: N,
  ...about: Parameters<Questions[N]>
) => Promise<Awaited<ReturnType<Questions[N]>>>

export const askHere: AskKeepalived = (name, ...about) =>
  (questions[name] as (...about: unknown[]) => Promise<never>)(...about)

/** For `tandem migrate-node ask`: reads a question from the standard input, and returns its answer as a line. */
export async function answerInput(): Promise<string> {
  const [name, ...about] = JSON.parse(await readAll(process.stdin)) as Parameters<AskKeepalived>
  // As ASCII, because the terminal replaces what cannot be printed.
  return Buffer.from(JSON.stringify({ answer: await askHere(name, ...about) }))
    .toString('base64')
    .replace(/^/, 'answer ')
}

export const askOn =
  (remote: Remote): AskKeepalived =>
  async (name, ...about) => {
    const result = await remote.run(['tandem', 'migrate-node', 'ask'], {
      input: JSON.stringify([name, ...about]),
      timeoutMs: 300_000,
    })
    const line = /^answer (\S+)$/m.exec(result.stdout)?.[1]
    if (line === undefined)
      throw Object.assign(new Error(`${remote.name} cannot be checked: ${failureOf(result)}`), {
        exitCode: result.code,
      })
    return JSON.parse(Buffer.from(line, 'base64').toString()).answer
  }

/** The files of a node for the import. It asks only what `answers` lacks, and adds that. */
export function readerOf(ask: AskKeepalived, answers: ImportAnswers): Reader {
  const once: AskKeepalived = async (name, ...about) => {
    answers[keyOf(name, ...about)] ??= await ask(name, ...about)
    return answers[keyOf(name, ...about)] as never
  }
  return {
    isOnNode: true,
    async file(path): Promise<FileRead> {
      const found = await once('file', path)
      return found.is === 'read' ? { ...found, bytes: Buffer.from(found.bytes, 'base64') } : found
    },
    list: folder => once('list', folder),
    program: name => once('program', name),
    hasUser: name => once('hasUser', name),
  }
}
