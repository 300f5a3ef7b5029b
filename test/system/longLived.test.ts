import { ChildProcess } from 'node:child_process'
import { beforeEach, describe, expect, test, vi } from 'vitest'
import { longLived } from '../../src/system/longLived.ts'
import { type FakeClock, fakeChildren, fakeClock } from '../agents/fakes.ts'

let clock: FakeClock
beforeEach(() => {
  clock = fakeClock()
})
const isEnd = (line: string): boolean => line === 'end'

describe('ask', () => {
  test('collects lines up to the last one; questions are answered in order', async () => {
    const children = fakeChildren((text, events) => {
      events.complaint('hm')
      for (const line of [text, 'end']) events.line(line)
    })
    const child = longLived({ file: 'x', args: [], clock, spawnChild: children.spawn })
    const answers = await Promise.all([child.ask('one', isEnd), child.ask('two', isEnd)])
    expect(answers).toEqual([
      { lines: ['one', 'end'], complaints: ['hm'] },
      { lines: ['two', 'end'], complaints: ['hm'] },
    ])
    expect(children.starts).toBe(1)
  })

  test('the child is replaced after the given number of commands, before the next question', async () => {
    const children = fakeChildren((_, events) => events.line('end'))
    const child = longLived({ file: 'x', args: [], clock, spawnChild: children.spawn, replaceAfter: 3 })
    for (let i = 0; i < 3; i += 1) await child.ask('one', isEnd)
    expect(children.starts).toBe(2)
    expect(children.kills).toBe(1)
    expect(await child.ask('two', isEnd)).toEqual({ lines: ['end'], complaints: [] })
    expect(children.starts).toBe(2)
  })

  test('each line of a question counts as a command, and replacements never use up the starts', async () => {
    const children = fakeChildren((_, events) => events.line('end'))
    const child = longLived({ file: 'x', args: [], clock, spawnChild: children.spawn, replaceAfter: 900 })
    const renewal = 'addr replace\n'.repeat(1000)
    await child.ask(renewal, isEnd)
    expect(children.kills).toBe(1)
    for (let i = 0; i < 20; i += 1) expect(await child.ask(renewal, isEnd)).toEqual({ lines: ['end'], complaints: [] })
    const { kills } = children
    await clock.advance(1_000)
    await child.ask(renewal, isEnd)
    expect(children.kills).toBe(kills + 1)
  })

  test('a silent child is killed, and its late answer is ignored', async () => {
    const children = fakeChildren(() => {})
    const child = longLived({ file: 'x', args: [], clock, spawnChild: children.spawn })
    const first = child.ask('one', isEnd)
    await clock.advance(250)
    expect(await first).toEqual({ noAnswer: 'x did not answer within 200 ms, killed', ended: expect.any(Promise) })
    const dead = children.events
    const second = child.ask('two', isEnd)
    await clock.advance(10)
    dead?.line('end')
    await clock.advance(250)
    expect(await second).toMatchObject({ noAnswer: expect.stringContaining('did not answer') })
    expect(children.kills).toBe(2)
  })

  test('an answer counts if this process was late to read it', async () => {
    const children = fakeChildren(() => {})
    const child = longLived({ file: 'x', args: [], clock, spawnChild: children.spawn })
    const asked = child.ask('one', isEnd)
    await clock.advance(185) // the first timer has ended
    children.events?.line('end')
    expect(await asked).toEqual({ lines: ['end'], complaints: [] })
    await clock.advance(500)
    expect(children.kills).toBe(0)
  })

  test('an answer counts if this process stood still just before the limit', async () => {
    const children = fakeChildren(() => {})
    const child = longLived({ file: 'x', args: [], clock, spawnChild: children.spawn })
    const asked = child.ask('one', isEnd)
    await clock.advance(185)
    clock.stall(700)
    await clock.advance(0)
    children.events?.line('end')
    expect(await asked).toEqual({ lines: ['end'], complaints: [] })
  })

  test('a child that ends gives no answer, and starts are limited', async () => {
    const children = fakeChildren((_, events) => events.ended('ended with exit code 1', false))
    const child = longLived({ file: 'x', args: [], clock, spawnChild: children.spawn })
    for (let i = 0; i < 8; i += 1) await child.ask('one', isEnd)
    expect(children.starts).toBe(5)
    expect(await child.ask('one', isEnd)).toEqual({ noAnswer: expect.stringContaining('is started again in a second') })
    await clock.advance(1_000)
    expect(await child.ask('one', isEnd)).toEqual({ noAnswer: 'x ended with exit code 1' })
    expect(children.starts).toBe(6)
  })

  test('a program that is not installed is not started again', async () => {
    const children = fakeChildren((_, events) => events.ended('spawn x ENOENT', true))
    const child = longLived({ file: 'x', args: [], clock, spawnChild: children.spawn })
    await child.ask('one', isEnd)
    expect(await child.ask('one', isEnd)).toEqual({ noAnswer: 'x is not installed' })
    expect(children.starts).toBe(1)
    expect(child.missing).toBe(true)
  })
})

describe('always', () => {
  test('a child that ends is started again, on average at most once a second', async () => {
    const children = fakeChildren(() => {})
    const ends: string[] = []
    const child = longLived({
      file: 'x',
      args: [],
      clock,
      spawnChild: children.spawn,
      always: true,
      onEnd: why => void ends.push(why),
    })
    child.wake()
    for (let i = 0; i < 200; i += 1) {
      children.events?.ended('ended', false)
      await clock.advance(50)
    }
    expect(children.starts).toBeGreaterThanOrEqual(5 + 9)
    expect(children.starts).toBeLessThanOrEqual(5 + 11)
    expect(ends.length).toBeLessThanOrEqual(children.starts)
    child.close()
    const { starts } = children
    await clock.advance(5_000)
    expect(children.starts).toBe(starts)
  })

  test('lines without a question are passed on', async () => {
    const children = fakeChildren(() => {})
    const lines: string[] = []
    const child = longLived({
      file: 'x',
      args: [],
      clock,
      spawnChild: children.spawn,
      onLine: line => void lines.push(line),
    })
    child.wake()
    children.events?.line('event')
    expect(lines).toEqual(['event'])
  })
})

describe('a host that can start no process at the moment', () => {
  function noMemory(): never {
    throw new Error('spawn ENOMEM')
  }
  /** Node.js then makes no streams, and reports the error later. */
  function noDescriptor(this: ChildProcess): void {
    process.nextTick(() => this.emit('error', new Error('spawn EMFILE')))
  }
  test.each([
    ['ENOMEM', noMemory],
    ['EMFILE', noDescriptor],
  ])('%s: the question gets no answer, and the next one starts a new child', async (code, refuse) => {
    // The function behind `spawn`; the types do not have it.
    const spawning = vi.spyOn(ChildProcess.prototype as unknown as { spawn(): void }, 'spawn')
    spawning.mockImplementationOnce(refuse)
    const child = longLived({ file: 'cat', args: [], clock })
    expect(await child.ask('end\n', isEnd)).toEqual({ noAnswer: `cat spawn ${code}` })
    expect(await child.ask('end\n', isEnd)).toEqual({ lines: ['end'], complaints: [] })
    child.close()
    spawning.mockRestore()
  })
})
