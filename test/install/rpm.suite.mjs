/**
 * The RPMs, as far as Debian allows: builds them, runs rpmlint, compares them with the Debian packages, and runs their scripts in a
 * minimal Debian. Then dnf and `tandem setup` install them on two virtual machines (scripts/rpmMachines.mjs).
 */
import { createHash } from 'node:crypto'
import {
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, test } from 'vitest'
import { openGuests } from '../../scripts/debGuests.mjs'
import { diskFolder, minimalDebian, must, run } from '../../scripts/debSystem.mjs'
import { pathsIn } from '../../scripts/rpmFiles.mjs'
import { debianWithDnf, makeLikeRhel } from '../../scripts/rpmMachines.mjs'
import { onMachines } from '../../scripts/rpmScenes.mjs'
import { deadLinksBelow } from '../docs/links.ts'
import { forMachines } from '../machines/forMachines.ts'
import { chosen, needs } from '../needs.ts'
import { endAtFirstFailure, options, stage } from '../suite.ts'

const isWithoutNode = options['without-node'] === true
const ownNode = isWithoutNode ? ['--without-node'] : []

const digest = bytes => createHash('sha256').update(bytes).digest('hex')
const filesIn = (folder, ending) =>
  readdirSync(folder)
    .filter(name => name.endsWith(ending))
    .sort()
    .map(name => join(folder, name))

function build(out, more = [], env = {}) {
  run('node', ['scripts/rpm.mjs', '--out', out, ...ownNode, ...more], { env: { ...process.env, ...env } })
  return filesIn(out, '.rpm')
}

/** With a key that only this test knows, and an rpm database that trusts it. So rpmlint needs no filter. */
function lintSigned(work) {
  const home = join(work, 'home')
  mkdirSync(join(home, '.gnupg'), { recursive: true, mode: 0o700 })
  writeFileSync(join(home, '.rpmmacros'), `%_dbpath ${home}/rpmdb\n`)
  const env = { ...process.env, HOME: home, GNUPGHOME: join(home, '.gnupg') }
  try {
    run('gpg', ['--batch', '--passphrase', '', '--quick-generate-key', 'Test', 'rsa2048', 'sign', 'never'], { env })
    run('sh', ['-ec', 'gpg --armor --export >~/key; rpm --import ~/key'], { env })
    const said = run('rpmlint', build(join(work, 'signed'), ['--sign', 'Test'], env), { env })
    must(/ checked; 0 errors/.test(said), said)
  } finally {
    run('gpgconf', ['--kill', 'all'], { env, allow: true })
  }
}

/** A line for each file, with its mode and content. Debian compresses the larger documents. */
const listing = tree =>
  pathsIn(tree).flatMap(path => {
    const [file, about] = [join(tree, path), lstatSync(join(tree, path))]
    if (about.isDirectory()) return []
    if (about.isSymbolicLink()) return `${path} -> ${readlinkSync(file)}`
    const isPacked = /^\/usr\/share\/.*\.gz$/.test(path)
    const name = path.startsWith('/usr/share/doc/') ? path.replace(/\.gz$/, '') : path
    return `${name} ${about.mode.toString(8)} ${digest(isPacked ? gunzipSync(readFileSync(file)) : readFileSync(file))}`
  })

function compareWithDebs(work, rpms) {
  run('node', ['scripts/deb.mjs', '--out', join(work, 'deb'), ...ownNode])
  const debs = filesIn(join(work, 'deb'), '.deb')
  const unpacked = (name, files, command) => {
    mkdirSync(join(work, name))
    for (const file of files) run('sh', ['-ec', command, 'sh', file], { cwd: join(work, name) })
    return listing(join(work, name))
  }
  const ofDebs = unpacked('of-debs', debs, 'dpkg-deb -x "$1" .')
  const ofRpms = unpacked('of-rpms', rpms, 'rpm2archive -n - <"$1" | tar -xpf -')
  const onlyDebian = /^\/usr\/share\/(lintian\/|doc\/[^/]+\/(changelog|copyright) )/
  const onlyRhel = /^\/usr\/(share\/licenses\/|lib\/firewalld\/services\/tandem\.xml )/
  const differences = [
    ...ofDebs.filter(line => !ofRpms.includes(line) && !onlyDebian.test(line)).map(line => `.deb: ${line}`),
    ...ofRpms.filter(line => !ofDebs.includes(line) && !onlyRhel.test(line)).map(line => `.rpm: ${line}`),
  ]
  must(differences.length === 0, differences.join('\n'))
  must(
    ofRpms.some(line => line.startsWith('/usr/lib/systemd/system/tandemd.service ')),
    'nothing was compared',
  )
  const dead = deadLinksBelow(join(work, 'of-rpms/usr/share/doc/tandem'))
  must(dead.length === 0, `dead links in the RPM: ${dead.join('\n')}`)
}

/** RHEL installs a module of Perl only if a package asks for it. */
function checkPerlModules(rpm) {
  const lines = run('grep', ['-rhoE', '(\\b(use|require) [A-Za-z:]+(;| qw)|perl -M[A-Za-z:]+)', 'bin', 'src'])
  const used = new Set(lines.match(/(?<=(use|require) |-M)([A-Z][\w:]*|strict|warnings)/g))
  const required = run('rpm', ['-qpR', rpm]).split('\n')
  const files = run('rpm', ['-qpl', rpm]).split('\n')
  const isOwn = name => files.some(path => path.endsWith(`/${name.replaceAll('::', '/')}.pm`))
  const lacking = [...used].filter(name => !isOwn(name) && !required.includes(`perl(${name})`))
  must(used.has('Socket') && lacking.length === 0, `add to rpm/tandem.spec: ${lacking.map(name => `perl(${name})`)}`)
}

/** No systemd runs there, but units can be enabled. rpm ends with 0 even if a script fails, so its output counts. */
function runScripts(tree, rpm) {
  mkdirSync(tree)
  run('tar', ['-C', tree, '-xf', minimalDebian('trixie')])
  const rpmThere = (...args) => {
    const said = run('rpm', ['--root', tree, '--dbpath', '/var/lib/rpm', '--nodeps', ...args])
    must(!/scriptlet|not found|error:/.test(said), said)
    return said
  }
  const links = () => pathsIn(join(tree, 'etc/systemd')).filter(path => path.includes('tandem'))
  must(/idle until \/etc\/ha\.d has/.test(rpmThere('-i', rpm)), 'the installation does not say what to do next')
  must(existsSync(join(tree, 'etc/ha.d/resource.d')) && links().length === 0, `no resource.d, or enabled: ${links()}`)
  run('chroot', [
    tree,
    'sh',
    '-ec',
    `systemctl enable tandemd tandem-page.socket tandem-witness@north
    mkdir -p /var/lib/tandem /etc/firewalld/zones; touch /etc/ha.d/ha.cf /var/lib/tandem/state.json
    echo '<zone><service name="tandem"/></zone>' >/etc/firewalld/zones/public.xml`,
  ])
  const upgraded = rpmThere('-U', '--replacepkgs', rpm)
  must(!/idle/.test(upgraded) && links().length === 3, `enabled after an upgrade: ${links()}`)
  // The files are not complete, so the script cannot look for groups that lose their fail-over.
  must(/whether a group has no fail-over/.test(upgraded), upgraded)
  const said = rpmThere('-e', 'tandem')
  must(/not deleted.*: \/etc\/ha\.d \/var\/lib\/tandem$/m.test(said), said)
  const left = run('find', ['.', '-iname', '*tandem*', '-o', '-path', './etc/ha.d/*'], { cwd: tree })
    .trim()
    .split('\n')
    .sort()
  must(`${left}` === './etc/firewalld/services/tandem.xml,./etc/ha.d/ha.cf,./var/lib/tandem', `files remain: ${left}`)
}

describe('rpm', needs('root', 'rpm', 'rpmlint', 'gpg', 'gpg-agent', 'mmdebstrap', 'debhelper'), () => {
  let work, rpms, guests
  beforeAll(() => {
    work = mkdtempSync(join(tmpdir(), 'tandem-test-rpm-'))
  })
  endAtFirstFailure(async () => console.log((await guests?.journals().catch(String)) ?? ''))
  afterAll(() => rmSync(work, { recursive: true, force: true }))

  test('the packages are built', () => {
    rpms = build(join(work, 'rpm'))
    must(rpms.length === 2, `built: ${rpms}`)
  })

  test('a second build with other settings gives identical packages', () => {
    const umask = process.umask(0o077)
    const again = build(join(work, 'again'), [], { TZ: 'Pacific/Auckland', LANG: 'de_DE.UTF-8', TMPDIR: work })
    process.umask(umask)
    for (const [at, file] of rpms.entries()) must(readFileSync(file).equals(readFileSync(again[at])), `${file} differs`)
  })

  test('rpmlint finds no error in the signed packages', () => lintSigned(work))

  test('they have the files of the Debian packages', () => compareWithDebs(work, rpms))

  test('the package requires each module of Perl that is used', () => checkPerlModules(rpms[0]))

  test('the scripts run at installation, upgrade and removal', () => runScripts(join(work, 'tree'), rpms[0]))

  describe('on two virtual machines', needs(chosen(!options['no-machines']), ...forMachines), () => {
    let disks
    beforeAll(() => {
      disks = mkdtempSync(join(diskFolder(), 'tandem-test-rpm-disks-'))
    })
    afterAll(() => {
      if (options.keep) return console.log(`the virtual machines keep running; their folder: LAB_DIR=${disks}`)
      guests?.down()
      rmSync(disks, { recursive: true, force: true })
    })

    test('the machines start, with dnf', async () => {
      const [next] = build(join(work, 'next'), ['--version', '99.0.0~next'])
      guests = await openGuests({ disks, keep: options.keep, tree: debianWithDnf() })
      const names = ['tandem', 'commands']
      for (const [at, file] of rpms.entries()) cpSync(file, join(disks, `share/${names[at]}.rpm`))
      cpSync(next, join(disks, 'share/next.rpm'))
      await makeLikeRhel(guests, join(disks, 'share'), rpms[0])
    })

    test('installation, setup, upgrade and removal', () => onMachines(guests, stage, !isWithoutNode))
  })
})
