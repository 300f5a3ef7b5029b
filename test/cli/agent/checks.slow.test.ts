/** What the commands make of a check in agents.ini, and of `healthy::`. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { readSettings } from '../../../src/config/readSettings.ts'
import { hostFacts, readFiles } from '../../../src/files/readFiles.ts'
import { isFreeOfData } from '../../../src/resources/safetyClass.ts'
import { goodHaCf, goodKeys } from '../../config/reading.ts'
import { installed } from '../../madeUpHost/host.ts'
import { needs } from '../../needs.ts'
import { type } from '../fake.ts'

installed({})

let dir = ''
const write = (name: string, text: string, mode = 0o644) => writeFileSync(join(dir, name), text, { mode })
const tandem = (...words: string[]) => type(['tandem', '--run-dir', join(dir, 'run'), ...words, '--config-dir', dir])
const script = () => `#!/bin/sh
case $* in *start) : >${dir}/up ;; *stop) rm -f ${dir}/up ;; *status) [ -e ${dir}/up ] && echo running || echo stopped ;; esac
`

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-checks-'))
  mkdirSync(join(dir, 'resource.d'))
  write('resource.d/web', script(), 0o755)
  write('ha.cf', goodHaCf.replace('eth0 eth1', 'lo'))
  write('authkeys', goodKeys, 0o600)
  write('nodeinfo', 'alpha\n')
  write('haresources', 'alpha name=lb web healthy::proxy\n')
  writeIni('')
})

function writeIni(forWeb: string) {
  const check = `check = command test -e ${dir}/well\ncheck_timeout = 20s\n`
  write('agents.ini', `[healthy::proxy]\n${check}[web]\n${check}${forWeb}`)
}
afterEach(() => rmSync(dir, { recursive: true }))

// Only root may test agents, and own their scripts.
describe('commands', needs('root'), () => {
  test('agent test runs only the check of healthy::', async () => {
    const sick = await tandem('agent', 'test', 'healthy::proxy')
    expect(sick).toMatchObject({ code: 1, out: expect.stringMatching(/the check fails on this host.*exit code 1/s) })
    write('well', '')
    const { out, code } = await tandem('agent', 'test', 'healthy::proxy', '--json')
    expect([code, JSON.parse(out)]).toMatchObject([0, { keeps: true, steps: [{ action: 'check', result: 'done' }] }])
    const other = await tandem('agent', 'test', 'healthy::other')
    expect(other).toMatchObject({ code: 2, err: expect.stringContaining('under [healthy::other]') })
  })

  test('agent test waits for the check after the start, and stops the resource if it fails', async () => {
    const tried = async () => JSON.parse((await tandem('agent', 'test', 'web', '--accept-two-holders', '--json')).out)
    writeIni('start_timeout = 3s\n')
    const broken = await tried()
    expect(broken).toMatchObject({ keeps: false, left: 'stopped' })
    expect(broken.steps[2]).toMatchObject({ action: 'check', breach: { rule: 'check-passes' } })
    writeIni('')
    write('well', '')
    expect(await tried()).toMatchObject({ keeps: true })
  })

  test('check --live runs the checks of healthy:: and of what runs here', async () => {
    const live = async () => (await tandem('check', '--live', '--no-ssh')).out
    expect(await live()).toMatch(/web +can start here\n +healthy::proxy +its check fails here\n +warning: test: exit/)
    write('up', '')
    expect(await live()).toMatch(/web +runs here; its check fails\n/)
    write('well', '')
    expect(await live()).toMatch(/web +runs here; its check passes\n +healthy::proxy +its check passes here\n/)
  })

  test('export pcs names what it leaves out', async () => {
    const out = (await tandem('export', 'pcs')).out.replaceAll('\n# ', ' ')
    expect(out).toContain('The check of web (test) is not carried over')
    expect(out).toContain('healthy::proxy is left out: its check is not carried over')
  })

  test('a script named healthy needs no check, and may have data', async () => {
    write('haresources', 'alpha healthy::old\n')
    rmSync(join(dir, 'agents.ini'))
    expect(await tandem('check')).toMatchObject({ code: 1, out: expect.stringContaining('HA231') })
    write('resource.d/healthy', script(), 0o755)
    expect(await tandem('check')).toMatchObject({ code: 0 })
    const { settings } = readSettings(
      readFiles(dir),
      hostFacts(dir, () => true),
    )
    expect(isFreeOfData(settings!.groups[0]!)).toBe(false)
    const { out } = await tandem('agent', 'test', 'healthy::old', '--accept-two-holders', '--json')
    expect(JSON.parse(out)).toMatchObject({ kind: 'resource.d', keeps: true })
    const described = JSON.parse((await tandem('agent', 'describe', 'healthy', '--json')).out)
    expect(described).toMatchObject({ kind: 'resource.d', safety: 'at-most-one' })
  })
})
