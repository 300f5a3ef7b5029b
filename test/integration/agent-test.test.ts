/** `tandem agent test` with real addresses, in a network namespace. */
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { asUnit, copyPrograms, launcher } from '../hosts/installed.ts'
import { patienceMs, until } from '../hosts/shell.ts'

const namespace = `tcontract${process.pid}`
const dir = mkdtempSync(join(tmpdir(), 'tandem-agent-test-'))
const program = launcher({ dist: copyPrograms(join(dir, 'tandem')) }, 'tandem')
const ip = (...args: string[]): string => execFileSync('ip', ['-n', namespace, ...args], { encoding: 'utf8' })

beforeAll(() => {
  mkdirSync(join(dir, 'ha.d'))
  execFileSync('ip', ['netns', 'add', namespace])
  ip('link', 'add', 'eth0', 'type', 'veth', 'peer', 'name', 'port')
  for (const device of ['eth0', 'port']) ip('link', 'set', device, 'up')
  ip('addr', 'add', '10.9.0.1/24', 'dev', 'eth0')
})
afterAll(() => {
  execFileSync('ip', ['netns', 'del', namespace])
  rmSync(dir, { recursive: true, force: true })
})

function agentTest(...words: string[]): { readonly status: number | null; readonly out: string; readonly err: string } {
  const places = ['--run-dir', join(dir, 'run'), 'agent', 'test', '--config-dir', join(dir, 'ha.d')]
  const command = ['netns', 'exec', namespace, ...asUnit, program, ...places, ...words]
  const { status, stdout, stderr } = spawnSync('ip', command, { encoding: 'utf8', timeout: 30_000 })
  return { status, out: stdout, err: stderr }
}

/** Collects the output of `ip monitor` until the child is killed. */
function monitorAddresses(): { readonly child: ChildProcess; readonly output: () => string } {
  let output = ''
  const child = spawn('ip', ['-n', namespace, '-o', 'monitor', 'address'], { stdio: ['ignore', 'pipe', 'ignore'] })
  child.stdout.on('data', data => {
    output += data
  })
  return { child, output: () => output }
}

test('an address passes the agent test, has a lease during the test, and is removed afterwards', async () => {
  const { child, output } = monitorAddresses()
  try {
    await until('a line of ip monitor', patienceMs, () => {
      ip('addr', 'replace', '192.0.2.1/32', 'dev', 'port')
      return output() !== ''
    })
    const { status, out, err } = agentTest('IPaddr2::10.9.0.9/24/eth0')
    expect(err).toBe('')
    expect(out.match(/ {2}ok( |$)/gm)).toHaveLength(7)
    expect(status).toBe(0)
    await expect.poll(output, { timeout: patienceMs }).toMatch(/^Deleted .*10\.9\.0\.9/m)
    expect(output()).toMatch(/inet 10\.9\.0\.9\/32 .*valid_lft [1-8]sec/)
    expect(ip('-4', '-o', 'addr', 'show', 'dev', 'eth0')).not.toContain('10.9.0.9')
    expect(ip('-4', '-o', 'addr', 'show', 'dev', 'eth0')).toContain('10.9.0.1/24')
  } finally {
    child.kill()
  }
})

test('agent test does not touch an address that is already configured, and reports a missing interface', () => {
  ip('addr', 'add', '10.9.0.8/32', 'dev', 'eth0')
  expect(agentTest('10.9.0.8/24/eth0')).toMatchObject({
    status: 4,
    err: expect.stringContaining('10.9.0.8/24/eth0 runs here'),
  })
  expect(ip('-4', '-o', 'addr', 'show', 'dev', 'eth0')).toContain('10.9.0.8/32')
  expect(agentTest('10.9.0.7/24/eth7')).toMatchObject({
    status: 1,
    out: expect.stringContaining('there is no interface eth7 on this node'),
  })
})

test('agent test reports a script whose second stop fails, in JSON', () => {
  mkdirSync(join(dir, 'ha.d/resource.d'))
  const flag = join(dir, 'flag')
  const body = `case $1 in start) touch ${flag};; stop) rm ${flag};; status) [ -e ${flag} ] && echo OK;; esac`
  writeFileSync(join(dir, 'ha.d/resource.d/thing'), `#!/bin/sh\n${body}\n`, { mode: 0o755 })
  const { status, out } = agentTest('thing', '--json')
  expect(status).toBe(1)
  expect(JSON.parse(out).steps[5]).toMatchObject({ rule: 'stop-twice', breach: { rule: 'stop-twice' } })
})
