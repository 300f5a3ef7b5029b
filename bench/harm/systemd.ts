/** Hosts that are containers with a real systemd, the Debian package of Tandem or of keepalived, and its units. */
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { basename } from 'node:path'
import { type Host, powerOff, runIn } from '../../test/hosts/host.ts'
import { procLink } from '../../test/hosts/processes.ts'
import { endSignals } from '../../test/hosts/setup.ts'
import { run, until } from '../../test/hosts/shell.ts'
import { type Container, startContainer } from '../../test/recipes/nspawn.ts'
import { type Contender, toInstall } from '../products/contender.ts'
import { configuration } from '../products/keepalived.ts'
import { hasService, writeSetupFiles } from '../products/tandem.ts'
import type { Player, Site } from './players.ts'

const limitMs = 300_000

/** Runs shell commands with the environment of a server, not with that of the bench. */
const shell = (host: Host, script: string): Promise<string> =>
  runIn(host, ['/usr/bin/env', '-i', 'PATH=/usr/sbin:/usr/bin', 'sh', '-ec', script], limitMs)

const startWebServer = 'systemd-run --quiet --property=Type=forking /share/demo/resource.d/demo-web start'

/** The bench reads the state of keepalived from this log. Its unit would not start it again after a kill. */
const dropIn = (log: string): string =>
  `[Unit]\nStartLimitIntervalSec=0\n[Service]\nRestart=always\nStandardOutput=append:/host/${log}\nExecStartPre=truncate --size=0 /host/${log}\n`

/** Writes the files of the player to the folder of the host, which the container sees as /host. Returns the script that installs them. */
function installScript(root: string, { tandem, contender }: Player, host: Host, all: readonly Host[]): string {
  if (tandem) {
    writeSetupFiles(root, host, all, tandem.choices)
    return `[ -e /usr/sbin/tandem ] || dpkg -i /share/${basename(tandem.tree)}/tandem_*.deb
      cp -a /host/ha.d /etc
      ${hasService(tandem.choices) ? '' : startWebServer}`
  }
  // keepalived 2.3 refuses a script behind the link /bin.
  writeFileSync(`${host.dir}/keepalived.conf`, configuration(undefined, '/usr/bin/bash'))
  writeFileSync(`${host.dir}/bench.conf`, dropIn(contender.log))
  return `systemctl disable --quiet keepalived
    cp /host/keepalived.conf /etc/keepalived
    install -D -m 644 -t /etc/systemd/system/keepalived.service.d /host/bench.conf
    echo 'DAEMON_ARGS="--log-console --no-syslog"' >/etc/default/keepalived
    systemctl daemon-reload
    ${startWebServer}`
}

/** The tree of an older commit has no node_modules, and others may be running its programs. So its package is built in a copy. */
async function buildPackage(root: string, tree: string, out: string): Promise<void> {
  const source = tree === root ? root : `${out}-source`
  if (source !== root) {
    cpSync(tree, source, { recursive: true, verbatimSymlinks: true })
    symlinkSync(`${root}/node_modules`, `${source}/node_modules`)
  }
  await run([process.execPath, `${source}/scripts/deb.mjs`, '--out', out], '', limitMs)
}

/** These bring scripts/steps.mjs, whose handlers would end this process at a signal before it has cleaned up. */
export async function loadDebianTools() {
  const own = endSignals.flatMap(name => process.listeners(name))
  const tools = { ...(await import('../../scripts/debSystem.mjs')), ...(await import('../../test/recipes/debian.ts')) }
  for (const name of endSignals)
    for (const handler of process.listeners(name)) if (!own.includes(handler)) process.off(name, handler)
  return tools
}

export async function openSystemd(root: string, say: (text: string) => void): Promise<Site> {
  const obstacle = await toInstall({ 'systemd-nspawn': 'systemd-container', mmdebstrap: 'mmdebstrap' })
  if (obstacle !== undefined) throw new Error(`--systemd: ${obstacle}`)
  say('preparing Debian for the containers; the first time takes a minute or more')
  const { debianWith, diskFolder } = await loadDebianTools()
  const debian = debianWith(['keepalived'])
  const dir = mkdtempSync(`${diskFolder()}/tandem-containers-`)
  mkdirSync(`${dir}/share`)
  cpSync(`${root}/etc-examples/demo`, `${dir}/share/demo`, { recursive: true })
  const built = new Set<string>()
  const running = new Map<Host, Container>()
  let isClosed = false

  /** Puts a container in the place of the simulated host, which keeps its network. */
  async function boot(host: Host, name: string): Promise<void> {
    powerOff(host)
    await running.get(host)?.end()
    if (isClosed) throw new Error('the bench ends')
    // A server may lock memory.
    const more = ['--capability=CAP_IPC_LOCK', `--bind=${host.dir}:/host`]
    const container = startContainer({ tree: debian, dir, name, hostname: host.name, netns: host.place.netns, more })
    running.set(host, container)
    const { nspawn } = container
    await until(`systemd on ${name}`, limitMs, () => {
      if (nspawn.exitCode !== null) throw new Error(`systemd-nspawn has ended with ${nspawn.exitCode}`)
      return container.init() !== undefined
    })
    const init = container.init()!
    host.power = { unshare: nspawn, init, pidns: procLink(init, 'ns/pid')!, entered: [] }
    await shell(host, 'until systemctl is-active --quiet multi-user.target; do sleep 0.2; done')
  }

  async function place(player: Player): Promise<Contender> {
    const { name, tandem, contender } = player
    if (tandem && !built.has(tandem.tree)) {
      await buildPackage(root, tandem.tree, `${dir}/share/${basename(tandem.tree)}`)
      built.add(tandem.tree)
    }
    const unit = tandem ? 'tandemd' : 'keepalived'
    const program = tandem ? '/usr/lib/tandem/bin/tandemd' : '/usr/sbin/keepalived'
    const journal = `systemd-run --quiet --property=StandardOutput=append:/host/${contender.log} \\
      journalctl --follow --lines=0 --output=short-precise`
    const kill = `kill --signal=KILL --kill-whom=${tandem ? 'main' : 'all'}`
    return {
      ...contender,
      async start(host, all) {
        await boot(host, `${name}-${host.name}`)
        await shell(
          host,
          `${installScript(root, player, host, all)}\n${tandem ? journal : ''}\nsystemctl start ${unit}`,
        )
      },
      order: (host, order) => shell(host, `systemctl ${order === 'kill' ? kill : order} ${unit}`),
      // systemd goes on trying, and each start fails until the next boot.
      release: host => shell(host, `mount --bind /usr/bin/false ${program}`),
    }
  }

  async function close(): Promise<void> {
    isClosed = true
    await Promise.allSettled([...running.values()].map(container => container.end()))
    rmSync(dir, { recursive: true, force: true })
  }
  return { place, close }
}
