/** Which changes of the files a running cluster cannot make in one step. */
import type { Keys, Link, Settings } from '../../config/settings.ts'

type Contact = Pick<Settings, 'clusterName' | 'links' | 'keys'>

const accepts = (receiver: Keys, { send, secrets }: Keys): boolean =>
  String(receiver.secrets.get(send)) === String(secrets.get(send))

const isSame = (a: Link, b: Link): boolean => a.name === b.name && a.port === b.port

/**
 * Why a node with the new settings and a node with the old ones would not hear each other; undefined: they would. A reload tries
 * that too, but a node that dies with the new files on its disk would start with them, and take over the groups of the others.
 */
export function whyNotHeard(was: Contact, next: Contact): string | undefined {
  if (!accepts(was.keys, next.keys) || !accepts(next.keys, was.keys))
    return 'the old and the new authkeys do not accept the key of each other; put the old file back, then type: tandem key rotate'
  if (was.clusterName !== next.clusterName)
    return 'the name of the cluster differs, which needs a stop of tandemd; see "Change the files" in docs/tasks/change.md'
  if (!was.links.some(link => next.links.some(other => isSame(link, other))))
    return 'the old and the new ha.cf have no link with the same port in common; push a file with both links first, and remove the old link afterwards'
  return undefined
}
