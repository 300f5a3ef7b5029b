/** A node is fenced through fence_dummy of Debian, which switches a "plug": a file with its state. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { getPriority, setPriority, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { FenceDevice } from '../../../src/config/settings.ts'
import { startAttempt } from '../../../src/daemon/fencing/attempt.ts'
import { type CallDevice, openFencePrograms } from '../../../src/daemon/fencing/fenceProgram.ts'
import { openPowerSwitch, openProvenFile } from '../../../src/daemon/fencing/powerSwitch.ts'
import { monotonicClock as clock } from '../../../src/system/clock.ts'
import { eventually } from '../../eventually.ts'
import { needs } from '../../needs.ts'
import { beta } from '../cores.ts'

let dir: string
let call: CallDevice
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-fencing-'))
  call = openFencePrograms(join(dir, 'logs'), clock)
  writeFileSync(join(dir, 'plug'), 'on')
})
afterEach(() => eventually(() => rmSync(dir, { recursive: true, force: true })))

const plug = (): string => readFileSync(join(dir, 'plug'), 'utf8').trim()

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

test('fence_dummy of Debian', needs('fence-agents'), async () => {
  const device: FenceDevice = {
    program: 'fence_dummy',
    parameters: new Map([
      ['type', 'file'],
      ['status_file', join(dir, 'plug')],
    ]),
  }
  expect(await attempt(device)).toBe('fenced')
  expect(plug()).toBe('off')
})

test('an attempt has the priority of the manager, and a regular test the usual one', needs('root'), async () => {
  const program = join(dir, 'fence_nice')
  const script = `cd ${dir}; action=$(sed -n s/^action=//p); sleep 0.5; echo $action $(nice) >>calls
[ $action != off ] || echo off >plug; [ $action != status ] || [ $(cat plug) = on ] || exit 2`
  writeFileSync(program, `#!/bin/sh\n${script}\n`, { mode: 0o700 })
  const device: FenceDevice = { program, parameters: new Map() }
  const before = getPriority()
  setPriority(-10)
  try {
    const proven = openProvenFile(join(dir, 'tested.json'), () => undefined)
    await openPowerSwitch(beta, [device], { call, proven, clock }).ask('b', {})
    expect(await attempt(device)).toBe('fenced')
  } finally {
    setPriority(before)
  }
  expect(readFileSync(join(dir, 'calls'), 'utf8')).toBe('status 0\nstatus -10\noff -10\nstatus -10\n')
})
