import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type Journal, openJournal } from '../../../src/daemon/host/journal.ts'
import { monotonicClock, pause } from '../../../src/system/clock.ts'
import { eventually } from '../../eventually.ts'
import { hangingFile, inVirtualTime } from '../../virtualTime.ts'

let dir: string
let out: string
let journal: Journal
const read = (name: string): string => {
  journal.flush()
  return readFileSync(join(dir, name), 'utf8')
}

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-journal-'))
  out = ''
  const now = () => new Date(2026, 10, 5, 8, 46, 10, 7)
  journal = openJournal('alice', 20, now, text => {
    out += text
  })
})
afterEach(() => {
  journal.close()
  rmSync(dir, { recursive: true, force: true })
})

test('lines have the format of Heartbeat 3.0.6; standard output has milliseconds too', () => {
  journal.use({ logfile: join(dir, 'log'), debugfile: undefined, facility: undefined })
  journal.say('info', 'Link bob:eth0 up.')
  expect(read('log')).toBe('Nov 05 08:46:10 alice heartbeat: [20]: info: Link bob:eth0 up.\n')
  expect(out).toBe('Nov 05 08:46:10.007 alice heartbeat: [20]: info: Link bob:eth0 up.\n')
})

test('debug lines go only to debugfile; a text of several lines becomes one line', () => {
  journal.use({ logfile: join(dir, 'log'), debugfile: join(dir, 'debug'), facility: undefined })
  journal.say('debug', 'small')
  journal.say('WARN', 'one\n  two\u001b[2J\n')
  expect(read('log').trimEnd().split('heartbeat: [20]: ').slice(1)).toEqual(['WARN: one | two?[2J'])
  expect(read('debug')).toContain('debug: small\n')
})

test('a file that cannot be written is reported once, and again after new settings', () => {
  const logging = { logfile: join(dir, 'no', 'log'), debugfile: undefined, facility: undefined }
  journal.use(logging)
  journal.say('info', 'a')
  journal.flush()
  journal.say('info', 'b')
  journal.flush()
  expect(out.match(/cannot be written/g)).toHaveLength(1)
  journal.use(logging)
  journal.say('info', 'c')
  journal.flush()
  expect(out.match(/cannot be written/g)).toHaveLength(2)
})

test('lines are written in the background', async () => {
  journal.use({ logfile: join(dir, 'log'), debugfile: undefined, facility: undefined })
  journal.say('info', 'one')
  expect(existsSync(join(dir, 'log'))).toBe(false)
  await eventually(() => expect(readFileSync(join(dir, 'log'), 'utf8')).toContain('one'))
})

// No earlier write may be under way: on a busy machine it would outlast the virtual time.
test('a disk that hangs delays neither the daemon nor its end', async () => {
  const hanging = join(dir, 'hanging')
  const answerAgain = hangingFile(hanging)
  await inVirtualTime(async () => {
    journal.use({ logfile: hanging, debugfile: undefined, facility: undefined })
    journal.say('info', 'two')
    await pause(monotonicClock, 10_000)
    expect(out).toContain('hanging cannot be written: the disk does not answer')
    journal.say('info', 'three')
    journal.flush()
  })
  answerAgain()
  await eventually(() => expect(readFileSync(hanging, 'utf8')).toContain('three'))
})
