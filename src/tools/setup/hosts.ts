/** Adds another node to /etc/hosts. A node needs that address to find out whether a silent node is alive. */
import { comparable } from '../../common/addresses.ts'
import { nodeInHosts } from '../../files/readFiles.ts'
import type { Machine } from './machine.ts'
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
