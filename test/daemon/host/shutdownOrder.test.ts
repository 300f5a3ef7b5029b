/** The drop-in by which systemd stops a unit after us, and the words with which we stop it nevertheless. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { stopCommands } from '../../../src/agents/systemd/stop.ts'
import { orderAtShutdown } from '../../../src/daemon/host/service.ts'
import type { Ran } from '../../../src/system/ran.ts'
import type { RunRequest } from '../../../src/system/runner.ts'

const ran = (code: number): Ran => ({ command: 'systemctl', ok: code === 0, end: { by: 'exit', code }, output: '' })

describe('systemd units that are resources', () => {
  let folder = ''
  let asked: string[] = []
  let said: string[] = []
  let code = 0
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'tandem-order-'))
    asked = []
    said = []
    code = 0
  })
  afterEach(() => rmSync(folder, { recursive: true }))
  const order = (...units: readonly string[]): Promise<void> =>
    orderAtShutdown(units, {
      folder: join(folder, 'tandemd.service.d'),
      run: async ({ file, args }: RunRequest) => {
        asked.push([file, ...args].join(' '))
        return ran(code)
      },
      say: text => said.push(text),
    })
  const file = () => join(folder, 'tandemd.service.d/50-resources.conf')
  const text = () => readFileSync(file(), 'utf8')

  test('are ordered to stop after tandemd, each once, and systemd reads that', async () => {
    await order('nagios4.service', 'apache2.service', 'nagios4.service')
    expect(text().split('\n').slice(1)).toEqual(['[Unit]', 'After=apache2.service', 'After=nagios4.service', ''])
    expect(asked).toEqual(['systemctl daemon-reload'])
  })

  test('do not make systemd read its units again if nothing has changed', async () => {
    await order('a.service', 'b.service')
    await order('b.service', 'a.service')
    expect(asked).toHaveLength(1)
    await order('b.service')
    expect(asked).toHaveLength(2)
    expect(text()).not.toContain('a.service')
  })

  test('lead to no file if there are none, and an old file is removed', async () => {
    await order()
    expect(existsSync(join(folder, 'tandemd.service.d'))).toBe(false)
    await order('a.service')
    await order()
    expect(existsSync(file())).toBe(false)
    expect(asked).toHaveLength(2)
  })

  test('make systemd read them again at the next start of tandemd if that has failed', async () => {
    code = 1
    await order('a.service')
    code = 0
    await order('a.service')
    expect(asked).toHaveLength(2)
    await order('a.service')
    expect(asked).toHaveLength(2)
  })

  test('an error is logged with its consequence', async () => {
    code = 1
    await order('a.service')
    expect(said.at(-1)).toMatch(
      /^systemctl daemon-reload failed: at a shutdown .* might stop the units in haresources in the wrong order; type: systemctl daemon-reload$/,
    )
    rmSync(join(folder, 'tandemd.service.d'), { recursive: true })
    writeFileSync(join(folder, 'tandemd.service.d'), '')
    await order('a.service')
    expect(said.at(-1)).toMatch(/50-resources\.conf cannot be written \(.*\): at a shutdown/)
  })
})

describe('a unit is stopped', () => {
  const shown = (ours: string, needing = '') =>
    `RequiredBy=${needing}\nBoundBy=\nConsistsOf=\nActiveState=active\n\nRequiredBy=x.target\nActiveState=${ours}\n`

  test('normally, while tandemd runs or is not a service', () => {
    for (const ours of ['active', 'inactive']) expect(stopCommands('a.service', shown(ours))).toEqual([['a.service']])
    expect(stopCommands('a.service', '')).toEqual([['a.service']])
  })

  test('without regard to the order while systemd stops tandemd, because each would wait for the other', () => {
    const now = '--job-mode=ignore-dependencies'
    expect(stopCommands('a.service', shown('deactivating'))).toEqual([[now, 'a.service']])
    expect(stopCommands('a.service', shown('deactivating', 'b.service c.service'))).toEqual([
      [now, 'b.service', 'c.service'],
      [now, 'a.service'],
    ])
  })
})
