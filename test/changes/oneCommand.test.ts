/** Each change of a running cluster takes one command, and no probe of a client is lost. The output is the one in docs/. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { ask } from '../../src/cli/frame/client.ts'
import {
  behave,
  calls,
  misbehave,
  peer,
  powerLoss,
  runs,
  serves,
  status,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { needs } from '../needs.ts'
import { forCluster, haresources, openCluster, pair, type RunningCluster, three } from './runningCluster.ts'

let cluster: RunningCluster
const statusOf = async (name: string) => (await status(cluster.testbed.node(name)))!
const nodesOf = async (name: string) => (await statusOf(name)).nodes.map(node => node.name)
/** Brings doubtful files into force, as a start does. */
const lenientReload = { verb: 'reload', isLenient: true } as const
const longerDeadtime = (text: string): string => text.replace('deadtime 4s', 'deadtime 5s')

/** Types a command that must end with this exit code, and returns its output. */
async function type(node: string, command: string, code = 0): Promise<string> {
  const typed = await cluster.type(node, command)
  expect(typed.code, typed.output).toBe(code)
  expect(typed.output, 'a key was printed').not.toMatch(/[0-9a-f]{64}/)
  return typed.output
}

/** The same, and the page must show the command with exactly this output. Only a push has a line for each finished step. */
async function typeAsShown(node: string, command: string, code = 0): Promise<void> {
  const output = await type(node, command, code)
  const allSteps = /^Step 1 of (\d+) is done\.\n(?:Step .*\n)*Step \1 of \1 is done\.$/m
  const shown = command.startsWith('tandem push') ? output : output.replace(allSteps, '...')
  const block = `${node}# ${command}\n${shown}`.replace(/^(?=.)/gm, '    ')
  const text = readFileSync('docs/tasks/change.md', 'utf8')
  expect.soft(text.includes(`\n${block}\n`), `the page must show:\n${block}`).toBe(true)
}

async function expectNoOutage(what: string, ...nodes: string[]): Promise<void> {
  await cluster.untilWell(...nodes)
  await cluster.untilServed()
  console.log(`${what}: ${cluster.lostProbes()} of ${cluster.observer.answers.length} probes lost`)
  expect(cluster.lostProbes()).toBe(0)
  expect(calls(cluster.testbed.node('alpha'))).toEqual(['start web'])
  for (const node of nodes) expect((await statusOf(node)).problems.map(({ code }) => code)).not.toContain('CHANGE')
  cluster.observer.answers.splice(0, cluster.observer.answers.length - 1)
}

describe('changes of a running cluster', { ...needs(...forCluster), timeout: 180_000 }, () => {
  beforeAll(async () => {
    cluster = await openCluster()
    await cluster.reset(pair)
  })
  afterAll(() => cluster.close())

  test('push changes deadtime', async () => {
    cluster.edit('alpha', 'ha.cf', longerDeadtime)
    await typeAsShown('alpha', 'tandem push --yes')
    for (const node of ['alpha', 'beta']) expect((await statusOf(node)).timing.deadtimeS).toBe(5)
    await expectNoOutage('change deadtime', 'alpha', 'beta')
  })

  test('push names a damaged record of another node, and its copy', async () => {
    const record = join(cluster.testbed.node('beta').stateDir, 'change.json')
    writeFileSync(record, '{}')
    const output = await type('alpha', 'tandem push --dry-run').finally(() => rmSync(record))
    expect(output).toMatch(/^warning: on beta, \S+change\.json cannot be read .* kept as \S+\.unread-/m)
  })

  test('key rotate', async () => {
    await typeAsShown('beta', 'tandem key rotate --yes')
    expect(cluster.read('alpha', 'authkeys')).toMatch(/^auth 2\n2 sha256 (?!5{64})[0-9a-f]{64}\n$/)
    expect(cluster.read('beta', 'authkeys')).toBe(cluster.read('alpha', 'authkeys'))
    await expectNoOutage('rotate the key', 'alpha', 'beta')
  })

  test('node add', async () => {
    await typeAsShown('alpha', 'tandem node add gamma --yes')
    for (const node of ['alpha', 'beta', 'gamma']) expect(cluster.read(node, 'ha.cf')).toBe(longerDeadtime(three))
    await expectNoOutage('add a node', 'alpha', 'beta', 'gamma')
  })

  test('node remove', async () => {
    await typeAsShown('alpha', 'tandem node remove gamma --yes')
    for (const node of ['alpha', 'beta']) expect(cluster.read(node, 'ha.cf')).toBe(longerDeadtime(pair))
    expect(await status(cluster.testbed.node('gamma'))).toBeUndefined()
    expect(existsSync(join(cluster.testbed.node('gamma').configDir, 'authkeys'))).toBe(false)
    await expectNoOutage('remove a node', 'alpha', 'beta')
  })

  test('node replace', async () => {
    await cluster.exchange('beta')
    await untilStatus(cluster.testbed.node('alpha'), 'the death', now => peer(now, 'beta').state === 'dead', 30_000)
    expect(await type('alpha', 'tandem node replace beta --yes')).toMatch(/beta is a node of the cluster/)
    await expectNoOutage('replace a node', 'alpha', 'beta')
  })

  /** The typist keeps the edited file, which is the one error of the cluster. */
  const untilTakenBack = name =>
    untilStatus(
      cluster.testbed.node(name),
      'no error but the files of the typist',
      ({ causes }) => causes.every(({ code, node }) => code === 'FILES' && node !== name),
      60_000,
    )

  test.for(['alpha', 'beta'])('push on %s of a line that does not run is taken back on all nodes', async typist => {
    await cluster.reset(pair)
    const [alpha, other] = [cluster.testbed.node('alpha'), typist === 'alpha' ? 'beta' : 'alpha']
    misbehave(alpha, 'db.start-fails')
    cluster.edit(typist, 'haresources', text => text.replace('svc::web', 'svc::web svc::db'))
    const output = await type(typist, 'tandem push --yes', 4)
    expect(output).toContain('web on alpha: start svc::db; clients lose nothing')
    expect(output).toMatch(/no luck with db.*taken back.*the cluster is in the old state/s)
    expect([cluster.read(typist, 'haresources'), cluster.read(other, 'haresources')]).toEqual([
      expect.stringContaining('svc::db'),
      haresources,
    ])
    await untilTakenBack(other)
    for (const node of ['alpha', 'beta']) expect((await statusOf(node)).groups[0]!.line).not.toContain('svc::db')
    expect([calls(alpha), cluster.lostProbes()]).toEqual([['start web', 'start db', 'stop db'], 0])
    behave(alpha, 'db.start-fails')
    await type(typist, 'tandem push --yes')
    await cluster.untilWell('alpha', 'beta')
    expect([calls(alpha).at(-1), cluster.lostProbes()]).toEqual(['start db', 0])
  })

  test('after a push that was taken back, the corrected file is accepted, also a minute later', async () => {
    await cluster.reset(pair)
    const alpha = cluster.testbed.node('alpha')
    misbehave(alpha, 'db.start-fails')
    cluster.edit('alpha', 'haresources', text => text.replace('svc::web', 'svc::web svc::db'))
    await type('alpha', 'tandem push --yes', 4)
    behave(alpha, 'db.start-fails')
    await sleep(65_000) // each node notes the versions of its files once a minute
    cluster.edit('alpha', 'haresources', text => text.replace('svc::db', 'svc::cache'))
    await type('alpha', 'tandem push --yes')
    expect(cluster.read('beta', 'haresources')).toContain('svc::cache')
  })

  const mail = 'beta name=mail 10.77.0.101/24/eth0'

  test('push takes back a service that fails on the node to which it has gone', async () => {
    await cluster.reset(pair)
    const [alpha, beta] = [cluster.testbed.node('alpha'), cluster.testbed.node('beta')]
    const before = `${haresources.replace('svc::web', 'svc::web svc::db')}${mail}\n`
    cluster.edit('alpha', 'haresources', () => before)
    await type('alpha', 'tandem push --yes')
    await cluster.untilWell('alpha', 'beta')
    misbehave(beta, 'db.start-fails')
    cluster.edit('alpha', 'haresources', () => `${haresources}${mail} svc::db\n`)
    expect(await type('alpha', 'tandem push --yes', 4)).toMatch(/no luck with db.*the cluster is in the old state/s)
    await untilTakenBack('beta')
    expect([serves(alpha, 'db'), cluster.read('beta', 'haresources'), cluster.lostProbes()]).toEqual([true, before, 0])
    behave(beta, 'db.start-fails')
  })

  test('push takes back a broken script before the former line starts', async () => {
    await cluster.reset(pair)
    cluster.edit('beta', 'resource.d/svc', text => text.replace('start) [', 'start) exit 1; ['))
    cluster.edit('beta', 'haresources', text => text.replace('svc::web', 'svc::extra svc::web'))
    expect(await type('beta', 'tandem push --yes', 4)).toContain('the cluster is in the old state')
    expect([calls(cluster.testbed.node('alpha')).slice(1), cluster.lostProbes()]).toEqual([
      ['stop web', 'start extra', 'stop extra', 'start web'],
      0,
    ])
  })

  test('push takes back a group that it has added on another node', async () => {
    await cluster.reset(pair)
    misbehave(cluster.testbed.node('alpha'), 'db.start-fails')
    cluster.edit('alpha', 'haresources', text => `${text.replace('svc::web', 'svc::web svc::db')}${mail} svc::extra\n`)
    expect(await type('alpha', 'tandem push --yes', 4)).toContain('the cluster is in the old state')
    await untilTakenBack('beta')
    expect([calls(cluster.testbed.node('beta')), cluster.read('beta', 'haresources')]).toEqual([
      ['start extra', 'stop extra'],
      haresources,
    ])
    behave(cluster.testbed.node('alpha'), 'db.start-fails')
    cluster.edit('alpha', 'haresources', () => haresources)
    await type('alpha', 'tandem push --yes')
    await cluster.untilWell('alpha', 'beta')
  })

  describe('from a fresh pair', needs('long form'), () => {
    test('push refuses to overwrite a change, also if the files were made equal by hand', async () => {
      await cluster.reset(pair)
      expect(await type('alpha', 'tandem push')).toBe('Nothing to do: alpha and beta use the same files.\n')
      cluster.edit('alpha', 'ha.cf', longerDeadtime)
      expect(await type('alpha', 'tandem push', 4)).toContain('confirm with --yes')
      expect(await type('alpha', 'tandem push --dry-run')).toContain('+ deadtime 5s')
      expect(await type('beta', 'tandem push --yes', 4)).toContain('ha.cf on alpha was changed')
      cluster.edit('beta', 'ha.cf', text => `${text}logfacility local3\n`)
      await typeAsShown('alpha', 'tandem push', 4)
      expect(cluster.read('beta', 'ha.cf')).toContain('deadtime 4s')
      await type('alpha', 'tandem push --yes --overwrite')
      expect(cluster.read('beta', 'ha.cf')).toBe(longerDeadtime(pair))
    })

    test('scripts travel, and agents.ini only when it is named', async () => {
      const file = (node: string, name: string): string => join(cluster.testbed.node(node).configDir, name)
      writeFileSync(file('beta', 'resource.d/mail'), '#!/bin/sh\n', { mode: 0o755 })
      writeFileSync(file('beta', 'agents.ini'), '# password = hunter two\n', { mode: 0o600 })
      cluster.edit('beta', 'resource.d/svc', text => `${text}# more\n`)
      expect(await type('beta', 'tandem push --yes')).toContain('type: tandem push agents.ini')
      expect(cluster.read('alpha', 'resource.d/svc')).toMatch(/# more\n$/)
      await type('alpha', 'test -x /etc/ha.d/resource.d/mail -a ! -e /etc/ha.d/agents.ini')
      await type('beta', 'tandem push agents.ini --yes')
      cluster.edit('beta', 'agents.ini', text => text.replace('two', 'three'))
      expect(await type('beta', 'tandem push agents.ini --yes')).not.toContain('hunter')
      expect(cluster.read('alpha', 'agents.ini')).toContain('hunter three')
    })

    test('push refuses a doubtful key, and key rotate replaces it in a file from Windows', async () => {
      await cluster.reset(pair)
      const path = (node: string): string => join(cluster.testbed.node(node).configDir, 'authkeys')
      const text = `\ufeff# für alle\r\nAUTH 1\r\n1 sha256 ${'5'.repeat(64)}\r\n3 sha1 “0123456789abcdef”\r\n`
      for (const node of ['alpha', 'beta']) writeFileSync(path(node), text, 'utf16le')
      expect(await type('alpha', 'tandem push --yes', 1)).toContain('typographic quote')
      for (const node of ['alpha', 'beta'])
        await ask(cluster.testbed.node(node).runDir, lenientReload, { timeoutMs: 60_000 })
      expect(await type('alpha', 'tandem push --yes', 1)).toContain('typographic quote')
      await type('alpha', 'tandem key rotate --yes')
      expect(readFileSync(path('beta'), 'utf16le')).toMatch(/^\ufeff# für alle\r\nAUTH 2\r\n2 sha256 \w{64}\r\n$/)
      await cluster.untilWell('alpha', 'beta')
    })

    test('push refuses another key and another list of nodes', async () => {
      await cluster.reset(pair)
      cluster.edit('alpha', 'ha.cf', () => three)
      expect(await type('alpha', 'tandem push --yes', 4)).toContain('type: tandem node add gamma')
      cluster.edit('alpha', 'ha.cf', () => pair)
      cluster.edit('alpha', 'authkeys', text => text.replace(/5{64}/, '6'.repeat(64)))
      expect(await type('alpha', 'tandem push --yes', 4)).toContain('type: tandem key rotate')
      expect(cluster.read('beta', 'authkeys')).toContain('5555')
    })

    test('a reload that the last node would refuse is refused before any step, also by --dry-run', async () => {
      await cluster.reset(three)
      cluster.edit('alpha', 'haresources', () => 'alpha name=other svc::db\n')
      for (const flag of ['--dry-run', '--yes'])
        expect(await type('alpha', `tandem push ${flag}`, 4)).toMatch(/alpha: .*tandem stop web\nNothing was changed/)
      for (const node of ['beta', 'gamma']) expect(cluster.read(node, 'haresources')).toBe(haresources)
      await expectNoOutage('a refused push', 'alpha', 'beta', 'gamma')
    })

    test('a node is not added if its heartbeats do not arrive', async () => {
      await cluster.reset(pair)
      await cluster.type('gamma', 'ip route add blackhole 10.77.0.2/32')
      const output = await type('alpha', 'tandem node add gamma --yes', 4)
      await cluster.type('gamma', 'ip route del blackhole 10.77.0.2/32')
      expect(output).toMatch(/no heartbeat of gamma is accepted.*\nAll steps were undone/)
      expect(await status(cluster.testbed.node('gamma'))).toBeUndefined()
      expect(await nodesOf('beta')).toEqual(['alpha', 'beta'])
      await expectNoOutage('a node that cannot be added', 'alpha', 'beta')
    })

    test('after that failure, the same machine is added as a witness, and removed', async () => {
      await type('beta', 'tandem node add gamma --witness --yes')
      expect(peer(await statusOf('alpha'), 'gamma').witness).toBe(true)
      await expectNoOutage('add a witness', 'alpha', 'beta', 'gamma')
      await type('beta', 'tandem node remove gamma --yes')
      expect(cluster.read('alpha', 'ha.cf')).toBe(pair)
      await expectNoOutage('remove a witness', 'alpha', 'beta')
    })

    test('a node that runs a group removes itself, and comes back', async () => {
      await cluster.reset(three)
      await type('alpha', 'tandem node remove alpha --yes')
      await untilStatus(cluster.testbed.node('beta'), 'the move', runs('web', 'beta'))
      expect(cluster.read('gamma', 'haresources')).toBe(haresources.replace('alpha', 'beta'))
      await cluster.untilWell('beta', 'gamma')
      console.log(`remove the node that runs the group: ${cluster.lostProbes()} probes lost`)
      expect(await type('beta', 'tandem node remove gamma --yes', 4)).toContain('no node could take over')
      await type('gamma', 'tandem node add alpha --yes')
      await cluster.untilWell('alpha', 'beta', 'gamma')
    })

    test('a dead node is removed', async () => {
      await cluster.reset(three)
      await powerLoss(cluster.testbed, cluster.testbed.node('gamma'))
      await untilStatus(cluster.testbed.node('beta'), 'the death', now => peer(now, 'gamma').state === 'dead', 30_000)
      expect(await type('beta', 'tandem node remove gamma --yes')).toContain('tandem key rotate')
      expect(cluster.read('alpha', 'ha.cf')).toBe(pair)
      await expectNoOutage('remove a dead node', 'alpha', 'beta')
    })

    test('the last node removes one of two lost nodes, and keeps its group', async () => {
      await cluster.reset(three)
      const alpha = cluster.testbed.node('alpha')
      for (const node of ['beta', 'gamma']) await powerLoss(cluster.testbed, cluster.testbed.node(node))
      await untilStatus(alpha, 'the deaths', now => now.nodes.every(one => one.here || one.state === 'dead'), 30_000)
      await type('alpha', 'tandem takeover all --accept-lost-nodes --reason burnt')
      const before = calls(alpha)
      expect(await type('alpha', 'tandem node remove gamma --yes')).toContain('tandem node replace beta')
      await untilStatus(alpha, 'the pair', now => now.nodes.length === 2 && peer(now, 'beta').death === 'fenced')
      await cluster.exchange('beta')
      await type('alpha', 'tandem node replace beta --yes')
      await cluster.untilWell('alpha', 'beta')
      expect(calls(alpha)).toEqual(before)
    })
  })
})
