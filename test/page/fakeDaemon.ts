/** Takes the place of tandemd, for states that need special hardware or many hosts, and to count the requests of the server. */

import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Overview } from '../../src/protocol/overview.ts'
import { makePageFolder } from '../../src/protocol/pageFolder.ts'
import type { GroupStatus, Status } from '../../src/protocol/status.ts'
import { readJsonLines } from '../../src/system/jsonLines.ts'
import { withVerdict } from '../../src/views/causes.ts'
import { sleep } from '../hosts/shell.ts'

/** A status of test/cli/status/stories, with the fields that the terminal does not need. */
export function story(name: string): Status {
  const status = JSON.parse(readFileSync(`test/cli/status/stories/${name}.json`, 'utf8'))
  const groups = status.groups.map((group: GroupStatus) => ({
    ...({
      line: group.resources.length > 0 ? group.resources.map(({ name }) => name) : [group.name],
      outdatedOn: [],
      couldStartOn: [],
    } as object),
    ...group,
  }))
  return judged({ ...status, groups })
}

/** With the fields that tandemd derives from the others. */
export function judged(status: Status): Status {
  const groups = status.groups.map(group => {
    const [, node, detail, afterS] = / starts on (\S+) (about (\d+) s.*)/.exec(group.ifDies) ?? []
    const [, why] = / would NOT start elsewhere (.*)/.exec(group.ifDies) ?? []
    const takeover = node
      ? { promised: true, outlook: 'starts', node, afterS: Number(afterS), detail }
      : { promised: false, ...(why && { outlook: 'barred', detail: why }) }
    return { ...group, takeover }
  })
  return withVerdict({ ...status, groups })
}

export const overviewOf = (status: Status, more: Partial<Overview> = {}): Overview => ({
  revision: 1,
  status,
  gaps: { stepS: 5, links: [] },
  records: [],
  checking: [],
  ...more,
})

export interface FakeDaemon {
  readonly runDir: string
  /** Each request so far. */
  readonly asked: unknown[]
  /** When each of them arrived. */
  readonly askedAtMs: number[]
  /** Undefined: it does not answer. */
  overview: Overview | undefined
  close(): void
}

/** @param waitMs how long it waits before an answer. With 0 it is like a tandemd with a state that changes all the time. */
export async function startFakeDaemon(waitMs: number): Promise<FakeDaemon> {
  const runDir = mkdtempSync(join(tmpdir(), 'tandem-page-'))
  const server = createServer(socket => {
    const answer = async (request: unknown): Promise<void> => {
      fake.asked.push(request)
      fake.askedAtMs.push(performance.now())
      if (waitMs > 0) await sleep(waitMs)
      if (fake.overview)
        socket.end(`${JSON.stringify({ overview: fake.overview, model: { cluster: 'shop' }, done: true })}\n`)
    }
    readJsonLines(socket, 1_000, answer, answer)
    socket.on('error', () => undefined)
  }).listen({ path: join(makePageFolder(runDir), 'monitor.sock'), readableAll: true, writableAll: true })
  const close = (): void => {
    server.close()
    rmSync(runDir, { recursive: true, force: true })
  }
  const fake: FakeDaemon = { runDir, asked: [], askedAtMs: [], overview: overviewOf(story('all-well')), close }
  await once(server, 'listening')
  return fake
}
