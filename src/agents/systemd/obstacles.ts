/** Units that cannot work as a resource as they are, each with its cure. */
import { advise, justType, toType } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import { installService } from '../../system/installAdvice.ts'
import type { BindContext } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { type Advice, cannot, cannotWith, type Hindrance, might, mightWith } from '../base/results.ts'
import { endsAtOnce, type Family, isShell, startsWith } from './family.ts'
import { isTemplate, namesake, typeOf, unitExists } from './lookup.ts'
import { type Asker, isUnknown, isUp, listed, show, type Unit, wasUnmet } from './show.ts'

export const timerProperties = ['Persistent', 'TimersCalendar']
/** With one of these, a unit sees other files than the host does. */
const ownFiles = ['RootDirectory', 'RootImage', 'MountImages', 'ExtensionImages']
const binds = ['BindPaths', 'BindReadOnlyPaths']
export const obstacleProperties = [
  ...['FragmentPath', 'DropInPaths', 'RefuseManualStart', 'RefuseManualStop', 'Transient'],
  ...ownFiles,
  ...binds,
]

/** The command that adds settings to a unit. */
export function dropIn(unit: string, name: string, ...lines: readonly string[]): string {
  const folder = `/etc/systemd/system/${unit}.d`
  const write = `printf '%s\\n' ${lines.map(shellWord).join(' ')} >${shellWord(`${folder}/${name}.conf`)}`
  return `mkdir -p ${shellWord(folder)} && ${write} && systemctl daemon-reload`
}

/** Why Tandem does not even try to start the unit. */
export function refusal(unit: string, { main, needed }: Family, { operations }: BindContext): Hindrance | undefined {
  if (isTemplate(unit)) return cannot(`${unit} is a template; write the name of an instance behind the @`)
  if (main.load === 'masked') return cannotWith(`${unit} is masked`, justType(`systemctl unmask ${shellWord(unit)}`))
  if (!endsAtOnce(main) || operations?.monitorIntervalMs === 'off') return undefined
  const cure = dropIn(main.id, 'remain', '[Service]', 'RemainAfterExit=yes')
  const what = needed.length > 0 ? 'its parts' : 'its command'
  return cannotWith(
    `${unit} has Type=oneshot without RemainAfterExit, so it counts as stopped as soon as it has run ${what}`,
    justType(cure),
  )
}

/** A shell for the instances of a template that starts none of them, as postgresql.service with `manual` in start.conf. */
export function isEmptyShell({ main, needed, all }: Family, host: Host, { line = [] }: BindContext): boolean {
  if (!isShell(main) || main.load !== 'loaded' || main.id.includes('@')) return false
  // The group may start the instance itself.
  if (line.some(({ name }) => name.includes(namesake(main.id).replace(/\.service$/, '')))) return false
  const isFor = needed.length > 0 || unitExists(namesake(main.id), host.exists)
  const starts = needed.some(({ load }) => load === 'loaded') || all.some(unit => unit !== main && isUp(unit))
  return isFor && !starts
}

export function emptyShell({ main, needed }: Family): Hindrance {
  const [part] = needed
  const instance = namesake(main.id).replace('@.service', '@NAME')
  const cure =
    part === undefined
      ? advise(`write the instance that does the work into haresources: ${instance}`)
      : part.load === 'masked'
        ? justType(`systemctl unmask ${shellWord(part.id)}`)
        : advise(`${part.id} is ${part.load}`)
  return mightWith(`${main.id} runs no program itself, and starts none of its parts`, cure)
}

export async function obstacles(
  asker: Asker,
  unit: string,
  family: Family,
  context: BindContext,
): Promise<readonly Hindrance[]> {
  const { main, needed } = family
  const refused = refusal(unit, family, context)
  if (refused !== undefined) return [refused]
  if (/^(bad-setting|error)$/.test(main.load))
    return [
      cannotWith(`${unit} has errors`, advise(toType('to see them', `systemd-analyze verify ${shellWord(unit)}`))),
    ]
  if (main.load !== 'loaded') return [cannot(`${unit} is ${main.load}; ${installService(unit)}`)]
  const found: Hindrance[] = []
  const refusing = ['RefuseManualStart', 'RefuseManualStop'].filter(setting => main.has[setting] === 'yes')
  if (refusing.length > 0) {
    const cure = dropIn(main.id, 'manual', '[Unit]', ...refusing.map(setting => `${setting}=no`))
    found.push(cannotWith(`${unit} has ${refusing.join(' and ')}, so Tandem cannot control it`, justType(cure)))
  }
  if (isEmptyShell(family, asker.host, context)) found.push(emptyShell(family))
  // A false condition is the usual way to leave a part out.
  for (const one of [main, ...needed]) {
    const unmet = await unmetNow(asker, one, one === main ? /^(Condition|Assert)/m : /^Assert/m, context)
    const level = mayBecomeTrue(one, context) ? might : cannot
    if (unmet !== undefined) found.push(level(`systemd would not start ${one.id}, because ${unmet} is false`))
    found.push(...(await missingPrograms(asker, one, context)))
  }
  return found
}

/** The programs of `ExecStart` that the unit needs from this host, also one that a shell there ends with. */
function programsOf({ has }: Unit): ReadonlySet<string> {
  if (ownFiles.some(setting => has[setting])) return new Set()
  const bound = binds.flatMap(setting => has[setting]?.match(/\/[^\s:]*/g) ?? [])
  const commands = [...(has['ExecStart'] ?? '').matchAll(/\bpath=(.*?) ; argv\[\]=(.*) ; ignore_errors=(\w+)/g)]
  const paths = commands
    .filter(([, , , ignores]) => ignores === 'no' || has['Type'] !== 'oneshot')
    .flatMap(([, path = '', words = '']) => [path, /^\S*sh -c .*\bexec (\/[\w./-]+)(?: |$)/.exec(words)?.[1] ?? ''])
  return new Set(paths.filter(path => path.startsWith('/') && !bound.some(one => `${path}/`.startsWith(`${one}/`))))
}

async function missingPrograms(asker: Asker, unit: Unit, context: BindContext): Promise<readonly Hindrance[]> {
  const { host, resource } = asker
  const found: Hindrance[] = []
  for (const path of programsOf(unit)) {
    // In a process of its own, because the path may lie on a file server that hangs.
    const { end } = await host.run({ resource, action: 'ready', file: 'test', args: ['-e', path], timeoutMs: 10_000 })
    if (end.by !== 'exit' || end.code !== 1 || (await isOnGroupDisk(asker, `=${path}`, context))) continue
    const level = !/^\/(usr|s?bin)\//.test(path) && mayBecomeTrue(unit, context) ? might : cannot
    found.push(level(`${unit.id} runs ${path}, which is missing; install that program`))
  }
  return found
}

/** Whether something starts before the unit that may change the result of a condition: a resource, or another unit. */
function mayBecomeTrue(unit: Unit, { line = [], resource }: BindContext): boolean {
  const at = line.findIndex(({ name }) => name === resource)
  const isUsual = (name: string): boolean => /\.slice$|^(sysinit\.target|-\.mount|systemd-journald\.socket)$/.test(name)
  return line.slice(0, at).some(({ address }) => !address) || !listed(unit, ...startsWith).every(isUsual)
}

/** The first `Condition` or `Assert` setting of the unit that is false now. Needs systemd 250. */
export async function unmetSetting({ host, resource }: Asker, unit: string): Promise<string | undefined> {
  const args = ['condition', `--unit=${unit}`]
  const ran = await host.run({ resource, action: 'ready', file: 'systemd-analyze', args, timeoutMs: 30_000 })
  return ran.ok ? undefined : /\b((?:Condition|Assert)\w+=.*) failed\.$/m.exec(ran.output)?.[1]
}

async function unmetNow(asker: Asker, unit: Unit, kinds: RegExp, context: BindContext): Promise<string | undefined> {
  const files = listed(unit, 'FragmentPath', 'DropInPaths').flatMap(path => asker.host.read(path) ?? [])
  if (files.length === 0) {
    const kind = (['Condition', 'Assert'] as const).find(one => kinds.test(one) && wasUnmet(unit, one))
    return kind && ((await unmetSetting(asker, unit.id)) ?? `one of its ${kind} settings`)
  }
  // systemd-analyze is slow, and few units have such settings.
  const unmet = files.some(text => kinds.test(text)) ? await unmetSetting(asker, unit.id) : undefined
  return unmet === undefined || !kinds.test(unmet) || (await isOnGroupDisk(asker, unmet, context)) ? undefined : unmet
}

/** Whether a setting tests a path that moves with the group. It is then false wherever the group does not run. */
async function isOnGroupDisk({ host, resource }: Asker, setting: string, { movingFolders = [] }: BindContext) {
  const path = /=[|!]*(\/.*)$/.exec(setting)?.[1]
  if (path === undefined || movingFolders.length === 0) return false
  const args = ['-m', '--', path, ...movingFolders]
  const ran = await host.run({ resource, action: 'ready', file: 'realpath', args, timeoutMs: 10_000 })
  const [real, ...folders] = ran.ok ? ran.output.trim().split('\n') : [path, ...movingFolders]
  return folders.some(folder => `${real}/`.startsWith(`${folder}/`))
}

/** What is wrong with a unit whether it runs or not. */
export async function adviceOn(asker: Asker, { main, all }: Family): Promise<readonly Advice[]> {
  if (main.has['Transient'] === 'yes')
    return [cannot(`${main.id} is transient, so it is gone after its first stop; write a unit file for it`)]
  const isMember = (name: string): boolean => all.some(({ id }) => id === name)
  const isOwnWork = (name: string): boolean => /^(service|socket|timer|path)$/.test(typeOf(name)) && !isMember(name)
  const names = all.filter(isShell).flatMap(unit => listed(unit, ...startsWith).filter(isOwnWork))
  const started = await show(asker, ['WantedBy', 'RequiredBy', 'Type', 'RemainAfterExit'], [...new Set(names)])
  // What other units want too belongs to the host.
  const isLoose = (unit: Unit): boolean =>
    unit.load === 'loaded' && !endsAtOnce(unit) && listed(unit, 'WantedBy', 'RequiredBy').every(isMember)
  return (isUnknown(started) ? [] : started.filter(isLoose)).map(({ id }) =>
    might(
      `${main.id} starts ${id}, which is no part of it, so Tandem neither checks nor stops that unit; type: ${dropIn(id, 'part', '[Unit]', `PartOf=${main.id}`)}`,
    ),
  )
}

/** systemd catches up by the record of this node, which lacks the runs on the others. */
export const timerAdvice = ({ all }: Family): readonly Advice[] =>
  all
    .filter(({ has }) => has['Persistent'] === 'yes' && has['TimersCalendar'])
    .map(({ id }) =>
      might(
        `${id} has Persistent=true, so when the group returns to this node, it repeats a job that another node has done; type: ${dropIn(id, 'once', '[Timer]', 'Persistent=false')}`,
      ),
    )
