/** A cluster on simulated hosts with real sshd and tandemd, and a client that probes the service address every 10 ms. */
import { spawn } from 'node:child_process'
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { asUnit, launcher } from '../hosts/installed.ts'
import { type Observer, startObserver } from '../hosts/observer.ts'
import { ownSystem, shell } from '../hosts/ownSystem.ts'
import { nowMs, run, until } from '../hosts/shell.ts'
import { systemctl } from '../hosts/systemctl.ts'
import {
  configure,
  leased,
  type NodeTestbed,
  openNodes,
  port,
  powerLoss,
  powerOn,
  runs,
  type TestNode,
  untilStatus,
  well,
  wellButOpen,
} from '../integration/nodeTestbed.ts'
import { latestRelease, withRelease } from '../released/releases.ts'

export const forCluster = ['root', 'openssh-server']

const address = '10.77.0.100'
export const haresources = `alpha name=web ${address}/24/eth0 svc::web\n`
const common = `${leased}auto_failback off\nping 10.78.0.254\nucast eth0 10.77.0.1\nucast eth0 10.77.0.2\n`
export const pair = `${common}node alpha beta\n`
export const three = `${common}ucast eth0 10.77.0.3\nnode alpha beta gamma\nspare beta gamma\n`

export interface Typed {
  readonly code: number | null
  /** Standard output and standard error. */
  readonly output: string
}

export interface RunningCluster {
  readonly testbed: NodeTestbed
  readonly observer: Observer
  /**
   * Switches all hosts off and wipes them. Then starts the nodes that this ha.cf lists, with the group on alpha.
   * @param earlier these hosts get the last release.
   */
  reset(haCf: string, earlier?: readonly string[], authkeys?: string): Promise<void>
  /** Gives a host the last release, or the present code. That takes effect at its next boot. */
  install(name: string, release: 'earlier' | 'present'): void
  /** Switches a host on. tandemd starts if it is enabled. */
  boot(name: string): Promise<void>
  /** Replaces a host by a machine that has only the package. */
  exchange(name: string): Promise<void>
  /** Types a command on a host. `onOutput` gets all output so far. */
  type(name: string, command: string, onOutput?: (output: string) => void): Promise<Typed>
  read(name: string, file: string): string
  edit(name: string, file: string, edit: (text: string) => string): void
  /** Waits until the status is "all well" on these nodes. */
  untilWell(...names: string[]): Promise<void>
  /** Waits for an answer to a probe that is sent from now on. */
  untilServed(): Promise<void>
  /** The probes without an answer since `observer.forget()`, each of which stands for 10 ms. */
  lostProbes(): number
  close(): Promise<void>
}

/** node-ssh has no such key exchange, so the commands reach a host with this option through the ssh program. */
const postQuantum = '-o KexAlgorithms=sntrup761x25519-sha512@openssh.com'

const witnessOptions = / --config-dir .*/.exec(readFileSync('debian/tandem-witness@.service', 'utf8'))![0]

/** Takes the place of systemd for tandemd and tandem-witness@NAME. The file `enabled` survives a power loss. */
const tandemUnits = (testbed: NodeTestbed, { host }: TestNode) => ({
  each: `pid=/run/$unit.pid name=\${unit#*@}
    case $unit in
    tandemd) options= enabled=${host.dir}/enabled ;;
    tandem-witness@*) options="${witnessOptions.replaceAll('%i', '$name')}" ;;
    *) exit 1 ;;
    esac`,
  runs: 'kill -0 "$(cat $pid 2>/dev/null)" 2>/dev/null',
  start: `[ $unit = tandemd ] || mkdir -p /run/tandem-witness/$name /var/lib/tandem-witness/$name
    PATH=/run/own:$PATH # has the Node.js of the test
    runs || setsid -f ${asUnit.map(word => `'${word}'`).join(' ')} \\
      sh -c 'echo $$ >$0; exec ${launcher(testbed, 'tandemd')} "$@"' $pid $options </dev/null >>${host.dir}/$unit.log 2>&1
    until [ -s $pid ]; do sleep 0.05; done`,
  stop: 'if runs; then kill "$(cat $pid)"; fi; while runs; do sleep 0.1; done; rm -f $pid',
})

export async function openCluster(): Promise<RunningCluster> {
  const names = ['alpha', 'beta', 'gamma']
  const testbed = await openNodes([...names, 'client'])
  const nodes = names.map(testbed.node)
  await testbed.gateway()
  // One key pair serves as the host key of all hosts and as the key of root.
  await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', join(testbed.dir, 'key')])
  writeFileSync(join(testbed.dir, 'hosts'), nodes.map(({ name, host }) => `${host.address} ${name}\n`).join(''))
  const watched = nodes.map(({ name, host }) => ({ ...host, port: port(name, 'eth0') }))
  const client = testbed.node('client').host.place
  const observer = await startObserver(resolve('test/hosts/observer.pl'), client, testbed.lan, watched, 694, () => {})
  observer.probe(10, address)

  let withEarlier = new Set<string>()

  async function boot(name: string): Promise<void> {
    const node = testbed.node(name)
    const programs = withEarlier.has(name) ? withRelease(testbed, latestRelease) : testbed
    await powerOn(node)
    await ownSystem(programs, node)
    const script = `
      mkdir -p /var/lib/tandem /root/.ssh /run/sshd
      mount --bind ${node.stateDir} /var/lib/tandem
      rm -f /usr/bin/systemctl /root/.ssh/* /etc/hosts
      printf %s "$1" >/usr/bin/systemctl; chmod 755 /usr/bin/systemctl
      ln -s ${node.host.dir}/svc /etc/svc-knobs
      cd ${testbed.dir}
      cp hosts /etc/hosts; cp key /root/.ssh/id_ed25519; cp key.pub /root/.ssh/authorized_keys
      echo "* $(cat key.pub)" >/root/.ssh/known_hosts
      /usr/sbin/sshd -f /dev/null -h ${testbed.dir}/key -o StrictModes=no ${name === 'gamma' ? postQuantum : ''}`
    await shell(node, script, systemctl(tandemUnits(programs, node)))
    await testbed.heal(name)
    if (existsSync(join(node.host.dir, 'enabled'))) await shell(node, 'systemctl enable --now tandemd')
  }

  async function wipe(node: TestNode): Promise<void> {
    if (node.host.power) await powerLoss(testbed, node)
    rmSync(join(node.host.dir, 'enabled'), { force: true })
    writeFileSync(join(node.host.dir, 'tandemd.log'), '')
    for (const dir of [node.configDir, node.stateDir, join(node.host.dir, 'svc')]) {
      rmSync(dir, { recursive: true, force: true })
      mkdirSync(dir)
    }
    mkdirSync(join(node.configDir, 'resource.d'))
  }

  const path = (name: string, file: string): string => join(testbed.node(name).configDir, file)
  const cluster: RunningCluster = {
    testbed,
    observer,
    boot,
    install: (name, release) => void withEarlier[release === 'earlier' ? 'add' : 'delete'](name),
    async reset(haCf, earlier = [], authkeys) {
      withEarlier = new Set(earlier)
      await Promise.all(nodes.map(wipe))
      const members = nodes.filter(({ name }) => haCf.includes(name))
      for (const node of members) {
        configure(node, { haCf, haresources, authkeys })
        appendFileSync(join(node.host.dir, 'enabled'), '')
      }
      await Promise.all(names.map(boot))
      await untilStatus(testbed.node('alpha'), 'the start', runs('web', 'alpha'), 60_000)
      for (const node of members) await untilStatus(node, 'all well', wellButOpen, 60_000)
      await cluster.untilServed()
      observer.forget()
    },
    exchange: name => wipe(testbed.node(name)).then(() => boot(name)),
    type(name, command, onOutput) {
      const inHost = ['-t', `${testbed.node(name).host.power!.init}`, '-m', '-u', '-i', '-n', '-p', '--']
      const env = { PATH: process.env['PATH'], HOME: '/root' }
      const child = spawn('nsenter', [...inHost, 'sh', '-c', `${command} 2>&1`], {
        env,
        stdio: ['ignore', 'pipe', 'ignore'],
      })
      let output = ''
      child.stdout.on('data', data => {
        output += data
        onOutput?.(output)
      })
      return new Promise(resolve => child.on('close', code => resolve({ code, output })))
    },
    read: (name, file) => readFileSync(path(name, file), 'utf8'),
    edit: (name, file, edit) => writeFileSync(path(name, file), edit(cluster.read(name, file))),
    async untilWell(...wanted) {
      for (const name of wanted) await untilStatus(testbed.node(name), 'all well', well, 60_000)
    },
    async untilServed() {
      const sinceMs = nowMs()
      await until('an answer of the service', 60_000, () => (observer.answers.at(-1)?.askedMs ?? 0) > sinceMs)
    },
    lostProbes() {
      const answered = [...new Set(observer.answers.map(({ question }) => question))].sort((a, b) => a - b)
      return answered.at(-1)! - answered[0]! + 1 - answered.length
    },
    close: () => observer.close().finally(testbed.close),
  }
  return cluster
}
