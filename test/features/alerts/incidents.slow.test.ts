/** Which messages people get: alpha watches web, which runs here, and db, which runs on beta. */
import { describe, expect, test } from 'vitest'
import type { DataReport } from '../../../src/agents/base/agent.ts'
import type { AlertWay } from '../../../src/config/settings.ts'
import { statusOf } from '../../../src/daemon/status/status.ts'
import { newWatch, overAfterMs } from '../../../src/features/alerts/incidents.ts'
import { conditionsOf } from '../../../src/features/alerts/message.ts'
import { programFor } from '../../../src/features/alerts/send.ts'
import { newRecorder, newStamp } from '../../../src/features/history/recorder.ts'
import { ownAlertOf, rows } from '../../../src/protocol/findings.ts'
import type { Finding, LinkStatus } from '../../../src/protocol/status.ts'
import { beta, type Core, db, newCore, web } from '../../daemon/cores.ts'

const link = (name: string, state: LinkStatus['state']): LinkStatus => ({
  name,
  state,
  received: 9,
  lost: 0,
  longestGapS: 1,
})

interface Watched {
  readonly core: Core
  links: readonly LinkStatus[]
  /** What the last test of the power switch of beta has found. */
  fence: readonly Finding[]
  /** What the database of web reports. */
  data?: Partial<DataReport> | undefined
  /** Further problems of the status of alpha. */
  problems: readonly Finding[]
  /** How far the clock of the alerts is ahead of that of the core. */
  aheadMs: number
  /** Subjects of the messages since the last call, with the node that has to send each. */
  told(): readonly string[]
  readonly bodies: string[]
}

/** Watches the cluster as the manager does. */
function watch(): Watched {
  const core = newCore()
  const own = newWatch()
  const recorder = newRecorder(
    newStamp('alpha', 'boot', () => new Date(0)),
    own.add,
  )
  let read = 0
  const watched: Watched = {
    core,
    links: [link('bcast eth0', 'up'), link('bcast eth1', 'up')],
    fence: [],
    aheadMs: 0,
    problems: [],
    bodies: [],
    told() {
      const c = core.cluster()
      for (const effect of core.effects.slice(read))
        if (effect.type === 'note') recorder.noted(effect.note, c, core.nowMs())
      read = core.effects.length
      const status = statusOf(c, {
        version: '1',
        clusterName: 'lab',
        time: new Date(0),
        nowMs: core.nowMs(),
        beat: { pid: 7, state: 'up', realtime: true, lateMaxMs: 0, pauses: 0, refused: {} },
        links: () => watched.links,
        hearing: undefined,
        closedLinks: [],
        ears: { listening: [], refused: {}, device: 'eth0', port: 694 },
        troubles: [],
        outside: [],
        leaseS: () => undefined,
        lowestLeaseS: undefined,
        sinceMs: () => undefined,
        formerOwner: () => undefined,
        standing: watched.problems,
        diskWhy: undefined,
        told: new Map(watched.data && [['mysqlrole', { group: web, lines: [], problems: [], ...watched.data }]]),
      })
      const nodes = status.nodes.map(node =>
        node.here ? node : { ...node, fence: { switches: [], problems: watched.fence } },
      )
      const news = own.look(c, { ...status, nodes }, core.nowMs() + watched.aheadMs, 'now')
      watched.bodies.push(...news.map(({ body }) => body))
      return news.map(({ by, subject }) => `${by}: ${subject}`)
    },
  }
  core.obey()
  core.hear()
  core.obey()
  core.hear()
  expect(watched.told()).toEqual([])
  return watched
}

/** beta goes on sending heartbeats. */
function pass(watched: Watched, ms: number, claims: Parameters<Core['hear']>[0] = {}): readonly string[] {
  const told: string[] = []
  for (const endMs = watched.core.nowMs() + ms; watched.core.nowMs() < endMs;) {
    watched.core.hear(claims)
    watched.core.obey()
    watched.core.hear(claims)
    told.push(...watched.told())
  }
  return told
}

/** Time passes in which the core learns nothing new. */
const idle = (watched: Watched, ms: number): readonly string[] =>
  Array.from({ length: ms / 10_000 }).flatMap(() => {
    watched.aheadMs += 10_000
    return watched.told()
  })

describe('a node dies', () => {
  test('one message says where its groups run now, and that no other node is left', () => {
    const watched = watch()
    watched.core.silence(11_000)
    expect(watched.told()).toEqual([]) // db is being started
    watched.core.obey()
    expect(watched.told()).toEqual(['alpha: db runs on alpha (beta died)'])
    expect(watched.bodies[0]).toMatchInlineSnapshot(`
      "What happened (now):
        db runs on alpha (beta died)
        beta died: no heartbeat for 11 s, longer than deadtime (10 s)

      Now:
        web runs on alpha
        db runs on alpha

      If another node fails:
        if alpha dies now: web would NOT start elsewhere (beta is dead)
        if alpha dies now: db would NOT start elsewhere (beta is dead)

      What to do:
        switch beta on, or repair the network to it; or, if it runs, type there: systemctl start tandemd; if a new machine takes its place, type: tandem node replace beta
        to see more, type on alpha: tandem status
      "
    `)
    watched.core.silence(120_000)
    expect(watched.told()).toEqual([])
  })

  test('when it has been back for five minutes, one message says so', () => {
    const watched = watch()
    watched.core.silence(11_000)
    watched.core.obey()
    watched.told()
    expect(pass(watched, overAfterMs - 2_000)).toEqual([])
    expect(pass(watched, 10_000)).toEqual(['alpha: beta is back'])
  })

  test('a node that comes and goes all the time leads to one message', () => {
    const watched = watch()
    const told: string[] = []
    for (let i = 0; i < 41; i++) {
      watched.core.silence(11_000)
      watched.core.obey()
      told.push(...watched.told(), ...pass(watched, 30_000))
    }
    expect(told).toEqual(['alpha: db runs on alpha (beta died)'])
  })
})

/** No heartbeat arrives. */
function wait(watched: Watched, ms: number): readonly string[] {
  return Array.from({ length: ms / 2_000 }).flatMap(() => {
    watched.core.silence(2_000)
    watched.core.obey()
    return watched.told()
  })
}

test('a node without groups is reported only when its silence has outlasted a restart', () => {
  const watched = watch()
  const { core } = watched
  core.order({ verb: 'move', group: db, to: 'alpha' })
  for (const _ of [1, 2, 3]) {
    core.hear({ db: { state: 'stopped', ...core.cluster().groups.get(db)!.assignment } })
    core.obey()
  }
  expect([watched.told(), core.cluster().groups.get(db)!.run.up]).toEqual([[], 1])
  expect([wait(watched, 10_000), core.cluster().members.peers.get(beta)!.health]).toEqual([[], 'dead'])
  expect(wait(watched, 2_000)).toEqual(['alpha: beta died'])
})

describe('a node is shut down', () => {
  function shutDown(standby = false): Watched {
    const watched = watch()
    watched.core.hear({ [db]: { state: 'stopped' } }, { leaving: true, left: true, standby })
    watched.core.obey()
    return watched
  }

  test('and is back within a minute: there is no message', () => {
    const watched = shutDown()
    expect(wait(watched, 56_000)).toEqual([])
    watched.core.hear({}, {}, 4)
    expect(watched.told()).toEqual([])
  })

  test('and stays off: one message says so, and another one when it is back', () => {
    const watched = shutDown()
    expect(wait(watched, 70_000)).toEqual(['alpha: beta is shut down'])
    expect(watched.bodies[0]).toMatch(/web would NOT start elsewhere[\s\S]*systemctl start tandemd/)
    expect(idle(watched, 30 * 60_000)).toEqual([])
    const told = Array.from({ length: 320 }).flatMap(() => {
      watched.core.hear({}, {}, 4)
      watched.core.obey()
      return watched.told()
    })
    expect(told).toEqual(['alpha: beta is back'])
  })

  test('in standby: the message waits for 20 minutes', () => {
    const watched = shutDown(true)
    expect(idle(watched, 19 * 60_000)).toEqual([])
    expect(idle(watched, 2 * 60_000)).toEqual(['alpha: beta is shut down'])
  })
})

describe('an error of the status', () => {
  const error = (code: string): Finding => ({ level: 'error', code, text: `text of ${code}`, fix: 'mend it' })
  const withAlert = Object.keys(rows).filter(ownAlertOf)

  test.each([...withAlert, 'UNHEARD-OF'])('%s: one message if it lasts, and one when it is over', code => {
    const watched = watch()
    watched.problems = [error(code)]
    expect(idle(watched, 12 * 60_000)).toHaveLength(1)
    expect(watched.bodies[0]).toContain(`text of ${code}`)
    watched.problems = []
    expect(idle(watched, overAfterMs + 10_000)).toHaveLength(1)
    expect(watched.bodies[1]).not.toContain(`text of ${code}`)
  })

  test('is told with its advice, unless it passes within a minute or is a warning', () => {
    const watched = watch()
    watched.problems = [error('PING'), { ...error('DRBD'), level: 'warning' }]
    expect(pass(watched, 50_000)).toEqual([])
    expect(pass(watched, 20_000)).toEqual(['alpha: alpha reports a silent ping node'])
    expect(watched.bodies[0]).toMatch(/ping node: text of PING\n[\s\S]*mend it/)
    expect(watched.bodies[0]).not.toContain('DRBD')
    watched.problems = []
    expect(pass(watched, overAfterMs + 5_000)).toEqual(['alpha: alpha no longer reports a silent ping node'])
  })

  test('gets no second message if another one tells of its effect, and its own if it outlasts that', () => {
    const watched = watch()
    watched.problems = [error('DATA')]
    const unready = { [web]: { unready: true } }
    expect(pass(watched, 10 * 60_000, unready)).toEqual(['alpha: web cannot fail over to another node'])
    expect(pass(watched, 50_000)).toEqual([])
    expect(pass(watched, 20_000)).toEqual(['alpha: alpha reports a fault of a database'])
  })

  test('is not called over while another message hides it', () => {
    const watched = watch()
    watched.problems = [error('DATA')]
    expect(pass(watched, 70_000)).toHaveLength(1)
    const told = [...pass(watched, 10 * 60_000, { [web]: { unready: true } }), ...pass(watched, 10 * 60_000)]
    expect(told).toEqual(['alpha: web cannot fail over to another node', 'alpha: web can fail over again'])
  })

  test('of a resource waits for 20 minutes during planned work', () => {
    const watched = watch()
    watched.core.order({ verb: 'maintenance-on', group: web, forMs: 120 * 60_000 })
    watched.problems = [error('ADDRESS')]
    expect(pass(watched, 19 * 60_000).join()).not.toContain('address')
    expect(pass(watched, 2 * 60_000)).toEqual(['alpha: alpha reports a fault of a service address'])
  })

  test.each([
    ['beta', 1],
    ['aleph', 0],
  ])('that %s has too is told by the node with the first name', (other, count) => {
    const watched = watch()
    const c = watched.core.cluster()
    const named = { ...c, config: { ...c.config, nodes: ['alpha', other].sort() } }
    const status = { groups: [], nodes: [], problems: [error('PING')] }
    const own = newWatch()
    const look = (atMs: number, codes: string[]) => own.look(named, status, atMs, 'now', () => codes)
    expect([0, 70_000].flatMap(atMs => look(atMs, ['PING']))).toHaveLength(count)
    expect([80_000, 130_000].flatMap(atMs => look(atMs, ['DATA']))).toEqual([])
    expect(look(140_000, ['DATA'])).toHaveLength(1 - count)
  })

  test('goes out although it begins together with something that the other node has to tell', () => {
    const watched = watch()
    watched.problems = [error('PING')]
    const epoch = { counter: 3, minter: beta }
    const assignment = { owner: beta, epoch, by: 'policy', because: 'ping-lost' } as const
    pass(watched, 4_000, { [web]: { assignment, state: 'stopped' } })
    expect(pass(watched, 70_000, { [web]: { assignment, state: 'running' } })).toEqual([
      'beta: web runs on beta (alpha reached fewer ping nodes than beta)',
      'alpha: alpha reports a silent ping node',
    ])
  })
})

test('the node that sends the messages also tells that it is unhealthy itself', () => {
  const watched = watch()
  watched.core.fillDisk()
  watched.core.post({ type: 'not-saved', why: 'ENOSPC' })
  watched.problems = [{ level: 'error', code: 'ROOM', text: 'the disk is full' }]
  expect(pass(watched, 3 * 60_000)).toEqual(['alpha: alpha is unhealthy'])
})

describe('only redundancy is lost', () => {
  test('the other node could not start a group', () => {
    const watched = watch()
    expect(pass(watched, 50_000, { [web]: { unready: true } })).toEqual([])
    expect(pass(watched, 20_000, { [web]: { unready: true } })).toEqual(['alpha: web cannot fail over to another node'])
    expect(pass(watched, overAfterMs + 5_000)).toEqual(['alpha: web can fail over again'])
  })

  test('a link that is dead only towards the node with the later name is told by that node', () => {
    const c = watch().core.cluster()
    const named = { ...c, config: { ...c.config, nodes: ['aleph', 'alpha'] } }
    const nodes = [{ name: 'aleph', state: 'up', links: [link('bcast eth1', 'dead')] }]
    const by = (codes: string[]) => conditionsOf(named, { groups: [], nodes, problems: [] }, [], 0, () => codes)[0]!.by
    expect([by([]), by(['LINK'])]).toEqual(['alpha', 'aleph'])
  })

  test('one of two links is dead', () => {
    const watched = watch()
    watched.links = [link('bcast eth0', 'up'), link('bcast eth1', 'dead')]
    expect(pass(watched, 70_000)).toEqual(['alpha: the heartbeat link bcast eth1 between alpha and beta is dead'])
    watched.links = [link('bcast eth0', 'up'), link('bcast eth1', 'up')]
    expect(pass(watched, overAfterMs + 5_000)).toEqual([
      'alpha: the heartbeat link bcast eth1 between alpha and beta works again',
    ])
  })
})

describe('the power switch of beta', () => {
  const silent: Finding = { level: 'error', code: 'FENCE', text: 'it does not answer', fix: 'check the device' }

  test('has failed one test: there is no message', () => {
    const watched = watch()
    watched.fence = [silent]
    expect(pass(watched, 45_000)).toEqual([])
    watched.fence = []
    expect(pass(watched, 20 * 60_000)).toEqual([])
  })

  test('has said off for a node that runs: the message does not wait for another test', () => {
    const watched = watch()
    watched.fence = [{ ...silent, code: 'NOT_OFF' }]
    expect(pass(watched, 45_000)).toEqual(['alpha: the power switch of beta is out of order'])
  })

  test('fails all tests: one message says so, and another one when it works again', () => {
    const watched = watch()
    watched.fence = [silent]
    expect(pass(watched, 60 * 60_000)).toEqual(['alpha: the power switch of beta is out of order'])
    expect(watched.bodies[0]).toMatch(/is out of order: it does not answer\n(.*\n)* {2}check the device/)
    watched.fence = []
    expect(pass(watched, overAfterMs + 5_000)).toEqual(['alpha: the power switch of beta works again'])
  })
})

test('beta is silent while fail-over is suspended: there is a message only if it does not come back', () => {
  const watched = watch()
  watched.core.order({ verb: 'disarm', forMs: 60 * 60_000 })
  pass(watched, 2_000)
  watched.core.silence(60_000)
  expect(watched.told().filter(text => text.includes('beta died'))).toEqual([])
  watched.core.silence(20 * 60_000)
  expect(watched.told().join()).toMatch(/beta (died|is unreachable)/)
})

test('commits that wait are told with their cause, and the pause of a backup is not', () => {
  const watched = watch()
  watched.data = { waits: [{ node: 'beta', who: 'replication', cause: 'pause', seconds: 9 }] }
  expect(pass(watched, 5 * 60_000)).toEqual([])
  watched.data = {
    waits: [{ node: 'alpha', who: 'commits', cause: 'disk-space', seconds: 9 }],
    problems: [{ code: 'COMMITS-WAIT', text: 'alpha: commits wait for room on a disk', fix: 'make room there' }],
  }
  expect(pass(watched, 30_000)).toEqual(['alpha: web cannot commit'])
  expect(watched.bodies[0]).toMatch(/commits wait for room on a disk[\s\S]*make room there/)
  watched.data = undefined
  expect(pass(watched, overAfterMs + 5_000)).toEqual(['alpha: web commits again on alpha'])
})

test('a group that no node can start is down', () => {
  const watched = watch()
  watched.core.post({ type: 'resource-failed', group: web, at: 1, why: 'exit code 7' })
  for (let i = 0; i < 40; i++) {
    watched.core.obey()
    watched.core.post({ type: 'resource-failed', group: web, at: 1, why: 'exit code 7' })
    watched.core.hear({ [web]: { failed: true } })
  }
  expect(watched.told()).toEqual(['alpha: web runs only in part on alpha'])
  expect(watched.bodies[0]).toContain('tandem clear web')
})

test('the node that has decided a move reports it', () => {
  const watched = watch()
  const epoch = { counter: 3, minter: beta }
  const assignment = { owner: beta, epoch, by: 'policy', because: 'ping-lost' } as const
  expect(pass(watched, 4_000, { [web]: { assignment, state: 'stopped' } })).toEqual([]) // web is being stopped here
  const told = pass(watched, 10_000, { [web]: { assignment, state: 'running' } })
  expect(told).toEqual(['beta: web runs on beta (alpha reached fewer ping nodes than beta)'])
})

test('a group ran on both nodes, if only for a moment', () => {
  const watched = watch()
  const told = [...pass(watched, 2_000, { [web]: { state: 'running' } }), ...pass(watched, 10_000)]
  expect(told).toEqual(['alpha: web ran on alpha and beta at the same time'])
  expect(watched.bodies[0]).toContain('check the data of web')
})

test('the end of a long maintenance is announced ten minutes before', () => {
  const watched = watch()
  watched.core.order({ verb: 'maintenance-on', group: web, forMs: 32 * 60_000 })
  expect(pass(watched, 21 * 60_000)).toEqual([])
  expect(pass(watched, 2 * 60_000)).toEqual(['alpha: the maintenance of web ends in 10 min'])
  expect(pass(watched, 60_000)).toEqual([])
})

describe('what the programs get', () => {
  const message = {
    id: '1.2.3',
    type: 'up',
    subject: 'beta is\nBcc: all@example.com back',
    body: 'What happened\n',
    atMs: 1_000_000,
    about: ['beta'],
  } as const
  const programOf = (way: AlertWay) =>
    programFor(way, message, { node: 'alpha', clusterName: 'shop', nodes: ['alpha', 'beta'] })

  test('sendmail gets a mail, in which no text can add a header', () => {
    const { file, args, input } = programOf({ kind: 'mail', to: ['ops@example.com', 'root'] })
    expect([file, ...args]).toEqual(['/usr/sbin/sendmail', '-i', 'ops@example.com', 'root'])
    expect(input!.split('\n').slice(0, 4)).toEqual([
      'To: ops@example.com, root',
      'Subject: tandem: beta is Bcc: all@example.com back',
      'Date: Thu, 01 Jan 1970 00:16:40 +0000',
      'Message-ID: <1.2.3@alpha>',
    ])
  })

  test('alert scripts of mon get its arguments, with -u for a recovery', () => {
    const { args, input } = programOf({ kind: 'mon', program: '/x/file.alert', args: ['-d', '/var/log', 'mon'] })
    const usual = ['-s', 'beta', '-g', 'shop', '-h', 'alpha beta', '-t', '1000', '-l', '0']
    expect(args).toEqual([...usual, '-u', '-d', '/var/log', 'mon'])
    expect(input).toBe('tandem: beta is Bcc: all@example.com back\n\nWhat happened\n')
  })
})
