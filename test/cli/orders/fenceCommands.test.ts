import { describe, expect, test } from 'vitest'
import type { ControlRequest } from '../../../src/protocol/requests.ts'
import { loginName } from '../../../src/system/login.ts'
import { says, type Typed, type, withDaemon } from '../fake.ts'

test('tandem fence test prints a line for each power switch, and returns the code of the daemon', async () => {
  const lines = ['beta: fence_x plug=1 says on (0.4 s)', 'beta: FAILED, fence_x plug=2: exit code 1 (0.1 s)']
  const notes = lines.map(note => ({ note }))
  await withDaemon(says(...notes, { done: true, code: 1, text: '' }), async ({ runDir, asked }) => {
    const typed = await type(['tandem', 'fence', 'test', 'beta', '--run-dir', runDir])
    expect(typed).toEqual({ code: 1, out: `${lines.join('\n')}\n`, err: '' })
    expect(asked).toEqual([{ verb: 'fence-test', node: 'beta' }])
  })
  await withDaemon(says({ done: true, code: 1, text: 'ha.cf has no fence line' }), async ({ runDir, asked }) => {
    const typed = await type(['tandem', 'fence', 'test', '--run-dir', runDir])
    expect(typed).toEqual({ code: 1, out: '', err: 'tandem: ha.cf has no fence line\n' })
    expect(asked).toEqual([{ verb: 'fence-test' }])
  })
})

test('tandem fence confirm sends the order with its reason, and requires one', async () => {
  await withDaemon(
    says({ done: true, code: 0, text: 'beta counts as off on this node' }),
    async ({ runDir, asked }) => {
      const words = ['tandem', 'fence', 'confirm', 'beta', '--run-dir', runDir]
      expect(await type(words)).toMatchObject({ code: 2, err: expect.stringContaining('--reason') })
      expect(await type([...words, '--reason', ' '])).toMatchObject({ code: 2 })
      const typed = await type([...words, '--reason', 'no power'])
      expect(typed).toMatchObject({ code: 0, out: expect.stringContaining('beta counts as off on this node') })
      expect(asked).toMatchObject([{ order: { verb: 'fence-confirm', node: 'beta', reason: 'no power' } }])
    },
  )
})

const switches = [{ line: 'fence_redfish ip=10.1.0.12 username=ha', says: 'on' }]
const node = { standby: false, leaving: false, links: [], state: 'up' }
const wrong = { level: 'error', code: 'FENCE', text: 'the power switch of gamma does not answer', fix: 'check it' }
const status = {
  schema: 'tandem/status/v1',
  node: 'alpha',
  time: '2026-12-21T12:00:00Z',
  groups: [],
  nodes: [
    { ...node, name: 'alpha', here: true, fence: { switches: [{ line: 'fence_redfish ip=10.1.0.11' }], problems: [] } },
    {
      ...node,
      name: 'beta',
      here: false,
      fence: { switches, askedS: 720, proven: { time: '2026-12-12T12:00:00Z', tookS: 3.1 }, problems: [] },
    },
    {
      ...node,
      name: 'gamma',
      here: false,
      fence: { switches: [{ ...switches[0], says: 'unknown' }, switches[0]], askedS: 12, problems: [wrong] },
    },
  ],
}

test('tandem fence status has a row for each node, what is wrong, and what to type', async () => {
  await withDaemon(says({ done: true, status }), async ({ runDir }) => {
    const words = ['tandem', 'fence', 'status', '--run-dir', runDir]
    const { code, out } = await type(words, { columns: 100 })
    expect(code).toBe(6)
    expect(out).toMatchInlineSnapshot(`
      "node   tested      says           proven                       power switch
      alpha  -           -              -                            fence_redfish ip=10.1.0.11
      beta   12 min ago  on             2026-12-12, off after 3.1 s  fence_redfish ip=10.1.0.12
                                                                     username=ha
      gamma  12 s ago    no answer, on  never                        fence_redfish ip=10.1.0.12
                                                                     username=ha, or fence_redfish
                                                                     ip=10.1.0.12 username=ha

      the other nodes test the power switch of alpha; type there: tandem fence status
      the power switch of gamma does not answer
          fix: check it
      fencing of gamma was never proven; to do that, type: tandem fence prove gamma
      "
    `)
    const json = await type([...words, '--json'])
    expect(JSON.parse(json.out)).toMatchObject({
      schema: 'tandem/fence/v1',
      nodes: [{}, { name: 'beta', askedS: 720 }, {}],
    })
  })
  const nodes = status.nodes.map(({ fence: _, ...one }) => one)
  await withDaemon(says({ done: true, status: { ...status, nodes } }), async ({ runDir }) => {
    const typed = await type(['tandem', 'fence', 'status', '--run-dir', runDir])
    expect(typed).toEqual({ code: 1, out: '', err: 'tandem: ha.cf has no fence line\n' })
  })
})

describe('tandem fence prove', () => {
  const prove = async (typed: Typed, ...words: string[]) => {
    const answers = (request: ControlRequest) =>
      request.verb === 'status' ? { done: true, status } : { done: true, code: 0, text: 'fencing works' }
    return withDaemon(
      (request, socket) => says(answers(request))(request, socket),
      async ({ runDir, asked }) => {
        const shown = await type(['tandem', 'fence', 'prove', '--run-dir', runDir, ...words], typed)
        return { ...shown, asked: asked.flatMap(one => (one.verb === 'fence-prove' ? one.node : [])) }
      },
    )
  }

  test('asks first, and then tests one node after the other', async () => {
    const questions: string[] = []
    const answer = (text: string) => async (question: string) => {
      questions.push(question)
      return text
    }
    expect(await prove({ question: answer('\n') })).toMatchObject({ code: 4, asked: [] })
    expect(await prove({ question: answer('y\n') })).toMatchObject({
      code: 0,
      asked: ['beta', 'gamma'],
      out: expect.stringContaining('type on another node: tandem fence prove alpha'),
    })
    expect(questions[0]).toBe('This switches off beta and gamma, and then on again. Go on? [y/N] ')
  })

  test('needs --yes if there is no terminal', async () => {
    expect(await prove({}, 'beta')).toMatchObject({ code: 4, asked: [], err: expect.stringContaining('--yes') })
    expect(await prove({}, 'Beta', '--yes')).toMatchObject({ code: 0, asked: ['beta'] })
  })
})

test('tandem fence off needs a reason', async () => {
  await withDaemon(says({ done: true, code: 4, text: 'beta is in good health' }), async ({ runDir, asked }) => {
    const words = ['tandem', 'fence', 'off', 'beta', '--run-dir', runDir]
    expect(await type(words)).toMatchObject({ code: 2, err: expect.stringContaining('--reason') })
    expect(await type([...words, '--reason', ''])).toMatchObject({ code: 2 })
    expect(await type([...words, '--reason', 'hangs'])).toEqual({
      code: 4,
      out: '',
      err: 'tandem: beta is in good health\n',
    })
    await type([...words, '--reason', 'hangs', '--accept-outage'])
    const order = { verb: 'fence-off', node: 'beta', reason: 'hangs', user: loginName() }
    expect(asked).toEqual([order, { ...order, accept: 'outage' }])
  })
})
