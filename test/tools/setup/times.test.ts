/** Which times `tandem setup` chooses for which answers, and what `tandem check` says about them. */
import { beforeEach, expect, test, vi } from 'vitest'
import { agentFacts } from '../../../src/agents/builtins.ts'
import { readInterfaces } from '../../../src/common/hostNetwork.ts'
import { type AnswerFlags, collectAnswers } from '../../../src/tools/setup/answers.ts'
import { filesFor, mistakesIn } from '../../../src/tools/setup/files.ts'
import type { Pair } from '../../../src/tools/setup/networks.ts'
import { choosePace } from '../../../src/tools/setup/pace.ts'
import { gapBetween } from '../../../src/tools/setup/pingNode.ts'
import { haCfFor } from '../../../src/tools/setup/texts.ts'
import { newTerminal } from '../../cli/fake.ts'
import { read } from '../../config/reading.ts'

/** The least time between two echoes of each ping node, and their hop limit. */
let router: { everyMs: number; ttl: number }
beforeEach(() => {
  router = { everyMs: 0, ttl: 64 }
})

function pingOutput(words: readonly string[]): string {
  const [intervalS = 1, count = 1] = ['-i', '-c'].map(option => Number(words[words.indexOf(option) + 1]) || undefined)
  const stepS = Math.max(intervalS, router.everyMs / 1_000)
  const line = (_: unknown, at: number): string =>
    `[${(100 + at * stepS).toFixed(6)}] 64 bytes from ${words.at(-1)}: icmp_seq=${at} ttl=${router.ttl} time=0.2 ms\n`
  return Array.from({ length: Math.ceil((count * intervalS) / stepS - 1e-6) }, line).join('')
}

/** Each has haproxy, and starts it at boot. */
const pair = ['alpha', 'beta'].map((name, at) => {
  const link = {
    ifname: 'eth0',
    flags: ['UP', 'LOWER_UP'],
    addr_info: [{ family: 'inet', local: `10.0.0.${at + 1}`, prefixlen: 24 }],
  }
  const run = async (words: readonly string[]) => ({
    code: 0,
    stdout: words[0] === 'ping' ? pingOutput(words) : 'haproxy.service enabled\n',
    stderr: '',
  })
  const interfaces = readInterfaces(JSON.stringify([link]))
  return { name, installer: 'apt', gateways: ['10.0.0.254'], interfaces, remote: { name, run } }
}) as unknown as Pair

/** With `typed`, there is a terminal, and each question gets the next of these lines. */
async function setUp(flags: Partial<AnswerFlags>, whyNoLease?: string, typed?: string[]) {
  const asked: string[] = []
  const question = async (text: string) => {
    asked.push(text)
    return typed?.shift() ?? ''
  }
  const terminal = { ...newTerminal().terminal, question: typed && question }
  const answers = await collectAnswers(
    pair,
    { address: '10.0.0.100', service: [], fence: ['none'], ...flags },
    terminal,
  )
  const { pace, says } = choosePace(answers, whyNoLease)
  const files = filesFor(pair, answers, [answers.address.network], Buffer.alloc(32, 'a key'), pace)
  const mistakes = mistakesIn(files, 'alpha')
  if (mistakes !== undefined) throw new Error(mistakes)
  const text = (name: string) => files.find(({ path }) => path.endsWith(`/${name}`))?.text
  const texts = { haCf: text('ha.cf')!, haResources: text('haresources')!, agentsIni: text('agents.ini') }
  return { texts, files, says, asked, deadtime: /^deadtime (\S+)/m.exec(texts.haCf)![1] }
}

const withNftables = { whyNoExactLease: () => undefined }
const check = 'http://127.0.0.1:8080/health'

test.each([
  [{ check }, undefined, '1', 'main 10.0.0.100/24/eth0 healthy::main', 'only addresses and checks'],
  [{ check, service: ['healthy::proxy'] }, undefined, '1', 'main 10.0.0.100/24/eth0 healthy::proxy', 'only addresses'],
  [{ check: 'command /bin/true', data: 'none' }, undefined, '1', 'main 10.0.0.100/24/eth0 healthy::main', 'only'],
  [{ service: ['none'] }, undefined, '1', 'main 10.0.0.100/24/eth0', 'only addresses'],
  [{ check, ping: 'none' }, undefined, '6', 'main 10.0.0.100/24/eth0 healthy::main', 'would need a ping node'],
  [{ check }, 'nft is broken', '6', 'main 10.0.0.100/24/eth0 healthy::main', 'but nft is broken'],
  [{ check, data: 'none' }, 'nft is broken', '4', 'main data=none 10.0.0.100/24/eth0 healthy::main', 'broken'],
  [{ data: 'none' }, undefined, '4', 'web data=none 10.0.0.100/24/eth0 haproxy', 'you have declared'],
  [{}, undefined, '6', 'web 10.0.0.100/24/eth0 haproxy', '--data none gives 4 s'],
  [{ check, service: ['haproxy'] }, undefined, '6', 'web 10.0.0.100/24/eth0 haproxy', 'may have data'],
])('%j, with the trial %s, gives deadtime %s and no warning about it', async (flags, why, deadtime, line, reason) => {
  const done = await setUp(flags, why)
  expect([done.deadtime, done.texts.haResources]).toEqual([deadtime, `alpha name=${line}\n`])
  expect(done.says).toContain(reason)
  const codes = read(done.texts, withNftables).problems.map(({ code }) => code)
  expect(codes.filter(code => code !== 'HA144')).toEqual([]) // the pair has only one network
})

test('the check of a service goes into the section of that service', async () =>
  expect((await setUp({ check, service: ['haproxy'] })).texts.agentsIni).toBe(
    `[haproxy]\ncheck = ${check}\nfall = 2\n`,
  ))

test('a check with a password is only for root', async () =>
  expect((await setUp({ check: 'http://me:secret@127.0.0.1/' })).files.at(-1)).toMatchObject({ mode: '600' }))

test('a terminal is asked for data if there are services, and for a check if there are none', async () => {
  const declared = await setUp({}, undefined, ['', 'perhaps', 'none'])
  expect(declared.asked.slice(1, 3)).toEqual(Array(2).fill('Data of the services [yes]: '))
  const checked = await setUp({}, undefined, ['none', '127.0.0.1:80', 'tcp://127.0.0.1:80'])
  expect(checked.asked.slice(1, 3)).toEqual(Array(2).fill('Health check [none]: '))
  expect([declared.deadtime, checked.deadtime, declared.asked.length, checked.asked.length]).toEqual(['4', '1', 4, 4])
})

test.each([
  [{ check: '127.0.0.1:80' }, /^--check: not a valid check.*write tcp:\/\/127.0.0.1:80$/],
  [{ check: 'command /bin/true\n[default]' }, /one line/],
  [{ service: ['healthy::proxy'] }, /needs the option --check/],
  [{ service: ['healthy::a', 'healthy::b'], check }, /leave out healthy::b/],
  [{ data: 'little' }, /^--data: write none or yes/],
  [{ service: ['Filesystem::/dev/sdb::/srv::ext4'], data: 'none' }, /data=none in a group with Filesystem/],
])('%j is refused', (flags, why) => expect(setUp(flags)).rejects.toThrow(why))

const disk = 'alpha name=db Filesystem::/dev/sdb::/srv::ext4\n'
test.each([
  [{ service: ['none'] }, 'alpha name=shop nginx\n', 'deadtime 1 s is short for shop, which may have data'],
  [{ check }, disk, 'deadtime 1 s is short for db, which has data'],
  [{ data: 'none' }, 'alpha name=shop nginx\n', 'deadtime 4 s is short for shop, which may have data'],
  [{ data: 'none' }, disk, 'deadtime 4 s is short for db, which has data'],
  [{ check }, 'alpha name=shop data=none nginx\nbeta 10.0.0.101/24/eth0\n', undefined],
  [{}, disk, undefined],
])('after %j, adding %j gives the warning: %s', async (flags, added, warning) => {
  const { texts } = await setUp(flags)
  const { settings, problems } = read({ ...texts, haResources: texts.haResources + added }, withNftables)
  expect(settings).toBeDefined()
  expect(problems.find(({ code }) => code === 'HA164')?.text).toBe(warning)
})

test('files that know nothing of data=none keep their 4 s without a warning', async () => {
  const { texts } = await setUp({ data: 'none' })
  const { problems } = read({ ...texts, haResources: 'alpha 10.0.0.100/24/eth0 nginx\n' }, withNftables)
  expect(problems.map(({ code }) => code)).not.toContain('HA164')
})

test.each([
  ['10.0.0.254', 1_000, 64, '1'],
  ['10.0.0.254', 1_000, 63, '10'],
  ['192.0.2.1', 0, 60, '1'],
  ['192.0.2.1', 500, 60, '4'],
  ['192.0.2.1', 1_000, 60, '10'],
])(
  'the ping node %s, with an echo each %i ms and the hop limit %i, gets deadtime %s',
  async (ping, everyMs, ttl, deadtime) => {
    router = { everyMs, ttl }
    const made = await setUp({ check, ping })
    expect(made.deadtime).toBe(deadtime)
    expect(made.says.includes(`ping node ${ping} have gaps`)).toBe(deadtime !== '1')
  },
)

test('a ping node that is too poor for all times is refused', async () => {
  router = { everyMs: 5_000, ttl: 60 }
  await expect(setUp({ check, ping: '192.0.2.1' })).rejects.toThrow(/--ping: the answers of 192.0.2.1 have gaps of/)
})

const on = (platform: string) => ({
  nodes: [
    { name: 'alpha', platform: 'real' },
    { name: 'beta', platform },
  ],
})
const witnessed = { services: { words: ['shop'] }, data: { witness: 'gamma' }, hostGapMs: 60, ...on('real') }

test.each([
  [{}, undefined, /3 s .* real servers/],
  [{}, 'nft is broken', /6 s .* but nft is broken/],
  [on('guest'), undefined, /6 s .* beta is a virtual machine.* tandem timing/],
  [on('azure'), undefined, /10 s .* beta runs on Azure/],
  [{ ...on('azure'), data: undefined }, undefined, /10 s .* Azure/],
  [{ data: { witness: 'gamma', watchdog: '/dev/watchdog' } }, undefined, /6 s .* reset/],
  [{ data: { witness: 'gamma', hasSwitches: true } }, undefined, /6 s .* switched off/],
  [{ data: { hasSwitches: true } }, undefined, /6 s .* has data/],
  [{ data: { hasSwitches: true }, ping: '192.0.2.1', pingGapMs: 1_800 }, undefined, /10 s .* ping node/],
  [{ hostGapMs: undefined }, undefined, /6 s .* cannot be measured/],
  [{ hostGapMs: 700 }, undefined, /6 s .* gaps of 0.7 s/],
  [{ hostGapMs: 1_500 }, undefined, /10 s .* gaps of 1.5 s/],
])('data and a witness, but %j, with the trial %s: %s', (more, why, says) =>
  expect(choosePace({ ...witnessed, ...more }, why).says).toMatch(says),
)

test('the gaps between the hosts are measured, and a host that answers no ping gets only the short trial', async () => {
  router.everyMs = 700
  expect(await gapBetween([[pair[0], '10.0.0.2']])).toBeCloseTo(700, -1)
  const run = vi.fn(async () => ({ stdout: '' }))
  expect(
    await gapBetween([
      [pair[0], '10.0.0.2'],
      [{ remote: { run } }, '10.0.0.3'],
    ]),
  ).toBeUndefined()
  expect(run).toHaveBeenCalledOnce()
})

const onDrbd = 'drbddisk::r0 Filesystem::/dev/drbd0::/srv::ext4'
test.each([
  [`${onDrbd} nginx`, '', '', []],
  ['mysqlrole::main', '', '', []],
  ['mysqlrole::main', 'semi_sync = off', '', ['HA163', 'HA164']],
  [`mysqlrole::main ${onDrbd}`, '', '', ['HA163', 'HA164']],
  [`${onDrbd} Filesystem::/dev/sdb::/mnt::ext4`, '', '', ['HA163', 'HA164']],
  [`${onDrbd} keep::/var/leases`, '', '', ['HA164']],
  [onDrbd, '', 'fence alpha fence_dummy plug=a\nfence beta fence_dummy plug=b\n', ['HA164']],
])('with a witness at deadtime 3, %s %s %s gives the warnings %j', (line, key, more, codes) => {
  const protection = { witness: { name: 'gamma', device: 'eth0', address: '10.0.0.3' } }
  const haCf =
    haCfFor({ nodes: ['alpha', 'beta'], links: [], broadcasts: ['eth0'], pace: 'witnessed', protection }) + more
  const agentsIni = /mysql/.test(line)
    ? `[mysqlrole::main]\ndatabases = alpha=10.0.0.1, beta=10.0.0.2\nuser = tandem\n${key}\n`
    : undefined
  const { problems } = read(
    { haCf, haResources: `alpha ${line} 10.0.0.100/24/eth0\n`, agentsIni },
    { ...withNftables, ...agentFacts },
  )
  expect(
    problems.map(({ code }) => code).filter(code => /^HA(12.|16[34])/.test(code)),
    JSON.stringify(problems),
  ).toEqual(codes)
})
