/** A demotion while a commit waits for the replica, with fake servers. test/mysql/waitingCommits.ts has real ones. */
import { expect, test } from 'vitest'
import { demote } from '../../../../src/agents/mysql/roles/demote.ts'
import { DatabaseError } from '../../../../src/agents/mysql/sql/session.ts'
import { goodVariables, situation } from '../fixtures.ts'

async function demoteWhileWaiting({
  files = { '/run/db.pid': '77\n', '/proc/77/cmdline': '/usr/sbin/mariadbd\0' } as Record<string, string>,
  isCutOff = false,
  isReplaced = false,
}) {
  let nowMs = 0
  const [statements, killed]: [string[], string[]] = [[], []]
  const variables = Object.entries({ ...goodVariables, read_only: 'OFF' })
  async function query(text: string) {
    statements.push(text)
    if (text.startsWith('SHOW GLOBAL VAR')) return variables.map(([Variable_name, Value]) => ({ Variable_name, Value }))
    if (text.includes('PROCESSLIST')) return [{ id: 5, user: 'app', state: 'Waiting for semi-sync ACK from slave' }]
    if (text.includes('pid_file')) return [{ file: '/run/db.pid' }]
    return text.startsWith('SET GLOBAL read_only') ? new Promise(() => undefined) : []
  }
  const host = {
    clock: {
      nowMs: () => nowMs,
      after(delayMs: number, call: () => void) {
        nowMs += delayMs
        setImmediate(call)
        return () => undefined
      },
    },
    use: () => async (address: { socket?: string }) => {
      if (address.socket === undefined && !isReplaced) throw new DatabaseError('silent', 'no answer')
      return { query, close: () => undefined }
    },
    read: (path: string) => (path.startsWith('/proc/') ? files[path] : expect.unreachable(`root reads ${path}`)),
    async run({ args }: { args: string[] }) {
      if (args.at(-1) === '/run/db.pid') return { ok: true, output: files['/run/db.pid'] ?? '' }
      killed.push(args.at(-1)!)
      delete files[`/proc/${args.at(-1)}/cmdline`]
      return { ok: true }
    },
    cutOff: () => (isCutOff ? AbortSignal.abort() : new AbortController().signal),
    livedUntilMs: () => undefined,
    note: () => undefined,
  }
  const settings = { ...situation().settings, socket: '/run/db.sock', answerWithinMs: 5_000, drainTimeoutMs: 60_000 }
  const memory = { remember: async () => undefined }
  const outcome = await demote({ host, settings, memory, node: 'alpha', resource: 'mysqlrole' } as never)
  expect(statements.filter(text => text.startsWith('KILL'))).toEqual([])
  return { outcome, killed, seconds: Math.floor(nowMs / 1_000) }
}

test.for([
  ['after answer_within', {}, 5],
  ['within a second if the node is cut off', { isCutOff: true }, 0],
  ['within a second if another database accepts writes', { isReplaced: true }, 0],
] as const)('the server is killed %s', async ([, world, seconds]) => {
  expect(await demoteWhileWaiting(world)).toEqual({ outcome: { ok: true }, killed: ['77'], seconds })
})

test.for([
  ['is missing', {}],
  ['names another program', { '/run/db.pid': '1\n', '/proc/1/cmdline': '/sbin/init\0' }],
  ['has no number', { '/run/db.pid': 'self\n', '/proc/self/cmdline': 'mysqld\0' }],
] as const)('nothing is killed, and the stop fails, if pid_file %s', async ([, files]) => {
  const why = expect.stringMatching(/db\.pid does not name the process .* systemctl kill -s KILL mariadb/)
  expect(await demoteWhileWaiting({ files })).toMatchObject({ outcome: { ok: false, why }, killed: [] })
})
