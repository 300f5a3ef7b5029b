/** The decisions of `tandem setup` for a pair with data that need no machine. */
import { describe, expect, test } from 'vitest'
import { readResources } from '../../../src/agents/drbd/config.ts'
import { adviceFor, readConfig } from '../../../src/agents/drbd/readiness.ts'
import { askForData, whyNotForData } from '../../../src/tools/setup/dataAnswers.ts'
import { settingsFile } from '../../../src/tools/setup/database.ts'
import { chooseResource, resourceText } from '../../../src/tools/setup/drbdResource.ts'
import { asker } from '../../../src/tools/setup/questions.ts'
import { wordsOnDisk } from '../../../src/tools/setup/recipes.ts'
import { pathsIn } from '../../../src/tools/setup/survey.ts'
import { haCfFor } from '../../../src/tools/setup/texts.ts'
import { compareVersions } from '../../../src/tools/setup/versions.ts'
import { judgeWrites } from '../../../src/tools/setup/writers.ts'
import { newTerminal } from '../../cli/fake.ts'
import { recipeBlock } from '../../mysql/optionFile.ts'

/** Machines on which each command prints what `answer` gives. */
const pairWith = (answer: (name: string, argv: string[]) => string) =>
  ['alpha', 'beta'].map(name => ({
    name,
    installer: 'apt',
    remote: { name, run: async (argv: string[]) => ({ code: 0, stdout: answer(name, argv), stderr: '' }) },
  }))

const none = { disk: [], erase: [], fence: [] }

describe('the protection', () => {
  function answers(flags: object, ...typed: string[]) {
    const { terminal } = newTerminal({ question: async () => typed.shift() ?? '' })
    return askForData(
      pairWith(() => ''),
      { units: ['postgresql'] },
      { ...none, ...flags },
      asker(terminal, true),
    )
  }
  const disk = { disk: ['/dev/vdb'] }

  test('has no default, also not with --yes', async () =>
    await expect(answers(disk)).rejects.toThrow('3 answers to "Protection'))

  test('is asked for', async () => {
    expect(await answers(disk, 'person')).toMatchObject({ personDecides: true, disk: { mount: '/var/lib/postgresql' } })
    expect(await answers(disk, 'switches')).toMatchObject({ hasSwitches: true })
    expect(await answers(disk, 'witness', 'gamma')).toMatchObject({ witness: 'gamma', watchdog: undefined })
  })

  test('of a database by a witness needs a watchdog only beside a disk', async () => {
    const database = { database: true, witness: 'gamma' }
    expect(await answers(database)).toMatchObject({ watchdog: undefined })
    expect(await answers({ ...database, ...disk })).toMatchObject({ watchdog: '/dev/watchdog' })
  })

  test.each([
    [{ ...disk, personDecides: true, witness: 'gamma' }, 'contradicts'],
    [{ disk: ['alpha=/dev/vdb'] }, '--disk alpha=DEVICE --disk beta=DEVICE'],
    [{ ...disk, erase: ['beta=/dev/vda'] }, 'can erase only alpha=/dev/vdb, beta=/dev/vdb and beta=databases'],
    [{ database: true, erase: ['alpha=databases'] }, 'can erase only beta=databases'],
    [{ ...disk, mount: ['/srv/a b'] }, 'write a full path'],
  ])('%j is refused', async (flags, why) => await expect(answers(flags)).rejects.toThrow(why))

  test.each([{ mount: ['/srv'] }, { witness: 'gamma' }, { erase: ['beta=databases'] }, { prove: true }])(
    '%j needs a disk or a database',
    flags => expect(whyNotForData({ ...none, ...flags })).toMatch(/needs .*--disk/),
  )

  test('never lets both nodes run the services, also without a ping node', () => {
    const witness = { name: 'gamma', device: 'eth0', address: '10.0.0.3' }
    const [person, third] = [{ personDecides: true }, { witness }].map(protection =>
      haCfFor({ nodes: ['alpha', 'beta'], links: [], pace: 'usual', protection }),
    )
    expect(person).toMatch(/^split_policy wait .*\nunfenced_takeover no /m)
    expect(third).toMatch(/^witness gamma .*^ucast eth0 10\.0\.0\.3 /ms)
    expect(third).not.toContain('split_policy')
  })
})

describe('the DRBD resource', () => {
  const network = [{ address: '10.9.0.1' }, { address: 'fd00::2' }]
  const choose = (printed: (name: string) => string) =>
    chooseResource(
      pairWith(name => `${name.toUpperCase()}\n${printed(name)}\n`),
      network,
      ['/dev/vdb', '/dev/sdc'],
    )

  test('gets a name, a device and a port that are free on both machines', async () => {
    const taken = { alpha: 'resource r0 { device minor 0; address 10.9.0.1:7788; }', beta: '/sys/block/drbd1\n*:7789' }
    expect(await choose(name => `version 9.3.3\n${taken[name]}`)).toMatchObject({
      name: 'r1',
      minor: 2,
      port: 7790,
      isNine: true,
    })
  })

  test('gets a new shared secret', async () => {
    const [first, second] = [await choose(() => 'version 8.4.11'), await choose(() => 'version 8.4.11')]
    const { options } = readResources(resourceText(first, true)).get('r0')
    expect([options.get('net.cram-hmac-alg'), options.get('net.shared-secret')]).toEqual([
      'sha256',
      expect.stringMatching(/^[0-9a-f]{48}$/),
    ])
    expect(second.secret).not.toBe(first.secret)
  })

  test('needs one kind of module on both', async () => {
    await expect(choose(() => 'version 8.4.11 9.3.3')).rejects.toThrow('but 9.3.3 is installed')
    await expect(choose(name => `version ${name === 'beta' ? '9.3.3' : '8.4.11'}`)).rejects.toThrow(
      'install the same on both',
    )
    await expect(choose(name => `version ${name === 'beta' ? '' : '8.4.11'}`)).rejects.toThrow(
      'kernel of beta has no module drbd',
    )
  })

  test.each(['8.4.11', '9.3.3'])('for %s has no option against which tandem check warns', async version => {
    const resource = await choose(() => `version ${version}`)
    const text = resourceText(resource, true)
    const around = { deadtimeMs: 10_000, isNine: resource.isNine, isUnfenced: true, hasClusterQuorum: true }
    expect(adviceFor('r0', readConfig(text).get('r0'), around).map(({ level }) => level)).toEqual(['note'])
    expect(text).toContain('on BETA { disk "/dev/sdc"; address ipv6 [fd00::2]:7788; }')
    expect(resourceText(resource, false)).not.toMatch(/fenc/)
  })
})

test.each([
  ['nfs-kernel-server', 'nfsdcld nfs-server'],
  ['nullmailer apache2 nagios4', 'nullmailer nagios webui::apache2::http://127.0.0.1/nagios4/'],
  ['nagios nginx', 'nagios nginx'],
])('on a disk, the services %s become %s', (typed, words) => expect(wordsOnDisk(typed, 'apt')).toBe(words))

describe('the paths in a value', () => {
  test('lose the slashes at their end, and end before a placeholder', () =>
    expect(pathsIn('cp %p /backup/wal/%f; /usr/bin/x // a/b https://host/c /d//e//')).toEqual([
      '/backup/wal',
      '/usr/bin/x',
      '/',
      '/d//e',
    ]))

  test('are found in less than 2 s among 200 000 slashes', () => {
    const path = `/a${'/'.repeat(200_000)}b`
    const before = process.cpuUsage()
    expect(pathsIn(path)).toEqual([path])
    expect(process.cpuUsage(before).user / 1_000).toBeLessThan(2_000)
  })
})

describe('the versions', () => {
  const compare = (alpha: string, beta: string) =>
    compareVersions(
      pairWith((name, argv) => (argv.includes('mariadb-server') ? { alpha, beta }[name] : '')),
      ['mariadb'],
    )

  test('must be of one series', async () =>
    expect(await compare('installed mariadb-server 1:10.11.6-0', 'installed mariadb-server 1:10.6.1-0')).toMatchObject({
      conflicts: [expect.stringContaining('Install the same on both')],
    }))

  test('may differ in the rest, and a missing package is named', async () =>
    expect(
      await compare(
        'installed mariadb-server 1:10.11.6-0\ninstalled mariadb-plugin-s3 1:10.11.6-0',
        'installed mariadb-server 1:10.11.9-0\nconfig-files mariadb-plugin-s3 1:10.11.6-0',
      ),
    ).toEqual({
      missing: ['mariadb-plugin-s3'],
      conflicts: [],
      warnings: [expect.stringContaining('1:10.11.9-0 on beta')],
    }))
})

test.each([
  ['10.11.6-MariaDB', '[mariadbd]'],
  ['8.4.2', '[mysqld]'],
])('a server %s gets each setting of the recipe', (version, section) => {
  const addresses = ['127.0.0.1', '10.0.0.1', '10.0.0.50']
  const { text } = settingsFile({ version, serverId: 1, lastFile: '/etc/my.cnf', addresses, getsCertificate: true }, 0)
  const wanted = [...recipeBlock(section), ...recipeBlock('bind_address')].filter(
    line => !/^(\[|skip_name_resolve)/.test(line),
  )
  // These keep an application working: its logins as NAME@localhost over TCP, and its triggers and functions.
  expect(text).not.toContain('skip_name_resolve')
  expect(text).toContain('log_bin_trust_function_creators = ON')
  // Otherwise a power loss of both servers takes acknowledged commits from the replica.
  expect(text).toContain('sync_relay_log = 1')
  expect(text.replaceAll('loose_', '').split('\n')).toEqual(expect.arrayContaining(wanted))
})

test('the drill counts a confirmed write that is missing, but not one that was stored without an answer', () => {
  const confirmed = new Map([
    [1, 0],
    [2, 100],
    [5, 4_100],
  ])
  expect(judgeWrites('to /srv', confirmed, ['1', '2', '3', '5'])).toEqual({
    isWhole: true,
    says: '3 writes to /srv were confirmed, and none is missing. The longest outage was 4.0 s.',
  })
  expect(judgeWrites('to /srv', confirmed, ['1', '5'])).toMatchObject({
    isWhole: false,
    says: expect.stringContaining('1 of them are MISSING'),
  })
})
