/** An upgrade or a removal of the package may take the modules away while bin/last-resort waits. */
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { systemctl } from '../../hosts/systemctl.ts'
import { needs } from '../../needs.ts'

/** Leaves only the modules of perl-base to be found, and none once the program runs. */
const onlyBase = 'BEGIN { @INC = grep { m{/perl-base$} } @INC } INIT { @INC = sub { die "$_[1] is loaded late" } } 1;'

test('it needs only perl-base, and none of its own files after its start', needs('perl-base'), () => {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-last-resort-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const [bin, fakes] = [join(folder, 'bin'), join(folder, 'fakes')]
  cpSync('bin', bin, { recursive: true })
  mkdirSync(fakes)
  const units = { before: `rm -rf ${bin}`, properties: { ActiveState: 'echo failed' }, stop: ':' }
  writeFileSync(join(fakes, 'systemctl'), systemctl(units), { mode: 0o755 })
  writeFileSync(join(fakes, 'ip'), '#!/bin/sh\n', { mode: 0o755 })
  writeFileSync(join(fakes, 'OnlyBase.pm'), onlyBase)
  const stops = ['program 5000 0 true', 'unit 5000 app.service', `umount 5000 ${fakes}`, 'address 192.0.2.9']
  writeFileSync(join(folder, 'held'), `timing 2000 30000 0 11000 7500 0\ngroup all\n${stops.join('\n')}\n`)
  const env = { PATH: `${fakes}:${process.env['PATH']}`, TANDEM_RUN_DIR: folder, TANDEM_BEAT_DIR: folder }
  const words = ['-I', fakes, '-MOnlyBase', join(bin, 'last-resort')]
  const { status, stdout, stderr } = spawnSync('perl', words, { env, encoding: 'utf8' })
  expect({ status, stderr }).toEqual({ status: 0, stderr: '' })
  expect(stdout.match(/: stopped after /g)).toHaveLength(stops.length)
  expect(readdirSync(folder)).toEqual(['fakes'])
})

test('no module loads another one later', () => {
  for (const name of readdirSync('bin/modules/LastResort'))
    expect(readFileSync(join('bin/modules/LastResort', name), 'utf8'), name).not.toMatch(/^[^#\n]*\brequire\b/m)
})
