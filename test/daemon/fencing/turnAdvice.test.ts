import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { nextOff, openProvenFile, type Proof, proofKey, provenPath } from '../../../src/daemon/fencing/powerSwitch.ts'
import { shortTurnProblems, turnAdvice, turnTooShort } from '../../../src/daemon/fencing/turnAdvice.ts'
import { haCfWith, settingsOf } from '../../config/reading.ts'
import { beta } from '../cores.ts'

const proofOf = (...offsMs: number[]): Proof =>
  offsMs.reduce((proof: Proof, ms) => ({ off: nextOff(proof, 0, ms) }), {})
const measured = (offsMs: number[], fenceTurnMs?: number, lines = 1) => ({
  node: beta,
  proof: proofOf(...offsMs),
  lines,
  keepaliveMs: 1_000,
  fenceTurnMs,
})

test.each([
  [measured([3_000]), 'the slowest "off" of beta took 3.0 s, so "fence_turn 10" is long enough for it; prove both'],
  [measured([6_000, 3_000]), 'took 6.0 s, so "fence_turn 16"'],
  [measured([6_000, ...Array(10).fill(3_000)]), 'took 3.0 s'],
  [measured([3_000], undefined, 2), '"fence_turn 14"'],
  [measured([50]), '"fence_turn 5"'],
  [measured([3_000], 12_000), '"fence_turn 10" is long enough for it; ha.cf has 12 s'],
  [measured([16_000]), 'it needs the whole turn of 30 s: write no fence_turn'],
  [measured([16_000], 12_000), 'remove fence_turn'],
])('the advice %#', (one, text) => expect(turnAdvice(one)).toContain(text))

test('the advised turn gets a warning only when an "off" has taken more than twice as long', () => {
  expect(turnTooShort(measured([3_000, 6_000], 10_000))).toEqual([])
  expect(turnTooShort(measured([3_000, 6_100], 10_000))).toMatchObject([
    { level: 'warning', text: expect.stringContaining('6.1 s'), fix: expect.stringContaining('"fence_turn 17"') },
  ])
})

test('"tandem check --live" finds the times in the state folder, and leaves a damaged file alone', async () => {
  const stateDir = mkdtempSync(join(tmpdir(), 'tandem-turn-'))
  onTestFinished(() => rmSync(stateDir, { recursive: true, force: true }))
  const settings = settingsOf({ haCf: haCfWith('fence alpha /a', 'fence beta /b', 'fence_turn 10') })
  const file = await openProvenFile(provenPath(stateDir), () => undefined)
  await file.saveProof(proofKey(beta, settings.fences.get(beta)), proofOf(9_000, 1_000))
  expect(await shortTurnProblems(settings, stateDir)).toMatchObject([{ text: expect.stringContaining('9.0 s') }])
  writeFileSync(provenPath(stateDir), '{')
  expect(await shortTurnProblems(settings, stateDir)).toEqual([])
  expect(readdirSync(stateDir)).toEqual(['fencing.json'])
})
