/** Finds the files of an `include`, as glob(3) does, with `{a,b}`. It asks only for the names in folders. */

const mostAlternatives = 100

/** Undefined if there are too many. */
export function alternativesOf(pattern: string): readonly string[] | undefined {
  const [done, open] = [[] as string[], [pattern]]
  for (let next = open.shift(); next !== undefined; next = open.shift()) {
    const inner = /(?<!\\)\{([^{}]*)\}/.exec(next)
    if (inner === null) done.push(next)
    else {
      const [before, after] = [next.slice(0, inner.index), next.slice(inner.index + inner[0].length)]
      open.unshift(...inner[1]!.split(',').map(one => before + one + after))
    }
    if (done.length + open.length > mostAlternatives) return undefined
  }
  return [...new Set(done)]
}

const token = /\\.|\[[!^]?\]?(?:\[:\w+:\]|[^\]])*\]|./gsu
const isWildToken = (one: string): boolean => /^[*?]$|^\[./.test(one)

export const isWild = (pattern: string): boolean => (pattern.match(token) ?? []).some(isWildToken)

const classes: Readonly<Record<string, string>> = {
  '[:digit:]': '0-9',
  '[:lower:]': 'a-z',
  '[:upper:]': 'A-Z',
  '[:alpha:]': 'a-zA-Z',
  '[:alnum:]': 'a-zA-Z0-9',
  '[:xdigit:]': 'a-fA-F0-9',
}

function fits(one: string, letter: string): boolean {
  if (!isWildToken(one)) return one.replace(/^\\(?=.)/s, '') === letter
  if (one === '?') return true
  const [, not, set = ''] = /^\[([!^]?)(.*)\]$/s.exec(one)!
  const ranges = set.replace(/\[:\w+:\]/g, name => classes[name] ?? '').matchAll(/(.)(?:-(.))?/gsu)
  return [...ranges].some(([, from = '', to = from]) => from <= letter && letter <= to) === (not === '')
}

/** A regular expression would need exponential time for a pattern with many stars. */
function matches(tokens: readonly string[], name: string): boolean {
  if (name.startsWith('.') && tokens[0] !== '.') return false
  const letters = [...name]
  let [at, used, star, usedAtStar] = [0, 0, -1, 0]
  while (used < letters.length) {
    if (tokens[at] === '*') [star, usedAtStar] = [at++, used]
    else if (at < tokens.length && fits(tokens[at]!, letters[used]!)) [at, used] = [at + 1, used + 1]
    else if (star < 0) return false
    else [at, used] = [star + 1, ++usedAtStar]
  }
  return tokens.slice(at).every(one => one === '*')
}

/**
 * The paths in the order of keepalived. A part without wildcards is not looked up, so a path may not exist.
 * @param base the folder of the including file with its slash, or empty. It is no pattern.
 */
export async function pathsOf(
  pattern: string,
  base: string,
  list: (folder: string) => Promise<readonly string[]>,
): Promise<readonly string[]> {
  let paths = [pattern.startsWith('/') ? '' : base]
  const parts = pattern.split('/')
  for (const [nth, part] of parts.entries()) {
    const [tokens, end] = [part.match(token) ?? [], nth === parts.length - 1 ? '' : '/']
    const next: string[] = []
    for (const folder of paths) {
      const names = isWild(part)
        ? (await list(folder || '.')).filter(name => matches(tokens, name))
        : [part.replace(/\\(.)/gs, '$1')]
      for (const name of names) next.push(folder + name + end)
    }
    paths = next
  }
  return paths.sort()
}
