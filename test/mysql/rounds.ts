/** Seeded rounds on whole nodes: a client writes, an administrator does one or two things, and then the primary crashes or moves. */
import { setTimeout as sleep } from 'node:timers/promises'
import { chance, pick, type Random } from '../../src/forecast/hosts/random.ts'
import { group, log, logFromNow, outlast, powerLoss, runs, status } from '../integration/nodeTestbed.ts'
import { seeded } from '../seed.ts'
import { acts, type Done, type Site } from './acts.ts'
import { until } from './course.ts'
import { type Member, name } from './member.ts'
import {
  longestGapMs,
  lostRows,
  openWholePair,
  reboot,
  rejoin,
  typeOk,
  typeOn,
  untilServed,
  untilSwapped,
  type WholePair,
} from './wholePair.ts'

/** The manual: `wait_limit` and two more checks, each of which may take `look_every` again on a busy host. */
const statedMs = 5_000 + 4 * 2_000
/** Both nodes have checked the databases twice since then. */
const noticedMs = 5_000

/** Returns a sentence for each broken law. */
export async function playRounds(first: number, count: number, print: (line: string) => void): Promise<string[]> {
  const broken: string[] = []
  for (let round = first; round < first + count;) {
    const site: Site = { pair: await openWholePair(), password: 'tandem-secret' }
    const say = (text: string): void => {
      if (broken.includes(`round ${round}: ${text}`)) return
      broken.push(`round ${round}: ${text}`)
      print(`! ${broken.at(-1)}`)
    }
    const endWatch = watch(site.pair, say)
    try {
      for (; round < first + count; round++)
        print(`round ${round}: ${await play(site, seeded(`round ${round}`), say, print)}`)
    } catch (error) {
      say((error as Error).message.slice(0, 600))
      for (const { node } of site.pair.members) print(log(node).split('\n').slice(-40).join('\n'))
      round++ // the next one gets a new pair
    } finally {
      await endWatch()
      await site.third?.kill()
      await site.pair.close()
    }
  }
  return broken
}

async function play(
  site: Site,
  random: Random,
  say: (text: string) => void,
  print: (line: string) => void,
): Promise<string> {
  const { pair } = site
  const [kinds, isCrash] = [Object.keys(acts), chance(random, 0.5)]
  const chosen = [pick(random, kinds), ...(chance(random, 0.6) ? [pick(random, kinds)] : [])]
  const logs = pair.members.map(({ node }) => logFromNow(node))
  const beganMs = Date.now()
  const done: Done[] = []
  // An administrator's own statement would hang behind a backup or a full disk, so those come last.
  const order = ['purge', 'extraReplica', 'password', 'longQuery', 'ddl', 'backup', 'fullDisk']
  for (const kind of order.filter(one => chosen.includes(one))) done.push(await acts[kind]!(site, random))
  const story = `${done.map(({ what }) => what).join(', ')}; ${isCrash ? 'crash' : 'move'}`
  print(`  ${story}`)
  const isBlocked = done.some(one => one.blocksClients) || /long query on the primary, DDL/.test(story)
  await outlast(
    pair.members.map(({ node }) => node),
    isBlocked ? statedMs + 2_000 : noticedMs,
  )
  if (/Running .* stop/.test(logs.map(one => one()).join())) say('Tandem has stopped the group without a fault')
  if (!isBlocked && longestGapMs(pair, beganMs) > noticedMs) say('the client has waited without a fault')
  const { length: rows } = pair.confirmed
  const endMs = Date.now()
  const outcome = await (isCrash ? crashAfter : moveAfter)(pair, done)
  const outageS = (longestGapMs(pair, endMs) / 1_000).toFixed(1)
  await mend(pair, done)
  const lost = await lostRows(pair)
  if (lost.length > 0) throw new Error(`confirmed rows are lost: ${lost.slice(0, 5)}`)
  return `${story}: ${outcome}; no service for ${outageS} s; ${rows} rows`
}

async function endAll(done: Done[]): Promise<void> {
  for (const [at, { end, ...rest }] of done.entries()) {
    await end?.()
    done[at] = rest
  }
}

async function crashAfter(pair: WholePair, done: Done[]): Promise<string> {
  const { primary, replica } = pair
  const said = await Promise.all(pair.members.map(({ node }) => status(node)))
  const isPromised = said.some(one => group(one!, name).takeover?.promised)
  await powerLoss(pair.testbed, primary.node)
  if (isPromised) {
    await untilSwapped(pair)
    return 'promised, and taken over'
  }
  await until(
    'the verdict of the replica',
    async () => {
      const now = await status(replica.node)
      return (
        now !== undefined &&
        (runs(name, replica.node.name)(now) ||
          group(now, name).failedOn.length > 0 ||
          group(now, name).state === 'blocked')
      )
    },
    200_000,
  )
  await endAll(done)
  await reboot(pair, primary)
  const runner = await until(
    'the group on any node',
    async () => {
      const now = await status(replica.node)
      return now && pair.members.find(({ node }) => runs(name, node.name)(now))
    },
    300_000,
  )
  if (runner === replica) await untilSwapped(pair)
  await untilServed(pair)
  return `not promised, and served by the ${runner === replica ? 'replica' : 'returned primary'}`
}

async function moveAfter(pair: WholePair, done: Done[]): Promise<string> {
  const { primary, replica } = pair
  const line = `tandem move ${name} --to ${replica.node.name}`
  const since = logFromNow(primary.node)
  const { code, out } = await typeOn(pair, primary.node.name, line)
  if (code === 0) {
    await untilSwapped(pair)
    return 'moved'
  }
  if (code !== 4 || /Running .* stop/.test(since()))
    throw new Error(`the move has cost an outage, and ended with ${code}: ${out}`)
  await mend(pair, done)
  await typeOk(pair, primary.node.name, line)
  await untilSwapped(pair)
  return 'refused, and moved afterwards'
}

/** Ends what the administrator has begun, and does what `status` asks for. */
async function mend(pair: WholePair, done: Done[]): Promise<void> {
  await endAll(done)
  const { replica } = pair
  const isSpoiled = done.splice(0).some(({ spoils }) => spoils === replica)
  if (isSpoiled && replica.node.daemon !== undefined) await powerLoss(pair.testbed, replica.node)
  if (replica.node.daemon === undefined) await reboot(pair, replica)
  await rejoin(pair)
}

const isWritable = ({ server }: Member): Promise<boolean> =>
  server.value('SELECT @@read_only').then(
    value => /^(0|OFF)$/.test(value),
    () => false,
  )

/** The laws that hold at each moment. Returns a function that ends the watch. */
function watch(pair: WholePair, say: (text: string) => void): () => Promise<unknown> {
  let isOver = false
  const [one, other] = pair.members as [Member, Member]
  async function writers(): Promise<void> {
    for (; !isOver; await sleep(150))
      if ((await isWritable(one)) && (await isWritable(other)) && (await isWritable(one)))
        say('two servers are writable')
  }
  async function watchAllWell({ node }: Member): Promise<void> {
    for (let wellSinceMs = Date.now(); !isOver; await sleep(700)) {
      const askedAtMs = Date.now()
      const isWell = (await status(node))?.state === 'ok'
      if (!isWell) wellSinceMs = Date.now()
      else if (askedAtMs - Math.max(wellSinceMs, pair.confirmed.at(-1)!.atMs) > statedMs)
        say(`${node.name} says "all well", but no write has succeeded for ${statedMs / 1_000} s`)
    }
  }
  const all = Promise.all([writers(), watchAllWell(one), watchAllWell(other)])
  return () => {
    isOver = true
    return all
  }
}
