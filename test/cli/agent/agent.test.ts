/** `tandem agent` with correct and faulty scripts, and with a fake daemon. */
import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { controlsSame } from '../../../src/cli/agent/typedResource.ts'
import { goodHaCf, goodKeys } from '../../config/reading.ts'
import { installed } from '../../madeUpHost/host.ts'
import { needs } from '../../needs.ts'
import { says, type, withDaemon } from '../fake.ts'

installed({})

const story = JSON.parse(readFileSync(new URL('../status/stories/all-well.json', import.meta.url), 'utf8'))
let dir = ''
let runDir = ''
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'tandem-agent-'))
  runDir = join(dir, 'run')
  mkdirSync(join(dir, 'resource.d'))
  write('ha.cf', goodHaCf.replace('eth0 eth1', 'lo'))
  write('haresources', 'alpha 10.0.0.100/24/lo web::a\n')
  write('authkeys', goodKeys, 0o600)
  script('web', 'echo running', 'echo stopped')
  script('odd', 'echo up', 'echo down')
})
afterEach(() => rmSync(dir, { recursive: true }))

function write(name: string, text: string, mode = 0o644): void {
  writeFileSync(join(dir, name), text)
  chmodSync(join(dir, name), mode)
}
const state = (name: string): string => join(dir, `${name}.state`)
function script(name: string, up: string, down: string): void {
  const status = `if [ -e ${state(name)} ]; then ${up}; else ${down}; fi`
  const body = `case "$last" in start) touch ${state(name)};; stop) rm -f ${state(name)};; status) ${status};; esac`
  write(`resource.d/${name}`, `#!/bin/sh\nfor last; do :; done\n${body}\n`, 0o755)
}
const agent = (...words: string[]) => type(['tandem', '--run-dir', runDir, 'agent', ...words, '--config-dir', dir])

describe('controlsSame', () => {
  test.each([
    ['IPaddr2::10.0.0.9/24/eth0', '10.0.0.9/24/eth0', true],
    ['IPaddr2::10.0.0.9/24/eth0', '10.0.0.9', true],
    ['10.0.0.9/24', '10.0.0.90/24', false],
    ['Filesystem::/dev/sdb1::/a::ext4', 'Filesystem::/dev/sdb1::/a', true],
    ['Filesystem::/dev/sdb1::/a', 'Filesystem::/dev/sdb2::/a', false],
    ['nginx', 'systemd::nginx', true],
    ['nginx', 'systemd::nginx.service', true],
    ['ocf::heartbeat:Dummy::state=/a', 'ocf::heartbeat:Dummy::state=/b', false],
  ])('%s and %s: %s', (one, other, same) => expect(controlsSame(one, other)).toBe(same))
})

describe('agent test', () => {
  test('a script that keeps the contract', needs('root'), async () => {
    const { code, out, err } = await agent('test', 'web::b')
    expect([code, err]).toEqual([0, ''])
    expect(out).toMatch(/^resource {3}web::b\nagent {6}resource script .*resource\.d\/web$/m)
    expect(out.match(/ {2}ok( |$)/gm)).toHaveLength(7)
    expect(out).toContain('not called: already running')
    expect(out).toContain('the agent follows the rules')
    expect(existsSync(state('web'))).toBe(false)
  })

  test('one that breaks it: the rule, its answer, and how to correct it', needs('root'), async () => {
    const { code, out } = await agent('test', 'odd')
    expect(code).toBe(1)
    expect(out).toMatch(/^monitor {2}say that it is running .* BREAKS stopped: "up"$/m)
    expect(out).toContain('the agent breaks the rules in 1 of 7 steps')
    expect(out).toContain('running-after-start: monitor must say that it is running')
    expect(out).toContain('fix:')
    expect(out).toContain(`${runDir}/agents/odd.*.log`)
    for (const line of out.split('\n')) expect(line.length).toBeLessThanOrEqual(Math.max(80, runDir.length + 40))
  })

  test('as JSON', needs('root'), async () => {
    const { code, out } = await agent('test', 'odd', '--json')
    expect(code).toBe(1)
    expect(JSON.parse(out)).toMatchObject({
      schema: 'tandem/agent-test/v1',
      resource: 'odd',
      kind: 'resource.d',
      keeps: false,
      left: 'stopped',
      limits: { startS: 600, stopS: 600, monitorS: 20 },
      steps: [{}, {}, {}, { rule: 'running-after-start', breach: { rule: 'running-after-start' } }, {}, {}, {}],
    })
  })

  test('a dry run does nothing, and shows the limits of agents.ini', async () => {
    write('agents.ini', '[odd]\nstart_timeout = 90\n')
    const { code, out } = await agent('test', 'odd::x', '--dry-run')
    expect(code).toBe(0)
    expect(out).toContain('start 2 min, stop 10 min, monitor 20 s')
    expect(out).toContain('nothing was done')
    expect(existsSync(runDir)).toBe(false)
    const json = JSON.parse((await agent('test', 'odd', '--dry-run', '--json')).out)
    expect(json.planned).toHaveLength(7)
    expect(json.limits.startS).toBe(90)
  })

  test('refuses a resource of haresources, because another node may run it', async () => {
    for (const word of ['web::a', 'IPaddr2::10.0.0.100/16/eth7']) {
      const { code, err } = await agent('test', word)
      expect(code).toBe(4)
      expect(err).toContain('is in haresources, and another node might run it now')
      expect(err).toContain('--accept-two-holders')
    }
    expect((await agent('test', 'web::a', '--dry-run', '--accept-two-holders')).code).toBe(0)
  })

  test('refuses a resource that the running daemon controls, with any override', async () => {
    // `resources` is empty while the group runs on another node.
    const status = { ...story, groups: [{ ...story.groups[0], name: 'g', line: ['odd'], resources: [] }] }
    await withDaemon(says({ done: true, status }), async daemon => {
      const words = ['--config-dir', dir, '--accept-two-holders', '--accept-outage']
      const { code, err } = await type(['tandem', '--run-dir', daemon.runDir, 'agent', 'test', 'odd', ...words])
      expect(code).toBe(4)
      expect(err).toContain('the running daemon controls odd in group g')
      expect(err).toContain('systemctl stop tandemd')
      const other = await type(['tandem', '--run-dir', daemon.runDir, 'agent', 'test', 'web', '--dry-run', ...words])
      expect(other.code).toBe(0)
    })
  })

  test('refuses if the daemon gives no status', async () => {
    await withDaemon(says({ done: true, code: 1, text: 'broken' }), async daemon => {
      const { code, err } = await type([
        'tandem',
        '--run-dir',
        daemon.runDir,
        'agent',
        'test',
        'odd',
        '--config-dir',
        dir,
      ])
      expect(code).toBe(4)
      expect(err).toContain('cannot ask the daemon whether it controls odd: broken')
    })
  })

  test('a resource that runs is not stopped without --accept-outage', needs('root'), async () => {
    writeFileSync(state('web'), '')
    const { code, err } = await agent('test', 'web')
    expect(code).toBe(4)
    expect(err).toContain('web runs here')
    expect(existsSync(state('web'))).toBe(true)
    expect((await agent('test', 'web', '--accept-outage')).code).toBe(0)
    expect(existsSync(state('web'))).toBe(false)
  })

  test('Ctrl-C stops it first', needs('root'), async () => {
    const places = ['--run-dir', runDir, 'agent', 'test', 'web', '--config-dir', dir]
    const { code, out, err } = await type(['tandem', ...places], {
      onOut: (text, interrupt) => {
        if (text.startsWith('start')) interrupt()
      },
    })
    expect(code).toBe(4)
    expect(err).toContain('interrupted')
    expect(out).toMatch(
      /stop .*\nstop .*\nmonitor .*\n\ninterrupted: the resource is stopped, and the test is incomplete\n$/,
    )
    expect(existsSync(state('web'))).toBe(false)
  })

  test.each([
    ['nosuchthing', 'no resource script nosuchthing'],
    ['web::$1', '$1 is a variable'],
    ['web odd', 'give one resource only; arguments follow "::", as in web::odd'],
    ['Filesystem::/dev/x', 'Filesystem::DEVICE::DIRECTORY'],
    ['IPaddr2::10.0.0/24', 'is not an IPv4 address'],
    ['', 'no resource given; write one as in haresources'],
  ])('"%s" is not a resource', async (word, why) => {
    const { code, err } = await agent('test', word)
    expect(code).toBe(2)
    expect(err).toContain(why)
  })
})

describe('agent list', () => {
  test('lists the agents of this host', async () => {
    const { code, out } = await agent('list')
    expect(code).toBe(0)
    expect(out).toMatch(/^built in\n {2}IPaddr2 /)
    expect(out).toContain(`resource scripts in ${dir}/resource.d, used as NAME[::ARGUMENT...]\n  odd, web\n`)
  })
  test('only matching names, also as JSON', async () => {
    const { agents } = JSON.parse((await agent('list', 'OD', '--json')).out)
    expect(agents).toContainEqual({
      name: 'odd',
      kind: 'resource.d',
      from: `${dir}/resource.d`,
      written: 'odd[::ARGUMENT...]',
    })
    expect((await agent('list', 'nosuchagent')).code).toBe(1)
  })
})

describe('agent describe', () => {
  test('an address', async () => {
    for (const word of ['IPaddr2', 'IPaddr', '10.0.0.9/24/lo']) {
      const { code, out } = await agent('describe', word)
      expect(code).toBe(0)
      expect(out).toMatch(/^IPaddr2: An IP address that moves/)
      expect(out).toContain('at-least-one')
      expect(out).toContain('section [IPaddr2]')
      expect(out).toMatch(/^ {2}monitor_interval {2}10s {2}time between two checks/m)
      expect(out).not.toContain('start_timeout') // has no effect for an address
    }
  })
  test('a script, by its name and with arguments', async () => {
    for (const word of ['web', 'web::a']) {
      const { out } = await agent('describe', word)
      expect(out).toContain(`resource script ${dir}/resource.d/web`)
      expect(out).toContain('at-most-one')
      expect(out).toMatch(/^ {2}stop_timeout {6}10m {2}time limit for a stop/m)
    }
  })
  test('as JSON', async () => {
    const described = JSON.parse((await agent('describe', 'web', '--json')).out)
    expect(described).toMatchObject({ schema: 'tandem/agent/v1', name: 'web', kind: 'resource.d', section: 'web' })
    expect(described.keys[0]).toMatchObject({ name: 'monitor_interval', default: '10s', own: false })
  })
  test('suggests the correct name after a typing error', async () => {
    const { code, err } = await agent('describe', 'IPadr2')
    expect(code).toBe(2)
    expect(err).toContain('did you mean "IPaddr2"?')
  })
})
