/** Management boards for the hosts of the recipes: they tell whether a host has power, and really switch it off. */
import { existsSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { spawnIn } from '../hosts/host.ts'
import { type NodeTestbed, powerLoss, type TestNode } from '../integration/nodeTestbed.ts'

/** The board 10.77.0.20N belongs to dbN. A host has power as long as one of its processes holds the lock on its file. */
const script = (dir: string): string => `#!/bin/sh
while read -r line; do export "$line"; done
node=${dir}/db\${ip#10.77.0.20}
case $action in
status) flock -n -s $node.power true && exit 2; exit 0 ;;
off) flock -n -s $node.power true || { : >$node.off; flock -s $node.power true; } ;;
*) exit 1 ;;
esac
`

/** Call this after each boot of the host. */
export function connectBoard(testbed: NodeTestbed, node: TestNode): void {
  const [power, order] = [join(testbed.dir, `${node.name}.power`), join(testbed.dir, `${node.name}.off`)]
  rmSync(order, { force: true })
  const holder = spawnIn(node.host, ['flock', power, 'sleep', 'infinity'], 'board.log')
  const look = setInterval(() => {
    if (!existsSync(order)) return
    clearInterval(look)
    void powerLoss(testbed, node)
  }, 100).unref()
  holder.once('exit', () => clearInterval(look))
}

/** Returns ha.cf with these boards in its fence lines. */
export function withBoards(testbed: NodeTestbed, haCf: string): string {
  const [program, key] = [join(testbed.dir, 'fence_redfish'), join(testbed.dir, 'fence.key')]
  if (!existsSync(program)) writeFileSync(program, script(testbed.dir), { mode: 0o755 })
  writeFileSync(key, 'board-secret\n', { mode: 0o600 })
  return haCf.replaceAll(' fence_redfish ', ` ${program} `).replaceAll('/etc/ha.d/fence.key', key)
}
