/** Tandem on the guests, with the files of `tandem setup --disk`. */
import { guests, type Lab } from '../../test/lab/lab.ts'
import { statusOf, until } from '../../test/lab/pair.ts'
import { installed, startWitness, witnessHasPledged } from '../../test/lab/protection.ts'
import { haCfOfWitness } from '../../test/lab/settings.ts'
import { type Guards, haCfOfSetup, installTandem } from '../../test/lab/setupFiles.ts'
import { provedTurnS, writeTurn } from '../../test/lab/shortTurn.ts'
import { promisedFor } from '../../test/lab/witness/judge.ts'
import type { Manager } from './manager.ts'
import { marksInHistory, type TandemPlayer } from './pair.ts'
import { script } from './services.ts'

export async function startTandem(lab: Lab, player: TandemPlayer, guards: Guards): Promise<Manager> {
  const { tree, pace, fenceTurnS } = player
  const haCf = haCfOfSetup(pace, guards)
  const pair = { lab, root: installed }
  await installTandem(lab, tree, haCf, script)
  const endWitness = guards.hasWitness ? startWitness(lab, tree, haCfOfWitness(haCf), () => {}) : undefined
  await Promise.all(guests.map(guest => lab.sh(guest, 'systemctl start tandemd')))
  let turnS: number | undefined
  async function wellOn() {
    const statuses = await Promise.all(guests.map(guest => statusOf(pair, guest)))
    const isSettled =
      statuses.every(status => status?.state === 'ok' && (!turnS || status.fenceTurn?.seconds === turnS)) &&
      !(endWitness && witnessHasPledged(lab))
    return isSettled ? promisedFor(statuses) : undefined
  }
  if (fenceTurnS !== undefined && guards.hasBoards && !guards.hasWitness) {
    const active = await until('a pair that is ready for a proof', 180_000, wellOn, 1_000)
    turnS = fenceTurnS === 'proved' ? await provedTurnS(pair, active) : fenceTurnS
    await writeTurn(pair, turnS)
  }
  return {
    wellOn,
    marks: async guest => marksInHistory(await lab.sh(guest, 'tail -n 50 /var/lib/tandem/records.jsonl')),
    diagnosis: 'tandem status; tail -n 40 /var/log/ha-log',
    endWitness,
  }
}
