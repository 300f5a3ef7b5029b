/** debian/copyright has the licence of every bundled package. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from 'esbuild'
import { afterAll, describe, expect, test } from 'vitest'
import { bundledFolders, copyright, licenceOf } from '../../../scripts/manual/pages.ts'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const { metafile } = await build({
  entryPoints: [
    'src/programs/tandemd.ts',
    'src/beat/main.ts',
    'src/programs/tandem.ts',
    'mysql2',
    'src/remote/sshLibrary.ts',
  ],
  external: ['cpu-features', '*.node'],
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  format: 'cjs',
  outdir: '/nowhere',
  write: false,
  metafile: true,
})
const text = copyright(metafile, root)
const stanzas = text.split(/\n\n(?=\S)/)

describe('debian/copyright', () => {
  test('has a stanza with holder and licence for each package that was bundled', () => {
    const folders = new Set(
      Object.keys(metafile.inputs).flatMap(
        path => /^node_modules\/(?:.*\/node_modules\/)?(?:@[^/]+\/)?[^/]+/.exec(path)?.[0] ?? [],
      ),
    )
    expect(folders.size).toBeGreaterThan(20)
    for (const folder of folders) {
      const stanza = stanzas.find(one => one.startsWith(`Files: ${folder}/*\n`))
      expect(stanza, folder).toMatch(/^Copyright: .*\S/m)
      expect(stanza, folder).toMatch(/^License: (Apache-2\.0$|\S+\n (?=.*\S))/m)
    }
    expect(stanzas.filter(one => one.startsWith('Files: node_modules/'))).toHaveLength(folders.size)
  })

  test('has the full text of each licence', () => {
    const commander = stanzas.find(one => one.startsWith('Files: node_modules/commander/*'))
    expect(commander).toContain('Permission is hereby granted, free of charge')
    expect(commander).toContain('Copyright: 2011 TJ Holowaychuk')
  })

  test('every line is valid in DEP-5: a field, its continuation, or empty', () => {
    expect(text.split('\n').filter(line => !/^$|^ |^[A-Z][A-Za-z-]*: /.test(line))).toEqual([])
  })

  test('finds packages inside packages', () => {
    const inputs = { 'src/a.ts': {}, 'node_modules/a/node_modules/@b/c/d.js': {}, 'node_modules/a/e.js': {} }
    expect(bundledFolders({ inputs })).toEqual(['node_modules/a', 'node_modules/a/node_modules/@b/c'])
  })
})

describe('a bundled package', () => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-licence-'))
  afterAll(() => rmSync(folder, { recursive: true }))
  function packaged(name: string, license: string, files: Readonly<Record<string, string>>): string {
    const own = join(folder, name)
    mkdirSync(own)
    writeFileSync(join(own, 'package.json'), JSON.stringify({ name, version: '1.0.0', license }))
    for (const [file, content] of Object.entries(files)) writeFileSync(join(own, file), content)
    return own
  }

  test.each([
    ['unknown', 'GPL-3.0', { LICENSE: 'Copyright (c) A' }, 'the licence "GPL-3.0" is not in the list'],
    ['bare', 'MIT', {}, 'no LICENSE file'],
    ['no-holder', 'MIT', { LICENSE: 'Do as you like.' }, 'no copyright holder found'],
    ['with-notice', 'Apache-2.0', { LICENSE: 'Copyright A', NOTICE: 'by A' }, 'NOTICE'],
  ])('that must not be distributed stops the build: %s', (name, license, files, why) => {
    expect(() => licenceOf(packaged(name, license, files))).toThrow(why)
  })
})
