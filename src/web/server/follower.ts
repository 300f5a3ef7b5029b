/**
 * Follows tandemd for all clients together. At most one request is open, and there is a pause after each answer. So a thousand
 * clients cause the same work in tandemd as one, and no client causes none.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import type { Overview } from '../../protocol/overview.ts'
import type { Update } from '../../protocol/update.ts'
import type { AskDaemon } from './askDaemon.ts'

export interface Follower {
  /** The present state. */
  now(): Promise<Update>
  /** Calls `take` with the present state, and then at least every few seconds. Returns a function that ends this. */
  subscribe(take: (update: Update) => void): () => void
}

/** After a single request the follower goes on for this time, so that the next one is answered from memory. */
const lingerMs = 1_000
const retryMs = 500

/** The status of more groups costs tandemd more time, so the pause grows with them. */
const pauseAfter = (update: Update): number =>
  'overview' in update ? Math.min(1_000, 30 + 4 * update.overview.status.groups.length) : retryMs

export function newFollower(ask: AskDaemon): Follower {
  const takers = new Set<(update: Update) => void>()
  /** Undefined unless the follower runs, because an older update could be wrong. */
  let latest: Update | undefined
  let first: Promise<Update> | undefined
  let wantedAtMs = 0

  async function read(): Promise<Update> {
    const after = latest !== undefined && 'overview' in latest ? { after: latest.overview.revision } : {}
    const asked = await ask<Overview>({ verb: 'overview', ...after })
    latest = 'value' in asked ? { overview: asked.value } : asked
    for (const take of takers) take(latest)
    return latest
  }

  async function follow(update: Update): Promise<void> {
    for (let last = update; ; last = await read()) {
      await sleep(pauseAfter(last))
      if (takers.size === 0 && performance.now() - wantedAtMs > lingerMs) break
    }
    latest = undefined
    first = undefined
  }

  function start(): Promise<Update> {
    wantedAtMs = performance.now()
    if (first !== undefined) return first
    first = read()
    void first.then(follow)
    return first
  }

  return {
    async now() {
      const update = await start()
      return latest ?? update
    },
    subscribe(take) {
      takers.add(take)
      if (latest !== undefined) take(latest)
      void start()
      return () => void takers.delete(take)
    },
  }
}
