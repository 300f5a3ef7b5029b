/** Tandem's units are restarted under the real systemd, in each combination. A client at the switch must notice nothing. */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { holdersIn, silences, unanswered } from '../hosts/holders.ts'
import { sleep } from '../hosts/shell.ts'
import { other } from '../lab/lab.ts'
import { needs } from '../needs.ts'
import { rounds } from '../size.ts'
import { forRecipes } from './debian.ts'
import { numbers, patienceMs } from './site.ts'
import { deadtimes, units } from './year/generate.ts'
import { asked, type Host, openSite, type Site, startBusyLoops } from './year/site.ts'

const sets = [1, 2, 3, 4, 5, 6, 7].map(bits => units.filter((_, at) => bits & (1 << at)).join(' '))
const all = `systemctl restart ${units.join(' ')}`
const upgrade = 'systemctl restart tandemd && systemctl restart tandem-beat'

const commands = [
  ...sets.map(set => `systemctl restart ${set}`),
  `touch /usr/lib/tandem/bin/lease; ${upgrade}`,
  `for _ in 1 2 3 4; do ${all}; done`,
  `${all} --no-block; sleep 1.5; ${all}`,
  'for _ in 1 2 3 4 5 6; do systemctl restart tandemd; done',
  'for unit in tandem-lease tandem-beat tandem-beat tandem-lease tandemd; do systemctl restart $unit; done',
  // As an unattended upgrade: the processes run a file that is gone.
  'cp -p /usr/bin/perl /usr/bin/perl.new; mv /usr/bin/perl.new /usr/bin/perl; needrestart -r a -l',
]

const tried = deadtimes.slice(0, rounds({ short: 1, long: 3 }))

describe('restarts', { ...needs(...forRecipes, 'systemd-container'), timeout: 3 * patienceMs }, () => {
  let site: Site
  beforeAll(async () => {
    site = await openSite()
  }, 3 * patienceMs)
  beforeEach(({ onTestFailed }) => onTestFailed(() => site.printLogs(), patienceMs))
  afterAll(() => site?.close())

  describe.each(tried.flatMap(deadtime => [0, 2].map(late => [deadtime, late] as const)))(
    'at deadtime %i, with starts that are %i s late',
    (deadtime, late) => {
      beforeAll(async () => {
        await site.begin(deadtime)
        for (const host of ['n1', 'n2'] as const) await site.delayStarts(host, late)
      }, patienceMs)

      test.each(commands)('"%s" costs no answer, stops no service and moves nothing', async command => {
        const { containers, holders } = site
        const active = await site.untilWell()
        const shop = await site.runOfShop(active)
        const beganMs = await holders.untilOnly(active, asked)
        for (const round of numbers(1, 5)) {
          const endLoops = startBusyLoops(
            round % 2 === (commands.indexOf(command) & 1) && rounds({ short: 0, long: 1 }) ? 4 : 0,
          )
          await containers.sh(active, command)
          await sleep(1_500) // longer than the shortest lease
          await site.untilWell()
          endLoops()
        }
        const seen = await holders.since(beganMs)
        expect(
          {
            unanswered: unanswered(seen, active, asked),
            answeredByOther: seen.filter(round => holdersIn(round).includes(other(active))).length,
            shop: await site.runOfShop(active),
            // Each is in its own unit, so that the next restart reaches it.
            leases: await containers.sh(
              active,
              'grep -o "[^/]*$" /proc/$(cat /run/tandem/lease.pid)/cgroup | tail -n 1',
            ),
          },
          silences(seen, active).join(', '),
        ).toEqual({ unanswered: 0, answeredByOther: 0, shop, leases: 'tandem-lease.service' })
      })
    },
  )

  // SIGSTOP is no hang, because systemd sends SIGCONT. A tracer keeps the signals from the process.
  const ptrace = { x64: 101, arm64: 117 }[process.arch as string]
  const hang = `perl -e 'syscall(${ptrace}, 16, 0 + shift, 0, 0) == 0 or die $!; 1 while wait > 0' $(systemctl show --value -p MainPID tandem-beat)`

  test.each([
    ['a snapshot outlasts its watchdog, and starts are 2 s late', 2, (host: Host) => site.pause(host, 4)],
    [
      'systemd reloads just after such a snapshot, and so forgets the time that it has granted',
      2,
      (host: Host) => site.pause(host, 3).then(() => site.containers.sh(host, 'systemctl daemon-reexec')),
    ],
    ['it hangs', 0, (host: Host) => site.containers.sh(host, hang)],
  ])('systemd restarts tandem-beat, and clients notice nothing: %s', async (_, late, trouble) => {
    const active = await site.begin(10)
    await site.delayStarts(active, late)
    const beat = () => site.containers.sh(active, 'systemctl show -p InvocationID tandem-beat')
    const [shop, formerBeat] = [await site.runOfShop(active), await beat()]
    const beganMs = await site.holders.untilOnly(active, asked)
    await trouble(active)
    await expect.poll(beat, { timeout: patienceMs, interval: 500 }).not.toBe(formerBeat)
    expect(await site.untilWell()).toBe(active)
    expect(unanswered(await site.holders.since(beganMs), active, asked)).toBe(0)
    expect(await site.runOfShop(active)).toBe(shop)
  })
})
