/** Finds a service that listens for UDP on all addresses. The kernel gives its answers the address of the node as their sender. */
import type { BindContext } from '../base/agent.ts'
import type { Advice } from '../base/results.ts'
import type { Family } from './family.ts'
import type { Asker } from './show.ts'

/** From here on, the ports are those of clients. */
const firstClientPort = 32_768

/** Only a note, because a program can choose the sender of each answer (IP_PKTINFO), and nothing shows whether it does. */
export async function udpAdvice(
  { host, ...request }: Asker,
  { main, all }: Family,
  { line = [] }: BindContext,
): Promise<readonly Advice[]> {
  const cgroups = all.flatMap(({ has }) => has['ControlGroup'] || [])
  if (cgroups.length === 0 || !line.some(({ address }) => address)) return []
  const { output } = await host.run({ ...request, file: 'ss', args: ['--udp', '--listening', '--numeric', '--cgroup'] })
  const ports = [...output.matchAll(/ (?:0\.0\.0\.0|\*|\[::\]):(\d+) .* cgroup:(\S+)/g)].flatMap(([, port, cgroup]) =>
    Number(port) < firstClientPort && cgroups.some(own => `${cgroup}/`.startsWith(`${own}/`)) ? port! : [],
  )
  if (ports.length === 0) return []
  const text = `${main.id} listens on all addresses at UDP port ${[...new Set(ports)].join(', ')}, so it may answer from the address of this node, and clients drop such answers; if they get none, let it listen on the service address`
  return [{ level: 'note', text }]
}
