/** Accounts of databases in an option file. The mysql client can read the same file. */
import { chmodSync, chownSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { readCredentials } from '../../../../src/agents/mysql/config/credentials.ts'
import { keys } from '../../../../src/agents/mysql/config/settings.ts'
import { type KeyValue, operationsWith } from '../../../../src/config/operations.ts'
import { hostFacts } from '../../../../src/files/readFiles.ts'
import { haCfWith, read } from '../../../config/reading.ts'
import { needs } from '../../../needs.ts'

let dir: string
let file: string
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-credentials-'))
  file = join(dir, 'tandem.cnf')
})
afterEach(() => rmSync(dir, { recursive: true }))

const text = `[client]
user = watcher
password = "pass # \\"hush\\""
[tandem]
replication_user = copier
replication_password = 'other; one'
`
const readWith = (own: Readonly<Record<string, KeyValue>>) =>
  readCredentials('mysqlrole::main', operationsWith(new Map(Object.entries(own)), keys))

test('without an option file, the keys of agents.ini count', () => {
  expect(readWith({ password: 'x' })).toEqual({
    user: 'tandem',
    password: 'x',
    replicationUser: 'repl',
    replicationPassword: undefined,
    place: 'agents.ini, [mysqlrole::main]',
  })
})

describe('an option file', needs('root'), () => {
  test.each([
    ['ssl-ca = /missing/ca.pem', 'there is no file "/missing/ca.pem"'],
    ['ssl_ca = ca.pem', 'write full paths'],
    ['ssl-cert = /etc/passwd', 'ssl-cert and ssl-key belong together'],
  ])('is refused with %s', (line, problem) => {
    writeFileSync(file, `${text}${line}\n`, { mode: 0o600 })
    expect(readWith({ credentials: file })).toEqual({ problem: expect.stringContaining(problem) })
  })

  test('has both accounts', () => {
    writeFileSync(file, text, { mode: 0o600 })
    expect(readWith({ credentials: file })).toEqual({
      user: 'watcher',
      password: 'pass # "hush"',
      replicationUser: 'copier',
      replicationPassword: 'other; one',
      place: file,
    })
  })

  test('may have only one password; the other one is in agents.ini', () => {
    writeFileSync(file, '[client]\npassword = a\n', { mode: 0o600 })
    const both = { user: 'tandem', password: 'a', replicationUser: 'repl', replicationPassword: 'b' }
    expect(readWith({ credentials: file, replication_password: 'b' })).toMatchObject(both)
    expect(readWith({ credentials: file, password: 'b' })).toEqual({
      problem: `agents.ini, [mysqlrole::main]: password is also in ${file}; remove the key from agents.ini`,
    })
  })

  test.each([
    [
      'readable by others',
      () => chmodSync(file, 0o640),
      'the permissions are 0640, and the file contains a password; run: chmod 600 ',
    ],
    ['owned by another user', () => chownSync(file, 7, 0), 'belongs to user 7; run: chown root:root '],
    ['missing', () => rmSync(file), 'does not exist; create it with mode 600'],
    [
      'without a password',
      () => writeFileSync(file, '[client]\nuser = x\n'),
      'has no password; add this line to its section [client]: password = "..."',
    ],
    ['that includes another one', () => writeFileSync(file, '!include /x.cnf\n'), 'does not follow !include'],
  ])('%s is refused, and no message shows a password', (_, damage, says) => {
    writeFileSync(file, text, { mode: 0o600 })
    damage()
    const found = JSON.stringify(readWith({ credentials: file }))
    expect(found).toContain(JSON.stringify(says).slice(1, -1))
    expect(found).not.toContain('hush')
  })

  test('is checked by tandem check, which says what to do', () => {
    writeFileSync(file, text, { mode: 0o644 })
    const { agentKeys, settingsProblem } = hostFacts('/nowhere', () => undefined, 'alpha')
    const agentsIni = `[mysqlrole::main]\ndatabases = alpha=10.0.0.1 beta=10.0.0.2\ncredentials = ${file}\n`
    const haResources = 'alpha mysqlrole::main\n'
    const haCf = haCfWith('unfenced_takeover yes')
    const check = () =>
      read({ haCf, haResources, agentsIni }, { agentKeys: agentKeys!, settingsProblem: settingsProblem! })
    expect(check().problems).toMatchObject([{ code: 'HA414', line: 1, fix: `run: chmod 600 ${file}` }])
    chmodSync(file, 0o600)
    expect(check().problems).toEqual([])
  })
})
