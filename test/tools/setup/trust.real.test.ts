/** bin/setup/lib-trust.sh and the scripts on top of it, against an account that puts links and pipes into its folder. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { execa } from 'execa'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { shell, withTrust } from '../../../src/tools/setup/shell.ts'
import { fileClient } from '../../../src/tools/setup/writers.ts'
import { needs } from '../../needs.ts'

const account = 'daemon'
const asAccount = ['setpriv', '--reuid', account, '--regid', account, '--clear-groups']
let top = ''

/** `$top/own` belongs to the account, and `$top/markers` to root. */
async function sh(text: string, args: readonly string[] = [], input = '', before: readonly string[] = []) {
  const [file = '', ...words] = [...before, 'sh', '-ec', text, 'sh', ...args.map(arg => arg.replaceAll('$top', top))]
  const { exitCode, all } = await execa(file, words, { env: { top }, input, all: true, reject: false, timeout: 60_000 })
  return { code: exitCode, said: all.replaceAll(top, '$top') }
}
const must = async (text: string, before: readonly string[] = []) => {
  const { code, said } = await sh(text, [], '', before)
  expect(code, said).toBe(0)
  return said
}
const plant = (text: string) => must(`cd "$top/own"; ${text}`, asAccount)

/** A read shows in the time of access. */
const markers = () => must(`find "$top/markers" -printf '%p %m %u %s %T@ %C@' -type f -printf ' %A@' , -printf '\\n'`)

describe('root beside a hostile account', needs('root', 'util-linux'), () => {
  let before = ''
  beforeEach(async () => {
    top = mkdtempSync(join(tmpdir(), 'tandem-trust-'))
    await must(`cd "$top"; chmod 755 .; mkdir -m 700 markers; mkdir -m 755 own bin; chown ${account} own
      for name in file conf writes; do echo secret >markers/$name; done; touch -ad 2001-01-01 markers/*
      printf '#!/bin/sh\\n' >bin/systemctl; cp bin/systemctl bin/sync; chmod +x bin/*`)
    before = await markers()
  })
  afterEach(async () => {
    const after = await markers()
    rmSync(top, { recursive: true })
    expect(after, 'the markers').toBe(before)
  })

  const script = (name: string, args: readonly string[], input = '') =>
    sh(`PATH=$top/bin:$PATH\n${shell(name)}`, args, input)
  const edit = (verb: string, file = '$top/own/conf', user = '') =>
    script('edit-files', [verb, '.old', '$a new', user, '/etc/none', file])

  test.for(['ln -s "$top/markers/file"', 'ln -s "$top/markers"', 'mkfifo'])(
    'an edit and its undo replace what "%s" has put at the name of the backup',
    async make => {
      await plant(`echo old >conf; chmod 640 conf; ${make} conf.old; ${make} conf.old.new`)
      expect(await edit('edit')).toEqual({ code: 0, said: '' })
      expect(await must('cd "$top/own"; cat conf conf.old; stat -c "%U %a" conf; ls -A')).toBe(
        `old\nnew\nold\n${account} 640\nconf\nconf.old\nconf.old.new`,
      )
      expect(await edit('undo')).toEqual({ code: 0, said: '' })
      expect(await must('cat "$top/own/conf"')).toBe('old')
    },
  )

  test('an edit goes through the links of root', async () => {
    await must('cd "$top"; mkdir real; echo old >real/conf; ln -s ../real/conf bin/conf; ln -s "$top/bin" way')
    expect(await edit('edit', '$top/way/conf')).toEqual({ code: 0, said: '' })
    expect(await must('cat "$top/real/conf"; readlink "$top/bin/conf"')).toBe('old\nnew\n../real/conf')
  })

  test('root edits a file that a service names only if its account could', async () => {
    expect(await edit('edit', '$top/markers/conf', account)).toMatchObject({
      code: 1,
      said: expect.stringContaining(`$top/markers/conf is named by the service, but ${account} cannot change it`),
    })
    await plant('mkdir real; echo old >real/conf; ln -s real way')
    expect(await edit('edit', '$top/own/way/conf', account)).toEqual({ code: 0, said: '' })
  })

  const uses = [
    'read_file "$1/conf"',
    'echo new | put_file "$1/conf" 644',
    'filter_file "$1/conf" .old echo new',
    `put_folder "$1/new" 755 ${account} ${account}`,
    'put_link "$1/new" /',
    'rename "$1/conf" "" .old',
    'remove "$1/conf"',
    'pack "$1/conf"',
    'without_links "$1" /mnt cat /mnt/conf',
  ]

  test.for(uses)('%s refuses a link on the way, and names it', async use => {
    await plant('ln -s ../markers way')
    expect(await sh(withTrust(use), ['$top/own/way'])).toMatchObject({
      code: 1,
      said: expect.stringContaining('$top/own/way is a symbolic link'),
    })
  })

  test('a link of root counts for nothing in the folder of an account, which can move it', async () => {
    await must('ln -s ../markers "$top/own/way"')
    expect((await sh(withTrust('read_file "$top/own/way/conf"'))).said).toContain('$top/own/way is a symbolic link')
  })

  test.for(['read_file "$1"', 'filter_file "$1" "" cat'])('%s refuses a link and a pipe at the end', async use => {
    await plant('ln -s ../markers/file link; mkfifo pipe')
    expect((await sh(withTrust(use), ['$top/own/link'])).said).toContain('$top/own/link is a symbolic link')
    expect((await sh(withTrust(use), ['$top/own/pipe'])).said).toBe('$top/own/pipe is not a plain file')
  })

  test('an account that swaps a folder and a file for links all the time wins no race', async () => {
    const swaps = `chdir "$ENV{top}/own"; symlink '../markers', 'link'; mkdir 'way'; opendir my $way, 'way'; alarm 120;
      until (-e '../stop') {
        rename 'way', 'real'; rename 'link', 'way'; select undef, undef, undef, rand 0.002; rename 'way', 'link'; rename 'real', 'way';
        chdir $way; symlink '../../markers/conf', 'next'; rename 'next', 'conf'; select undef, undef, undef, rand 0.001;
        open my $file, '>', 'next'; rename 'next', 'conf'; chdir '..'; select undef, undef, undef, rand 0.004;
      }`
    const racing = sh('exec perl -e "$1"', [swaps], '', asAccount)
    const all = uses.map(use => `(${use}) >/dev/null 2>&1 && echo done || echo refused`).join('\n')
    const { said } = await sh(withTrust(`for _ in $(seq 40); do\n${all}\ndone`), ['$top/own/way'])
    await must(': >"$top/stop"')
    expect(await racing).toEqual({ code: 0, said: '' })
    expect(new Set(said.split('\n'))).toEqual(new Set(['done', 'refused']))
  })

  test('the copy of the data cannot follow a link in them', async () => {
    await plant('ln -s "$top/markers" way')
    expect((await sh(withTrust('without_links "$top/own" /mnt cat /mnt/way/conf'))).said).toContain(
      'Too many levels of symbolic links',
    )
  })

  test.for([
    'ln -s ../markers .tandem-drill',
    'mkdir .tandem-drill; ln -s ../../markers/file .tandem-drill/writes',
    'mkdir .tandem-drill; mkfifo .tandem-drill/writes',
  ])('the test client of a folder works after "%s"', async planted => {
    await plant(planted)
    const client = fileClient(`${top}/own`)
    for (const text of [client.prepare, client.write])
      expect(await sh(`PATH=$top/bin:$PATH\n${text}`, ['7'])).toEqual({ code: 0, said: '' })
    expect((await sh(client.read)).said).toBe('7')
    await plant('mv .tandem-drill moved; ln -s ../markers .tandem-drill')
    expect((await sh(client.write, ['8'])).said).toContain('$top/own/.tandem-drill is a symbolic link')
    expect((await sh(client.remove)).code).toBe(0)
  })

  test('a path that only a service names replaces no file of root', async () => {
    const paths = ['bin/same', 'bin/other', 'bin/missing', 'bin/chosen', 'own/conf'].map(name => `$top/${name}`)
    await must('cd "$top"; for name in bin/same bin/other bin/missing bin/chosen own/conf; do echo alpha >$name; done')
    const packed = await script('pack-settings', ['none', ...paths])
    await must('cd "$top"; echo beta | tee bin/other >own/conf; rm bin/missing bin/chosen')
    const rights = paths.flatMap(path => [path, /chosen|own/.test(path) ? 'own' : 'add'])
    expect(await script('unpack-settings', ['.old', account, 'none', ...rights], packed.said)).toEqual({
      code: 0,
      said: 'kept $top/bin/other\nkept $top/bin/chosen',
    })
    expect(await must('cd "$top"; cat bin/other bin/missing own/conf own/conf.old; [ ! -e bin/chosen ]')).toBe(
      'beta\nalpha\nalpha\nbeta',
    )
  })

  test('such a path leaves no trace in a folder of root', async () => {
    await must('mkdir "$top/bin/new"; echo alpha >"$top/bin/new/file"')
    const packed = await script('pack-settings', ['none', '$top/bin/new/file', '$top/bin/sync'])
    const look = () => must('stat -c %y "$top/bin"')
    await must('rm -r "$top/bin/new"')
    const former = await look()
    const args = ['.old', account, 'none', '$top/bin/new/file', 'own', '$top/bin/sync', 'add']
    expect(await script('unpack-settings', args, packed.said)).toEqual({ code: 0, said: 'kept $top/bin/new/file' })
    expect(await look()).toBe(former)
  })

  test('a pipe among the settings or the data of a server is named', async () => {
    const inData = () => sh(`${shell('lib-processes')}\ncd "$top/own"; refuse_pipes $$`)
    const inSettings = async () => (await script('pipes-in', ['$top/own', '$top/none'])).said
    expect([await inData(), await inSettings()]).toEqual([{ code: 0, said: '' }, ''])
    await plant('mkdir deep; mkfifo deep/pipe')
    expect(await inSettings()).toBe('$top/own/deep/pipe')
    expect(await inData()).toEqual({ code: 1, said: expect.stringContaining('file: $top/own/deep/pipe;') })
  })

  test('a name with a line break adds no line to what root finds, and a link ends the word of root', async () => {
    await plant(`: >"$(printf 'x\\nroot\\t')"; ln -s "$(printf '/none\\nroot\\t/x')" odd; ln -s ../markers/file key`)
    const { said } = await script(
      'look-at-paths',
      [],
      `tree service ${top}/own\nnamed service ${top}/own/odd\nnamed root ${top}/own/key\n`,
    )
    expect(said.split('\n').filter(line => line.startsWith('root\t$top') || /^root\t(\/x|\t|$)/.test(line))).toEqual([
      'root\t$top',
      'root\t$top/own',
      'root\t$top/own/key',
    ])
  })

  test.for([
    [`chown ${account} bin/tool`, '$top/bin/tool'],
    ['chmod o+w bin', '$top/bin'],
    [`chgrp ${account} bin; chmod g+w bin`, '$top/bin'],
    ['mv bin/tool own; ln -s ../own/tool bin', '$top/own'],
  ])('root runs no program after "%s"', async ([change, place]) => {
    await must(`cd "$top"; printf '#!/bin/sh\\nid -un\\n' >bin/tool; chmod +x bin/tool`)
    const run = (user: string) => sh(withTrust(`as_account ${user} "$top/bin/tool"`))
    expect((await run('root')).said).toBe('root')
    await must(`cd "$top"; ${change}`)
    expect(await run('root')).toMatchObject({
      code: 1,
      said: expect.stringContaining(`another account can change ${place};`),
    })
    expect((await run(account)).said).toBe(account)
  })

  test('a program of an account gets neither the variables nor the session of root', async () => {
    const { said } = await sh(
      withTrust(
        `export TOKEN=1 PGPORT=5; as_account ${account} sh -c 'echo "$TOKEN$PGPORT"; [ "$(cut -d" " -f6 /proc/$$/stat)" = $$ ] && echo alone'`,
      ),
    )
    expect(said).toBe('5\nalone')
  })
})
