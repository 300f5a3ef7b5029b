/** OCF agents: their instance names, and what they need from Pacemaker. Only the agents that a test has written are run. */
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { afterAll, describe, expect, test } from 'vitest'
import type { BindContext, Bound } from '../../../src/agents/base/agent.ts'
import type { Host } from '../../../src/agents/base/host.ts'
import { isProblem } from '../../../src/agents/base/results.ts'
import { needsOf, sentenceOf } from '../../../src/agents/ocf/needs.ts'
import { ocf, parseOcf } from '../../../src/agents/ocf/ocf.ts'
import { monotonicClock } from '../../../src/system/clock.ts'
import { textFiles } from '../../../src/system/durableFiles.ts'
import { fileName } from '../../../src/system/logs.ts'
import { type RunRequest, runner } from '../../../src/system/runner.ts'
import { installed } from '../../madeUpHost/host.ts'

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
  return { host, calls, disk, states: () => readdirSync(disk) }
}

installed({})

describe('the instance name', () => {
  const resource = 'ocf::test:db::password=hunter2'
  const short = expect.stringMatching(/^db_[0-9a-f]{10}$/)

  test('never shows a parameter, and only running resources get no probes', async () => {
    const { host, calls } = newNode()
    const bound = bind(resource)
    await bound.monitor(host)
    await bound.start(host, noLease)
    await bound.monitor(host)
    await bound.stop(host)
    await bound.monitor(host)
    expect(calls.map(({ env }) => env?.['OCF_RESOURCE_INSTANCE'])).toEqual(Array(5).fill(short))
    expect(calls.map(({ env }) => env?.['OCF_RESKEY_CRM_meta_interval'])).toEqual(['0', '0', '10000', '0', '0'])
  })

  test('a probe that the core asks for is one, even after a start', async () => {
    const { host, calls } = newNode()
    const bound = bind(resource)
    await bound.start(host, noLease)
    await bound.monitor(host, 'probe')
    await bound.monitor(host)
    expect(calls.map(({ env }) => env?.['OCF_RESKEY_CRM_meta_interval'])).toEqual(['0', '0', '10000'])
  })

  test('differs between resources of one agent, and fits into a file name', async () => {
    const { host, states } = newNode()
    for (const end of ['a/b', 'a_b']) await bind(`ocf::test:db::x=${'y'.repeat(400)}${end}`).start(host, noLease)
    expect(states()).toEqual([short, short])
  })

  test('is marked for 0.5.0 at a start, and when the resource is found running', async () => {
    const first = newNode()
    const second = newNode(first.disk)
    const isMarked = ({ host }: typeof first) => host.sinceBoot.read(`${fileName(resource)}.short-name`) !== undefined
    await bind(resource).monitor(second.host)
    await bind(resource).start(first.host, noLease)
    expect([first, second].map(isMarked)).toEqual([true, false])
    await bind(resource).monitor(second.host)
    expect(isMarked(second)).toBe(true)
  })

  test('an iSCSI disk keeps the serial number that its agent derived from the long name', async () => {
    const { host, calls } = newNode()
    await bind('ocf::heartbeat:iSCSILogicalUnit::lun=1').monitor(host)
    await bind('ocf::heartbeat:iSCSILogicalUnit::scsi_sn=own').monitor(host)
    expect(calls[0]?.env).toMatchObject({ OCF_RESKEY_scsi_id: 'ocf_heartbeat_iS', OCF_RESKEY_scsi_sn: '421472d5' })
    expect(calls[1]?.env).toMatchObject({ OCF_RESKEY_scsi_sn: 'own' })
  })
})

describe('an agent of another provider', () => {
  function needs(text: string): string {
    const dir = mkdtempSync(`${root}/agent-`)
    writeFileSync(`${dir}/db`, `#!/bin/sh\n${text}\n`)
    writeFileSync(`${dir}/db-common.sh`, 'report() {\n  attrd_updater -n up -U 1\n}\n')
    return needsOf({ provider: 'own', type: 'db', parameters: {} }, `${dir}/db`).map(sentenceOf).join()
  }
  const promote = 'cat <<END\n<resource-agent name="db">\n<action name="promote" timeout="9s"/>\n</resource-agent>\nEND'

  test.each([
    [promote, 'ocf:own:db needs promotion, but'],
    [`${promote}\nif ! ocf_is_ms; then\n  exit $OCF_ERR_CONFIGURED\nfi`, 'needs promotion'],
    ['agent.add_action(name="promote", timeout=10)', 'needs promotion'],
    ['case $1 in\n  start) crm_attribute -n x -v 1 ;;\nesac', 'program crm_attribute'],
    ['MON="$HA_SBIN_DIR/crm_mon -1"\ndb_stop()\n{\n  $MON\n}\ndb_stop', 'program crm_mon'],
    ['. $(dirname $0)/db-common.sh\nreport', 'program attrd_updater'],
    ['if ocf_is_ms; then\n  true\nelse\n  cibadmin -Q\nfi', 'program cibadmin'],
  ])('is named for %j', (text, said) => expect(needs(text)).toContain(said))

  test.each([
    '# crm_attribute is not needed\ntrue # nor crm_mon',
    '<resource-agent>\n<longdesc>See crm_mon.</longdesc>\n<!-- <action name="promote"/> -->\n</resource-agent>',
    'ocf_log info "try crm_resource --cleanup"',
    `${promote}\nscore() {\n  crm_master -v 1\n}\nif ocf_is_ms; then\n  score\nfi\nocf_is_ms && score`,
    'case $1 in\n  migrate_to)\n    crm_attribute -G ;;\n  start) true ;;\nesac',
    'if command -v attrd_updater >/dev/null; then\n  attrd_updater -n x\nfi',
    '. $(dirname $0)/db-common.sh',
  ])('is not named for %j', text => expect(needs(text)).toBe(''))
})

test.each([
  ['ocf::heartbeat:nginx', 'http://localhost/'],
  ['ocf::heartbeat:nginx::status10url=http://a/b', 'http://a/b'],
])('%s is validated with a status URL, without which the agent refuses each usual site', async (resource, url) => {
  const urls: unknown[] = []
  const run = async ({ env }: RunRequest) => {
    urls.push(env?.['OCF_RESKEY_status10url'])
    return { command: 'agent', ok: true, end: { by: 'exit', code: 0 }, output: '' }
  }
  const host = { ...newNode().host, run } as Host
  await bind(resource).validate!(host)
  await bind(resource).ready!(host)
  expect(urls).toEqual([url, url])
})

test.each([
  ["ocf-exit-reason:Setup problem: couldn't find command: mail", 1],
  ["ocf-exit-reason:nginx binary not found! Please verify you've installed it", 1],
  ['ocf-exit-reason:unknown directive "bogus" in /etc/nginx/nginx.conf', 1],
  ['ocf-exit-reason:Configuration file /srv/disk/my.cnf does not exist', 0],
  ["ocf-exit-reason:Setup problem: couldn't find command: /srv/disk/bin/server", 0],
  ['ocf-exit-reason:Source address 10.0.0.100 appears not to be available on this system.', 0],
])('a waiting node whose agent says "%s" has %i reasons against a start', async (output, count) => {
  const context = { resource: 'a', directives: new Map(), movingFolders: ['/srv/disk'] } as unknown as BindContext
  const run = async () => ({ command: 'agent', ok: false, end: { by: 'exit', code: 5 }, output })
  const bound = ocf({ provider: 'test', type: 'a', parameters: {} }, context)
  expect(await bound.ready!({ ...newNode().host, run } as Host)).toHaveLength(count)
})
