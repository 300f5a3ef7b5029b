/** Does an action as an administrator would. A client judges, and so does the list of alerts. */
import { expect } from 'vitest'
import { holdersIn, silences, unanswered, withTwoHolders } from '../../hosts/holders.ts'
import { nowMs, sleep } from '../../hosts/shell.ts'
import { type GuestName, other } from '../../lab/lab.ts'
import { until } from '../../lab/pair.ts'
import type { Action } from './generate.ts'
import { asked, type Host, type Site, times } from './site.ts'

/** What the administrator has accepted. `alerts`: one for each error that lasts. */
interface Accepted {
  readonly isMove?: boolean
  readonly restartsShop?: boolean
  readonly alerts?: number
}

const upgrade = 'systemctl restart tandemd && systemctl restart tandem-beat'
/** An error that has lasted this long has its alert. */
const alertAfterMs = 75_000
/** Beyond the time that the agents take. */
const longestMoveMs = 3_000

const leaseIsNew = `[ $(stat -c %Z /usr/lib/tandem/bin/lease) -le $(date +%s -d "$(systemctl show --value -p InactiveExitTimestamp tandem-lease)") ]`

const files = { perl: '/usr/bin/perl', node: '/usr/lib/tandem/node/node', libc: '$(readlink -f /lib/*/libc.so.6)' }

async function perform(site: Site, action: Action, active: GuestName): Promise<Accepted> {
  const host: Host = { active, waiting: other(active), witness: 'n3' as const }[action.on]
  const sh = (command: string) => site.containers.sh(host, command)
  const push = (edit: string) => sh(`cd /etc/ha.d; ${edit}; tandem push --yes 2>&1; echo "exit code $?"`)
  const done = /exit code 0$/
  const each = async (actions: readonly Action[]) => {
    for (const one of actions) await perform(site, one, active)
  }
  switch (action.kind) {
    case 'upgrade':
      // As dpkg does it. The processes then run a file that is gone.
      await sh(`f=${files[action.of]}; cp -p $f $f.new; mv $f.new $f; needrestart -r a -l`)
      return {}
    case 'restart':
      await sh(`set -e; for _ in $(seq ${action.times}); do systemctl restart ${action.units.join(' ')}; done`)
      return {}
    case 'snapshot':
      await site.pause(host, 0.3 * Number(await sh(`sed -n 's/^deadtime //p' /etc/ha.d/ha.cf`)))
      return {}
    case 'firewall reload':
      await sh('systemctl start nftables; systemctl reload nftables')
      return {}
    case 'slow starts':
      await site.delayStarts(host, action.seconds)
      return {}
    case 'slow agents':
      await site.delayAgents(host, action.seconds)
      return {}
    case 'back and forth':
      for (const deb of ['former.deb', 'tandem_*.deb']) {
        await sh(`dpkg --install /share/${deb} >/dev/null && ${upgrade}`)
        await site.untilWell()
      }
      await expect
        .poll(() => sh(`${leaseIsNew} && echo new || echo old`), { timeout: 20_000, interval: 500 })
        .toBe('new')
      return {}
    case 'reboot':
      await site.powerOff(host)
      await site.containers.boot(host)
      return { isMove: host === active }
    case 'standby':
      await sh('tandem standby && tandem unstandby')
      return { isMove: host === active }
    case 'key rotation':
      await sh('tandem key rotate --yes')
      return {}
    case 'new times':
      expect(await push(`sed -i '1,3c${times[action.deadtime].replaceAll('\n', '\\n')}' ha.cf`)).toMatch(done)
      return {}
    case 'good push': {
      const toggle = action.restartsShop ? 's/ cache shop/ shop/; t; s/ shop/ cache shop/' : 's/ mail$//; t; s/$/ mail/'
      const said = await push(`sed -i '${toggle}' haresources`)
      expect(said).toMatch(done)
      return { restartsShop: /stop .*shop.*clients will notice/.test(said) }
    }
    case 'bad push':
      expect(await push(`sed -i 's/$/ ${action.how}/' haresources`)).toMatch(/taken back.*exit code 4$/s)
      // Only a node whose own reload has failed has an error.
      if (action.lasts && host === active) await sleep(alertAfterMs)
      expect(await push(`sed -i 's/ ${action.how}$//' haresources`)).toMatch(done)
      return { alerts: action.lasts && host === active ? 1 : 0 }
    case 'maintenance':
      await sh('tandem maintenance on web --for 20m')
      await each(action.meanwhile)
      await until(
        'the end of the maintenance',
        60_000,
        () => sh('tandem maintenance off web').then(Boolean, () => undefined),
        1_000,
      )
      return {}
    case 'peer off': {
      await site.powerOff(host)
      const offAtMs = nowMs()
      await each(action.meanwhile)
      if (action.lasts)
        await until(
          'the alert',
          3 * alertAfterMs,
          async () => (await site.alerts(active)).some(one => one.atMs > offAtMs) || undefined,
          2_000,
        )
      await site.containers.boot(host)
      return { alerts: action.lasts ? 1 : 0 }
    }
  }
}

/** Throws if clients have lost more than the action may cost. */
export async function play(site: Site, action: Action): Promise<void> {
  const { holders } = site
  const active = await site.untilWell()
  const shop = await site.runOfShop(active)
  const beganMs = await holders.untilOnly(active, asked)
  // An error that returns before the message about its end belongs to the same incident, which has had its alert.
  const isOpen = (await site.alerts(active)).at(-1)?.type === 'failure'
  const accepted = await perform(site, isOpen && 'lasts' in action ? { ...action, lasts: false } : action, active)
  await sleep(1_500) // longer than the shortest lease
  const after = await site.untilWell()
  const rounds = await holders.since(beganMs)
  expect(withTwoHolders(rounds)).toEqual([])
  if (accepted.isMove) {
    const silent = rounds.filter(round => holdersIn(round).length === 0)
    const gapMs = (silent.at(-1)?.atMs ?? 0) - (silent[0]?.atMs ?? 0)
    expect([after, gapMs < longestMoveMs], `${gapMs} ms without an answer`).toEqual([other(active), true])
  } else {
    expect([after, unanswered(rounds, active, asked)], silences(rounds, active).join(', ')).toEqual([active, 0])
    if (!accepted.restartsShop) expect(await site.runOfShop(active)).toBe(shop)
  }
  const all = await Promise.all(site.hosts.map(site.alerts))
  const alerts = all.flat().filter(({ atMs, type }) => atMs > beganMs && type === 'failure')
  // On a slow host, an error can last that was not meant to.
  // A manager that starts beside a booting peer cannot know of its shutdown, and rightly reports a host without heartbeats.
  const mayLast =
    action.kind === 'peer off' || (nowMs() - beganMs > 60_000 && ['reboot', 'bad push'].includes(action.kind))
  expect(accepted.alerts ? [1] : mayLast ? [0, 1] : [0], JSON.stringify(alerts)).toContain(alerts.length)
}
