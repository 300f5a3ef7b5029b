/** Where `ssh NODE` works, the login of the commands works: with the real ssh, sshd and sudo of this host, and of Debian 13. */
import { type ChildProcess, execFile, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { onFailure } from '../../src/common/failure.ts'
import { type ConnectOptions, connect } from '../../src/remote/connect.ts'
import { notFinished, type Remote } from '../../src/remote/remote.ts'
import type { Terminal } from '../../src/system/terminal.ts'
import { processesWith, procFile } from '../hosts/processes.ts'
import { chosen, needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { type Server, startSshd } from './login/server.ts'
import { clientsOf, debian13 } from './login/systems.ts'

const patiently = { timeout: 50_000 }

interface How extends Partial<ConnectOptions> {
  /** Lines of ssh_config. They come before the usual ones, and so replace them. */
  readonly config?: string
  /** The text of known_hosts. `NODE` stands for the name of the server, and `<host>` for the key in host.pub. */
  readonly known?: string
  readonly server?: Server
  /** Without them there is no terminal. */
  readonly answers?: string[]
  readonly env?: Record<string, string>
}

describe.each(['this host', 'Debian 13'])('%s', needs('root', 'openssh-server', 'sudo', 'mmdebstrap'), system => {
  const isNew = system === 'Debian 13'
  const dir = join(tmpdir(), `tandem-login-${process.pid}-${isNew ? 'new' : 'here'}`)
  const PATH = `${dir}/bin:/usr/bin:/bin`
  const agents: ChildProcess[] = []
  let [usual, postQuantum]: Server[] = []
  let [token, hosts] = ['', 0]
  let startAnother: (more: string) => Promise<Server>
  const local = (command: string, env: Record<string, string> = {}): string =>
    execFileSync('sh', ['-ec', command], { cwd: dir, env: { PATH, ...env }, encoding: 'utf8', stdio: 'pipe' })
  const fingerprint = (): string => local('ssh-keygen -lf host.pub').split(' ')[1]!

  beforeAll(async () => {
    const tree = isNew ? debian13() : '/'
    mkdirSync(dir)
    chmodSync(dir, 0o755)
    if (isNew) clientsOf(tree, join(dir, 'bin'))
    token = `${tree}/usr/lib/openssh/regress/misc/sk-dummy/sk-dummy.so`
    local(`for name in host other id second signed ca 1 2 3 4 5 6; do ssh-keygen -q -t ed25519 -N '' -f $name; done
      ssh-keygen -q -t ecdsa -N '' -f ecdsa; ssh-keygen -q -t ecdsa -m PKCS8 -N '' -f pkcs8
      ssh-keygen -q -t ed25519 -a 1 -N 'key pw' -f locked
      ${isNew ? `ssh-keygen -q -t ed25519-sk -w ${token} -N '' -f fido; cat fido.pub >authorized` : ''}
      ${isNew ? `ssh-keygen -q -t ecdsa-sk -w ${token} -a 1 -N 'key pw' -f fido2; cat fido2.pub >>authorized` : ''}
      ssh-keygen -q -s ca -I user -n root signed.pub; ssh-keygen -q -s ca -I host -h -n 127.0.0.1 host.pub
      cat id.pub second.pub pkcs8.pub locked.pub >>authorized; echo 'Authorized use only' >banner
      cp id id-root-127.0.0.1; mkdir 'my keys'; cp id 'my keys'`)
    const config = `HostKey ${dir}/host\nHostCertificate ${dir}/host-cert.pub\nTrustedUserCAKeys ${dir}/ca.pub
      AuthorizedKeysFile ${dir}/authorized\nBanner ${dir}/banner\nKbdInteractiveAuthentication no\nLogLevel VERBOSE
      ${isNew ? 'PerSourcePenalties no' : ''}
      Match User kim\nKbdInteractiveAuthentication yes\nAuthenticationMethods publickey,keyboard-interactive
      Match User pat\nAuthenticationMethods password,publickey
      Match User tom\nAuthenticationMethods publickey,publickey\n`
    const shells = isNew ? 'useradd -l -m -G sudo -s /usr/bin/fish fish; useradd -l -m -G sudo -s /bin/tcsh tcsh' : ':'
    const prepare = `for name in anna kim pat tom chatty; do useradd -l -m -G sudo -s /bin/bash $name; done; ${shells}
      useradd -l otto; useradd -l -m -s /usr/sbin/nologin nora; sed -i '/^root:/s|:/root:|:/run:|' /etc/passwd
      for name in root $(ls /home) otto; do echo "$name:$name pw"; done | chpasswd -c SHA256
      printf 'root ALL=(ALL:ALL) ALL\\n%%sudo ALL=(ALL:ALL) ALL\\ntom ALL=(ALL) NOPASSWD: ALL\\n' >/etc/sudoers; chmod 440 /etc/sudoers
      sed -i 's/pam_unix.so/& nodelay/' /etc/pam.d/common-auth
      echo 'printf hello; printf hello >&2; trap "echo bye; echo bye >&2" EXIT' >/home/chatty/.bashrc`
    usual = await startSshd(tree, dir, config, prepare)
    startAnother = async more => {
      const server = await startSshd(tree, dir, `${more}\n${config}`, prepare)
      onTestFinished(server.stop)
      return server
    }
    const exchange = isNew ? 'mlkem768x25519-sha256' : 'sntrup761x25519-sha512@openssh.com'
    // With these PAM rules, sudo-rs has other words for a missing password.
    const otherRules = `${prepare}; echo 'auth required pam_unix.so nodelay' >/etc/pam.d/common-auth`
    postQuantum = await startSshd(tree, dir, `KexAlgorithms ${exchange}\n${config}`, otherRules)
  }, 600_000)
  afterAll(async () => {
    for (const agent of agents) agent.kill()
    await Promise.all([usual?.stop(), postQuantum?.stop()])
    rmSync(dir, { recursive: true, force: true })
  })

  async function agentWith(keys: string): Promise<string> {
    const socket = join(dir, `agent${agents.length}`)
    agents.push(spawn('ssh-agent', ['-D', '-P', '*', '-a', socket], { stdio: 'ignore' }))
    await vi.waitFor(() => local(`ssh-add ${keys}`, { SSH_AUTH_SOCK: socket }), patiently)
    return socket
  }

  /** Writes the files for a new host name. */
  function settle({ config = '', known = 'NODE <host>', server = usual!, env = {} }: How) {
    const node = `beta${++hosts}`
    const [knownHosts, sshConfig] = [join(dir, 'my keys', `${node}.known`), join(dir, `${node}.config`)]
    const keyOf = (_: string, name: string): string => readFileSync(join(dir, `${name}.pub`), 'utf8')
    const lines = known.replaceAll('NODE', `[127.0.0.1]:${server.port}`).replace(/<(\w+)>/g, keyOf)
    writeFileSync(knownHosts, lines)
    const key = config.includes('IdentityFile') ? '' : `IdentityFile ${dir}/id`
    const rest = `Host *\nHostName 127.0.0.1\nPort ${server.port}\nUserKnownHostsFile "${knownHosts}"\n${key}\n`
    writeFileSync(sshConfig, `${config}\n${rest}`)
    const TMPDIR = mkdtempSync(join(dir, 't'))
    chmodSync(TMPDIR, 0o1777)
    return { node, sshConfig, knownHosts, lines, env: { PATH, TMPDIR, ...env } }
  }

  async function login(how: How, { node, sshConfig, knownHosts, lines, env } = settle(how)) {
    const asked: string[] = []
    const question: Terminal['question'] = async (text, { hidden } = { hidden: false }) => {
      asked.push(`${text.replaceAll(node, 'beta')}${hidden ? '(hidden)' : ''}`)
      return `${how.answers?.shift() ?? ''}\n`
    }
    const terminal = { env, err: () => {}, question: how.answers && question } as unknown as Terminal
    const remote = await connect(node, { terminal, sshConfig, silenceMs: 30_000, ...how }).catch(
      onFailure(({ message }) => message),
    )
    if (typeof remote !== 'string') onTestFinished(remote.close)
    expect(readFileSync(knownHosts, 'utf8')).toBe(lines)
    return { remote, asked, temporary: env.TMPDIR }
  }

  async function expectRoot(remote: Remote | string): Promise<void> {
    if (typeof remote === 'string') throw new Error(remote)
    const [word, input] = [`it's $HOME! \\\\ \\' "a"\nb`, `first\n${'x'.repeat(300_000)}\nlast`]
    const script = 'id -u; printf "%s\\n" "$1"; cat; echo bad >&2; exit 3'
    const result = await remote.run(['sh', '-c', script, 'sh', word], { input })
    expect({ ...result, stdout: result.stdout.replace(/x{300000}/, 'x') }).toEqual({
      code: 3,
      stdout: `0\n${word}\nfirst\nx\nlast`,
      stderr: 'bad\n',
    })
    expect(await remote.run(['sh', '-c', 'cat; exit 255'])).toEqual({ code: 255, stdout: '', stderr: '' })
  }

  /** The real ssh confirms first that the settings work. */
  async function expectLogin(how: How): Promise<void> {
    const files = settle(how)
    const quiet = ['BatchMode=yes', 'UpdateHostKeys=no', 'RemoteCommand=none'].flatMap(option => ['-o', option])
    await promisify(execFile)('ssh', ['-F', files.sshConfig, ...quiet, files.node, 'true'], { env: files.env })
    await expectRoot((await login(how, files)).remote)
  }

  describe('logs in with', () => {
    test.each<[string, How]>([
      ['a variable in IdentityFile', { config: `IdentityFile \${KEYS}/id`, env: { KEYS: dir } }],
      ['tokens in IdentityFile', { config: `IdentityFile "${dir}/id-%r-%h"` }],
      ['a rare token', { config: `IdentityFile ~root/..${dir}/%k/../id\nHostKeyAlias "my keys"`, known: '* <host>' }],
      ['a key in the format PKCS #8', { config: `IdentityFile ${dir}/pkcs8` }],
      ['a user certificate', { config: `IdentityFile ${dir}/signed` }],
      ['a host certificate', { known: '@cert-authority * <ca>' }],
      ['a host key that is known without the port', { known: '127.0.0.1 <host>' }],
      ['HostKeyAlias', { config: 'HostKeyAlias pair', known: 'pair <host>' }],
      ['KnownHostsCommand', { config: `KnownHostsCommand /bin/sed "s/^/* /" ${dir}/host.pub`, known: '' }],
      ['Match', { config: `Match originalhost beta* exec true\nIdentityFile "${dir}/my keys/id"` }],
      ['two keys', { config: `User tom\nIdentityFile ${dir}/id\nIdentityFile ${dir}/second` }],
    ])('%s', (_, how) => expectLogin(how))

    test('node-ssh, where that is enough', async () => {
      const before = usual!.log().length
      const { remote, temporary } = await login({})
      await expectRoot(remote)
      expect(readdirSync(temporary)).toEqual([])
      expect(
        usual!
          .log()
          .slice(before)
          .match(/Accepted publickey/g),
      ).toHaveLength(1)
    })

    test('IdentitiesOnly, and six other keys in the agent', async () =>
      expectLogin({ config: 'IdentitiesOnly yes', env: { SSH_AUTH_SOCK: await agentWith('1 2 3 4 5 6') } }))

    test('the key of IdentityFile as the last of seven in the agent', async () =>
      expectLogin({ env: { SSH_AUTH_SOCK: await agentWith('1 2 3 4 5 6 id') } }))

    test('IdentityAgent', async () =>
      expectLogin({ config: `IdentityFile /nowhere\nIdentityAgent \${MINE}`, env: { MINE: await agentWith('id') } }))

    test('a certificate in the agent', async () =>
      expectLogin({ config: 'IdentityFile /nowhere', env: { SSH_AUTH_SOCK: await agentWith('signed') } }))

    test('a FIDO key, in a file and in the agent', needs(chosen(isNew)), async () => {
      await expectLogin({ config: `IdentityFile ${dir}/fido\nSecurityKeyProvider ${token}` })
      await expectLogin({
        config: 'IdentityFile /nowhere',
        env: { SSH_AUTH_SOCK: await agentWith(`-S ${token} fido`) },
      })
    })

    test('a FIDO key with a passphrase', needs(chosen(isNew)), async () => {
      const config = `IdentityFile ${dir}/fido2\nSecurityKeyProvider ${token}`
      await expectRoot((await login({ config, user: 'root', answers: ['key pw'] })).remote)
    })

    test.each([
      ['post-quantum key exchange', ''],
      ['... and settings for a terminal', 'RequestTTY force\nRemoteCommand tmux\nLogLevel QUIET'],
      ['... and ProxyJump', 'Host beta*\nProxyJump gate'],
      ['... and ProxyCommand', `Host beta*\nProxyCommand ssh -F ${dir}/%n.config -W %h:%p gate`],
    ])('%s', (_, config) =>
      expectLogin({
        config: `UpdateHostKeys ${config.includes('Proxy') ? 'no' : 'yes'}\n${config}`,
        server: postQuantum!,
      }),
    )

    test('the open connection of ControlMaster, and leaves it open', async () => {
      const files = settle({ config: `IdentityFile /nowhere\nControlMaster auto\nControlPath ${dir}/master-%n` })
      const ssh = ['-F', files.sshConfig, '-o', 'UpdateHostKeys=no', files.node]
      agents.push(spawn('ssh', ['-N', '-i', `${dir}/id`, ...ssh], { env: files.env, stdio: 'ignore' }))
      await vi.waitFor(() => expect(existsSync(`${dir}/master-${files.node}`)).toBe(true), patiently)
      const { remote, asked } = await login({ answers: [] }, files)
      await expectRoot(remote)
      ;(remote as Remote).close()
      expect(asked).toEqual([])
      await promisify(execFile)('ssh', [...ssh, 'true'], { env: files.env })
    })

    test('a server that allows one session at a time', async () =>
      expectLogin({ config: `IdentityFile ${dir}/signed`, server: await startAnother('MaxSessions 1') }))

    test('a password, if keyboard-interactive asks nothing', async () => {
      const server = await startAnother('UsePAM no\nKbdInteractiveAuthentication yes')
      const how = { server, user: 'anna', config: 'IdentityFile /nowhere', answers: ['anna pw'] }
      await expectRoot((await login(how)).remote)
    })

    test('the settings of the user who typed sudo', async () => {
      local('install -o nobody -m 600 id theirs')
      const config = `User root\nMatch localuser nobody\nIdentityFile ${dir}/theirs`
      const { remote, temporary } = await login({ config, server: postQuantum!, env: { SUDO_UID: '65534' } })
      await expectRoot(remote)
      ;(remote as Remote).close()
      await vi.waitFor(() => expect(readdirSync(temporary)).toEqual([]), patiently)
    })

    test('a password, before sshd shuts us out for the keys that it has refused', needs(chosen(isNew)), async () => {
      local('install -m 644 other refused-nobody; install -m 600 other refused-root')
      const server = await startAnother('PerSourcePenalties yes')
      const how = { server, user: 'anna', config: `IdentityFile ${dir}/refused-%u`, env: { SUDO_UID: '65534' } }
      await expectRoot((await login({ ...how, answers: ['anna pw'] })).remote)
    })

    test('the program in SSH_ASKPASS, without a terminal', async () => {
      writeFileSync(join(dir, 'askpass'), '#!/bin/sh\necho anna pw\n', { mode: 0o755 })
      const env = { SSH_ASKPASS: join(dir, 'askpass'), SSH_ASKPASS_REQUIRE: 'force' }
      await expectRoot((await login({ config: 'User anna\nIdentityFile /nowhere', env })).remote)
    })
  })

  describe.each(isNew || isLong ? ['node-ssh', 'ssh'] : ['ssh'])('through %s', way => {
    const through = (how: How) => login({ server: way === 'ssh' ? postQuantum! : usual!, ...how })
    const forSudo = (user: string): string => `Password of ${user} for sudo on beta: (hidden)`

    test.each(['anna', 'chatty', ...(isNew ? ['fish', 'tcsh'] : [])])('sudo takes the password of %s', async user => {
      const { remote, asked } = await through({ user, answers: ['wrong', `${user} pw`] })
      await expectRoot(remote)
      expect(asked).toEqual([forSudo(user), forSudo(user)])
    })

    test('su takes the password of root', async () => {
      const { remote, asked } = await through({ user: 'otto', answers: ['root pw'] })
      await expectRoot(remote)
      expect(asked).toEqual(['otto cannot use sudo on beta. Password of root on beta: (hidden)'])
    })

    test('a password that sudo no longer needs does not reach the program, and a refused one ends the run', async () => {
      const { etc } = way === 'ssh' ? postQuantum! : usual!
      const remote = (await through({ user: 'anna', answers: ['anna pw'] })).remote as Remote
      const before = ['sudoers', 'shadow'].map(
        name => [join(etc, name), readFileSync(join(etc, name), 'utf8')] as const,
      )
      const restore = (): void => {
        for (const [file, text] of before) writeFileSync(file, text)
      }
      onTestFinished(restore)
      appendFileSync(join(etc, 'sudoers'), 'anna ALL=(ALL) NOPASSWD: ALL\n')
      await expectRoot(remote)
      restore()
      writeFileSync(join(etc, 'shadow'), before[1]![1].replace('anna:$5$', 'anna:$5$x'))
      const result = await remote.run(['cat'], { input: 'text', timeoutMs: 600_000 })
      expect(result.code).toBe(1)
      expect(JSON.stringify(result)).not.toContain('anna pw')
    })

    test.each([
      ['a password', 'anna', '/nowhere', ['anna pw'], ['Password of anna on beta: (hidden)']],
      ['a key, then keyboard-interactive', 'kim', `${dir}/id`, ['kim pw'], ['(kim@beta) Password: (hidden)']],
      ['a password, then a key', 'pat', `${dir}/id`, ['pat pw'], ['Password of pat on beta: (hidden)']],
      [
        'a passphrase',
        'root',
        `${dir}/locked`,
        ['key pw'],
        [`Passphrase of ${dir}/locked (Enter skips this key): (hidden)`],
      ],
    ])('asks once: %s', async (_, user, key, answers, questions) => {
      const { remote, asked } = await through({ user, config: `IdentityFile ${key}`, answers })
      await expectRoot(remote)
      expect(asked).toEqual(questions)
    })

    test('asks for the password of a jump host', async () => {
      const config = 'UpdateHostKeys no\nHost beta*\nProxyJump anna@gate\nHost gate\nPubkeyAuthentication no'
      const { remote, asked } = await through({ config, answers: ['anna pw'] })
      await expectRoot(remote)
      expect(asked).toEqual(["anna@127.0.0.1's password: (hidden)"])
    })

    test('without a terminal, it says what a jump host asks', async () => {
      const config = 'UpdateHostKeys no\nHost beta*\nProxyJump anna@gate\nHost gate\nPubkeyAuthentication no'
      expect((await through({ config })).remote).toMatch(/jump host of beta\d+ asks .*password.*on a terminal/)
    })

    test('without a terminal, it tries no password and says what to type', async () => {
      const server = way === 'ssh' ? postQuantum! : usual!
      const before = server.log().length
      const { remote } = await through({ user: 'anna', config: `IdentityFile ${dir}/other` })
      expect(remote).toContain('ssh-copy-id anna@')
      expect(server.log().slice(before)).not.toContain('Failed password')
      expect((await through({ user: 'anna' })).remote).toContain('needs the password of anna')
    })

    test('says that a login runs no commands, and asks for no password', async () => {
      const { remote, asked } = await through({ user: 'nora', answers: [] })
      expect(remote).toMatch(/nora can log in to beta\d+, but cannot run commands there: This account is currently not/)
      expect(asked).toEqual([])
    })

    const careless =
      'StrictHostKeyChecking no\nNoHostAuthenticationForLocalhost yes\nLogLevel QUIET\nFingerprintHash md5\n'
    test.each([
      ['changed', 'NODE <other>', '', /has changed.*ssh-keygen -R '\[127.0.0.1\]:\d+' -f '/s],
      ['of another type', 'NODE <ecdsa>', '', /has changed/],
      ['changed, and known without the port', '127.0.0.1 <other>\nNODE <other>', '', /has changed/],
      ['changed, by KnownHostsCommand', '', `KnownHostsCommand /bin/sed "s/^/* /" ${dir}/other.pub`, /has changed/],
      ['revoked', 'NODE <host>\n@revoked * <host>', '', /revoked/],
      ['revoked, with a certificate', '@cert-authority * <ca>\n@revoked * <host>', '', /revoked/],
      ['signed by a revoked authority', '@cert-authority * <ca>\n@revoked * <ca>', '', /revoked/],
      ['in RevokedHostKeys', 'NODE <host>', `RevokedHostKeys ${dir}/host.pub`, /revoked/],
    ])('refuses a host key that is %s, whatever the administrator says', async (_, known, config, why) => {
      const { remote, asked } = await through({
        known,
        config: careless + config,
        hostKey: [fingerprint()],
        answers: ['yes'],
      })
      expect(remote).toMatch(why)
      expect(asked).toEqual([])
    })

    test('accepts an unknown host key only with its fingerprint, or a typed yes', async () => {
      const unknown = async (how: How) => (await through({ known: '', config: careless, ...how })).remote
      expect(await unknown({ yes: true })).toContain(`--host-key ${fingerprint()}`)
      expect(await unknown({ known: '@cert-authority * <other>' })).toContain(`--host-key ${fingerprint()}`)
      expect(await unknown({ yes: true, answers: [''] })).toContain('was not accepted')
      expect(await unknown({ hostKey: ['SHA256:other'] })).toContain('not the one that --host-key names')
      await expectRoot(await unknown({ hostKey: [fingerprint()] }))
      await expectRoot(await unknown({ answers: ['yes'] }))
    })
  })

  describe('the connection of the ssh program', () => {
    test('has no password in a command line or an environment, and leaves nothing behind', async () => {
      const how = { server: postQuantum!, user: 'pat', answers: ['pat pw'] }
      const { remote, temporary } = await login(how)
      await expectRoot(remote)
      const ours = processesWith(temporary)
      expect(ours).not.toEqual([])
      expect(ours.filter(pid => ['cmdline', 'environ'].some(file => procFile(pid, file)!.includes('pat pw')))).toEqual(
        [],
      )
      ;(remote as Remote).close()
      await vi.waitFor(() => expect([...readdirSync(temporary), ...processesWith(temporary)]).toEqual([]), patiently)
    })

    test('returns when the time is over, and when it is lost', async () => {
      const remote = (await login({ server: postQuantum! })).remote as Remote
      expect((await remote.run(['sleep', '30'], { timeoutMs: 200 })).code).toBe(notFinished.timedOut)
      const killSshd = 'p=$$; until grep -q ^sshd /proc/$p/comm; do p=$(cut -d" " -f4 /proc/$p/stat); done; kill -9 $p'
      expect((await remote.run(['sh', '-c', killSshd])).code).toBe(notFinished.lost)
      expect(await remote.run(['true'])).toMatchObject({
        code: notFinished.lost,
        stderr: expect.stringContaining('is lost'),
      })
    })

    test('gives up if the server is silent, or refuses the connection', async () => {
      const silent = createServer(socket => socket.resume().on('error', () => {})).listen(0, '127.0.0.1')
      await once(silent, 'listening')
      const how = { config: `IdentityFile ${dir}/signed\nPort ${(silent.address() as AddressInfo).port}` }
      expect((await login({ ...how, silenceMs: 200 })).remote).toContain('does not answer on port')
      await once(silent.close(), 'close')
      expect((await login(how)).remote).toContain('refuses connections to port')
    })
  })
})
