import { fc, test as property } from '@fast-check/vitest'
import { describe, expect, test } from 'vitest'
import type { LinkName } from '../../src/common/types.ts'
import {
  arrive,
  forgetSeqs,
  newPath,
  openWindow,
  pass,
  silentFor,
  type Window,
  windowWidth,
} from '../../src/membership/path.ts'

describe('received numbers', () => {
  const play = (window: Window, seqs: readonly number[]) =>
    seqs.map(seq => {
      const [next, arrival] = arrive(window, seq)
      window = next
      return arrival
    })

  test('are next, copy or late', () => {
    expect(play(openWindow(1), [2, 2, 5, 3, 3, 4, 4, 1])).toEqual([
      'next',
      'copy',
      'next',
      'late',
      'copy',
      'late',
      'copy',
      'copy',
    ])
  })

  test('are old if they are too far back', () => {
    expect(play(openWindow(1), [3, windowWidth + 2, 2])).toEqual(['next', 'next', 'old'])
    expect(play(openWindow(1), [3, windowWidth + 1, 2])).toEqual(['next', 'next', 'late'])
  })

  property.prop([fc.array(fc.integer({ min: 1, max: 40 }), { maxLength: 200 })])(
    'are remembered correctly in any order',
    seqs => {
      const seen = new Set([1])
      let window = openWindow(1)
      for (const seq of seqs) {
        const newest = Math.max(...seen)
        const [next, arrival] = arrive(window, seq)
        expect(arrival).toBe(seq > newest ? 'next' : seen.has(seq) ? 'copy' : 'late')
        seen.add(seq)
        window = next
      }
    },
  )

  test('need limited memory if every second one is lost', () => {
    let window = openWindow(1)
    for (let seq = 3; seq < 20_000; seq += 2) window = arrive(window, seq)[0]
    expect(window.holes.length).toBeLessThan(80)
  })
})

describe('the statistics of a link', () => {
  const eth0 = 'bcast eth0' as LinkName

  test('count losses, late heartbeats, copies and gaps', () => {
    const arrivals: [seq: number, atMs: number][] = [
      [7, 100],
      [8, 200],
      [11, 500],
      [10, 510],
      [11, 520],
    ]
    const path = arrivals.reduce((before, [seq, atMs]) => pass(before, seq, atMs), newPath(eth0))
    expect(path).toMatchObject({ up: true, received: 5, copies: 1, lost: 1, longestGapMs: 300, lastAtMs: 510 })
    expect(silentFor(path, 1000, 1509)).toBe(false)
    expect(silentFor(path, 1000, 1510)).toBe(true)
  })

  test('do not show a link as up after a replayed recording', () => {
    const dead = { ...pass(newPath(eth0), 7, 100), up: false }
    expect(pass(dead, 7, 5_000)).toMatchObject({ up: false, lastAtMs: 100, copies: 1 })
    expect(pass(dead, 8, 5_000)).toMatchObject({ up: true, lastAtMs: 5_000 })
  })

  test('forget the longest gap after an hour', () => {
    const gap = pass(pass(newPath(eth0), 1, 1_000), 2, 60_000)
    expect(pass(gap, 3, 61_000).longestGapMs).toBe(59_000)
    expect(pass(pass(gap, 3, 3_659_000), 4, 3_660_000).longestGapMs).toBe(3_599_000)
    expect(pass({ ...gap, lastAtMs: 3_659_000 }, 3, 3_660_000).longestGapMs).toBe(1_000)
  })

  test('remember the recent gap for ten seconds', () => {
    const gapAfter = (times: number[]) =>
      times.reduce((path, atMs, at) => pass(path, at + 1, atMs), newPath(eth0)).recentGapMs
    expect(gapAfter([0, 1_000, 9_000, 10_000, 14_000, 18_000])).toBe(8_000)
    expect(gapAfter([0, 1_000, 9_000, 10_000, 14_000, 18_000, 19_000])).toBe(1_000)
  })

  test('do not count a restart of the peer as a gap', () => {
    const first = pass(newPath('bcast eth0' as LinkName), 1, 1_000)
    const gap = pass(first, 2, 5_000)
    expect(gap.longestGapMs).toBe(4_000)
    const restarted = pass(forgetSeqs(gap), 1, 65_000)
    expect(restarted.longestGapMs).toBe(4_000)
    expect(pass(restarted, 2, 70_000).longestGapMs).toBe(5_000)
  })
})
