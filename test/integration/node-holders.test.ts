/** Before a planned move stops anything, Tandem looks for what would keep the file system from being unmounted. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readFileSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { needs, needsNow, ofHost } from '../needs.ts'
import { loopDevices } from './hangingDisk.ts'
import {
  calls,
  configure,
  forgetCalls,
  log,
  powerLoss,
  runIn,
  runs,
  startDaemon,
  type TestNode,
  takesStorage,
  type,
  untilStatus,
  well,
} from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const hasOverlay = readFileSync('/proc/filesystems', 'utf8').includes('overlay')
const haCf = `keepalive 200ms\nwarntime 8s\ndeadtime 20s\ninitdead 40s\nbcast eth0\nauto_failback off\nnode alpha beta\n${takesStorage}`
const limitMs = 60_000

let device: string
/** Has the mount point `data`, and other folders. It is shared, as / is under systemd. */
let base: string

const sh = (script: string, node = alpha): Promise<string> => runIn(node.host, ['sh', '-ec', `cd ${base}; ${script}`])

/** Starts `sleep` behind these words, and returns its pid when it runs. */
const sleeper = async (words: string, program = 'sleep'): Promise<string> =>
  (
    await sh(
      `setsid ${words} ${program} 600 </dev/null >/dev/null 2>&1 & until [ "$(cat /proc/$!/comm)" = "$(basename ${program})" ]; do sleep 0.05; done; echo $!`,
    )
  ).trim()
const after = (script: string): string => `sh -ec '${script}; exec "$@"' sh`
const end = (pid: string): Promise<string> => sh(`kill ${pid}; while [ -e /proc/${pid}/ns/mnt ]; do sleep 0.05; done`)

/** A service of the group with a private mount namespace. */
const boxScript = `#!/bin/sh
pids=$HA_DIR/../box.pid
case $1 in
start) setsid unshare -m --propagation private sleep 600 </dev/null >/dev/null 2>&1 & echo $! >$pids ;;
stop) [ ! -e $pids ] || { kill $(cat $pids); rm $pids; } ;;
status) if [ -e $pids ]; then echo running; else echo stopped; fi ;;
esac
`

async function moveTo(to: TestNode, typedOn: TestNode, ...more: string[]): Promise<void> {
  const { code, err } = await type(typedOn, 'move', 'db', '--to', to.name, ...more)
  expect([code, err]).toEqual([0, ''])
  for (const node of [alpha, beta]) await untilStatus(node, 'the move', runs('db', to.name), limitMs)
}

async function expectRefusal(text: string, node = alpha, words = ['move', 'db', '--to', 'beta']): Promise<string> {
  forgetCalls(alpha)
  const { code, err } = await type(node, ...words)
  expect([code, err]).toEqual([4, expect.stringContaining(text)])
  expect(calls(alpha)).toEqual([])
  return err
}

describe('a planned move', needs(loopDevices, 'e2fsprogs'), () => {
  useNodes()
  beforeAll(async () => {
    base = join(testbed.dir, 'base')
    for (const name of ['data', 'other', 'merged', 'pins']) mkdirSync(join(base, name), { recursive: true })
    copyFileSync('/bin/sleep', join(base, 'sshd'))
    const image = join(testbed.dir, 'disk')
    writeFileSync(image, '')
    truncateSync(image, 32 * 2 ** 20)
    device = execFileSync('losetup', ['-f', '--show', image], { encoding: 'utf8' }).trim()
    execFileSync('mkfs.ext4', ['-q', '-F', device])
    for (const node of [alpha, beta]) {
      await sh(`mount --bind ${base} ${base}; mount --make-shared ${base}`, node)
      configure(node, { haCf, haresources: `alpha name=db Filesystem::${device}::${base}/data::ext4 box svc::db\n` })
      writeFileSync(join(node.configDir, 'resource.d/box'), boxScript, { mode: 0o755 })
      startDaemon(testbed, node)
    }
    for (const node of [alpha, beta]) await untilStatus(node, 'all well', well, limitMs)
    await sh('mkdir data/a data/b data/c; truncate -s 2M data/image; mkfs.ext2 -q data/image')
  }, 180_000)
  afterAll(async () => {
    for (const node of [alpha, beta]) await powerLoss(testbed, node)
    execFileSync('losetup', ['-d', device])
  })

  test('is refused for a private mount namespace: by each command, on each node', async () => {
    const pid = await sleeper('unshare -m --propagation private')
    const text = `db could not be stopped on alpha, because ${base}/data would stay in use: sleep (${pid})`
    for (const [node, words] of [
      [alpha, 'move db --to beta'],
      [alpha, 'move db --to beta --dry-run'],
      [alpha, 'standby'],
      [alpha, 'standby local --no-wait'],
      [alpha, 'drill move --yes'],
      [beta, 'move db --to beta'],
      [beta, 'takeover'],
      [beta, 'takeover foreign --dry-run'],
      [beta, 'drill move --yes'],
    ] as const)
      await expectRefusal(text, node, words.split(' '))
    expect(log(beta)).toContain(`refused: takeover all, by the user root: ${text}`)
    expect((await type(beta, 'move', 'db', '--to', 'beta', '--dry-run', '--accept-outage', '--reason', 'x')).code).toBe(
      0,
    )
    await end(pid)
    await moveTo(beta, beta)
    await moveTo(alpha, beta)
  })

  test.each([
    ['a bind mount in a slave namespace, as with BindPaths', 'mount --bind data/a other'],
    ['a mount inside it in a slave namespace', 'mount -t tmpfs none data/a'],
    ['a namespace that has kept only a part of it', 'mount --bind data/a other; umount data'],
  ])('is refused for %s', async (_, script) => {
    const pid = await sleeper(`unshare -m --propagation slave ${after(script)}`)
    await expectRefusal(`sleep (${pid})`)
    await end(pid)
  })

  test('is refused for a process that Tandem does not end', async () => {
    const system = await sleeper(after('cd data'), `${base}/sshd`)
    await expectRefusal(`uses ${base}/data, and is not ended because operators log in with it`)
    await end(system)
    await sh('mount --bind data/a other')
    const elsewhere = await sleeper(after('cd other'))
    await expectRefusal(`uses it through the mount on ${base}/other`)
    await end(elsewhere)
    await sh('umount other')
  })

  test.for([
    ['a loop device', 'losetup -f data/image', 'a loop device on'],
    ['an image that is mounted elsewhere', 'mount -o loop data/image other', 'a loop device on'],
    [
      'an overlay',
      `mount -t overlay -o lowerdir=$PWD/data/a,upperdir=$PWD/data/b,workdir=$PWD/data/c x merged`,
      'overlay',
    ],
  ] as const)('is refused for %s, and the printed command cures that', async ([name, script, text], context) => {
    needsNow(context, ofHost(name !== 'an overlay' || hasOverlay, 'overlay file system'))
    await sh(script)
    const err = await expectRefusal(text, beta)
    await sh(/type on alpha: ([^;]*);/.exec(err)![1]!)
    await expect.poll(async () => (await type(beta, 'takeover', '--dry-run')).code, { timeout: limitMs }).toBe(0)
  })

  test('is not refused for what the stop deals with', async () => {
    await sh('mount -t tmpfs none data/b; mount -o loop data/image data/c; mount --bind data/a other')
    const socket = `perl -MSocket -e '$^F = 99; socket S, AF_UNIX, SOCK_STREAM, 0; bind S, pack_sockaddr_un shift or die; exec @ARGV' ${base}/data/socket`
    const slave = 'unshare -m --propagation slave'
    const ended = [
      await sleeper(after('cd data')),
      await sleeper(`${slave} ${after('cd data')}`),
      await sleeper(socket),
      await sleeper(
        after('exec 3>data/log; set -- unshare -m --propagation private sh -c "umount -R data other; exec sleep 600"'),
      ),
    ]
    const spared = [
      await sleeper(slave),
      // As systemd does it: a slave that is shared again, and a slave of that.
      await sleeper(
        `${slave} ${after(`mount --make-rshared /; (setsid ${slave} sleep 600 &); mount --rbind . ${base}`)}`,
      ),
      // A container with a directory of the same name.
      await sleeper(`unshare -m --propagation private ${after('umount -R data other; cd data')}`),
    ]
    await moveTo(beta, alpha)
    const isAlive = async (pid: string) => (await sh(`[ -e /proc/${pid}/cwd ] && echo yes || echo no`)).trim()
    for (const pid of ended) expect(await isAlive(pid)).toBe('no')
    for (const pid of spared) expect(await isAlive(pid)).toBe('yes')
    await moveTo(alpha, alpha)
  })
})
