/**
 * The Debian packages: builds them twice, runs lintian, installs them into a minimal Debian, and forms a cluster of two virtual machines
 * with that Debian and the example files. A client sends requests to the service all the time.
 */
import { createHash } from 'node:crypto'
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, describe, test } from 'vitest'
import { openGuests } from '../../scripts/debGuests.mjs'
import { faults } from '../../scripts/debScenes/faults.mjs'
import { forming } from '../../scripts/debScenes/forming.mjs'
import { lastResort } from '../../scripts/debScenes/lastResort.mjs'
import { leaving } from '../../scripts/debScenes/leaving.mjs'
import { mistakes } from '../../scripts/debScenes/mistakes.mjs'
import { moving } from '../../scripts/debScenes/moving.mjs'
import { otherWays } from '../../scripts/debScenes/otherWays.mjs'
import { page } from '../../scripts/debScenes/page.mjs'
import { protection } from '../../scripts/debScenes/protection.mjs'
import { upgrading } from '../../scripts/debScenes/upgrading.mjs'
import { diskFolder, inTree, must, run, seconds, unpackDebian } from '../../scripts/debSystem.mjs'
import { deadLinksBelow } from '../docs/links.ts'
import { forMachines } from '../machines/forMachines.ts'
import { chosen, has, needs } from '../needs.ts'
import { history, latestRelease } from '../released/releases.ts'
import { endAtFirstFailure, options, stage } from '../suite.ts'

const { suite = 'trixie', only = '' } = options
const next = '99.0.0~next'
const figures = new Map()

const digest = file => createHash('sha256').update(readFileSync(file)).digest('hex')
const debsIn = folder =>
  readdirSync(folder)
    .filter(name => name.endsWith('.deb'))
    .sort()

/** Removes and purges the package in the minimal Debian. Only used without virtual machines. */
function removePackage(tree) {
  inTree(tree, 'cd /usr/share/doc/tandem/examples; cp ha.cf haresources authkeys /etc/ha.d; mkdir -p /var/lib/tandem')
  inTree(tree, 'touch /var/lib/tandem/state.json; apt-get remove -y -q tandem')
  const lines = inTree(tree, 'apt-get purge -y -q tandem')
    .split('\n')
    .filter(line => line.startsWith('tandem:'))
  const files = ['authkeys', 'ha.cf', 'haresources'].map(name => `/etc/ha.d/${name}`)
  must(lines.length === 1 && files.every(file => lines[0].includes(file)), `unexpected output: ${lines.join('; ')}`)
  const left = inTree(
    tree,
    "find / -xdev -iname '*tandem*' -not -path '/root/*' -not -path '/proc/*' -not -path '/var/log/*'",
  )
  must(left.trim() === '', `files remain: ${left}`)
}

const withMachines = [chosen(!options['no-machines']), ...forMachines]

describe('deb', needs('root', 'mmdebstrap', 'lintian', 'dpkg-dev', 'debhelper'), () => {
  let work, disks, out, tree, debs, deb, guests
  beforeAll(() => {
    work = mkdtempSync(join(tmpdir(), 'tandem-test-deb-'))
    disks = mkdtempSync(join(diskFolder(), 'tandem-test-deb-disks-'))
    out = join(work, 'deb')
    tree = join(work, 'tree')
  })
  endAtFirstFailure(async () => console.log((await guests?.journals().catch(String)) ?? ''))
  afterAll(() => {
    for (const [name, value] of figures) console.log(`${name.padEnd(48)} ${value}`)
    if (options.keep) return console.log(`the virtual machines keep running; their folder: LAB_DIR=${disks}`)
    guests?.down()
    for (const folder of [work, disks]) rmSync(folder, { recursive: true, force: true })
  })

  test('the packages are built', () => {
    run('npm', ['run', '-s', 'deb', '--', '--out', out])
    debs = debsIn(out).map(name => join(out, name))
    deb = debs.find(name => /tandem_/.test(name))
  })

  test('a second build with other settings gives identical packages', () => {
    const again = join(work, 'again')
    const env = { ...process.env, TZ: 'Pacific/Auckland', LANG: 'de_DE.UTF-8', TMPDIR: work }
    run('sh', ['-c', 'umask 077; exec npm run -s deb -- --out "$1"', 'sh', again], { env })
    for (const name of debsIn(out)) must(digest(join(out, name)) === digest(join(again, name)), `${name} differs`)
  })

  test('lintian finds no problem', () => {
    const said = run('lintian', ['--pedantic', '-I', '--fail-on', 'error,warning,info,pedantic', ...debs])
    must(!/^[EWIP]: /m.test(said), said)
    figures.set('size of the package', `${(statSync(deb).size / 1e6).toFixed(0)} MB`)
  })

  test(`a minimal Debian is unpacked (${suite})`, () => {
    unpackDebian(suite, tree)
    for (const file of debs) cpSync(file, join(tree, 'root', basename(file)))
  })

  test('apt refuses the package without Node.js, because that of Debian is too old', () => {
    const said = run('npm', ['run', '-s', 'deb', '--', '--out', join(work, 'plain'), '--without-node'])
    cpSync(/^\/.*\/tandem_.*_all\.deb$/m.exec(said)[0], join(tree, 'root/plain.deb'))
    const refusal = inTree(tree, '! apt-get install -y -q /root/plain.deb 2>&1 && rm /root/plain.deb')
    must(/Depends: nodejs \(>= 26/.test(refusal), refusal)
  })

  test('apt installs the package on a system without Node.js', () => {
    // As in a normal Debian installation: fsck.ext4, and a journal that is kept at a reboot.
    inTree(tree, 'apt-get install -y -q --no-install-recommends e2fsprogs; mkdir -p /var/log/journal')
    const startedMs = performance.now()
    const said = inTree(tree, `apt-get install -y -q --no-install-recommends /root/${basename(deb)}`)
    figures.set('installation', seconds(startedMs).trim())
    must(/idle until \/etc\/ha\.d has/.test(said), `the output does not say what to do next:\n${said}`)
    const found = inTree(
      tree,
      `command -v node && exit 1
      for name in tandem tandemd tandem-gearman; do $name --version; done
      cd /usr/lib/tandem/node; cat ORIGIN; sha256sum --quiet -c ORIGIN`,
    )
    for (const part of [
      'tandem 0.',
      'tandemd 0.',
      'tandem-gearman 0.',
      process.version.slice(1),
      digest(process.execPath),
    ])
      must(found.includes(part), `"${part}" is missing in:\n${found}`)
    const copyright = readFileSync(join(tree, 'usr/share/doc/tandem/copyright'), 'utf8')
    must(copyright.includes('Node.js has the MIT licence'), 'the copyright file does not name the licence of Node.js')
  })

  test('an upgrade names the groups that lose their fail-over, until ha.cf has a choice', () => {
    const upgrade = line =>
      inTree(
        tree,
        `cd /etc/ha.d; echo alpha >nodeinfo; printf 'node alpha beta\\nbcast lo\\nsplit_policy take\\n${line}\\n' >ha.cf
        printf 'alpha name=files Filesystem::/dev/sdb::/srv::ext4\\nalpha name=web 10.0.0.100/24/lo\\n' >haresources
        (umask 077; tandem key new >authkeys); dpkg -i /root/${basename(deb)}; rm nodeinfo ha.cf haresources authkeys`,
      )
    const said = upgrade('')
    must(/WARNING: no fencing protects the data of files, .*unfenced_takeover/s.test(said), said)
    const chosen = upgrade('unfenced_takeover yes')
    must(!/WARNING|not passed/.test(chosen), chosen)
  })

  test('it has installed each bundle of the build, and each program that is not for npm or Heartbeat', () => {
    const elsewhere = ['tandem-systemd', 'tandem-drbd-fence', 'hb_takeover', 'hb_standby', 'cl_status']
    const wanted = [
      ...readdirSync('dist').filter(name => /^tandem.*\.cjs$|^page\.html/.test(name)),
      ...readdirSync('bin').filter(name => !elsewhere.includes(name)),
    ]
    const found = readdirSync(join(tree, 'usr/lib/tandem'), { recursive: true }).map(path => basename(path))
    const lacking = wanted.filter(name => !found.includes(name))
    must(lacking.length === 0, `debian/tandem.install lacks ${lacking.join(', ')}`)
  })

  test('the installed manual has no dead link', () => {
    const dead = deadLinksBelow(join(tree, 'usr/share/doc/tandem'))
    must(dead.length === 0, dead.join('\n'))
  })

  test('the package has no file in common with heartbeat, and has all manual pages', () => {
    const files = from =>
      new Set(from.split('\n').flatMap(line => / \.(\/.*[^/])$/.exec(line.split(' -> ')[0])?.[1] ?? []))
    const ours = files(run('dpkg-deb', ['-c', deb]))
    const pages = [
      'man8/tandem.8',
      'man8/tandem-gearman.8',
      'man8/tandemd.8',
      ...['ha.cf', 'haresources', 'authkeys', 'agents.ini'].map(name => `man5/${name}.5tandem`),
    ]
    const lacking = pages.filter(page => !ours.has(`/usr/share/man/${page}.gz`))
    must(lacking.length === 0, `missing manual pages: ${lacking.join(', ')}`)
    for (const page of [
      'tasks/install.md',
      'tasks/watch.md',
      'CHANGES.md',
      'tasks/troubleshooting.md',
      'runbook/TandemDown.md',
    ])
      must(ours.has(`/usr/share/doc/tandem/${page}`), `${page} is not where messages and links name it`)
    inTree(tree, 'mkdir /tmp/heartbeat; cd /tmp/heartbeat; apt-get download -q heartbeat; mv *.deb heartbeat.deb')
    must(
      run('dpkg-deb', ['-f', debs.find(name => /commands_/.test(name)), 'Conflicts']).trim() === 'heartbeat',
      'the package with the commands does not conflict with heartbeat',
    )
    const theirs = files(inTree(tree, 'dpkg-deb -c /tmp/heartbeat/heartbeat.deb; rm -r /tmp/heartbeat'))
    must(theirs.has('/usr/bin/cl_status'), `the list of files of heartbeat is incomplete: ${[...theirs].slice(0, 5)}`)
    const both = [...ours].filter(file => theirs.has(file))
    must(both.length === 0, `heartbeat has the same files: ${both.join(', ')}`)
  })

  test('removed and purged: only files of the administrator remain', needs(chosen(!has(...withMachines))), () =>
    removePackage(tree),
  )

  describe('on two virtual machines', needs(...withMachines), () => {
    let scene
    test('the next version is built, and the machines start', async () => {
      inTree(tree, 'apt-get install -y -q --no-install-recommends nodejs') // for the last release
      const upgrade = join(work, 'next')
      run('npm', ['run', '-s', 'deb', '--', '--out', upgrade, '--version', next, '--next'])
      for (const name of debsIn(upgrade)) cpSync(join(upgrade, name), join(tree, 'root', name))
      const newer = name => `/root/${debsIn(upgrade).find(file => file.startsWith(`${name}_`))}`
      const packages = {
        deb: newer('tandem'),
        commands: newer('tandem-heartbeat-commands'),
        former: `/root/${basename(deb)}`,
      }
      const check = (name, work) => (new RegExp(only).test(name) ? stage(name, work) : undefined)
      scene = { check, always: stage, figures, next, work, ...packages }
      guests = await openGuests({ disks, keep: options.keep, tree })
    })

    const scenes = { forming, protection, page, faults, mistakes, upgrading, moving, lastResort, leaving }
    for (const [name, play] of Object.entries(scenes)) test(name, () => play(guests, scene))
    test('otherWays', needs(history(latestRelease)), () => otherWays(guests, scene))
  })
})
