/** The commands of pcs for the `fence` lines of ha.cf. They contain no password. */
import { basename } from 'node:path'
import type { NodeId } from '../../common/types.ts'
import { shownValue } from '../../config/secretParts.ts'
import type { FenceDevice } from '../../config/settings.ts'
import type { Export } from './groups.ts'
import { comment, heading, note, pcs, placeholder } from './shell.ts'

/** After a split of two nodes, one waits this long, so that they do not switch each other off. */
const delay = '5s'

export function fencingCommands(around: Export): readonly string[] {
  const { fences, nodes, reversed, watchdog } = around.settings
  const sbd =
    watchdog === undefined
      ? []
      : [note(`For the watchdog ${watchdog}, install the package sbd, and see "pcs stonith sbd enable".`)]
  if (fences.size === 0)
    return [
      heading('Fencing'),
      note(
        'ha.cf has no fence lines. Without fencing, Pacemaker takes over from a silent node at once, and does not check whether that node is alive. So after a network failure a group may run on two nodes. Add fence devices before you put data on this cluster.',
      ),
      pcs(['property', 'set', 'stonith-enabled=false']),
      ...sbd,
    ]
  const first = nodes.length === 2 ? nodes[reversed ? 1 : 0] : undefined
  return [
    heading('Fencing'),
    pcs(['property', 'set', 'stonith-enabled=true', 'stonith-action=off']),
    ...[...fences].flatMap(([node, ways]) => {
      const ids = ways.map(way => way.map(() => around.idOf(`fence-${node}`)))
      const devices = ways.flatMap((way, level) =>
        way.flatMap((device, at) => deviceCommands(ids[level]![at]!, device, node, node === first && at === 0)),
      )
      const levels = ids.map((way, level) => pcs(['stonith', 'level', 'add', `${level + 1}`, node, ...way]))
      return [...devices, ...(ids.flat().length > 1 ? levels : [])]
    }),
    ...sbd,
  ]
}

function deviceCommands(
  id: string,
  { program, parameters }: FenceDevice,
  node: NodeId,
  waits: boolean,
): readonly string[] {
  const words = [...parameters].map(([name, value]) => {
    const isFile = value.startsWith('@')
    // The fence programs can read their password from the output of a command. So it stays in its file.
    if (isFile && (name === 'password' || name === 'passwd')) return `password_script=head -n 1 ${value.slice(1)}`
    return isFile ? `${name}=${placeholder}` : shownValue(`${name}=${value}`, placeholder)
  })
  const isElsewhere = program.includes('/') && !/^\/usr\/sbin\/fence_[^/]+$/.test(program)
  const agent = basename(program).replace(/^(fence_)?/, 'fence_')
  return [
    ...(isElsewhere
      ? [note(`Pacemaker finds fence programs only in /usr/sbin. On each node, copy ${program} to /usr/sbin/${agent}.`)]
      : []),
    ...(waits ? [comment(`After a split, ${node} survives: its power switch waits ${delay}.`)] : []),
    pcs(
      ['stonith', 'create', id, agent, ...words],
      [`pcmk_host_list=${node}`, ...(waits ? [`pcmk_delay_base=${delay}`] : []), ...(isElsewhere ? ['--force'] : [])],
    ),
  ]
}
