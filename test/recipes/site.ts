/** Virtual machines with the package of Tandem that follow a recipe, and what can happen to them afterwards. */
import { expect, inject } from 'vitest'
import { diskFolder } from '../../scripts/debSystem.mjs'
import { type GuestName, guests, type Lab, openLab, other } from '../lab/lab.ts'
import { statusOf, until } from '../lab/pair.ts'
import { installed } from '../lab/protection.ts'
import { labFolder } from '../machines/folder.mjs'
import { rounds } from '../size.ts'
import { debianWith } from './debian.ts'
import type { Recipe } from './recipe.ts'

/** For each thing that a test waits for. It only ends a test that has failed. */
export const patienceMs = 400_000
export const roundLimitMs = 3 * patienceMs

/** What is typed at a command that asks: the password of the management boards. */
const typed = 'secret\n'

/** Writes at once, so that a long run shows its progress. */
export const report = (line: string): boolean =>
  process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${line}\n`)

/** The numbers of the rounds, in the short or the long form. */
export const numbers = (short: number, long: number): number[] =>
  Array.from({ length: rounds({ short, long }) }, (_, at) => at + 1)

export const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`

export function bootFor({ packages, steps }: Recipe): Promise<Lab> {
  const hasClient = steps.some(({ on }) => on.includes('client'))
  return openLab(labFolder, { root: debianWith(packages), disk: '256M', diskFolder: diskFolder(), hasClient })
}

/** Installs Tandem, and types the commands of the README. */
export async function follow(lab: Lab, { files, steps }: Recipe): Promise<void> {
  expect(await lab.startBoards(() => undefined)).toBe(true)
  await Promise.all(
    guests.map(async guest => {
      await lab.sh(guest, `dpkg --install /lab/host${inject('deb')}`, patienceMs)
      for (const [name, text] of files) await lab.write(guest, `/root/${name}`, text)
    }),
  )
  for (const { text, on, commands } of steps) {
    if (text.includes('when `tandem status` says "all well"')) await untilWell(lab)
    await Promise.all(
      on.map(async machine => {
        for (const command of commands) {
          const ended = await lab.exec(machine, ['sh', '-c', command], { input: typed, timeout: patienceMs })
          expect(ended.code, `${machine}: ${command}\n${ended.stdout}${ended.stderr}`).toBe(0)
        }
      }),
    )
  }
  // Real servers have half a minute before their first power loss, and write their files in that time.
  await Promise.all(guests.map(guest => lab.sh(guest, 'sync')))
}

/** Waits until both nodes report no problem, the group runs, and both disks are up to date. Returns the active node. */
export function untilWell(lab: Lab): Promise<GuestName> {
  const activeIfWell = async (): Promise<GuestName | undefined> => {
    const seen: (string | undefined)[] = []
    for (const guest of guests) {
      const status = await statusOf({ lab, root: installed }, guest)
      const [group, disk] = [status?.groups[0], status?.drbd?.[0]]
      const isCopied = disk?.disk === 'UpToDate' && disk.peers[0]?.disk === 'UpToDate'
      // One delay of a busy machine is shown for an hour.
      const problems = status?.problems.filter(({ code }) => code !== 'SLOW-MANAGER') ?? []
      if (status?.state !== 'ok' || problems.length > 0 || group?.state !== 'running' || !isCopied) return undefined
      seen.push(group.on.join())
    }
    return guests.find(guest => seen.every(on => on === guest))
  }
  return until('"all well" on both nodes', patienceMs, activeIfWell, 1_000)
}

/** Neither `status` nor `check --live` has anything to say against the recipe, on either node. */
export async function expectNoWarning(lab: Lab): Promise<void> {
  await untilWell(lab)
  await Promise.all(
    guests.map(async guest => {
      const { code, stdout } = await lab.exec(guest, ['tandem', 'check', '--live'], { timeout: patienceMs })
      expect(code, `${guest}: ${stdout}`).toBe(0) // 6 after a warning
    }),
  )
}

/** Returns the node that has the group afterwards. */
export async function move(lab: Lab, group: string): Promise<GuestName> {
  const from = await untilWell(lab)
  await lab.sh(from, `tandem move ${group} --to ${other(from)}`, patienceMs)
  expect(await untilWell(lab)).toBe(other(from))
  return other(from)
}

/** Switches on the node that has lost its power, if there is one. Returns the active node, when all is well again. */
async function repair(lab: Lab): Promise<GuestName> {
  for (const guest of guests) if (await lab.isOff(guest)) await lab.control('start', guest)
  return untilWell(lab)
}

/** Cuts the power of the active node, and leaves it off. Returns the other node, when that has the group. */
export async function losePower(lab: Lab): Promise<GuestName> {
  const active = await repair(lab)
  await lab.control('crash', active)
  // The address is the last resource of the group.
  const hasAddress = async (): Promise<boolean> =>
    (await lab.sh(other(active), 'ip -4 -o addr show')).includes(' 10.77.0.100/')
  await until(`the group on ${other(active)}`, patienceMs, hasAddress, 1_000)
  return other(active)
}

/** Reboots the active node. Returns the other one, which has the group then. */
export async function reboot(lab: Lab): Promise<GuestName> {
  const before = await repair(lab)
  await lab.reboot(before)
  expect(await untilWell(lab)).toBe(other(before))
  return other(before)
}

export async function printDiagnosis(lab: Lab): Promise<void> {
  const command =
    '(tandem status -v; systemctl --failed; journalctl -q -g "Out of memory|oom-kill|got signal" | tail -n 5; journalctl -b -q -g drbd | head -n 40 | cut -c8-260; journalctl -n 400 -o short-precise | grep -v -e "kernel: block" -e heartbeat -e sshd -e runuser | tail -n 50 | cut -c8-260) 2>&1'
  for (const guest of guests) {
    const shown = await lab.exec(guest, ['sh', '-c', command]).then(({ stdout }) => stdout, String)
    report(`--- ${guest}\n${shown}`)
  }
}
