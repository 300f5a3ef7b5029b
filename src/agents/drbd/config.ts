/** The configuration of DRBD, parsed from the output of `drbdadm dump`; does no I/O. */

/** Options such as `net.protocol`, with unquoted values. */
export type Options = ReadonlyMap<string, string>

export interface DrbdHost {
  /** The names after `on`, or the address after `floating`. */
  readonly names: readonly string[]
  readonly nodeId: string | undefined
  /** Each volume of the host has `disk none`. */
  readonly isDiskless: boolean
}

/** A connection between two hosts. */
export interface DrbdLink {
  readonly hosts: readonly DrbdHost[]
  /** What its section `connection` or `connection-mesh` sets. The options of the resource are the defaults. */
  readonly own: Options
}

export interface ResourceConfig {
  /** With those of `common` as defaults. The extra key `hosts` has the number of hosts. */
  readonly options: Options
  readonly hosts: readonly DrbdHost[]
  /** Empty with DRBD 8.4, and if a resource of two hosts leaves its only connection out. */
  readonly links: readonly DrbdLink[]
}

/** `words;`, or `words { children }`. */
interface Statement {
  readonly words: readonly string[]
  readonly children?: readonly Statement[]
}

/** drbdadm ends an address in a connection with `; # on HOST`, which becomes the statement `host HOST;`. */
const addressOfHost = /^\s*address\s.*; # on (\S+).*$/gm
const tokens = /"(?:[^"\\\n]|\\.)*"|#.*|[{};]|[^\s{};"]+/g

function parse(text: string): readonly Statement[] {
  const open: Statement[][] = [[]]
  let words: string[] = []
  for (const [token] of text.replace(addressOfHost, 'host $1;').matchAll(tokens)) {
    if (token.startsWith('#')) continue
    if (!/^[{};]$/.test(token)) {
      words.push(token.replace(/^"(.*)"$/, '$1'))
      continue
    }
    if (token === '{') {
      const children: Statement[] = []
      open.at(-1)!.push({ words, children })
      open.push(children)
    } else if (token === ';' && words.length > 0) open.at(-1)!.push({ words })
    else if (token === '}' && open.length > 1) open.pop()
    words = []
  }
  return open[0]!
}

const named = (statements: readonly Statement[] = [], ...names: readonly string[]): readonly Statement[] =>
  statements.filter(({ words }) => names.includes(words[0] ?? ''))

/** The value of the statement `key VALUE;`. */
const settingOf = (statements: readonly Statement[] | undefined, key: string): string | undefined =>
  named(statements, key).find(({ children }) => children === undefined)?.words[1]

const sections = ['net', 'disk', 'options', 'handlers', 'startup']

function optionsOf(statements: readonly Statement[] = []): Map<string, string> {
  const options = new Map<string, string>()
  for (const { words, children } of statements) {
    const [key = '', ...value] = words
    if (key === 'protocol') options.set(key, value.join(' '))
    if (!sections.includes(key)) continue
    for (const { words } of children ?? []) options.set(`${key}.${words[0]}`, words.slice(1).join(' '))
  }
  return options
}

/** The disk of each volume, by its number. A block without volumes has volume 0. */
function disksOf(statements: readonly Statement[] | undefined): ReadonlyMap<string, string | undefined> {
  const volumes = named(statements, 'volume')
  const plain = settingOf(statements, 'disk')
  if (volumes.length === 0) return new Map(plain === undefined ? [] : [['0', plain]])
  return new Map(volumes.map(({ words, children }) => [words[1] ?? '0', settingOf(children, 'disk')]))
}

function hostOf({ words, children }: Statement, inherited: ReadonlyMap<string, string | undefined>): DrbdHost {
  const own = disksOf(children)
  const disks = [...inherited.keys(), ...own.keys()].map(volume => own.get(volume) ?? inherited.get(volume))
  return {
    names: words[0] === 'floating' ? words.slice(-1) : words.slice(1),
    nodeId: settingOf(children, 'node-id'),
    isDiskless: disks.length > 0 && disks.every(disk => disk === 'none'),
  }
}

function linksOf({ words, children = [] }: Statement, all: readonly DrbdHost[]): readonly DrbdLink[] {
  const inPaths = named(children, 'path').flatMap(path => path.children ?? [])
  const written = [
    ...named([...children, ...inPaths], 'host').map(host => host.words[1]),
    ...named(children, 'hosts').flatMap(hosts => hosts.words.slice(1)),
  ]
  const hosts = all.filter(({ names }) => names.some(name => written.includes(name)))
  const ofVolumes = named(children, 'volume').flatMap(volume => [...optionsOf(volume.children)])
  // One volume without a bitmap is enough to lose a copy, so `no` wins among the options of the volumes.
  const own = new Map([...optionsOf(children), ...ofVolumes, ...ofVolumes.filter(([, value]) => value === 'no')])
  if (words[0] === 'connection') return [{ hosts, own }]
  return hosts.flatMap((host, nth) => hosts.slice(nth + 1).map(other => ({ hosts: [host, other], own })))
}

/** Warnings of drbdadm may stand before a block, so only the last words of its head count. */
const commonOf = (top: readonly Statement[]): Options =>
  optionsOf(top.find(({ words }) => words.at(-1) === 'common' && words.at(-2) !== 'resource')?.children)

/**
 * Reads the output of `drbdadm dump`: each resource by its name.
 * @param readFile reads a `template-file`, whose section `common` replaces the global one. drbdadm prints only its name.
 */
export function readResources(
  dump: string,
  readFile: (path: string) => string | undefined = () => undefined,
): ReadonlyMap<string, ResourceConfig> {
  const top = parse(dump)
  const resources = new Map<string, ResourceConfig>()
  for (const { words, children } of top) {
    if (words.at(-2) !== 'resource' || children === undefined) continue
    const template = settingOf(children, 'template-file')
    const common = commonOf(template === undefined ? top : parse(readFile(template) ?? ''))
    const hosts = named(children, 'on', 'floating', 'stacked-on-top-of').map(host => hostOf(host, disksOf(children)))
    resources.set(words.at(-1)!, {
      options: new Map([...common, ['hosts', String(hosts.length)], ...optionsOf(children)]),
      hosts,
      links: named(children, 'connection', 'connection-mesh').flatMap(link => linksOf(link, hosts)),
    })
  }
  return resources
}

/** Whether two host names are the same but for case and domain. An address has no domain. */
export function isSameHost(one: string, other: string): boolean {
  const short = (name: string): string => (/^[\d.]+:|^\[/.test(name) ? name : name.toLowerCase().split('.')[0]!)
  return short(one) === short(other)
}
