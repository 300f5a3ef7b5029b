/**
 * What the Ansible role installs. The real Ansible runs its tasks for Node.js on this host, with given facts and stand-ins for dnf
 * and rpm. test/recipes has the whole role on Debian.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { execa } from 'execa'
import { afterAll, describe, expect, test } from 'vitest'
import { needs } from '../needs.ts'

const read = (path: string): string => readFileSync(path, 'utf8')
const roles = resolve('etc-examples/ansible/roles')
const ofRole = (path: string): string => read(join(roles, 'tandem', path))
const control = read('debian/control')

test('the role installs all that the packages recommend, as apt and dnf do for tandem setup', () => {
  const tools = [...ofRole('vars/main.yml').matchAll(/tools: \[(.*)\]/g)].map(([, list]) => list!.split(', '))
  expect(tools).toEqual([
    /^Recommends: (.*(?:\n .*)*)/m.exec(control)![1]!.split(/,\s*/),
    [...read('rpm/tandem.spec').matchAll(/^Recommends: +(\S+)/gm)].map(([, name]) => name),
  ])
})

test('the role, tandem setup and the manual name the same Node.js', () => {
  const [, module] = /^tandem_nodejs_module: (\S+)$/m.exec(ofRole('defaults/main.yml')) ?? []
  for (const path of ['src/tools/setup/install.ts', 'docs/tasks/install.md'])
    expect(read(path)).toContain(`dnf module enable ${module}`)
  expect(ofRole('vars/main.yml')).toContain(`_tandem_oldest_node: "${/nodejs \(>= ([\d.]+)/.exec(control)![1]}"`)
})

test('the role knows the release, and has the module before it installs', () => {
  expect(ofRole('tasks/inventory.yml')).toMatch(/gather_subset: .*\bdistribution\b/)
  expect(ofRole('tasks/package.yml')).toMatch(/import_tasks: nodejs.yml.*name: Install the package/s)
})

describe('the module of Node.js', needs('long form', 'ansible-core'), () => {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-role-'))
  afterAll(() => rmSync(dir, { recursive: true }))

  interface Machine {
    readonly release: string
    readonly manager?: string
    readonly nodejs?: string
    readonly stream?: string
    readonly settings?: object
  }
  const machines: Readonly<Record<string, Machine>> = {
    fresh: { release: '9' },
    old: { release: '9', nodejs: '16.20.2' },
    recent: { release: '9', nodejs: '20.9.0' },
    chosen: { release: '9', stream: 'nodejs:20' },
    private: { release: '9', settings: { tandem_nodejs_module: '' } },
    ten: { release: '10', manager: 'dnf5' },
    debian: { release: '9', manager: 'apt' },
  }

  function hostVars(name: string, { release, manager = 'dnf', nodejs, stream = '', settings }: Machine): object {
    const bin = join(dir, name)
    const programs = {
      rpm: nodejs ? `printf ${nodejs}` : 'echo package nodejs is not installed; exit 1',
      dnf: `case $* in
*'module list --enabled nodejs') [ -s ${bin}/stream ] || { echo 'Error: No matching Modules to list' >&2; exit 1; }
  printf 'AppStream\\nName   Stream Profiles   Summary\\nnodejs 20 [e] common [d] Javascript runtime\\n' ;;
'--assumeyes module enable '*) printf %s "$4" >>${bin}/stream ;;
*) exit 2 ;;
esac`,
    }
    mkdirSync(bin)
    writeFileSync(join(bin, 'stream'), stream)
    for (const [program, text] of Object.entries(programs))
      writeFileSync(join(bin, program), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
    return { bin, facts: { pkg_mgr: manager, distribution_major_version: release }, ...settings }
  }

  /** Returns the hosts that Ansible calls changed. */
  async function play(limit: string, ...options: string[]): Promise<string[]> {
    const { stdout } = await execa('ansible-playbook', ['-i', 'hosts.json', '-l', limit, 'play.json', ...options], {
      cwd: dir,
      stdin: 'ignore',
      extendEnv: false,
      env: {
        PATH: process.env['PATH'],
        HOME: dir,
        LC_ALL: 'C.UTF-8',
        ANSIBLE_ROLES_PATH: roles,
        ANSIBLE_PIPELINING: '1',
      },
    })
    return [...stdout.matchAll(/^(\w+) +: ok=\d+ +changed=[1-9]/gm)].map(([, name]) => name!)
  }

  test('is enabled once, and only on release 9 without a Node.js that will do', { timeout: 240_000 }, async () => {
    const hosts = Object.fromEntries(Object.entries(machines).map(([name, one]) => [name, hostVars(name, one)]))
    const vars = {
      ansible_connection: 'local',
      ansible_python_interpreter: '/usr/bin/python3',
      ansible_remote_tmp: dir,
    }
    const tasks = [{ import_role: { name: 'tandem', tasks_from: 'nodejs' }, vars: { ansible_facts: '{{ facts }}' } }]
    const environment = { PATH: '{{ bin }}:/usr/bin:/bin' }
    writeFileSync(join(dir, 'hosts.json'), JSON.stringify({ all: { hosts, vars } }))
    writeFileSync(join(dir, 'play.json'), JSON.stringify([{ hosts: 'all', gather_facts: false, environment, tasks }]))
    const streams = (): string[] => Object.keys(machines).map(name => read(join(dir, name, 'stream')))

    expect([await play('fresh', '--check'), streams()[0]]).toEqual([['fresh'], ''])
    expect(await play('all')).toEqual(['fresh', 'old'])
    expect(await play('fresh')).toEqual([])
    expect(streams()).toEqual(['nodejs:22', 'nodejs:22', '', 'nodejs:20', '', '', ''])
  })
})
