/**
 * Runs the ping nodes, the peer check and the carrier watch of the daemon in a process of their own, inside a network namespace.
 * It reads orders and prints events, each as a line of JSON.
 */
import { createInterface } from 'node:readline'
import { isMine } from '../../src/common/hostNetwork.ts'
import type { Group, GroupName, Job, NodeId } from '../../src/common/types.ts'
import { watchCarrier } from '../../src/daemon/network/carrier.ts'
import { openPings, type Pings } from '../../src/daemon/network/pings.ts'
import { openProber, type Prober } from '../../src/daemon/network/prober.ts'
import { openPeerCheck, type PeerCheck } from '../../src/daemon/network/silentPeer.ts'
import { openLocalResources } from '../../src/daemon/resources/localResources.ts'
import { activeInterfaces } from '../../src/system/activeInterfaces.ts'
import { monotonicClock, nowMs } from '../../src/system/clock.ts'
import { realChild } from '../../src/system/longLived.ts'
import { realProbe, tryConnect } from '../../src/system/probe.ts'
import type { Order } from './arbitrationTestbed.ts'

const print = (event: object): void => void process.stdout.write(`${JSON.stringify({ ...event, nowMs: nowMs() })}\n`)
const timing = (keepaliveMs: number) => ({ keepaliveMs, warntimeMs: 3_000, deadtimeMs: 10_000, initdeadMs: 20_000 })
const groupsOf = (addresses: readonly string[]): readonly Group[] =>
  addresses.map(one => ({
    name: one as GroupName,
    homes: [],
    resources: [{ name: one, agent: 'IPaddr2', args: [one], address: true }],
  }))

let pings: Pings | undefined
let prober: Prober | undefined
let peerCheck: PeerCheck | undefined

createInterface({ input: process.stdin })
  .on('line', line => execute(JSON.parse(line) as Order))
  .on('close', () => process.exit())
print({ type: 'ready' })

function execute(order: Order): void {
  switch (order.do) {
    case 'open-pings':
      prober = openProber()
      pings = openPings({
        ...order,
        prober,
        onEcho: ({ name }, { sentAtMs }) => print({ type: 'ping', name, atMs: sentAtMs }),
        trouble: text => print({ type: 'trouble', text }),
        isMine: address => isMine(address, activeInterfaces()),
      })
      return
    case 'close-pings':
      pings?.close()
      return prober?.close()
    case 'open-peer-check': {
      const { keepaliveMs, node, addresses, missing = [], connects = true } = order
      const self = 'here' as NodeId
      const settings = {
        self,
        nodes: [self, node as NodeId],
        links: [],
        pings: [],
        groups: groupsOf(addresses),
        timing: timing(keepaliveMs),
      }
      peerCheck = openPeerCheck({
        settings,
        post: print,
        tools: {
          clock: monotonicClock,
          prober: openProber(monotonicClock, (file, args, events) =>
            realChild(missing.includes(file) ? `/nowhere/${file}` : file, args, events),
          ),
          startProbe: realProbe,
          tryConnect: connects ? tryConnect : () => () => {},
          activeInterfaces,
        },
      })
      void peerCheck.refresh().then(() => print({ type: 'opened' }))
      return
    }
    case 'check-peer':
      return peerCheck?.ask(order.node as NodeId, order.addresses as readonly string[] as readonly GroupName[])
    case 'watch-carrier':
      return carrier(order.runDir, groupsOf(order.addresses))
  }
}

/**
 * Watches the carrier. As in the daemon, the agent for service addresses runs `ip monitor` and passes its lines to the watch. The
 * status check of a group (probe) starts that program.
 */
function carrier(runDir: string, groups: readonly Group[]): void {
  const watch = watchCarrier({ groups, post: print, onListed: () => print({ type: 'listed' }) })
  const settings = {
    groups,
    timing: timing(1_000),
    self: 'here' as NodeId,
    nodes: [],
    fences: new Map(),
    directives: new Map<string, string>(),
    operations: new Map(),
  } as unknown as Parameters<typeof openLocalResources>[0]
  const machine = openLocalResources(settings, { configDir: '/nowhere', runDir }, () => {}, {
    onMonitor: line => watch.line(line),
  })
  const job: Job = { id: 1, group: groups[0]!.name, op: 'probe', first: 0, last: 0, holdUntilMs: undefined }
  void machine.perform(job).then(outcome => print({ type: 'probed', outcome }))
}
