import { beforeEach, describe, expect, test } from 'vitest'
import type { ServiceAddress } from '../../src/agents/base/addresses.ts'
import { type Bound, defaultTimeouts } from '../../src/agents/base/agent.ts'
import type { Host } from '../../src/agents/base/host.ts'
import type { Seen } from '../../src/agents/base/results.ts'
import { performJob } from '../../src/agents/perform.ts'
import type { GroupName, Job, Outcome } from '../../src/common/types.ts'
import { oneAtATime } from '../../src/system/oneAtATime.ts'
import { fakeClock, settled } from './fakes.ts'

let calls: string[]
let answers: Record<string, Outcome>
let host: Host

beforeEach(() => {
  calls = []
  answers = {}
  const names = (wanted: readonly ServiceAddress[]): string => wanted.map(({ address }) => address).join('+')
  const record = (call: string): Outcome => {
    calls.push(call)
    return answers[call] ?? { ok: true }
  }
  host = {
    clock: fakeClock(),
    alone: oneAtATime(),
    addresses: {
      add: async (wanted: readonly ServiceAddress[], holdUntilMs: number | undefined) =>
        record(`add ${names(wanted)} ${holdUntilMs}`),
      remove: async (wanted: readonly ServiceAddress[]) => record(`remove ${names(wanted)}`),
      adopt: async (wanted: readonly ServiceAddress[]): Promise<readonly Seen[]> => {
        calls.push(`adopt ${names(wanted)}`)
        return wanted.map(() => ({ status: 'running' }))
      },
    },
  } as unknown as Host
})

const operations = (resource: string) => ({
  start: async () => record(`start ${resource}`),
  stop: async () => record(`stop ${resource}`),
  monitor: async (): Promise<Seen> => {
    calls.push(`monitor ${resource}`)
    return { status: 'stopped' }
  },
})
const record = (call: string): Outcome => {
  calls.push(call)
  return answers[call] ?? { ok: true }
}
const script = (resource: string): Bound => ({
  resource,
  kind: 'resource.d',
  timeouts: defaultTimeouts,
  ...operations(resource),
})
const vip = (address: string): Bound => ({
  ...script(`IPaddr::${address}`),
  kind: 'address',
  address: { family: 4, address },
})
const job = (op: Job['op'], first: number, last: number): Job => ({
  id: 1,
  group: 'g' as GroupName,
  op,
  first,
  last,
  holdUntilMs: 7,
})

const group = [vip('10.0.0.1'), vip('10.0.0.2'), script('disk'), vip('10.0.0.3'), script('web')]

describe('performJob', () => {
  test('starts in order, and consecutive addresses together', async () => {
    expect(await performJob(job('start', 0, 4), group, host)).toEqual({ ok: true })
    expect(calls).toEqual(['add 10.0.0.1+10.0.0.2 7', 'start disk', 'add 10.0.0.3 7', 'start web'])
  })
  test('stops in reverse order', async () => {
    expect(await performJob(job('stop', 0, 4), group, host)).toEqual({ ok: true })
    expect(calls).toEqual(['stop web', 'remove 10.0.0.3', 'stop disk', 'remove 10.0.0.1+10.0.0.2'])
  })
  test('starts only the resources of the job', async () => {
    await performJob(job('start', 1, 2), group, host)
    expect(calls).toEqual(['add 10.0.0.2 7', 'start disk'])
  })
  test('ends at the first failure, and names the resource', async () => {
    answers['start disk'] = { ok: false, why: 'no such device' }
    expect(await performJob(job('start', 0, 4), group, host)).toEqual({ ok: false, why: 'disk: no such device' })
    expect(calls.at(-1)).toBe('start disk')
  })
  test('a probe returns the status of each, and adopts addresses', async () => {
    const statuses = ['running', 'running', 'stopped', 'running', 'stopped']
    expect(await performJob(job('probe', 0, 4), group, host)).toEqual({ ok: true, statuses })
    expect(calls).toContain('adopt 10.0.0.1+10.0.0.2+10.0.0.3') // in one batch: there may be a thousand
  })
  test('an exception in an agent is a failure', async () => {
    const broken = { ...script('web'), start: () => Promise.reject(new Error('EMFILE')) }
    expect(await performJob(job('start', 0, 0), [broken], host)).toEqual({ ok: false, why: 'web: EMFILE' })
  })
})

test('operations of one resource run one after the other, those of different resources at the same time', async () => {
  const alone = oneAtATime()
  const order: string[] = []
  let finish = (): void => {}
  const slow = alone('disk', async () => {
    await new Promise<void>(resolve => {
      finish = resolve
    })
    order.push('slow')
  })
  const second = alone('disk', async () => void order.push('second'))
  await alone('web', async () => void order.push('other'))
  await settled()
  expect(order).toEqual(['other'])
  finish()
  await Promise.all([slow, second])
  expect(order).toEqual(['other', 'slow', 'second'])
  await expect(alone('disk', () => Promise.reject(new Error('x')))).rejects.toThrow('x')
  await alone('disk', async () => void order.push('third'))
  expect(order.at(-1)).toBe('third')
})

describe('a start that fails because a program was ended', () => {
  async function outcomeAfter(tookMs: number, why: string) {
    const start = async () => {
      await host.clock.advance(tookMs)
      return { ok: false, why }
    }
    const job = { id: 1, group: 'web', op: 'start', first: 0, last: 0 }
    return performJob(job, [{ ...script('disk'), start }], host)
  }

  test.for(['looking at /dev/drbd0 and /srv', 'opening /dev/drbd0', 'drbdsetup events2 --now r0'])(
    'does not count as killed, if that was only %s',
    async command => {
      const why = `${command}: still running after 10 s, killed`
      expect(await outcomeAfter(10_000, why)).toEqual({ ok: false, why: `disk: ${why}` })
    },
  )

  test.for(['fsck.ext4 -p /dev/drbd0: still running after 60 s, killed', 'it has not ended'])(
    'counts as killed at the time limit of the start: %s',
    async why => expect(await outcomeAfter(defaultTimeouts.startMs, why)).toMatchObject({ isKilled: true }),
  )
})
