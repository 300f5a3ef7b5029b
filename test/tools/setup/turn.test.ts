/** The `fence_turn` that `tandem setup` writes after the proof of fencing. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { nextOff, openProvenFile, type Proof, proofKey, provenPath } from '../../../src/daemon/fencing/powerSwitch.ts'
import { turnToWrite } from '../../../src/tools/setup/proofs.ts'
import { haCfWith, settingsOf } from '../../config/reading.ts'
import { beta } from '../../daemon/cores.ts'

const oneKind = ['fence alpha /a plug=1', 'fence beta /a plug=2']

async function turnAfter(offsMs: number[], lines = oneKind) {
  const stateDir = mkdtempSync(join(tmpdir(), 'tandem-turn-'))
  onTestFinished(() => rmSync(stateDir, { recursive: true, force: true }))
  const settings = settingsOf({ haCf: haCfWith(...lines) })
  const proof = offsMs.reduce((before: Proof, ms) => ({ off: nextOff(before, 0, ms) }), {})
  const file = await openProvenFile(provenPath(stateDir), () => undefined)
  await file.saveProof(proofKey(beta, settings.fences.get(beta)), proof)
  return (await turnToWrite(settings, beta, stateDir))?.turnMs
}

test('is not shortened by rounding', async () => {
  expect(await turnAfter([4_000])).toBe(12_000)
  expect(await turnAfter([4_020])).toBe(13_000)
})

test('suits the slowest "off", not the last one', async () => expect(await turnAfter([9_000, 2_000])).toBe(22_000))

test('suits the fence lines that ha.cf has now', async () =>
  expect(await turnAfter([3_000], [...oneKind, 'fence beta /a plug=3'])).toBe(14_000))

test('is left out without a proof, for a slow power switch, and for two kinds of power switch', async () => {
  expect(await turnAfter([])).toBeUndefined()
  expect(await turnAfter([16_000])).toBeUndefined()
  expect(await turnAfter([3_000], ['fence alpha /a', 'fence beta /b'])).toBeUndefined()
})
