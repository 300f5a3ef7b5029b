/** Imports a keepalived pair whose files are in memory. */
import { expect } from 'vitest'
import type { ClusterOptions } from '../../../src/tools/import/cluster.ts'
import { placeText } from '../../../src/tools/import/findings.ts'
import type { Both, FindingLevel, Imported, ImportedTexts, Reader } from '../../../src/tools/import/model.ts'
import { importKeepalived } from '../../../src/tools/import/translate.ts'

type Files = Readonly<Record<string, string | Uint8Array>>

interface Extras {
  readonly files?: Files
  readonly reader?: Partial<Reader>
  readonly options?: ClusterOptions
  /** Of the two main files; `a` and `b` by default. */
  readonly paths?: Both<string>
}

/** `priority 150` becomes 100 on beta, unless that has a text of its own. */
export function imported(
  a: string | Uint8Array,
  b?: string,
  { files, reader, options, paths: [first, second] = ['a', 'b'] }: Extras = {},
): Promise<Imported> {
  const all: Files = { [first]: a, [second]: b ?? String(a).replaceAll('priority 150', 'priority 100'), ...files }
  const inMemory: Reader = {
    isOnNode: false,
    async file(path) {
      const text = Object.hasOwn(all, path) ? all[path] : undefined
      return text === undefined ? { is: 'missing' } : { is: 'read', bytes: Buffer.from(text), isExecutable: false }
    },
    async list(folder) {
      const start = folder === '.' ? '' : folder
      const inside = Object.keys(all).filter(path => path.startsWith(start))
      return [...new Set(inside.map(path => path.slice(start.length).split('/')[0]!))]
    },
    ...reader,
  }
  const node = (name: string, path: string) => ({ name, path, reader: inMemory })
  return importKeepalived([node('alpha', first), node('beta', second)], options)
}

/** Its first line is `vrrp_instance`, and its second the first of `lines`. */
export const instance = (lines = '', { name = 'VI_1', id = 51, address = '10.0.0.100', priority = 150 } = {}): string =>
  `vrrp_instance ${name} {\n${lines}\ninterface eth0\nvirtual_router_id ${id}\npriority ${priority}\nvirtual_ipaddress {\n${address}\n}\n}\n`

/** The line `script` is the second, and `lines` begin in the third. */
export const script = (lines = '', command = '"/bin/true"'): string =>
  `vrrp_script chk {\nscript ${command}\n${lines}\n}\n`

export const track = 'track_script { chk }'

/** Each place of these findings, as `KIND FILE:LINE KEYWORD`. */
export const found = ({ findings }: Imported, level: FindingLevel): readonly string[] =>
  findings
    .filter(one => one.level === level)
    .flatMap(({ kind, at }) => at.map(one => `${kind} ${placeText(one)} ${one.keyword}`.trim()))

export function textsOf(result: Imported): ImportedTexts {
  expect(result.findings.filter(({ level }) => level === 'refusal')).toEqual([])
  return result.texts!
}

/** The lines of ha.cf without their comments. */
export const directives = (result: Imported): readonly string[] =>
  textsOf(result)
    .haCf.split('\n')
    .map(line => line.replace(/\s*#.*/, ''))
