/** The addresses of the view "What if?", and the plans that they stand for. */
import { expect, test } from 'vitest'
import { lessonModels } from '../../src/web/browser/whatIf/lessonModels.ts'
import { planOf } from '../../src/web/browser/whatIf/plan.ts'
import { linkTo, type PageRoute, readRoute } from '../../src/web/browser/whatIf/route.ts'

test.each<[string, PageRoute]>([
  ['#what-if', { steps: [] }],
  ['#what-if/off-alpha', { steps: [{ id: 'off-alpha' }] }],
  ['#what-if/off-a+on-a@30.5', { steps: [{ id: 'off-a' }, { id: 'on-a', atMs: 30_500 }] }],
  ['#what-if/fail-Filesystem%3A%3A%2Fsrv', { steps: [{ id: 'fail-Filesystem::/srv' }] }],
  ['#what-if/lesson/crash', { lesson: 'crash' }],
  ['#what-if/lesson/crash/', { lesson: 'crash', steps: [] }],
])('%s', (link, route) => {
  expect(linkTo(route)).toBe(link)
  expect(readRoute(link.replace(/^#what-if\/?/, ''))).toEqual(route)
})

const plan = (steps: string) => planOf(lessonModels['crash']!, readRoute(steps).steps!, false)

test('steps that the cluster does not have are named and left out', () =>
  expect(plan('off-gamma+%E0+off-beta@x')).toMatchObject({ steps: [], unknown: ['off-gamma', '%E0', 'off-beta@x'] }))

test('the answer describes the last step if clients had service before it', () =>
  expect(plan('off-alpha+on-alpha@20')).toMatchObject({ since: 1, forecast: { answers: [{ outageMs: 0 }] } }))

test('the answer describes the whole outage if the last step comes during it', () => {
  const { since, forecast } = plan('off-alpha+on-alpha@5')
  expect(since).toBe(0)
  expect(forecast.answers[0]!.outageMs).toBeGreaterThan(10_000)
})
