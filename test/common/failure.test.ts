import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { exit } from '../../src/common/exitCodes.ts'
import { allInOrder, attempt, caught, Failure, failure, orElse, reworded } from '../../src/common/failure.ts'

test('a template gives its text, with its escapes read', () =>
  expect(failure`${2} lines:\n${'a\\n'}`).toMatchObject({ message: '2 lines:\na\\n', code: exit.refused }))

test('allInOrder lets all work end, and throws the first failure of the list, not the earliest', async () => {
  const ended: string[] = []
  const work = async (name: string, ms: number) => {
    await sleep(ms)
    ended.push(name)
    throw new Failure(name)
  }
  await expect(allInOrder([work('first', 10), work('earliest', 0), work('slowest', 30)])).rejects.toThrow('first')
  expect(ended).toHaveLength(3)
})

test('more words keep the exit code, unless they come with one', async () => {
  const failed = () => Promise.reject(new Failure('lost', exit.failed))
  expect(await caught(failed().catch(reworded(why => `beta: ${why}`)))).toMatchObject({
    message: 'beta: lost',
    code: exit.failed,
  })
  expect(await caught(failed().catch(reworded(why => why, exit.usage)))).toMatchObject({ code: exit.usage })
})

test('a bug is never taken for a failure', async () => {
  const bug = () => Promise.reject(new TypeError('a bug'))
  for (const way of [
    () => attempt(bug()),
    () => caught(bug()),
    () => bug().catch(orElse([])),
    () => bug().catch(reworded(() => '')),
  ])
    await expect(way()).rejects.toThrow(TypeError)
})
