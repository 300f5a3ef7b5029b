/** Nodes whose keys differ: the advice of `tandem push` and `tandem key rotate` is followed, and must lead out. No daemon runs. */
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, test } from 'vitest'
import about from '../../../package.json' with { type: 'json' }
import type { Failure } from '../../../src/common/failure.ts'
import { readPresent } from '../../../src/files/configuration.ts'
import { readShared } from '../../../src/files/sharedFiles.ts'
import { askLocal, type Member } from '../../../src/tools/change/member.ts'
import { push } from '../../../src/tools/change/push.ts'
import { rotateKey } from '../../../src/tools/change/rotateKey.ts'
import type { ChangeSession } from '../../../src/tools/change/session.ts'
import { installed } from '../../madeUpHost/host.ts'
import { needs } from '../../needs.ts'

installed({})

const dir = mkdtempSync(join(tmpdir(), 'tandem-keys-'))
afterAll(() => rmSync(dir, { recursive: true }))

const line = (number: number, letters: string): string => `${number} sha256 ${letters.repeat(4)}\n`
const [first, second, other] = [line(1, '0123456789abcdef'), line(2, 'fedcba9876543210'), line(2, '02468ace13579bdf')]
const [oldKey, newKey] = [`auth 1\n${first}`, `auth 2\n${second}`]
const names = ['alpha', 'beta']

/** The group runs on alpha. @param more what else is known of each node. */
function pairWith(keys: readonly string[], more: Record<string, Partial<Member>> = {}) {
  const base = mkdtempSync(join(dir, 'pair'))
  const folderOf = (name: string): string => join(base, name)
  for (const [at, name] of names.entries()) {
    mkdirSync(folderOf(name))
    const haCf = 'node alpha beta\nbcast lo\ndeadtime 10\nsplit_policy take\n'
    const files = { 'ha.cf': haCf, haresources: 'alpha 10.0.0.100/24/lo\n', authkeys: keys[at]!, nodeinfo: name }
    for (const [file, text] of Object.entries(files)) writeFileSync(join(folderOf(name), file), text, { mode: 0o600 })
  }
  const member = (name: string) => ({
    name,
    files: readShared(folderOf(name)),
    past: {},
    isLoaded: true,
    version: about.version,
    status: {
      version: about.version,
      nodes: names.map(one => ({ name: one, state: one === name ? 'up' : 'dead' })),
      groups: [{ on: name === 'alpha' ? [name] : [] }],
    },
    ask: askLocal(name, { configDir: folderOf(name), stateDir: join(base, `${name}.state`), runDir: base }),
    ...more[name],
  })

  async function type(on: string, command: string): Promise<string> {
    const members = names.map(member)
    let said = ''
    const session = {
      here: members.find(({ name }) => name === on),
      configDir: '/etc/ha.d',
      settings: readPresent(folderOf(on), undefined).settings,
      named: [],
      flags: { dryRun: true, overwrite: command.includes('--overwrite') },
      terminal: { out: (text: string) => (said += text) },
      members: async () => members,
    }
    return (command.startsWith('push') ? push : rotateKey)(session as unknown as ChangeSession).then(
      () => said,
      (error: Failure) => `refused: ${error.message}`,
    )
  }

  /** Does what the advice says, and returns the node whose file it has replaced. */
  function follow(on: string, advice: string): string {
    const found = /scp -p (?:(\w+):)?\/etc\/ha.d\/authkeys (?:(\w+):)?\/etc\/ha.d\/authkeys\n/.exec(advice)
    const [, from = on, to = on] = found ?? expect.fail(advice)
    expect(advice).toContain(`on ${to}: tandem reload`)
    copyFileSync(join(folderOf(from), 'authkeys'), join(folderOf(to), 'authkeys'))
    delete more[to]
    return to
  }
  return { type, follow }
}

describe('the advice leads out', needs('root'), () => {
  const commands = ['push', 'push --overwrite', 'key rotate']
  const typings = names.flatMap(on => commands.map(command => [command, on] as const))

  test.each(typings)('beta has a restored old key: tandem %s on %s', async (command, on) => {
    const { type, follow } = pairWith([newKey, oldKey])
    expect(follow(on, await type(on, command))).toBe('beta')
    expect(await type(on, 'push')).toContain('Nothing to do')
    expect(await type(on, 'key rotate')).toContain('sign with the new key')
  })

  test.each(commands)('the key was replaced in the file of the active node: tandem %s', async command => {
    const { type, follow } = pairWith([newKey, oldKey], { alpha: { isLoaded: false } })
    expect(follow('alpha', await type('alpha', command))).toBe('alpha')
    expect(await type('alpha', 'key rotate')).toContain('sign with the new key')
  })

  test('an interrupted rotation finds another key with its number', async () => {
    const change = { name: 'key rotate', by: 'alpha', advice: 'type: tandem key rotate', key: 2 }
    const { type, follow } = pairWith([oldKey + second, oldKey + other], { alpha: { change } })
    expect(follow('alpha', await type('alpha', 'key rotate'))).toBe('beta')
    expect(await type('alpha', 'key rotate')).toContain('sign with the new key')
  })

  test('files that accept each other only need a push', async () => {
    const { type } = pairWith([oldKey + second, oldKey])
    expect(await type('alpha', 'key rotate')).toContain('first type: tandem push')
    expect(await type('alpha', 'push --overwrite')).toContain('write authkeys')
  })
})
