/** A pair of real daemons on hosts made of namespaces. A service runs while its file `NAME.up` exists. */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { powerOff, waitUntilDark } from '../hosts/host.ts'
import { procFile } from '../hosts/processes.ts'
import { peek, signal, sleep } from '../hosts/shell.ts'
import * as hosts from '../integration/nodeTestbed.ts'
import { type Name, nodes } from './generate.ts'
import { agentsIni, haCf, type Pair, type Running } from './pair.ts'

/** The same as `act` in simulatedAgents.ts. */
const script = (own: string, other: string): string => `#!/bin/sh
cd ${own} || exit 1
if [ -n "$OCF_RESKEY_name" ] || [ $# = 1 ]; then set -- "$OCF_RESKEY_name" "$OCF_RESKEY_size" "$1"; fi
name=$1 size=$2 action=$3 how=
case $action in
meta-data) echo '<resource-agent><parameters><parameter name="name"/><parameter name="size"/></parameters></resource-agent>'; exit ;;
validate-all) exit ;;
start | stop) echo "$action $name" >>calls ;;
*) action=status ;;
esac
[ ! -e "$name.how" ] || read -r how <"$name.how"
case $how in
$action-hangs) exec sleep 600 ;;
$action-fails | broken) echo 'no luck' >&2; exit 1 ;;
$action-lies) exit ;;
esac
case $action in
status)
  if [ "$how" = says-running ] || { [ -e "$name.up" ] && [ "$how" != says-stopped ]; }; then echo running; exit; fi
  echo stopped; exit 7 ;;
stop) rm -f "$name.up" ;;
start)
  [ -e "$name.up" ] || { echo "$name" >>starts; echo "$size" >"$name.up"; }
  [ ! -e "${other}/$name.up" ] || echo "$name" >>doubles
  [ "$how" != start-ends ] || { (sleep 2; rm -f "$name.up") >/dev/null 2>&1 & } ;;
esac
[ "$how" != "$action-half" ]
`

/** The hosts must be clean. */
export function realPair(testbed: hosts.NodeTestbed, log: (text: string) => void): Pair {
  const folder = (node: Name): string => join(testbed.node(node).host.dir, 'svc')
  const linesOf = (node: Name, file: string): string[] =>
    (peek(join(folder(node), file)) ?? '').split('\n').filter(Boolean)
  const filesOf = (node: Name, ending: string): string[] =>
    readdirSync(folder(node)).filter(one => one.endsWith(ending))
  const up = new Set<Name>()
  const doubles = new Set<string>()

  function running(node: Name): Running {
    const { place, power } = testbed.node(node).host
    const starts = linesOf(node, 'starts')
    const services = filesOf(node, '.up').map(file => ({ service: file.slice(0, -3), size: linesOf(node, file)[0]! }))
    const local = power && procFile(place.pid, 'net/fib_trie')?.match(/10\.77\.0\.1\d\d(?=\s+\/32 host LOCAL)/g)
    return {
      services: services.sort((a, b) => starts.lastIndexOf(a.service) - starts.lastIndexOf(b.service)),
      addresses: [...new Set(local)],
    }
  }

  async function cutPower(node: Name): Promise<void> {
    log(`${node} is off`)
    up.delete(node)
    const { host } = testbed.node(node)
    const { init } = host.power!
    const endServices = () => filesOf(node, '.up').map(file => rmSync(join(folder(node), file)))
    powerOff(host)
    endServices()
    await testbed.cut(node)
    await waitUntilDark(host, init)
    endServices() // a script may have been about to write
  }

  return {
    write(haresources) {
      for (const node of nodes) writeFileSync(join(testbed.node(node).configDir, 'haresources'), haresources)
    },
    async boot(name) {
      const node = testbed.node(name)
      if (node.host.power === undefined) await hosts.powerOn(node)
      await testbed.heal(name)
      hosts.configure(node, { haCf, agentsIni })
      const ocf = join(node.host.dir, 'ocf')
      mkdirSync(join(ocf, 'test'), { recursive: true })
      const text = script(folder(name), folder(nodes.find(other => other !== name)!))
      for (const file of [join(ocf, 'test/svc'), join(node.configDir, 'resource.d/svc')])
        writeFileSync(file, text, { mode: 0o755 })
      const place = '/usr/lib/ocf/resource.d'
      await hosts.runIn(node.host, ['sh', '-c', `[ -e ${place}/test/svc ] || mount --bind ${ocf} ${place}`])
      hosts.startDaemon(testbed, node)
      up.add(name)
    },
    async shutDown(name) {
      signal(hosts.pidOf(testbed.node(name), 'tandemd')!, 'SIGTERM')
      await hosts.ended(testbed.node(name).daemon!)
      await cutPower(name)
    },
    cutPower,
    isUp: node => up.has(node),
    setFault(fault) {
      for (const node of nodes) for (const file of filesOf(node, '.how')) rmSync(join(folder(node), file))
      for (const node of fault?.on ?? []) writeFileSync(join(folder(node), `${fault!.service}.how`), `${fault!.how}\n`)
    },
    async type(node, words) {
      const { code, out, err } = await hosts.type(testbed.node(node), ...words.split(' '))
      return { code, text: out + err }
    },
    status: node => hosts.status(testbed.node(node)),
    running,
    stopByHand: (node, service) => rmSync(join(folder(node), `${service}.up`), { force: true }),
    takeCalls(node) {
      const calls = linesOf(node, 'calls')
      rmSync(join(folder(node), 'calls'), { force: true })
      return calls
    },
    doubles() {
      // An address that moves between the first two looks is gone at the third.
      const looks = [...nodes, nodes[0]].map(node => running(node).addresses)
      for (const one of looks[0]!) if (looks.every(look => look.includes(one))) doubles.add(one)
      return [...doubles, ...nodes.flatMap(node => linesOf(node, 'doubles'))]
    },
    nowMs: () => performance.now(),
    wait: sleep,
    log,
  }
}
