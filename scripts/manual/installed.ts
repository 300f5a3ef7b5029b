/** Lays out the manual as it is installed in /usr/share/doc/tandem. Its folders have other names there, so the links are rewritten. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'

/** From a path in the source to its installed path; the first row that fits counts. Messages and alert rules name these places. */
const places: readonly (readonly [RegExp, string])[] = [
  [/^docs(\/|$)/, './'],
  [/^etc-examples(?=\/|$)/, 'examples'],
  [/^CHANGELOG\.md$/, 'CHANGES.md'],
  [/^/, 'project/'],
]

function placeOf(path: string): string {
  const [pattern, place] = places.find(([one]) => one.test(path))!
  return path.replace(pattern, place)
}

/** The file of a link, without its heading. It does not match a URL. */
const linkedFile = /(?<=\]\()[\w./-]+(?=[#)])/g

const isFile = (path: string): boolean => existsSync(path) && statSync(path).isFile()

/** Fills `folder` with the manual, the examples, and each other file of the source tree `root` to which their links lead. */
export function writeInstalledManual(root: string, folder: string): void {
  const below = (top: string): string[] =>
    readdirSync(join(root, top), { withFileTypes: true }).flatMap(entry =>
      entry.isDirectory() ? below(join(top, entry.name)) : join(top, entry.name),
    )
  const examples = below('etc-examples').filter(path => !path.startsWith('etc-examples/demo/'))
  const paths = new Set(['README.md', ...below('docs'), ...examples])

  function relinked(page: string): string {
    return readFileSync(join(root, page), 'utf8').replace(linkedFile, link => {
      const target = join(dirname(page), link)
      if (isFile(join(root, target))) paths.add(target)
      return relative(dirname(placeOf(page)), placeOf(target)) || '.'
    })
  }

  rmSync(folder, { recursive: true, force: true })
  for (const path of paths) {
    const copy = join(folder, placeOf(path))
    mkdirSync(dirname(copy), { recursive: true })
    if (path.endsWith('.md')) writeFileSync(copy, relinked(path))
    else cpSync(join(root, path), copy)
  }
}
