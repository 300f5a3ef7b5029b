/** What real daemons leave open to other hosts and accounts, and which files they refuse. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmodSync, chownSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { fnv1a } from '../../src/common/digest.ts'
import { exampleKey } from '../../src/config/authKeys.ts'
import { readPresent } from '../../src/files/configuration.ts'
import { keyOfWitness } from '../files/witnessKey.ts'
import { inNetwork } from '../hosts/place.ts'
import { signal } from '../hosts/shell.ts'
import {
  configure,
  ended,
  key,
  log,
  logFromNow,
  patienceMs,
  pidOf,
  quickPair,
  runs,
  shutDown,
  startDaemon,
  startNodes,
  type TestNode,
  type,
  untilStatus,
} from './nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from './useNodes.ts'

useNodes({ names: ['alpha', 'beta', 'gamma'], eachTest: 'clean hosts' })

const haCf = `${quickPair}witness gamma\n`
const hasError =
  (text: RegExp) =>
  ({ problems }) =>
    problems.some(one => one.level === 'error' && text.test(`${one.text} ${one.fix}`))
const modeOf = (node: TestNode, name: string) => statSync(join(node.configDir, name)).mode & 0o777
const reload = async (node: TestNode) => expect(await type(node, 'reload')).toMatchObject({ code: 0 })

test('the heartbeats have no words of a service and no plain hash of a line, also while the key changes', async () => {
  const file = join(testbed.dir, 'heartbeats.pcap')
  const [program, ...words] = inNetwork(gamma.host.place, [
    'tcpdump',
    '-Z',
    'root',
    '-U',
    '-i',
    'eth0',
    '-w',
    file,
    'udp',
  ])
  const tcpdump = spawn(program!, words)
  await once(tcpdump.stderr, 'data')
  const fails = `#!/bin/sh\ncase $1 in start) echo 'no contact to mysql://shop:zqsaid@db/shop'; exit 1 ;; status) echo stopped; exit 3 ;; esac\n`
  for (const node of [alpha, beta]) writeFileSync(join(node.configDir, 'resource.d/shop'), fails, { mode: 0o755 })
  const haresources = `alpha svc::web-password=zqline\nalpha shop\n`
  const files = { haCf, haresources }
  await startNodes(testbed, [alpha, beta, gamma], files, ({ nodes }) => nodes.every(({ state }) => state === 'up'))
  const told = await untilStatus(beta, 'the cause from alpha', ({ causes = [] }) =>
    causes.some(({ node, text }) => node === 'alpha' && text.includes('no contact')),
  )
  expect(JSON.stringify(told)).toContain('mysql://shop:***@db/shop')
  const { groups, groupsDigest } = readPresent(alpha.configDir, 'alpha').settings!

  const logs = [alpha, beta].map(logFromNow)
  const [old, next] = [`1 sha256 ${'5'.repeat(64)}\n`, `2 sha256 ${'6'.repeat(64)}\n`]
  for (const [at, authkeys] of [`auth 1\n${old}${next}`, `auth 2\n${old}${next}`, `auth 2\n${next}`].entries())
    for (const node of [gamma, alpha, beta]) {
      writeFileSync(join(node.configDir, 'authkeys'), node === gamma ? keyOfWitness(authkeys, 'gamma') : authkeys)
      await reload(node)
      if (node !== alpha) continue
      const to = at % 2 === 0 ? 'beta' : 'alpha'
      expect(await type(alpha, 'move', groups[0]!.name, '--to', to)).toMatchObject({ code: 0 })
    }
  expect(logs.map(read => read()).join()).not.toMatch(/differ/)

  tcpdump.kill('SIGINT')
  await once(tcpdump, 'exit')
  const wire = readFileSync(file)
  const has = (hash: number) => wire.includes(Buffer.from(hash.toString(16).padStart(8, '0'), 'hex'))
  expect(has(fnv1a('alpha')), 'the capture has heartbeats').toBe(true)
  expect([groupsDigest, fnv1a(groups[0]!.name)].filter(has)).toEqual([])
  expect(['zqsaid', 'no contact'].filter(text => wire.includes(text))).toEqual([])
  for (const node of [alpha, beta]) {
    const history = (await type(node, 'history')).out
    expect(log(node) + history).not.toContain('zqsaid')
  }
})

test('tandemd closes a file with a password: at its start, at a reload, and when it has only been copied there', async () => {
  await startNodes(testbed, [alpha, beta], { haCf: quickPair, haresources: 'alpha svc::web-password=zq\n' })
  expect(['haresources', 'ha.cf'].map(name => modeOf(alpha, name))).toEqual([0o600, 0o644])
  writeFileSync(join(alpha.configDir, 'ha.cf'), `${quickPair}alert program /bin/true --token Zq1x\n`)
  await reload(alpha)
  expect(modeOf(alpha, 'ha.cf')).toBe(0o600)
  chmodSync(join(beta.configDir, 'haresources'), 0o644)
  await expect.poll(() => modeOf(beta, 'haresources'), { timeout: patienceMs }).toBe(0o600)
})

test('a witness with the key of the nodes is an error, and one with an old key is not told to take theirs', async () => {
  const files = { haCf, haresources: 'alpha svc::web\n' }
  await startNodes(testbed, [alpha, beta, gamma], { ...files, authkeys: key('5') }, ({ nodes }) =>
    nodes.every(({ state }) => state === 'up'),
  )
  await untilStatus(alpha, 'the error', hasError(/witness gamma has the key of the nodes.*tandem key rotate/))
  await shutDown(gamma, alpha)
  configure(gamma, { ...files, authkeys: keyOfWitness(key('4'), 'gamma') })
  startDaemon(testbed, gamma)
  const onAlpha = await untilStatus(alpha, 'the cause', ({ causes = [] }) => causes.some(({ code }) => code === 'KEY'))
  expect(onAlpha.causes!.find(({ code }) => code === 'KEY')!.fix).toMatch(/tandem push$/)
  const onGamma = await untilStatus(gamma, 'the silence', ({ problems }) =>
    problems.some(({ code }) => code === 'SILENCE'),
  )
  expect(JSON.stringify([onAlpha, onGamma])).not.toMatch(/copy \S*authkeys|same on all nodes(?! but)/)
})

test('a new cluster refuses unsafe and doubtful files; one that has run comes back with an error', async () => {
  const usual = { haCf: quickPair, haresources: 'alpha svc::web\n' }
  const agent = join(testbed.dir, 'agent')
  writeFileSync(agent, `#!/bin/sh\ntouch ${agent}.ran; exec sleep 600\n`, { mode: 0o755 })
  chownSync(agent, 1234, 1234)
  const authkeys = `auth 1\n1 sha256 ${exampleKey}\n`
  const doubtful = { haCf: quickPair.replace('deadtime 1500ms', 'deadtime 20,2') }
  for (const files of [{ authkeys }, doubtful, { haCf: `${quickPair}respawn root ${agent}\n` }]) {
    configure(alpha, { ...usual, ...files })
    const daemon = startDaemon(testbed, alpha)
    await expect.poll(() => daemon.exitCode, { timeout: 10_000 }).toBe(6)
  }
  expect(existsSync(`${agent}.ran`)).toBe(false)

  await startNodes(testbed, [alpha, beta], usual)
  await shutDown(beta, alpha)
  signal(pidOf(alpha, 'tandemd')!, 'SIGTERM')
  await ended(alpha.daemon!)
  await startNodes(testbed, [alpha, beta], { ...usual, authkeys }, runs('svc::web', 'alpha'))
  await untilStatus(alpha, 'the error', hasError(/key is public.*tandem key rotate/))
})
