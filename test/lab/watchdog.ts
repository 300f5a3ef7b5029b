/** A watchdog and a witness in place of power switches: a node must be reset before the other one takes over, and never without need. */
import { execFile } from 'node:child_process'
import { mkdirSync, rmSync, symlinkSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { group, secondGroup } from './files.ts'
import { freezeUserSpace, hang, hostFaults } from './hostFaults.ts'
import { type GuestName, guests, other } from './lab.ts'
import { ensure, groupIn, sleep, statusOf, tandem, until, untilWell } from './pair.ts'
import { editHaCf, installed } from './protection.ts'
import { type FencingScenario, place, type Scene } from './rounds.ts'

const healAll = ({ pair }: Scene) => Promise.all(guests.map(guest => pair.lab.control('heal', guest)))

const restartBoth = 'systemctl restart tandemd && systemctl restart tandem-beat'

const scenarios: readonly Omit<FencingScenario, 'protection'>[] = [
  {
    name: 'the other node is cut off from everything: writes go on, and no node is reset',
    async fail({ pair, active }) {
      await pair.lab.control('cut', other(active))
      await sleep(15_000)
      return undefined
    },
    repair: healAll,
  },
  {
    name: 'all links between the nodes are cut, and the witness hears both: writes go on, and the other copy is barred',
    async fail({ pair, active }) {
      const spare = other(active)
      pair.lab.separate(true)
      await until(`${spare} calls ${active} dead, and knows that only ${active} has all data`, 60_000, async () => {
        const status = await statusOf(pair, spare)
        const isDead = status?.nodes.some(({ name, state }) => name === active && state === 'dead')
        return isDead && groupIn(status)?.allDataOn?.join() === active
      })
      // The record bars the copy, which DRBD itself still calls UpToDate.
      const { code, stderr } = await pair.lab.exec(spare, ['drbdadm', 'primary', 'r0'])
      ensure(code !== 0 && /Refusing to be Primary/.test(stderr), `drbdadm primary on ${spare}: ${code}, ${stderr}`)
      return undefined
    },
    repair: async ({ pair }) => pair.lab.separate(false),
  },
  {
    name: 'both daemons are restarted, as in an upgrade: nothing stops, and no node is reset',
    async fail({ pair, active }) {
      const stops = () =>
        pair.lab.sh(active, 'grep -c "Running .* stop" /var/log/ha-log; journalctl -q -t tandem-last-resort')
      const before = await stops()
      await pair.lab.sh(active, restartBoth)
      await sleep(12_000)
      const after = await stops()
      ensure(after === before, `resources were stopped: ${after}`)
      return undefined
    },
  },
  {
    name: 'two faults: the manager hangs, and then its node is cut off',
    async fail(scene) {
      await hang(scene, ['tandemd'])
      await scene.pair.lab.control('cut', scene.active)
      return scene.active
    },
    repair: healAll,
  },
  {
    name: 'two faults: the active node is cut off, and freezes shortly before its time is over',
    async fail(scene) {
      await scene.pair.lab.control('cut', scene.active)
      await sleep(6_500)
      freezeUserSpace(scene)
      return scene.active
    },
    repair: healAll,
  },
]

/** @param checkout the folder of the checkout on this machine */
export const watchdogScenarios = (checkout: string): readonly FencingScenario[] => [
  ...hostFaults('watchdog'),
  ...scenarios.map(one => ({ ...one, name: `fencing by watchdog: ${one.name}`, protection: 'watchdog' as const })),
  {
    name: 'endurance: the watchdog resets no node in 30 minutes of load, reloads, upgrades and killed daemons',
    protection: 'watchdog',
    isLong: true,
    fail: scene => endure(scene, checkout, 30 * 60_000),
  },
]

/** Builds the imaginary next version of `scripts/nextVersion.mjs`. Returns its folder, as the guests see it. */
async function buildNext(checkout: string): Promise<string> {
  const cwd = join(checkout, 'dist/next')
  rmSync(cwd, { recursive: true, force: true })
  mkdirSync(cwd)
  symlinkSync(join(checkout, 'src'), join(cwd, 'src'))
  const env = { ...process.env, TANDEM_NEXT: '1', TANDEM_VERSION: '99.0.0' }
  await promisify(execFile)(process.execPath, [join(checkout, 'scripts/build.mjs')], { cwd, env })
  rmSync(join(cwd, 'src'))
  return `/lab/host${cwd}/dist`
}

/** Four processes that compute and one that writes to disk, for 8 s, on the only processor of a guest. */
const load = `for i in 1 2 3 4; do timeout 8 sh -c 'while :; do :; done' & done
timeout 8 sh -c 'while :; do dd if=/dev/zero of=/var/tmp/load bs=1M count=16 conv=fsync status=none; done'; wait`

async function endure({ pair, active: first }: Scene, checkout: string, forMs: number): Promise<undefined> {
  const { lab } = pair
  const next = await buildNext(checkout)
  const onEach = async (work: (guest: GuestName) => Promise<unknown>): Promise<void> => {
    for (const guest of guests) {
      await work(guest)
      await sleep(15_000)
    }
  }
  const steps = {
    reload: `for s in 70 60; do sed -i "s/^initdead.*/initdead $s/" /etc/ha.d/ha.cf && ${installed}/bin/tandem reload || exit; done`,
    // What dpkg does, and then the commands that the package prints.
    upgrade: `cp --remove-destination ${next}/*.cjs ${installed}/dist && cp -r --remove-destination /lab/host${checkout}/bin ${installed} &&
      systemctl daemon-reload && ${restartBoth}`,
    'full load': load,
    'kill -9 of tandemd': 'systemctl kill -s KILL --kill-who=main tandemd',
    'kill -9 of tandem-beat': 'systemctl kill -s KILL --kill-who=main tandem-beat',
    'kill -9 of tandem-watchdog': 'systemctl kill -s KILL --kill-who=main tandem-watchdog',
    'restart of systemd': 'systemctl daemon-reexec',
  }
  const look = (guest: GuestName) => lab.sh(guest, 'cat /proc/sys/kernel/random/boot_id /sys/module/softdog/refcnt')
  const before = await Promise.all(guests.map(look))
  // The default deadtime. With 10 s, systemd kills a tandemd that is busy for 2.5 s, and a reload can take that long in a guest.
  for (const guest of guests) await lab.sh(guest, 'systemctl service-watchdogs no')
  await editHaCf(lab, checkout, 's/^deadtime.*/deadtime 30/; s/^warntime.*/warntime 10/; s/^initdead.*/initdead 60/')
  await untilWell(pair)
  for (const guest of guests) await lab.sh(guest, 'systemctl service-watchdogs yes')
  const begunMs = Date.now()
  for (let nth = 0; Date.now() < begunMs + forMs; nth += 1) {
    const [name, command] = Object.entries(steps)[nth % Object.keys(steps).length]!
    await onEach(guest => lab.sh(guest, command))
    for (const [at, guest] of guests.entries())
      ensure((await look(guest)) === before[at], `after the ${name}, ${guest} was reset, or its watchdog is not open`)
    const active = await untilWell(pair)
    console.log(`  ${((Date.now() - begunMs) / 60_000).toFixed(1)} min: ${name} on both nodes; ${active} is active`)
    await sleep(20_000)
  }
  // A slow restart may outlast the lease of an address. A group may move then; only a reset is a failure.
  for (const name of [group, secondGroup]) await place(pair, name, first)
  ensure((await tandem(pair, 'n1', '--version')).includes('99.0.0'), 'the new version is not installed')
  return undefined
}
