/** Finds the links of Markdown pages that lead to no file, or to no heading. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'

const withoutCode = (text: string): string => text.replace(/^ {4}.*$/gm, '').replace(/`[^`\n]*`/g, '')

/** The link targets that GitHub creates for the headings. For a second heading with the same text it adds -1. */
function anchorsOf(text: string): ReadonlySet<string> {
  const seen = new Map<string, number>()
  const titles = [...text.matchAll(/^#+ (.*)$/gm)].map(([, title = '']) => title)
  return new Set(
    titles.map(title => {
      const anchor = title
        .toLowerCase()
        .replace(/[^\p{L}\p{N}\s_-]/gu, '')
        .replaceAll(' ', '-')
      const before = seen.get(anchor) ?? 0
      seen.set(anchor, before + 1)
      return before === 0 ? anchor : `${anchor}-${before}`
    }),
  )
}

/** Relative links in this text of the file `document` that lead to no file, or to no heading. */
export function deadLinks(document: string, text: string): readonly string[] {
  const targets = [...withoutCode(text).matchAll(/\]\(([^)\s]+)\)/g)].map(([, target = '']) => target)
  return targets.filter(target => {
    if (/^[a-z]+:/.test(target)) return false
    const [file = '', anchor] = target.split('#')
    const path = file === '' ? document : join(dirname(document), file)
    if (!existsSync(path)) return true
    return anchor !== undefined && !anchorsOf(file === '' ? text : readFileSync(path, 'utf8')).has(anchor)
  })
}

/** Follows symbolic links, as a reader does. */
const pagesBelow = (folder: string): string[] =>
  readdirSync(folder)
    .filter(name => name !== 'node_modules')
    .map(name => join(folder, name))
    .flatMap(path => (statSync(path).isDirectory() ? pagesBelow(path) : path.endsWith('.md') ? path : []))

/** Each as `PAGE: LINK`. Throws if the folder has no index, because then it is not the manual. */
export function deadLinksBelow(folder: string): readonly string[] {
  statSync(join(folder, 'README.md'))
  return pagesBelow(folder).flatMap(page => deadLinks(page, readFileSync(page, 'utf8')).map(link => `${page}: ${link}`))
}
