import { expect, test } from 'vitest'
import { says, type, withDaemon } from '../../cli/fake.ts'

test('tandem alert test prints a result for each alert line, and returns the code of the daemon', async () => {
  const text = 'alert mail ops@example.com: accepted\nalert program /x/sms: exit code 1'
  await withDaemon(says({ done: true, code: 0, text }), async ({ runDir, asked }) => {
    expect(await type(['tandem', 'alert', 'test', '--run-dir', runDir])).toEqual({ code: 0, out: `${text}\n`, err: '' })
    expect(asked).toEqual([{ verb: 'alert-test' }])
  })
  await withDaemon(says({ done: true, code: 1, text: 'alert program /x/sms: exit code 1' }), async ({ runDir }) => {
    expect(await type(['tandem', 'alert', 'test', '--run-dir', runDir])).toMatchObject({ code: 1 })
  })
})
