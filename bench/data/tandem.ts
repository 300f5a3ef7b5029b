/** Tandem on the guests, with the files of `tandem setup --disk`. */
import { guests, type Lab } from '../../test/lab/lab.ts'
import { statusOf } from '../../test/lab/pair.ts'
import { installed, startWitness, witnessHasPledged } from '../../test/lab/protection.ts'
import { haCfOfWitness } from '../../test/lab/settings.ts'
import { type Guards, haCfOfSetup, installTandem } from '../../test/lab/setupFiles.ts'
import { promisedFor } from '../../test/lab/witness/judge.ts'
import type { Manager } from './manager.ts'
import { marksInHistory, type TandemPlayer } from './pair.ts'
import { script } from './services.ts'

export async function startTandem(lab: Lab, player: TandemPlayer, guards: Guards): Promise<Manager> {
  const { tree, pace, fenceTurnS } = player
  const haCf = haCfOfSetup(pace, guards) + (guards.hasBoards && fenceTurnS ? `fence_turn ${fenceTurnS}\n` : '')
  await installTandem(lab, tree, haCf, script)
  const endWitness = guards.hasWitness ? startWitness(lab, tree, haCfOfWitness(haCf), () => {}) : undefined
  await Promise.all(guests.map(guest => lab.sh(guest, 'systemctl start tandemd')))
  return {
    async wellOn() {
      const statuses = await Promise.all(guests.map(guest => statusOf({ lab, root: installed }, guest)))
      const isSettled = statuses.every(status => status?.state === 'ok') && !(endWitness && witnessHasPledged(lab))
      return isSettled ? promisedFor(statuses) : undefined
    },
    marks: async guest => marksInHistory(await lab.sh(guest, 'tail -n 50 /var/lib/tandem/records.jsonl')),
    diagnosis: 'tandem status; tail -n 40 /var/log/ha-log',
    endWitness,
  }
}
