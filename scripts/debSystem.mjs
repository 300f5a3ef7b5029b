/** What the tests with a real Debian share: a minimal Debian in a folder, and programs that run in it or on this host. */
import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdirSync, renameSync, rmSync, statfsSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { root } from './steps.mjs'

export function run(file, args, { quiet = true, allow = false, ...more } = {}) {
  const done = spawnSync(file, args, { encoding: 'utf8', cwd: root, stdio: ['ignore', 'pipe', 'pipe'], ...more })
  if (!allow && done.status !== 0)
    throw new Error(
      `${file} ${args.join(' ')}: ${done.error?.message ?? `exit ${done.status}`}\n${done.stdout}${done.stderr}`,
    )
  return quiet ? `${done.stdout}${done.stderr}` : done
}
export const has = program =>
  spawnSync('sh', ['-c', 'command -v "$1"', 'sh', program], { encoding: 'utf8' }).stdout.trim()

export const seconds = startedMs => `${((performance.now() - startedMs) / 1000).toFixed(1).padStart(6)} s`
export function must(holds, why) {
  if (!holds) throw new Error(why)
}

export const cached = name => join(process.env.TANDEM_DEB_CACHE ?? tmpdir(), name)

/** Makes `path` if it does not exist. `make` gets another path to fill, so that nothing half made is ever found. */
export function once(path, make) {
  if (existsSync(path)) return path
  const part = `${path}.${process.pid}`
  try {
    make(part)
    if (!existsSync(path)) renameSync(part, path) // another process may have been quicker
  } finally {
    rmSync(part, { recursive: true, force: true })
  }
  return path
}

/** Creates the minimal Debian once, so that later runs do not depend on the package archive. */
export const minimalDebian = suite =>
  once(cached(`tandem-base-${suite}.tar`), tar => {
    const include = '--include=systemd,systemd-sysv,dbus,iproute2,procps,kmod,udev,ca-certificates'
    run('mmdebstrap', ['--mode=root', '--format=tar', '--variant=minbase', include, suite, tar])
  })

/** Makes the folder `tree` a minimal Debian that knows the packages of the archive. */
export function unpackDebian(suite, tree) {
  mkdirSync(tree)
  run('tar', ['-C', tree, '-xf', minimalDebian(suite)])
  cpSync('/etc/resolv.conf', join(tree, 'etc/resolv.conf'), { dereference: true })
  inTree(tree, 'apt-get update -q -o Acquire::Retries=3')
}

/** A minimal Debian in which `script` has run without starting services. The folder is made once and reused. */
export const debianTree = (name, suite, script) =>
  once(cached(name), tree => {
    unpackDebian(suite, tree)
    const policy = join(tree, 'usr/sbin/policy-rc.d')
    writeFileSync(policy, '#!/bin/sh\nexit 101\n', { mode: 0o755 })
    const settings = join(tree, 'etc/apt/apt.conf.d/90tests')
    writeFileSync(settings, 'Acquire::Retries "3";\nDpkg::Options { "--force-unsafe-io"; };\n')
    inTree(tree, script)
    for (const file of [policy, settings]) rmSync(file, { force: true })
  })

/** Runs a shell command in the tree. Its /proc is mounted in a namespace of its own, so that no other test sees it. */
export function inTree(tree, command) {
  const env = { PATH: '/usr/sbin:/usr/bin:/sbin:/bin', DEBIAN_FRONTEND: 'noninteractive', LC_ALL: 'C.UTF-8' }
  return run('unshare', [`--mount-proc=${join(tree, 'proc')}`, 'chroot', tree, 'sh', '-ec', command], { env })
}

/** The folder for the disks of the machines: in memory if possible, because a slow fsync delays both machines. */
export function diskFolder() {
  const memory = '/dev/shm'
  if (!existsSync(memory)) return tmpdir()
  const { bavail, bsize } = statfsSync(memory)
  return bavail * bsize > 4e9 ? memory : tmpdir()
}
