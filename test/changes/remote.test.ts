/** src/remote against a real sshd on loopback. Its users exist only in a mount namespace, in a copy of /etc. */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { onFailure } from '../../src/common/failure.ts'
import { type ConnectOptions, connect } from '../../src/remote/connect.ts'
import { notFinished, type Remote } from '../../src/remote/remote.ts'
import type { Terminal } from '../../src/system/terminal.ts'
import { needs } from '../needs.ts'

describe('a login over ssh', needs('root', 'openssh-server', 'sudo'), () => {
  let dir = ''
  let port = 0
  let sshd: ChildProcess
  let hosts = 0
  const keygen = (...args: string[]): string => execFileSync('ssh-keygen', args, { cwd: dir, encoding: 'utf8' })
  const fingerprint = (): string => keygen('-lf', 'host.pub').split(' ')[1]!

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'tandem-remote-'))
    chmodSync(dir, 0o755)
    const server = createServer()
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    port = (server.address() as AddressInfo).port
    server.close()
    for (const name of ['host', 'other', 'id']) keygen('-q', '-t', 'ed25519', '-N', '', '-f', name)
    keygen('-q', '-t', 'ecdsa', '-N', '', '-f', 'host2')
    const config = `ListenAddress 127.0.0.1:${port}\nHostKey ${dir}/host\nHostKey ${dir}/host2\nAuthorizedKeysFile ${dir}/id.pub\nStrictModes no\nUsePAM yes\nPidFile none\nKbdInteractiveAuthentication no\nMatch User kim\nKbdInteractiveAuthentication yes\n`
    writeFileSync(join(dir, 'sshd_config'), config)
    const script = `set -e; cp -a /etc ${dir}/etc; mount --bind ${dir}/etc /etc; mount -t tmpfs none /run; mkdir /run/sshd
      useradd -l -G sudo anna; useradd -l -G sudo kim; useradd -l otto
      printf 'anna:anna pw\\nkim:kim pw\\notto:otto pw\\nroot:root pw\\n' | chpasswd -c SHA256
      exec /usr/sbin/sshd -D -e -f ${dir}/sshd_config`
    sshd = spawn('unshare', ['-m', 'sh', '-c', script], { stdio: ['ignore', 'ignore', 'pipe'] })
    let log = ''
    sshd.stderr?.on('data', data => (log += data))
    await vi.waitFor(() => expect(log).toContain('Server listening'), 50_000)
  })
  afterAll(() => {
    sshd.kill()
    rmSync(dir, { recursive: true, force: true })
  })

  /** Connects under a new host name. Without `answers` there is no terminal. */
  async function login(how: { known?: string; answers?: string[]; config?: string } & Partial<ConnectOptions>) {
    const node = `beta${++hosts}`
    const [knownHosts, sshConfig] = [join(dir, `${node}.known`), join(dir, `${node}.config`)]
    const known = how.known ? `[127.0.0.1]:${port} ${readFileSync(join(dir, `${how.known}.pub`), 'utf8')}` : ''
    writeFileSync(knownHosts, known)
    const usual = `HostName 127.0.0.1\nPort ${port}\nUserKnownHostsFile ${knownHosts}\nIdentityAgent none\n`
    writeFileSync(sshConfig, usual + (how.config ?? `IdentityFile ${dir}/id\n`))
    const asked: string[] = []
    const question: Terminal['question'] = async (text, { hidden } = { hidden: false }) => {
      asked.push(`${text.replaceAll(node, 'beta')}${hidden ? '(hidden)' : ''}`)
      return `${how.answers?.shift() ?? ''}\n`
    }
    const terminal = { env: {}, err: () => {}, question: how.answers && question } as unknown as Terminal
    const remote = await connect(node, { terminal, sshConfig, ...how }).catch(onFailure(({ message }) => message))
    expect(readFileSync(knownHosts, 'utf8')).toBe(known)
    return { remote, asked }
  }
  const noKey = 'IdentityFile /nowhere\n'

  async function expectRoot(remote: Remote | string): Promise<void> {
    if (typeof remote === 'string') throw new Error(remote)
    const script = 'id -u; echo "$1"; cat; echo bad >&2; exit 3'
    expect(await remote.run(['sh', '-c', script, 'sh', `it's $HOME`], { input: 'a\nb' })).toEqual({
      code: 3,
      stdout: `0\nit's $HOME\na\nb`,
      stderr: 'bad\n',
    })
    remote.close()
  }

  test.each(['host', 'host2'])('works with a key, if known_hosts has the key "%s" of the node', async known =>
    expectRoot((await login({ known })).remote),
  )

  test('goes through a jump host', async () => {
    const config = `IdentityFile ${dir}/id\nHost beta*\nProxyJump gate\n`
    await expectRoot((await login({ known: 'host', config })).remote)
  })

  test('accepts an unknown host key only with its fingerprint, or a typed yes', async () => {
    expect((await login({ yes: true })).remote).toContain(`--host-key ${fingerprint()}`)
    expect((await login({ yes: true, answers: [''] })).remote).toContain('was not accepted')
    const { remote: beside } = await login({ hostKey: ['SHA256:other'] })
    expect(beside).toContain('not the one that --host-key names')
    expect(beside).toContain(`keep the other fingerprints, and add: --host-key ${fingerprint()}`)
    await expectRoot((await login({ hostKey: [fingerprint()] })).remote)
    await expectRoot((await login({ answers: ['yes'] })).remote)
  })

  test('refuses a changed host key, whatever the administrator says', async () => {
    const { remote, asked } = await login({ known: 'other', hostKey: [fingerprint()], answers: ['yes'] })
    expect(remote).toMatch(/has changed.*ssh-keygen -R '\[127.0.0.1\]:\d+' -f /s)
    expect(asked).toEqual([])
  })

  test.each([
    ['sudo', ['anna', 'anna pw'], ['Password of anna on beta: (hidden)']],
    ['keyboard-interactive', ['kim', 'kim pw'], ['(kim@beta) Password: (hidden)']],
    [
      'su',
      ['otto', 'otto pw', 'root pw'],
      ['Password of otto on beta: (hidden)', 'otto cannot use sudo on beta. Password of root on beta: (hidden)'],
    ],
  ])('asks for each password once, and does not pass it to the program: %s', async (_, answers, questions) => {
    const { remote, asked } = await login({ known: 'host', config: noKey, answers })
    await expectRoot(remote)
    expect(asked.slice(1)).toEqual(questions)
  })

  test('says what to type if there is neither a key nor a terminal', async () =>
    expect((await login({ known: 'host', config: noKey })).remote).toContain('ssh-copy-id root@'))

  test('returns when the time is over, and when the connection is lost', async () => {
    const remote = (await login({ known: 'host' })).remote as Remote
    expect((await remote.run(['sleep', '30'], { timeoutMs: 200 })).code).toBe(notFinished.timedOut)
    const killSshd = 'p=$$; until grep -q ^sshd /proc/$p/comm; do p=$(cut -d" " -f4 /proc/$p/stat); done; kill -9 $p'
    expect((await remote.run(['sh', '-c', killSshd])).code).toBe(notFinished.lost)
    expect((await remote.run(['true'])).code).toBe(notFinished.lost)
    remote.close()
  })
})
