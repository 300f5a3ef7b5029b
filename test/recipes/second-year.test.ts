/** Types docs/tasks/second-year.md on pairs that `tandem setup` has made, while a client outside writes and judges. */
import { copyFileSync } from 'node:fs'
import { afterEach, describe, expect, inject, test } from 'vitest'
import { until } from '../hosts/shell.ts'
import { type GuestName, guests } from '../lab/lab.ts'
import { needs } from '../needs.ts'
import { history, latestRelease, packageOf } from '../released/releases.ts'
import { debianBeforeUpgrade, debianWith, forRecipes, useNextDebian } from './debian.ts'
import { openMachines } from './lived/machines.ts'
import { type Product, products } from './lived/products.ts'
import { openSite, type Site, standIn } from './lived/site.ts'
import { addWitness, reboot, reinstall, snapshot } from './secondYear/hosts.ts'
import { makePair, type Pair, swapped } from './secondYear/pair.ts'
import { patienceMs, report } from './site.ts'

/** Debian's tools find the cluster by its port, whichever versions are installed. */
const postgresql: Product = {
  ...products.postgresql,
  read: `unset PGCLUSTER; PGPORT=5432 q 'SELECT id FROM orders'`,
}

describe('the second year', { ...needs(...forRecipes, 'systemd-container'), timeout: 3_600_000 }, () => {
  let site: Site | undefined
  let pair: Pair | undefined

  afterEach(async ({ task }) => {
    await pair?.stopClient()
    if (task.result?.state === 'fail')
      for (const host of guests)
        report((await site?.sh(host, 'tandem status 2>&1; journalctl -n 40 | cut -c8-260').catch(String)) ?? '')
    await site?.close()
    site = pair = undefined
  }, patienceMs)

  async function pairOn(opening: Promise<Site>, product: Product, options: string, before = ''): Promise<Pair> {
    const own = await opening
    site = own
    if (options.includes('--witness')) await addWitness(own)
    pair = await makePair(own, product, { options, before, reboot: host => reboot(own, host) })
    await pair.untilAble('alpha')
    await pair.noticed('the setup')
    return pair
  }

  const expectUnnoticed = async (pair: Pair, during: string) =>
    expect((await pair.noticed(during)).failed, during).toBe(0)

  /** The witness lets the other node take over. */
  async function losePower(pair: Pair, host: GuestName) {
    await pair.site.cutPower(host)
    await pair.noticed('a power loss')
    await pair.expectAllWrites(host === 'n1' ? 'n2' : 'n1')
  }

  /** Upgrades one node by that section. Clients may notice only the last command, which moves the group to that node. */
  async function upgrade(pair: Pair, section: string, node: 'alpha' | 'beta') {
    const [host, active] = node === 'beta' ? (['n2', 'alpha'] as const) : (['n1', 'beta'] as const)
    // The stand-in for DRBD has put a script in the place of Node.js.
    await pair.sh(host, `${useNextDebian}; dpkg-divert --local --no-rename --divert /usr/lib/node /usr/bin/node`)
    await pair.play(section, node === 'beta' ? undefined : swapped, async command => {
      if (!/^tandem (move|switchover)/.test(command)) return
      await pair.untilAble(active)
      await expectUnnoticed(pair, `the upgrade of ${node}`)
    })
    await pair.noticed(`the move to ${node}`)
    expect(await pair.sh(host, 'cat /etc/debian_version')).toMatch(/^13\./)
    await pair.expectAllWrites(host)
  }

  test('Debian 12 to 13 with PostgreSQL, and then 15 to 17', async () => {
    const tree = debianBeforeUpgrade(['drbd-utils', 'rsync', 'locales', 'postgresql'])
    const inEnglish = `locale_gen 'en_US.UTF-8 UTF-8'; pg_dropcluster --stop 15 main; pg_createcluster --locale en_US.UTF-8 15 main`
    const options = '--disk /dev/vdb --service postgresql --witness gamma'
    const opening = openSite(postgresql, inject('deb'), false, { tree, hasThird: true })
    const pair = await pairOn(opening, postgresql, options, inEnglish)
    await upgrade(pair, 'The next Debian', 'beta')
    await upgrade(pair, 'The next Debian', 'alpha')
    await pair.play('A major version of PostgreSQL', undefined, async command => {
      if (command.startsWith('pg_upgradecluster')) await expectUnnoticed(pair, 'the installation of PostgreSQL 17')
    })
    await pair.noticed('the conversion')
    await pair.untilAble('alpha')
    await pair.must('n1', 'tandem move main --to beta')
    await pair.noticed('a move')
    await pair.expectAllWrites('n2')
    expect(await pair.sh('n2', "unset PGCLUSTER; PGPORT=5432 q 'SHOW server_version'")).toMatch(/^17\./)
  })

  test('Debian 12 to 13 with MariaDB, and back to one server', async () => {
    const tree = debianBeforeUpgrade(['rsync', 'mariadb-server', 'mariadb-backup'])
    const opening = openSite(products.mariadb, inject('deb'), false, { tree, hasThird: true })
    const pair = await pairOn(opening, products.mariadb, '--database --witness gamma')
    await upgrade(pair, 'A major version of MariaDB or MySQL', 'beta')
    await upgrade(pair, 'A major version of MariaDB or MySQL', 'alpha')
    expect(await pair.sh('n1', "q 'SELECT VERSION()'")).toMatch(/^11\.8\./)
    await pair.untilAble('alpha')
    await pair.play('Back to one server, from a replica')
    await pair.noticed('the way back')
    await reboot(pair.site, 'n1')
    await pair.sh('n1', 'ip addr add 10.77.0.100/24 dev eth0')
    await pair.noticed('a reboot of the one server')
    await pair.expectAllWrites('n1')
  })

  /** Of a machine that has only Debian. */
  const emptyTree = () => debianWith([], ['mariadb-server', 'mariadb-backup'])

  /** Only alpha has MariaDB at first. No package has MySQL here, so both nodes have that. */
  function pairWithReplica(product: Product): Promise<Pair> {
    const isMysql = product === products.mysql
    const opening = openSite(product, inject('deb'), false, { hasThird: true, ...(!isMysql && { tree: emptyTree() }) })
    return pairOn(opening, product, '--database --witness gamma', isMysql ? '' : product.install)
  }

  test.each(['mariadb', 'mysql'] as const)('%s: a lost node', async name => {
    const product = products[name]
    const pair = await pairWithReplica(product)
    await losePower(pair, 'n1')
    await reinstall(pair.site, 'n1', emptyTree())
    if (name === 'mysql') await pair.sh('n1', product.install)
    await pair.play('A lost node', swapped)
    await pair.untilAble('beta')
    await expectUnnoticed(pair, 'the replacement')
    expect(await pair.sh('n1', 'id -u mysql')).not.toBe(await pair.sh('n2', 'id -u mysql'))
    await losePower(pair, 'n2')
  })

  /** The pair is then upgraded, through 0.5.0. */
  async function pairOfRelease(release: 'a8ccc9b9' | '11387bad', protection: string): Promise<Pair> {
    const [product, hasThird] = [products.mariadb, protection.includes('--witness')]
    const opening = openSite(product, packageOf(release), false, { hasThird, tree: emptyTree() })
    const pair = await pairOn(opening, product, `--database ${protection}`, product.install)
    const { containers, share } = pair.site
    copyFileSync(inject('deb'), `${share}/new.deb`)
    copyFileSync(packageOf(latestRelease), `${share}/between.deb`)
    for (const deb of ['between', 'new'])
      for (const host of [...(hasThird ? (['n3'] as const) : []), 'n2', 'n1'] as const) {
        await containers!.sh(
          host,
          `dpkg --install /share/${deb}.deb && systemctl restart tandemd && systemctl restart tandem-beat`,
        )
        await pair.untilAble('alpha')
      }
    return pair
  }

  // With 0.3.0, a witness protects a database only together with a hardware watchdog.
  test('MariaDB: a lost replica of a pair that 0.3.0 has made', needs(history('a8ccc9b9')), async () => {
    const pair = await pairOfRelease('a8ccc9b9', '--person-decides')
    await reinstall(pair.site, 'n2', emptyTree())
    await pair.noticed('the loss of the replica')
    await pair.play('A lost node')
    await pair.untilAble('alpha')
    await expectUnnoticed(pair, 'the replacement')
    await pair.must('n1', 'tandem move main --to beta')
    await pair.noticed('the move')
    await pair.expectAllWrites('n2')
  })

  test('MariaDB: a lost node of a pair that 0.4.0 has made', needs(history('11387bad')), async () => {
    const pair = await pairOfRelease('11387bad', '--witness gamma')
    await losePower(pair, 'n1')
    await reinstall(pair.site, 'n1', emptyTree())
    await pair.play('A lost node', swapped)
    await pair.untilAble('beta')
    await expectUnnoticed(pair, 'the replacement')
    await losePower(pair, 'n2')
  })

  /** Returns what the command has said. */
  async function replaceByNextDebian(pair: Pair, node: 'alpha' | 'beta', options = ''): Promise<string> {
    const trust = `ssh-keygen -R ${node} && ssh-keyscan ${node} >>/root/.ssh/known_hosts`
    const command = `tandem node replace ${node} --yes --prove ${options}`
    const host = node === 'beta' ? 'n1' : 'n2'
    expect(await pair.type(host, `${trust} && ${command}`)).toMatchObject({
      code: 4,
      output: expect.stringContaining('--allow-other-release'),
    })
    const said = await pair.must(host, `${command} --allow-other-release`)
    if (process.env['TANDEM_SHOW']) report(said)
    return said.replace(/\s+/g, ' ')
  }

  test('MariaDB: a node is installed anew with the next Debian', async () => {
    const tree = debianBeforeUpgrade(['rsync', 'mariadb-server', 'mariadb-backup'])
    const opening = openSite(products.mariadb, inject('deb'), false, { tree, hasThird: true })
    const pair = await pairOn(opening, products.mariadb, '--database --witness gamma')
    await reinstall(pair.site, 'n2', emptyTree())
    await pair.noticed('the loss of the replica')
    expect(await replaceByNextDebian(pair, 'beta')).toMatch(/will be a dump.*No test move is offered/)
    await pair.untilAble('alpha')
    await expectUnnoticed(pair, 'the replacement')
    await losePower(pair, 'n1')
  })

  test('PostgreSQL: a node that is installed anew with the next Debian gets no data to run', async () => {
    const tree = debianBeforeUpgrade(['drbd-utils', 'rsync', 'locales', 'postgresql'])
    const opening = openSite(postgresql, inject('deb'), false, { tree, hasThird: true })
    const pair = await pairOn(opening, postgresql, '--disk /dev/vdb --service postgresql --witness gamma')
    await pair.site.cutPower('n2')
    await reinstall(pair.site, 'n2', debianWith(['drbd-utils', 'rsync'], ['postgresql', 'locales']))
    await pair.site.sh('n2', `set -e; ${standIn}`)
    await pair.noticed('the loss of beta')
    expect(await replaceByNextDebian(pair, 'beta', '--disk /dev/vdb --erase')).toMatch(
      /No test move is offered.*stays in standby/,
    )
    await expectUnnoticed(pair, 'the replacement')
    expect(JSON.parse((await pair.type('n1', 'tandem status --json')).output).groups[0].takeover.promised).toBe(false)
    await pair.expectAllWrites('n1')
  })

  test('MariaDB: a lost witness, a restore, and new addresses', async () => {
    const pair = await pairWithReplica(products.mariadb)
    const { site } = pair

    await reinstall(site, 'n3', emptyTree())
    await until(
      'the death of gamma',
      patienceMs,
      async () => /gamma is dead/.test((await pair.type('n1', 'tandem status')).output),
      1_000,
    )
    await pair.play('A lost witness')
    await pair.untilAble('alpha')
    await expectUnnoticed(pair, 'a new witness')

    const restore = await snapshot(site, 'n2')
    await pair.untilAble('alpha')
    await restore()
    await until(
      'the error of the restore',
      patienceMs,
      async () => /INVALID-COPY/.test((await pair.type('n1', 'tandem status --json')).output),
      1_000,
    )
    await pair.noticed('the restore')
    await pair.play('A restore')
    await pair.untilAble('alpha')
    await expectUnnoticed(pair, 'the new copy')

    await pair.play('New addresses', undefined, async command => {
      if (!command.startsWith('tandem node replace')) return
      await site.sh(
        'n2',
        'ip addr del 10.77.0.2/24 dev eth0; ip addr add 10.77.0.22/24 dev eth0; ip route replace default via 10.77.0.254',
      )
    })
    await pair.untilAble('alpha')
    await expectUnnoticed(pair, 'the new address')
    await losePower(pair, 'n1')
  })

  /** On virtual machines, with the logical volumes `data` and `more`. */
  function pairWithDrbd(): Promise<Pair> {
    const tree = debianWith(['drbd-utils', 'rsync', 'postgresql', 'lvm2'])
    const volumes = `set -e; vgcreate -q vg0 /dev/ubdb
      for name in data more; do lvcreate -qy --zero n --size 140M --name $name vg0; done; vgmknodes`
    const opening = openMachines(postgresql, inject('deb'), false, tree).then(async own => {
      site = own
      await Promise.all(guests.map(host => own.sh(host, volumes)))
      return own
    })
    return pairOn(opening, postgresql, '--disk /dev/vg0/data --service postgresql --person-decides')
  }

  test('real DRBD: a larger disk, a second disk, and back to one server', async () => {
    const pair = await pairWithDrbd()
    const megabytes = 'df -m --output=size /var/lib/postgresql | tail -n 1'
    const before = Number(await pair.sh('n1', megabytes))
    await pair.play('A larger disk')
    await pair.untilAble('alpha')
    await expectUnnoticed(pair, 'a larger disk')

    await pair.sh('n1', 'mkdir /srv/more; echo early >/srv/more/old')
    await pair.play('A second disk')
    await pair.untilAble('alpha')
    await pair.noticed('a second disk')
    await pair.sh('n1', 'echo kept >/srv/more/file; tandem move main --to beta --timeout 170')
    expect(await pair.sh('n2', 'cat /srv/more/old /srv/more/file')).toBe('early\nkept')
    expect(Number(await pair.sh('n2', megabytes))).toBeGreaterThan(before + 80)
    await pair.untilAble('beta')
    await pair.noticed('a move')

    await pair.play('Back to one server, from DRBD', swapped)
    await pair.noticed('the way back')
    await pair.expectAllWrites('n2')
    expect(await pair.sh('n2', 'findmnt --verify >/dev/null; findmnt -no SOURCE /var/lib/postgresql')).toBe(
      '/dev/mapper/vg0-data',
    )
  })
})
