/** One round of `npm run bench -- --peers`, without a look at the times, the confinement of the other products, and the simulated nodes. */
import { existsSync, readFileSync } from 'node:fs'
import { expect, onTestFinished, test } from 'vitest'
import { realNode, waitUntilAllIdle, withMixedCluster } from '../../bench/mixedCluster.ts'
import { seal, spawnConfined } from '../../bench/products/confinement.ts'
import type { Contender } from '../../bench/products/contender.ts'
import { crashInTurns } from '../../bench/products/crashes.ts'
import { keepalived } from '../../bench/products/keepalived.ts'
import { pacemaker } from '../../bench/products/pacemaker.ts'
import { tandemWithCheck, tandemWithService } from '../../bench/products/tandem.ts'
import { runIn } from '../hosts/host.ts'
import { patienceMs, peek, until } from '../hosts/shell.ts'
import { openTestbed } from '../hosts/testbed.ts'
import { needs, needsNow, program } from '../needs.ts'

const root = process.cwd()
const oneRound = (contenders: Contender[]) => crashInTurns(contenders, { root, rounds: 1, say: console.log })
const measured = expect.objectContaining({ ms: [expect.any(Number)] })

test('a contender that cannot start is taken out, and the client of the next one gets its page again', async () => {
  const working = tandemWithService(root)
  const broken = { ...tandemWithService(root), start: () => Promise.reject(new Error('broken on purpose')) }
  expect([...(await oneRound([broken, working])).values()]).toEqual([
    { ms: [], failure: 'broken on purpose' },
    measured,
  ])
})

// Only in the long form: Pacemaker needs half a minute to start, and `deadtime 1` a machine that is not overloaded.
test.for([keepalived(root), pacemaker(root), tandemWithCheck(root)])(
  '$name serves the client again after a crash',
  needs('long form'),
  async (contender, context) => {
    needsNow(context, program((await contender.obstacle()) === undefined, `a program for ${contender.name}`))
    expect((await oneRound([contender])).get(contender)).toEqual(measured)
  },
)

test('a confined daemon writes only to the folders of its host, and may neither reboot nor mount', async () => {
  const testbed = await openTestbed({ names: ['alpha'], observerScript: 'test/hosts/observer.pl' })
  onTestFinished(testbed.close)
  const host = testbed.hosts[0]!
  await seal(host, ['/var/log'])
  const paths = [testbed.dir, '/etc', '/sys', '/proc/sys/kernel/sysrq', '/proc/sysrq-trigger', '/run', '/var/log']
  const writable = await runIn(host, ['sh', '-c', 'for one; do ! [ -w "$one" ] || echo "$one"; done', 'sh', ...paths])
  expect(writable).toBe('/run\n/var/log\n')

  spawnConfined(host, ['sh', '-c', 'touch /var/log/of-alpha && grep CapBnd /proc/self/status'], 'rights.log')
  await until('the rights', patienceMs, () => peek(`${host.dir}/rights.log`)?.endsWith('\n') === true)
  const rights = BigInt(`0x${readFileSync(`${host.dir}/rights.log`, 'utf8').split('\t')[1]!.trim()}`)
  const [netAdmin, sysAdmin, sysBoot] = [12n, 21n, 22n].map(bit => (rights >> bit) & 1n)
  expect({ netAdmin, sysAdmin, sysBoot }).toEqual({ netAdmin: 1n, sysAdmin: 0n, sysBoot: 0n })
  expect(existsSync('/var/log/of-alpha')).toBe(false)
})

test('a real node and two simulated ones share their groups', async () => {
  const owners: (string | undefined)[] = []
  await withMixedCluster(root, { nodes: 3, groups: 3, homes: 'shared', successor: realNode }, async cluster => {
    owners.push(...(await waitUntilAllIdle(cluster)).groups.map(({ owner }) => owner))
  })
  expect(owners).toEqual(['n01', 'n02', 'n03'])
})
