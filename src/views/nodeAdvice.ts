/** What to do about a node that cannot run groups: for `tandem status`, the alerts and the page. This file runs in a browser too. */
import { type Advised, advise, replaceCommand, toType } from '../common/advice.ts'
import type { NodeStatus } from '../protocol/status.ts'

export function nodeAdvice({ name, state, death, standby, fault, witness }: NodeStatus): Advised | undefined {
  const start = { text: 'or, if it runs, type there', command: 'systemctl start tandemd', on: name }
  if (death === 'left') return advise(`switch ${name} on`, start)
  const replace = state === 'dead' && !witness ? [toType('if a new machine takes its place', replaceCommand(name))] : []
  if (death === 'fenced') return advise(`switch ${name} on`, 'it then joins the cluster by itself', ...replace)
  if (state === 'dead' || state === 'unseen')
    return advise(`switch ${name} on, or repair the network to it`, start, ...replace)
  if (state === 'late') return advise(toType('to see which heartbeats arrive', 'tandem status --links'))
  if (fault === 'unresponsive')
    return advise(toType('to restart it without a stop of its services', 'systemctl restart tandemd', name))
  if (fault === 'unwritable') return advise(`make room on that disk of ${name}, or repair it`)
  return standby ? advise(toType(`to let ${name} run groups again`, 'tandem unstandby', name)) : undefined
}
