/**
 * What simulated hosts need for `keep::/srv/NAME`: a /srv of their own, a real sshd, and the keys.
 *
 * Call `configure` for each node, then `setUpKeep` once, then start the daemons. After each `powerOn`, call `bootKeepHost`.
 */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { findProgram } from '../../src/system/program.ts'
import { run } from '../hosts/shell.ts'
import { type NodeTestbed, runIn, type TestNode } from '../integration/nodeTestbed.ts'

export const forKeep = ['root', 'openssh-server', 'rsync']

/** The path outside of the host of a file below /srv. It survives a power loss. */
export const onDisk = (node: TestNode, path: string): string => join(node.host.dir, path)

const sshDir = (node: TestNode): string => join(node.host.dir, 'ssh')

/** Runs the built `tandem` inside the host, and returns its output. Rejects unless it exits with 0. */
export const tandemIn = (testbed: NodeTestbed, node: TestNode, ...words: string[]): Promise<string> =>
  runIn(node.host, [process.execPath, join(testbed.dist, 'tandem.cjs'), '--run-dir', node.runDir, ...words], 60_000)

/** Runs `tandem keep ...` inside the host. */
export const keepIn = (testbed: NodeTestbed, node: TestNode, ...words: string[]): Promise<string> =>
  tandemIn(testbed, node, 'keep', ...words, '--config-dir', node.configDir)

/** The options of `tandem keep setup`, `key` and `trust` for the sshd of this host. */
export const keyOptions = (node: TestNode): string[] => [
  ...['--authorized-keys', join(sshDir(node), 'authorized_keys')],
  ...['--host-key', join(sshDir(node), 'host_key.pub')],
]

/** Gives each host its sshd, but no keys for copies. */
export async function installSshd(testbed: NodeTestbed): Promise<void> {
  const nodes = [...testbed.nodes.values()]
  const hosts = nodes.map(({ name, host }) => `${host.address} ${name}\n`).join('')
  writeFileSync(join(testbed.dir, 'hosts'), `127.0.0.1 localhost\n${hosts}`)
  for (const node of nodes) {
    const dir = sshDir(node)
    for (const folder of [dir, onDisk(node, '/srv')]) mkdirSync(folder, { recursive: true })
    await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', join(dir, 'host_key')])
    // StrictModes refuses a file below /tmp.
    const config = `HostKey ${dir}/host_key\nAuthorizedKeysFile ${dir}/authorized_keys\nStrictModes no\nPermitRootLogin prohibit-password\nSetEnv HOME=${dir}\n`
    writeFileSync(join(dir, 'sshd_config'), config)
    await bootKeepHost(testbed, node)
  }
}

/** Gives each host its sshd, and exchanges the keys. */
export async function setUpKeep(testbed: NodeTestbed): Promise<void> {
  await installSshd(testbed)
  await exchangeKeys(testbed)
}

/** What `tandem keep setup` does, without its login. */
export async function exchangeKeys(testbed: NodeTestbed): Promise<void> {
  const nodes = [...testbed.nodes.values()]
  const lines = await Promise.all(nodes.map(node => keepIn(testbed, node, 'key', ...keyOptions(node))))
  const file = join(testbed.dir, 'keys')
  writeFileSync(file, lines.join('\n'))
  await Promise.all(nodes.map(node => keepIn(testbed, node, 'trust', file, ...keyOptions(node))))
}

/** Mounts /srv and /etc/hosts of a host that has just booted, and starts its sshd. */
export async function bootKeepHost(testbed: NodeTestbed, node: TestNode): Promise<void> {
  const script = [
    `mount --bind ${onDisk(node, '/srv')} /srv`,
    `mount --bind ${testbed.dir}/hosts /etc/hosts`,
    'mkdir -p /run/sshd',
    `${findProgram('sshd')} -f ${sshDir(node)}/sshd_config -E ${sshDir(node)}/log`,
  ]
  await runIn(node.host, ['sh', '-ec', script.join('\n')])
}
