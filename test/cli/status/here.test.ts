/** `tandem status GROUP --here`, from the state of the core to the exit code. */
import { expect, test } from 'vitest'
import { type StatusFacts, statusOf } from '../../../src/daemon/status/status.ts'
import type { Status } from '../../../src/protocol/status.ts'
import { beta, type Core, newCore, web, wellCore } from '../../daemon/cores.ts'
import { type Shown, says, type, withDaemon } from '../fake.ts'

const statusIn = (core: Core, laterMs = 0): Status =>
  statusOf(core.cluster(), {
    version: '1',
    clusterName: 'lab',
    time: new Date(0),
    nowMs: core.nowMs() + laterMs,
    beat: { pid: 7, state: 'up', realtime: true, lateMaxMs: 0, pauses: 0, refused: {} },
    links: () => [],
    closedLinks: [],
    ears: { listening: [], refused: {}, device: 'eth0', port: 694 },
    troubles: [],
    outside: [],
    leaseS: () => undefined,
    sinceMs: () => undefined,
    formerOwner: () => undefined,
    standing: [],
  } as unknown as StatusFacts)

const typed = (status: Status, ...words: string[]): Promise<Shown> =>
  withDaemon(says({ done: true, status }), ({ runDir }) => type(['tandem', '--run-dir', runDir, 'status', ...words]))
const asked = (core: Core, laterMs = 0): Promise<Shown> => typed(statusIn(core, laterMs), 'web', '--here')
const [yes, no] = [0, 7].map(code => ({ code, out: '', err: '' }))

test('prints nothing, and says yes only for the group of this node', async () => {
  expect(await asked(wellCore())).toEqual(yes)
  expect(await typed(statusIn(wellCore()), '--here', 'db')).toEqual(no)
})

test('says yes on the node that is left', async () => {
  const core = wellCore()
  core.silence(30_000)
  expect(statusIn(core).state).not.toBe('ok')
  expect(await asked(core)).toEqual(yes)
})

test('says no until all resources have started, and from the order to move on', async () => {
  const core = newCore()
  core.obey()
  core.hear()
  core.finish(web)
  expect(await asked(core)).toEqual(no)
  core.obey()
  expect(await asked(core)).toEqual(yes)
  core.order({ verb: 'move', group: web, to: beta })
  expect(await asked(core)).toEqual(no)
})

test('says no while the other node runs the group too', async () => {
  const core = wellCore()
  core.hear({ web: { state: 'running' } })
  expect(await asked(core)).toEqual(no)
})

test('says no after a pause in which the other node may have taken over, before the core knows of that', async () => {
  expect(await asked(wellCore(), 3_000)).toEqual(yes)
  expect(await asked(wellCore(), 10_000)).toEqual(no)
})

test.each([
  ['wbe --here', 'no group "wbe"; the groups are web, db'],
  ['--here', '--here needs a group, as in: tandem status GROUP --here'],
  ['web --here --json', "'--here' cannot be used with option '--json'"],
])('refuses "%s" with the code 2', async (line, text) => {
  expect(await typed(statusIn(wellCore()), ...line.split(' '))).toEqual({
    code: 2,
    out: '',
    err: expect.stringContaining(text),
  })
})

test('fails without an answer', async () => {
  const words = (runDir: string): string[] => ['tandem', '--run-dir', runDir, 'status', 'web', '--here']
  expect(await type(words('/nowhere'))).toMatchObject({ code: 3, out: '' })
  const closed = await withDaemon(
    (_, socket) => void socket.end(),
    ({ runDir }) => type(words(runDir)),
  )
  expect(closed).toMatchObject({ code: 1, out: '' })
})
