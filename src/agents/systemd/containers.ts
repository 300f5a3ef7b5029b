/**
 * Advice on units that leave their work to Docker or Podman. A container is no process of such a unit: the unit may be active without
 * it, and the engine may start it without the unit.
 */
import { resolve } from 'node:path'
import { shellWord } from '../../common/shellWord.ts'
import { explain, type Ran } from '../../system/ran.ts'
import { whyNotAsRoot } from '../../system/rootPrograms.ts'
import { type Advice, might } from '../base/results.ts'
import { type EngineCall, engineCalls, isDetachOption, optionValue } from './engineCalls.ts'
import { endsAtOnce, type Family } from './family.ts'
import { typeOf } from './lookup.ts'
import { dropIn } from './obstacles.ts'
import { type Asker, isUnknown, isUp, listed, show, type Unit } from './show.ts'

export const containerProperties = ['ExecStop', 'ExecStopPost', 'PIDFile', 'User', 'WorkingDirectory', 'Environment']

const recipe = '/usr/share/doc/tandem/examples/containers/README.md'
const twice = 'so it could run on two nodes'

export async function containerAdvice(asker: Asker, family: Family): Promise<readonly Advice[]> {
  const found: Advice[] = []
  for (const unit of [family.main, ...family.needed].filter(one => !endsAtOnce(one)))
    for (const call of await callsOf(asker, unit, found))
      found.push(...unwatched(unit, call, family), ...(await startedByEngine(asker, unit, call)))
  return [...new Map(found.map(one => [one.text, one])).values()]
}

const commandsOf = ({ has }: Unit): readonly string[] =>
  [...(has['ExecStart'] ?? '').matchAll(/ argv\[\]=(.*?) ; ignore_errors=/g)].map(([, command]) => command!)

/** That user may be able to change the scripts and the compose files of the unit. Undefined: root. */
const userOf = ({ has }: Unit): string | undefined => (/^(|root|0)$/.test(has['User'] ?? '') ? undefined : has['User'])

/** Why the questions about a unit of root must not use these files. Unlike the unit, they are asked on each node. */
const whyExposed = (unit: Unit, paths: readonly string[]): string | undefined =>
  userOf(unit) === undefined ? paths.map(whyNotAsRoot).find(Boolean) : undefined

/** With those in a script of the administrator. @param notes gets one for a script that is not read. */
async function callsOf({ host, ...request }: Asker, unit: Unit, notes: Advice[]): Promise<readonly EngineCall[]> {
  const texts = [...commandsOf(unit)]
  for (const command of commandsOf(unit)) {
    const path = /^(?:\S*\/(?:ba|da)?sh )?(\/(?!(?:usr\/)?(?:s?bin|lib))\S+)/.exec(command)?.[1]
    if (path === undefined) continue
    const why = whyExposed(unit, [path])
    if (why !== undefined) {
      notes.push({ level: 'note', text: `not checked whether ${unit.id} starts containers: ${why}` })
      continue
    }
    const { output } = await host.run({ ...request, file: 'head', args: ['-c', '32768', path], user: userOf(unit) })
    if (output.startsWith('#!')) texts.push(output)
  }
  return texts.flatMap(engineCalls)
}

/** Whether the unit misses the end of its containers, or leaves them running. */
function unwatched(unit: Unit, call: EngineCall, { all }: Family): readonly Advice[] {
  const { id, has } = unit
  // Podman's own units name the process that watches the container.
  if (has['Type'] === 'notify' || has['PIDFile']) return []
  const what = `"${[...call.lead, call.verb].join(' ')}"`
  const orRecipe = (cure: string | undefined): string =>
    cure === undefined ? `write the unit as in ${recipe}` : `type: ${cure}`
  // Another command of such a unit stays, for example `docker wait`.
  const goesOn = has['Type'] !== 'oneshot' && has['Type'] !== 'forking' && has['RemainAfterExit'] !== 'yes'
  const isBlind = call.isDetached
    ? !goesOn
    : call.verb === 'up' && !call.options.some(one => /^--(abort-on-container-exit|exit-code-from)/.test(one))
  if (isBlind) {
    const text = `${id} only calls ${what}, and stays active if a container stops, so Tandem would not notice that`
    return [might(`${text}; ${orRecipe(attachCommand(unit, call))}`)]
  }
  if (call.isCompose || has['ExecStop'] || has['ExecStopPost'] || all.some(one => typeOf(one.id) === 'slice')) return []
  const text = `${id} has no ExecStop, and the container of ${what} may outlive its stop, ${twice}`
  return [might(`${text}; ${orRecipe(call.names.length === 1 ? attachCommand(unit, call) : undefined)}`)]
}

/** The command that makes the unit last as long as its containers; undefined unless the call is all that the unit does. */
function attachCommand(unit: Unit, call: EngineCall): string | undefined {
  const [command = '', ...more] = commandsOf(unit)
  const words = command.split(' ')
  const isPlain = more.length === 0 && /^[\w ./:=@-]+$/.test(command) && words[0]!.split('/').at(-1) === call.lead[0]
  const isOne = call.verb === 'start' && call.names.length === 1 && !call.lead.includes('pod')
  if (!isPlain || !(isOne || call.verb === 'up')) return undefined
  const lead = words.slice(0, call.lead.length)
  const others = words.slice(lead.length + 1).filter(word => !isDetachOption(word))
  const start = isOne ? ['start', '--attach', ...call.names] : ['up', '--abort-on-container-exit', ...others]
  const stop = [...lead, 'stop', ...call.names].join(' ')
  const lines = ['Type=simple', 'RemainAfterExit=no', 'ExecStart=', `ExecStart=${[...lead, ...start].join(' ')}`]
  const stops = [...(unit.has['ExecStop'] ? [] : [`ExecStop=${stop}`]), `ExecStopPost=${stop}`]
  return `${dropIn(unit.id, 'attach', '[Service]', ...lines, ...stops)} && systemctl try-restart ${shellWord(unit.id)}`
}

/** The restart policies by which the engine starts a container at boot: in the unit, in a compose file, and in the containers. */
async function startedByEngine(asker: Asker, unit: Unit, call: EngineCall): Promise<readonly Advice[]> {
  const isDocker = call.engine === 'docker'
  const starter = isDocker ? 'docker.service' : 'podman-restart.service'
  const unread = (why: string): Advice => ({
    level: 'note',
    text: `not checked whether ${call.engine} starts a container of ${unit.id} at boot: ${why}`,
  })
  if (!isDocker && userOf(unit) !== undefined) return [unread('it belongs to another user')]
  const shown = await show(asker, ['UnitFileState'], [starter])
  if (isUnknown(shown)) return [unread(shown.unknown)]
  const [service] = shown as [Unit]
  if (!isDocker && service.has['UnitFileState'] !== 'enabled') return []

  // After a power loss, Docker also starts a container with `on-failure`.
  const starts = (policy: string): boolean => (isDocker ? /^(?!no$|none$)./ : /^(always|unless-stopped)$/).test(policy)
  const warning = (what: string, cure: string): Advice => might(`${starter} starts ${what} at boot, ${twice}; ${cure}`)
  const found: Advice[] = []
  const written = optionValue(call, '--restart') ?? ''
  if (starts(written)) {
    const cure = `remove --restart=${written} from its command, which this shows: systemctl cat ${shellWord(unit.id)}`
    found.push(warning(`the container of ${unit.id}`, cure))
  }
  // A question would start the engine through its socket, and with it such containers.
  if (isDocker && service.load === 'loaded' && !isUp(service)) return [...found, unread(`${starter} is not running`)]

  const exposed = whyExposed(unit, filesOf(unit, call))
  if (exposed !== undefined) return [...found, unread(exposed)]

  const ask = (...words: readonly string[]): Promise<Ran> => runAsUnit(asker, unit, call, words)
  let names = call.names
  if (call.isCompose) {
    const config = await ask(...call.lead, 'config')
    if (!config.ok) return [unread(explain(config))]
    for (const { name, setting, policy } of composePolicies(config.output))
      if (starts(policy))
        found.push(warning(`the service ${name} of ${unit.id}`, `remove its "${setting}" from the compose file`))
    // A container keeps the policy with which it was made, also on the node where the project is stopped.
    const all = call.lead[0] === 'podman-compose' ? [] : ['-a']
    names = (await ask(...call.lead, 'ps', ...all, '-q')).output.match(/^[\da-f]{12,64}$/gm) ?? []
  }
  if (names.some(name => name.includes('$'))) return [...found, unread('a variable has the name of the container')]
  if (names.length === 0) return found
  const end = call.lead.findIndex(word => /^(compose|container|pod)$/.test(word))
  const engine = call.lead[0] === call.engine ? call.lead.slice(0, end < 0 ? undefined : end) : [call.engine]
  const format = 'policy {{.Name}} {{.HostConfig.RestartPolicy.Name}}'
  const ran = await ask(...engine, 'container', 'inspect', '--format', format, ...names)
  if (!ran.ok && !/no such container/i.test(ran.output)) found.push(unread(explain(ran)))
  for (const [, name = '', policy = ''] of ran.output.matchAll(/^policy \/?(\S+) (\S+)$/gm)) {
    const update = [...engine, 'update', '--restart=no', name].map(shellWord).join(' ')
    const before = isDocker ? '' : 'before Podman 5.1, make the container anew without --restart; otherwise '
    if (starts(policy)) found.push(warning(`the container ${name} (policy ${policy})`, `${before}type: ${update}`))
  }
  return found
}

const folderOf = (unit: Unit, call: EngineCall): string =>
  call.folder ?? (unit.has['WorkingDirectory']?.replace(/^!/, '') || '/')

const variablesOf = (unit: Unit): readonly string[] =>
  listed(unit, 'Environment').filter(one => /^(COMPOSE|DOCKER|CONTAINERS?)_\w+=/.test(one))

const composeFiles = ['compose', 'docker-compose'].flatMap(name =>
  ['yaml', 'yml', 'override.yaml', 'override.yml'].map(ending => `${name}.${ending}`),
)

/** What the client may read, or load a plug-in from. For Compose any word may be a path; the other calls ignore their folder. */
function filesOf(unit: Unit, call: EngineCall): readonly string[] {
  const words = [...call.lead.slice(1), ...variablesOf(unit)].flatMap(word => word.split(/[=:]/))
  const names = call.isCompose ? ['.', '.env', ...composeFiles, ...words] : words.filter(word => /^[./]/.test(word))
  // The socket of the engine belongs to its group.
  return names.filter(name => !name.endsWith('.sock')).map(name => resolve('/', folderOf(unit, call), name))
}

/** In the folder of the unit, and with its variables for the engine. */
function runAsUnit({ host, ...request }: Asker, unit: Unit, call: EngineCall, words: readonly string[]): Promise<Ran> {
  const args = [`--chdir=${folderOf(unit, call)}`, ...variablesOf(unit), ...words]
  return host.run({ ...request, file: 'env', args, user: userOf(unit) })
}

/** Reads the output of `compose config`, which has two blanks for each level in all versions. */
function composePolicies(config: string): readonly { name: string; setting: string; policy: string }[] {
  const services = /^services:\n((?: .*\n?|\n)*)/m.exec(config)?.[1] ?? ''
  return services.split(/^ {2}(?=\S)/m).flatMap(text => {
    const name = text.split(':')[0]!
    const restart = /^ {4}restart: ["']?([\w:-]+)/m.exec(text)?.[1]
    const condition = /^ {6}restart_policy:\n(?: {8}.*\n)*? {8}condition: ["']?([\w-]+)/m.exec(text)?.[1]
    if (condition) return { name, setting: 'restart_policy', policy: condition === 'any' ? 'always' : condition }
    return restart ? { name, setting: `restart: ${restart}`, policy: restart } : []
  })
}
