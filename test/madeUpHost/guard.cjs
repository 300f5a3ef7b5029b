/**
 * Hides the real host from one process of Node.js: the folders of the system lead into a made-up host, and each attempt to find or
 * start a program that is not listed here is written down. It is CommonJS, so that child processes can load it with `--require`.
 */
const childProcess = require('node:child_process')
const fs = require('node:fs')
const { syncBuiltinESMExports } = require('node:module')
const os = require('node:os')
const { basename, dirname, resolve } = require('node:path')
const { fileURLToPath } = require('node:url')

/** All that unit tests may start. Besides node and git, they come from the essential packages of Debian. */
const basics = `node git sh dash bash perl
  [ base64 basename cat chgrp chmod chown cmp cp cut date dd diff dirname echo env expr false grep gzip head id ln ls mkdir mkfifo
  mktemp mv nice printf pwd readlink realpath rm rmdir sed seq sha256sum sleep sort stat sync tail tar tee test timeout touch tr true
  uname wc xargs chrt flock renice setpriv setsid`.split(/\s+/)

const ofSystem =
  /^\/(usr|s?bin|lib\w*|opt|etc|run|srv|sys|var\/(lib|log|run|www)|proc\/(cpuinfo|device-tree|drbd|net\/dev))(\/|$)/
const ofPrograms =
  /^\/((usr\/(local\/)?)?(s?bin(\/|$)|(lib\w*|share)\/.)|opt\/.|etc\/(init\.d|ha\.d\/resource\.d)(\/|$))/

const isOwn = path => path === process.execPath || host.own.some(folder => `${path}/`.startsWith(`${folder}/`))
const isBasic = path => /\/s?bin$/.test(dirname(path)) && basics.includes(basename(path))

/**
 * `root` holds the files of the made-up host, and `own` lists the folders that stay visible wherever they lie.
 * `isDescribed`: the test has said which programs that host has.
 */
let host = JSON.parse(process.env.TANDEM_MADE_UP_HOST ?? 'null')

const { appendFileSync, existsSync } = fs

function complain(what) {
  if (!host.isDescribed) appendFileSync(host.complaints, `${what}\n`)
}

/** The place of a file of the system on the made-up host. Undefined for all other files. */
function madeUp(file, verb = 'looked for') {
  const text = file instanceof URL ? fileURLToPath(file) : Buffer.isBuffer(file) ? file.toString() : file
  if (host === null || typeof text !== 'string') return undefined
  const path = resolve(text)
  if (!ofSystem.test(path) || isOwn(path) || isBasic(path)) return undefined
  // Tandem looks for dnf to tell the family of a host, also while its modules are loaded. The made-up host is a Debian.
  if (ofPrograms.test(path) && path !== '/usr/bin/dnf') complain(`${verb} ${path}`)
  return host.root + path
}

// Whoever runs the tests is root on the made-up host. Only `geteuid` tells the truth, for tests that need the real rights.
const { getuid } = process
process.getuid = () => (getuid() === host?.uid ? 0 : getuid())

function ownedByRoot(result) {
  if (result instanceof fs.Stats && result.uid === host?.uid) result.uid = 0
  if (result instanceof fs.Stats && result.gid === host?.gid) result.gid = 0
  return result
}

function asOnHost(result) {
  return typeof result === 'string' && result.startsWith(host.root) ? result.slice(host.root.length) : result
}

function redirect(owner, name) {
  const real = owner[name]
  if (real === undefined) return
  const redirected = (file, ...rest) => {
    const path = madeUp(file)
    if (path === undefined) return real(file, ...rest)
    const result = real(path, ...rest)
    return result instanceof Promise ? result.then(asOnHost) : asOnHost(result)
  }
  owner[name] = Object.defineProperties(redirected, Object.getOwnPropertyDescriptors(real))
}

for (const name of 'access exists lstat open opendir readdir readFile readlink realpath stat statfs'.split(' ')) {
  redirect(fs, name)
  redirect(fs, `${name}Sync`)
  redirect(fs.promises, name)
}
redirect(fs.realpathSync, 'native')

for (const name of ['statSync', 'lstatSync', 'fstatSync']) {
  const real = fs[name]
  fs[name] = (...args) => ownedByRoot(real(...args))
}
for (const name of ['stat', 'lstat']) {
  const real = fs.promises[name]
  fs.promises[name] = (...args) => real(...args).then(ownedByRoot)
}

/** Keeps the folders that a test has made, and puts the programs of the made-up host in place of those of the system. */
function searchPath(path = '/usr/bin') {
  const folders = path.split(':').flatMap(folder => (isOwn(resolve(folder)) ? folder : host.path))
  return [...new Set(folders)].join(':')
}

/** What is started in place of `file`, and with which environment. */
function guarded(file, given) {
  if (host === null) return { file, env: given }
  const env = { ...given, PATH: searchPath(given.PATH) }
  if (file === process.execPath || file === 'node') Object.assign(env, variablesFor(env))
  if (file.includes('/')) return { file: madeUp(file, 'started') ?? file, env }
  if (!env.PATH.split(':').some(folder => existsSync(`${folder}/${file}`))) complain(`started ${file}`)
  return { file, env }
}

/** With these, a child process of Node.js sees the same host. */
function variablesFor({ NODE_OPTIONS = '' }) {
  const option = `--require ${JSON.stringify(host.guard)}`
  return {
    TANDEM_MADE_UP_HOST: JSON.stringify(host),
    NODE_OPTIONS: NODE_OPTIONS.includes(option) ? NODE_OPTIONS : `${NODE_OPTIONS} ${option}`.trim(),
  }
}

// Each start that does not block ends in this method.
const { spawn } = childProcess.ChildProcess.prototype
childProcess.ChildProcess.prototype.spawn = function (options) {
  const { file, env } = guarded(options.file, Object.fromEntries(options.envPairs.map(pair => pair.split(/=(.*)/s))))
  return spawn.call(this, Object.assign(options, { file, envPairs: Object.entries(env).map(pair => pair.join('=')) }))
}

for (const name of ['spawnSync', 'execFileSync', 'execSync']) {
  const real = childProcess[name]
  childProcess[name] = (command, ...rest) => {
    const [args, options = {}] = Array.isArray(rest[0]) ? [[rest[0]], rest[1]] : [[], rest[0] ?? rest[1]]
    const hasShell = name === 'execSync' || options.shell
    const { file, env } = guarded(hasShell ? '/bin/sh' : command, options.env ?? process.env)
    return real(hasShell ? command : file, ...args, { ...options, env })
  }
}

const ipv4 = (address, netmask, bits, mac) => ({ address, netmask, family: 'IPv4', mac, cidr: `${address}/${bits}` })
os.hostname = () => 'made-up'
os.networkInterfaces = () => ({
  lo: [{ ...ipv4('127.0.0.1', '255.0.0.0', 8, '00:00:00:00:00:00'), internal: true }],
  eth0: [{ ...ipv4('198.51.100.77', '255.255.255.0', 24, '02:00:00:00:00:77'), internal: false }],
})

syncBuiltinESMExports()

/** From now on, this process and its children see that host. */
function enter(next) {
  host = next
  Object.assign(process.env, variablesFor({}), { PATH: host.path.join(':') })
}

module.exports = { basics, enter }
