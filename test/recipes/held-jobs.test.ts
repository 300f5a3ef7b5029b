/**
 * tandemd is stopped or restarted while it starts or stops a unit. systemd lets the job of that unit wait until tandemd has ended, so tandemd
 * must not wait for it in turn.
 */
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { type GuestName, other } from '../lab/lab.ts'
import { needs } from '../needs.ts'
import { forRecipes } from './debian.ts'
import { patienceMs } from './site.ts'
import { asked, openSite, type Site } from './year/site.ts'

/** Far below the time limit of the start, which would also end the wait. */
const soon = { timeout: 30_000, interval: 200 }

/** The unit `slow` starts before `shop`, and takes until /run/go exists. */
const addSlowUnit = (line: string) => `set -e; cd /etc/systemd/system; mkdir -p shop.service.d
printf '[Unit]\\nWants=slow.service\\nAfter=slow.service\\n' >shop.service.d/slow.conf
cat >slow.service <<END
[Unit]
${line}
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'until [ -e /run/go ]; do sleep 0.1; done; touch /run/finished'
END
systemctl daemon-reload`

/** The unit `client` stops before `shop`, and takes until /run/go exists. It notes whether `shop` still ran then. */
const startSlowClient = `systemd-run --quiet --unit=client -p Requires=shop.service -p After=shop.service \\
  -p "ExecStop=/bin/sh -c 'until [ -e /run/go ]; do sleep 0.1; done; systemctl is-active shop >/run/seen'" sleep infinity`

describe('while a unit has a job', { ...needs(...forRecipes, 'systemd-container'), timeout: patienceMs }, () => {
  let site: Site
  beforeEach(async () => {
    site = await openSite()
  }, 3 * patienceMs)
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') await site?.printLogs()
    await site?.close()
  })

  const stateOf = (host: GuestName, unit: string) =>
    site.containers.sh(host, `systemctl show --value -p ActiveState ${unit}`)

  /** Returns the node whose start has met the order. */
  async function orderDuringStart(verb: string, line: string): Promise<GuestName> {
    const successor = other(await site.begin(4))
    await site.containers.sh(successor, `${addSlowUnit(line)}; systemd-run --quiet tandem takeover`)
    await expect.poll(() => stateOf(successor, 'slow'), soon).toBe('activating')
    await site.containers.sh(successor, `systemctl --no-block ${verb} tandemd; sleep 3; touch /run/go`)
    return successor
  }

  test.each([
    ['another unit', ''],
    ['a part of it, as PostgreSQL does', 'PartOf=shop.service'],
  ])('a stop of tandemd hands the group over, if the unit waits for %s', async (_, line) => {
    const leaver = await orderDuringStart('stop', line)
    await expect.poll(() => stateOf(leaver, 'tandemd'), soon).toBe('inactive')
    await expect.poll(() => stateOf(other(leaver), 'shop'), soon).toBe('active')
    await site.holders.untilOnly(other(leaver), asked)
    // The slow start was not interrupted, and no job is left that would start the service a second time.
    await expect
      .poll(() => site.containers.sh(leaver, 'ls /run/finished; systemctl list-jobs --no-legend'), soon)
      .toBe('/run/finished')
    expect(await site.containers.sh(leaver, 'systemctl show --value -p ActiveEnterTimestampMonotonic shop')).toBe('0')
    await site.containers.sh(leaver, 'systemctl start tandemd')
    await expect.poll(() => site.containers.sh(leaver, 'tandem status || :'), soon).toContain('all well')
  })

  test('a stop of tandemd lets the stop of the unit go on, in the usual order', async () => {
    const leaver = await site.begin(4)
    await site.containers.sh(leaver, startSlowClient)
    await site.containers.sh(other(leaver), 'systemd-run --quiet tandem takeover')
    await expect.poll(() => stateOf(leaver, 'client'), soon).toBe('deactivating')
    // Long enough for Tandem to look at the jobs while `client` still stops.
    await site.containers.sh(leaver, 'systemctl --no-block stop tandemd; sleep 7; touch /run/go')
    await expect.poll(() => stateOf(other(leaver), 'shop'), soon).toBe('active')
    expect([await stateOf(leaver, 'shop'), await site.containers.sh(leaver, 'cat /run/seen')]).toEqual([
      'inactive',
      'active',
    ])
    await expect.poll(() => stateOf(leaver, 'tandemd'), soon).toBe('inactive')
  })

  test('a restart of tandemd lets the start go on', async () => {
    const successor = await orderDuringStart('restart', '')
    await expect.poll(() => stateOf(successor, 'shop'), soon).toBe('active')
    expect(await site.untilWell()).toBe(successor)
  })
})
