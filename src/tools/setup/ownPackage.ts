/** The package of Tandem that a new node gets. */
import { createReadStream, fstatSync, mkdtempDisposableSync, openSync, read } from 'node:fs'
import { join, resolve } from 'node:path'
import type { Readable } from 'node:stream'
import packageJson from '../../../package.json' with { type: 'json' }
import { caught, type Failure, failure } from '../../common/failure.ts'
import type { Installer } from '../../common/packages.ts'
import { failureOf, type Remote } from '../../remote/remote.ts'
import { packInstalledRpm } from './installedRpm.ts'
import type { Machine } from './machine.ts'
import { script } from './steps.ts'

/** /tmp is often in memory, where a small server has no room for the package. */
export const roomyFolder = '/var/tmp'

export interface OwnPackage {
  readonly version: string
  /** As the installer calls it. Undefined if the package fits all, as the one without Node.js does. */
  readonly architecture: string | undefined
  /** Undefined: the new node gets this version from its repository. A stream, because a small server has no room for 150 MB. */
  readonly content: (() => Readable) | undefined
  /** This host has a repository with Tandem, and the new node has none. */
  readonly lacksRepository?: boolean
}

/** Packs the installed files again, into $1/tandem.deb. Small systems leave out the documentation, so missing files are no error. */
const repack = `umask 022; mkdir -p "$1/tree/DEBIAN"; cd "$1/tree"
dpkg-query -L tandem | sed -n 's|^/|./|p' | tar -C / --no-recursion --ignore-failed-read -cf - -T - 2>/dev/null | tar -xf -
dpkg-query -s tandem | sed '/^Status:/d; /^Config-Version:/d; /^Conffiles:/d; /^ \\/etc\\//d' >DEBIAN/control
for name in $(dpkg-query --control-list tandem); do cp -p "$(dpkg-query --control-path tandem "$name")" "DEBIAN/$name"; done
dpkg-deb -Zgzip -z1 --root-owner-group --build . ../tandem.deb`

async function repackRpm(host: Remote, folder: string): Promise<void> {
  await packInstalledRpm(host, 'tandem', join(folder, 'tandem.rpm'))
  const { code } = await host.run(['rpm', '-K', '--nosignature', join(folder, 'tandem.rpm')])
  if (code !== 0) throw failure`its files were changed after the installation; to see which, type: rpm -V tandem`
}

interface Format {
  readonly ending: string
  /** The name of the file of the usual package. */
  readonly fileFor: (architecture: string) => string
  /** Prints the name, version and architecture of the package in the file that follows. */
  readonly show: readonly string[]
  /** Packs the installed Tandem into the folder, as tandem.ENDING. */
  readonly repack: (host: Remote, folder: string) => Promise<void>
}

const usualVersion = `${packageJson.version}+node${process.versions.node}`

const formats: Readonly<Record<Installer, Format>> = {
  apt: {
    ending: 'deb',
    fileFor: architecture => `tandem_${usualVersion}_${architecture}.deb`,
    show: ['dpkg-deb', `--showformat=\${Package} \${Version} \${Architecture}`, '--show'],
    repack: (host, folder) => script(host, `dpkg-query -s tandem >/dev/null\n${repack}`, [folder]),
  },
  dnf: {
    ending: 'rpm',
    fileFor: architecture => `tandem-${usualVersion}-1.${architecture}.rpm`,
    show: ['rpm', '-qp', '--nosignature', '--nomanifest', '--qf', '%{NAME} %{VERSION}-%{RELEASE} %{ARCH}'],
    repack: repackRpm,
  },
}

/** Returns the package for `there`: the one in `file`, or else the one that is installed `here`, or its like for another processor. */
export async function findPackage(file: string | undefined, here: Machine, there: Machine): Promise<OwnPackage> {
  const { ending, fileFor } = formats[there.installer]
  const option = `--package ${fileFor(there.architecture)}`
  if (here.installer !== there.installer && file === undefined)
    throw failure`${there.name} installs with ${there.installer}, but ${here.name} with ${here.installer}\nName a package for ${there.name} with the option: ${option}`
  // This host may lack the tools for another kind of package.
  const reader = here.installer === there.installer ? here : there
  const own = await (file === undefined ? packInstalled(here) : readPackage(resolve(file), reader))
  const fits = own.architecture === undefined || own.architecture === there.architecture
  const found = fits ? own : await fromRepository(own.version, here, there)
  if (found !== undefined)
    return { ...found, lacksRepository: (await hasRepository(here)) && !(await hasRepository(there)) }
  throw failure`this package of Tandem has a Node.js for ${own.architecture}, but ${there.name} is ${there.architecture}, and no repository has a package for it
Unpack Node.js ${process.versions.node} for that processor from nodejs.org, and type in the source of Tandem: npm run ${ending} -- --node FOLDER/bin/node
Then add the option: ${option}`
}

/** Fetches $2 for the processor $3 into $1/tandem.deb. The index of Tandem's repository has all processors, and apt checks its signature. */
const download = `cd "$1"
apt-get -q -o "APT::Architectures::=$3" -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= -o APT::Sandbox::User=root download "tandem:$3=$2"
mv tandem_*.deb tandem.deb`

/** That version for the processor of `there`, from a repository of either host. */
async function fromRepository(version: string, here: Machine, there: Machine): Promise<OwnPackage | undefined> {
  const { remote, installer, architecture } = there
  const ask = installer === 'apt' ? ['apt-cache', 'show'] : ['dnf', '--quiet', 'list', '--available']
  const offered = await remote.run([...ask, nameWithVersion(installer, version)], { timeoutMs: 600_000 })
  if (offered.code === 0 && offered.stdout.includes(version)) return { version, architecture, content: undefined }
  if (installer !== 'apt' || !(await hasRepository(here))) return undefined
  using folder = mkdtempDisposableSync(join(roomyFolder, 'tandem-package-'))
  const failed = await caught(
    script(here.remote, download, [folder.path, version, architecture], { timeoutMs: 600_000 }),
  )
  return failed ? undefined : await readPackage(join(folder.path, 'tandem.deb'), here)
}

export const nameWithVersion = (installer: Installer, version: string): string =>
  `tandem${installer === 'apt' ? '=' : '-'}${version}`

async function hasRepository({ remote, installer }: Machine): Promise<boolean> {
  return installer === 'apt' && (await remote.run(['apt-cache', 'madison', 'tandem'])).stdout.trim() !== ''
}

async function packInstalled(here: Machine): Promise<OwnPackage> {
  const { repack, ending } = formats[here.installer]
  using folder = mkdtempDisposableSync(join(roomyFolder, 'tandem-package-'))
  const failed = await caught(repack(here.remote, folder.path))
  if (!failed) return await readPackage(join(folder.path, `tandem.${ending}`), here)
  throw failure`cannot make a package from the Tandem of this host: ${failed.message.split('\n')[0]}\nName the package file with the option: --package FILE`
}

const staysOpen = (_fd: number, done: () => void): void => done()

async function readPackage(file: string, { remote, installer, architecture: own }: Machine): Promise<OwnPackage> {
  const { show, ending, fileFor } = formats[installer]
  const refuse = (why: string): Failure =>
    failure`${file} is not the package of Tandem (${why})\nGive --package a file such as ${fileFor(own)}, or leave the option out.`
  // It stays open until the command ends, and so outlives a temporary folder.
  let fd: number
  try {
    fd = openSync(file, 'r')
  } catch (error) {
    throw refuse((error as Error).message)
  }
  if (!fstatSync(fd).isFile()) throw refuse('it is not a plain file')
  const content = (): Readable => createReadStream(file, { fd, start: 0, fs: { read, close: staysOpen } })
  const receive = `dir=$(mktemp -d -p ${roomyFolder}); trap 'rm -r "$dir"' EXIT; cd "$dir"; cat >package.${ending}; "$@" package.${ending}`
  const result = await remote.run(['sh', '-ec', receive, 'sh', ...show], { input: content(), timeoutMs: 600_000 })
  if (result.code !== 0) throw refuse(failureOf(result))
  const [name, version = '', architecture = ''] = result.stdout.trim().split(' ')
  if (name !== 'tandem') throw refuse(`it is the package ${name}`)
  return { version, architecture: /^(all|noarch)$/.test(architecture) ? undefined : architecture, content }
}
