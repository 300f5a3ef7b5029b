/** Programs that look at the network, and a prober, made of functions. */

import { fromActiveInterfaces, type Interface } from '../../../src/common/hostNetwork.ts'
import type { ProbeListener, ProbePace, Prober } from '../../../src/daemon/network/prober.ts'
import type { Clock } from '../../../src/system/clock.ts'
import type { StartProbe } from '../../../src/system/probe.ts'

export interface FakeProbe {
  readonly command: string
  killed: boolean
  /** Prints this and ends. */
  end(output: string): void
}

export interface FakeProbes {
  readonly start: StartProbe
  readonly all: FakeProbe[]
  /** Those whose command line has this in it. */
  of(words: string): readonly FakeProbe[]
}

export function fakeProbes(): FakeProbes {
  const all: FakeProbe[] = []
  const start: StartProbe = (file, args, events) => {
    let over = false
    const probe: FakeProbe = {
      command: [file, ...args].join(' '),
      killed: false,
      end(output) {
        if (!over) events.ended(output, false)
        over = true
      },
    }
    all.push(probe)
    return {
      kill() {
        probe.killed = true
      },
    }
  }
  return { start, all, of: words => all.filter(({ command }) => command.includes(words)) }
}

export interface FakeRequest {
  /** Such as `link 10.0.0.9 eth0 10.0.0.1` or `echo 10.0.0.2`. */
  readonly name: string
  readonly pace: ProbePace | undefined
  readonly listener: ProbeListener
  isEnded: boolean
  /** Answers from these hardware addresses arrive; without any, an echo. */
  answer(...hardware: readonly string[]): void
  /** Its last pause is over. */
  end(why?: string): void
}

export interface FakeProber extends Prober {
  readonly all: FakeRequest[]
  of(words: string): readonly FakeRequest[]
  /** Called for each request when it is sent. */
  onSent(request: FakeRequest): void
  /** Whether the series never ends by itself. */
  hangs(name: string): boolean
}

/** With a clock, each series that has a count ends at its time. */
export function fakeProber(clock?: Clock): FakeProber {
  function send(
    probe: Parameters<Prober['once']>[0],
    pace: ProbePace | undefined,
    listener: ProbeListener,
  ): FakeRequest {
    const reply = { sentAtMs: clock?.nowMs() ?? 0, tookMs: 0, ttl: 64, isByOther: false }
    const request: FakeRequest = {
      name: [probe.how, probe.address, probe.device, 'from' in probe && probe.from].filter(Boolean).join(' '),
      pace,
      listener,
      isEnded: false,
      answer(...all) {
        for (const hardware of all.length > 0 ? all : [''])
          if (!request.isEnded) listener.answered({ ...reply, hardware })
      },
      end(why) {
        if (request.isEnded) return
        request.isEnded = true
        listener.over?.(why)
      },
    }
    prober.all.push(request)
    queueMicrotask(() => prober.onSent(request))
    if (pace?.count && !prober.hangs(request.name)) clock?.after(pace.count * pace.everyMs, () => request.end())
    return request
  }
  const prober: FakeProber = {
    all: [],
    of: words => prober.all.filter(({ name }) => name.includes(words)),
    onSent() {},
    hangs: () => false,
    once: (probe, listener) => void send(probe, undefined, listener),
    repeat(probe, pace, listener) {
      const request = send(probe, pace, listener)
      return () => {
        request.isEnded = true
      }
    },
    close() {},
  }
  return prober
}

export const ownHardware = '02:00:00:00:00:01'

/** An Ethernet interface with carrier and these addresses, such as `10.0.0.1/24`. */
export function ethernet(device: string, ...cidrs: readonly string[]): Interface {
  const addresses = cidrs.map(cidr => ({ address: cidr.split('/')[0]!, cidr, mac: ownHardware }))
  return { ...fromActiveInterfaces({ [device]: addresses })[0]!, mac: ownHardware }
}

/** What `ip -j addr show` prints. */
export const shownByIp = (interfaces: readonly Interface[]): string =>
  JSON.stringify(
    interfaces.map(({ device, altNames, carrier, mac, addresses }, at) => ({
      ifname: device,
      altnames: altNames,
      ifindex: at + 2,
      flags: ['UP', carrier ? 'LOWER_UP' : 'NO-CARRIER'],
      link_type: mac === undefined ? 'none' : 'ether',
      address: mac,
      addr_info: addresses.map(({ family, address, prefix }) => ({
        family: family === 4 ? 'inet' : 'inet6',
        local: address,
        prefixlen: prefix,
      })),
    })),
  )
