/** The host that the real agents see in the simulator: the script `svc` works in memory, and addresses are those of the simulated machine. */
import type { Host } from '../../src/agents/base/host.ts'
import type { SimulatedHost } from '../../src/forecast/hosts/host.ts'
import { end, instancesOf, isLive, lease } from '../../src/forecast/hosts/machine.ts'
import { between } from '../../src/forecast/hosts/random.ts'
import { allowAddresses, tellKept } from '../../src/forecast/hosts/renewer.ts'
import { type Clock, pause } from '../../src/system/clock.ts'
import { oneAtATime } from '../../src/system/oneAtATime.ts'
import type { Ran } from '../../src/system/ran.ts'
import type { RunRequest } from '../../src/system/runner.ts'
import type { Fault } from './generate.ts'

export const configDir = '/etc/ha.d'

/** What outlives a manager. */
export interface Machine {
  /** The size of each service that runs, in the order of their starts. */
  readonly services: Map<string, string>
  readonly calls: string[]
  readonly sinceBoot: Map<string, string>
  readonly lasting: Map<string, string>
  fault: Fault | undefined
  started(service: string): void
}

/** The same as `script` in realPair.ts. Returns the exit code of an OCF agent; undefined: it hangs. */
function act(machine: Machine, action: string, service: string, size: string): number | undefined {
  const { services, calls, fault } = machine
  const how = fault?.service === service ? fault.how : undefined
  if (action === 'validate-all') return 0
  if (action !== 'status') calls.push(`${action} ${service}`)
  if (how === `${action}-hangs`) return undefined
  if (how === `${action}-fails` || how === 'broken') return 1
  if (how === `${action}-lies`) return 0
  if (action === 'status') return how === 'says-running' || (services.has(service) && how !== 'says-stopped') ? 0 : 7
  if (action === 'stop') services.delete(service)
  else if (!services.has(service)) {
    services.set(service, size)
    machine.started(service)
  }
  return how === `${action}-half` ? 1 : 0
}

const inMemory = (files: Map<string, string>) => ({
  read: (name: string) => files.get(name),
  write: async (name: string, text: string) => void files.set(name, text),
  remove: (name: string) => void files.delete(name),
  path: (name: string) => `/run/tandem/agents/${name}`,
})

export function agentsHost(host: SimulatedHost, machine: Machine, clock: Clock): Host {
  const { world, random } = host

  async function run({ file, args, env = {}, action, timeoutMs }: RunRequest): Promise<Ran> {
    const [service, size] = file.includes('/ocf/') ? [env['OCF_RESKEY_name'], env['OCF_RESKEY_size']] : args
    const command = [file, ...args].join(' ')
    await pause(clock, between(random, 3, action === 'monitor' ? 20 : 200))
    const code = act(machine, action === 'monitor' ? 'status' : action, service!, size!)
    if (action === 'start' && machine.fault?.how === 'start-ends' && machine.fault.service === service)
      clock.after(between(random, 500, 4_000), () => machine.services.delete(service!))
    if (code === undefined) await pause(clock, timeoutMs)
    if (code === undefined) return { command, ok: false, end: { by: 'timeout', afterMs: timeoutMs }, output: '' }
    const output = code === 1 ? 'no luck' : action === 'monitor' ? (code === 0 ? 'running' : 'stopped') : ''
    return { command, ok: code === 0, end: { by: 'exit', code }, output }
  }

  const instances = (wanted: readonly { readonly address: string }[]) =>
    instancesOf(host.machine, { resources: wanted.map(({ address }) => ({ name: `${address}/24/eth0` })) })

  const addresses = {
    async add(wanted, holdUntilMs) {
      allowAddresses(host, holdUntilMs)
      await pause(clock, between(random, 3, 30))
      const all = instances(wanted)
      for (const one of all) one.renewed = lease(host.machine, one, host.files.timing, world.nowMs, random)
      tellKept(host)
      for (const { address } of wanted) machine.started(address)
      return all.every(one => one.renewed) ? { ok: true } : { ok: false, why: 'the lease has ended' }
    },
    async remove(wanted) {
      await pause(clock, between(random, 3, 30))
      instances(wanted).forEach(end)
      tellKept(host)
      return { ok: true }
    },
    async adopt(wanted) {
      for (const one of instances(wanted)) one.renewed = isLive(one, world.nowMs)
      return instances(wanted).map(({ renewed }) => ({ status: renewed ? 'running' : 'stopped' }))
    },
  } satisfies Partial<Host['addresses']>

  const isThere = (path: string): boolean =>
    ['svc', 'LVM'].some(script => path === `${configDir}/resource.d/${script}`) ||
    path === '/usr/lib/ocf/resource.d/test/svc' ||
    machine.sinceBoot.has(path.replace('/run/tandem/agents/', ''))
  return {
    clock,
    run,
    addresses,
    sinceBoot: inMemory(machine.sinceBoot),
    lasting: inMemory(machine.lasting),
    isExecutable: isThere,
    exists: isThere,
    read: () => undefined,
    note: text => world.log(`${host.node}: ${text}`),
    alone: oneAtATime(),
  } as Host
}
