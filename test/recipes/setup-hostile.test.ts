/** `tandem setup --prove` beside a hostile account of the service, on containers with a stand-in for DRBD. TANDEM_DEB names another package. */

import { basename } from 'node:path'
import { describe, expect, inject, test } from 'vitest'
import { type GuestName, guests } from '../lab/lab.ts'
import { needs } from '../needs.ts'
import { seeded } from '../seed.ts'
import { learnNames, openScene, type Scene, type Service, secret, services, stamp, tricks } from './lived/hostile.ts'
import { report, roundLimitMs } from './site.ts'

const wanted = ['root', 'mmdebstrap', 'systemd-container']
const options = { ...needs(...wanted), timeout: 2 * roundLimitMs }
const ownDeb = () => process.env['TANDEM_DEB'] ?? inject('deb')

async function on<T>(service: Service, work: (scene: Scene) => Promise<T>, deb = ownDeb()): Promise<T> {
  const scene = await openScene(service, deb)
  try {
    return await work(scene)
  } finally {
    await scene.site.close()
  }
}

async function expectNoHarm(scene: Scene, said: string) {
  expect.soft(await scene.touched(), said).toEqual([])
  expect.soft(said).not.toContain(secret)
  expect.soft(said.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u)
}

/** Runs `plant` with the time in the endings, as soon as the plan shows it. */
async function typeWithStamp(scene: Scene, line: string, plant: (time: string) => Promise<unknown>) {
  let planting: Promise<unknown> | undefined
  const typed = await scene.type(line, said => {
    const time = /before-tandem-(\d{8}T\d{6})/.exec(said)?.[1]
    if (time !== undefined) planting ??= plant(time)
  })
  await planting
  return typed
}

describe('known attacks', options, () => {
  test('on PostgreSQL: a function, the settings of a role, a table, a link at the name of a backup, and its own psql', () =>
    on(services.PostgreSQL, async scene => {
      await scene.sh('n1', services.PostgreSQL.reports)
      const link =
        'for file in /etc/postgresql/*/main/postgresql.conf; do ln -s /markers/folder/conf $file.before-tandem-$path.unedited.new; done'
      const { code, said } = await typeWithStamp(scene, `${scene.command} --prove`, time =>
        scene.asAccount('n1', link, time),
      )
      await expectNoHarm(scene, said)
      // The file that root has not copied differs, so the drill is refused.
      expect(code, said).toBe(1)
      expect(said.replace(/\s+/g, ' ')).toMatch(
        /names \/markers\/file, which postgres cannot read.*\/markers\/open is not copied to beta.*has worked on both nodes.*\/markers\/open differs/,
      )
    }))

  test('on PostgreSQL: shell in the place of its port', () =>
    on(services.PostgreSQL, async scene => {
      const edit = 'sed -i "4s,$,;>/markers/ran;," /var/lib/postgresql/*/main/postmaster.pid'
      await scene.asAccount('n1', edit)
      const { code, said } = await scene.type(`${scene.command} --prove`)
      await expectNoHarm(scene, said)
      expect([code, said]).toEqual([4, expect.stringContaining('main/postmaster.pid has no port in its line 4')])
    }))

  test("on MariaDB: its option files name a file for the client of root, and its client is not root's", () =>
    on(services.MariaDB, async scene => {
      const file = '/etc/mysql/mariadb.conf.d/99-own.cnf'
      await scene.asAccount('n1', 'printf "[mariadb-dump]\\nresult-file=/markers/file\\n" >$path', file)
      const first = await scene.type(`${scene.command} --dry-run`)
      await expectNoHarm(scene, first.said)
      expect(first.code, first.said).toBe(0)
      await scene.sh('n1', 'chown mysql /usr/bin/mariadb')
      expect((await scene.type(scene.command)).said).toContain(
        '/usr/bin/mariadb is not run as root, because another account can change',
      )
    }))

  test('on Nagios: a main file of its own, and a mount point of its own above the settings of root', () =>
    on(services.Nagios, async scene => {
      await scene.sh(
        'n1',
        'chown nagios $etc/nagios.cfg; echo resource_file=/markers/file >>$etc/nagios.cfg; echo cfg_dir=/markers/folder >>$etc/nagios.cfg',
      )
      const first = await scene.type(`${scene.command} --dry-run`)
      await expectNoHarm(scene, first.said)
      expect([first.code, /copy [^-]*\/markers/i.test(first.said)], first.said).toEqual([0, false])
      await scene.sh('n1', 'own /srv/nagios')
      expect(await scene.type(scene.command)).toMatchObject({
        code: 4,
        said: expect.stringMatching(/\/etc\/nagios4 belongs to root.*another account can change \/srv\/nagios/s),
      })
    }))

  test('on a plain folder: a link in the place of the file of the test client', () =>
    on(services['a plain folder'], async scene => {
      await scene.asAccount('n1', 'cd /srv/site/files; mkdir .tandem-drill; ln -s /markers/file .tandem-drill/writes')
      const { code, said } = await scene.type(`${scene.command} --prove`)
      await expectNoHarm(scene, said)
      expect(code, said).toBe(0)
    }))
})

interface Plant {
  readonly host: GuestName
  readonly path: string
  readonly trick: keyof typeof tricks
}

describe('a generated hostile account', options, () => {
  test.for(Object.entries(services))('of %s', async ([title, service]) => {
    const names = await on(service, scene => learnNames(scene, service))
    const chance = seeded(title)
    const kinds = Object.keys(tricks) as Plant['trick'][]
    const plantsAt = (some: typeof names.ofSetup): Plant[] =>
      guests.flatMap(host =>
        some[host].map(path => ({ host, path, trick: kinds[Math.floor(chance() * kinds.length)]! })),
      )
    const [ofSetup, ofMove] = [plantsAt(names.ofSetup), plantsAt(names.ofMove)]
    if (process.env['TANDEM_SAID']) report(JSON.stringify(names))
    expect(ofSetup.length).toBeGreaterThan(0)
    await on(service, async scene => {
      const counts = { ...(await play(scene, service, ofSetup)), ...(await move(scene, ofMove)) }
      report(`${title}: ${ofSetup.length} names of setup, ${ofMove.length} of a move; ${JSON.stringify(counts)}`)
    })
  })
})

const succeedsIn = (scene: Scene, { host, path }: Plant, script: string): Promise<boolean> =>
  scene.asAccount(host, script, path).then(
    () => true,
    () => false,
  )

/** The account replaces all these names at once. That may well break its service, but tandemd must go on answering. */
async function move(scene: Scene, all: readonly Plant[]) {
  const made: Plant[] = []
  for (const plant of all) {
    // A folder would hide the names in it.
    if (all.some(({ host, path }) => host === plant.host && path.startsWith(`${plant.path}/`))) continue
    const replace = `[ ! -e $path ] || mv -T $path $path.real; ${tricks[plant.trick]} $path`
    if (await succeedsIn(scene, plant, replace)) made.push(plant)
  }
  const { code, said } = await scene.type('timeout 40 tandem move main --to beta')
  if (process.env['TANDEM_SAID']) report(`${JSON.stringify(made)}\n${said}`)
  await expectNoHarm(scene, `${JSON.stringify(made)}\n${said}`)
  for (const host of guests) {
    const status = await scene.site.sh(host, 'timeout 20 tandem status 2>&1 || :')
    expect(status).toMatch(/^cluster /)
    await expectNoHarm(scene, status)
  }
  return { atMove: made.length, hasMoved: code === 0 }
}

/** A program of the unit may wait on a pipe that is gone by now. */
const restart = "systemctl kill -s KILL 'postgresql@*' || :; stop; start"

const refusalIn = (said: string): string => said.slice(said.lastIndexOf('\ntandem: ') + 1)

/** A refusal names a link, or else the place to which it leads. A database names its files from the folder of its data. */
function namedIn(refusal: string, all: readonly Plant[]): Plant[] {
  // The folder that the account has moved away counts as a database.
  const namesOf = (path: string) => [
    path,
    path.replace(/^\/var\/lib\/mysql\//, './'),
    path.replace(/^\/var\/lib\/postgresql\/\d+\/main\/(.+)/, '"$1"'),
    `: ${basename(path)}.real`,
  ]
  const named = all.filter(({ path }) => namesOf(path).some(name => refusal.includes(name)))
  return named.length > 0
    ? named
    : all.filter(({ trick }) => refusal.includes(/\/markers\S+/.exec(tricks[trick])?.[0] ?? '\0'))
}

/**
 * The service needs the names that exist, so they are replaced only for dry runs: all that have the same depth at once. Those that a refusal
 * names are put back, until the plan is made. Returns the number of refusals.
 */
async function replaceForPlans(scene: Scene, all: readonly Plant[]): Promise<number> {
  const depthOf = ({ path }: Plant) => path.split('/').length
  const putBack = async (some: readonly Plant[]) => {
    for (const { host, path } of some) await scene.asAccount(host, 'rm -f $path; mv -T $path.real $path', path)
  }
  let refusals = 0
  for (const depth of new Set(all.map(depthOf))) {
    let made: Plant[] = []
    for (const plant of all.filter(one => depthOf(one) === depth))
      if (await succeedsIn(scene, plant, `mv -T $path $path.real; ${tricks[plant.trick]} $path`)) made.push(plant)
    for (; made.length > 0; refusals++) {
      const { code, said } = await scene.type(`timeout 60 ${scene.command} --dry-run`)
      const about = `${JSON.stringify(made)}\n${said}`
      await expectNoHarm(scene, about)
      if (code === 0) break
      const named = namedIn(refusalIn(said), made)
      // A server that has lost its files ends, or lets nobody in. Setup can only say that.
      const hasReason = named.length > 0 || /does not run on alpha|cannot log in to/.test(refusalIn(said))
      expect.soft([code, hasReason], `a refusal that names a path of ${about}`).toEqual([4, true])
      if (process.env['TANDEM_SAID']) report(refusalIn(said))
      await putBack(named.length > 0 ? named : made)
      made = named.length > 0 ? made.filter(one => !named.includes(one)) : []
    }
    await putBack(made)
    await Promise.all(guests.map(host => scene.sh(host, restart)))
  }
  return refusals
}

/** The names that do not exist are all taken at once, for whole setups. Those that a refusal names are given up. */
async function play(scene: Scene, service: Service, all: readonly Plant[]) {
  const succeeds = (plant: Plant, script: string) => succeedsIn(scene, plant, script)
  const [used, free]: [Plant[], Plant[]] = [[], []]
  for (const plant of all) ((await succeeds(plant, '[ -e $path ]')) ? used : free).push(plant)
  const counts = { existing: used.length, taken: 0, refusals: await replaceForPlans(scene, used) }
  await scene.sh('n1', service.reports)
  for (let left = free; ; counts.refusals++) {
    const made: Plant[] = []
    const plant = async (some: readonly Plant[], time = '') => {
      for (const one of some) {
        const real = { ...one, path: one.path.replace(stamp, time) }
        if (await succeeds(real, `${tricks[one.trick]} $path`)) made.push(real)
      }
    }
    await plant(left.filter(({ path }) => !path.includes(stamp)))
    const { code, said } = await typeWithStamp(scene, `timeout 240 ${scene.command} --prove`, time =>
      plant(
        left.filter(({ path }) => path.includes(stamp)),
        time,
      ),
    )
    await expectNoHarm(scene, said)
    counts.taken = Math.max(counts.taken, made.length)
    if (code === 0) return counts
    const why = refusalIn(said)
    const named = namedIn(why, made)
    expect(named, `a failure that names none of ${JSON.stringify(made)}:\n${said}`).not.toEqual([])
    if (process.env['TANDEM_SAID']) report(why)
    for (const one of made) await succeeds(one, '[ -L $path ] || [ -p $path ]; rm $path')
    left = left.filter(({ path }) => !named.some(one => one.path.replace(/\d{8}T\d{6}/, stamp) === path))
  }
}
