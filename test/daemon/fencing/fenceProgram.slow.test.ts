/** Real programs with the protocol of fence-agents, which switch a "plug": a file with its state. */

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { FenceDevice } from '../../../src/config/settings.ts'
import { startAttempt } from '../../../src/daemon/fencing/attempt.ts'
import { type CallDevice, openFencePrograms, sayDevice } from '../../../src/daemon/fencing/fenceProgram.ts'
import { openPowerSwitch, openProvenFile } from '../../../src/daemon/fencing/powerSwitch.ts'
import { fakeClock } from '../../agents/fakes.ts'
import { eventually } from '../../eventually.ts'
import { skippingClock } from '../../virtualTime.ts'
import { beta } from '../cores.ts'

const clock = skippingClock()
let dir: string
let call: CallDevice
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-fencing-'))
  call = openFencePrograms(join(dir, 'logs'), clock)
  writeFileSync(join(dir, 'plug'), 'on')
  writeFileSync(join(dir, 'key'), 's3cret "word"\nsecond line\n', { mode: 0o600 })
})
afterEach(() => eventually(() => rmSync(dir, { recursive: true, force: true })))

const usual = { timeoutMs: 60_000 }
const plug = (): string => readFileSync(join(dir, 'plug'), 'utf8').trim()

/** `fault` is what the program does for `off`, and `answer` for `status`. */
function fencePlug(parameters: Readonly<Record<string, string>> = {}): FenceDevice {
  const program = join(dir, 'fence_plug')
  const text = `#!/bin/sh
action=reboot
while IFS= read -r line; do
  echo "$line" >>${dir}/input
  case $line in fault=*) fault=\${line#*=} ;; action=*) action=\${line#*=} ;; password=*) password=\${line#*=} ;; esac
done
echo "$#" "$password" >&2
tr '\\0' '\\n' </proc/$$/environ >${dir}/environment
case $action,$fault in
  status,lies) exit 2 ;;
  *,silent) sleep 600 & echo $! >>${dir}/children; wait ;;
  off,late) exit 1 ;;
  off,fails) echo off >${dir}/plug; exit 1 ;;
  off,) echo off >${dir}/plug ;;
  status,*) if [ "$(cat ${dir}/plug)" = off ]; then exit 2; fi ;;
  *) exit 1 ;;
esac
`
  if (!existsSync(program)) writeFileSync(program, text, { mode: 0o755 })
  return { program, parameters: new Map(Object.entries(parameters)) }
}

test('status answers on and off, and an order switches off', async () => {
  const device = fencePlug()
  expect(await call(device, 'status', usual)).toMatchObject({ code: 0 })
  expect(await call(device, 'off', usual)).toMatchObject({ code: 0 })
  expect(plug()).toBe('off')
  expect(await call(device, 'status', usual)).toMatchObject({ code: 2 })
})

test('the password is passed only on standard input, and never shown or left in a file', async () => {
  const device = fencePlug({ username: 'ha', password: `@${join(dir, 'key')}`, fault: 'none' })
  const { code, text } = await call(device, 'off', usual)
  expect(readFileSync(join(dir, 'input'), 'utf8')).toBe('username=ha\npassword=s3cret "word"\nfault=none\naction=off\n')
  expect(readFileSync(join(dir, 'environment'), 'utf8')).not.toContain('s3cret')
  expect(code).toBe(1)
  expect(text).toBe(`${device.program} username=ha fault=none: exit code 1, it said: 0 ***`)
  expect(readdirSync(join(dir, 'logs'))).toEqual([])
  expect(sayDevice(fencePlug({ passwd: 'clear', plug: '4' }))).toBe(`${device.program} plug=4`)
})

test('a changed password file counts at the next call, and a missing one is named', async () => {
  const device = fencePlug({ password: `@${join(dir, 'key')}` })
  writeFileSync(join(dir, 'key'), 'new')
  await call(device, 'status', usual)
  expect(readFileSync(join(dir, 'input'), 'utf8')).toContain('password=new\n')
  rmSync(join(dir, 'key'))
  expect(await call(device, 'status', usual)).toEqual({ code: undefined, text: expect.stringContaining('ENOENT') })
})

test.each([
  ['a byte order mark', Buffer.from('\ufeffnew\r\n')],
  ['UTF-16', Buffer.from('\ufeffnew\r\n', 'utf16le')],
  ['CR as its line end', Buffer.from('new\r')],
])('a password file may have %s', async (_what, bytes) => {
  writeFileSync(join(dir, 'key'), bytes)
  await call(fencePlug({ password: `@${join(dir, 'key')}` }), 'status', usual)
  expect(readFileSync(join(dir, 'input'), 'utf8')).toBe('password=new\naction=status\n')
})

async function hangingChild(): Promise<number> {
  await eventually(() => expect(readFileSync(join(dir, 'children'), 'utf8')).toMatch(/\d\n/))
  return Number(readFileSync(join(dir, 'children'), 'utf8'))
}

test('a silent program is killed after its time limit, with its children', async () => {
  const answer = call(fencePlug({ fault: 'silent' }), 'status', usual)
  const child = await hangingChild()
  clock.skip(usual.timeoutMs)
  expect(await answer).toMatchObject({ code: undefined, text: expect.stringContaining('still running after 60 s') })
  await eventually(() => expect(() => process.kill(child, 0)).toThrow())
})

test('an order ends at its deadline, even if this process has stood still', async () => {
  const stalling = fakeClock()
  const order = openFencePrograms(join(dir, 'logs'), stalling)
  const answer = order(fencePlug({ fault: 'silent' }), 'off', { ...usual, isDeadline: true })
  const child = await hangingChild()
  stalling.stall(usual.timeoutMs)
  await stalling.advance(100)
  await eventually(() => expect(() => process.kill(child, 0)).toThrow())
  await stalling.advance(5_000)
  expect(await answer).toMatchObject({ code: undefined })
})

test('an order ends when it is cancelled, and a cancelled one does not begin', async () => {
  const controller = new AbortController()
  const order = call(fencePlug({ fault: 'silent' }), 'off', { timeoutMs: 60_000, cancel: controller.signal })
  await hangingChild()
  controller.abort()
  expect((await order).code).toBe(undefined)
  expect(await call(fencePlug(), 'off', { ...usual, cancel: controller.signal })).toMatchObject({ code: undefined })
  expect(plug()).toBe('on')
})

test('of the messages of fence_redfish only the cause is shown', async () => {
  const program = join(dir, 'fence_talks')
  const cause =
    "NewConnectionError('<urllib3.connection.HTTPSConnection object at 0x7fe7bee5e150>: [Errno 111] refused'))"
  const output = `2026-12-21 18:23:07,806 ERROR: Failed: get: HTTPSConnectionPool(host='10.1.0.1', port=9): Max retries exceeded with url: /redfish/v1 (Caused by ${cause}

2026-12-21 18:23:07,806 ERROR: Please use '-h' for usage`
  writeFileSync(program, `#!/bin/sh\ncat <<'END'\n${output}\nEND\nexit 1\n`, { mode: 0o755 })
  const { text } = await call({ program, parameters: new Map() }, 'status', usual)
  expect(text).toBe(`${program}: exit code 1, it said: Failed: get: [Errno 111] refused'))`)
})

async function attempt(device: FenceDevice): Promise<string> {
  const proven = openProvenFile(join(dir, 'fencing.json'), () => undefined)
  const one = openPowerSwitch(beta, [device], { call, proven, clock })
  let end = (): void => undefined
  const result = await new Promise<string>(resolve => {
    const options = { switches: [one], boot: 'b', holdOffMs: 0, clock }
    end = startAttempt({ ...options, confirmed: () => resolve('fenced'), failed: resolve }).cancel
  })
  end()
  return result
}

test.each([
  ['works', {}],
  ['reports a failure, but did it', { fault: 'fails' }],
])('a device that %s: the node is fenced', async (_, parameters) => {
  expect(await attempt(fencePlug(parameters))).toBe('fenced')
  expect(plug()).toBe('off')
})

test('a device that is late: the node is fenced', async () => {
  const result = attempt(fencePlug({ fault: 'late' }))
  await eventually(() => expect(readFileSync(join(dir, 'input'), 'utf8')).toMatch(/action=off\n.*action=status\n/s))
  writeFileSync(join(dir, 'plug'), 'off')
  clock.skip(3_000) // the pause before the next order
  expect(await result).toBe('fenced')
})
