/** The other ways to a running node: an upgrade from the last release, and npm. */
import { cpSync, readdirSync, rmSync } from 'node:fs'
import { basename, join } from 'node:path'
import { packageOf, latestRelease as release } from '../../test/released/releases.ts'
import { configure } from './forming.mjs'

const nodes = ['alpha', 'beta']
const restart = 'systemctl restart tandemd && systemctl restart tandem-beat'

/** `guests` comes from openGuests, `scene` from test/install/deb.suite.mjs. */
export async function otherWays(guests, scene) {
  const { sh, pid, until, bothUp, runsOn, events, uninterrupted, run, program, control, must } = guests
  const { check, former, work } = scene
  const share = join(process.env.LAB_DIR, 'share')
  const shared = file => {
    cpSync(file, join(share, basename(file)))
    return `/lab/share/${basename(file)}`
  }
  const slowly = { timeout: 600_000 }

  /** Forms the pair anew, with the service on alpha. `install` has the command for each node. */
  async function formWith(install) {
    for (const node of nodes) {
      const text = await sh(node, 'cat /etc/ha.d/ha.cf')
      await sh(node, `dpkg -P tandem; ${install[node]}`, slowly)
      await configure(sh, node)
      // The times that were chosen for this machine.
      for (const line of text.match(/^(dead|warn)time \d+/gm))
        await sh(node, `sed -i 's/^${line.split(' ')[0]}.*/${line}/' /etc/ha.d/ha.cf`)
    }
    await Promise.all(nodes.map(node => sh(node, 'systemctl enable --now tandemd && sync')))
    await until('both nodes up', bothUp('alpha'), 120)
    await until('the service on alpha', runsOn('alpha'), 120)
    await answers('alpha')
  }
  const answers = node =>
    until(`an answer of ${node}`, () => {
      const last = events.findLast(line => !line.startsWith('lost'))
      return last === undefined || last.split(' ')[1] === node || last
    })
  async function failOver(from, to) {
    await control({ command: 'crash', node: from })
    await until(`the service on ${to}`, runsOn(to), 120)
    await answers(to)
    run(program, ['start', from])
    await until('both nodes up', bothUp(to), 180)
  }
  const programOf = async (node, unit) => sh(node, `readlink /proc/${await pid(node, unit)}/exe`)
  async function servesPage(node) {
    const get = `exec 3<>/dev/tcp/127.0.0.1/8694; printf "GET / HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n" >&3; cat <&3`
    const page = await sh(node, `systemctl start tandem-page.socket; bash -c '${get}'`)
    must(/^HTTP\/1.1 200.*<\/html>$/s.test(page), page.slice(0, 200))
  }

  await check(`the package of ${release} is upgraded without an interruption, and the pair fails over`, async () => {
    const install = `dpkg -i ${shared(packageOf(release))}`
    await formWith({ alpha: install, beta: install })
    for (const node of ['beta', 'alpha']) {
      const upgrade = `apt-get install -y -q --no-install-recommends ${former} && ${restart} && sync`
      await uninterrupted('alpha', () => sh(node, upgrade, slowly))
      await sh(node, `dpkg-deb --info ${former} md5sums | cmp - /var/lib/dpkg/info/tandem.md5sums`)
    }
    await failOver('alpha', 'beta')
  })

  await check('installed with npm, and as a package: each takes over from the other', async () => {
    run('npm', ['pack', '--silent', '--pack-destination', work])
    const tarball = readdirSync(work).find(name => name.endsWith('.tgz'))
    // The machines cannot reach the registry.
    const prefix = join(work, 'npm')
    run('npm', ['install', '-g', '--prefix', prefix, '--prefer-offline', join(work, tarball)])
    run('tar', ['-C', prefix, '-cf', join(share, 'npm.tar'), '.'])
    rmSync(prefix, { recursive: true })
    await sh('alpha', `cp ${shared(process.execPath)} /usr/local/bin/node`, slowly)
    await formWith({
      alpha: 'tar -C /usr/local --keep-directory-symlink -xf /lab/share/npm.tar && tandem-systemd install',
      beta: `dpkg -i ${former}`,
    })
    for (const node of nodes) await servesPage(node)
    for (const unit of ['tandemd', 'tandem-beat', 'tandem-page'])
      must((await programOf('beta', unit)) === '/usr/lib/tandem/node/node', `${unit} runs with another Node.js`)
    await sh('beta', 'dpkg -r --force-depends nodejs && sync', slowly)
    await failOver('alpha', 'beta')
    await failOver('beta', 'alpha')
    await sh('alpha', 'tandem-systemd remove')
    await until('the service on beta', runsOn('beta'))
    const left = await sh('alpha', "find /etc/systemd /usr/lib /usr/bin /usr/local/lib/systemd -name '*tandem*'")
    must(left === '', `files remain: ${left}`)
    await sh('beta', 'dpkg -P tandem && test ! -e /usr/lib/tandem', slowly)
  })
}
