/**
 * `tandem node replace` on stand-ins, for a pair that `tandem setup --disk` has made: what it refuses, and that the same command
 * finishes after a break at any point. `npm run suite -- recipes replace` has the real DRBD, systemd and tandemd.
 */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest'
import { Failure } from '../../src/common/failure.ts'
import type { Remote, Result } from '../../src/remote/remote.ts'
import { replaceNode } from '../../src/tools/change/replaceNode.ts'
import { setup } from '../../src/tools/setup/setup.ts'
import { newTerminal } from '../cli/fake.ts'
import { needs } from '../needs.ts'
import { isLong, rounds } from '../size.ts'
import { generations, sessionOn, statusOf, type Told, writeGenerations } from './setup/standInCluster.ts'
import { forStandIns, openStandIn, type StandIn } from './setup/standIns.ts'

const world = vi.hoisted(() => ({ remotes: {} as Record<string, Remote> }))

vi.mock('../../src/remote/remote.ts', async original => ({
  ...(await original<object>()),
  thisHost: () => world.remotes['alpha'],
}))
vi.mock('../../src/remote/connect.ts', () => ({ connect: async (name: string) => world.remotes[name] }))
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

const ways = ['a failure', 'Ctrl-C', 'a lost connection', 'a power cut'] as const

interface Break {
  readonly way: (typeof ways)[number]
  /** The beginning of the line with which the step is announced. */
  readonly step: string
  /** How many programs of that step run before. */
  readonly after: number
}

let alpha: StandIn
let beta: StandIn
let told: Told

/** `code` is undefined if the command has died. `isBroken` is false if the step has fewer programs. */
async function type(flags: object = {}, at?: Break) {
  let left = -1
  let state: 'whole' | 'failed' | 'lost' | 'dead' = 'whole'
  let die = () => {}
  const death = new Promise<undefined>(resolve => {
    die = () => resolve(undefined)
  })
  const running = new Set<Promise<unknown>>()
  const never = new Promise<Result>(() => {})
  const lost: Result = { code: 255, stdout: '', stderr: 'the connection to beta is lost' }
  async function answer(host: StandIn, ...[argv, options]: Parameters<Remote['run']>): Promise<Result> {
    if (argv.join(' ') !== 'tandem status --json') return host.run(argv, options)
    const status = await statusOf(alpha, beta, host.name, told)
    return { code: 0, stdout: status ? JSON.stringify(status) : '', stderr: '' }
  }
  const remoteOf = (host: StandIn): Remote => ({
    name: host.name,
    stream: host.stream,
    close() {},
    async run(argv, options) {
      if (state === 'dead') return never
      if (state === 'lost' && host === beta) return lost
      const way = left-- === 0 ? at!.way : undefined
      if (way === 'a failure') state = 'failed'
      if (way === 'a failure') return { code: 1, stdout: '', stderr: 'planted failure' }
      const ran = answer(host, argv, options)
      running.add(ran)
      const result = await ran
      if (way === undefined) return result
      state = way === 'a lost connection' ? 'lost' : 'dead'
      if (state === 'dead') die()
      return state === 'dead' ? never : host === beta ? lost : result
    },
  })
  world.remotes = { alpha: remoteOf(alpha), beta: remoteOf(beta) }
  const { terminal, said } = newTerminal({
    onOut(text) {
      if (/^(alpha: |beta: |Step)/.test(text))
        left = state === 'whole' && at && text.replace(/ERASE.*?; /, '').startsWith(at.step) ? at.after : -1
    },
  })
  const all = { yes: true, ...flags }
  const session = await sessionOn(world.remotes['alpha']!, world.remotes['beta']!, terminal, all)
  const ended = replaceNode('beta', all, session).then(
    () => 0,
    error => {
      if (!(error instanceof Failure)) throw error
      terminal.err(error.message)
      return error.code
    },
  )
  const code = await Promise.race([ended, death])
  await Promise.all(running)
  if (state !== 'whole' && at!.way === 'a power cut') await alpha.boot()
  if (state === 'lost') await beta.boot()
  return { code, said: `${said.out}${said.err}`, err: said.err, isBroken: state !== 'whole' }
}

const files = '/etc/ha.d/ha.cf /etc/drbd.d/r0.res /etc/hosts /var/lib/misc/tandem-stand-ins'
const accounts = 'cat /etc/passwd /etc/group /etc/shop/shop.conf'
let accountsOfAlpha: string

/** Another address and another disk; shop has other numbers, and another account has those of alpha. */
async function newMachine(megabytes = 64): Promise<void> {
  await beta?.close()
  beta = await openStandIn('beta', megabytes, 3)
  await beta.sh(`set -e; sed -i s/:777:777:/:778:779:/ /etc/passwd; sed -i s/^shop:x:777/shop:x:779/ /etc/group; chown -R 778:779 /srv/shop
    echo clock:x:777:777::/nonexistent:/bin/false >>/etc/passwd; echo clock:x:777: >>/etc/group; install -o 777 -g 777 -m 2750 /dev/null /srv/clock
    mkdir -p /dev/disk/by-id; ln -s /dev/shared /dev/disk/by-id/wwn-new`)
  await alpha.sh(`for file in ${files}; do cat $file.first >$file; done; rm -f /var/lib/tandem/change.json /run/r0.res`)
}

const newDisk = { disk: ['/dev/shared'] }

async function expectSurvivor(): Promise<void> {
  expect(await alpha.runsShop()).toBe(true)
  // Two commands at once write their records in any order.
  expect(await alpha.sh('sort /srv/shop/records')).toBe(alpha.confirmed().split('\n').sort().join('\n'))
  expect(await alpha.sh('cat /srv/shop/orders/old; stat -c %u:%g /srv/shop/orders/old')).toBe(
    'old data of alpha\n777:777',
  )
  expect(await alpha.sh(accounts)).toBe(accountsOfAlpha)
}

async function expectWholeNode(): Promise<void> {
  await expectSurvivor()
  const shared =
    'cat /etc/ha.d/ha.cf /etc/ha.d/haresources /etc/ha.d/authkeys /etc/drbd.d/r0.res /etc/shop/shop.conf; id shop'
  expect(await beta.sh(shared)).toBe(await alpha.sh(shared))
  expect(await alpha.sh(`grep -h 10.0.0.[23] ${files} /run/r0.res`)).toMatch(
    /^ucast eth0 10.0.0.3.*\n(.*wwn-new"; address 10.0.0.3:7788; }\n)10.0.0.3\tbeta\n.*wwn-new.*10.0.0.3:7788; }$/,
  )
  const look = `ls -A /etc/units /run/units /srv/shop; stat -c '%U %G %a' /srv/clock; stat -c %U:%G /srv/shop.before-tandem-*/orders/old
    stat -c %a /etc/drbd.d/r0.res; wipefs --no-act --noheadings --output TYPE /dev/shared; cut -c1-16 /etc/generations; readlink /srv/orders`
  expect((await beta.sh(look)).split(/\n+/)).toEqual([
    ...['/etc/units:', 'tandemd', '/run/units:', 'tandemd', '/srv/shop:'],
    ...['clock clock 2750', 'shop:shop', '600', 'drbd', generations[0], '/srv/shop/orders'],
  ])
  for (const host of [alpha, beta]) expect(await host.sh('ls /var/lib/tandem')).not.toContain('change.json')
}

/** All that a step could change, apart from the records of the service. */
const traces = () =>
  Promise.all([
    alpha.sh(`cat ${files}; ls /var/lib/tandem`),
    beta.sh(`find /etc/ha.d /etc/drbd.d /etc/shop* /etc/units /run/units /srv ! -name records ! -name last 2>/dev/null | sort
      cat /etc/hosts /etc/generations 2>/dev/null; ${accounts}; wipefs --no-act /dev/shared || :`),
  ])

const steps = [
  'beta: give the user clock',
  'beta: give the user shop',
  'beta: give the group clock',
  'beta: give the group shop',
  'beta: load the module',
  'beta: stop shop',
  'beta: copy /etc/shop',
  'beta: add "10.0.0.1 alpha"',
  'alpha: change the address of beta',
  'beta: move the original /srv/orders and /srv/shop',
  'beta: let apt update',
  'alpha: let apt update',
  'beta: write drbd.conf',
  'beta: make the DRBD resource',
  'alpha: write r0.res',
  'alpha: let r0 wait',
  'Steps:',
  'Step 1 of 3',
  'Step 2 of 3',
  'Step 3 of 3',
  'beta: wait until DRBD has copied',
  'alpha: wait until beta can take over',
  'beta: check the files',
]

describe('tandem node replace', { ...needs(...forStandIns), timeout: 900_000 }, () => {
  beforeAll(async () => {
    ;[alpha, beta] = await Promise.all([openStandIn('alpha'), openStandIn('beta')])
    world.remotes = { alpha: { ...alpha, close() {} }, beta: { ...beta, close() {} } }
    const { terminal, said } = newTerminal()
    const flags = {
      ...{ address: '10.0.0.100', service: ['shop'], ping: 'none', fence: [], interface: [], yes: true, color: false },
      ...{ disk: ['/dev/shared'], mount: ['/srv/shop'], personDecides: true },
    }
    expect(await setup('beta', flags, terminal), said.err).toBe(0)
    await alpha.sh(`${writeGenerations(...generations)}; for file in ${files}; do cp $file $file.first; done`)
    await alpha.sh('ln -s /srv/shop/orders /srv/orders')
    accountsOfAlpha = await alpha.sh(accounts)
  }, 300_000)
  beforeEach(() => {
    told = {}
    return newMachine()
  }, 60_000)
  afterEach(expectSurvivor)
  afterAll(() => Promise.all([alpha, beta].map(host => host.close())))

  test('makes a whole node in the steps that are broken off below, and then has nothing to do', async () => {
    const before = await traces()
    expect((await type({ ...newDisk, dryRun: true })).said).toMatch(/make the DRBD resource.*because of --dry-run/s)
    expect(await type({ ...newDisk, yes: false })).toMatchObject({ code: 4, err: expect.stringContaining('--yes') })
    expect(await traces()).toEqual(before)
    const { code, said } = await type(newDisk)
    expect(code, said).toBe(0)
    const announced = said.match(/^(alpha: |beta: |Step).*\n/gm)!
    expect(
      announced.map((line, at) => line.slice(0, steps[at]?.length)),
      said,
    ).toEqual(steps)
    expect(said).not.toContain(/shared-secret "(\w+)"/.exec(await beta.sh('cat /etc/drbd.d/r0.res'))![1])
    await expectWholeNode()
    for (const flags of [{}, newDisk, { ...newDisk, erase: [''] }])
      expect((await type(flags)).said).toMatch(/^Nothing to do/)
  })

  test('disables drbd.service on both machines', async () => {
    for (const host of [alpha, beta]) await host.sh('systemctl enable drbd')
    const { code, said } = await type(newDisk)
    expect(code, said).toBe(0)
    for (const host of [alpha, beta]) expect(await host.sh('ls /etc/units')).not.toContain('drbd')
  })

  // The long form breaks off at each program of each step, with the ways in turn. The short one takes a few steps.
  test.for(steps.filter((_, at) => isLong || at % 7 === 4))(
    'after a break at "%s", the same command finishes',
    async step => {
      const flags = { ...newDisk, erase: [''] }
      for (let after = 0; after < rounds({ short: 1, long: 99 }); after++) {
        const way = ways[(steps.indexOf(step) + after) % ways.length]!
        if (after > 0) await newMachine()
        await beta.sh('mkfs.ext4 -q /dev/shared')
        const { code, said, isBroken } = await type(flags, { way, step, after })
        expect(isBroken || after > 0, said).toBe(true)
        await expectSurvivor()
        if (code !== 0) {
          if (code !== undefined)
            expect([code, said]).toEqual([1, expect.stringMatching(/type: tandem node replace beta/)])
          const again = await type(flags)
          expect(again.code, `${way}, ${after}:\n${said}\n${again.said}`).toBe(0)
        }
        await expectWholeNode()
        if (!isBroken) break
      }
    },
  )

  const ownHistory = `perl -e 'open my $disk, "+<", "/dev/shared"; seek $disk, -4088, 2; print $disk "own data"'`

  test.for<[string, string, Told, object, string]>([
    ['a disk that is not empty', 'mkfs.ext4 -q /dev/shared', {}, newDisk, '--erase beta=/dev/shared'],
    ['the same without --disk', 'mkfs.ext4 -q /dev/shared', {}, { erase: [''] }, '--disk /dev/shared'],
    [
      'a mounted disk',
      'mkfs.ext4 -q /dev/shared; mount /dev/shared /mnt',
      {},
      { ...newDisk, erase: [''] },
      'is mounted on /mnt',
    ],
    ['a missing disk', 'rm /dev/shared', {}, {}, 'add the option: --disk DEVICE'],
    ['other sectors', 'losetup --sector-size 4096 /dev/shared', {}, newDisk, 'has sectors of 4096'],
    [
      'a copy with its own history',
      `drbdadm create-md; ${ownHistory}`,
      {},
      { ...newDisk, erase: [''] },
      '--accept-data-loss',
    ],
    [
      'a survivor without its disk',
      ':',
      { drbd: { disk: 'Diskless' } },
      newDisk,
      'is Diskless, so it has no whole copy',
    ],
    [
      'a survivor that waits',
      ':',
      { group: { state: 'stopped', on: [] } },
      newDisk,
      'nothing shows that alpha has every',
    ],
  ])('refuses %s before any change', async ([, prepare, status, flags, why]) => {
    told = status
    await beta.sh(prepare)
    const before = await traces()
    expect(await type(flags)).toMatchObject({ code: 4, err: expect.stringContaining(why) })
    expect(await traces()).toEqual(before)
  })

  test('a survivor that has rebooted, and waits for the heartbeats of the new machine, gets them first', async () => {
    told = { alone: { state: 'stopped', on: [], newestOn: ['alpha'] } }
    const { code, said } = await type(newDisk)
    expect(code, said).toBe(0)
    expect(said).toMatch(/is a node of the cluster.*make the DRBD resource/s)
    await expectWholeNode()
  })

  test('a machine joins without data while the group is stopped by order', async () => {
    told = { group: { state: 'halted', on: [], newestOn: ['alpha'] } }
    expect((await type(newDisk)).code).toBe(4)
    expect(await type()).toMatchObject({ code: 0, said: expect.stringContaining('beta has no copy of the data yet') })
  })

  test('a link that another account can rename moves nothing aside', async () => {
    await alpha.sh('install -d -o shop /srv/own; ln -s /srv/shop/orders /srv/own/link')
    const { said } = await type({ ...newDisk, dryRun: true }).finally(() => alpha.sh('rm -r /srv/own'))
    expect(said).toContain('move the original /srv/orders and /srv/shop aside')
  })

  test('refuses a smaller disk', async () => {
    await newMachine(63)
    expect(await type(newDisk)).toMatchObject({ code: 4, err: expect.stringContaining('less than the 67108864') })
  })

  test('keeps a disk that was prepared by hand', async () => {
    const text = await alpha.sh(
      'sed -i /on.beta/s,/dev/shared,/dev/disk/by-id/wwn-new, /etc/drbd.d/r0.res; cat /etc/drbd.d/r0.res',
    )
    await beta.run(['sh', '-c', 'mkdir /etc/drbd.d; umask 077; cat >/etc/drbd.d/r0.res; drbdadm create-md'], {
      input: text,
    })
    const { code, said } = await type()
    expect([code, said]).toEqual([0, expect.not.stringMatching(/make the DRBD|give up its copy/)])
    await expectWholeNode()
  })

  test('takes a living node: it keeps a whole copy, and overwrites one with writes of its own only by order', async () => {
    await type(newDisk)
    await beta.sh('usermod -u 780 shop; chown -R shop /srv/shop.before-*')
    expect((await type()).said).toMatch(
      /^(?!.*give up its copy).*stop tandemd.*give the user shop and its files the uid 777/s,
    )
    await expectWholeNode()

    await beta.sh(writeGenerations('C0C0C0C0C0C0C0C0', generations[1]))
    const before = await traces()
    for (const group of [{}, { invalidOn: ['beta'], surplusOn: ['beta'] }]) {
      told = { group }
      expect((await type({ erase: [''] })).err).toMatch(
        /writes of its own.*beta --erase --accept-data-loss --reason WHY$/s,
      )
    }
    told = { group: { on: ['beta'] } }
    expect(await type({ acceptDataLoss: true, reason: 'why' })).toMatchObject({
      code: 4,
      err: expect.stringContaining('beta runs main'),
    })
    expect(await traces()).toEqual(before)
    told = {}
    expect((await type({ acceptDataLoss: true, reason: 'why' })).said).toMatch(/data may be lost.*give up its copy/s)
    await expectWholeNode()
  })
})
