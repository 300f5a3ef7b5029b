/** Finds the calls of Docker and Podman in a command line or a shell script. It knows their usual options, and is no shell. */

export interface EngineCall {
  readonly engine: 'docker' | 'podman'
  readonly isCompose: boolean
  /** The words before the verb, such as `docker compose -f shop.yaml`. The program is without its folder. */
  readonly lead: readonly string[]
  readonly verb: string
  /** An option with a value has the form `--name=web`. */
  readonly options: readonly string[]
  /** The containers that it names. */
  readonly names: readonly string[]
  /** The call returns while the containers run on. */
  readonly isDetached: boolean
  /** The folder of a `cd` before it. */
  readonly folder: string | undefined
}

const withoutValue =
  /^-[aDdiPqrt]+$|^--(all|attach|compatibility|debug|detach|init|interactive|no-ansi|no-hosts|privileged|publish-all|quiet|read-only|remote|replace|rm|syslog|tls|tlsverify|tty|verbose)$/

/** Reads options, up to the first other word. */
function readOptions(words: readonly string[]): { options: readonly string[]; rest: readonly string[] } {
  const [options, rest] = [[] as string[], [...words]]
  while (rest[0]?.startsWith('-')) {
    const option = rest.shift()!
    const hasValue = !option.includes('=') && !withoutValue.test(option) && rest[0]?.startsWith('-') === false
    options.push(hasValue ? `${option}=${rest.shift()}` : option)
  }
  return { options, rest }
}

export const optionValue = ({ options }: Pick<EngineCall, 'options'>, name: string): string | undefined =>
  options.find(one => one.startsWith(`${name}=`))?.slice(name.length + 1)

export const isDetachOption = (word: string): boolean =>
  /^(-[iPqt]*d([iPqt]*|[iPqt]*[a-zA-Z].*)|--detach(=true)?|--wait)$/.test(word)

function callIn(words: readonly string[], folder: string | undefined): EngineCall | undefined {
  const at = words.findIndex(word => /(^|\/)(docker|podman)(-compose)?$/.test(word))
  if (at < 0) return undefined
  const program = words[at]!.split('/').at(-1)!
  let { rest } = readOptions(words.slice(at + 1))
  const isCompose = program.endsWith('-compose') || rest[0] === 'compose'
  if (/^(compose|container|pod|kube)$/.test(rest[0] ?? '')) rest = readOptions(rest.slice(1)).rest
  const [verb = '', ...after] = rest
  if (!(isCompose ? /^(up|start|restart)$/ : /^(run|start|restart|play)$/).test(verb)) return undefined
  const { options, rest: others } = readOptions(after)
  const isAttached = verb === 'start' && options.some(one => /^(-i?ai?|-i|--attach|--interactive)$/.test(one))
  const ofRun = optionValue({ options }, '--name')
  return {
    engine: program.startsWith('docker') ? 'docker' : 'podman',
    isCompose,
    lead: [program, ...words.slice(at + 1, words.length - rest.length)],
    verb,
    options,
    names: isCompose || verb === 'play' ? [] : verb !== 'run' ? others : ofRun === undefined ? [] : [ofRun],
    isDetached:
      verb === 'up' ? after.some(isDetachOption) : verb === 'run' ? options.some(isDetachOption) : !isAttached,
    folder,
  }
}

/** The calls that start containers. */
export function engineCalls(text: string): readonly EngineCall[] {
  const commands = text.replaceAll('\\\n', ' ').replace(/(^|\s)#.*/g, '')
  let folder: string | undefined
  return commands.split(/[\n;&|]+/).flatMap(command => {
    const words = command.replace(/["']|\d?>\s*\S*/g, '').match(/\S+/g) ?? []
    if (words.at(-2) === 'cd') folder = words.at(-1)
    return callIn(words, folder) ?? []
  })
}
