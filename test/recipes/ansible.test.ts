/**
 * The role in etc-examples/ansible, run by the real Ansible over ssh and sudo against two containers with systemd.
 * `TANDEM_ANSIBLE` names another `ansible-playbook`.
 */
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { execa } from 'execa'
import { afterAll, beforeAll, describe, expect, inject, test } from 'vitest'
import { has } from '../../scripts/debSystem.mjs'
import { inNetwork } from '../hosts/place.ts'
import { type GuestName, guests } from '../lab/lab.ts'
import { until } from '../lab/pair.ts'
import { needs } from '../needs.ts'
import { endAtFirstFailure } from '../suite.ts'
import { type Containers, openContainers } from './containers.ts'
import { debianWith, forRecipes } from './debian.ts'
import { patienceMs, report, seconds } from './site.ts'

const ownAnsible = process.env['TANDEM_ANSIBLE']
const program = ownAnsible ?? has('ansible-playbook')
const needed = needs(...forRecipes, 'systemd-container', ownAnsible ? undefined : 'ansible-core')

const limitMs = 6 * patienceMs
const vaultKey = '7f3a9c1e'.repeat(8)
const password = 'pa55 "wörd" #1 {{ x }}'
const line = 'n1 name=web 10.77.0.100/24 site'

/** The service `site`. It records its starts and stops, and is enabled and started like the service of a package. */
const unit = `[Service]
ExecStart=/bin/sleep infinity
ExecStartPost=/bin/sh -c 'echo start >>/run/calls'
ExecStopPost=/bin/sh -c 'echo stop >>/run/calls'
[Install]
WantedBy=multi-user.target
`
/** `{#` would begin a comment, if the role took the script for a template. */
const script = `#!/bin/sh
# \${#1} 😀
case $1 in
start) : >/run/extra ;;
stop) rm -f /run/extra ;;
status) if [ -e /run/extra ]; then echo running; else echo stopped; fi ;;
esac
`

interface Played {
  readonly code: number | undefined
  readonly output: string
  /** The changes of both nodes, from the recap. */
  readonly changed: readonly number[]
}

describe('the Ansible role', { ...needed, timeout: limitMs }, () => {
  let containers: Containers
  let dir: string
  /** The settings of the pair; each test adds to them. */
  const settings: Record<string, unknown> = {
    tandem_ping: ['10.77.0.254'],
    tandem_haresources: line,
    tandem_services: ['site'],
    tandem_warntime: 8,
    tandem_deadtime: 15,
    tandem_wait: patienceMs / 1_000,
  }
  /** Everything that Ansible has printed. */
  let printed = ''

  async function play(once: Record<string, unknown> = {}, ...options: string[]): Promise<Played> {
    writeFileSync(join(dir, 'group_vars/tandem/settings.json'), JSON.stringify({ ...settings, ...once }))
    const beganMs = Date.now()
    const [file, ...words] = inNetwork(containers.lan, [
      program,
      '-i',
      'inventory.yml',
      'pair.yml',
      '-vvv',
      '--diff',
      ...options,
    ])
    const env = { LC_ALL: 'C.UTF-8', ANSIBLE_HOME: join(dir, 'home') }
    const ran = await execa(file!, words, { cwd: dir, env, reject: false, all: true, stdin: 'ignore' })
    printed += ran.all
    const recap = [...ran.all.matchAll(/^n\d +: ok=\d+ +changed=(\d+).*/gm)]
    report(`ansible-playbook ${options.join(' ')}: ${seconds(Date.now() - beganMs)}, exit code ${ran.exitCode}`)
    return { code: ran.exitCode, output: ran.all, changed: recap.map(([, count]) => Number(count)) }
  }

  async function succeeds(...args: Parameters<typeof play>): Promise<Played> {
    const played = await play(...args)
    const failure = played.output.search(/^(fatal|failed|\[?ERROR)/m)
    expect(played.code, played.output.slice(Math.max(0, failure - 300), failure + 5_000)).toBe(0)
    return played
  }

  async function fails(why: RegExp, ...args: Parameters<typeof play>): Promise<Played> {
    const played = await play(...args)
    expect(played.output.slice(played.output.search(/^fatal/m))).toMatch(why)
    expect(played.code).not.toBe(0)
    return played
  }

  const onBoth = (command: string): Promise<string[]> => Promise.all(guests.map(guest => containers.sh(guest, command)))
  const files = (): Promise<string[]> =>
    onBoth('find /etc/ha.d* -type f -printf "%m " -exec sha1sum {} \\; 2>/dev/null | sort -k3')
  /** Changes when the service is started or stopped, or the address moves. */
  const service = (): Promise<string[]> => onBoth('cat /run/calls; ip -o addr | grep -o 10.77.0.100 || true')
  const works = (guest: GuestName, command: string): Promise<boolean> =>
    containers.sh(guest, command).then(
      () => true,
      () => false,
    )
  const serves = (guest: GuestName): Promise<boolean> =>
    works(guest, 'systemctl is-active site && ip -o addr | grep -F 10.77.0.100/')
  const holders = (): Promise<boolean[]> => Promise.all(guests.map(serves))
  const keys = (): Promise<string[]> => onBoth('cat /etc/ha.d/authkeys')

  beforeAll(async () => {
    const root = debianWith(['python3', 'python3-apt', 'sudo'])
    dir = mkdtempSync(join(tmpdir(), 'tandem-ansible-'))
    cpSync('etc-examples/ansible', dir, { recursive: true })
    cpSync(inject('deb'), join(dir, basename(inject('deb'))))
    settings['tandem_package_file'] = basename(inject('deb'))
    const inventory = readFileSync(join(dir, 'inventory.yml'), 'utf8')
      .replace('alpha:', 'n1:\n      ansible_host: 10.77.0.1')
      .replace('beta:', 'n2:\n      ansible_host: 10.77.0.2')
    writeFileSync(
      join(dir, 'inventory.yml'),
      inventory.replaceAll('10.0.0.', '10.77.0.').replaceAll('192.168.77.', '10.77.1.'),
    )
    mkdirSync(join(dir, 'group_vars/tandem'), { recursive: true })
    const hostKey = readFileSync(join(root, 'etc/ssh/ssh_host_ed25519_key.pub'), 'utf8')
    writeFileSync(join(dir, 'known_hosts'), `10.77.0.1,10.77.0.2 ${hostKey}`)
    writeFileSync(join(dir, 'vault-password'), 'open\n')
    writeFileSync(
      join(dir, 'ansible.cfg'),
      `[defaults]
remote_user = admin
private_key_file = ${root}/root/.ssh/id_ed25519
vault_password_file = vault-password
interpreter_python = /usr/bin/python3
timeout = 120
[ssh_connection]
pipelining = true
control_path_dir = ${dir}/ssh
ssh_args = -F none -o ControlMaster=auto -o ControlPersist=15 -o UserKnownHostsFile=${dir}/known_hosts
`,
    )
    containers = await openContainers(root)
    writeFileSync(join(containers.share, 'site.service'), unit)
    // The hosts cannot reach the archive of Debian.
    await onBoth(`set -e; rm -rf /etc/apt/sources.list /etc/apt/sources.list.d/* /var/lib/apt/lists/*
      useradd -m -p '*' admin; install -D -o admin /root/.ssh/authorized_keys /home/admin/.ssh/authorized_keys
      echo 'admin ALL=NOPASSWD: ALL' >/etc/sudoers.d/admin
      mkdir -p -m 700 /root/.ansible/tmp; cp /share/site.service /etc/systemd/system; systemctl enable --now site`)
  }, limitMs)

  afterAll(async () => {
    await containers?.close()
    if (dir !== undefined) rmSync(dir, { recursive: true, force: true })
  }, patienceMs)

  endAtFirstFailure(async () => {
    for (const guest of guests)
      report(await containers.sh(guest, 'tandem status -v; journalctl -n 30 -u tandemd -u tandem-beat').catch(String))
  }, patienceMs)

  test('--check on fresh hosts shows the files, and changes nothing', async () => {
    const { output } = await succeeds({}, '--check')
    expect(output).toContain('+ucast eth1 10.77.1.2')
    await onBoth('! ls -d /etc/ha.d* && ! command -v tandem && systemctl is-enabled site')
  })

  test('refuses one node alone, and an address that a node does not have', async () => {
    await fails(/needs both nodes, and n2 is missing/, {}, '--limit', 'n1')
    await fails(/n2 does not have the address 10\.77\.0\.1/, {}, '-e', '{"tandem_addresses": ["10.77.0.1"]}')
    await onBoth('! command -v tandem')
  })

  test('makes a working pair', async () => {
    await succeeds()
    expect(await holders()).toEqual([true, false])
    await onBoth('tandem status && systemctl is-enabled tandemd && ! systemctl is-enabled site')
    const [one, other] = await keys()
    expect(one).toMatch(/^auth 1\n1 sha256 [0-9a-f]{64}$/m)
    expect(other).toBe(one)
    expect(printed).not.toContain(one!.slice(-64))
    expect((await onBoth('journalctl')).join()).not.toContain(one!.slice(-64))
  })

  test('changes nothing on a second run', async () => {
    const before = [await files(), await service()]
    expect((await succeeds()).changed).toEqual([0, 0])
    expect([await files(), await service()]).toEqual(before)
  })

  test('the pair fails over, and the role refuses to work without the dead node', async () => {
    await containers.crash('n1')
    await until('the group on n2', patienceMs, () => serves('n2'), 1_000)
    await fails(/UNREACHABLE/, { tandem_deadtime: 16 })
    await containers.sh('n2', 'grep "deadtime 15" /etc/ha.d/ha.cf')
    await containers.boot('n1')
    await until('"all well" on n1', patienceMs, () => works('n1', 'tandem status'), 1_000)
    await containers.sh('n1', 'touch /run/calls')
    expect(await holders()).toEqual([false, true])
  })

  test('a change is shown by --check, and reloaded without touching the group', async () => {
    writeFileSync(join(dir, 'extra'), script)
    writeFileSync(
      join(dir, 'group_vars/tandem/secret.yml'),
      `tandem_secret_files:\n  api.key: !unsafe '${password}'\n  api.json: '{"a":1}'\n`,
    )
    Object.assign(settings, {
      tandem_deadtime: 17,
      tandem_haresources: `${line} extra`,
      tandem_scripts: ['extra'],
      tandem_agents_ini: '[extra]\nretries = 1',
    })
    const before = { files: await files(), service: await service() }
    expect((await succeeds({}, '--check')).output).toContain('+deadtime 17')
    expect(await files()).toEqual(before.files)
    await succeeds()
    for (const text of await onBoth('tandem status --json')) expect(JSON.parse(text).timing.deadtimeS).toBe(17)
    expect(await onBoth('ls /run/extra || true')).toEqual(['', '/run/extra'])
    expect(await containers.sh('n1', 'cd /etc/ha.d; cat resource.d/extra api.json api.key')).toBe(
      `${script}{"a":1}${password}`,
    )
    expect(await service()).toEqual(before.service)
    expect((await succeeds()).changed).toEqual([0, 0])
  })

  test.each([
    ['in ha.cf', { tandem_ha_cf_extra: 'deadtme 10' }, /\/etc\/ha\.d\/ha\.cf:\d+: error\[HA101\].*deadtime/],
    [
      'on one node only',
      { tandem_deadtime: 18, tandem_haresources: `${line} {{ 'extra' if inventory_hostname == 'n1' else 'etxra' }}` },
      /warning\[HA210\].*etxra/,
    ],
  ])('a mistake %s changes nothing', async (_, mistake, why) => {
    const before = [await files(), await service()]
    expect((await fails(why, mistake)).changed).toEqual([0, 0])
    expect([await files(), await service()]).toEqual(before)
  })

  test('a reload that one node refuses is undone on both', async () => {
    const before = [await files(), await service()]
    await fails(/tandem stop web/, {
      tandem_haresources: 'n1 name=other 10.77.0.101/24',
      tandem_agents_ini: '',
      tandem_accepted_warnings: ['HA408'],
    })
    expect([await files(), await service()]).toEqual(before)
    for (const text of await onBoth('tandem status --json')) expect(JSON.parse(text).groups[0].name).toBe('web')
  })

  test('a run that ended before its reload is finished by the next one', async () => {
    await onBoth(`cp -a /etc/ha.d /etc/ha.d.ansible-old; sed -i 's/deadtime 17/deadtime 19/' /etc/ha.d/ha.cf`)
    settings['tandem_deadtime'] = 19
    await succeeds()
    for (const text of await onBoth('tandem status --json')) expect(JSON.parse(text).timing.deadtimeS).toBe(19)
    await onBoth('test ! -e /etc/ha.d.ansible-old')
  })

  test('a new machine gets the key of the other node, and is stopped again while it hears nothing', async () => {
    const before = { keys: await keys(), service: await service() }
    await containers.sh('n1', 'dpkg --purge tandem && rm -rf /etc/ha.d /var/lib/tandem /var/cache/tandem*')
    await containers.separate(true)
    await fails(/n1 does not hear n2/)
    await containers.sh('n1', '! systemctl is-active tandemd && ! systemctl is-enabled tandemd')
    await containers.separate(false)
    await succeeds()
    expect({ keys: await keys(), service: await service() }).toEqual(before)
  })

  test('a key from the vault replaces the key of the running pair', async () => {
    const vault = join(dir, 'group_vars/tandem/vault.yml')
    writeFileSync(vault, `tandem_key: ${vaultKey}\n`)
    await execa(program.replace(/playbook$/, 'vault'), ['encrypt', vault], { cwd: dir, env: { LC_ALL: 'C.UTF-8' } })
    const before = await service()
    await succeeds()
    expect(await keys()).toEqual(guests.map(() => `auth 2\n2 sha256 ${vaultKey}`))
    expect(await service()).toEqual(before)
  })

  test('upgrades from a repository while the group runs on', async () => {
    const repository = join(containers.share, 'repository')
    await execa(process.execPath, ['scripts/deb.mjs', '--out', repository, '--version', '99.0.0'])
    await execa('sh', ['-c', 'dpkg-scanpackages . >Packages'], { cwd: repository })
    Object.assign(settings, {
      tandem_package_file: '',
      tandem_package: `tandem=99.0.0+node${process.versions.node}`,
      tandem_repository: 'Types: deb\nURIs: file:/share/repository\nSuites: ./\nTrusted: yes',
    })
    const before = await service()
    await succeeds()
    for (const text of await onBoth('tandem status --json')) expect(JSON.parse(text).version).toBe('99.0.0')
    expect(await service()).toEqual(before)
    expect((await succeeds()).changed).toEqual([0, 0])
  })

  test('Ansible has shown no warning', () => expect(printed.match(/^\[(DEPRECATION )?WARNING\].*/gm)).toBeNull())

  test('no secret was printed or logged', async () => {
    const logs = printed + (await onBoth('journalctl')).join()
    for (const secret of [vaultKey, 'pa55']) expect(logs.includes(secret), secret).toBe(false)
  })
})
