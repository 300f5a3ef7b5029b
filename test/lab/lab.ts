/** Starts and controls two virtual machines (guests) with a DRBD kernel, by the command `lab` and its client library. */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'

export interface Ended {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
}

interface ExecOptions {
  readonly timeout?: number
  readonly input?: string
  readonly signal?: AbortSignal
  readonly onStdout?: (data: Buffer) => void
}

interface Client {
  exec(node: string, argv: readonly string[], options: ExecOptions & { dir: string }): Promise<Ended>
  control(
    request: { command: string; node?: string; network?: number | undefined },
    options: { dir: string },
  ): Promise<{ readonly nodes: readonly { readonly name: string; readonly state: string }[] }>
}

export type GuestName = 'n1' | 'n2'
export const guests: readonly GuestName[] = ['n1', 'n2']
export const other = (guest: GuestName): GuestName => (guest === 'n1' ? 'n2' : 'n1')

/** The two nodes, and the client or the third host of DRBD that some tests have. */
export type Machine = GuestName | 'client' | 'n3'

interface Equipment {
  /** The files of the guests. Default: those of this machine. */
  readonly root?: string
  readonly memoryMb?: number
  /** The size of /dev/ubdb. */
  readonly disk?: string
  /** Where on this machine the disks are kept. */
  readonly diskFolder?: string
  readonly hasClient?: boolean
  /** A third guest, n3. */
  readonly hasThird?: boolean
  /** The size of /dev/ubdc. Default: there is none. */
  readonly secondDisk?: string
}

export interface Lab {
  /** A folder on this machine that is removed at the end. */
  readonly dir: string
  /** Runs a shell command in a guest and returns its output. Throws if the exit code is not 0. */
  sh(guest: Machine, command: string, timeoutMs?: number): Promise<string>
  exec(guest: Machine, argv: readonly string[], options?: ExecOptions): Promise<Ended>
  /** Writes a file in a guest and syncs it to disk. */
  write(guest: Machine, path: string, text: string, mode?: string): Promise<void>
  /**
   * crash: power off without shutdown; start: power on; freeze and thaw: stop and continue the whole guest; cut and heal: disconnect
   * and connect all networks or one of them.
   */
  control(
    command: 'crash' | 'start' | 'freeze' | 'thaw' | 'cut' | 'heal',
    guest: Machine,
    network?: number,
  ): Promise<void>
  /** Like `crash`, but also for a guest that is off, or is just being reset. */
  switchOff(guest: GuestName): Promise<void>
  /** The kernel of the guest has begun a reset by softdog. User Mode Linux sometimes hangs there, after it has ended all processes. */
  isResetting(guest: GuestName): boolean
  isOff(guest: GuestName): Promise<boolean>
  /** Blocks until systemd has started everything. */
  untilReady(guest: GuestName): void
  /** Drops everything between the guests, or ends that. They still reach this machine and the management boards. */
  separate(is: boolean): void
  /** Reboots the guest in an orderly way. Resolves when it is up again. */
  reboot(guest: GuestName): Promise<void>
  /** Runs a program on this machine in the network of the guests. Passes on each line of output. Returns a function that ends it. */
  runOnNetwork(argv: readonly string[], onLine: (line: string) => void): (() => void) & { readonly pid: number }
  /** Replaces the rules of nftables in the network of the guests. */
  filter(rules: string): void
  /**
   * Starts a management board for each guest: that of n1 has the address 10.77.0.201, that of n2 10.77.0.202. Passes on each line of
   * its log. Returns false if the lab has no program for it.
   */
  startBoards(onLine: (line: string) => void): Promise<boolean>
  /** Gives the board of that guest a fault, such as `silent`; undefined: it works again. */
  breakBoard(guest: GuestName, fault: string | undefined): void
  close(): void
}

/** Whether the guests have the module of DRBD 9, and not that of 8.4. `LAB_MODULES` decides that. */
export const hasNine = async (lab: Lab): Promise<boolean> =>
  (await lab.sh('n1', 'modinfo -F version drbd')).startsWith('9')

/** Throws if this machine cannot run guests. */
export async function openLab(folder: string, equipment: Equipment = {}): Promise<Lab> {
  const { root = '/', disk = '64M', diskFolder = tmpdir(), hasClient, hasThird, secondDisk } = equipment
  const dir = mkdtempSync(join(diskFolder, 'tandem-lab-'))
  const env = { ...process.env, LAB_DIR: dir }
  const memory = ['--memory', `${equipment.memoryMb ?? 512}`]
  const { exec, control } = (await import(pathToFileURL(join(folder, 'client.mjs')).href)) as Client
  const runLab = (args: readonly string[], timeoutMs = 300_000): string => {
    const ran = spawnSync(join(folder, 'lab'), [...args], { env, encoding: 'utf8', timeout: timeoutMs })
    if (ran.status === 0) return ran.stdout
    throw new Error(`lab ${args.join(' ')}: ${ran.error?.message ?? `exit code ${ran.status}`} ${ran.stderr.trim()}`)
  }
  const run: Lab['exec'] = (guest, argv, options = {}) => exec(guest, argv, { timeout: 60_000, ...options, dir })
  try {
    runLab(['setup'])
    const names = [...guests, ...(hasThird ? ['n3'] : []), ...(hasClient ? ['client'] : [])].join()
    const parts = ['--names', names, '--root', root, '--disk', disk, ...(secondDisk ? ['--disk', secondDisk] : [])]
    runLab(['up', ...parts, ...memory, '--networks', '2', '--init', 'systemd', '--owner', String(process.pid)])
    for (const guest of guests) runLab(['wait', guest, 'ready'])
  } catch (error) {
    spawnSync(join(folder, 'lab'), ['down'], { env })
    throw error
  }
  const running = new Set<() => void>()
  const lab: Lab = {
    dir,
    async sh(guest, command, timeout = 180_000) {
      const { code, stdout, stderr } = await run(guest, ['sh', '-c', command], { timeout })
      if (code !== 0) throw new Error(`${guest}: ${command}: exit code ${code}\n${stdout}${stderr}`)
      return stdout.trim()
    },
    exec: run,
    async write(guest, path, text, mode = '644') {
      const command = `mkdir -p $(dirname ${path}) && cat >${path} && chmod ${mode} ${path} && sync ${path}`
      const { code, stderr } = await run(guest, ['sh', '-c', command], { input: text })
      if (code !== 0) throw new Error(`${guest}: ${path} cannot be written: ${stderr}`)
    },
    control: async (command, guest, network) => void (await control({ command, node: guest, network }, { dir })),
    async switchOff(guest) {
      while (!(await lab.isOff(guest))) {
        // Not awaited: if the reset comes first, `crash` fails only after 20 s, and the guest boots meanwhile.
        lab.control('crash', guest).catch(() => undefined)
        await new Promise(resolve => setTimeout(resolve, 200))
      }
    },
    isResetting(guest) {
      const text = readFileSync(join(dir, guest, 'console.log'), 'latin1')
      return text.lastIndexOf('softdog: Initiating system reboot') > text.lastIndexOf('LAB-BOOT')
    },
    async isOff(guest) {
      const { nodes } = await control({ command: 'status' }, { dir })
      return nodes.find(({ name }) => name === guest)!.state === 'off'
    },
    untilReady: guest => void runLab(['wait', guest, 'ready']),
    separate(is) {
      const ports = guests.flatMap(guest => [`${guest}-e0`, `${guest}-e1`])
      const isolate = (port: string): string => `ip link set ${port} type bridge_slave isolated ${is ? 'on' : 'off'}`
      runLab(['net', 'sh', '-c', ports.map(isolate).join(' && ')])
    },
    // Not spawnSync: the reboot takes long, and this process must handle other events meanwhile.
    reboot: guest =>
      new Promise((resolve, reject) => {
        const child = spawn(join(folder, 'lab'), ['reboot', guest], { env, stdio: 'ignore' })
        child.on('exit', code => (code === 0 ? resolve() : reject(new Error(`lab reboot ${guest}: ${code}`))))
        child.on('error', reject)
      }),
    runOnNetwork(argv, onLine) {
      const child = spawn(join(folder, 'lab'), ['net', ...argv], {
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
        detached: true, // its own process group, because the program is a child of `lab`
      })
      let rest = ''
      child.stdout.setEncoding('utf8')
      child.stdout.on('data', (text: string) => {
        const lines = (rest + text).split('\n')
        rest = lines.pop() ?? ''
        for (const line of lines) onLine(line)
      })
      const end = (): void => {
        if (!running.delete(end) || child.pid === undefined || child.exitCode !== null) return
        process.kill(-child.pid, 'SIGKILL')
      }
      running.add(end)
      return Object.assign(end, { pid: child.pid! })
    },
    filter: rules => void runLab(['net', 'nft', `flush ruleset\n${rules}`]),
    startBoards(onLine) {
      const program = join(folder, 'redfish.mjs')
      if (!existsSync(program)) return Promise.resolve(false)
      return new Promise(resolve => {
        lab.runOnNetwork([process.execPath, program], line => (line.startsWith('ready') ? resolve(true) : onLine(line)))
      })
    },
    breakBoard(guest, fault) {
      const file = join(dir, guest, 'board')
      if (fault === undefined) rmSync(file, { force: true })
      else writeFileSync(file, fault)
    },
    close() {
      for (const end of running) end()
      try {
        runLab(['down'])
      } catch {
        runLab(['down']) // the first attempt may time out on a busy machine
      }
      rmSync(dir, { recursive: true, force: true })
    },
  }
  return lab
}
