/** Acts as a client during a drill: asks a service address 20 times a second, and notes when answers arrive. */
import { unitsOf } from '../../common/serviceFiles.ts'
import { type Group, isService } from '../../common/types.ts'
import type { Settings } from '../../config/settings.ts'
import { openProber } from '../../daemon/network/prober.ts'
import { unitsFor } from '../../files/inventory.ts'
import { askService, type ServiceQuestion, urlOf } from '../../system/askService.ts'
import { nowMs } from '../../system/clock.ts'

export interface ClientProbe {
  /** Such as `ping 10.0.0.100`. */
  readonly what: string
  /** When the answers arrived, by the monotonic clock, oldest first. */
  readonly answersMs: readonly number[]
  close(): void
}

const intervalMs = 50
/** sshd and MySQL shut out a host that often connects without a login. */
const punishing = [22, 3306]

/** Where the group serves clients, as far as its checks and the names of its services say; the best question first. */
export function questionsFor(
  { resources }: Group,
  { operations }: Pick<Settings, 'operations'>,
  host: string,
): readonly ServiceQuestion[] {
  const ofChecks = resources.flatMap((resource): ServiceQuestion | [] => {
    const { target, host: site } = operations.get(resource.name)?.check ?? {}
    if (target === undefined || target.by === 'command') return []
    const url = new URL(target.by === 'http' ? target.url : `tcp://host:${target.port}`)
    const port = Number(url.port) || (url.protocol === 'https:' ? 443 : 80)
    // A health check often has a port of its own, which the firewall keeps from other hosts.
    if (!isService(resource) && port !== 80 && port !== 443) return []
    if (punishing.includes(port)) return []
    return { host, port, ...(url.protocol === 'http:' && { path: url.pathname, site }) }
  })
  const isWeb = resources.flatMap(resource => unitsFor(resource)).some(unit => unitsOf.web.test(unit))
  return [
    ...ofChecks.toReversed(),
    ...(isWeb
      ? [
          { host, port: 80, path: '/' },
          { host, port: 443 },
        ]
      : []),
  ]
}

/** Goes on with the first question that the service answers now, and otherwise pings the address. */
export async function startServiceProbe(address: string, questions: readonly ServiceQuestion[]): Promise<ClientProbe> {
  for (const question of questions) {
    const status = await askService(question)
    if (status !== undefined) return startAsking(question, status)
  }
  return startClientProbe(address, undefined)
}

/** @param port a TCP port to connect to; undefined: ping the address. */
export function startClientProbe(address: string, port: number | undefined): ClientProbe {
  if (port !== undefined) return startAsking({ host: address, port }, 0)
  const answersMs: number[] = []
  return { what: `ping ${address}`, answersMs, close: keepPinging(address, atMs => void answersMs.push(atMs)) }
}

function keepPinging(address: string, answered: (atMs: number) => void): () => void {
  const prober = openProber()
  prober.repeat({ how: 'echo', address }, { everyMs: intervalMs }, { answered: () => answered(nowMs()) })
  return prober.close
}

/** An error page is no answer, unless the service has refused the probe before too, as it may without a login. 429 may come from a limit on the rate of this probe. */
function startAsking(question: ServiceQuestion, before: number): ClientProbe {
  const answersMs: number[] = []
  const counts = (status: number): boolean => status < 400 || (status < 500 && before >= 400) || status === 429
  const timer = setInterval(async () => {
    const status = await askService(question)
    if (status !== undefined && counts(status)) answersMs.push(nowMs())
  }, intervalMs)
  const what = question.path === undefined ? `port ${question.port} of ${question.host}` : urlOf(question)
  return { what, answersMs, close: () => clearInterval(timer) }
}

/**
 * The longest time without an answer that touches the period from `fromMs` to `toMs`. Undefined: no answer has arrived before the
 * period, or none after it.
 */
export function longestGapMs(answersMs: readonly number[], fromMs: number, toMs: number): number | undefined {
  const first = answersMs.findLastIndex(atMs => atMs <= fromMs)
  const last = answersMs.findIndex(atMs => atMs >= toMs)
  if (first < 0 || last < 0) return undefined
  let longest = 0
  for (let at = first; at < last; at += 1) longest = Math.max(longest, answersMs[at + 1]! - answersMs[at]!)
  return longest
}
