/** Fencing by DRBD with the handler of Tandem: its answer must be correct, and writes must continue after it. */
import { mountPoint } from './files.ts'
import { type GuestName, guests, hasNine, other } from './lab.ts'
import { ensure, groupIn, type Pair, statusOf, until, untilWell } from './pair.ts'
import type { Scenario } from './scenes.ts'
import { quickDrbd, resourceFile } from './settings.ts'

/** DRBD notices the loss of its peer within 5 s, Tandem within 6 s. The rest is for outdating the copy of a peer that is cut off. */
const answerLimitMs = 15_000
const drop = 'INPUT -p tcp -m multiport --ports 7788 -j DROP'

export const fencingScenarios: readonly Scenario[] = [
  {
    name: 'the fence-peer handler returns 4 if the peer was outdated, and 5 if the peer is dead',
    programs: ['iptables-legacy'],
    async run(pair) {
      const { lab } = pair
      const active = await untilWell(pair)
      const spare = other(active)
      await withFencing(pair, async () => {
        await lab.sh(spare, `iptables-legacy -A ${drop}`)
        await untilAnswered(pair, active, 'DRBD link cut, peer outdated', 4)
        const words = await Promise.all(guests.map(guest => lab.sh(guest, 'drbdadm dstate r0')))
        const [here, there] = guests[0] === active ? words : [words[1], words[0]]
        ensure(
          here === 'UpToDate/Outdated' && there!.startsWith('Outdated'),
          `the disks are ${here} on the active node, ${there} on the other`,
        )
        ensure(groupIn(await statusOf(pair, active))?.on[0] === active, 'the group has moved')
        await lab.sh(spare, `iptables-legacy -D ${drop}`)
        ensure((await untilWell(pair)) === active, 'the group has moved')

        await lab.control('crash', spare)
        await untilAnswered(pair, active, 'peer dead', 5)
        await lab.control('start', spare)
        ensure((await untilWell(pair)) === active, 'the group has moved')

        await lab.control('crash', active)
        await until('the group on the other node', 30_000, async () => {
          const now = groupIn(await statusOf(pair, spare))
          return now?.on[0] === spare && now.state === 'alone'
        })
        ensure(
          (await handlerAnswers(pair, spare)).at(-1) === 5,
          `the handler returned ${await handlerAnswers(pair, spare)}`,
        )
        await lab.control('start', active)
        ensure((await untilWell(pair)) === spare, `the group did not come to ${spare}`)
      })
      await untilWell(pair)
    },
  },
]

/** Exit codes of the handler from the kernel log, oldest first. */
async function handlerAnswers({ lab }: Pair, guest: GuestName): Promise<readonly number[]> {
  const log = await lab.sh(guest, 'dmesg | grep -o "fence-peer helper returned [0-9]*" || :')
  return log.split('\n').flatMap(line => (line === '' ? [] : Number(line.split(' ').at(-1))))
}

/** Waits for the answer of the handler, then checks that writes work again. */
async function untilAnswered(pair: Pair, guest: GuestName, what: string, code: number): Promise<void> {
  const { lab } = pair
  const begunMs = Date.now()
  const before = (await handlerAnswers(pair, guest)).length
  await until(what, answerLimitMs, async () => (await handlerAnswers(pair, guest)).length > before)
  await lab.sh(guest, `date >${mountPoint}/fenced && sync`, 10_000)
  const answers = (await handlerAnswers(pair, guest)).slice(before)
  ensure(answers.length === 1 && answers[0] === code, `${what}: the handler returned ${answers}, not ${code}`)
  console.log(
    `  ${what}: the handler returned ${code}, and writes worked again, after ${((Date.now() - begunMs) / 1_000).toFixed(1)} s`,
  )
}

/** Configures fencing and the handler in DRBD during `work`, and restores the old configuration afterwards. */
async function withFencing({ lab }: Pair, work: () => Promise<void>): Promise<void> {
  const isNine = await hasNine(lab)
  async function configure(hasHandler: boolean): Promise<void> {
    for (const guest of guests) {
      await lab.write(guest, '/etc/drbd.d/r0.res', resourceFile({ isNine, hasHandler }, quickDrbd))
      await lab.sh(guest, 'drbdadm adjust r0')
    }
  }
  await configure(true)
  await work()
  await configure(false)
}
