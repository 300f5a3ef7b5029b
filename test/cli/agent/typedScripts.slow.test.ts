/** Scripts that were saved on Windows, or that have lost their interpreter or their target. */
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import type { Bound } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { createHost } from '../../../src/agents/host.ts'
import { earlyContext } from '../../../src/agents/resolve.ts'
import { bindHere } from '../../../src/agents/startedBy.ts'
import type { NodeId } from '../../../src/common/types.ts'
import { openFencePrograms } from '../../../src/daemon/fencing/fenceProgram.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { goodHaCf, goodKeys } from '../../config/reading.ts'
import { eventually } from '../../eventually.ts'
import { installed } from '../../madeUpHost/host.ts'
import { needs } from '../../needs.ts'
import { type Shown, type } from '../fake.ts'

installed({})

let dir = ''
let web = ''
let host: Host & { close(): void }
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-scripts-OK-')) // an error that names this path is no status
  web = join(dir, 'resource.d/web')
  mkdirSync(join(dir, 'resource.d'))
  writeFileSync(join(dir, 'ha.cf'), goodHaCf.replace('eth0 eth1', 'lo'))
  writeFileSync(join(dir, 'haresources'), 'alpha web\n')
  writeFileSync(join(dir, 'nodeinfo'), 'alpha\n')
  writeFileSync(join(dir, 'authkeys'), goodKeys, { mode: 0o600 })
  host = createHost({ runDir: join(dir, 'run'), leaseSeconds: 0, report: () => {} })
})
afterEach(async () => {
  host.close()
  await eventually(() => rmSync(dir, { recursive: true })) // a record may still be written in the background
})

const clean = (): string => `#!/bin/sh
case "$1" in
  start) touch ${dir}/up ;;
  stop) rm -f ${dir}/up ;;
  status) if [ -e ${dir}/up ]; then echo running; else echo stopped; fi ;;
esac
`
const crlf = (text: string): string => text.replaceAll('\n', '\r\n')
const save = (content: string | Buffer): void => writeFileSync(web, content, { mode: 0o755 })
const beginWith = (line: string): string => clean().replace('#!/bin/sh', line)
const tandem = (...words: string[]): Promise<Shown> =>
  type(['tandem', '--run-dir', join(dir, 'run'), ...words, '--config-dir', dir])
const oneLine = ({ out, err }: Shown): string => (out + err).replace(/\s+/g, ' ')

function bound(): Bound {
  const resource = { name: 'web', agent: 'web', args: [], address: false }
  return bindHere(resource, earlyContext(resource, 'alpha' as NodeId, dir), host)
}
const start = (one: Bound) => one.start(host, { holdUntilMs: undefined })

type Case = readonly [what: string, make: () => void, cause: string]
const cannotRun: readonly Case[] = [
  ['CRLF', () => save(crlf(clean())), 'Windows line ends (CRLF)'],
  ['CRLF after an option', () => save(crlf(beginWith('#!/bin/sh -e'))), 'Windows line ends (CRLF)'],
  ['CRLF after env', () => save(crlf(beginWith('#!/usr/bin/env sh'))), 'Windows line ends (CRLF)'],
  ['CR alone', () => save(clean().replaceAll('\n', '\r')), 'CR alone'],
  ['UTF-16', () => save(Buffer.from(`\ufeff${crlf(clean())}`, 'utf16le')), 'UTF-16'],
  ['a byte order mark before Perl', () => save('\ufeff#!/usr/bin/perl\nprint "stopped";\n'), 'byte order mark'],
  ['no interpreter', () => save(beginWith('#!/opt/gone/python2')), '"/opt/gone/python2", which is not installed'],
  ['no interpreter for env', () => save(beginWith('#!/usr/bin/env python1')), '"python1", which is not installed'],
  ['a no-break space', () => save(beginWith('#!/bin/sh\u00a0-e')), 'U+00A0'],
  ['a dead link', () => symlinkSync('/opt/gone/web', web), 'link to /opt/gone/web, which does not exist'],
  ['a link to itself', () => symlinkSync(web, web), 'circle'],
]
const failsLater: readonly Case[] = [
  ['a byte order mark and CRLF', () => save(`\ufeff${crlf(clean())}`), 'byte order mark'],
  ['CRLF below the first line', () => save(crlf(clean()).replace('\r', '')), 'Windows line ends (CRLF)'],
  ['CRLF without #!', () => save(crlf(beginWith(''))), 'Windows line ends (CRLF)'],
]

describe.each([...cannotRun, ...failsLater])('a script with %s', (what, make, cause) => {
  const isFatal = cannotRun.some(([other]) => other === what)
  beforeEach(make)

  test('check and check --live name the cause', async () => {
    const checked = await tandem('check')
    expect(checked.out).toContain(cause)
    expect(checked.out).not.toContain('install it, or correct the name')
    expect(checked.code).toBe(isFatal ? 1 : 6)
    const { out } = await tandem('check', '--live', '--no-ssh')
    expect(isFatal ? out : out.slice(out.indexOf('live checks'))).toContain(cause)
  })

  test('agent test names the cause', needs('root'), async () => {
    const tested = await tandem('agent', 'test', 'web', '--accept-two-holders')
    expect(oneLine(tested)).toContain(cause)
    expect(tested.code).not.toBe(0)
  })

  test('a failed start names the cause', async () => {
    expect(await start(bound())).toMatchObject({ ok: false, why: expect.stringContaining(cause) })
  })

  test.each(['fence beta', 'alert program'])('check names the cause in the line "%s"', async line => {
    writeFileSync(join(dir, 'ha.cf'), `${line} ${web}\n`, { flag: 'a' })
    writeFileSync(join(dir, 'haresources'), 'alpha 10.0.0.100/24/lo\n')
    expect((await tandem('check')).out).toContain(cause)
  })

  test('as a fence program it never reports "off", although a shell ends with 2 after a syntax error', async () => {
    const ask = openFencePrograms(join(dir, 'run'), monotonicClock)
    const answer = await ask({ program: web, parameters: new Map() }, 'status', { timeoutMs: 60_000 })
    expect(answer.text).toContain(cause)
    expect(answer.code).toBeUndefined()
  })
})

test.each(cannotRun)('a script with %s has started nothing, so it does not block its group', async (_what, make) => {
  make()
  const one = bound()
  await start(one)
  expect(await one.stop(host)).toEqual({ ok: true })
  expect(await one.monitor(host)).toMatchObject({ status: 'stopped' })
})

test('a resource whose script gets CRLF while it runs does not count as stopped', async () => {
  save(clean())
  const one = bound()
  await start(one)
  save(crlf(clean()))
  expect(await one.monitor(host)).toEqual({ status: 'unknown', why: expect.stringContaining('CRLF') })
  expect(await one.stop(host)).toEqual({ ok: false, why: expect.stringContaining('CRLF') })
})

test('a shell script with a byte order mark gets a warning, and still runs', async () => {
  save(`\ufeff${clean()}`)
  expect((await tandem('check')).out).toContain('byte order mark')
  expect(await start(bound())).toEqual({ ok: true })
  expect(existsSync(join(dir, 'up'))).toBe(true)
})

test.each([
  ['env', () => beginWith('#!/usr/bin/env sh')],
  ['env with options', () => beginWith('#!/usr/bin/env -S LANG=C sh -e')],
  ['a blank after #!', () => beginWith('#! /bin/sh')],
  ['no #!', () => beginWith('')],
  ['Perl, which accepts CRLF after an option', () => crlf('#!/usr/bin/perl -w\nprint "status: stopped";\n')],
])('no problem: %s', async (_what, text) => {
  save(text())
  expect(await tandem('check')).toMatchObject({ code: 0 })
  expect(await start(bound())).toEqual({ ok: true })
})

test.each([
  ['CRLF', () => crlf(clean())],
  ['CR', () => clean().replaceAll('\n', '\r')],
  ['a byte order mark and CRLF', () => `\ufeff${crlf(clean())}`],
])('the command in the message repairs %s', async (_what, text) => {
  save(text())
  const [, command = 'false'] = /fix: type: (.*)/.exec((await tandem('check')).out) ?? []
  execFileSync('sh', ['-c', command])
  expect(await tandem('check')).toMatchObject({ code: 0 })
  expect(await start(bound())).toEqual({ ok: true })
})

test('agent list leaves out the copies that editors and package managers make', async () => {
  const copies = [
    'bak',
    'BAK',
    'dpkg-old',
    'dpkg-dist',
    'rpmsave',
    'rpmnew',
    'ucf-old',
    'orig',
    'old',
    'bak.2024-01-31',
  ]
  for (const name of ['web', 'web.sh', 'web.backup-job', ...copies.map(end => `web.${end}`)])
    writeFileSync(join(dir, 'resource.d', name), clean(), { mode: 0o755 })
  const { agents } = JSON.parse((await tandem('agent', 'list', 'web', '--json')).out)
  const here = (agents as { name: string; from?: string }[]).filter(({ from }) => from?.startsWith(dir))
  expect(here.map(({ name }) => name)).toEqual(['web', 'web.backup-job', 'web.sh'])
})
