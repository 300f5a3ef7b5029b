import { expect, test } from 'vitest'
import { keepRemarks } from '../../../src/daemon/resources/remarks.ts'

const found = [{ level: 'error', text: 'data lie outside' }]

function kept() {
  const said: string[] = []
  const remarks = keepRemarks(text => said.push(text))
  remarks.note('db', found, 3)
  return { ...remarks, said, texts: () => remarks.of('db').map(({ text }) => text) }
}

test('a remark is logged once, and ends with the first pass without it', () => {
  const { note, said, texts } = kept()
  note('db', found, 3)
  expect([said, texts()]).toEqual([['db: data lie outside'], ['db: data lie outside']])
  note('db', [], 3)
  expect(texts()).toEqual([])
})

test('it outlasts a check that does not pass, but not `fall` of them in a row', () => {
  const { note, texts } = kept()
  for (const one of [undefined, undefined, found, undefined, undefined]) note('db', one, 3)
  expect(texts()).toHaveLength(1)
  note('db', undefined, 3)
  expect(texts()).toEqual([])
})
