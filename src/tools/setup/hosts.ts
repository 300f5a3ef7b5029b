/** Adds lines to /etc/hosts. A node needs the address of another one to find out whether it is alive, and a service the names of its clients. */
import { comparable } from '../../common/addresses.ts'
import { isMine, subnetContains } from '../../common/hostNetwork.ts'
import { addressInHosts, nodeInHosts } from '../../files/readFiles.ts'
import type { Machine } from './machine.ts'
import { type Pair, sharedNetworks } from './networks.ts'
import { type Step, script, undoneBy } from './steps.ts'

/** No step if the file has the line already. `address` is that of `node` in the network of the clients. */
export function hostsSteps({ remote, hosts }: Machine, node: string, address: string): Step[] {
  if (nodeInHosts(hosts, comparable(address), [node]) !== undefined) return []
  // The file is changed in place, because in a container it is a mount point.
  const line = `${address}\t${node}`
  const add = `[ -z "$(tail -c1 /etc/hosts)" ] || echo >>/etc/hosts; echo "$1" >>/etc/hosts; sync /etc/hosts`
  const remove = `rest=$(grep -vxF -- "$1" /etc/hosts); printf '%s\\n' "$rest" >/etc/hosts`
  return [
    {
      node: remote.name,
      says: `add "${address} ${node}" to /etc/hosts`,
      run: () => script(remote, add, [line]),
      ...undoneBy(remote, remove, [line]),
    },
  ]
}

/** Corrects the lines by which the machine would look for the second node of the pair at an address that it no longer has. */
export function movedHostSteps({ remote, hosts }: Machine, pair: Pair): Step[] {
  const [, node] = pair
  const old = addressInHosts(hosts, node.name)
  if (old === undefined || isMine(old, node.interfaces)) return []
  // An address in another network may be translated.
  const now = sharedNetworks(pair).find(([{ address, prefix }]) => subnetContains(address, prefix, old))?.[1]
  if (now === undefined) return []
  const edit = `text=$(awk -v old="$1" -v new="$2" '$1 == old { sub(/[^ \\t]+/, new) } 1' /etc/hosts); printf '%s\\n' "$text" >/etc/hosts; sync /etc/hosts`
  const says = `change the address of ${node.name} in /etc/hosts from ${old} to ${now.address}`
  return [{ node: remote.name, says, run: () => script(remote, edit, [old, now.address]) }]
}

/** Gives the other machine the lines by which this host knows the clients with such names. */
export function clientHostsSteps([here, there]: Pair, names: readonly string[]): Step[] {
  const patterns = names
    .filter(name => /[a-z]/i.test(name))
    .map(name => new RegExp(`^${name.replace(/[^\w*]/g, '\\$&').replace(/\*+/g, '.*')}$`, 'i'))
  const isClient = (name: string): boolean =>
    ![here.name, there.name].includes(name) && patterns.some(pattern => pattern.test(name))
  return here.hosts.split('\n').flatMap(line => {
    const [address = '', ...all] = line.replace(/#.*/, '').trim().split(/\s+/)
    const name = all.find(isClient)
    return name === undefined || /^(127\.|::1$|f[ef]0)/.test(address)
      ? []
      : hostsSteps(there, name.toLowerCase(), address)
  })
}
