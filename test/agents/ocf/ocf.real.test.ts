/** What Tandem reads in the text of the OCF agents of Debian. None of them is run. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterAll, describe, expect, test } from 'vitest'
import type { BindContext, Bound } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { isProblem } from '../../../src/agents/base/results.ts'
import { readMetaData } from '../../../src/agents/ocf/metaData.ts'
import { needsOf, sentenceOf } from '../../../src/agents/ocf/needs.ts'
import { ocf, ocfRoot, parseOcf } from '../../../src/agents/ocf/ocf.ts'
import { agentText, callsCloud, writtenMetaData } from '../../../src/agents/ocf/text.ts'
import { runCheck } from '../../../src/cli/check/check.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { textFiles } from '../../../src/system/durableFiles.ts'
import { fileName } from '../../../src/system/logs.ts'
import { type RunRequest, runner } from '../../../src/system/runner.ts'
import { needs } from '../../needs.ts'

const root = mkdtempSync(`${tmpdir()}/tandem-ocf-`)
afterAll(() => rmSync(root, { recursive: true }))
const noLease = { holdUntilMs: undefined }

function bind(resource: string): Bound {
  const agent = parseOcf(resource.split('::').slice(1))
  if (isProblem(agent)) throw new Error(agent.problem)
  return ocf(agent, { resource, directives: new Map() } as unknown as BindContext)
}

/** A node on which every agent is a script that keeps a state file in `disk`, named after the instance. */
function newNode(disk = mkdtempSync(`${root}/disk-`)) {
  const dir = mkdtempSync(`${root}/node-`)
  const script = `state=${disk}/$OCF_RESOURCE_INSTANCE
case $1 in start) echo up >$state ;; stop) rm -f $state ;; monitor) [ -e $state ] || exit 7; grep -q up $state ;; esac`
  const run = runner(dir, monotonicClock)
  const calls: RunRequest[] = []
  const host = {
    sinceBoot: textFiles(dir),
    exists: existsSync,
    run(request: RunRequest) {
      calls.push(request)
      return run({ ...request, file: '/bin/sh', args: ['-c', script, 'agent', ...request.args] })
    },
  } as unknown as Host
  const leave = (resource: string, ending: string, text = ''): void =>
    writeFileSync(`${dir}/${fileName(resource)}.${ending}`, text)
  return { host, calls, disk, leave, states: () => readdirSync(disk) }
}

describe('the agents of Debian, read as text', needs('resource-agents'), () => {
  const folder = `${ocfRoot}/resource.d/heartbeat`
  const needs = (type: string, parameters: Record<string, string> = {}): string =>
    needsOf({ provider: 'heartbeat', type, parameters }, `${folder}/${type}`).map(sentenceOf).join()

  test('each one that names a program of Pacemaker is reported, unless it works without', () => {
    const works = ['SAPDatabase', 'SAPInstance', 'VirtualDomain', 'Xen', 'db2', 'mysql', 'pgsql']
    const types = readdirSync(folder).filter(type => !type.startsWith('.'))
    const mentions =
      /^[^#\n]*\b(crm_(attribute|master|mon|node|resource)|attrd_updater|cibadmin|ocf_promotion_score)\b/m
    const expected = types.filter(type => mentions.test(readFileSync(`${folder}/${type}`, 'utf8')))
    expect(expected).toEqual(expect.arrayContaining([...works, 'ethmonitor', 'redis']))
    expect(types.filter(type => needs(type) !== '')).toEqual(expected.filter(type => !works.includes(type)))
  })

  test('the parameters select the mode', () => {
    expect([needs('pgsql', { rep_mode: 'slave' }), needs('pgsql', { rep_mode: 'none' })]).toEqual(['', ''])
    expect(needs('pgsql', { rep_mode: 'sync' })).toMatch(/with rep_mode=sync needs promotion.*cannot start; remove/)
    expect(needs('mysql', { replication_user: 'copy' })).toContain('nothing is replicated')
  })

  test('pgsql with rep_mode is neither started nor stopped, because its stop would wait for Pacemaker', async () => {
    const { host, calls } = newNode()
    const bound = bind('ocf::heartbeat:pgsql::rep_mode=sync')
    const why = expect.stringContaining('needs promotion')
    expect(await bound.ready?.(host)).toEqual([{ level: 'error', text: why }])
    expect([await bound.start(host, noLease), await bound.stop(host)]).toEqual([{ ok: false, why }, { ok: true }])
    expect(calls.map(({ action }) => action)).toEqual(['monitor'])
  })

  test('tandem check warns, and the files stay usable', async () => {
    const configDir = `${root}/ha.d`
    mkdirSync(configDir)
    writeFileSync(`${configDir}/ha.cf`, 'bcast lo\nnode alpha beta\n')
    writeFileSync(`${configDir}/authkeys`, `auth 1\n1 sha256 ${'5'.repeat(64)}\n`, { mode: 0o600 })
    const resources = ['pgsql::rep_mode=sync', 'redis', 'ethmonitor::interface=lo', 'mysql', 'Dummy']
    writeFileSync(`${configDir}/haresources`, `alpha ${resources.map(one => `ocf::heartbeat:${one}`).join(' ')}\n`)
    const { output, settings } = await runCheck({ configDir, node: 'alpha', format: 'gcc', color: false })
    const named = output
      .split('\n')
      .flatMap(line => (line.includes('HA226') && /ocf:heartbeat:(\w+)/.exec(line)?.[1]) || [])
    expect([named, settings?.groups.length]).toEqual([['pgsql', 'redis', 'ethmonitor'], 1])
  })

  test('the agents for clouds are recognized, and described by their text', () => {
    const clouds = readdirSync(folder).filter(type => callsCloud(type, agentText(`${folder}/${type}`)))
    expect(clouds).toEqual(readdirSync(folder).filter(type => /^(ali|aws|azure|gcp|ibm-|oci|opens|power)/.test(type)))
    expect(callsCloud('own', 'curl http://169.254.169.254/latest')).toBe(true)
    expect(readMetaData(writtenMetaData(agentText(`${folder}/awsvip`)))?.parameters).toContainEqual(
      expect.objectContaining({ name: 'awscli', default: '/usr/bin/aws' }),
    )
  })
})
