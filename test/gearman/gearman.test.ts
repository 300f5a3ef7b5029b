/** The parts of tandem-gearman that work on text. test/monitoring/ has the tests with real programs. */
import { describe, expect, test } from 'vitest'
import { checkPrograms } from '../../src/gearman/checkPrograms.ts'
import { decodeAnswer, keyOf } from '../../src/gearman/jobText.ts'
import { recheckCommands } from '../../src/gearman/lostChecks.ts'

const key = (text: string): Buffer | undefined => keyOf(Buffer.from(text))
const plain = (text: string): string => Buffer.from(text).toString('base64')

test('the key is the first line, cut or padded to 32 bytes', () => {
  expect(key('secret \r\nmore')).toEqual(Buffer.from('secret'.padEnd(32, '\0')))
  expect(key(`${'x'.repeat(32)}y\n`)).toEqual(Buffer.from('x'.repeat(32)))
  expect(key('\nsecret')).toBeUndefined()
})

describe('a result', () => {
  const result = (code: number, output: string): string =>
    plain(`host_name=id\nreturn_code=${code}\noutput=${output}\n\n`)

  test('keeps line breaks and backslashes', () =>
    expect(decodeAnswer(result(2, String.raw`C:\\new|a=1\nmore`), undefined)).toEqual({
      id: 'id',
      hasRun: true,
      result: { waitStatus: 512, stdout: 'C:\\new|a=1\nmore', stderr: '' },
    }))

  test('is refused if it is not encrypted although there is a key', () =>
    expect(decodeAnswer(result(0, 'forged'), key('secret'))).toBeUndefined())

  test.each([
    [127, 'sh: 1: check_x: not found'],
    [3, 'UNKNOWN: Return code of 126 is out of bounds.'],
    [0, 'Could not start check in time (worker: w1)'],
  ])('does not count if the worker has not run the program: %i %s', (code, output) =>
    expect(decodeAnswer(result(code, output), undefined)?.hasRun).toBe(false),
  )
})

test('only programs that Nagios uses for nothing but checks go to the workers', () => {
  const lines = {
    a: '$USER1$/a -x',
    mail: '/mail',
    handler: '/handler',
    global: '/global',
    any: '/p/$ARG1$',
    disk: '/check_disk',
  }
  const commands = Object.entries({ ...lines, unused: '/unused' }).map(
    ([name, line]) => `\tcommand_name\t${name}\n\tcommand_line\t${line}\n`,
  )
  const checks = Object.keys(lines).map(name => `\tcheck_command\t${name}!1,2\n`)
  const objects = [
    ...commands,
    ...checks,
    '\thost_notification_commands\tunused,mail\n\tevent_handler\thandler!1\n',
  ].join('')
  expect([...checkPrograms(objects, 'global_host_event_handler=global', { $USER1$: '/p' })]).toEqual(['/p/a'])
})

describe('after a loss at the time 1000', () => {
  const usual = {
    host_name: 'h',
    service_description: 's',
    check_interval: 1,
    active_checks_enabled: 1,
    should_be_scheduled: 1,
  }
  const block = (kind: string, fields: object): string =>
    `${kind}status {\n${Object.entries({ ...usual, ...fields })
      .map(([name, value]) => `\t${name}=${value}\n`)
      .join('')}\t}\n`
  const [service, host] = [['SCHEDULE_SVC_CHECK;h;s;1000'], ['SCHEDULE_FORCED_HOST_CHECK;h;1000']]

  test.each([
    ['a service that was due', 'service', { last_check: 939, next_check: 999 }, service],
    ['a service that is not due', 'service', { last_check: 950, next_check: 1010 }, []],
    ['a passive service', 'service', { last_check: 939, next_check: 999, active_checks_enabled: 0 }, []],
    ['a host with checks that Nagios postpones', 'host', { last_check: 800, next_check: 1030 }, host],
    ['a host outside of its check period', 'host', { last_check: 800, next_check: 9000 }, []],
    ['a host with an open check on demand', 'host', { last_check: 5, next_check: 999, should_be_scheduled: 0 }, host],
    ['a host with an answered one', 'host', { last_check: 999, next_check: 999, should_be_scheduled: 0 }, []],
  ])('%s', (_, kind, fields, commands) => expect(recheckCommands(block(kind, fields), 1000, 60)).toEqual(commands))

  test('no host check is forced while host checks are switched off', () => {
    const status =
      block('program', { active_host_checks_enabled: 0 }) + block('host', { last_check: 939, next_check: 999 })
    expect(recheckCommands(status, 1000, 60)).toEqual([])
  })
})
