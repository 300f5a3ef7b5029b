import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { ask } from '../../src/cli/frame/client.ts'
import type { Status } from '../../src/protocol/status.ts'
import { says, type, withDaemon } from './fake.ts'

const story = (name: string): Status =>
  JSON.parse(readFileSync(new URL(`./status/stories/${name}.json`, import.meta.url), 'utf8'))
const daemon = (name: string) => says({ done: true, status: story(name) })
const moved = [{ group: 'web', owner: 'beta', ms: 312 }]

describe('orders', () => {
  test('print the progress, then the result', () =>
    withDaemon(
      says(
        { note: 'web: stopped on alpha' },
        { note: 'web: started on beta' },
        { done: true, code: 0, text: 'x', moved },
      ),
      async ({ runDir, asked }) => {
        const shown = await type(['tandem', 'takeover', '--run-dir', runDir])
        expect(shown).toEqual({
          code: 0,
          out: 'web: stopped on alpha\nweb: started on beta\ngroup web active on beta after 0.3 s\n',
          err: '',
        })
        expect(asked).toEqual([
          {
            verb: 'order',
            order: { verb: 'takeover', scope: 'all', user: expect.any(String) },
            wait: true,
            timeoutMs: 60_000,
          },
        ])
      },
    ))

  test.each([
    [['takeover', 'local'], { verb: 'takeover', scope: 'local' }],
    [['takeover', 'failback'], { verb: 'takeover', scope: 'failback' }],
    [['standby'], { verb: 'standby' }],
    [['standby', 'all'], { verb: 'standby' }],
    [['standby', 'local'], { verb: 'give-away', scope: 'local' }],
    [['standby', 'foreign'], { verb: 'give-away', scope: 'foreign' }],
    [['standby', 'failback'], { verb: 'give-away', scope: 'failback' }],
    [['unstandby'], { verb: 'unstandby' }],
    [['move', 'web', '--to', 'Beta'], { verb: 'move', group: 'web', to: 'beta' }],
    [
      ['move', 'web', '--to', 'beta', '--accept-stale-disk', '--reason', 'looked'],
      { verb: 'move', group: 'web', to: 'beta', accept: 'stale-disk', reason: 'looked' },
    ],
    [['clear'], { verb: 'clear' }],
    [['clear', 'web'], { verb: 'clear', group: 'web' }],
  ])('%j', (words, order) =>
    withDaemon(says({ done: true, code: 0, text: 'done so' }), async ({ runDir, asked }) => {
      const { code, out } = await type(['tandem', '--run-dir', runDir, ...words])
      expect(code).toBe(0)
      expect(out).toContain('done so')
      expect(asked).toMatchObject([{ order }])
    }),
  )

  test.each([1, 4, 5])('exit code %i is that of the daemon, with its reason', code =>
    withDaemon(says({ done: true, code, text: 'because of the weather' }), async ({ runDir }) => {
      const shown = await type(['tandem', 'takeover', '--run-dir', runDir])
      expect(shown).toEqual({ code, out: '', err: 'tandem: because of the weather\n' })
    }),
  )

  test('groups that moved before a failure are printed too', () =>
    withDaemon(says({ done: true, code: 1, text: 'db failed', moved }), async ({ runDir }) => {
      const { out, err } = await type(['tandem', 'takeover', '--run-dir', runDir])
      expect([out, err]).toEqual(['group web active on beta after 0.3 s\n', 'tandem: db failed\n'])
    }))

  test('clear prints the text of the daemon, one line for each group', () =>
    withDaemon(says({ done: true, code: 0, text: 'web cleared\ndb cleared', moved }), async ({ runDir }) => {
      expect((await type(['tandem', 'clear', '--run-dir', runDir])).out).toBe('web cleared\ndb cleared\n')
    }))

  test('short durations are in milliseconds', () =>
    withDaemon(says({ done: true, code: 0, moved: [{ ...moved[0], ms: 17.6 }] }), async ({ runDir }) => {
      expect((await type(['tandem', 'takeover', '--run-dir', runDir])).out).toContain('after 18 ms\n')
    }))

  test('--no-wait, --timeout and -q', () =>
    withDaemon(says({ note: 'n' }, { done: true, code: 0, text: 'accepted' }), async ({ runDir, asked }) => {
      expect((await type(['tandem', 'takeover', '--no-wait', '--run-dir', runDir])).out).toContain('accepted')
      expect((await type(['tandem', 'takeover', '-q', '--timeout', '1.5', '--run-dir', runDir])).out).toBe('')
      expect(asked).toMatchObject([{ wait: false }, { wait: true, timeoutMs: 1500 }])
    }))

  test('standby prints how to undo it', () =>
    withDaemon(says({ done: true, code: 0, text: '', moved }), async ({ runDir }) => {
      expect((await type(['tandem', 'standby', '--run-dir', runDir])).out).toContain('tandem unstandby')
    }))

  test('reload prints each problem with its place', () => {
    const problem = { level: 'error', code: 'HA031', text: 'no', file: 'ha.cf', line: 7, column: 2, fix: 'yes' }
    return withDaemon(says({ done: true, code: 1, text: 'kept', problems: [problem] }), async ({ runDir }) => {
      const shown = await type(['tandem', 'reload', '--run-dir', runDir])
      expect(shown).toEqual({ code: 1, out: '', err: 'ha.cf:7:2: error[HA031]: no\n    fix: yes\ntandem: kept\n' })
    })
  })
})

describe('status', () => {
  test.each([
    ['all-well', 0],
    ['beta-dead', 6],
    ['stop-failed', 6],
  ])('%s: exit code %i', (name, code) =>
    withDaemon(daemon(name), async ({ runDir }) => {
      const shown = await type(['tandem', 'status', '-v', '--run-dir', runDir], { isTty: true, env: { NO_COLOR: '1' } })
      expect(shown.code).toBe(code)
      expect(shown.out).toBe(readFileSync(new URL(`./status/stories/${name}.txt`, import.meta.url), 'utf8'))
    }),
  )

  test('--json prints the whole status', () =>
    withDaemon(daemon('beta-dead'), async ({ runDir }) => {
      const { code, out } = await type(['tandem', 'status', '--json', '--run-dir', runDir])
      expect(code).toBe(6)
      expect(JSON.parse(out)).toEqual(story('beta-dead'))
    }))

  test('of one group; for an unknown group the error lists the groups', () =>
    withDaemon(daemon('stop-failed'), async ({ runDir }) => {
      expect((await type(['tandem', 'status', 'mail', '--run-dir', runDir])).code).toBe(0)
      expect((await type(['tandem', 'status', 'db', '--run-dir', runDir])).code).toBe(6)
      const { code, err } = await type(['tandem', 'status', 'bd', '--run-dir', runDir])
      expect(code).toBe(2)
      expect(err).toContain('the groups are 10.0.0.9/24/eth0, db, mail')
    }))

  test('colours only on a terminal, and not with NO_COLOR or --no-color', () =>
    withDaemon(daemon('beta-dead'), async ({ runDir }) => {
      const words = ['tandem', 'status', '--run-dir', runDir]
      const coloured = async (more: string[], isTty: boolean, env = {}) =>
        (await type([...words, ...more], { isTty, env })).out.includes('\u001b[')
      expect(await coloured([], true)).toBe(true)
      expect(await coloured([], false)).toBe(false)
      expect(await coloured(['--no-color'], true)).toBe(false)
      expect(await coloured([], true, { NO_COLOR: '1' })).toBe(false)
    }))

  test('--watch redraws until Ctrl-C, also while the daemon is not running', async () => {
    let pages = 0
    await withDaemon(daemon('all-well'), async ({ runDir }) => {
      const shown = await type(['tandem', 'status', '--watch', '--run-dir', runDir], {
        isTty: true,
        onOut: (_, interrupt) => {
          pages += 1
          if (pages === 2) interrupt()
        },
      })
      expect(shown.code).toBe(0)
      expect(shown.out.split('\u001b[H\u001b[J').length).toBe(3)
    })
    const away = await type(['tandem', 'status', '-w', '--run-dir', '/nowhere'], {
      onOut: (_, interrupt) => interrupt(),
    })
    expect(away.code).toBe(0)
    expect(away.out).toContain('daemon not running')
  })
})

test('status --watch accepts the same words for a group as status', () =>
  withDaemon(daemon('all-well'), async ({ runDir }) => {
    const watch = (...words: string[]) =>
      type(['tandem', 'status', '--watch', '--run-dir', runDir, ...words], { onOut: (_, interrupt) => interrupt() })
    const [group] = story('all-well').groups
    expect((await watch('httpd')).out).toContain(group!.name)
    expect(JSON.parse((await watch('httpd', '--json')).out).groups).toEqual([group])
    expect(await watch('bd')).toMatchObject({ code: 2, out: '', err: expect.stringContaining('no group "bd"') })
  }))

describe('a daemon with wrong answers', () => {
  test.each([
    ['not JSON', says('HTTP/1.1 400 Bad Request'), 1, 'is not from tandemd'],
    ['a number', says(42), 1, 'is not from tandemd'],
    ['hanging up', (_: unknown, socket: { end: () => void }) => socket.end(), 1, 'closed the connection'],
    ['a status of another version', says({ done: true, status: { schema: 'tandem/status/v9' } }), 1, 'another version'],
    ['an error', says({ done: true, code: 1, text: 'no such verb' }), 1, 'no such verb'],
  ])('%s', (_, behave, code, text) =>
    withDaemon(behave, async ({ runDir }) => {
      const shown = await type(['tandem', 'status', '--run-dir', runDir])
      expect(shown.code).toBe(code)
      expect(shown.err).toContain(text)
    }),
  )

  test('no answer: time-out', () =>
    withDaemon(
      () => {},
      async ({ runDir }) => {
        const order = { verb: 'takeover', scope: 'all' } as const
        const request = { verb: 'order', order, wait: true, timeoutMs: 10 } as const
        expect(await ask(runDir, request, { timeoutMs: 50 })).toMatchObject({ ok: false, code: 5 })
      },
    ))

  test('an endless line does not fill the memory', () =>
    withDaemon(
      (_, socket) => socket.write('x'.repeat(9 * 1024 * 1024)),
      async ({ runDir }) => {
        const reply = await ask(runDir, { verb: 'status' }, { timeoutMs: 10_000 })
        expect(reply).toMatchObject({ ok: false, code: 1 })
      },
    ))

  test('no daemon: exit code 3, and how to start it', async () => {
    const { code, err } = await type(['tandem', 'takeover', '--run-dir', '/nowhere'])
    expect(code).toBe(3)
    expect(err).toBe(
      'tandem: the daemon is not running on this node (no answer at /nowhere/control.sock): start it with ' +
        '"tandemd --foreground --run-dir /nowhere", or name another folder with --run-dir\n',
    )
  })
})

describe('mistakes of a new user', () => {
  test.each([
    [['takover'], 'Did you mean takeover?'],
    [['failover'], 'tandem takeover (on the node that gets the groups)'],
    [['restart'], 'tandem stop GROUP, and then tandem start GROUP'],
    [['constructor'], "unknown command 'constructor'"],
    [['takeover', 'web'], 'one of all, local, foreign, failback'],
    [['takeover', 'web'], 'tandem move GROUP --to NODE'],
    [['migrate', 'web'], 'tandem move GROUP --to NODE'],
    [['migrate', 'web', '--to', 'beta'], 'tandem move GROUP --to NODE'],
    [['move', 'web'], "required option '--to <node>'"],
    [['move', 'web', '--to', 'beta', '--accept-two-holders'], '--accept-two-holders requires --reason TEXT'],
    [['takeover', 'local', 'foreign'], 'too many arguments'],
    [['standby', 'beta'], 'one of all, local, foreign, failback'],
    [['unstandby', 'all'], 'too many arguments'],
    [['status', 'a', 'b'], 'too many arguments'],
    [['status', '--jsn'], 'Did you mean --json?'],
    [['takeover', '--timeout', 'soon'], 'a number of seconds'],
    [['takeover', '--timeout', '0'], 'a number of seconds'],
    [['takeover', '--timeout', '1.2.3'], 'a number of seconds'],
    [['check', '--format', 'xml'], 'text, json, gcc'],
    [['status', '--run-dir'], 'argument missing'],
    [['key', 'old'], "unknown command 'old'"],
    [['maintenance', 'on', '--for', '5x'], 'Options and examples: tandem maintenance on --help'],
    [[], 'Usage: tandem'],
  ])('%j', async (words, text) => {
    const { code, out, err } = await type(['tandem', ...words])
    expect(code).toBe(2)
    expect(err).toContain(text)
    expect(out).toBe('')
  })
})

describe('commands that need no daemon', () => {
  test('--version', async () => {
    const about = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'))
    expect(await type(['tandem', '--version'])).toEqual({ code: 0, out: `tandem ${about.version}\n`, err: '' })
  })

  test.each([['--help'], ['takeover', '--help'], ['help', 'status']])(
    '%s is for stdout and names --run-dir',
    async (...words) => {
      const { code, out } = await type(['tandem', ...words])
      expect(code).toBe(0)
      expect(out).toContain('--run-dir')
    },
  )

  test('check prints the problems and returns its exit code', async () => {
    const { code, out, err } = await type(['tandem', 'check', '--config-dir', '/nowhere', '--node', 'alpha'])
    expect([code, err]).toEqual([1, ''])
    expect(out).toContain('/nowhere/ha.cf')
    const json = await type(['tandem', 'check', '--config-dir', '/nowhere', '--format', 'json'])
    expect(json.code).toBe(1)
    expect(() => JSON.parse(json.out)).not.toThrow()
  })

  test('key new prints an authkeys file with a new key each time', async () => {
    const { code, out } = await type(['tandem', 'key', 'new'])
    expect(code).toBe(0)
    expect(out).toMatch(/^auth 1\n1 sha256 [0-9a-f]{64}\n$/)
    expect((await type(['tandem', 'key', 'new'])).out).not.toBe(out)
  })
})
