/** Runs client.pl, and finds the outage in the pages that it got. */

import { realtime } from '../../test/hosts/observer.ts'
import { endInput, inNetwork, startReady } from '../../test/hosts/place.ts'
import type { Testbed } from '../../test/hosts/testbed.ts'

export interface Page {
  readonly atMs: number
  readonly host: string
}

export interface Client {
  /** Oldest first. */
  readonly pages: readonly Page[]
  close(): Promise<void>
}

export async function startClient(root: string, testbed: Testbed, address: string): Promise<Client> {
  const argv = inNetwork(testbed.client, ['perl', `${root}/bench/products/client.pl`, address])
  const started = await startReady([...(await realtime()), ...argv])
  const pages: Page[] = []
  started.lines.on('line', line => {
    const [at, host = ''] = line.split(' ')
    pages.push({ atMs: Number(at), host })
  })
  return { pages, close: () => endInput(started.process) }
}

/** From the last page of the host that crashed to the first page of another one. Undefined while there is no such page. */
export function outageMs(pages: readonly Page[], crashed: string): number | undefined {
  const last = pages.findLastIndex(({ host }) => host === crashed)
  const [before, after] = [pages[last], pages[last + 1]]
  return before && after && after.atMs - before.atMs
}

/** The longest time without a page of any host, from the last page before `fromMs` until `untilMs`. */
export function longestGapMs(pages: readonly Page[], fromMs: number, untilMs: number): number {
  const first = pages.findLastIndex(({ atMs }) => atMs <= fromMs)
  const times = [...pages.slice(Math.max(0, first)).map(({ atMs }) => atMs), untilMs]
  return Math.max(0, ...times.slice(1).map((atMs, before) => atMs - times[before]!))
}
