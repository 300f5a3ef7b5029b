/**
 * `tandem setup --disk` on stand-ins: what it refuses, and that no way to break it off loses data. `npm run suite -- recipes setup`
 * has the real DRBD and systemd.
 */
import { execFileSync } from 'node:child_process'
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { Failure } from '../../src/common/failure.ts'
import type { Remote, Result } from '../../src/remote/remote.ts'
import { setup } from '../../src/tools/setup/setup.ts'
import { newTerminal } from '../cli/fake.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { forStandIns, openStandIn, type StandIn } from './setup/standIns.ts'

const world = vi.hoisted(() => ({ remotes: {} as Record<string, Remote | Failure>, ctrlC: () => {} }))

vi.mock('../../src/remote/remote.ts', async original => ({
  ...(await original<object>()),
  thisHost: () => world.remotes['alpha'],
}))
vi.mock('../../src/remote/connect.ts', () => ({
  async connect(name: string) {
    const remote = world.remotes[name]
    if (remote instanceof Failure) throw remote
    return remote
  },
}))
vi.mock('../../src/tools/setup/probes.ts', () =>
  Object.fromEntries(
    ['whyNotUnused', 'whyNoHeartbeats', 'whyNoPing', 'whyPortIsClosed'].map(name => [name, async () => undefined]),
  ),
)
vi.mock('../../src/cli/status/statusCommand.ts', () => ({ statusCommand: async () => 0 }))
vi.mock('../../src/tools/setup/pingNode.ts', async original => ({
  ...(await original()),
  gapBetween: async () => undefined,
}))
vi.mock('../../src/system/holdSignals.ts', () => ({
  holdSignals(then: () => void) {
    world.ctrlC = then
    return () => {}
  },
}))

const usual = {
  ...{ address: '10.0.0.100', service: ['shop'], ping: 'none', fence: [], interface: [], yes: true, color: false },
  ...{ disk: ['/dev/shared'], mount: ['/srv/shop'], erase: [], personDecides: true },
}

const ways = ['a failure', 'Ctrl-C', 'a lost connection', 'a power cut'] as const

interface Break {
  /** A function is called before the step, which then runs as usual. */
  readonly way: (typeof ways)[number] | (() => Promise<unknown>)
  /** The beginning of the line with which the step is announced. */
  readonly step: string
}

let alpha: StandIn
let beta: StandIn

async function open(betaMegabytes = 64) {
  ;[alpha, beta] = await Promise.all([openStandIn('alpha'), openStandIn('beta', betaMegabytes)])
}

const lost: Result = { code: 255, stdout: '', stderr: 'the connection to beta is lost' }

/** After a power cut, `code` is undefined. `meanwhile` runs between the first copy and the last. */
async function type(flags: object = {}, at?: Break, meanwhile?: string) {
  let isDue = false
  let isLost = false
  let isOff = false
  const running = new Set<Promise<unknown>>()
  let cutPower = () => {}
  const cut = new Promise<undefined>(resolve => {
    cutPower = () => resolve(undefined)
  })
  const never = new Promise<Result>(() => {})
  const remoteOf = (host: StandIn): Remote => ({
    name: host.name,
    stream: host.stream,
    close() {},
    async run(argv, options) {
      if (isOff) return never
      if (isLost && host === beta) return lost
      if (meanwhile !== undefined && argv.some(word => word.includes('disable --now')) && host === alpha)
        await host.sh(meanwhile)
      const isOfStep = !argv.some(word => /setup\.json|^df /.test(word))
      const way = isDue && isOfStep ? at?.way : undefined
      if (way !== undefined) isDue = false
      if (typeof way === 'function') await way()
      if (way === 'a failure') return { code: 1, stdout: '', stderr: 'planted failure' }
      if (way === 'Ctrl-C') world.ctrlC()
      const ran = host.run(argv, options)
      running.add(ran)
      const result = await ran
      if (way === 'a lost connection') {
        isLost = true
        world.remotes['beta'] = new Failure('beta does not answer')
      }
      if (way === 'a power cut') {
        isOff = true
        cutPower()
      }
      return isOff ? never : isLost && host === beta ? lost : result
    },
  })
  world.remotes = { alpha: remoteOf(alpha), beta: remoteOf(beta) }
  let isArmed = at !== undefined
  const { terminal, said } = newTerminal({
    onOut(text) {
      if (!isArmed || !text.startsWith(at!.step)) return
      isArmed = false
      isDue = true
    },
  })
  const code = await Promise.race([setup('beta', { ...usual, ...flags }, terminal), cut])
  await Promise.all(running)
  expect(isArmed || isDue, `the step was not reached: ${said.err}\n${said.out}`).toBe(false)
  if (isOff) await alpha.boot()
  // A node that was out of reach may have been off.
  if (isLost) await beta.boot()
  return { code, said: `${said.out}${said.err}`, err: said.err }
}

async function expectNewestData() {
  expect(await alpha.runsShop()).toBe(true)
  expect(await alpha.sh('cat /srv/shop/records')).toBe(alpha.confirmed())
  expect(await alpha.sh('cat /srv/shop/last')).toBe(alpha.confirmed().split('\n').at(-1))
  expect(await alpha.sh('cat /srv/shop/orders/old; stat -c %U /srv/shop /srv/shop/orders/old')).toBe(
    'old data of alpha\nshop\nshop',
  )
}

async function expectPair() {
  await expectNewestData()
  expect(await alpha.sh('findmnt -no FSTYPE /srv/shop; ls /etc/units /var/lib/tandem')).toBe(
    'ext4\n/etc/units:\ntandemd\n\n/var/lib/tandem:',
  )
  for (const host of [alpha, beta]) {
    expect(await host.sh('cat /srv/shop.before-tandem-*/orders/old')).toBe(`old data of ${host.name}`)
    expect(await host.sh('find /etc/systemd -name tandem-setup.conf')).toBe('')
  }
  expect(await beta.sh('ls -A /srv/shop /run/units; cat /etc/shop/shop.conf')).toBe(
    '/run/units:\ntandemd\n\n/srv/shop:\nof alpha',
  )
}

/** All that a step could change, apart from the records of the service. */
const traces = () =>
  Promise.all(
    [alpha, beta].map(host =>
      host.sh(`find /etc/ha.d /etc/drbd.d /etc/shop* /etc/systemd/system.control /etc/units /run/units /srv ! -name records ! -name last ! -path /etc/drbd.d 2>/dev/null | sort
        cat /etc/hosts /etc/shop/shop.conf /etc/passwd; wipefs --no-act /dev/shared`),
    ),
  )

const steps = [
  'beta: see that it has the versions',
  'beta: keep tandemd from starting',
  'alpha: keep tandemd from starting',
  'beta: stop shop',
  'beta: copy /etc/shop',
  'beta: write ha.cf',
  'alpha: write ha.cf',
  'beta: add "10.0.0.1 alpha"',
  'alpha: add "10.0.0.2 beta"',
  'beta: move the original',
  'beta: make the DRBD resource',
  'alpha: make the DRBD resource',
  'alpha: make a file system',
  'alpha: copy /srv/shop',
  'beta: let apt update',
  'alpha: let apt update',
  'alpha: see that no other program',
  'beta: check the files',
  'alpha: stop shop',
  'alpha: copy what has changed',
  'alpha: unmount the new disk',
  'alpha: move the original',
  'alpha: check the files',
  'alpha: start tandemd',
  'beta: start tandemd',
  'alpha: wait until main runs\n',
  'alpha: see that all programs',
  'beta: wait until DRBD has copied',
  'alpha: wait until main runs, and',
]

describe('tandem setup --disk', needs(...forStandIns), () => {
  afterEach(() => Promise.all([alpha, beta].map(host => host.close())))

  test('moves the data to the disk in the steps that are broken off below, and keeps the originals', async () => {
    await open()
    const { code, said } = await type()
    expect(code, said).toBe(0)
    const announced = said.match(/^(alpha|beta): .*\n/gm)!
    expect(announced.map((line, at) => line.slice(0, steps[at]?.length))).toEqual(steps)
    expect(said).toMatch(/Clients cannot use shop for about \d+ s.*after a pause of.*beta has a full copy/s)
    expect(said).toMatch(/not tried on beta. To try it, type:\s+tandem setup beta --prove\n$/)
    expect(said).not.toContain('beta can take over')
    const resource = await alpha.sh('stat -c %a /etc/drbd.d/r0.res; cat /etc/drbd.d/r0.res')
    expect(await beta.sh('stat -c %a /etc/drbd.d/r0.res; cat /etc/drbd.d/r0.res')).toBe(resource)
    expect(said).not.toContain(/^600\n.*shared-secret "(\w{48})"/s.exec(resource)![1])
    await expectPair()
    expect(await beta.sh('cat /etc/ha.d/haresources')).toBe(
      'alpha name=main drbddisk::r0 Filesystem::/dev/drbd0::/srv/shop::ext4 shop 10.0.0.100/24/eth0',
    )
    expect((await type()).said).toContain('with equal files. Nothing was changed')
  })

  test('disables drbd.service on both machines, and an undo enables it again', async () => {
    await open()
    for (const host of [alpha, beta]) await host.sh('systemctl enable drbd')
    const before = await traces()
    expect((await type({}, { step: 'alpha: make a file system', way: 'a failure' })).said).toContain(
      'undo: disable drbd',
    )
    expect(await traces()).toEqual(before)
    expect((await type()).code).toBe(0)
    for (const host of [alpha, beta]) expect(await host.sh('ls /etc/units')).toBe('tandemd')
  })

  // The short form takes the ways in turn, at the steps from the stop of the service on.
  const breaks = steps.flatMap((step, at) =>
    ways
      .filter((_, nth) => isLong || (at >= steps.indexOf('alpha: stop shop') && at % 4 === nth))
      .map(way => ({ step, way })),
  )

  test.for(breaks)('$way at $step loses nothing, and the message is true', async at => {
    await open()
    const before = await traces()
    const { code, err, said } = await type({}, at)
    // A step that waits asks again after a failure, and the last steps need no connection.
    if (code !== 0) {
      if (code !== undefined) {
        expect(code, said).toBe(1)
        expect(await alpha.runsShop(), said).toBe(/The service runs on alpha .*on its newest data/.test(err))
        expect(err).toMatch(/All changes were undone|type the same command again/)
      }
      if (await alpha.runsShop()) await expectNewestData()
      if (err.includes('All changes were undone')) expect(await traces()).toEqual(before)
      const again = await type()
      expect(again.code, again.said).toBe(0)
    }
    await expectPair()
  })

  test('an undo does not say that a service runs that was stopped before', async () => {
    await open()
    await alpha.sh('systemctl stop shop')
    const { err } = await type({}, { way: 'a failure', step: 'alpha: move the original' })
    expect(err.replace(/\s+/g, ' ')).toContain('but the service does not run; to start it, type "systemctl start shop"')
    expect(await alpha.runsShop()).toBe(false)
    expect(await alpha.sh('cat /srv/shop/orders/old')).toBe('old data of alpha')
  })

  test('--undo after a power cut brings back what was there', async () => {
    await open()
    const before = await traces()
    await type({}, { way: 'a power cut', step: 'alpha: move the original' })
    await expect(alpha.sh('systemctl start tandemd')).rejects.toThrow('masked')
    expect((await type({ undo: true })).code).toBe(0)
    await expectNewestData()
    expect(await traces()).toEqual(before)
  })

  test('nothing returns to the original data once tandemd has started', async () => {
    await open()
    await type({}, { way: 'a power cut', step: 'beta: start tandemd' })
    expect(await type({ undo: true })).toMatchObject({ code: 4, err: expect.stringContaining('cannot be undone') })
    await expectNewestData()
  })

  test('nor once somebody has used the new disk by hand', async () => {
    await open()
    await type({}, { way: 'a power cut', step: 'alpha: move the original' })
    await alpha.sh('mount /dev/shared /srv/shop && echo newer >/srv/shop/by-hand && umount /srv/shop')
    expect(await type()).toMatchObject({ code: 1, err: expect.stringContaining('mounted on /srv/shop by hand') })
    expect(await alpha.sh('mount /dev/shared /srv/shop && cat /srv/shop/by-hand')).toBe('newer')
  })

  test.each([
    ['the script', 'kill -KILL $PPID', 'blockdev'],
    ['dumpe2fs', 'kill -KILL $$', 'dumpe2fs'],
  ])('if %s is killed while it looks for such a use, that is no answer', async (_, kill, name) => {
    await open()
    await type({}, { way: 'a power cut', step: 'alpha: copy what has changed' })
    await alpha.sh(`printf '#!/bin/sh\\n%s\\n' '${kill}' >/usr/local/sbin/${name}; chmod +x /usr/local/sbin/${name}`)
    const { code, err } = await type()
    expect([code, err]).toEqual([1, expect.stringMatching(/Nothing was undone.*type the same command again/s)])
    expect(err).not.toContain('enable --now tandemd')
    await alpha.sh(`rm /usr/local/sbin/${name}`)
    expect((await type()).code).toBe(0)
  })

  test('an undo leaves a disk alone that has got another use since', async () => {
    await open()
    await type({}, { way: 'a power cut', step: 'alpha: make a file system' })
    await alpha.sh('mkfs.ext4 -qF -L other /dev/shared')
    expect(await type()).toMatchObject({ code: 4, err: expect.stringContaining('has a file system (ext4)') })
    expect(await alpha.sh('e2label /dev/shared')).toBe('other')
  })

  test('a second call erases no disk, because a boot may have given its name to another one', async () => {
    await open()
    await alpha.sh('mkfs.ext4 -q /dev/shared')
    await type({ erase: ['alpha=/dev/shared'] }, { way: 'a power cut', step: 'alpha: make a file system' })
    await alpha.sh('mkfs.ext4 -qF -L backups /dev/shared')
    expect((await type({ erase: ['alpha=/dev/shared'] })).code).toBe(4)
    expect(await alpha.sh('e2label /dev/shared')).toBe('backups')
  })

  test('a module that does not load is found before a disk is erased', async () => {
    await open()
    await beta.sh('mkfs.ext4 -q -L old /dev/shared; echo "exit 1" >>/usr/local/sbin/modprobe')
    expect((await type({ erase: ['beta=/dev/shared'] })).code).toBe(1)
    expect(await beta.sh('e2label /dev/shared')).toBe('old')
  })

  test('the resource names a disk by its id', async () => {
    await open()
    await beta.sh('mkdir -p /dev/disk/by-id; ln -s /dev/shared /dev/disk/by-id/wwn-7')
    expect((await type()).code).toBe(0)
    expect(await alpha.sh('cat /etc/drbd.d/r0.res')).toContain('on beta { disk "/dev/disk/by-id/wwn-7";')
  })

  test('the last copy has each change since the first one', async () => {
    await open()
    await alpha.sh(
      'cd /srv/shop; echo one >current; ln current snapshot; echo 1 >same-time; mkdir was-folder; : >was-folder/a; : >gone',
    )
    const meanwhile = `cd /srv/shop; echo two >new; mv new current; rm -r was-folder gone; echo file >was-folder
      touch -r same-time /run/time; echo 2 >same-time; touch -r /run/time same-time`
    const { code, said } = await type({}, undefined, meanwhile)
    expect(code, said).toBe(0)
    expect(await alpha.sh('cd /srv/shop; cat current snapshot same-time was-folder; [ ! -e gone ]')).toBe(
      'two\none\n2\nfile',
    )
  })

  test.for([
    ['an open file', 'sleep 60 >>/srv/shop/log'],
    ['its working directory', 'env -C /srv/shop setsid sleep 60 >/dev/null'],
    [
      'a mount of its own',
      'unshare --mount sh -c "umount -q /run/tandem-setup/disk; mount --bind /srv/shop/orders /mnt && exec sleep 60" >/dev/null',
    ],
  ])('a process with %s in the data is refused, or after the stop undoes all', async ([, command]) => {
    await open()
    const pid = await alpha.sh(`${command} 2>&1 & until grep -qx sleep /proc/$!/comm; do :; done; echo $!`)
    expect(await type().finally(() => process.kill(Number(pid)))).toMatchObject({
      code: 4,
      err: expect.stringContaining(`sleep (process ${pid}) uses /srv/shop`),
    })
    const { err } = await typeBeside(() => alpha, 'alpha: stop shop', command!)
    expect(err).toMatch(/failed on alpha.*sleep \(process \d+\) still uses \/srv\/shop.*All changes were undone/s)
    await expectNewestData()
  })

  test('a process that opens the data during the copy is found while the service still runs', async () => {
    await open()
    const { said } = await typeBeside(() => alpha, 'alpha: copy /srv/shop', 'sleep 60 </srv/shop/orders/old >/dev/null')
    expect(said).toMatch(/sleep \(process \d+\) uses \/srv\/shop.*All changes were undone/s)
    expect(said).not.toContain('alpha: stop shop')
  })

  /** The folder below it has an old file. */
  const ownDisk = `truncate -s 16M /srv/volume; mkfs.ext4 -q -d /srv/shop /srv/volume; rm -r /srv/shop/*; echo stale >/srv/shop/stale
    mknod /dev/loop-control c 10 237; device=$(losetup --find | cut -d' ' -f1); mknod $device b 7 \${device#/dev/loop}
    losetup $device /srv/volume; printf '%s\\t/srv/shop/  ext4 defaults 0 2\\n' $device >/etc/fstab; mount /srv/shop
    chown shop: /srv/shop; echo $device`

  test('data on a disk of their own stay there through each undo, and are kept beside the new disk', async () => {
    await open()
    const device = await alpha.sh(`set -e; ${ownDisk}`)
    onTestFinished(() => void execFileSync('losetup', ['--detach', device]))
    const seen = async () => [await traces(), await alpha.sh('cat /etc/fstab; findmnt -no SOURCE /srv/shop')]
    const before = await seen()
    for (const step of ['alpha: copy what has changed', 'alpha: check the files']) {
      expect((await type({}, { way: 'a failure', step })).err).toContain('All changes were undone')
      await expectNewestData()
      expect(await seen()).toEqual(before)
    }
    const { code, said } = await type()
    expect(code, said).toBe(0)
    await expectPair()
    expect(
      await alpha.sh(`findmnt -sno TARGET ${device}; findmnt -no TARGET ${device}; cat /srv/*.hidden/stale`),
    ).toMatch(/^(\/srv\/shop.before-tandem-\w+)\/?\n\1\nstale$/)
  })

  test('the advice about another kind of mount leads to a pair', async () => {
    await open()
    await alpha.sh(
      'mv /srv/shop /srv/old; mkdir /srv/shop; mount -t tmpfs -o mode=755 tmpfs /srv/shop; cp -aT /srv/old /srv/shop',
    )
    const { err } = await type()
    await alpha.sh(/and type: (.*)/.exec(err)![1]!)
    expect((await type()).code).toBe(0)
    await expectPair()
  })

  /** Starts a program when the step is announced, and ends it after the command. */
  async function typeBeside(host: () => StandIn, step: string, command: string) {
    let pid = ''
    const way = async () => {
      pid = await host().sh(`${command} 2>&1 & until grep -qx sleep /proc/$!/comm; do :; done; echo $!`)
    }
    return type({}, { way, step }).finally(() => pid && process.kill(Number(pid)))
  }

  test.for(['alpha: unmount the new disk', 'alpha: move the original', 'beta: move the original'])(
    'a program that starts in the data without systemd at "%s" undoes all',
    async step => {
      await open()
      const before = await traces()
      const host = () => (step.startsWith('alpha') ? alpha : beta)
      const { err } = await typeBeside(host, step, 'sleep 60 >>/srv/shop/orders/old')
      expect(err).toMatch(/sleep \(process \d+\) still uses \/srv\/shop;.*All changes were undone/s)
      await expectNewestData()
      expect(await traces()).toEqual(before)
    },
  )

  // To beta, alpha is a container with a folder of the same name.
  test('a process of a container that ends during the search for users undoes nothing', async () => {
    await open()
    let pid = ''
    const way = async () => {
      pid = await alpha.sh(
        'sleep 60 </srv/shop/orders/old >/dev/null 2>&1 & until grep -qx sleep /proc/$!/comm; do :; done; echo $!',
      )
      const end = `kill ${pid}; while [ -e /proc/${pid}/root ]; do :; done`
      await beta.sh(`printf '%s\\n' '#!/bin/sh' 'case $1 in /proc/${pid}/*) ${end} ;; esac' 'exec /bin/readlink "$@"' >/usr/local/sbin/readlink
        chmod +x /usr/local/sbin/readlink`)
    }
    const { code, said } = await type({}, { way, step: 'beta: move the original' })
    expect(code, said).toBe(0)
    await expect(alpha.sh(`[ -e /proc/${pid}/root ]`), 'the search has met the process').rejects.toThrow()
    await expectPair()
  })

  test.for(['echo job >>orders/old', 'echo job >new', 'rm orders/old'])(
    'a job that has run "%s" after the last copy undoes all, and keeps its change',
    async job => {
      await open()
      const list = 'cd /srv/shop; grep -r . --exclude=records --exclude=last . | sort'
      let changed = ''
      const way = async () => {
        changed = await alpha.sh(`cd /srv/shop; ${job}; ${list}`)
      }
      const { err } = await type({}, { way, step: 'alpha: move the original' })
      expect(err).toMatch(/has changed \/srv\/shop after the stop.*All changes were undone/s)
      expect(await alpha.sh(list)).toBe(changed)
    },
  )

  test('an undo keeps what a job has written into the empty mount point', async () => {
    await open()
    await type({}, { way: 'a power cut', step: 'alpha: check the files' })
    await alpha.sh('echo job >/srv/shop/stray')
    expect((await type({ undo: true })).code).toBe(0)
    await expectNewestData()
    expect(await alpha.sh('cat /srv/shop.before-tandem-*.stray/stray')).toBe('job')
  })

  test('a program that has started in the empty mount point is named, and the second call finishes', async () => {
    await open()
    const { code, err } = await typeBeside(() => alpha, 'alpha: start tandemd', 'sleep 60 >>/srv/shop/hidden')
    expect([code, err]).toEqual([
      1,
      expect.stringMatching(/sleep \(process \d+\) .*the disk hides.*same command again/s),
    ])
    const pid = await alpha.sh('sleep 60 >>/srv/shop/log 2>&1 & echo $!')
    const again = await type().finally(() => process.kill(Number(pid)))
    expect(again.code, again.said).toBe(0)
    await expectPair()
  })

  test.for(['alpha: copy what has changed', 'alpha: move the original', 'alpha: start tandemd'])(
    'systemd does not start the service at "%s"',
    async step => {
      await open()
      const way = async () => {
        for (const host of [alpha, beta]) await host.sh('systemctl start shop || :')
      }
      const { code, said } = await type({}, { way, step })
      expect(code, said).toBe(0)
      await expectPair()
    },
  )

  const partitionTable = `perl -e 'print "\\0" x 446, pack("C8 V V", 0, 0, 2, 0, 0x83, 0, 0, 0, 2048, 8192), "\\0" x 48, "\\x55\\xaa"' | dd of=/dev/shared status=none`
  const mounted = 'mkfs.ext4 -q /dev/shared && mount /dev/shared /mnt'
  const erase = { erase: ['beta=/dev/shared'] }

  test.for<[string, 'alpha' | 'beta', string, object, string]>([
    ['a mounted disk, also with --erase', 'beta', mounted, erase, 'is mounted on /mnt'],
    [
      'a disk in /etc/fstab',
      'beta',
      'mkfs.ext4 -q /dev/shared; echo "/dev/shared /mnt ext4 noauto" >/etc/fstab',
      erase,
      '/etc/fstab names it',
    ],
    ['a file system', 'beta', 'mkfs.ext4 -q /dev/shared', {}, 'on beta is not empty: it has a file system (ext4)'],
    [
      'a file system, if --erase names the other host',
      'alpha',
      'mkfs.ext4 -q /dev/shared',
      erase,
      '--erase alpha=/dev/shared',
    ],
    ['a partition table', 'alpha', partitionTable, {}, 'it has a partition table'],
    ['sectors of another size', 'beta', 'losetup --sector-size 4096 /dev/shared', {}, 'on beta has sectors of 4096'],
    ['old data of DRBD', 'beta', 'drbdadm create-md', {}, 'it has data of DRBD'],
    ['too little room', 'alpha', 'head -c 50M /dev/zero >/srv/shop/large', {}, 'has too little room'],
    [
      'data on a file system of their own',
      'alpha',
      'mount -t tmpfs tmpfs /srv/shop/orders',
      {},
      'is mounted on /srv/shop/orders',
    ],
    [
      'data that are mounted elsewhere too',
      'alpha',
      'mount --bind /srv/shop/orders /mnt',
      {},
      'is also mounted on /mnt',
    ],
    [
      'data that /etc/fstab mounts elsewhere',
      'alpha',
      'echo "/srv/shop/orders /mnt none bind" >/etc/fstab',
      {},
      '/etc/fstab mounts /srv/shop/orders on /mnt',
    ],
    [
      'a link to a folder that beta lacks',
      'alpha',
      'mkdir /srv/big; ln -s ../big /srv/shop/uploads',
      {},
      'leads to /srv/big',
    ],
    ['no protection', 'alpha', ':', { personDecides: false }, 'or --witness HOST, or --person-decides'],
    ['--fence none', 'alpha', ':', { personDecides: false, fence: ['none'] }, 'or --witness HOST, or --person-decides'],
    ['a folder of the system', 'alpha', ':', { mount: ['/var/lib/'] }, 'each machine needs its own /var/lib'],
  ])('refuses %s before any change', async ([, host, prepare, flags, why]) => {
    await open()
    await { alpha, beta }[host].sh(prepare)
    const before = await traces()
    expect(await type(flags)).toMatchObject({ code: 4, err: expect.stringContaining(why) })
    expect(await traces()).toEqual(before)
  })

  test('refuses a smaller disk on the other machine', async () => {
    await open(63)
    expect(await type()).toMatchObject({ code: 4, err: expect.stringContaining('less than the 67108864') })
  })

  test('gives an owner of the data the numbers that it has on the first machine', async () => {
    await open()
    await beta.sh(
      'sed -i s/:777:777:/:778:779:/ /etc/passwd; sed -i s/^shop:/other:/ /etc/group; echo shop:x:779: >>/etc/group',
    )
    const { code, said } = await type({ dryRun: true })
    expect(code, said).toBe(0)
    expect(said.replace(/\s+/g, ' ')).toMatch(
      /user shop and its files the uid 777.*group other and its files the gid \d+.*group shop and its files the gid 777/,
    )
  })

  test('erases a disk that --erase names, and creates a missing owner with its number', async () => {
    await open(80)
    await beta.sh('mkfs.ext4 -q /dev/shared; sed -i /^shop:/d /etc/passwd /etc/group')
    const { code, said } = await type(erase)
    expect(code, said).toBe(0)
    expect(await beta.sh('id shop; wipefs --no-act --noheadings --output TYPE /dev/shared')).toBe(
      'uid=777(shop) gid=777(shop) groups=777(shop)\ndrbd',
    )
    await expectPair()
  })
})
