/**
 * Finds the ways to root that the files open to other accounts, and at which Tandem does not refuse to run a program: a running
 * service may depend on it. Each is a doubt, so that new files are refused, and an error of `tandem status`.
 */
import { shellWord } from '../common/shellWord.ts'
import { programOf } from './alerts.ts'
import { readCheck } from './check.ts'
import { takesCommand } from './hooks.ts'
import type { ConfigFiles, HostFacts, Owned } from './inputs.ts'
import { writableByOthers } from './permissions.ts'
import { type Code, type Diagnostics, type TextRange, wholeFile } from './problem.ts'
import type { Settings } from './settings.ts'

/** Strangers can become root, or forge heartbeats. A new cluster does not start with these, and the status shows them as errors. */
export const unsafeCodes: readonly Code[] = ['HA011', 'HA012', 'HA316']

export const isUnsafe = ({ code }: { readonly code: Code }): boolean => unsafeCodes.includes(code)

type FileKey = keyof ConfigFiles

interface Use {
  readonly file: FileKey
  /** How the file names it. */
  readonly word?: string
  readonly owned: readonly Owned[] | undefined
  /** Otherwise Tandem refuses what `writableByOthers` finds directly, and another message says so. */
  readonly runsAnyway?: true
}

type Read = Pick<Settings, 'self' | 'respawn' | 'alerts' | 'fences' | 'groups' | 'operations'>

const isRoot = (user: unknown): boolean => user === undefined || user === 'root' || user === '0'

function* usesIn(read: Read, files: ConfigFiles, host: HostFacts): Generator<Use> {
  const command = (file: FileKey, { program, args = [] }: { program: string; args?: readonly string[] }): Use => ({
    file,
    word: program,
    owned: host.commandAt?.(program, args),
  })
  for (const file of ['haCf', 'haResources', 'authKeys', 'agentsIni'] as const)
    yield { file, owned: files[file]?.owned }
  for (const line of read.respawn) if (isRoot(line.user)) yield { ...command('haCf', line), runsAnyway: true }
  for (const way of read.alerts) yield command('haCf', way.kind === 'mail' ? { program: programOf(way) } : way)
  for (const device of [...read.fences.values()].flat(2)) yield command('haCf', device)
  for (const resource of read.groups.flatMap(({ homes, resources }) => (homes.includes(read.self) ? resources : []))) {
    const [script] = resource.address ? [] : (host.scriptOf?.(resource) ?? [])
    if (script) yield { file: 'haResources', word: resource.agent, owned: host.scriptOf?.(resource) }
    if (script) yield { ...command('haResources', { program: script.path }), word: resource.agent }
    const { check, own } = read.operations.get(resource.name) ?? {}
    if (check?.target.by === 'command' && isRoot(check.user)) yield command('agentsIni', check.target)
    for (const [key, text] of own && isRoot(own.get('user')) ? own : []) {
      const hook =
        takesCommand(key) && (!key.includes('.') || key.endsWith(`.${read.self}`)) ? readCheck(String(text)) : undefined
      if (hook && 'value' in hook && hook.value.by === 'command') yield command('agentsIni', hook.value)
    }
  }
}

export function checkWaysToRoot(
  read: Read,
  files: ConfigFiles,
  host: HostFacts,
  diagnostics: Readonly<Record<FileKey, Diagnostics>>,
): void {
  const said = new Set<string>()
  const isNew = ({ text }: { readonly text: string }): boolean =>
    said.size < mostProblems && !said.has(text) && Boolean(said.add(text))
  for (const { file, word, owned = [], runsAnyway } of usesIn(read, files, host)) {
    const [open] = runsAnyway || writableByOthers(owned).length === 0 ? writableByOthers(owned, 'all') : []
    if (open === undefined || !isNew(open)) continue
    diagnostics[file].doubt('HA011', placeOf(word, files[file]?.text), {
      text: `${open.text}, and root ${word === undefined ? 'reads this file' : 'runs a program'} through it`,
      why: 'such a user can become root',
      fix: runsAnyway ? `write that user in place of root after respawn; or ${open.fix}` : open.fix,
    })
  }
  const checks = [...read.operations.values()].map(({ check }) => check?.target)
  for (const path of new Set(checks.flatMap(target => (target?.by === 'command' ? target.program : [])))) {
    if (!host.isOldCheck?.(path)) continue
    const words = path.split(/\/(?=[^/]*$)/).map(shellWord)
    diagnostics.agentsIni.warning('HA011', placeOf(path, files.agentsIni?.text), {
      text: `${path} is a copy of a check of 0.4.0, and keeps the security faults of that release`,
      why: 'the upgrade does not replace an edited check',
      fix: `to replace it, and keep your text in the folder above, type: cd /usr/lib/tandem/bin/setup && sh -e mend-checks.sh ${words.join(' ')}`,
    })
  }
  for (const open of (host.toolsOwned?.() ?? [])
    .flatMap(owned => writableByOthers(owned, 'all')[0] ?? [])
    .filter(isNew))
    diagnostics.haCf.warning('HA012', wholeFile, {
      text: `${open.text}, and root finds programs there`,
      why: 'such a user can become root',
      fix: open.fix,
    })
}

const mostProblems = 20

function placeOf(word: string | undefined, text = ''): TextRange {
  if (word === undefined) return wholeFile
  const lines = text.split('\n').map(line => line.split('#', 1)[0]!)
  const at = lines.findIndex(line => line.includes(word))
  const column = (lines[at]?.indexOf(word) ?? 0) + 1
  return at < 0 ? wholeFile : { line: at + 1, column, endColumn: column + word.length }
}
