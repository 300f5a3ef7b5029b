/** Lays out the files of a package from its lists in debian/, as debhelper does. So an RPM needs no list of its own, and no Debian. */
import {
  chmodSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { gzipSync } from 'node:zlib'
import { root } from './steps.mjs'

/** The words of each line of a list such as debian/tandem.install. */
function linesOf(name, kind) {
  const file = join(root, `debian/${name}.${kind}`)
  const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []
  return lines.filter(line => /^\s*[^#\s]/.test(line)).map(line => line.trim().split(/\s+/))
}

/** The files of the checkout that a word names. Its last part may have a `*`. */
function matching(word) {
  const pattern = new RegExp(
    `^${basename(word)
      .replace(/[^\w*]/g, '\\$&')
      .replaceAll('*', '.*')}$`,
  )
  const folder = join(root, dirname(word))
  const names = existsSync(folder) ? readdirSync(folder).filter(name => pattern.test(name)) : []
  if (names.length === 0) throw new Error(`a list in debian/ names ${word}, which does not exist`)
  return names.map(name => join(folder, name))
}

/** Copies the files of the Debian package `name` into `tree`. */
export function layOut(name, tree) {
  const place = path => {
    mkdirSync(dirname(join(tree, path)), { recursive: true })
    return join(tree, path)
  }
  const copy = (file, path) => cpSync(file, place(path), { recursive: true, verbatimSymlinks: true })
  const copyInto = (folder, words) => {
    for (const file of words.flatMap(matching)) copy(file, join(folder, basename(file)))
  }
  for (const words of linesOf(name, 'install')) copyInto(words.at(-1), words.slice(0, -1))
  copyInto(`usr/share/doc/${name}`, linesOf(name, 'docs').flat())
  copyInto(`usr/share/licenses/${name}`, ['LICENSE', 'dist/pages/copyright'])
  for (const file of readdirSync(join(root, 'debian')))
    if (file.startsWith(`${name}.`) && file.endsWith('.service'))
      copy(join(root, 'debian', file), `usr/lib/systemd/system/${file.slice(name.length + 1)}`)
  for (const file of linesOf(name, 'manpages').flat().flatMap(matching))
    copy(file, `usr/share/man/man${/\.(\d)\w*$/.exec(file)[1]}/${basename(file)}`)
  for (const path of pathsIn(tree).filter(path => /^\/usr\/share\/man\/man\d\/./.test(path))) {
    writeFileSync(join(tree, `${path}.gz`), gzipSync(readFileSync(join(tree, path)), { level: 9 }))
    rmSync(join(tree, path))
  }
  for (const [target, link] of linesOf(name, 'links')) symlinkSync(relative(dirname(link), target), place(link))
}

/** Everything below `tree`, as paths on the installed system. */
export const pathsIn = (tree, folder = '/') =>
  readdirSync(join(tree, folder), { withFileTypes: true })
    .flatMap(entry => {
      const path = join(folder, entry.name)
      return entry.isDirectory() ? [path, ...pathsIn(tree, path)] : [path]
    })
    .sort()

/** Makes the permissions independent of the checkout and the umask. */
export function setModes(tree) {
  for (const path of pathsIn(tree)) {
    const about = lstatSync(join(tree, path))
    if (!about.isSymbolicLink()) chmodSync(join(tree, path), about.isDirectory() || about.mode & 0o100 ? 0o755 : 0o644)
  }
}

/** The lines of the section %files. Folders such as /usr/bin belong to other packages. */
export const filesSection = tree =>
  pathsIn(tree)
    .flatMap(path => {
      if (lstatSync(join(tree, path)).isDirectory()) return /tandem|heartbeat/.test(path) ? `%dir "${path}"\n` : []
      return `${path.startsWith('/usr/share/licenses/') ? '%license ' : ''}"${path}"\n`
    })
    .join('')
