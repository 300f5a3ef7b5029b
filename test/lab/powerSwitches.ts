/** Fencing by power switches: two guests with management boards, Debian's `fence_redfish`, DRBD, and a client that writes. */
import { group } from './files.ts'
import { freezeUserSpace, hostFaults } from './hostFaults.ts'
import { type GuestName, other } from './lab.ts'
import { ensure, groupIn, type Pair, sleep, statusOf, tandem, until, untilWell } from './pair.ts'
import { type FencingScenario, offLimitMs } from './rounds.ts'

type PowerScenario = Omit<FencingScenario, 'protection'>

const scenarios: readonly PowerScenario[] = [
  {
    name: 'the other node loses its power, and writes go on when its board says that it is off',
    async fail({ pair, active }) {
      await pair.lab.control('crash', other(active))
      return other(active)
    },
  },
  {
    name: 'race: all links between the nodes are cut, and the active node switches the other one off',
    async fail({ pair, active }) {
      pair.lab.separate(true)
      return other(active)
    },
    repair: async ({ pair }) => pair.lab.separate(false),
  },
  {
    name: 'a node that was switched off starts while the links are still cut, and does not fence back',
    async fail({ pair, active }) {
      pair.lab.separate(true)
      return other(active)
    },
    async repair({ pair, active }) {
      await pair.lab.control('start', other(active))
      // The node waits 30 s for its peer. It must not switch that one off.
      await sleep(45_000)
      ensure(!(await pair.lab.isOff(active)), `${active} was switched off by the node that it had switched off`)
      pair.lab.separate(false)
    },
  },
  {
    name: 'race: all links between the nodes are cut while both run groups, and only the first one survives',
    isSpread: true,
    async fail({ pair }) {
      pair.lab.separate(true)
      return 'n2'
    },
    repair: async ({ pair }) => pair.lab.separate(false),
  },
  {
    name: 'status names a board that is silent, has another machine, says "off", or answers only the other node',
    async fail({ pair }) {
      const { lab, root } = pair
      const route = (verb: string) => lab.sh('n1', `ip route ${verb} blackhole 10.77.0.202`)
      for (const fault of ['silent', 'id=other', 'says=Off', undefined]) {
        lab.breakBoard('n2', fault)
        if (fault === undefined) await route('add')
        // The same test runs every hour by itself.
        const { code } = await lab.exec('n1', [`${root}/bin/tandem`, 'fence', 'test', 'n2'])
        ensure(code === 1, `tandem fence test: exit code ${code} with the fault ${fault ?? 'no route'}`)
        await untilProblem(pair, 'n1', fault === 'says=Off' ? /says off, but n2 is running/ : /power switch of n2/)
        lab.breakBoard('n2', undefined)
        if (fault === undefined) await route('del')
        await tandem(pair, 'n1', 'fence test n2')
        await untilWell(pair)
      }
      return undefined
    },
  },
  ...[
    { fault: 'silent', message: /still running after/ },
    { fault: 'id=other', message: /exit code 1|still running after/ },
    { fault: 'ignores', message: /exit code 1|still on|still running after/ },
  ].map(
    ({ fault, message }): PowerScenario => ({
      name: `the active node hangs, and its board is faulty (${fault}): nothing is taken over before it is off`,
      isSpread: true,
      async fail({ pair }) {
        pair.lab.breakBoard('n2', fault)
        freezeUserSpace({ pair, active: 'n2' })
        await untilRefused(pair, 'n1', message)
        pair.lab.breakBoard('n2', undefined)
        await pair.lab.control('crash', 'n2')
        return 'n2'
      },
    }),
  ),
  ...['late=25', 'fails'].map(
    (fault): PowerScenario => ({
      name: `the active node hangs, and its board switches it off in spite of a fault (${fault})`,
      isSpread: true,
      async fail({ pair }) {
        pair.lab.breakBoard('n2', fault)
        freezeUserSpace({ pair, active: 'n2' })
        return 'n2'
      },
      repair: async ({ pair }) => pair.lab.breakBoard('n2', undefined),
    }),
  ),
  {
    name: 'the board reports an old "off" for a node that hangs: nothing is taken over before an operator confirms it',
    isSpread: true,
    async fail({ pair }) {
      const { lab } = pair
      await tandem(pair, 'n1', `move ${group} --to n1`)
      await lab.control('crash', 'n2')
      lab.breakBoard('n2', 'says=Off')
      await lab.control('start', 'n2')
      await untilProblem(pair, 'n1', /says off, but n2 is running/)
      await until('the group on n2', 120_000, async () => {
        await lab.exec('n1', [`${pair.root}/bin/tandem`, 'move', group, '--to', 'n2'], { timeout: 60_000 })
        const { on = [], state } = groupIn(await statusOf(pair, 'n1')) ?? {}
        return on[0] === 'n2' && state === 'alone' // no take-over is promised with such a power switch
      })
      freezeUserSpace({ pair, active: 'n2' })
      await untilRefused(pair, 'n1', /it has not said "on" since n2 started, so its answer is not trusted/)
      await lab.control('crash', 'n2')
      await tandem(pair, 'n1', 'fence confirm n2 --reason "pulled both plugs"')
      return 'n2'
    },
    repair: async ({ pair }) => pair.lab.breakBoard('n2', undefined),
  },
  {
    name: 'all links are cut, and only one node reaches the board of the other one: that node survives',
    isSpread: true,
    async fail({ pair }) {
      await pair.lab.sh('n1', 'ip route add blackhole 10.77.0.202')
      pair.lab.separate(true)
      return 'n1'
    },
    repair: async ({ pair }) => pair.lab.separate(false),
  },
]

export const powerScenarios: readonly FencingScenario[] = [
  ...hostFaults('board'),
  ...scenarios.map(one => ({ ...one, name: `fencing by board: ${one.name}`, protection: 'board' as const })),
]

const untilProblem = (pair: Pair, guest: GuestName, message: RegExp): Promise<unknown> =>
  until(
    `${message} in the status of ${guest}`,
    offLimitMs,
    async () =>
      (await statusOf(pair, guest))?.problems.some(({ code, text }) => code === 'FENCE' && message.test(text)),
    2_000,
  )

/** Waits until that node reports why it cannot switch off the other one. It must not have taken its group. */
async function untilRefused(pair: Pair, guest: GuestName, message: RegExp): Promise<void> {
  await untilProblem(pair, guest, new RegExp(`could not be switched off: .*(${message.source})`, 's'))
  const on = groupIn(await statusOf(pair, guest))?.on ?? []
  ensure(!on.includes(guest), `${guest} has taken the group of a node that is not off`)
  ensure((await pair.lab.sh(guest, 'drbdadm role r0')).startsWith('Secondary'), `${guest} was promoted`)
}
