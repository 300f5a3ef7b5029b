/**
 * The folder of a release: the packages, their signed checksums, and the signed index that makes it a flat apt repository. It has no
 * subfolders, so it can also be published as the files of a release on GitHub.
 */
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { runTool } from './tools.mjs'

const sums = 'SHA256SUMS'
const isPackage = name => /\.(deb|rpm|tgz)$/.test(name)
const sha256 = content => createHash('sha256').update(content).digest('hex')
const output = (file, args, options) =>
  runTool(file, args, { stdio: ['pipe', 'pipe', 'inherit'], maxBuffer: 1 << 28, ...options })

/** Returns the fingerprint of the one secret key that this text names, if it can sign. */
export function findKey(text) {
  const { stdout } = spawnSync('gpg', ['--with-colons', '--list-secret-keys', '--', text], { encoding: 'utf8' })
  const keys = [...stdout.matchAll(/^sec:(?:[^:]*:){10}(\w*):.*\nfpr:+(\w+):/gm)]
  const usable = keys.filter(([, uses]) => uses.includes('S') && !uses.includes('D'))
  if (usable.length === 1) return usable[0][2]
  const found =
    usable.length > 1
      ? `${usable.length} secret keys for "${text}"; write the fingerprint of one`
      : keys.length > 0
        ? `the key "${text}", but it has expired, or cannot sign`
        : `no secret key "${text}"`
  throw new Error(`--key: GnuPG has ${found}; to list your keys, type: gpg --list-secret-keys`)
}

/**
 * The packages of earlier releases, by name. Others may be able to write to a folder that is published, and the new signature must not
 * vouch for their files. So only those count whose checksums this key has signed.
 * @returns {Map<string, Buffer>}
 */
export function earlierPackages(out, key) {
  if (!existsSync(join(out, sums))) return new Map()
  const refuse = what => new Error(`${what}; restore that file, or give --out an empty folder`)
  const list = readFileSync(join(out, sums))
  const verify = ['--batch', '--status-fd=1', '--verify', join(out, `${sums}.asc`), '-']
  const { status, stdout } = spawnSync('gpg', verify, { input: list, encoding: 'utf8' })
  if (status !== 0 || !RegExp(`^\\[GNUPG:\\] VALIDSIG .* ${key}$`, 'm').test(stdout))
    throw refuse(`${join(out, sums)} is not signed with the key ${key}`)
  const packages = new Map()
  for (const [, sum, name] of String(list).matchAll(/^(\w{64}) {2}([^/\n]+)$/gm)) {
    if (!existsSync(join(out, name))) continue // an old release may be deleted
    packages.set(name, readFileSync(join(out, name)))
    if (sha256(packages.get(name)) !== sum) throw refuse(`${join(out, name)} has changed since it was signed`)
  }
  return packages
}

/** The indexes for the packages in a folder, in the order in which they may replace the old ones. */
function signedIndexes(folder, key) {
  const sign = (how, input) =>
    output('gpg', ['--local-user', key, '--digest-algo', 'SHA512', '--armor', '--output', '-', how], { input })
  const archive = (...words) => output('apt-ftparchive', [...words, '.'], { cwd: folder })
  const names = readdirSync(folder).filter(isPackage).sort()
  const list = names.map(name => `${sha256(readFileSync(join(folder, name)))}  ${name}\n`).join('')
  const packages = String(archive('packages')).replaceAll(/^Filename: \.\//gm, 'Filename: ')
  const files = { Packages: packages, 'Packages.gz': gzipSync(packages) }
  for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content)
  const about = ['Origin', 'Label'].flatMap(field => ['-o', `APT::FTPArchive::Release::${field}=Tandem`])
  return {
    'tandem.asc': output('gpg', ['--armor', '--export-options', 'export-minimal', '--export', key]),
    ...files,
    InRelease: sign('--clearsign', archive(...about, 'release')),
    [sums]: list,
    [`${sums}.asc`]: sign('--detach-sign', list),
  }
}

/** Adds the packages in `made` to the folder `out`. Nothing there changes before all is signed. */
export function publish(made, out, earlier, key) {
  const fresh = readdirSync(made).filter(isPackage)
  const changed = fresh.find(
    name => name.endsWith('.deb') && earlier.get(name)?.equals(readFileSync(join(made, name))) === false,
  )
  if (changed !== undefined)
    throw new Error(
      `${join(out, changed)} is released already, with other contents; apt would not install it again, so raise the version`,
    )
  for (const [name, content] of earlier) writeFileSync(join(made, name), content)
  const indexes = signedIndexes(made, key)
  const added = fresh.filter(name => !earlier.has(name)).map(name => [name, readFileSync(join(made, name))])
  mkdirSync(out, { recursive: true })
  for (const [name, content] of [...added, ...Object.entries(indexes)]) {
    const draft = join(out, `.${name}.new`)
    rmSync(draft, { force: true })
    writeFileSync(draft, content, { flag: 'wx' })
    chmodSync(draft, 0o644)
    renameSync(draft, join(out, name))
  }
  for (const name of readdirSync(out).filter(one => isPackage(one) && !earlier.has(one) && !fresh.includes(one)))
    console.error(`warning: ${join(out, name)} is from no release with this key, so apt does not get it`)
}
