/** An agents.ini or an option file with which the release d90248b0 ran still starts the daemon. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fc, test as property } from '@fast-check/vitest'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { readCredentials } from '../../src/agents/mysql/config/credentials.ts'
import { keys } from '../../src/agents/mysql/config/settings.ts'
import { operationsWith } from '../../src/config/operations.ts'
import { readSettings } from '../../src/config/readSettings.ts'
import type { Status } from '../../src/protocol/status.ts'
import { anyHost, filesOf } from '../config/reading.ts'
import { needs } from '../needs.ts'
import { builtRelease, history, withRelease } from '../released/releases.ts'
import { seed } from '../seed.ts'
import { clean, configure, runs, startDaemon, type, untilStatus } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

const release = 'd90248b0'

describe(`passwords as in ${release}`, { ...needs(history(release)), timeout: 240_000 }, () => {
  let dir = ''
  let released: { readSettings: typeof readSettings; readCredentials: typeof readCredentials }
  useNodes()
  beforeAll(async () => {
    const source = (path: string) => import(join(builtRelease(release), 'src', path))
    released = { ...(await source('config/readSettings.ts')), ...(await source('agents/mysqlrole/credentials.ts')) }
    dir = mkdtempSync(join(tmpdir(), 'tandem-passwords-'))
  }, 300_000)
  afterAll(() => rmSync(dir, { recursive: true }))

  const written = fc.string({ unit: fc.constantFrom(...'aà""\'#; \\s=“–\u200b\u00a0'), maxLength: 10 })
  const seeded = { seed, numRuns: 100 }

  property.prop([written], seeded)('agents.ini: only quotes in a comment are read in another way', value => {
    const files = filesOf({ haResources: 'alpha sql\n', agentsIni: `[sql]\npassword = ${value}\n` })
    const [was, now] = [released.readSettings, readSettings].map(read =>
      read(files, { ...anyHost, agentKeys: () => keys })
        .settings?.operations.get('sql')
        ?.secrets.get('password'),
    )
    if (was !== undefined && now !== was) expect(was.slice(now!.length)).toMatch(/^["']\s*[#;]/)
  })

  function accountsWith(content: string, own: Readonly<Record<string, string>> = {}) {
    const credentials = join(dir, 'tandem.cnf')
    writeFileSync(credentials, content, { mode: 0o600 })
    const operations = operationsWith(new Map(Object.entries({ credentials, ...own })), keys)
    return [released.readCredentials, readCredentials].map(read => read('mysqlrole', operations))
  }

  property.prop([written], seeded)('an option file has the same password', value => {
    const [was, now] = accountsWith(`[client]\npassword = ${value}\n`)
    expect(was).toHaveProperty('password')
    expect(now).toMatchObject(was!)
  })

  test.each(['\ufeff[client]\npassword', '[Client]\npassword', '[client]\nPassword'])(
    'agents.ini may have a password that the release did not see in the option file: %j',
    lines => {
      const [was, now] = accountsWith(`${lines} = a\n[tandem]\nreplication_password = b\n`, { password: 'c' })
      expect([was, now]).toMatchObject([{ password: 'c' }, { password: 'c' }])
    },
  )

  test('a released and a new daemon start with doubtful lines; the new one warns, and refuses a reload', async () => {
    await clean(testbed)
    const optionFile = join(dir, 'doubtful.cnf')
    writeFileSync(optionFile, '[client]\npassword = hush#hush\n', { mode: 0o600 })
    const agentsIni = `[mysqlwait::127.0.0.1:1]\npassword = “hush”\n[mysqlwait::127.0.0.1:2]\ncredentials = ${optionFile}\n`
    const haCf = 'keepalive 500ms\ndeadtime 30\ninitdead 60\nbcast eth0\nauto_failback off\nnode alpha beta\n'
    const haresources = 'alpha svc::web\nalpha mysqlwait::127.0.0.1:1 mysqlwait::127.0.0.1:2\n'
    for (const node of [alpha, beta]) configure(node, { haCf, haresources, agentsIni })
    startDaemon(withRelease(testbed, release), alpha)
    startDaemon(testbed, beta)
    const status: Status = await untilStatus(beta, 'the start', runs('svc::web', 'alpha'), 90_000)
    const warnings = status.problems.filter(({ level }) => level === 'warning').map(({ text }) => text)
    expect(warnings).toContainEqual(expect.stringMatching(/agents\.ini:2:1: the password contains a typographic quote/))
    expect(warnings).toContainEqual(expect.stringContaining(`${optionFile}:2: the password ends before a "#"`))
    const refused = await type(beta, 'reload')
    expect(refused.code).toBe(1)
    expect(refused.out + refused.err).toContain('typographic quote')
    expect(JSON.stringify([status, refused])).not.toContain('hush')
  })
})
