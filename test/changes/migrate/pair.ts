/** Two simulated hosts without systemd, on which Debian's Heartbeat runs an address, an ext4 file system and a service. */
import { spawn } from 'node:child_process'
import { copyFileSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { processesOf, spawnIn } from '../../hosts/host.ts'
import { ownSystem, put, shell, startSshd } from '../../hosts/ownSystem.ts'
import { inNetwork } from '../../hosts/place.ts'
import { run, until } from '../../hosts/shell.ts'
import { type NodeTestbed, openNodes, type TestNode } from '../../integration/nodeTestbed.ts'
import {
  authkeys,
  callsFile,
  clientCommand,
  installHeartbeat,
  mountPoint,
  newTally,
  recordsScript,
  type Tally,
} from './heartbeat.ts'

/**
 * `home`, `away`: the group runs on alpha, its home, or on beta. `both`: beta runs a second group. `legacy`: like `home`, in
 * Heartbeat's oldest mode, in which it starts 10 s sooner.
 */
export type Layout = keyof typeof layouts

/** `holds`: what `cl_status rscstatus` prints on alpha and beta. */
const layouts = {
  home: { failback: 'off', holds: 'local local' },
  away: { failback: 'off', holds: 'none all' },
  both: { failback: 'on', holds: 'local local' },
  legacy: { failback: 'legacy', holds: 'none none' },
} as const

export interface Pair {
  readonly alpha: TestNode
  readonly beta: TestNode
  readonly tally: () => Promise<Tally>
  /** What has changed since Heartbeat became stable: `beta start`, `alpha loses 10.77.0.100`. Each node in its order of time. */
  changes(): Promise<readonly string[]>
  /** Whether both nodes ever had the same service address. */
  hadTwoHolders(): boolean
}

const haCf = (layout: Layout): string => `logfile /var/log/ha-log
keepalive 200ms
warntime 2
deadtime 4
initdead 20
bcast eth0
auto_failback ${layouts[layout].failback}
node alpha beta
ping 10.77.0.254
${layout === 'legacy' ? '' : 'respawn hacluster /usr/libexec/heartbeat/ipfail\n'}`

export const installTandem = `rm /usr/sbin/tandem
mkdir -p /usr/lib/tandem/dist
cp -r ${resolve('bin')} /usr/lib/tandem
cp ${resolve('dist')}/*.cjs /usr/lib/tandem/dist
ln -sf /usr/lib/tandem/bin/tandem /usr/lib/tandem/bin/tandemd /usr/sbin
ln -sf /run/own/node /usr/local/sbin/node`

/** Runs `use` with a stable pair, and removes the pair afterwards. @param heartbeat the folder of the unpacked package */
export async function withPair(heartbeat: string, layout: Layout, use: (pair: Pair) => Promise<void>): Promise<void> {
  const testbed = await openNodes()
  const closers: (() => unknown)[] = []
  try {
    const image = join(testbed.dir, 'disk')
    await run(['mkfs.ext4', '-q', image, '8M'])
    const disk = (await run(['losetup', '--find', '--show', image])).trim()
    closers.push(() => run(['losetup', '--detach', disk]))
    await run(
      inNetwork(testbed.lan, [
        'sh',
        '-c',
        'ip link set br0 address 02:00:00:77:00:fe; ip addr add 10.77.0.254/24 dev br0',
      ]),
    )
    await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', join(testbed.dir, 'id')])
    const [alpha, beta] = [testbed.node('alpha'), testbed.node('beta')]
    await Promise.all([alpha, beta].map(node => install(testbed, node, heartbeat, layout, disk)))
    const nodes = [alpha, beta]
    await Promise.all(nodes.map(node => shell(node, '/usr/libexec/heartbeat/heartbeat >/dev/null 2>&1')))
    await until('the service on alpha', 180_000, () => runs(alpha, /-MSocket/), 200)
    if (layout === 'away') {
      await untilStable(nodes, 'home')
      await shell(alpha, '/usr/share/heartbeat/hb_standby')
    }
    await untilStable(nodes, layout)
    await use(await observe(testbed, layout, closers))
  } catch (error) {
    const logs = 'tail -n 15 /var/log/tandem-migrate.log /var/log/tandemd.log /var/log/ha-log 2>&1 || :'
    for (const node of testbed.nodes.values()) console.error(`${node.name}:\n${await shell(node, logs)}`)
    throw error
  } finally {
    for (const close of closers) await close()
    await testbed.close()
  }
}

async function install(
  testbed: NodeTestbed,
  node: TestNode,
  heartbeat: string,
  layout: Layout,
  disk: string,
): Promise<void> {
  copyFileSync('/etc/ha.d/shellfuncs', join(node.configDir, 'shellfuncs'))
  const group = `alpha 10.77.0.100/24/eth0 Filesystem::${disk}::${mountPoint}::ext4 records\n`
  const files = {
    'ha.cf': haCf(layout),
    haresources: layout === 'both' ? `${group}beta 10.77.0.101/24/eth0\n` : group,
    authkeys,
    'resource.d/records': recordsScript,
  }
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(node.configDir, name), text, { mode: text === recordsScript ? 0o755 : 0o600 })
  await ownSystem(testbed, node)
  await shell(node, `${installHeartbeat(heartbeat)}\n${installTandem}\nmkdir ${mountPoint}`)
  await allowLogins(testbed, node)
}

/** Lets root log in from each host to the other, with the key `id` in the folder of the testbed. */
export async function allowLogins(testbed: NodeTestbed, node: TestNode): Promise<void> {
  await startSshd(node)
  await shell(
    node,
    `printf '127.0.0.1 localhost\\n10.77.0.1 alpha\\n10.77.0.2 beta\\n' >/run/hosts; mount --bind /run/hosts /etc/hosts
    mkdir -p /root/.ssh; mount -t tmpfs -o mode=700 tmpfs /root/.ssh
    cp $1/id /root/.ssh/id_ed25519; cp $1/id.pub /root/.ssh/authorized_keys
    echo "$2 $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >>$1/known_hosts; ln -s $1/known_hosts /root/.ssh`,
    testbed.dir,
    node.name,
  )
}

/** Waits until Heartbeat has put the groups in this layout, runs no script, and has started ipfail. */
export async function untilStable(nodes: readonly TestNode[], layout: Layout): Promise<void> {
  const isReady = (node: TestNode) =>
    !runs(node, /harc|ResourceManager/) && (layout === 'legacy' || runs(node, /ipfail/))
  const holds = async (node: TestNode) => (await shell(node, 'cl_status rscstatus 2>/dev/null || :')).trim()
  const isStable = async () =>
    nodes.every(isReady) && (await Promise.all(nodes.map(holds))).join(' ') === layouts[layout].holds
  await until(`a stable Heartbeat (${layout})`, 180_000, isStable, 300)
}

export const runs = (node: TestNode, program: RegExp): boolean =>
  processesOf(node.host).some(({ command }) => program.test(command))

async function observe(testbed: NodeTestbed, layout: Layout, closers: (() => unknown)[]): Promise<Pair> {
  const [alpha, beta] = [testbed.node('alpha'), testbed.node('beta')]
  const follow = (argv: readonly string[], onLine: (line: string) => void): void => {
    const child = spawn(argv[0]!, argv.slice(1), { stdio: ['ignore', 'pipe', 'inherit'] })
    createInterface(child.stdout).on('line', onLine)
    closers.push(() => child.kill())
  }
  const held = new Set([`${layout === 'away' ? 'beta' : 'alpha'} 10.77.0.100`])
  if (layout === 'both') held.add('beta 10.77.0.101')
  const events: string[] = []
  let hadTwoHolders = false
  for (const node of [alpha, beta]) {
    await shell(node, `: >${callsFile}`)
    follow(inNetwork(node.host.place, ['ip', '-o', 'monitor', 'address']), line => {
      const address = line.match(/10\.77\.0\.10\d/)?.[0]
      const [key, isThere] = [`${node.name} ${address}`, !line.startsWith('Deleted')]
      if (address === undefined || held.has(key) === isThere) return
      isThere ? held.add(key) : held.delete(key)
      events.push(`${node.name} ${isThere ? 'gets' : 'loses'} ${address}`)
      hadTwoHolders ||= held.has(`alpha ${address}`) && held.has(`beta ${address}`)
    })
  }
  const tally = newTally()
  follow(inNetwork(testbed.lan, clientCommand), tally.add)
  await tally.read()
  const callsOf = async (node: TestNode) =>
    (await shell(node, `cat ${callsFile}`)).split('\n').flatMap(call => (call === '' ? [] : `${node.name} ${call}`))
  return {
    alpha,
    beta,
    tally: tally.read,
    changes: async () => [...events, ...(await callsOf(alpha)), ...(await callsOf(beta))],
    hadTwoHolders: () => hadTwoHolders,
  }
}

let commands = 0

/** Types `tandem migrate` on the node. Its process id there is in /run/migrate.pid. */
export async function migrateOn(
  node: TestNode,
  ...options: string[]
): Promise<{ code: number | null; output: string }> {
  const log = `migrate-${++commands}.log`
  const script =
    'echo $$ >/run/migrate.pid; exec env -i PATH=/usr/local/sbin:/usr/sbin:/usr/bin HOME=/root tandem migrate "$@"'
  const child = spawnIn(node.host, ['sh', '-c', script, 'sh', ...options], log)
  const code = await new Promise<number | null>(resolve => child.on('exit', resolve))
  const output = readFileSync(join(node.host.dir, log), 'utf8')
  if (process.env.TANDEM_SHOW !== undefined) console.log(`${node.name}# tandem migrate ${options.join(' ')}\n${output}`)
  return { code, output }
}

/** Runs `script` on the node in place of passing it the order `end-heartbeat`, once. In the script, `pass` passes the order. */
export const interceptEnd = (node: TestNode, script: string): Promise<string> =>
  put(
    node,
    '/usr/local/sbin/perl',
    `#!/bin/bash
[[ $3 = */migrate.sock ]] || exec /usr/bin/perl "$@"
read -r order; args=("$@")
pass() { /usr/bin/perl "\${args[@]}" <<<"$order"; }
if [[ $order = *end-heartbeat* ]] && mkdir /run/intercepted 2>/dev/null; then ${script}; else pass; fi
`,
    '755',
  )
