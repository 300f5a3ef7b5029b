/** Commands that change a cluster with a witness: one with other interfaces than the nodes, and one that serves many clusters. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { shell } from '../hosts/ownSystem.ts'
import { until } from '../hosts/shell.ts'
import { key, leased, powerLoss, runs, untilStatus } from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import { forCluster, openCluster, type RunningCluster } from './runningCluster.ts'

let cluster: RunningCluster
const on = (name: string, script: string, ...args: string[]) => shell(cluster.testbed.node(name), script, ...args)

async function type(node: string, command: string, code = 0): Promise<string> {
  const typed = await cluster.type(node, command)
  expect(typed.code, typed.output).toBe(code)
  return typed.output.replace(/\s+/g, ' ')
}

const pairWith = (links: string) => `${leased}auto_failback off\n${links}\nnode alpha beta\n`
const cable = 'ucast eth1 10.78.0.1\nucast eth1 10.78.0.2'
const ucast = `ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\n${cable}`
const rename = (from: string, to: string) => `ip link set ${from} down; ip link set ${from} name ${to} up`
const longerDeadtime = (text: string): string => text.replace('deadtime 4s', 'deadtime 5s')

/** The name that eth0 of gamma has. Interfaces outlast a reset. */
let card: string | undefined

/** eth1 is a cable between alpha and beta, and gamma calls its only card `name`. */
async function begin(links: string, name = 'eth0'): Promise<void> {
  if (card !== undefined) await on('gamma', `${rename(card, 'eth0')}; ${rename('unused', 'eth1')}`)
  await cluster.reset(pairWith(links))
  await on('gamma', `ip addr flush dev eth1; ${rename('eth1', 'unused')} down; ${rename('eth0', name)}`)
  card = name
}

describe('a witness', { ...needs(...forCluster), timeout: 180_000 }, () => {
  beforeAll(async () => {
    cluster = await openCluster()
  })
  afterAll(() => cluster.close())

  test.for([
    ['lacks the cable', ucast, 'eth0'],
    ['calls its card like the cable', ucast, 'eth1'],
    ['has another card for bcast', 'bcast eth0 eth1', 'ens18'],
  ])('that %s gets only its own links, also from a push, and votes', async ([, links, name]) => {
    await begin(links!, name)
    await type('alpha', 'tandem node add gamma --witness --yes')
    await cluster.untilWell('alpha', 'beta', 'gamma')
    cluster.edit('beta', 'ha.cf', longerDeadtime)
    await type('beta', 'tandem push --yes')
    await cluster.untilWell('alpha', 'beta', 'gamma')
    expect(await type('alpha', 'tandem push --yes')).toContain('Nothing to do')
    expect(await type('gamma', 'tandem push --yes --overwrite', 4)).toContain('type the command on alpha or beta')
    await powerLoss(cluster.testbed, cluster.testbed.node('alpha'))
    await untilStatus(cluster.testbed.node('beta'), 'the take-over', runs('web', 'beta'), 60_000)
  })

  test('that no link reaches is refused with that cause', async () => {
    await begin(cable)
    const said = await type('alpha', 'tandem node add gamma --witness --yes', 4)
    expect(said).toMatch(/no link in ha.cf reaches the witness gamma.*10\.77\.0\.3.*Nothing was changed/)
    expect(cluster.read('alpha', 'ha.cf')).toBe(pairWith(cable))
  })

  describe('for many clusters', () => {
    const folder = '/etc/ha.d/witness'
    const statusIn = async (name: string) =>
      JSON.parse((await cluster.type('gamma', `tandem status --json --run-dir /run/tandem-witness/${name}`)).output)
    const untilWell = async (name: string) => {
      // A witness that is still starting gives no status.
      const isWell = async () => (await statusIn(name).catch(() => undefined))?.state === 'ok'
      await until(`all well for ${name}`, 60_000, isWell)
      await cluster.untilWell('alpha', 'beta')
    }
    /** What is not the witness of this cluster. */
    const rest = () =>
      on('gamma', `ls /etc/ha.d /var/lib/tandem; cat ${folder}/other/*; ls /run/tandem-witness@other.pid`)
    let before = ''

    test('gets a push in the folder of this cluster, without the lines for the nodes', async () => {
      const haCf = `${pairWith(`${ucast}\nucast eth0 10.77.0.3`)}logfile /run/nodes.log\n`
      await begin(ucast)
      for (const name of ['alpha', 'beta']) cluster.edit(name, 'ha.cf', () => `${haCf}witness gamma\n`)
      // As the manual says. The other cluster has nodes of the same names.
      await on(
        'gamma',
        `umask 077; mkdir -p ${folder}/web ${folder}/other; cd ${folder}
        echo "$1" | grep -v -e eth1 -e logfile >web/ha.cf; printf %s "$2" >web/authkeys
        sed 's/10.77.0.\\([12]\\)$/10.77.0.5\\1/' web/ha.cf >other/ha.cf; printf %s "$3" >other/authkeys
        for name in other web; do systemctl enable --now tandem-witness@$name; done`,
        `${haCf}witness gamma`,
        (await cluster.type('alpha', 'tandem key witness gamma')).output,
        key('7'),
      )
      for (const name of ['alpha', 'beta']) await type(name, 'tandem reload')
      await untilWell('web')
      before = await rest()
      cluster.edit('alpha', 'ha.cf', longerDeadtime)
      await type('alpha', 'tandem push --yes haresources')
      expect((await statusIn('web')).timing.deadtimeS).toBe(5)
      expect(await on('gamma', `ls ${folder}/web; grep -e eth1 -e logfile ${folder}/web/ha.cf || :`)).toMatch(
        /^authkeys\nha.cf\n?$/,
      )
      await untilWell('web')
      expect(await rest()).toBe(before)
    })

    test('keeps a line that was added there, until --overwrite', async () => {
      await on('gamma', `echo 'realtime off' >>${folder}/web/ha.cf`)
      expect(await type('beta', 'tandem push --yes', 4)).toContain('- realtime off')
      await type('beta', 'tandem push --yes --overwrite')
    })

    test('gets a key of its own, by which the next commands find its folder', async () => {
      await type('beta', 'tandem key rotate --yes')
      expect(await on('gamma', `cat ${folder}/web/authkeys`)).toMatch(/^auth 2\n2 witness \w{64}\n?$/)
      await untilWell('web')
      expect(await rest()).toBe(before)
    })

    test('without a folder for this cluster is not said to have its files', async () => {
      await on('gamma', `mv ${folder}/web /run/web`)
      const said = await type('alpha', 'tandem push --yes', 1).finally(() => on('gamma', `mv /run/web ${folder}/web`))
      expect(said).toContain(`no folder in ${folder}`)
      expect(await rest()).toBe(before)
    })

    test('is removed from this cluster only, and added with a folder of its own', async () => {
      expect(await type('alpha', 'tandem node remove gamma --yes')).toContain('disable tandem-witness@web')
      expect(await on('gamma', `ls ${folder}/web /run/tandem-witness@*.pid`)).not.toMatch(/authkeys|@web/)
      expect(await type('alpha', 'tandem node add gamma --witness --yes')).toContain('start tandem-witness@alpha-beta')
      await untilWell('alpha-beta')
      expect(await rest()).toBe(before)
    })
  })
})
