/** What an installation does with the checks that `tandem setup` 0.4.0 has copied to resource.d. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { checkSettings } from '../../../src/config/readSettings.ts'
import { hostFacts } from '../../../src/files/readFiles.ts'
import { shell } from '../../../src/tools/setup/shell.ts'
import { needs } from '../../needs.ts'
import { history } from '../../released/releases.ts'

function released(name: string, included = new Set<string>()): string {
  if (included.has(name)) return ''
  included.add(name)
  const text = execFileSync('git', ['show', `11387bad:bin/setup/${name}.sh`], { encoding: 'utf8' })
  return text.replace(/^\. \.\/(\S+)\.sh\n/gm, (_, other) => released(other, included))
}

describe('the copy of a check', needs(history('11387bad')), () => {
  let folder = ''
  beforeEach(() => {
    folder = join(mkdtempSync(join(tmpdir(), 'tandem-mend-')), 'resource.d')
    mkdirSync(folder)
  })
  afterEach(() => rmSync(join(folder, '..'), { recursive: true }))

  const mend = (...more: string[]) =>
    execFileSync('sh', ['-e', 'mend-checks.sh', folder, ...more], { cwd: 'bin/setup', encoding: 'utf8' })
  const write = (name: string, text: string) => writeFileSync(join(folder, name), text, { mode: 0o755 })
  const read = (name: string) => readFileSync(join(folder, name), 'utf8')

  test.for([
    [
      'check-postgresql',
      "durable_names='fsync|synchronous_commit|full_page_writes'\nquick_commits='^synchronous_commit=(off?|f.*|no?|0)$'\n",
    ],
    ['check-mariadb', "data_folders='datadir|aria_log_dir_path'\ndata_files='log_bin_basename|log_bin_index'\n"],
    ['check-nfs', ''],
  ] as const)('%s becomes what setup writes now, once', ([name, variables]) => {
    const head = `#!/bin/sh -e\naddress=10.0.0.9\n${variables}`
    write(name, head + released(name))
    write('web', '#!/bin/sh\n')
    expect(mend()).toBe(`tandem: ${folder}/${name} now calls the check of the package\n`)
    expect(read(name)).toBe(`${head}check=${name}\n${shell('call-check')}`)
    expect(statSync(join(folder, name)).mode & 0o777).toBe(0o755)
    expect([mend(), read('web')]).toEqual(['', '#!/bin/sh\n'])
  })

  test('that was edited stays an error of the status, until its cure is typed', () => {
    write('check-nfs', `#!/bin/sh -e\naddress=10.0.0.9\n${released('check-nfs')}echo mine\n`)
    const source = (name: string, text: string) => ({ name, text, mode: 0o600, uid: 0 })
    const files = {
      haCf: source('ha.cf', 'node alpha beta\nbcast lo\n'),
      haResources: source('haresources', 'alpha healthy::files\n'),
      agentsIni: source('agents.ini', `[healthy::files]\ncheck = command ${folder}/check-nfs\n`),
      authKeys: source('authkeys', `auth 1\n1 sha256 ${'ab12'.repeat(16)}\n`),
    }
    const found = () =>
      checkSettings(
        files,
        hostFacts(join(folder, '..'), () => undefined, 'alpha'),
      ).problems.filter(({ text }) => text.includes('0.4.0'))
    expect(found()).toMatchObject([{ code: 'HA011', level: 'warning' }])
    execFileSync('sh', [
      '-c',
      found()[0]!
        .fix.replace(/^.*type: /, '')
        .replace('/usr/lib/tandem/', ''),
    ])
    expect(found()).toEqual([])
  })

  test('that was edited is only named, with a command that replaces it', () => {
    const edited = `#!/bin/sh -e\naddress=10.0.0.9\n${released('check-nfs')}echo mine\n`
    write('check-nfs', edited)
    const [, command = ''] = /check-nfs is an edited copy.*type:\ntandem: +(.*)\n$/s.exec(mend()) ?? []
    expect(read('check-nfs')).toBe(edited)
    execFileSync('sh', ['-c', command])
    expect([read('check-nfs'), read('../check-nfs.old')]).toEqual([
      expect.stringContaining('\ncheck=check-nfs\n'),
      edited,
    ])
  })
})
