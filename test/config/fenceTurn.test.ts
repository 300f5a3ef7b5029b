import { expect, test } from 'vitest'
import { haCfWith, read } from './reading.ts'

const fences = ['alpha', 'beta'].map(node => `fence ${node} fence_redfish ip=${node}-board`)

function reading(...lines: string[]) {
  const { settings, problems } = read({ haCf: haCfWith(...lines) })
  const about = problems.filter(({ code }) => /^HA(18[67]|103|114)$/.test(code))
  return { settings, codes: about.map(({ level, code }) => `${level} ${code}`) }
}

test.each([
  ['12', 12_000, []],
  ['12500ms', 12_500, []],
  ['30', undefined, []],
  ['2', 2_000, ['warning HA186']],
  ['1.5', undefined, ['error HA186']],
  ['31', undefined, ['error HA186']],
  ['soon', undefined, ['error HA103']],
])('fence_turn %s', (value, turnMs, expected) => {
  const { settings, codes } = reading(...fences, `fence_turn ${value}`)
  expect([settings?.fenceTurnMs, codes]).toEqual([turnMs, expected])
})

test.each([
  ['without fence lines', []],
  ['with a witness', [...fences, 'witness gamma']],
])('%s it has no effect', (_what, lines) => {
  const { settings, codes } = reading(...lines, 'fence_turn 12')
  expect([settings!.fenceTurnMs, codes]).toEqual([undefined, ['warning HA187']])
})

test('it does not change the digest, so a node without the line sees equal settings', () => {
  expect(reading(...fences, 'fence_turn 12').settings!.configDigest).toBe(reading(...fences).settings!.configDigest)
})
