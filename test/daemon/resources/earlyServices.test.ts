import { expect, test } from 'vitest'
import { stoppingEarlyServices } from '../../../src/daemon/resources/earlyServices.ts'
import { oneAtATime } from '../../../src/system/oneAtATime.ts'
import { drbd, fakeHost } from '../../agents/filesystem/fakeHost.ts'
import { settingsOf } from '../../config/reading.ts'

const [group] = settingsOf({
  haResources: 'alpha before Filesystem::/dev/drbd0::/data db app shared 10.0.0.9\n',
}).groups

async function mount({
  running = ['before', 'db', 'app', 'shared'],
  late = [],
  wasMounted = false,
  stops = true,
  dies = true,
} = {}) {
  const fake = fakeHost()
  if (wasMounted) fake.mounts.push(drbd)
  const runs = new Set([...running, ...(wasMounted ? [group.resources[1].name] : [])])
  const calls: string[] = []
  const bounds = group.resources.map(({ name }) => ({
    resource: name,
    monitor: async () => ({ status: runs.has(name) ? 'running' : 'stopped' }),
    async kill() {
      calls.push(`kill ${name}`)
      return dies ? { ok: true } : { ok: false, why: 'it lives' }
    },
    async stop() {
      calls.push(`stop ${name}`)
      return stops && runs.delete(name) ? { ok: true } : { ok: false, why: 'it hangs' }
    },
  }))
  const line = { group, bounds, isIndependent: (at: number) => bounds[at].resource === 'shared' }
  const host = { ...fake.host, alone: oneAtATime() }
  const outcome = await stoppingEarlyServices({ op: 'start', first: 1, last: 1 }, line, host, async () => {
    for (const name of late) runs.add(name)
    calls.push('mount')
    fake.mounts = [drbd]
    return { ok: true }
  })
  return { outcome, calls }
}

test('the later services that run are stopped before the mount, the last one first', async () =>
  expect(await mount()).toEqual({ outcome: { ok: true }, calls: ['stop app', 'stop db', 'mount'] }))

test('one that was started during the mount is killed, so that it writes nothing to the disk', async () =>
  expect((await mount({ running: [], late: ['db'] })).calls).toEqual(['mount', 'kill db', 'stop db']))

test('one that outlives the kill gets no orderly stop, and the start fails', async () => {
  const { outcome, calls } = await mount({ running: [], late: ['db'], dies: false })
  expect(outcome.why).toMatch(/db was started before \/data was mounted, and cannot be stopped: it lives/)
  expect(calls).toEqual(['mount', 'kill db'])
})

test('none is stopped if none runs, or if the file system was mounted before', async () => {
  expect((await mount({ running: [] })).calls).toEqual(['mount'])
  expect((await mount({ wasMounted: true })).calls).toEqual(['mount'])
})

test('nothing is mounted if one goes on running', async () => {
  const { outcome, calls } = await mount({ stops: false })
  expect(outcome.why).toMatch(/app was started before \/data was mounted, and cannot be stopped: it hangs/)
  expect(calls).toEqual(['stop app'])
})
