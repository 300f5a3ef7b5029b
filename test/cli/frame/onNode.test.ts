import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest'
import { usualFolders } from '../../../src/common/folders.ts'
import { type } from '../fake.ts'

const folder = mkdtempSync(join(tmpdir(), 'tandem-ssh-'))
afterAll(() => rmSync(folder, { recursive: true }))
afterEach(() => vi.unstubAllEnvs())

/** A program `ssh` that runs the command here, in a shell, as the other node would. */
beforeAll(() => {
  const tandem = `#!/bin/sh\nfor word; do echo "[$word]"; done\nexit 4\n`
  const ssh = `#!/bin/sh\necho "$*" >${folder}/words\nuntil [ "$1" = -- ]; do shift; done\n[ "$2" = gone ] && { echo "no route" >&2; exit 255; }\n[ "$2" = bare ] && PATH=${folder}/empty exec /bin/sh -c "$3"\necho "$2" >${folder}/node\nPATH=${folder}:$PATH exec sh -c "$3"\n`
  writeFileSync(join(folder, 'tandem'), tandem, { mode: 0o755 })
  writeFileSync(join(folder, 'ssh'), ssh, { mode: 0o755 })
})

const typed = (...words: string[]) => {
  vi.stubEnv('PATH', `${folder}${delimiter}${process.env['PATH']}`)
  return type(['tandem', ...words])
}

describe('--on NODE', () => {
  test('runs the command there, with the same words and its exit code', async () => {
    const reason = `it's $HOME; "new"`
    const told = await typed('stop', 'web', '--on', 'beta', '--reason', reason)
    expect(told).toEqual({ code: 4, out: `[stop]\n[web]\n[--reason]\n[${reason}]\n`, err: '' })
    expect(readFileSync(join(folder, 'node'), 'utf8')).toBe('beta\n')
    expect(await typed('--on=beta', 'status')).toMatchObject({ code: 4, out: '[status]\n' })
  })

  test('gives the terminal and the ssh agent to no host that may be the witness', async ({ onTestFinished }) => {
    const { configDir } = usualFolders
    onTestFinished(() => void Object.assign(usualFolders, { configDir }))
    Object.assign(usualFolders, { configDir: folder })
    async function distrusted(): Promise<readonly string[]> {
      const found: string[] = []
      for (const host of ['beta', 'Beta.example.com', 'gamma', '10.9.0.3', 'alias']) {
        await typed('status', '--on', host)
        if (readFileSync(join(folder, 'words'), 'utf8').startsWith('-T -a ')) found.push(host)
      }
      return found
    }
    const haCf = join(folder, 'ha.cf')
    expect(await distrusted()).toEqual([])
    writeFileSync(haCf, 'node alpha,beta\n')
    expect(await distrusted()).toEqual([])
    writeFileSync(haCf, 'node alpha,beta gamma\nwitness gamma\n')
    expect(await distrusted()).toEqual(['gamma', '10.9.0.3', 'alias'])
    // Not even root can read that.
    rmSync(haCf)
    mkdirSync(haCf)
    expect(await distrusted()).toHaveLength(5)
  })

  test('runs it here if that is this node', async () => {
    expect(await typed('--on', hostname(), '--version')).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^tandem \d/),
    })
  })

  test('says what to type if ssh fails', async () => {
    expect(await typed('standby', '--on', 'gone')).toEqual({
      code: 1,
      out: '',
      err: 'no route\ntandem: ssh cannot run the command on gone; type there: tandem standby\n',
    })
  })

  // The PATH that Debian's sshd gives an ordinary user lacks /usr/sbin, where the packages put the command.
  test('says what to do if the login does not find tandem', async () => {
    const { code, err } = await typed('status', '--on', 'bare')
    expect(code).toBe(127)
    expect(err).toContain('your login on bare does not find the command tandem')
    expect(err).toContain('ln -s /usr/sbin/tandem /usr/local/bin\n')
  })

  test('quotes the arguments that need it', async () => {
    const { err } = await typed('stop', 'web', '--on', 'gone', '--reason', 'new schema')
    expect(err).toContain("type there: tandem stop web --reason 'new schema'\n")
  })

  test('is UNKNOWN for a plugin if there is no answer', async () => {
    expect((await typed('status', '--plugin', '--on', 'gone')).code).toBe(3)
    expect((await typed('status', '--plugin', '--on', 'bare')).code).toBe(3)
    expect((await typed('status', '--plugin', '--on', 'a b')).code).toBe(3)
  })

  test.each([['-oProxyCommand=x'], ['a b'], ['']])('refuses the name "%s"', async node => {
    expect(await typed('status', '--on', node)).toMatchObject({
      code: 2,
      err: expect.stringContaining('not the name of a node'),
    })
  })

  test('needs a name', async () => expect(await typed('status', '--on')).toMatchObject({ code: 2 }))
})
