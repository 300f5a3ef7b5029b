/** An address keeper with a simulated kernel, renewer and clock. */
import { addressKeeper } from '../../../src/agents/address/keeper.ts'
import type { AddressReport } from '../../../src/agents/address/keeperState.ts'
import { resetClients } from '../../../src/agents/address/resetClients.ts'
import type { ServiceAddress } from '../../../src/agents/base/addresses.ts'
import { defaultTimeouts } from '../../../src/agents/base/agent.ts'
import { longLived } from '../../../src/system/longLived.ts'
import { fakeChildren, fakeClock } from '../fakes.ts'
import { fakeKernel } from './fakeKernel.ts'
import { fakeLease } from './fakeLease.ts'
import { fakeRenewer } from './fakeRenewer.ts'
import { timesWithLifetime } from './times.ts'

export const nine: ServiceAddress = { family: 4, address: '10.9.0.9', prefix: 24, device: 'eth0' }
export const ten: ServiceAddress = { family: 4, address: '10.9.0.10', prefix: 24, device: 'eth0' }

export type FakeKeeper = ReturnType<typeof fakeKeeper>

export function fakeKeeper(leaseSeconds = 3) {
  const clock = fakeClock()
  const kernel = fakeKernel(clock)
  const ip = fakeChildren((text, events) => kernel.respond(text, events))
  const reports: AddressReport[] = []
  const announced: string[][] = []
  const announcedOnce: string[] = []
  const sysctls = new Map([['ipv4/conf/eth0/promote_secondaries', '0\n']])
  const silent = fakeChildren(() => {})
  const ss = fakeChildren(() => {})
  const renewer = fakeRenewer(clock, kernel)
  const { lease } = fakeLease(clock, renewer, timesWithLifetime(leaseSeconds), text =>
    reports.push({ type: 'note', text }),
  )
  void lease.resume([])
  const keeper = addressKeeper({
    clock,
    leaseSeconds,
    lease,
    ip: longLived({ file: 'ip', args: [], clock, spawnChild: ip.spawn }),
    monitor: longLived({ file: 'ip', args: ['monitor'], clock, spawnChild: silent.spawn }),
    announcer: () => ({
      announce: addresses => void (addresses.length > 0 && announced.push([...addresses])),
      announceOnce: addresses => void announcedOnce.push(...addresses),
      repeat: () => {},
      forget: () => {},
      close: () => {},
    }),
    resetClients: resetClients(clock, ss.spawn),
    sysctl: { read: path => sysctls.get(path), write: (path, value) => void sysctls.set(path, value) },
    timeouts: defaultTimeouts,
    isManaged: () => kernel.isManaged,
    onHandicap: () => {},
    report: report => void reports.push(report),
  })
  return {
    clock,
    kernel,
    ip,
    ss,
    renewer,
    keeper,
    reports,
    announced,
    announcedOnce,
    sysctls,
    inMs: (delayMs: number): number => clock.nowMs() + delayMs,
    /** Advances the clock while the promise is pending. */
    async soon<T>(promise: Promise<T>, delayMs = 1_000): Promise<T> {
      const [value] = await Promise.all([promise, clock.advance(delayMs)])
      return value
    },
    types: (): string[] => reports.map(({ type }) => type),
    /** The batches for `ip` that match. */
    writes: (pattern: RegExp): string[] => ip.written.filter(text => pattern.test(text)),
  }
}
