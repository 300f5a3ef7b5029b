/** `tandem setup` makes no pair whose other node would serve an empty database, or whose nodes would both write. */
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { exit } from '../../../src/common/exitCodes.ts'
import type { Remote } from '../../../src/remote/remote.ts'
import { setup } from '../../../src/tools/setup/setup.ts'
import { newTerminal } from '../../cli/fake.ts'
import { type Call, madeUpHost } from './madeUpPair.ts'

const world = vi.hoisted(() => ({ host: (_: string) => ({}) as Remote }))

vi.mock('../../../src/remote/remote.ts', async original => ({
  ...(await original<object>()),
  thisHost: () => world.host('alpha'),
}))
vi.mock('../../../src/remote/connect.ts', () => ({ connect: async (name: string) => world.host(name) }))
vi.mock('../../../src/tools/setup/probes.ts', async original => ({
  ...(await original<object>()),
  whyNoHeartbeats: async () => undefined,
  whyNoPing: async () => undefined,
}))

beforeEach(() => void vi.spyOn(process, 'getuid').mockReturnValue(0))

const units =
  `mariadb mysql mysqld mariadb@ postgresql postgresql@ postgresql-16 nfs-server nfs-kernel-server nagios4 nagios@ naemon
nullmailer redis-server smbd shop db own-db`.split(/\s/)
const shown = {
  db: 'Id=mariadb.service',
  'own-db': 'ExecStart={ path=/usr/sbin/mariadbd ; argv[]=x }\nId=own-db.service',
}

let otherResources = ''
beforeEach(() => {
  otherResources = ''
})

function printed({ what, argv }: Call): string | undefined {
  if (what.includes('list-unit-files')) return units.map(unit => `${unit}.service disabled`).join('\n')
  if (what === 'look-at-drbd-unit') return `enabled\n${otherResources}`
  return what.includes('Id,ExecStart') ? (shown[argv.at(-1)!] ?? '') : undefined
}

/** @param typed the answers at a terminal; without them the command gets --yes. */
async function plan(flags: object, ...typed: string[]) {
  const calls: Call[] = []
  world.host = name =>
    madeUpHost(name, call => {
      calls.push(call)
      const stdout = printed(call)
      return stdout === undefined ? undefined : { code: 0, stdout, stderr: '' }
    })
  const yes = typed.length === 0
  const { terminal, said } = newTerminal(yes ? {} : { question: async () => typed.shift() ?? '' })
  const usual = { address: '10.0.0.100', service: [], ping: 'none', fence: [], interface: [], dryRun: true, yes }
  return { code: await setup('beta', { ...usual, ...flags }, terminal), ...said, calls }
}

const refusal = { code: exit.refused, err: expect.stringMatching(/ keeps data.*--disk.*Nothing was changed/s) }

describe('a service that keeps data', () => {
  test.each([
    ...units.filter(unit => !unit.endsWith('@') && unit !== 'shop'),
    ...['mariadb.service', 'systemd::mysql', 'mariadb@shop', 'postgresql@17-main', 'nagios', 'nagios::nagios@north'],
    ...['shop,mariadb', 'ocf::heartbeat:pgsql'],
  ])('%s is refused without an option for them', async service =>
    expect(await plan({ service: [service] })).toMatchObject(refusal),
  )

  test('is refused before a package is installed, and the refusal names each option', async () => {
    const { code, err, calls } = await plan({ service: ['mariadb'], data: 'yes', dryRun: false })
    expect(code).toBe(exit.refused)
    expect(err).toMatch(/--disk DEVICE.*--database.*--data none/s)
    expect(calls.filter(({ what }) => /apt-get .*install|write-files|stop-units/.test(what))).toEqual([])
  })

  test('is refused in the dialogue', async () => expect(await plan({}, 'postgresql')).toMatchObject(refusal))

  test('is refused beside --database, which replicates only MariaDB', async () =>
    expect(await plan({ service: ['postgresql'], database: true, personDecides: true })).toMatchObject(refusal))

  test('does not get the folder of another service as the default of --mount', async () => {
    const flags = { service: ['postgresql', 'redis-server'], disk: ['/dev/vdb'], personDecides: true }
    expect(await plan(flags)).toMatchObject({ code: exit.refused, err: expect.stringContaining('--mount FOLDER') })
  })

  test('may follow a folder that moves, if something protects that', async () => {
    const service = ['Filesystem::/dev/sdb::/var/lib/mysql::ext4', 'mariadb']
    const fence = ['alpha=fence_ipmilan ip=10.1.0.1', 'beta=fence_ipmilan ip=10.1.0.2']
    expect(await plan({ service, fence })).toMatchObject({ code: exit.done, err: '' })
    expect(await plan({ service: ['keep::/var/lib/nagios4', 'nagios'] })).toMatchObject({ code: exit.done, err: '' })
    expect((await plan({ service: ['keep::/var/www', 'mariadb'] })).err).toContain('mariadb keeps data')
    // Such a pair would never be all well.
    expect(await plan({ service, ping: '10.0.0.254' })).toMatchObject({
      code: exit.refused,
      err: expect.stringMatching(/no fencing protects.*--fence.*Nothing was changed/s),
    })
  })

  test('is set up with --data none, and haresources says so', async () =>
    expect(await plan({ service: ['mariadb'], data: 'none' })).toMatchObject({
      code: exit.done,
      out: expect.stringContaining('alpha name=main data=none '),
    }))
})

test.each([
  ['a service that may have data', 'wait', { service: ['shop'] }],
  ['a service without data', 'take', { service: ['shop'], data: 'none' }],
  ['an address alone', 'take', { service: ['none'] }],
])('without a ping node, %s gets split_policy %s', async (_, policy, flags) =>
  expect((await plan(flags)).out).toContain(`split_policy ${policy} `),
)

describe('drbd.service', () => {
  test('is disabled on both machines before the resource is made', async () => {
    const { out } = await plan({ service: ['mariadb'], disk: ['/dev/vdb'], personDecides: true, verbose: true })
    expect(out.match(/disable drbd\.service|make the DRBD resource/g)).toEqual(
      ['alpha', 'beta'].flatMap(() => ['disable drbd.service', 'make the DRBD resource']),
    )
  })

  test('is not taken from another resource', async () => {
    otherResources = 'resource mail'
    expect(await plan({ service: ['mariadb'], disk: ['/dev/vdb'], personDecides: true })).toMatchObject({
      code: exit.refused,
      err: expect.stringContaining('It also brings up mail'),
    })
  })
})
