/** `keep::FOLDER` on three hosts, with real tandemd, sshd and rsync. The tests run in order on one cluster. */

import { createHash } from 'node:crypto'
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import type { NodeRequest } from '../../src/agents/keep/requests.ts'
import type { Stamp } from '../../src/resources/keptCopy.ts'
import { peek, signal } from '../hosts/shell.ts'
import {
  configure,
  group,
  log,
  powerLoss,
  restartManager,
  runIn,
  sleep,
  startDaemon,
  status,
  switchOn,
  type TestNode,
  type,
  until,
  untilStatus,
} from '../integration/nodeTestbed.ts'
import { alpha, beta, gamma, testbed, useNodes } from '../integration/useNodes.ts'
import { needs } from '../needs.ts'
import { history, latestRelease, withRelease } from '../released/releases.ts'
import { seeded } from '../seed.ts'
import { isLong, rounds } from '../size.ts'
import { bootKeepHost, forKeep, keepIn, onDisk, setUpKeep } from './keepHosts.ts'

const folder = '/srv/state'
const files = {
  haCf: 'keepalive 200ms\nwarntime 1200ms\ndeadtime 2s\ninitdead 20s\nbcast eth0\nauto_failback off\nnode alpha beta gamma\n',
  haresources: `alpha name=app keep::${folder} writer\n`,
}
const limitMs = 40_000

/**
 * A service that replaces its state file five times a second, and once more when it stops. The state is `TERM UPTIME`, where TERM
 * counts the starts. The service notes the state that it finds at its start, and the state that it leaves at its stop.
 */
const writer = `#!/bin/sh
notes=$HA_DIR/../svc
save() { read -r now _ </proc/uptime; echo "$term $now" >${folder}/state.new; mv ${folder}/state.new ${folder}/state; }
case $1 in
start)
  read -r term _ <${folder}/state || term=0
  cat ${folder}/state >"$notes/found"
  term=$((term + 1))
  save
  (trap 'save; cp ${folder}/state "$notes/left"; rm /run/writer; exit' TERM; while :; do sleep 0.2; save; done) >/dev/null 2>&1 &
  echo $! >/run/writer ;;
stop) [ ! -e /run/writer ] || kill "$(cat /run/writer)"; while [ -e /run/writer ]; do sleep 0.05; done ;;
status) if [ -e /run/writer ]; then echo running; else echo stopped; fi ;;
esac
`

const nodes = (): TestNode[] => [...testbed.nodes.values()]
const others = (node: TestNode): TestNode[] => nodes().filter(one => one !== node)
const inFolder = (node: TestNode, name: string): string | undefined => peek(onDisk(node, `${folder}/${name}`))
const note = (node: TestNode, name: string): string => peek(join(node.host.dir, 'svc', name)) ?? ''
const parse = (state = ''): { term: number; atS: number } => {
  const [term = Number.NaN, atS = Number.NaN] = state.split(' ').map(word => Number.parseFloat(word))
  return { term, atS }
}
const termOn = (node: TestNode): number => parse(inFolder(node, 'state')).term
const stampOn = (node: TestNode): Stamp => JSON.parse(peek(onDisk(node, '/srv/.state.keep/record.json'))!).stamp
const shell = (node: TestNode, script: string): Promise<string> => runIn(node.host, ['sh', '-ec', script])

/** Waits until the group runs on one of these nodes, and returns that node. */
async function holderAmong(among: readonly TestNode[]): Promise<TestNode> {
  let found: TestNode | undefined
  await until(
    'a node that runs the group',
    limitMs,
    async () => {
      for (const node of among) {
        const now = await status(node)
        const app = now && group(now, 'app')
        if (app?.on.join() === node.name && app.resources.every(({ state }) => state === 'running')) found = node
      }
      return found !== undefined
    },
    100,
  ).catch(error => {
    throw new Error(`${error.message}\n${among.map(node => log(node).slice(-3_000)).join('\n')}`)
  })
  return found!
}

/** Waits until all nodes hear each other and have a copy of the present term. Returns the node that runs the group. */
async function settled(): Promise<TestNode> {
  const holder = await holderAmong(nodes())
  const term = termOn(holder)
  for (const node of nodes())
    await untilStatus(
      node,
      `term ${term} on ${node.name}`,
      now => termOn(node) === term && now.nodes.every(({ state }) => state === 'up'),
      limitMs,
    )
  return holder
}

/** What the holder of the key of `from` can type. Returns the output, also if the command fails. */
function withKey(from: TestNode, script: string): Promise<string> {
  const keys = join(from.configDir, 'keep')
  const ssh = `ssh -F none -i ${keys}/id_ed25519 -oUserKnownHostsFile=${keys}/known_hosts -oBatchMode=yes -oKexAlgorithms=curve25519-sha256`
  return shell(from, `export RSYNC_RSH="${ssh}"; ssh="${ssh}"; { ${script}; } </dev/null 2>&1 || true`)
}

const command = (request: NodeRequest | object, path = folder): string =>
  `tandem-keep ${createHash('sha256').update(path).digest('hex').slice(0, 16)} ${Buffer.from(JSON.stringify(request)).toString('hex')}`

const offer = (stamp: Stamp, words: string): string =>
  `rsync -rlp -e "$ssh" --rsync-path='${command({ verb: 'offer', stamp })}' ${words}`

describe('keep on three nodes', { ...needs(...forKeep), timeout: 120_000 }, () => {
  useNodes({ names: ['alpha', 'beta', 'gamma'] })
  beforeAll(async () => {
    for (const node of nodes()) {
      configure(node, files)
      writeFileSync(join(node.configDir, 'resource.d/writer'), writer, { mode: 0o755 })
    }
    await setUpKeep(testbed)
    await shell(alpha, `mkdir ${folder}; echo precious >${folder}/leases`)
    await shell(gamma, `mkdir ${folder}; echo mine >${folder}/foreign`)
    for (const node of nodes()) startDaemon(testbed, node)
  }, 120_000)

  test('a folder that keep did not create is not replaced, and status says what to do', async () => {
    const says = /copying to gamma fails: .* mv \/srv\/state \/srv\/state.old/
    const now = await untilStatus(
      alpha,
      'the problem',
      one => one.problems.some(({ text }) => says.test(text)),
      limitMs,
    )
    expect(group(now, 'app').data?.join()).toMatch(/the copy on beta is \d+ s old .*gamma has no copy/)
    expect(readdirSync(onDisk(gamma, folder))).toEqual(['foreign'])
    await shell(gamma, `mv ${folder} ${folder}.old`)
    await settled()
    expect(inFolder(gamma, 'leases')).toBe('precious\n')
  })

  test('owners, modes and links arrive, also from new and renamed subfolders after a restart of tandemd', async () => {
    const holder = await settled()
    await restartManager(testbed, holder)
    await shell(
      holder,
      `cd ${folder}; mkdir -p a/b; echo x >a/b/f; chown -R 1234:4321 a; chmod 2750 a; chmod 640 a/b/f; ln a/b/f a/hard
       ln -s /etc/passwd a/link; mkfifo pipe; perl -MIO::Socket::UNIX -e 'IO::Socket::UNIX->new(Local => "socket", Listen => 1)'`,
    )
    await until('the subfolder', limitMs, () => others(holder).every(node => inFolder(node, 'a/b/f') === 'x\n'))
    await shell(holder, `cd ${folder}; mv a c; echo y >>c/b/f`)
    expect(await keepIn(testbed, holder, 'push')).toMatch(/^(\/srv\/state: copied to \w+\n){2}$/)
    const listing = (node: TestNode) =>
      shell(node, `cd ${folder}; find c -printf '%p %M %U %G %n %l\\n' | sort; cat c/hard`)
    for (const node of others(holder)) {
      expect(await listing(node)).toBe(await listing(holder))
      expect(readdirSync(onDisk(node, folder)).filter(name => name !== 'state.new')).toEqual(['c', 'leases', 'state'])
    }
  })

  test('a planned move loses nothing', async () => {
    const from = await settled()
    const to = others(from)[0]!
    expect((await type(from, 'move', 'app', '--to', to.name)).code).toBe(0)
    await holderAmong([to])
    expect(note(to, 'found')).toBe(note(from, 'left'))
    expect(log(to)).not.toContain('starts with the newer copy')
  })

  const kills = rounds({ short: 1, long: 100 })
  test(
    `after each kill (${kills}) the next node starts with what was copied, and a returning node overwrites nothing`,
    async () => {
      const random = seeded('kills with keep')
      const agesS: number[] = []
      for (let round = 0; round < kills; round++) {
        const victim = await settled()
        const term = termOn(victim)
        const writtenAtS = parse(inFolder(victim, 'state')).atS
        await until('the present state on the other nodes', limitMs, () =>
          others(victim).every(node => parse(inFolder(node, 'state')).atS >= writtenAtS),
        )
        await sleep(random() * (isLong ? 3_000 : 1_000))
        // The time is read between the cut and the kill: on a busy machine, cutting the cables takes a while.
        await testbed.cut(victim.name)
        const diedAtS = Number.parseFloat(readFileSync('/proc/uptime', 'utf8'))
        signal(victim.host.power!.init, 'SIGKILL')
        await powerLoss(testbed, victim)
        const successor = await holderAmong(others(victim))
        const found = parse(note(successor, 'found'))
        expect(found.term).toBe(term)
        expect(found.atS).toBeGreaterThanOrEqual(writtenAtS)
        agesS.push(diedAtS - found.atS)

        // Before its daemon runs, the returning node offers its old folder, as a node would that was only frozen.
        const third = others(victim).find(node => node !== successor)!
        await until('the new term on the third node', limitMs, () => termOn(third) === term + 1)
        await switchOn(testbed)
        await bootKeepHost(testbed, victim)
        const old = { ...stampOn(victim), number: 1_000_000 }
        const answers = await Promise.all(
          [successor, third].map(({ name }) => withKey(victim, offer(old, `${folder}/ ${name}::copy/`))),
        )
        expect(answers).toEqual([expect.stringContaining('runs app too'), expect.stringContaining('has a newer copy')])
        startDaemon(testbed, victim)
        await settled()
        expect(nodes().map(termOn)).toEqual([term + 1, term + 1, term + 1])
        if (isLong) console.log(`kill ${round + 1}: ${victim.name}, state ${agesS.at(-1)!.toFixed(2)} s old`)
      }
      // The age is only measured, because it grows with the load. test/agents/keep/peers.test.ts checks the pace of the copies.
      agesS.sort((a, b) => a - b)
      console.log(
        `keep: ${kills} kills; age of the state: median ${agesS[kills >> 1]!.toFixed(2)} s, worst ${agesS.at(-1)!.toFixed(2)} s`,
      )
    },
    60_000 + kills * 60_000,
  )

  test('a folder that was emptied by mistake is brought back on one node, and the group starts with it on another', async () => {
    const holder = await settled()
    const helper = others(holder)[0]!
    await shell(holder, `rm -rf ${folder}/*`)
    await until('the mistake on all nodes', limitMs, () => nodes().every(node => !inFolder(node, 'leases')))
    await expect(keepIn(testbed, helper, 'restore', folder, 'hourly')).rejects.toThrow('first type: tandem stop app')
    expect((await type(holder, 'stop', 'app')).code).toBe(0)
    const list = await keepIn(testbed, helper, 'list')
    expect(list).toMatch(/\n {2}hourly +\d+ (s|min) +\d .*\n( {2}hourly.1 .*\n)? {2}daily /)
    await keepIn(testbed, helper, 'restore', folder, 'hourly')
    expect((await type(holder, 'start', 'app')).code).toBe(0)
    await until('the files on all nodes', limitMs, () =>
      nodes().every(node => inFolder(node, 'leases') === 'precious\n'),
    )
    expect(log(holder)).toContain(`starts with the newer copy from ${helper.name}`)
  })

  test('the key can do nothing but deliver copies', async () => {
    const from = await settled()
    expect((await type(from, 'stop', 'app')).code).toBe(0)
    const target = others(from)[0]!
    const { name } = target
    const stamp = { ...stampOn(from), number: 2_000_000 }
    const outside = onDisk(target, '/srv/outside')
    mkdirSync(outside)
    writeFileSync(join(outside, 'secret'), 'secret')
    await shell(
      from,
      'mkdir -p /srv/evil /srv/loot; ln -s /srv/outside /srv/evil/door; cp /bin/true /srv/evil/suid; chmod 6755 /srv/evil/suid; echo x >/srv/x',
    )
    const onlyCopies = 'can only deliver copies'
    const attempts = [
      [`$ssh ${name} touch /srv/outside/shell`, onlyCopies],
      [`$ssh -tt ${name}`, 'PTY allocation request failed'],
      [`$ssh -W 127.0.0.1:22 ${name}`, 'administratively prohibited'],
      [`$ssh ${name} '${command({ verb: 'state', from: from.name })}; touch /srv/outside/shell'`, onlyCopies],
      [`rsync ${name}:/srv/outside/secret /srv/loot/`, onlyCopies],
      [`$ssh ${name} ${command({ verb: 'restore', copy: 'daily' })}`, onlyCopies],
      [`$ssh ${name} ${command({ verb: 'send', to: 'attacker' })}`, 'attacker is not a node of app'],
      [`$ssh ${name} ${command({ verb: 'offer', stamp }, '/srv/outside')}`, 'does not name this folder'],
    ] as const
    const outputs = await Promise.all(attempts.map(([script]) => withKey(from, script)))
    expect(outputs).toEqual(attempts.map(([, says]) => expect.stringContaining(says)))

    // These offers are accepted, so rsync runs on the target.
    expect(await withKey(from, offer(stamp, `${name}::copy/ /srv/loot/`))).toContain('module is write only')
    for (const option of ['-D', '-X'])
      expect(await withKey(from, offer(stamp, `${option} /dev/null ${name}::copy/`))).toContain('configured to refuse')
    const escapes = [`/srv/evil/ ${name}::copy/`, `/srv/x ${name}::copy/door/`, `/srv/x ${name}::copy/../../outside/`]
    await withKey(from, escapes.map(words => `${offer(stamp, words)} || true`).join('; '))
    expect(await shell(target, 'cd /srv/.state.keep/incoming; readlink door; stat -c %a suid')).toBe(
      '/srv/outside\n755\n',
    )
    expect(readdirSync(outside)).toEqual(['secret'])
    expect(readdirSync(onDisk(from, '/srv/loot'))).toEqual([])
    // No offer was committed, so the folder is unchanged.
    expect(existsSync(onDisk(target, `${folder}/suid`))).toBe(false)
    rmSync(outside, { recursive: true })
  })
})

describe('keep beside the release before', { ...needs(...forKeep, history(latestRelease)), timeout: 300_000 }, () => {
  useNodes()

  test('changes and moves arrive in both directions', async () => {
    for (const node of nodes()) {
      configure(node, { ...files, haCf: files.haCf.replace(' gamma', '') })
      writeFileSync(join(node.configDir, 'resource.d/writer'), writer, { mode: 0o755 })
    }
    await setUpKeep(testbed)
    await shell(alpha, `mkdir -p ${folder}/0; echo precious >${folder}/0/leases`)
    startDaemon(withRelease(testbed, latestRelease), beta)
    startDaemon(testbed, alpha)
    for (const [at, from] of [alpha, beta].entries()) {
      const to = others(from)[0]!
      expect(await settled()).toBe(from)
      await shell(from, `mv ${folder}/${at} ${folder}/${at + 1}`)
      await until('the renamed folder', limitMs, () => inFolder(to, `${at + 1}/leases`) === 'precious\n')
      await until('the order', limitMs, async () => (await type(alpha, 'move', 'app', '--to', to.name)).code === 0, 500)
      await holderAmong([to])
      expect(note(to, 'found')).toBe(note(from, 'left'))
      expect(inFolder(to, `${at}/leases`)).toBeUndefined()
    }
  })
})
