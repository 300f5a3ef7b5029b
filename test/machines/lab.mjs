// Command line of the lab, see README.md.
import { execFile, spawn, spawnSync } from 'node:child_process'
import crypto from 'node:crypto'
import fs from 'node:fs'
import path from 'node:path'
import { parseArgs, promisify } from 'node:util'
import { control, exec, LabError, labDir } from './client.mjs'

const USAGE = `usage: lab COMMAND
  up [N] [options]     boot N guests (default 2: n1, n2) and wait until they take commands
     --memory MB       memory per guest, allocated as used (default 512)
     --disk SIZE       empty disk /dev/ubdb, /dev/ubdc.. per guest; repeatable (default 128M)
     --networks K      cluster networks eth0.. (default 1): 10.77.<k>.<i>/24
     --names A,B       host names
     --root DIR        root tree to boot (default /: the guests see this machine's files)
     --init WHAT       plain (default), systemd, or a path in the root tree
     --owner PID       take the lab down when this process has gone
  exec NODE CMD...     run a command in a guest: stdin, stdout, stderr, exit code
                       (125: no such guest, guest off, guest died meanwhile)
  crash NODE           power loss
  start NODE           switch on again, system disk and disks as they were
  reboot NODE          orderly reboot, wait for it
  freeze/thaw NODE     stop/continue all of a guest (hung machine)
  cut NODE [K]         disconnect from network K or all; the guest keeps its carrier
  heal NODE [K]        connect again
  wait NODE STATE [B]  until the guest is running or off (60 s at most), or has
                       started everything under systemd (STATE ready); B: has
                       been booted B times or more (see status --json)
  status [--json]      what is there
  console NODE         console output
  net CMD...           run a command in the network namespace of the lab (10.77.<k>.254)
  setup                only install what is missing
  down                 power off, remove everything
The lab is in $LAB_DIR (default \${TMPDIR:-/tmp}/lab-<uid>).
`
const dir = labDir()
/** @param {string} text */
const say = text => process.stdout.write(`${text}\n`)

// --------------------------------------------------------------------- setup
const TOOLS = [
  // what must exist -> package
  ['linux.uml', 'user-mode-linux'],
  ['drbdadm', 'drbd-utils'],
  ['mkfs.ext4', 'e2fsprogs'],
  ['ip', 'iproute2'],
  ['unshare', 'util-linux'],
  ['setpriv', 'util-linux'],
  ['taskset', 'util-linux'],
  ['perl', 'perl-base'],
  ['modprobe', 'kmod'],
]
const SEARCH = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin']
/** @param {string} tool */
const which = tool => SEARCH.map(d => path.join(d, tool)).find(f => fs.existsSync(f))
/** On such a processor, the kernel of the guests needs wholeRegisters.c. */
const hasAmx = () => /\bamx_tile\b/.test(fs.readFileSync('/proc/cpuinfo', 'utf8'))

function setup() {
  const missing = new Set(TOOLS.filter(([tool]) => !which(tool)).map(([, pkg]) => pkg))
  if (process.env.LAB_KERNEL) missing.delete('user-mode-linux')
  if (hasAmx() && !(which('gcc') && fs.existsSync('/usr/include/dlfcn.h'))) missing.add('gcc').add('libc6-dev')
  if (!missing.size) return
  const apt = (...args) =>
    spawnSync('apt-get', args, {
      stdio: ['ignore', 2, 2],
      env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    }).status === 0
  const install = () => apt('install', '-y', '-qq', '--no-install-recommends', ...missing)
  if (!install() && !(apt('update', '-qq') && install())) throw new LabError(`cannot install ${[...missing].join(' ')}`)
}

function kernel() {
  const file = process.env.LAB_KERNEL || which('linux.uml')
  const release = spawnSync(file, ['--version'], { encoding: 'utf8' }).stdout.trim()
  const modules = path.join(process.env.LAB_MODULES || '/usr/lib/uml/modules', release)
  if (!fs.existsSync(modules)) throw new LabError(`no kernel modules in ${modules}`)
  return { kernel: file, modules }
}

/** @param {string} library */
function buildPreload(library) {
  const source = path.join(import.meta.dirname, 'wholeRegisters.c')
  // "now": to bind a function at its first call saves all registers on the small stack of the kernel.
  const gcc = spawnSync(which('gcc'), ['-O2', '-shared', '-fPIC', '-Wl,-z,now', '-o', library, source], {
    encoding: 'utf8',
  })
  if (gcc.status !== 0) throw new LabError(`cannot compile ${source}: ${gcc.error?.message ?? gcc.stderr}`)
}

// ------------------------------------------------------------------------ up
function allowedCpus() {
  const list = /Cpus_allowed_list:\s*(\S+)/.exec(fs.readFileSync('/proc/self/status', 'utf8'))[1]
  return list.split(',').flatMap(range => {
    const [from, to = from] = range.split('-').map(Number)
    return Array.from({ length: to - from + 1 }, (_, i) => from + i)
  })
}
/** @param {string} size */
function bytes(size) {
  const m = /^(\d+)([KMG]?)$/i.exec(size)
  if (!m) throw new LabError(`size ${size}: use for example 128M`)
  return Number(m[1]) * 1024 ** ' KMG'.indexOf(m[2].toUpperCase() || ' ')
}
/**
 * @param {string} file
 * @param {number} size
 */
function sparse(file, size) {
  const fd = fs.openSync(file, 'w')
  fs.ftruncateSync(fd, size)
  fs.closeSync(fd)
}
const running = async () => {
  try {
    return await control({ command: 'status' }, { timeout: 5000 })
  } catch {
    return null
  }
}
function removeLab() {
  if (!fs.existsSync(dir)) return
  if (fs.readdirSync(dir).length && !fs.existsSync(path.join(dir, 'lab.json'))) {
    throw new LabError(`${dir} exists and is no lab: not touched`)
  }
  fs.rmSync(dir, { recursive: true, force: true })
}

/** @param {string[]} args */
async function up(args) {
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      memory: { type: 'string', default: '512' },
      disk: { type: 'string', multiple: true, default: ['128M'] },
      networks: { type: 'string', default: '1' },
      names: { type: 'string' },
      root: { type: 'string', default: '/' },
      init: { type: 'string', default: 'plain' },
      owner: { type: 'string' },
    },
  })
  const names = values.names
    ? values.names.split(',')
    : Array.from({ length: Number(positionals[0] ?? 2) }, (_, i) => `n${i + 1}`)
  if (!names.length || names.length > 99 || names.some(n => !/^[a-z][a-z0-9-]{0,9}$/.test(n))) {
    throw new LabError('guest names: 1 to 10 of a-z 0-9 -')
  }
  if (process.getuid() !== 0) throw new LabError('must be root (network namespaces, tap devices, mounts)')
  if (process.arch !== 'x64') throw new LabError('the guests run only on x86-64')
  if (dir.length > 80 || /[\s,=]/.test(dir))
    throw new LabError(`LAB_DIR ${dir}: too long (80), or with space, comma, =`)
  if (await running()) throw new LabError(`a lab is up in ${dir}`)
  removeLab()
  setup()

  const config = {
    ...kernel(),
    preload: hasAmx() ? path.join(dir, 'wholeRegisters.so') : undefined,
    networks: Number(values.networks),
    memory: Number(values.memory),
    disks: values.disk.map(bytes),
    root: fs.realpathSync(values.root),
    init: values.init === 'systemd' ? '/lib/systemd/systemd' : values.init,
    cpus: allowedCpus(),
    owner: values.owner ? Number(values.owner) : null,
    nodes: names.map(name => ({ name, machineId: crypto.randomBytes(16).toString('hex') })),
  }
  fs.mkdirSync(path.join(dir, 'share'), { recursive: true })
  fs.writeFileSync(path.join(dir, 'lab.json'), JSON.stringify(config, null, 1))
  if (config.preload) buildPreload(config.preload)
  await Promise.all(
    names.map(async name => {
      const nodeDir = path.join(dir, name)
      fs.mkdirSync(nodeDir)
      for (const [d, size] of config.disks.entries()) sparse(path.join(nodeDir, `disk${d}.img`), size)
      const system = path.join(nodeDir, 'system.img')
      sparse(system, bytes('8G'))
      await promisify(execFile)(which('mkfs.ext4'), [
        '-q',
        '-F',
        '-m0',
        '-E',
        'lazy_itable_init=1,lazy_journal_init=1,nodiscard',
        '-J',
        'size=16',
        '-N',
        '262144',
        system,
      ])
    }),
  )

  const logFile = path.join(dir, 'daemon.log')
  const log = fs.openSync(logFile, 'a')
  const daemon = spawn(
    which('unshare'),
    ['--net', '--', process.execPath, path.join(import.meta.dirname, 'daemon.mjs'), dir],
    { detached: true, stdio: ['ignore', log, log], cwd: '/', env: { ...process.env, PATH: SEARCH.join(':') } },
  )
  daemon.unref()
  let dead = false
  daemon.on('exit', () => {
    dead = true
  })
  for (const end = Date.now() + 15000; !(await running());) {
    if (dead || Date.now() > end) throw new LabError(`lab daemon did not start:\n${fs.readFileSync(logFile, 'utf8')}`)
    await new Promise(r => setTimeout(r, 10))
  }
  await Promise.all(names.map(start))
  await status([])
}

/**
 * Switches a guest on and waits until it takes commands, with systemd until that has started everything.
 * @param {string} node
 */
async function start(node) {
  await control({ command: 'start', node })
  return ready(node)
}
/**
 * @param {string} node
 * @param {number} boots
 */
async function ready(node, boots = 0) {
  await control({ command: 'wait', node, boots })
  const { init } = JSON.parse(fs.readFileSync(path.join(dir, 'lab.json'), 'utf8'))
  if (!init.endsWith('systemd')) return
  // On a busy machine, the first boot takes minutes.
  for (const end = Date.now() + 300000; ;) {
    const r = await exec(node, ['systemctl', 'is-system-running'], { timeout: 120000 })
    if (/^(running|degraded|maintenance)/.test(r.stdout)) return
    if (Date.now() > end) throw new LabError(`${node}: systemd does not get ready: ${r.stdout}${r.stderr}`)
    await new Promise(f => setTimeout(f, 250))
  }
}

async function down() {
  const lab = await running()
  if (lab) {
    await control({ command: 'down' })
    for (const end = Date.now() + 15000; Date.now() < end;) {
      try {
        process.kill(lab.pid, 0)
      } catch {
        break
      }
      await new Promise(r => setTimeout(r, 10))
    }
  }
  removeLab()
}

// -------------------------------------------------------------- other commands
/** @param {string[]} args */
async function status(args) {
  const lab = await control({ command: 'status' })
  if (args.includes('--json')) return void say(JSON.stringify(lab, null, 1))
  for (const n of lab.nodes) {
    say(
      `${n.name.padEnd(10)} ${n.state.padEnd(8)} ${n.addresses.join(' ')}${n.cut.length ? `  cut ${n.cut}` : ''}` +
        `${n.bootSeconds ? `  booted in ${n.bootSeconds.toFixed(1)} s` : ''}${n.failure ? `  ${n.failure}` : ''}`,
    )
  }
}

/** @param {string[]} words */
async function run([node, ...argv]) {
  if (!node || !argv.length) throw new LabError('exec NODE CMD...')
  const kill = new AbortController()
  for (const s of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(s, () => kill.abort())
  const result = await exec(node, argv, {
    input: process.stdin,
    signal: kill.signal,
    onStdout: d => process.stdout.write(d),
    onStderr: d => process.stderr.write(d),
  })
  process.stdin.destroy()
  return result.code
}

/** @param {string} node */
async function reboot(node) {
  const { boots } = (await control({ command: 'status' })).nodes.find(n => n.name === node) ?? {}
  const systemd = (await exec(node, ['test', '-d', '/run/systemd/system'])).code === 0
  // The guest may be gone before it answers.
  await exec(node, systemd ? ['systemctl', 'reboot'] : ['sh', '-c', 'sync; reboot -f']).catch(() => {})
  await ready(node, boots + 1)
}

/** @param {string[]} words */
async function main([command, ...args]) {
  const [node, argument] = args
  const network = argument === undefined ? undefined : Number(argument)
  switch (command) {
    case 'up':
      return up(args)
    case 'down':
      return down()
    case 'setup':
      return setup()
    case 'exec':
      return run(args)
    case 'status':
      return status(args)
    case 'reboot':
      return reboot(node)
    case 'start':
      return start(node)
    case 'crash':
    case 'freeze':
    case 'thaw':
      return void (await control({ command, node }))
    case 'cut':
    case 'heal':
      return void (await control({ command, node, network }))
    case 'wait':
      if (argument === 'ready') return ready(node, Number(args[2] ?? 0))
      return void (await control({ command, node, state: argument, boots: Number(args[2] ?? 0) }))
    case 'console':
      return void say(fs.readFileSync(path.join(dir, node, 'console.log'), 'utf8'))
    case 'net': {
      const { pid } = await control({ command: 'status' })
      return spawnSync('nsenter', ['-t', String(pid), '-n', '--', ...args], { stdio: 'inherit' }).status ?? 125
    }
    default:
      process.stderr.write(USAGE)
      return command === undefined || command === 'help' || command === '--help' ? 0 : 2
  }
}

main(process.argv.slice(2)).then(
  code => {
    process.exitCode = code ?? 0
  },
  e => {
    process.stderr.write(`lab: ${e instanceof LabError ? e.message : e.stack}\n`)
    process.exitCode = 125
    process.stdin.destroy()
  },
)
