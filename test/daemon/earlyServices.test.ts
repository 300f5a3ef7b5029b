import { expect, test } from 'vitest'
import { stoppingEarlyServices } from '../../src/daemon/resources/earlyServices.ts'
import { oneAtATime } from '../../src/system/oneAtATime.ts'
import { drbd, fakeHost } from '../agents/filesystem/fakeHost.ts'
import { settingsOf } from '../config/reading.ts'

const [group] = settingsOf({
  haResources: 'alpha before Filesystem::/dev/drbd0::/data db app shared 10.0.0.9\n',
}).groups

async function mount({ running = ['before', 'db', 'app', 'shared'], wasMounted = false, stops = true } = {}) {
  const fake = fakeHost()
  if (wasMounted) fake.mounts.push(drbd)
  const stopped: string[] = []
  const bounds = group.resources.map(({ name }) => ({
    resource: name,
    monitor: async () => ({ status: running.includes(name) ? 'running' : 'stopped' }),
    stop: async () => (stopped.push(name) && stops ? { ok: true } : { ok: false, why: 'it hangs' }),
  }))
  const line = { group, bounds, isIndependent: (at: number) => bounds[at].resource === 'shared' }
  const outcome = await stoppingEarlyServices(
    { op: 'start', first: 1, last: 1 },
    line,
    { ...fake.host, alone: oneAtATime() },
    async () => {
      fake.mounts = [drbd]
      return { ok: true }
    },
  )
  return { outcome, stopped }
}

test('the later services that run at the mount are stopped, the last one first', async () =>
  expect(await mount()).toEqual({ outcome: { ok: true }, stopped: ['app', 'db'] }))

test('none is stopped if none runs, or if the file system was mounted before', async () =>
  expect([(await mount({ running: [] })).stopped, (await mount({ wasMounted: true })).stopped]).toEqual([[], []]))

test('the start fails if one goes on running', async () =>
  expect((await mount({ stops: false })).outcome.why).toMatch(
    /app was started before \/data was mounted, and cannot be stopped: it hangs/,
  ))
