/** Tandem as npm installs it outside the checkout: from a packed tarball, and from a git URL. */
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { execa } from 'execa'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { deadLinksBelow } from '../docs/links.ts'
import { startTandemd } from '../hosts/daemons.ts'
import { spawnIn } from '../hosts/host.ts'
import { configure, powerLoss, runIn, runs, serves, switchOn, until, untilStatus, well } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const patienceMs = 600_000
/** Without the settings of this checkout, which npm passes on to the test. Others, such as the registry, stay. */
const env = Object.fromEntries(
  Object.entries(process.env).filter(
    ([name]) => !/^npm_(package|lifecycle|config_((local_|global_)?prefix|engine_strict))/.test(name),
  ),
)
const run = async (cwd: string, file: string, ...words: string[]): Promise<string> =>
  (await execa(file, words, { cwd, env, extendEnv: false })).stdout
const install = (cwd: string, ...words: string[]): Promise<string> =>
  run(cwd, 'npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', ...words)

let folder: string
let source: string

/** A file that only the commit with the tag `earlier` has. */
const onlyEarlier = 'docs/earlier.md'

async function commit(): Promise<void> {
  await run(source, 'git', 'add', '.')
  await run(source, 'git', '-c', 'user.name=test', '-c', 'user.email=test@localhost', 'commit', '-qm', 'all files')
}

async function installBothWays(): Promise<void> {
  mkdirSync(join(folder, 'git'))
  writeFileSync(join(folder, 'git/package.json'), '{}')
  const fromTarball = async (): Promise<string> => {
    const tarball = (await run(source, 'npm', 'pack', '--silent', '--pack-destination', folder)).split('\n').at(-1)!
    return install(folder, '-g', '--prefix', join(folder, 'tarball'), `./${tarball}`)
  }
  await Promise.all([fromTarball(), install(join(folder, 'git'), `git+file://${source}`)])
}

/** Installs at the first call, so that a test that is chosen alone waits only for what it uses. */
let installation: Promise<void> | undefined
const installed = (): Promise<void> => (installation ??= installBothWays())

beforeAll(async () => {
  // Not in /tmp, which the units of systemd cannot see.
  folder = mkdtempSync('/var/cache/tandem-npm-')
  // A repository with the present files, without dist/: a build in the checkout would disturb other tests.
  source = join(folder, 'source')
  const files = await run('.', 'git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard')
  const isWanted = (file: string): boolean => existsSync(file) && !/^test\/.*\/.*(?<!\.md)$/.test(file) // some tests are enough
  for (const file of files.split('\0').filter(isWanted)) cpSync(file, join(source, file), { verbatimSymlinks: true })
  await run(source, 'git', 'init', '-q')
  writeFileSync(join(source, onlyEarlier), '')
  await commit()
  await run(source, 'git', 'tag', 'earlier')
  rmSync(join(source, onlyEarlier))
  await commit()
  symlinkSync(resolve('node_modules'), join(source, 'node_modules'))
}, patienceMs)

afterAll(() => rmSync(folder, { recursive: true, force: true }), patienceMs)

const ways = {
  tarball: { bin: 'tarball/bin', home: 'tarball/lib/node_modules/tandem' },
  'git URL': { bin: 'git/node_modules/.bin', home: 'git/node_modules/tandem' },
}
const program = (way: keyof typeof ways, name: string): string => join(folder, ways[way].bin, name)

async function expectCommands(bin: string): Promise<void> {
  for (const name of ['tandem', 'tandemd', 'tandem-gearman'])
    expect(await run('/', join(bin, name), '--version')).toMatch(new RegExp(`^${name} \\d`))
  expect(await run('/', join(bin, 'tandem-drbd-fence'), '--help')).toMatch(/^tandem-drbd-fence \[-t/)
}

async function expectFiles(home: string): Promise<void> {
  const lists = ['install', 'manpages'].map(name => readFileSync(`debian/tandem.${name}`, 'utf8'))
  const wanted = lists.join('\n').match(/^[^\s*]+(?=\s)/gm)!
  expect(wanted).toContain('dist/page.html')
  expect(wanted.filter(file => !existsSync(join(home, file)))).toEqual([])
  const lacking = async (mode: string): Promise<string[]> =>
    (await run(home, 'find', 'bin', '-type', 'f', '!', '-perm', mode)).split('\n').filter(Boolean)
  expect(await lacking('-444')).toEqual([])
  // The modules of Perl and the shell of the setup are only read.
  expect((await lacking('-555')).filter(file => !/^bin\/(modules|setup)\//.test(file))).toEqual([])
  const all = (await run(home, 'find', '.', '-name', 'node_modules', '-prune', '-o', '-print')).split('\n')
  expect(all).toEqual(expect.arrayContaining(['./docs/tasks/install.md', './LICENSE', './dist/pages/copyright']))
  const isCode = (file: string): boolean => /^\.\/(test|src|bench|scripts)\/.*\.(?!md$)|\.(ts|map)$/.test(file)
  expect(all.filter(isCode)).toEqual([])
  expect(deadLinksBelow(home)).toEqual([])
}

describe.each(['tarball', 'git URL'] as const)('from a %s', way => {
  beforeAll(installed, patienceMs)
  test('every command starts through its link', () => expectCommands(join(folder, ways[way].bin)))
  test('it has every file of the Debian package, and no tests or sources', () =>
    expectFiles(join(folder, ways[way].home)))
})

describe.each(['-g', '-g --install-links'])('npm install %s git+URL', { timeout: patienceMs }, options => {
  const prefix = (): string => join(folder, `prefix${options.replace(' ', '')}`)
  const installGlobally = (revision: string): Promise<string> =>
    install(folder, ...options.split(' '), '--prefix', prefix(), `git+file://${source}${revision}`)

  async function expectWhole(version: 'earlier' | 'present'): Promise<void> {
    const home = join(prefix(), 'lib/node_modules/tandem')
    await expectCommands(join(prefix(), 'bin'))
    await expectFiles(home)
    expect(existsSync(join(home, onlyEarlier))).toBe(version === 'earlier')
    expect(readdirSync(dirname(home))).toEqual(['tandem'])
    // The libraries are in the bundles.
    expect(readdirSync(join(home, 'dist'))).toEqual(expect.arrayContaining(['tandem-ssh.cjs', 'tandem-mysql2.cjs']))
    const libraries = await run(folder, 'npm', 'ls', '-g', '--all', '--prefix', prefix())
    expect(libraries).not.toContain(' esbuild@')
  }

  beforeAll(async () => {
    await installGlobally('#earlier')
  }, patienceMs)

  test('fills an empty prefix', () => expectWhole('earlier'))

  test('replaces an earlier installation, or with an npm before 11.19 may refuse and leave it whole', async () => {
    const isOld = (await run(folder, 'npm', '--version')).localeCompare('11.19', 'en', { numeric: true }) < 0
    // Such an npm trips over a folder of its own, before it runs any script of the package.
    const left = await installGlobally('').then(
      () => 'present' as const,
      (error: Error) =>
        isOld && /ENOTEMPTY.*rename/.test(error.message) ? ('earlier' as const) : Promise.reject(error),
    )
    await expectWhole(left)
  })
})

describe('a pair', () => {
  useNodes()
  beforeAll(installed, patienceMs)

  test('each of the two takes over from the other, and serves the page', { timeout: patienceMs }, async () => {
    const pair = [
      { node: alpha, way: 'tarball' },
      { node: beta, way: 'git URL' },
    ] as const
    type Member = (typeof pair)[number]
    const PATH = `PATH=${dirname(process.execPath)}:/usr/sbin:/usr/bin:/sbin:/bin`
    const haCf =
      'keepalive 300ms\nwarntime 3\ndeadtime 8\ninitdead 60\nbcast eth0\nauto_failback off\nnode alpha beta\n'
    const start = ({ node, way }: Member): void => {
      configure(node, { haCf, haresources: 'alpha name=web 10.77.0.100 svc::web\n' })
      startTandemd(node, ['env', PATH, program(way, 'tandemd')])
    }
    pair.forEach(start)
    for (const { node } of pair) await untilStatus(node, 'the start', well, 90_000)

    for (const { node, way } of pair) {
      spawnIn(node.host, ['env', PATH, program(way, 'tandem'), '--run-dir', node.runDir, 'page'], 'page.log')
      const get = `fetch('http://127.0.0.1:8694/').then(one => one.text()).then(text => console.log(text.slice(0, 999)))`
      const page = (): Promise<string> => runIn(node.host, [process.execPath, '-e', get]).catch(() => '')
      await until('the page', 60_000, async () => (await page()).includes('<title>Tandem</title>'))
    }

    for (const [lost, left] of [pair, [pair[1], pair[0]]] as const) {
      await untilStatus(lost.node, 'the group', runs('web', lost.node.name), 90_000)
      await powerLoss(testbed, lost.node)
      await untilStatus(left.node, 'the take-over', runs('web', left.node.name), 90_000)
      expect(serves(left.node, 'web')).toBe(true)
      if (lost !== pair[0]) break
      await switchOn(testbed)
      start(lost)
      await untilStatus(lost.node, 'its return', well, 90_000)
    }
  })
})

describe('tandem-systemd', () => {
  beforeAll(installed, patienceMs)
  const systemd = (root: string, ...words: string[]) =>
    execa(program('tarball', 'tandem-systemd'), words, { env: { DESTDIR: root }, reject: false })
  const newRoot = (): string => mkdtempSync(join(folder, 'root-'))
  const filesIn = (root: string): Promise<string> => run(root, 'find', '.', '!', '-type', 'd')

  test('installs every unit with its programs and the manual, also twice, and removes them', async () => {
    const root = newRoot()
    for (const _ of [1, 2]) expect(await systemd(root, 'install')).toMatchObject({ exitCode: 0, stderr: '' })
    const units = join(root, 'usr/local/lib/systemd/system')
    const names = readdirSync('debian').filter(name => /\.(service|socket|slice)$/.test(name))
    const texts = names.map(name => readFileSync(join(units, name.replace(/^tandem\.(?=.*\.)/, '')), 'utf8'))
    const named = texts.join('').match(/\/usr\/lib\/tandem\/\S+/g)!
    const wanted = [...named, '/usr/lib/tandem/told', '/usr/local/share/man/man5/ha.cf.5tandem']
    expect(wanted.filter(path => !existsSync(join(root, path)))).toEqual([])
    expect(await run('/', join(root, 'usr/lib/tandem/bin/tandemd'), '--version')).toMatch(/^tandemd \d/)
    expect(deadLinksBelow(join(root, 'usr/share/doc/tandem'))).toEqual([])
    expect((await systemd(root, 'remove')).exitCode).toBe(0)
    expect(await filesIn(root)).toBe('')
  })

  test.each(['install', 'remove'])('%s leaves the files of a package alone', async verb => {
    const root = newRoot()
    mkdirSync(join(root, 'usr/lib/tandem/bin'), { recursive: true })
    const refusal = expect.stringContaining('the package tandem is installed here')
    expect(await systemd(root, verb)).toMatchObject({ exitCode: 1, stderr: refusal })
    expect(await filesIn(root)).toBe('')
  })
})
