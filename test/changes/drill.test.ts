/** `tandem drill` with real daemons: the other node really takes over, the groups come back, and no group ever runs twice. */
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest'
import { ask } from '../../src/cli/frame/client.ts'
import type { DrillRecord } from '../../src/protocol/drill.ts'
import { metricsText } from '../../src/views/metrics.ts'
import { type as typeWords } from '../cli/fake.ts'
import { spawnIn } from '../hosts/host.ts'
import {
  behave,
  clean,
  configure,
  ended,
  type Files,
  log,
  logFromNow,
  misbehave,
  openNodes,
  patienceMs,
  peer,
  pidOf,
  powerLoss,
  runIn,
  runs,
  serves,
  startDaemon,
  startNodes,
  status,
  switchOn,
  type TestNode,
  type,
  until,
  untilStatus,
  well,
} from '../integration/nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from '../integration/useNodes.ts'
import { needs } from '../needs.ts'
import { rounds } from '../size.ts'

let twice = 0
let watcher: NodeJS.Timeout

const deadtimeS = 3
const times = `keepalive 200ms\nwarntime 1500ms\ndeadtime ${deadtimeS}\ninitdead 10\nauto_failback off\n`
const pair = `${times}ucast eth0 10.77.0.1\nucast eth0 10.77.0.2\nnode alpha beta\n`
const haresources = 'alpha name=web 10.77.0.100/24/eth0 svc::web\n'

async function start(files: Files): Promise<void> {
  await clean(testbed)
  await switchOn(testbed)
  await startNodes(testbed, [alpha, beta], { haresources, ...files })
}

const lastDrill = async (node: TestNode): Promise<DrillRecord | undefined> => (await status(node))?.drills?.last

async function expectAsBefore(): Promise<void> {
  for (const node of [alpha, beta])
    await untilStatus(node, 'the old state', now => well(now) && runs('web', 'alpha')(now), 30_000)
  const ofLease = /table (inet|arp) tandem\n/g
  expect((await runIn(alpha.host, ['nft', 'list', 'tables'])).replace(ofLease, '')).toBe('')
}

/** Starts a drill without a terminal that waits for it, and returns when alpha is silent. */
async function untilSilent(): Promise<void> {
  const logged = logFromNow(alpha)
  await ask(alpha.runDir, { verb: 'drill', step: 'run', kind: 'network' }, { timeoutMs: 200 })
  await until('the silence', patienceMs, () => logged().includes('drill: alpha: silent'))
}

describe('tandem drill', needs('root', 'nftables'), () => {
  useNodes()
  beforeAll(async () => {
    // Read alpha before and after beta: a move between two reads must not look like two holders.
    const isTwice = () => serves(alpha, 'web') && serves(beta, 'web') && serves(alpha, 'web') && alpha.daemon
    watcher = setInterval(() => {
      if (isTwice()) twice += 1
    }, 5)
    await start({ haCf: pair })
  })
  afterEach(() => expect(twice, 'web ran on both nodes').toBe(0))
  afterAll(() => clearInterval(watcher))

  test('without a confirmation, or with a node in standby, it changes nothing', async () => {
    const unasked = await type(alpha, 'drill')
    expect(unasked).toMatchObject({ code: 4, err: expect.stringContaining('--yes') })
    expect(unasked.out).toContain('no service for about 3 s')
    expect(await type(alpha, 'drill', 'node')).toMatchObject({ code: 4, err: expect.stringContaining('no fence line') })
    await type(beta, 'standby')
    await untilStatus(alpha, 'the standby', now => peer(now, 'beta').standby)
    expect(await type(alpha, 'drill', '--yes')).toMatchObject({ code: 4, err: expect.stringContaining('in standby') })
    await type(beta, 'unstandby')
    expect((await type(alpha, 'drill', 'list')).out).toContain('has run no drill')
    await expectAsBefore()
  })

  test('the other node waits for deadtime, checks and takes over; the group comes back', async () => {
    for (let round = 0; round < rounds({ short: 1, long: 20 }); round += 1) {
      const logged = logFromNow(beta)
      const said = await type(alpha, 'drill', '--yes')
      expect(said, log(alpha) + logged()).toMatchObject({ code: 0, out: expect.stringContaining('drill passed') })
      const { out } = await type(beta, 'timeline', '--format', 'json', (await takeoverEvent())!)
      expect(JSON.parse(out).phases[0]).toMatchObject({ name: 'detect' })
      const [web] = (await lastDrill(alpha))!.groups
      expect(web!.phases.map(({ name }) => name)).toEqual(['stop', 'detect', 'decide', 'start', 'answer'])
      expect(web!.tookS).toBeGreaterThan(deadtimeS - 1)
      expect(web!.outageS).toBeGreaterThan(deadtimeS - 1)
      expect(web!.outageBackS).toBeLessThan(web!.outageS!)
      await expectAsBefore()
    }
    expect((await type(alpha, 'status')).out).toMatch(
      /if alpha dies now: .* \(measured \d+ \w+: running again after \d+\.\d s\)/,
    )
    expect(metricsText((await status(alpha))!)).toMatch(/tandem_drill_failover_seconds\{.*group="web".*\} \d/)
    expect((await type(alpha, 'drill', 'list')).out).toMatch(/network +passed .* web from alpha to beta/)
  }, 600_000)

  /** The identifier of the last move that beta has made because alpha was dead. */
  async function takeoverEvent(): Promise<string | undefined> {
    const reply = await ask(beta.runDir, { verb: 'records', query: { limit: 100 } }, { timeoutMs: 5_000 })
    return reply.ok ? reply.answer.records?.findLast(({ move }) => move?.rule === 'owner-dead')?.event : undefined
  }

  test('a planned move works from the node that waits', async () => {
    const said = await type(beta, 'drill', 'move', '--yes', '--json')
    const [drill] = JSON.parse(said.out).drills
    expect(drill).toMatchObject({
      result: 'passed',
      groups: [{ from: 'alpha', to: 'beta', outageS: expect.any(Number) }],
    })
    await expectAsBefore()
  })

  test('an abort undoes it, and a reload waits for that', needs('long form'), async () => {
    await untilSilent()
    expect(await type(alpha, 'reload')).toMatchObject({ code: 4, err: expect.stringContaining('a drill is running') })
    await type(alpha, 'drill', 'abort')
    await untilStatus(alpha, 'the record', now => now.drills?.last.result === 'interrupted', 30_000)
    await expectAsBefore()
  })

  test('if tandemd is killed during the silence, the next one undoes the drill', async () => {
    await untilSilent()
    process.kill(pidOf(alpha, 'tandemd')!, 'SIGKILL')
    await ended(alpha.daemon!)
    startDaemon(testbed, alpha)
    await untilStatus(alpha, 'the record', now => now.drills?.last.why === 'tandemd was restarted', 40_000)
    await expectAsBefore()
  })

  test(
    'a start that fails on the other node fails the drill, and the group comes back',
    needs('long form'),
    async () => {
      misbehave(beta, 'web.start-fails')
      const said = await type(alpha, 'drill', '--yes')
      expect(said).toMatchObject({ code: 1, out: expect.stringContaining('FAILED: web failed to start on beta') })
      await untilStatus(alpha, 'the return', runs('web', 'alpha'), patienceMs)
      expect((await type(alpha, 'status')).out).toContain('FAILED')
      behave(beta, 'web.start-fails')
      await type(beta, 'clear', 'web')
      await expectAsBefore()
    },
  )

  describe('in the long form', needs('long form'), () => {
    test('a stop that takes longer than deadtime does not make the group run twice', async () => {
      await start({ haCf: pair.replace(`deadtime ${deadtimeS}`, 'deadtime 2') })
      misbehave(alpha, 'web.stop-slow')
      expect(await type(alpha, 'drill', '--yes')).toMatchObject({ code: 0 })
      await expectAsBefore()
    })

    test('without an answer to its probe beforehand, it proves nothing', async () => {
      await start({ haCf: pair })
      const said = await type(alpha, 'drill', 'move', '--yes', '--port', '8099')
      expect(said).toMatchObject({ code: 1, out: expect.stringContaining('drill not proven') })
      await expectAsBefore()
    })

    test('a start that outlasts the silence goes on', async () => {
      await start({ haCf: pair, haresources: 'alpha name=web svc::web svc::shop 10.77.0.100/24/eth0\n' })
      misbehave(beta, 'web.start-waits')
      const drill = type(alpha, 'drill', '--yes', '--max', '6s')
      await untilStatus(beta, 'the start', now => now.groups[0]!.state === 'starting', 30_000)
      await untilStatus(beta, 'the end of the silence', now => now.nodes.every(({ state }) => state === 'up'), 60_000)
      behave(beta, 'web.start-waits')
      expect(await drill).toMatchObject({ code: 0 })
      await expectAsBefore()
    }, 120_000)

    test('Ctrl-C undoes it', async () => {
      await start({ haCf: pair })
      const onOut = (text: string, interrupt: () => void): void =>
        void (text.endsWith('alpha: silent\n') && interrupt())
      const said = await typeWords(['tandem', '--run-dir', alpha.runDir, 'drill', '--yes'], { onOut })
      expect(said).toMatchObject({ code: 1, out: expect.stringContaining('drill interrupted') })
      await expectAsBefore()
    })

    test('with --port it fails if the service does not answer on the other node', async () => {
      await start({ haCf: pair })
      const listen = (node: TestNode) => {
        const program =
          'require("net").createServer(s => s.on("error", () => {}).end()).listen(8080, () => console.log("up"))'
        spawnIn(node.host, [process.execPath, '-e', program], 'port.log')
        return until('the server', patienceMs, () =>
          readFileSync(join(node.host.dir, 'port.log'), 'utf8').includes('up'),
        )
      }
      await listen(alpha)
      const drill = () => type(alpha, 'drill', 'move', '--yes', '--port', '8080')
      expect(await drill()).toMatchObject({ code: 1, out: expect.stringContaining('the probe has no answer') })
      await expectAsBefore()
      await listen(beta)
      expect(await drill()).toMatchObject({ code: 0, out: expect.stringContaining('port 8080 of 10.77.0.100') })
    }, 120_000)

    test('with a witness, the quorum finds the node dead', async () => {
      await clean(testbed)
      const three = await openNodes(['alpha', 'beta', 'judge'])
      try {
        const haCf = `${times}bcast eth0\nnode alpha beta\nwitness judge\n`
        for (const node of three.nodes.values()) configure(node, { haCf, haresources })
        for (const node of three.nodes.values()) startDaemon(three, node)
        await untilStatus(three.node('alpha'), 'the start', well, 40_000)
        const said = await type(three.node('alpha'), 'drill', '--yes')
        expect(said).toMatchObject({ code: 0, out: expect.stringContaining('the fail-over took') })
      } finally {
        await three.close()
      }
    }, 120_000)

    test('a stop that fails ends the drill before the silence', async () => {
      await start({ haCf: pair })
      misbehave(alpha, 'web.stop-fails')
      const said = await type(alpha, 'drill', '--yes')
      expect(said).toMatchObject({ code: 1, out: expect.stringContaining('could not be stopped on alpha') })
      expect(said.out).not.toContain('alpha: silent')
      expect(serves(beta, 'web')).toBe(false)
    })

    test('on the node that waits, with a ping node and auto_failback, it fetches the group first', async () => {
      await start({ haCf: `${pair.replace('failback off', 'failback on')}ping ${await testbed.gateway()}\n` })
      expect(await type(beta, 'drill', '--yes')).toMatchObject({
        code: 0,
        out: expect.stringContaining('from beta to alpha'),
      })
      await expectAsBefore()
    })

    test('if the other node dies during the silence, the group returns', async () => {
      await start({ haCf: pair })
      await untilSilent()
      await powerLoss(testbed, beta)
      await untilStatus(alpha, 'the return', runs('web', 'alpha'), 40_000)
      await untilStatus(alpha, 'the record', now => now.drills?.last.why === 'the heartbeats of beta stopped', 40_000)
    })

    test('with fence lines the default is a move, and "node" cuts the power after a proof', async () => {
      const plug = join(testbed.dir, 'beta.off')
      const program = join(testbed.dir, 'fence_lab')
      const script = [
        '#!/bin/sh',
        'while read -r line; do export "$line"; done',
        `cd ${testbed.dir}`,
        'case $action in on | off) echo $action >$plug.order; while [ -e $plug.order ]; do sleep 0.1; done; exit 0 ;; esac',
        '[ ! -e $plug.off ] || exit 2',
      ]
      writeFileSync(program, `${script.join('\n')}\n`, { mode: 0o755 })
      await start({ haCf: `${pair}fence alpha ${program} plug=alpha\nfence beta ${program} plug=beta\n` })
      let isOver = false
      const powerSwitch = async (): Promise<void> => {
        const order = join(testbed.dir, 'beta.order')
        while (!isOver) {
          await until('an order', 300_000, () => isOver || (existsSync(order) && readFileSync(order, 'utf8') !== ''))
          if (isOver) return
          const isOff = readFileSync(order, 'utf8') === 'off\n'
          if (isOff && !existsSync(plug)) {
            await powerLoss(testbed, beta)
            rmSync(join(beta.host.dir, 'svc', 'web.up'), { force: true })
            writeFileSync(plug, '')
          } else if (!isOff && existsSync(plug)) {
            await switchOn(testbed)
            startDaemon(testbed, beta)
            rmSync(plug)
          }
          rmSync(order)
        }
      }
      const switching = powerSwitch()
      try {
        expect((await type(alpha, 'drill', '--dry-run')).out).toContain('This drill is a planned move')
        expect((await type(alpha, 'drill', 'node', '--yes')).err).toContain('tandem fence prove beta')
        expect(await type(alpha, 'fence', 'prove', 'beta', '--yes')).toMatchObject({ code: 0 })
        await expectAsBefore()
        const said = await type(alpha, 'drill', 'node', '--yes')
        expect(said).toMatchObject({ code: 0, out: expect.stringContaining('web: from beta to alpha') })
        await expectAsBefore()
      } finally {
        isOver = true
        await switching
      }
    }, 300_000)
  })
})
