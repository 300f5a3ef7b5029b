import { expect, test } from 'vitest'
import { choicesOf } from '../../src/forecast/choices.ts'
import { forecast } from '../../src/forecast/forecast.ts'
import { models } from './models.ts'

// The power switch answers in 1 s, and switches off in 3 s.
test.each([
  [10_000, 'freeze-alpha', /^web is out for 2[23]\.5 s, then runs on beta/],
  [10_000, 'cut-heartbeats', /^No outage: web stays on alpha/],
  [4_000, 'freeze-alpha', /^web is out for 4[34]\.5 s, then runs on beta/], // too short: the usual turn follows
])('a turn of %i ms, %s', (fenceTurnMs, id, sentence) => {
  const model = { ...models.sockets, fenceTurnMs }
  const { action } = choicesOf(model).find(choice => choice.id === id)!
  expect(forecast(model, [{ ...action, atMs: 0 }]).answers[0]!.sentence).toMatch(sentence)
})
