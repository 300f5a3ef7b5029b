import { describe, expect, test } from 'vitest'
import type { FailureLimits, Group, Job } from '../../src/common/types.ts'
import { usualOperations } from '../../src/config/operations.ts'
import {
  afterFailure,
  begin,
  claimState,
  defaultFailureLimits,
  finish,
  forgetAtMs,
  nextJob,
  type Run,
  recentFailures,
  unknown,
} from '../../src/resources/run.ts'

const resource = (name: string, failureLimits?: FailureLimits) => ({
  name,
  agent: name,
  args: [],
  address: name.startsWith('10.'),
  ...(failureLimits && { failureLimits }),
})
const groupOf = (failureLimits?: FailureLimits): Group =>
  ({
    name: 'web',
    homes: ['alpha', 'beta'],
    resources: ['10.0.0.8', '10.0.0.9', 'disk', 'nagios', 'apache2'].map(name => resource(name, failureLimits)),
  }) as unknown as Group
const running: Run = { ...unknown, known: true, up: 5, live: 5 }

/** Performs jobs until there are no more, and returns them as text. */
function runJobs(start: Run, group: Group, want: 'run' | 'stay' | 'stop'): { run: Run; jobs: string[] } {
  let run = start
  const jobs: string[] = []
  for (let draft = nextJob(run, group, want); draft !== undefined; draft = nextJob(run, group, want)) {
    const job: Job = { ...draft, id: jobs.length, group: group.name, holdUntilMs: undefined }
    jobs.push(`${draft.op} ${draft.first}-${draft.last}`)
    run = finish(begin(run, job), group, { ok: true })
  }
  return { run, jobs }
}

test('a stop gets a second try, also if an earlier one failed once and was no longer wanted', () => {
  const failOnce = (run: Run) => {
    const job = { ...nextJob(run, groupOf(), 'stop')!, id: 0, group: groupOf().name, holdUntilMs: undefined }
    return finish(begin(run, job), groupOf(), { ok: false, why: 'busy' })
  }
  const { run } = runJobs(failOnce(running), groupOf(), 'run')
  expect(failOnce(run).blocked).toBeUndefined()
  expect(failOnce(failOnce(run)).blocked).toBe('busy')
})

test('a start that was given up is no failure, but its resource is stopped before a hand-over', () => {
  const before = { ...running, up: 3, live: 3 }
  const job = { ...nextJob(before, groupOf(), 'run')!, id: 0, group: groupOf().name, holdUntilMs: undefined }
  const run = finish(begin(before, job), groupOf(), { ok: false, why: 'tandemd is being stopped', isWithdrawn: true })
  expect(runJobs(run, groupOf(), 'stop').jobs).toEqual(['stop 3-3', 'stop 2-2', 'stop 0-1'])
  expect(runJobs(run, groupOf(), 'run').jobs).toEqual(['start 3-3', 'start 4-4'])
})

describe('a resource that fails while it runs', () => {
  test('is stopped together with the resources after it, and all are started again', () => {
    const { run, jobs } = runJobs(afterFailure(running, groupOf(), 3, 'gone', 0), groupOf(), 'run')
    expect(jobs).toEqual(['stop 4-4', 'stop 3-3', 'start 3-3', 'start 4-4'])
    expect(run).toMatchObject({ up: 5, live: 5, toRestart: undefined, failed: undefined })
  })

  test('does not affect the addresses before it', () => {
    const { jobs } = runJobs(afterFailure({ ...running, up: 2, live: 2 }, groupOf(), 1, 'gone', 0), groupOf(), 'run')
    expect(jobs.slice(0, 2)).toEqual(['stop 1-1', 'start 1-1'])
  })

  test('is restarted a limited number of times, and then the group is given up with the reason', () => {
    let run = running
    for (let times = 0; times < defaultFailureLimits.retries; times += 1) {
      run = runJobs(afterFailure(run, groupOf(), 3, 'gone', times), groupOf(), 'run').run
      expect(run.failed).toBeUndefined()
    }
    run = afterFailure(run, groupOf(), 3, 'gone', 9)
    expect(run).toMatchObject({ givenUp: 3, failed: 'nagios failed 3 times within 60 min: gone' })
    expect(nextJob(run, groupOf(), 'run')).toEqual({ op: 'stop', first: 4, last: 4 })
  })

  test('is given up at once with retries 0', () => {
    const strict = groupOf({ ...defaultFailureLimits, retries: 0 })
    expect(afterFailure(running, strict, 4, 'gone', 0)).toMatchObject({ givenUp: 4, failed: 'apache2 failed: gone' })
  })

  test('is not affected by failures of other resources', () => {
    const run = [3, 4, 3, 4].reduce(
      (now, at, nth) => runJobs(afterFailure(now, groupOf(), at, '', nth), groupOf(), 'run').run,
      running,
    )
    expect(run.failed).toBeUndefined()
    expect(run.failures).toHaveLength(4)
  })

  test('is restarted again after old failures have expired', () => {
    const { forgetAfterMs } = defaultFailureLimits
    let run = running
    for (const atMs of [0, 1, forgetAfterMs, forgetAfterMs + 1]) {
      run = runJobs(afterFailure(run, groupOf(), 3, 'gone', atMs), groupOf(), 'run').run
      expect(run.failed).toBeUndefined()
    }
    expect(recentFailures(run, groupOf(), forgetAfterMs + 1).map(({ atMs }) => atMs)).toEqual([
      forgetAfterMs,
      forgetAfterMs + 1,
    ])
  })
})

describe('if no other node can take the group', () => {
  const givenUp = afterFailure(running, groupOf({ ...defaultFailureLimits, retries: 0 }), 3, 'gone', 500)

  test('the resources before the failed one keep running', () => {
    const { run, jobs } = runJobs(givenUp, groupOf(), 'stay')
    expect(jobs).toEqual(['stop 4-4', 'stop 3-3'])
    expect(run).toMatchObject({ up: 3, live: 3 })
    expect(claimState(run, 5)).toBe('stuck')
  })

  test('the group is not stuck before the failed resource has stopped', () =>
    expect(claimState(givenUp, 5)).not.toBe('stuck'))

  test('a group without running resources is stopped, not stuck', () => {
    const first = afterFailure(running, groupOf({ ...defaultFailureLimits, retries: 0 }), 0, 'gone', 0)
    expect(claimState(runJobs(first, groupOf(), 'stay').run, 5)).toBe('stopped')
  })

  test('the node may run the group again after the last failure has expired', () => {
    expect(forgetAtMs(givenUp, groupOf())).toBe(500 + defaultFailureLimits.forgetAfterMs)
    expect(forgetAtMs(running, groupOf())).toBeUndefined()
  })
})

test('the core and agents.ini have the same default values', () => {
  const { retries, failoverLimit, forgetAfterMs } = usualOperations
  expect(defaultFailureLimits).toEqual({ retries, failoverLimit, forgetAfterMs })
})
