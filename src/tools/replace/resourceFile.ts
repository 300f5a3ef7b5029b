/** Reads and edits what the file of a DRBD resource says about one host. Comments and all other words stay. Does no I/O. */
import { isSameHost } from '../../agents/drbd/config.ts'

interface Word {
  /** Without quotes. */
  readonly text: string
  readonly from: number
  readonly to: number
}

/** `words;`, or `words { children }`. */
interface Statement {
  readonly words: readonly Word[]
  readonly children?: readonly Statement[]
  /** The place after its `;` or `{`. */
  readonly after: number
}

function parse(text: string): readonly Statement[] {
  const open: Statement[][] = [[]]
  let words: Word[] = []
  for (const { 0: token, index: from } of text.matchAll(/"(?:[^"\\\n]|\\.)*"|#.*|[{};]|[^\s{};"]+/g)) {
    const to = from + token.length
    if (token.startsWith('#')) continue
    if (!/^[{};]$/.test(token)) {
      words.push({ text: token.replace(/^"(.*)"$/, '$1'), from, to })
      continue
    }
    const children: Statement[] = []
    if (token !== '}') open.at(-1)!.push({ words, after: to, ...(token === '{' && { children }) })
    if (token === '{') open.push(children)
    if (token === '}' && open.length > 1) open.pop()
    words = []
  }
  return open[0]!
}

const named = (statements: readonly Statement[] = [], key: string): Statement[] =>
  statements.filter(({ words }) => words[0]?.text === key)

const within = (statements: readonly Statement[] = []): Statement[] =>
  statements.flatMap(one => [one, ...within(one.children)])

/** The values of `key VALUE;` in a block, and in its volumes. */
const valuesIn = (block: Statement, key: string): Word[] =>
  [block, ...named(block.children, 'volume')].flatMap(({ children }) =>
    named(children, key).flatMap(({ words, children }) => (children ? [] : words.slice(1, 2))),
  )

function find(text: string, name: string, node: string) {
  const resource = named(parse(text), 'resource').find(({ words }) => words[1]?.text === name)
  const isNode = (word: Word | undefined): boolean => word !== undefined && isSameHost(word.text, node)
  const host = named(resource?.children, 'on').find(({ words }) => words.slice(1).some(isNode))
  if (resource === undefined || host === undefined) return undefined
  // DRBD 9 may have the addresses in its connections: `host NAME address ADDRESS;`.
  const ends = named(within(resource.children), 'host').filter(({ words }) => isNode(words[1]))
  const addresses = [...named(host.children, 'address'), ...ends].flatMap(({ words }) => {
    const at = words.findIndex(word => word.text === 'address')
    return at < 0 ? [] : (words.slice(at + 1).find(word => /[.:]/.test(word.text)) ?? [])
  })
  const lists = [host, ...ends, ...named(within(resource.children), 'hosts')]
  return { resource, host, addresses, names: lists.flatMap(({ words }) => words.slice(1).filter(isNode)) }
}

/** Of `10.0.0.2:7788` or `[fd00::2]:7788`. */
const addressIn = ({ text }: Word): string => /^\[(.*)\]/.exec(text)?.[1] ?? text.replace(/^([\d.]+):\d+$/, '$1')

export interface HostInFile {
  /** One for each volume. */
  readonly disks: readonly string[]
  readonly hasInternalMetaData: boolean
  readonly addresses: readonly string[]
  readonly port: number | undefined
  /** How many hosts the resource has. */
  readonly hosts: number
}

/** Undefined: the resource has no section `on NODE`. */
export function hostIn(text: string, name: string, node: string): HostInFile | undefined {
  const found = find(text, name, node)
  if (found === undefined) return undefined
  const { resource, host, addresses } = found
  const settingOf = (key: string): string[] => {
    const own = valuesIn(host, key)
    return (own.length > 0 ? own : valuesIn(resource, key)).map(word => word.text)
  }
  const port = /:(\d+)$/.exec(addresses[0]?.text ?? '')?.[1]
  return {
    disks: settingOf('disk'),
    hasInternalMetaData: [...settingOf('meta-disk'), ...settingOf('flexible-meta-disk')].join() === 'internal',
    addresses: addresses.map(addressIn),
    port: port === undefined ? undefined : Number(port),
    hosts: named(resource.children, 'on').length,
  }
}

export interface NewHost {
  /** As `uname -n` prints it. DRBD knows a host by no other spelling. */
  readonly host: string
  /** Only for a resource with one volume. */
  readonly disk?: string | undefined
  /** The new address for each former one. */
  readonly addresses: ReadonlyMap<string, string>
}

export function withHost(
  text: string,
  name: string,
  node: string,
  { host: hostName, disk, addresses }: NewHost,
): string {
  const found = find(text, name, node)
  if (found === undefined) return text
  const { resource, host } = found
  const edits: (readonly [{ readonly from: number; readonly to: number }, string])[] = [
    ...found.names.flatMap(word => (word.text === hostName ? [] : [[word, hostName] as const])),
    ...found.addresses.flatMap(word => {
      const now = addresses.get(addressIn(word))
      return now === undefined ? [] : [[word, word.text.replace(addressIn(word), now)] as const]
    }),
  ]
  if (disk !== undefined && hostIn(text, name, node)!.disks[0] !== disk) {
    const [own] = valuesIn(host, 'disk')
    const [ownVolume] = named(host.children, 'volume')
    const [volume] = named(resource.children, 'volume')
    const line = `disk "${disk}";`
    const { after } = ownVolume ?? host
    const added = volume && !ownVolume ? ` volume ${volume.words[1]?.text} { ${line} }` : ` ${line}`
    edits.push(own ? [own, `"${disk}"`] : [{ from: after, to: after }, added])
  }
  return edits
    .sort(([a], [b]) => b.from - a.from)
    .reduce((now, [{ from, to }, by]) => now.slice(0, from) + by + now.slice(to), text)
}
