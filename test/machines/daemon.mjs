// Lab daemon: owns one lab. It runs in a network namespace of its own (made by
// `unshare --net` in lab.mjs), which holds the bridges and tap devices, starts
// the guests as its children, and relays command connections to their agents.
// Everything vanishes with it: guests (pid namespaces with --kill-child), taps,
// bridges.  argv: <lab directory>; configuration in <lab directory>/lab.json.
import { spawn, spawnSync } from 'node:child_process'
import fs from 'node:fs'
import net from 'node:net'
import path from 'node:path'
import { frame } from './client.mjs'

/**
 * @typedef {object} Guest
 * @property {string} name
 * @property {number} index the last number of its addresses
 * @property {string} machineId
 * @property {'off' | 'booting' | 'running'} state
 * @property {number} since when it got this state
 * @property {number} boots
 * @property {number} reboots
 * @property {number | string | null} exit the exit code or signal of its last kernel
 * @property {string | null} failure
 * @property {number | null} bootSeconds
 * @property {boolean} frozen
 * @property {import('node:child_process').ChildProcess | null} child
 * @property {Set<number>} cut the networks from which it is cut off
 * @property {(() => void)[]} waiters
 * @property {Set<net.Socket>} connections
 */

const dir = process.argv[2]
const here = import.meta.dirname
const config = JSON.parse(fs.readFileSync(path.join(dir, 'lab.json'), 'utf8'))
const log = text => fs.writeSync(2, `${new Date().toISOString()} ${text}\n`)
/** @type {Map<string, Guest>} */
const nodes = new Map()
let stopping = false

/** @param {string[]} lines */
function ip(lines) {
  const result = spawnSync('ip', ['-batch', '-'], { input: `${lines.join('\n')}\n`, encoding: 'utf8' })
  if (result.status !== 0) throw new Error(`ip: ${result.stderr.trim()}`)
}

// ------------------------------------------------------------------- network
// Per cluster network k a bridge br<k> with address 10.77.<k>.254; guest i has
// 10.77.<k>.<i> on eth<k>. The management bridge is mgmt, 169.254.77.0/24.
const tapName = (node, k) => `${node.name}-e${k}`.slice(-15)
const mgmtTap = node => `${node.name}-m`.slice(-15)
const hex2 = n => n.toString(16).padStart(2, '0')
const mac = (node, k) => `02:4c:42:00:${hex2(k)}:${hex2(node.index)}`

function buildNetwork() {
  const lines = [
    'link set lo up',
    'link add mgmt type bridge',
    'addr add 169.254.77.254/24 dev mgmt',
    'link set mgmt up',
  ]
  for (let k = 0; k < config.networks; k++) {
    // An address of its own: otherwise a bridge has that of a port, and another one when that port is cut.
    lines.push(
      `link add br${k} address 02:4c:42:00:${hex2(k)}:fe type bridge`,
      `addr add 10.77.${k}.254/24 dev br${k}`,
      `link set br${k} up`,
    )
  }
  for (const node of nodes.values()) {
    lines.push(`tuntap add ${mgmtTap(node)} mode tap`, `link set ${mgmtTap(node)} master mgmt up`)
    lines.push(`neigh add 169.254.77.${node.index} lladdr ${mac(node, 255)} dev mgmt nud permanent`)
    for (let k = 0; k < config.networks; k++) {
      lines.push(`tuntap add ${tapName(node, k)} mode tap`, `link set ${tapName(node, k)} master br${k} up`)
    }
  }
  ip(lines)
  // A cut port still belongs to this namespace: without this the host would hear, on its own addresses, guests that are cut off.
  fs.writeFileSync('/proc/sys/net/ipv4/conf/all/rp_filter', '1')
}

/**
 * Cut: the port leaves the bridge. The guest keeps its carrier, packets are lost silently.
 * @param {Guest} node
 * @param {number | undefined} network
 * @param {boolean} connected
 */
function setLinks(node, network, connected) {
  const wanted = network === undefined ? [...Array(config.networks).keys()] : [network]
  const lines = []
  for (const k of wanted) {
    if (!(k >= 0 && k < config.networks)) throw new Error(`no network ${k}`)
    lines.push(connected ? `link set ${tapName(node, k)} master br${k}` : `link set ${tapName(node, k)} nomaster`)
    if (connected) node.cut.delete(k)
    else node.cut.add(k)
  }
  ip(lines)
}

// -------------------------------------------------------------------- guests
/** @param {Guest} node */
function kernelArguments(node) {
  const { name, index } = node
  const nodeDir = path.join(dir, name)
  const networks = [...Array(config.networks).keys()]
  const vec = (n, tap, address) => `vec${n}:transport=tap,ifname=${tap},mac=${address},depth=128,gro=1`
  return [
    `mem=${config.memory}M`,
    'root=/dev/root',
    'rootfstype=hostfs',
    'rootflags=/',
    'ro',
    `init=${path.join(here, 'guest-init')}`,
    `ubd0=${path.join(nodeDir, 'system.img')}`,
    ...config.disks.map((_, d) => `ubd${d + 1}=${path.join(nodeDir, `disk${d}.img`)}`),
    ...networks.map(k => vec(k, tapName(node, k), mac(node, k))),
    vec(config.networks, mgmtTap(node), mac(node, 255)),
    'con=null',
    'con0=fd:0,fd:1',
    'ssl=null',
    `umid=uml`,
    `uml_dir=${nodeDir}`,
    // noreboot: the kernel would restart by executing itself, with its tap
    // descriptors still open (and hence busy). It ends, and we start it again.
    'quiet',
    'printk.time=1',
    'noreboot',
    'pty.legacy_count=0',
    // Boot time: no delay loop calibration, no RAID6/XOR benchmarks, no btrfs.
    // harddog: /dev/watchdog shall be that of softdog.
    'lpj=40000000',
    'initcall_blacklist=raid6_select_algo,calibrate_xor_blocks,init_btrfs_fs,init_zswap,harddog_miscdev_init',
    `lab.name=${name}`,
    `lab.init=${config.init}`,
    `lab.modules=${config.modules}`,
    `lab.root=${config.root}`,
    `lab.share=${path.join(dir, 'share')}`,
    `lab.machineid=${node.machineId}`,
    `lab.addr=${networks.map(k => `10.77.${k}.${index}/24`).join(',')}`,
    `lab.mgmt=169.254.77.${index}/24`,
    `lab.hosts=${[...nodes.values()].flatMap(n => networks.map(k => `${n.name}${k ? `-e${k}` : ''}=10.77.${k}.${n.index}`)).join(',')}`,
  ]
}

/**
 * @param {Guest} node
 * @param {Guest['state']} state
 */
function setState(node, state) {
  if (node.state === state) return
  log(`${node.name}: ${node.state} -> ${state}`)
  node.state = state
  node.since = Date.now()
  if (state !== 'running') for (const s of node.connections) s.destroy()
  const waiters = node.waiters
  node.waiters = []
  for (const w of waiters) w()
}

/** @param {Guest} node */
function startNode(node) {
  if (node.child) throw new Error(`${node.name} is already on`)
  const nodeDir = path.join(dir, node.name)
  fs.rmSync(path.join(nodeDir, 'uml'), { recursive: true, force: true })
  const consoleLog = fs.openSync(path.join(nodeDir, 'console.log'), 'a')
  const cpu = config.cpus[(node.index - 1) % config.cpus.length]
  // A pid namespace per guest: SIGKILL to its first process takes the kernel
  // and all the processes that carry guest user space down at one stroke. One
  // CPU per guest: a UML kernel is uniprocessor and switches between its
  // processes at every system call, which is twice as fast without migration.
  const child = spawn(
    'setpriv',
    [
      '--pdeathsig',
      'KILL',
      'unshare',
      '--pid',
      '--mount',
      '--fork',
      '--kill-child=KILL',
      '--mount-proc',
      '--',
      'taskset',
      '-c',
      String(cpu),
      config.kernel,
      ...kernelArguments(node),
    ],
    {
      cwd: nodeDir,
      stdio: ['pipe', 'pipe', consoleLog],
      env: { PATH: process.env.PATH, TMPDIR: '/dev/shm', LD_PRELOAD: config.preload },
    },
  )
  node.child = child
  node.exit = null
  node.failure = null
  node.frozen = false
  setState(node, 'booting')
  let line = ''
  let poweredOff = false
  child.stdout.on('data', chunk => {
    fs.writeSync(consoleLog, chunk)
    line += chunk.toString('latin1')
    const lines = line.split(/\r?\n/)
    line = lines.pop().slice(-2000)
    for (const l of lines) {
      if (/reboot: (Power down|System halted)/.test(l)) poweredOff = true
      // After a panic the kernel does not end by itself.
      if (node.state === 'booting' && l.includes('Kernel panic')) {
        node.failure = l
        child.kill('SIGKILL')
      }
      const m = /LAB-(BOOT|READY|FAIL) (.*)/.exec(l)
      if (!m) continue
      if (m[1] === 'BOOT') node.boots++
      else if (m[1] === 'READY') {
        node.bootSeconds = (Date.now() - node.since) / 1000
        setState(node, 'running')
      } else {
        node.failure = m[2]
        log(`${node.name}: ${m[2]}`)
      }
    }
  })
  child.on('error', e => {
    node.failure = e.message
    log(`${node.name}: ${e.message}`)
  })
  child.on('close', (code, signal) => {
    fs.closeSync(consoleLog)
    node.child = null
    node.exit = signal || code
    setState(node, 'off')
    // An orderly end that was no power off: reboot (command, watchdog, sysrq).
    if (code === 0 && !poweredOff && !node.failure && node.reboots++ < 100 && !stopping) {
      log(`${node.name}: reboots`)
      startNode(node)
    }
  })
}

const stateChange = node => new Promise(resolve => node.waiters.push(resolve))
/**
 * @param {Guest} node
 * @param {Guest['state']} wanted
 * @param {number} seconds
 */
async function waitFor(node, wanted, seconds, boots = 0) {
  const end = Date.now() + seconds * 1000
  while (node.state !== wanted || node.boots < boots) {
    if (wanted === 'running' && node.state === 'off') {
      throw new Error(
        `${node.name} did not boot: ${node.failure || `kernel ended (${node.exit})`}, see its console.log`,
      )
    }
    const left = end - Date.now()
    if (left <= 0)
      throw new Error(
        `${node.name} is ${node.state}${boots ? ` (boot ${node.boots})` : ''}, not ${wanted}, after ${seconds} s`,
      )
    let timer
    await Promise.race([
      stateChange(node),
      new Promise(r => {
        timer = setTimeout(r, left)
      }),
    ])
    clearTimeout(timer)
  }
}

/**
 * The UML kernel process itself: the only child of unshare (which setpriv has become).
 * @param {Guest} node
 */
function kernelPid(node) {
  const pid = node.child.pid
  return Number(fs.readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ')[0])
}

/** @param {Guest} node */
async function crash(node) {
  if (!node.child) return
  process.kill(kernelPid(node) || node.child.pid, 'SIGKILL') // no kernel yet during a reset: 0 would end the whole lab
  await waitFor(node, 'off', 20)
}

// --------------------------------------------------------------------- relay
/** @param {Guest} node */
function relay(node) {
  net
    .createServer({ allowHalfOpen: true }, client => {
      client.on('error', () => client.destroy())
      if (node.state !== 'running') return client.end(frame('F', `guest is ${node.state}`))
      const guest = net.connect({ host: `169.254.77.${node.index}`, port: 7, allowHalfOpen: true, noDelay: true })
      for (const [from, to] of [
        [client, guest],
        [guest, client],
      ]) {
        node.connections.add(from)
        from.on('error', () => from.destroy())
        from.on('close', () => {
          node.connections.delete(from)
          to.destroy()
        })
      }
      client.on('end', () => guest.destroy())
      client.pipe(guest)
      guest.pipe(client)
    })
    .listen(path.join(dir, node.name, 'exec.sock'))
}

// ------------------------------------------------------------------- control
/** @param {Guest} node */
function describe(node) {
  return {
    name: node.name,
    state: node.frozen && node.state !== 'off' ? 'frozen' : node.state,
    cut: [...node.cut],
    boots: node.boots,
    bootSeconds: node.bootSeconds,
    exit: node.exit,
    failure: node.failure,
    pid: node.child?.pid ?? null,
    addresses: [...Array(config.networks).keys()].map(k => `10.77.${k}.${node.index}`),
  }
}
/** @param {string} name */
const find = name => {
  const node = nodes.get(name)
  if (!node) throw new Error(`no guest ${name}`)
  return node
}
const commands = {
  status: () => ({ pid: process.pid, dir, nodes: [...nodes.values()].map(describe) }),
  async start({ node, seconds = 60 }) {
    startNode(find(node))
    await waitFor(find(node), 'running', seconds)
    return describe(find(node))
  },
  async wait({ node, state = 'running', boots = 0, seconds = 60 }) {
    await waitFor(find(node), state, seconds, boots)
    return describe(find(node))
  },
  async crash({ node }) {
    await crash(find(node))
    return describe(find(node))
  },
  cut({ node, network }) {
    setLinks(find(node), network, false)
    return describe(find(node))
  },
  heal({ node, network }) {
    setLinks(find(node), network, true)
    return describe(find(node))
  },
  freeze({ node }) {
    const n = find(node)
    process.kill(kernelPid(n), 'SIGSTOP')
    n.frozen = true
    return describe(n)
  },
  thaw({ node }) {
    const n = find(node)
    process.kill(kernelPid(n), 'SIGCONT')
    n.frozen = false
    return describe(n)
  },
  async down() {
    stopping = true
    await Promise.all([...nodes.values()].map(crash))
    setTimeout(() => process.exit(0), 20)
    return {}
  },
}

const server = net.createServer({ allowHalfOpen: true }, socket => {
  let text = ''
  socket.setEncoding('utf8')
  socket.on('error', () => {})
  socket.on('data', chunk => {
    text += chunk
  })
  socket.on('end', async () => {
    let answer
    try {
      const request = JSON.parse(text)
      if (!Object.hasOwn(commands, request.command)) throw new Error(`no command ${request.command}`)
      answer = await commands[request.command](request)
    } catch (e) {
      answer = { error: e.message }
    }
    socket.end(JSON.stringify(answer))
  })
})

config.nodes.forEach(({ name, machineId }, i) => {
  nodes.set(name, {
    name,
    index: i + 1,
    machineId,
    state: 'off',
    since: 0,
    boots: 0,
    reboots: 0,
    exit: null,
    failure: null,
    bootSeconds: null,
    frozen: false,
    child: null,
    cut: new Set(),
    waiters: [],
    connections: new Set(),
  })
})
for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP']) {
  process.on(signal, () => commands.down())
}
if (config.owner) {
  // the process that wanted the lab: when it is gone, so are we
  setInterval(() => {
    try {
      process.kill(config.owner, 0)
    } catch {
      log('owner is gone')
      commands.down()
    }
  }, 1000).unref()
}
buildNetwork()
for (const node of nodes.values()) relay(node)
server.listen(path.join(dir, 'control.sock'))
log(`lab of ${nodes.size} guests, pid ${process.pid}`)
