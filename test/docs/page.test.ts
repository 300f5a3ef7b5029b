import { expect, test } from 'vitest'
import { commandsIn, matches, openPage, type PageOptions } from './page.ts'

const text = `## Look

    alpha# tandem status
    OK

    web runs on alpha for 3 h 12 min

## Move

1. Type:

       beta# tandem move web \\
           --to beta
       beta# true
`
const status = 'OK\n\nweb runs on alpha for 4 s\n'

/** The text above, on hosts that print one of these outputs after the other. */
const pageWith = (outputs: string[], options: PageOptions = {}) =>
  openPage('README.md', async () => ({ code: 0, output: outputs.shift() ?? '' }), {
    adapt: words => (words.includes('\n') ? text : words),
    ...options,
  })

test('commands are read with their section, host and sample', () => {
  expect(commandsIn(text).map(Object.values)).toEqual([
    ['Look', 3, 'alpha', 'tandem status', 'OK\n\nweb runs on alpha for 3 h 12 min'],
    ['Move', 12, 'beta', 'tandem move web \\\n    --to beta', ''],
    ['Move', 14, 'beta', 'true', ''],
  ])
})

test.each([
  ['2026-03-01 03:12:45  boot 0a1b2c3d  1.5 s', '2027-01-02 11:00:01 boot 99ff00aa 2 min 3 s', true],
  ['a\n...\nd', 'a\nb\nc\nd\n', true],
  ['a\n...\nd', 'a\nd\ne', false],
  ['a\nb', 'b\na', false],
  ['a', 'a\nwarning', false],
  ['', 'warning', false],
  ['2 nodes', '3 nodes', false],
  ['10.0.0.1', '10.0.0.2', false],
])('the sample %j and the output %j match: %s', (sample, output, isSame) => {
  expect(matches(sample, output)).toBe(isSame)
})

test('a wrong sample, a wrong exit code and a command that the page lacks are noticed', async () => {
  await expect(pageWith([status.replace('alpha', 'beta')]).play('alpha# tandem')).rejects.toThrow('runs on beta')
  await expect(pageWith([status]).play('alpha# tandem', 6)).rejects.toThrow('should end with 6')
  await expect(pageWith([status]).play('beta# tandem status')).rejects.toThrow('no further command')
})

test('a command that was not played is noticed', async () => {
  const page = pageWith([status])
  await page.play('alpha# tandem status')
  await page.play('beta# tandem move')
  expect(page.expectAllPlayed).toThrow(/no test plays:\n.*:14: beta# true$/)
  await page.play('beta# true')
  page.expectAllPlayed()
})

test('a test can play one section, and wait for its state', async () => {
  const page = pageWith(['DOWN', status], { sections: ['Look'] })
  expect(await page.until('alpha# tandem status')).toBe(status)
  page.expectAllPlayed()
})
