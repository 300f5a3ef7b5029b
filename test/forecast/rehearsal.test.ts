import { expect, test } from 'vitest'
import type { Model } from '../../src/common/model.ts'
import { choicesOf } from '../../src/forecast/choices.ts'
import { forecast } from '../../src/forecast/forecast.ts'
import { models, presentOf } from './models.ts'

test.each([
  ['noTakeover', 'off-alpha', 'out'],
  ['takesOnlyAddresses', 'off-alpha', 'out'],
  ['missesPeer', 'cut-heartbeats', 'both'],
])('the forecast of either node follows the rehearsal: %s', (flag, failure, outcome) => {
  for (const seenBy of ['alpha', 'beta']) {
    const rehearsed = { noTakeover: [], takesOnlyAddresses: [], missesPeer: [], [flag]: ['beta'] }
    const model: Model = { ...models.ping, present: presentOf({ seenBy, rehearsed }) }
    const { action } = choicesOf(model).find(({ id }) => id === failure)!
    expect(forecast(model, [{ ...action, atMs: 0 }]).answers[0]).toMatchObject({ outcome })
  }
})
