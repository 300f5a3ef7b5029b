/** A rebuilt replica takes over before any new row is written, after an ordered stop or a crash of the primary. */
import { ensureOk, openPair, swapRoles, type TestPair, untilEqual, untilInSync } from './course.ts'

export interface Reseeds {
  readonly tried: number
  /** Rebuilt replicas that had the position of the primary, took over, and became the source of the former primary. */
  readonly good: number
}

/** Both servers have written, so the order in which the rebuilt server lists their transactions matters. */
export async function reseeds(count: number, print: (line: string) => void): Promise<Reseeds> {
  const pair = await openPair()
  try {
    let good = 0
    for (let nth = 1; nth <= count; nth += 1) {
      // The newest transaction comes from the server with the lower and with the higher number in turn.
      for (let moves = nth % 2; moves <= 1; moves += 1) {
        await pair.primary.server.run(`INSERT INTO app.t VALUES (${nth}, 'before')`)
        await switchOver(pair)
      }
      await pair.primary.server.run(`INSERT INTO app.t VALUES (${nth}, 'after')`)

      const { primary, replica } = pair
      const done = await replica.reseed()
      if ('why' in done) throw new Error(`reseed: ${done.why}`)
      await untilInSync(pair)
      const positions = await Promise.all(
        [primary, replica].map(({ server }) => server.value('SELECT @@gtid_binlog_pos')),
      )
      const crashed = nth % 2 === 0
      if (crashed) await primary.server.kill()
      else ensureOk(await primary.stop(), 'the stop of the source')
      await replica.tend()
      ensureOk(await replica.start(), 'the start of the rebuilt replica')
      swapRoles(pair)
      if (crashed) {
        primary.stand = 'not-held'
        await primary.server.start()
      }
      const follows = await untilInSync(pair).then(
        () => undefined,
        (error: Error) => error.message,
      )
      if (positions[0] === positions[1] && follows === undefined) good += 1
      else
        print(`${nth}, ${crashed ? 'crash' : 'ordered stop'}: ${positions.join(' and ')}; ${follows ?? 'replicates'}`)
      if (follows !== undefined) ensureOk(await pair.replica.reseed().then(() => ({ ok: true })), 'another reseed')
    }
    return { tried: count, good }
  } finally {
    await pair.agentPair.close()
  }
}

async function switchOver(pair: TestPair): Promise<void> {
  await untilInSync(pair)
  await untilEqual(pair)
  ensureOk(await pair.primary.stop(), 'the stop')
  ensureOk(await pair.replica.start(), 'the start')
  swapRoles(pair)
  await untilInSync(pair)
}
