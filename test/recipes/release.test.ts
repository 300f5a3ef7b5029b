/** `npm run release` for tags in a clone, and containers that get Tandem by apt from that folder, as docs/tasks/install.md says. */
import { copyFileSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { execa } from 'execa'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import packageJson from '../../package.json' with { type: 'json' }
import { commandsIn } from '../docs/page.ts'
import { endInput, inNetwork, startReady } from '../hosts/place.ts'
import { run, until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { history, latestRelease, packageOf } from '../released/releases.ts'
import { type Containers, type Host, openContainers } from './containers.ts'
import { debianOf, forRecipes } from './debian.ts'
import { openServers } from './servers.ts'
import { patienceMs, report } from './site.ts'

const { version } = packageJson
const usual = `${version}+node${process.versions.node}`
const deb = `tandem_${usual}_amd64.deb`
const setup = 'tandem setup beta --address 10.77.0.100 --ping 10.77.0.254 --service nginx --data none --yes'

const webServer = `require('http').createServer((request, answer) =>
  require('fs').readFile(process.argv[1] + decodeURIComponent(request.url).replace('/tandem', ''), (error, content) => answer.writeHead(error ? 404 : 200).end(content)),
).listen(80, '10.77.0.254', () => console.log('ready'))
process.stdin.on('end', process.exit).resume()`

/** Asks every 10 ms, and prints its counts when its input ends. */
const client = `let [asked, lost] = [0, 0]
const ask = () => require('http').get('http://10.77.0.100/', { agent: false, timeout: 900 }, answer => answer.resume())
  .on('timeout', function () { this.destroy() }).on('error', () => lost++).on('close', () => { asked++; setTimeout(ask, 10) })
ask(); console.log('ready')
process.stdin.on('end', () => { console.log(JSON.stringify({ asked, lost })); process.exit() }).resume()`

/** The commands of a section of the manual, for the web server of the test. */
const typedIn = (page: string, section: string) =>
  commandsIn(readFileSync(`docs/tasks/${page}`, 'utf8'))
    .filter(one => one.section === section)
    .map(({ command }) =>
      command.replaceAll('https://packages.example.org', 'http://10.77.0.254').replace(/\bapt install/, '$& -y'),
    )

/** npm needs the certificates of this host to reach its registry, and vitest.config.ts empties NODE_EXTRA_CA_CERTS. */
const certificates = '/etc/ssl/certs/ca-certificates.crt'

const forRelease = ['systemd-container', 'apt-utils', 'gpg', 'gpg-agent', 'rpm', history(latestRelease)]

describe('a release', { ...needs(...forRecipes, ...forRelease), timeout: 3 * patienceMs }, () => {
  let dir: string
  let formerVersion: string
  const at = (...names: string[]) => join(dir, ...names)
  const sh = (script: string, reject = true) =>
    execa('sh', ['-ec', script], {
      cwd: dir,
      env: { GNUPGHOME: at('keys'), NODE_EXTRA_CA_CERTS: certificates },
      all: true,
      reject,
    })
  const release = (words: string, reject = true, nodes = '--node x64/bin/node --node arm64/bin/node') =>
    sh(`npm --prefix source run release -- ${words} ${nodes}`, reject)

  /** The Node.js of this test, as an archive of nodejs.org has it. Under another processor or version it can be packed, but may not run. */
  function unpackNode(name: string, { machine = 62, as = process.versions.node } = {}): void {
    const bytes = readFileSync(process.execPath)
    bytes.writeUInt16LE(machine, 18)
    bytes.write(`/node-v${as}.tar.gz`, bytes.indexOf(`/node-${process.version}.tar.gz\0`))
    mkdirSync(at(name, 'bin'), { recursive: true })
    writeFileSync(at(name, 'bin/node'), bytes, { mode: 0o755 })
    writeFileSync(at(name, 'LICENSE'), 'Node.js is licensed for use as follows')
  }

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'tandem-release-test-'))
    formerVersion = JSON.parse((await execa('git', ['show', `${latestRelease}:package.json`])).stdout).version
    // With the changes that are not committed yet.
    await sh(`git clone -q '${process.cwd()}' source; cd source
      git --work-tree='${process.cwd()}' add --all; git checkout -q .
      echo ${process.versions.node} >.node-version; git -c user.name=test -c user.email=test@example.org commit -qa --allow-empty -m now
      git reset -q --hard; git tag v${version}; git tag v9.9.9; git tag v${formerVersion} ${latestRelease}
      mkdir -m 700 ../keys
      for name in ours other; do gpg -q --batch --passphrase '' --quick-generate-key $name@example.org ed25519 sign never; done`)
    unpackNode('x64')
    unpackNode('arm64', { machine: 183 })
    await sh(`git -C source worktree add -q ../released v${formerVersion}; cd released
      npm run release -- v${formerVersion} --key ours@example.org --out ../former`)
    cpSync(at('former'), at('both'), { recursive: true })
    writeFileSync(at('both/planted_1_all.deb'), readFileSync(at(`former/tandem_${formerVersion}_all.deb`)))
    writeFileSync(at('source/bin/tandem'), 'not in the tag')
    await release(`v${version} --key ours@example.org --out both`)
  }, 3 * patienceMs)

  afterAll(async () => {
    await sh('gpgconf --kill all', false)
    rmSync(dir, { recursive: true, force: true })
  })

  async function type(containers: Containers, host: Host, line: string): Promise<string> {
    const output = await containers.sh(host, `(${line}) 2>&1; echo "exit $?"`)
    if (process.env.TANDEM_SHOW) report(`${host}# ${line}\n${output}`)
    return output.replace(/\s+/g, ' ')
  }
  const must = async (containers: Containers, host: Host, line: string) =>
    expect(await type(containers, host, line)).toMatch(/exit 0$/)

  /** Servers that reach no archive of Debian, and a web server at their router with a copy of the folder. */
  async function openWith(folder: string, hasThird = false): Promise<Containers> {
    const containers = await openServers(['nginx', 'curl'], [], hasThird)
    onTestFinished(() => containers.close())
    rmSync(at('published'), { recursive: true, force: true })
    cpSync(at(folder), at('published'), { recursive: true })
    const server = await startReady(inNetwork(containers.lan, [process.execPath, '-e', webServer, at('published')]))
    onTestFinished(() => endInput(server.process))
    rmSync(join(containers.share, deb))
    copyFileSync(at(folder, 'tandem.asc'), join(containers.share, 'tandem.asc'))
    for (const host of ['n1', 'n2'] as const) await containers.sh(host, ': >/etc/apt/sources.list')
    return containers
  }
  const installing = () => `set -e; cd /share\n${typedIn('install.md', 'Your own apt repository').join('\n')}`

  test('the folder has each package, with signed checksums; a file that somebody has put there is not signed', async () => {
    const { stdout } = await sh('cd both; gpg -q --verify SHA256SUMS.asc SHA256SUMS; sha256sum -c SHA256SUMS')
    const namesOf = (one: string) =>
      ['tandem', 'tandem-heartbeat-commands']
        .flatMap(name => [`${name}_${one}_all.deb`, `${name}-${one}-1.noarch.rpm`])
        .concat(`tandem-${one}.tgz`)
    const withNode = [
      deb,
      `tandem_${usual}_arm64.deb`,
      ...['x86_64', 'aarch64'].map(one => `tandem-${usual}-1.${one}.rpm`),
    ]
    expect(stdout.match(/^\S+(?=: OK)/gm)!.sort()).toEqual(
      [...[formerVersion, version].flatMap(namesOf), ...withNode].sort(),
    )
    expect(readFileSync(at('both/Packages'), 'utf8')).not.toContain('planted')
    await sh(`rpmkeys --dbpath "$PWD/rpmdb" --import both/tandem.asc
      rpmkeys --dbpath "$PWD/rpmdb" -K both/tandem-${version}-1.noarch.rpm | grep 'signatures OK'
      tar -tf both/tandem-${version}.tgz package/dist/tandemd.cjs`)
  })

  test('two builds of one commit give the same bytes', async () => {
    await release(`v${version} --key other@example.org --out other`)
    expect(readFileSync(at('other', deb)).equals(readFileSync(at('both', deb)))).toBe(true)
  })

  test('a security fix of Node.js adds a later package to the same tag, and a Node.js without its licence is refused', async () => {
    const as = process.versions.node.replace(/\d$/, '9')
    unpackNode('fixed', { as })
    cpSync(at('both'), at('with-fix'), { recursive: true })
    const again = () =>
      release(`v${version} --key ours@example.org --out with-fix --node-version ${as}`, false, '--node fixed/bin/node')
    expect(await again()).toMatchObject({ exitCode: 0, all: expect.stringContaining('no --node is for arm64') })
    const versions = readFileSync(at('with-fix/Packages'), 'utf8').match(/(?<=^Version: ).*/gm)
    expect(versions).toEqual(expect.arrayContaining([usual, `${version}+node${as}`]))
    rmSync(at('fixed/LICENSE'))
    expect(await again()).toMatchObject({ exitCode: 1, all: expect.stringContaining('has no LICENSE') })
  })

  test('mistakes are named, and the folder stays as it was', async () => {
    cpSync(at('former'), at('changed'), { recursive: true })
    writeFileSync(at(`changed/tandem_${formerVersion}_all.deb`), 'other contents')
    const before = (await sh('sha256sum both/*')).stdout
    await sh(
      `cd source; git -c user.name=test -c user.email=test@example.org commit -qam later; git tag -f v${version}`,
    )
    for (const [words, text] of [
      ['v0.0.7 --key ours@example.org --out both', 'has no tag v0.0.7'],
      ['v9.9.9 --key ours@example.org --out both', `has the version ${version}`],
      [`v${version} --out both`, 'name one tag, and the key'],
      [`v${version} --key nobody@example.org --out both`, 'no secret key "nobody@example.org"'],
      [`v${version} --key example.org --out both`, '2 secret keys'],
      [`v${version} --key other@example.org --out both`, 'is not signed with the key'],
      [`v${version} --key ours@example.org --out changed`, 'has changed since it was signed'],
      [`v${version} --key ours@example.org --out both --node x64/bin/node`, 'are for the same processor'],
      [`v${version} --key ours@example.org --out both --node-version 26.999.0`, 'but the release has 26.999.0'],
      [`v${version} --key ours@example.org --out both`, 'is released already, with other contents'],
    ])
      expect(await release(words!, false)).toMatchObject({ exitCode: 1, all: expect.stringContaining(text!) })
    expect((await sh('sha256sum both/*')).stdout).toBe(before)
  })

  test('apt refuses another signature and a changed package; then it installs, and setup, a drill and node add pass', async () => {
    const containers = await openWith('both', true)
    copyFileSync(at('other/InRelease'), at('published/InRelease'))
    expect(await type(containers, 'n1', installing())).toMatch(/is not signed.* exit 100$/)
    copyFileSync(at('both/InRelease'), at('published/InRelease'))
    writeFileSync(at('published', deb), readFileSync(at('both', deb)).reverse())
    expect(await type(containers, 'n1', installing())).toMatch(/Hash Sum mismatch.* exit 100$/)
    copyFileSync(at('both', deb), at('published', deb))
    await must(containers, 'n1', `${installing()}; apt clean`)
    expect(await type(containers, 'n1', setup)).toMatch(/apt on beta knows no repository with Tandem.* exit 0$/)
    expect(await type(containers, 'n1', 'tandem drill --yes')).toContain('drill passed')
    await must(containers, 'n1', 'tandem node add gamma --witness --yes')
    expect(await containers.sh('n3', 'tandem --version')).toContain(version)
    await must(containers, 'n2', installing())
  })

  test('a host with another processor gets its package from the repository, or the command says what to build', async () => {
    const containers = await openWith('both')
    await must(containers, 'n1', installing())
    const asArm = `printf '#!/bin/sh\\n[ "$1" != --print-architecture ] || exec echo arm64\\nexec /usr/bin/dpkg "$@"\\n'`
    await containers.sh('n2', `${asArm} | install /dev/stdin /usr/local/bin/dpkg`)
    // Its apt is still for amd64, and so tells which package it was given.
    expect(await type(containers, 'n1', `${setup} --dry-run`)).toMatch(/apt cannot install tandem .*tandem:arm64/)
    await must(containers, 'n1', 'rm /etc/apt/sources.list.d/tandem.list; apt update')
    expect(await type(containers, 'n1', `${setup} --dry-run`)).toMatch(/npm run deb -- --node .*_arm64.deb .*exit 4$/)
  })

  /** How many requests a client has lost during the action. */
  async function askedDuring(containers: Containers, what: string, action: () => Promise<void>) {
    const asking = await startReady(inNetwork(containers.lan, [process.execPath, '-e', client]))
    onTestFinished(() => endInput(asking.process))
    const counted = new Promise<string>(resolve => asking.lines.once('line', resolve))
    await action()
    await sleep(1_000) // an action may end before the client has asked often
    await endInput(asking.process)
    const { asked, lost } = JSON.parse(await counted)
    report(`${what}: ${lost} of ${asked} requests are lost`)
    expect(asked).toBeGreaterThan(10)
    return lost as number
  }

  const untilWell = (containers: Containers, host: Host) =>
    until('"all well"', patienceMs, async () => /all well/.test(await type(containers, host, 'tandem status')), 500)

  test('an upgrade by apt from the last release, with reboots and moves half way, and the way back', async () => {
    const containers = await openWith('former')
    for (const host of ['n1', 'n2'] as const) await must(containers, host, installing())
    await must(containers, 'n1', setup)
    cpSync(at('both'), at('published'), { recursive: true })
    const [, ...afterInstall] = typedIn('upgrade.md', '').slice(0, 4)
    async function change(host: Host, commands: readonly string[], to: string): Promise<void> {
      const lost = await askedDuring(containers, `${host} gets ${to}`, async () => {
        for (const command of commands) await must(containers, host, command)
        await untilWell(containers, host)
      })
      expect([lost, JSON.parse(await containers.sh(host, 'tandem status --json')).version]).toEqual([0, to])
    }
    const upgrade = (host: Host) => change(host, typedIn('upgrade.md', '').slice(0, -1), version)
    const holder = async (host: Host) => JSON.parse(await containers.sh(host, 'tandem status --json || :')).groups[0].on

    await upgrade('n2')
    expect(await type(containers, 'n2', 'tandem status')).toContain('an earlier release runs on alpha')
    for (const [host, other, name] of [
      ['n1', 'n2', 'beta'],
      ['n2', 'n1', 'alpha'],
    ] as const) {
      await askedDuring(containers, `${host} shuts down`, async () => {
        await containers.sh(host, 'systemctl --no-block poweroff').catch(() => undefined) // it may end that shell
        await until('the shutdown', patienceMs, () => containers.isOff(host))
        await until('the move', patienceMs, async () => `${await holder(other)}` === name)
      })
      // 0.5.0 writes old heartbeats after a boot. A node that cannot read them stops its groups.
      const lost = await askedDuring(containers, `${host} boots`, async () => {
        await containers.crash(host)
        await containers.boot(host)
        await containers.sh(host, 'ip route add default via 10.77.0.254')
        for (const one of [host, other]) await untilWell(containers, one)
      })
      expect([lost, await holder(other)]).toEqual([0, [name]])
    }
    for (const [host, name] of [
      ['n1', 'beta'],
      ['n2', 'alpha'],
    ] as const)
      await askedDuring(containers, `the move to ${name}`, async () => {
        await must(containers, host, `tandem move nginx --to ${name}`)
        await untilWell(containers, host)
      })
    await upgrade('n1')
    expect(await type(containers, 'n1', 'tandem status')).not.toContain('earlier release')
    for (const host of ['n2', 'n1'] as const)
      await change(host, [`apt install -y --allow-downgrades tandem=${formerVersion}`, ...afterInstall], formerVersion)
    expect(await type(containers, 'n1', 'tandem drill --yes')).toContain('drill passed')
  })

  test('the package changes nothing while something of 0.4.0 is left', needs(history('11387bad')), async () => {
    const containers = await openWith('both')
    copyFileSync(packageOf('11387bad'), join(containers.share, 'old.deb'))
    for (const name of [deb, `tandem_${formerVersion}_all.deb`])
      copyFileSync(at('both', name), join(containers.share, name))
    async function expectRefusal(cure: string): Promise<void> {
      const before = await containers.sh('n1', 'dpkg-query --status tandem')
      expect((await type(containers, 'n1', `dpkg --install /share/${deb}`)).replaceAll('tandem: ', '')).toMatch(
        RegExp(`Nothing was changed.*${cure}.* exit 1$`),
      )
      expect(await containers.sh('n1', 'dpkg-query --status tandem')).toBe(before)
    }
    for (const host of ['n1', 'n2'] as const) await must(containers, host, 'apt install -y /share/old.deb')
    await must(containers, 'n1', setup.replace(' --data none', ''))
    await expectRefusal('install 0.5.0 first')
    await must(containers, 'n1', `dpkg --install /share/tandem_${formerVersion}_all.deb`)
    for (const unit of ['tandemd', 'tandem-beat']) {
      await expectRefusal('systemctl restart tandemd && systemctl restart tandem-beat')
      await must(containers, 'n1', `systemctl restart ${unit}`)
      await untilWell(containers, 'n1')
    }
    await must(containers, 'n1', 'echo /usr/lib/ocf/resource.d/heartbeat/anything >/run/tandem/agents/db.started-by')
    await expectRefusal('heartbeat/anything .* tandem standby')
    await must(containers, 'n1', `touch /run/tandem/agents/db.short-name; dpkg --install /share/${deb}`)
  })

  test.each(['bookworm', 'trixie'])('a pair of %s without Node.js installs the package, and fails over', async name => {
    const containers = await openContainers(debianOf(name, ['nginx']))
    onTestFinished(() => containers.close())
    copyFileSync(at('both', deb), join(containers.share, deb))
    for (const host of ['n1', 'n2'] as const)
      await must(containers, host, "apt-get purge -qy nodejs 'libnode*' && ! command -v node")
    await must(
      containers,
      'n1',
      `echo 10.77.0.2 n2 >>/etc/hosts; apt install -y /share/${deb} && ${setup.replace('beta', 'n2')}`,
    )
    expect(await type(containers, 'n1', 'tandem drill --yes')).toContain('drill passed')
    await containers.crash('n1')
    const page = inNetwork(containers.lan, ['curl', '-sf', '--noproxy', '*', '--max-time', '1', 'http://10.77.0.100/'])
    await until('the page from n2', patienceMs, () => run(page).then(Boolean, () => false), 200)
  })
})
