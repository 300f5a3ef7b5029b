/** The files of a witness. They are made from those of the nodes: it has other interfaces, fewer networks, and no secrets. */
import { isIP } from 'node:net'
import { join } from 'node:path'
import { Failure, orElse } from '../../common/failure.ts'
import { isLinkLocal, subnetContains, unscoped } from '../../common/hostNetwork.ts'
import { shellWord } from '../../common/shellWord.ts'
import { listed } from '../../common/words.ts'
import { wordsByLine } from '../../config/lines.ts'
import type { Link } from '../../config/settings.ts'
import { hasAlerts, linesForWitness, secretLinesIn } from '../../config/witnessLines.ts'
import { type SharedFile, textOf, versionOf, withText } from '../../files/sharedFiles.ts'
import { witnessAuthKeys } from '../../files/witnessKeys.ts'
import { type Remote, thisHost } from '../../remote/remote.ts'
import { printedLines } from '../setup/steps.ts'
import { instanceFolders, notForInstances, unitOf } from '../setup/witnessHost.ts'
import { type Addresses, hasLinks, withLinksOf, withoutLines } from './editNodes.ts'
import type { Member } from './member.ts'
import type { ChangeSession } from './session.ts'
import { type Occasion, whyOneKey } from './witnessKey.ts'

/** @param members may include the witness. */
function withOwnLinks(witness: Member, haCf: string, members: readonly Member[]): string {
  const nodes = members.filter(({ name }) => name !== witness.name)
  const isNear = (device: string, address: string): boolean =>
    nodes.some(({ addresses, prefixes = {} }) =>
      addresses[device]?.some(
        own => !isLinkLocal(own) && own in prefixes && subnetContains(own, prefixes[own]!, address),
      ),
    )
  const text = withLinksOf(
    haCf,
    witness.addresses,
    nodes.map(({ addresses }) => addresses),
    isNear,
  )
  return witness.instance === undefined ? text : withoutLines(text, notForInstances)
}

/** The ha.cf that the witness gets of that of the nodes. */
export function witnessHaCf(witness: Member, haCf: SharedFile, members: readonly Member[]): SharedFile {
  const text = linesForWitness(withOwnLinks(witness, textOf(haCf), members))
  if (!hasLinks(text)) throw unreached(witness)
  return withText(haCf, text)
}

/** The authkeys that it gets of the file here. */
export function witnessKeyFile(witness: Member, occasion: Occasion, { here, settings }: ChangeSession): SharedFile {
  const file = here.files['authkeys']!
  return whyOneKey(witness, occasion, settings.keys)
    ? file
    : withText(file, witnessAuthKeys(settings.keys, witness.name))
}

/** The warning about what the witness has but does not need, such as a file that was copied by hand; undefined: nothing. */
export function leftOnWitness({ name, files, needless = [], instance }: Member, configDir: string): string | undefined {
  const lines = secretLinesIn(textOf(files['ha.cf'])).map(word => (word === '#' ? 'comments' : `"${word}" lines`))
  const places = [...needless, ...(lines.length > 0 ? [`the ${listed(lines)} of ha.cf`] : [])]
  if (places.length === 0) return undefined
  const folder = instance === undefined ? configDir : instanceFolders(instance).configDir
  const remove = ['rm', ...needless.map(file => join(folder, file))].map(shellWord).join(' ')
  const reload = instance === undefined ? 'tandem reload' : `systemctl reload ${unitOf(instance)}`
  return [
    `warning: the witness ${name} has what only the nodes need: ${listed(places)}. Change the passwords in them.`,
    ...(needless.length > 0 ? [`To remove the files, type on ${name}: ${remove} && ${reload}`] : []),
  ].join('\n')
}

export const lostAlerts = ({ name }: Member, haCf: string): string | undefined =>
  hasAlerts(haCf) && !hasAlerts(linesForWitness(haCf))
    ? `The witness ${name} sends no alert when both nodes are gone: it gets no "alert" line with arguments, which may be secret. Add "alert mail ADDRESS" to ha.cf, or an "alert program" without arguments, such as a script that calls yours.`
    : undefined

function unreached({ name, addresses }: Member): Failure {
  const own = Object.entries(addresses).flatMap(([device, all]) => (device === 'lo' ? [] : all))
  return new Failure(
    `no link in ha.cf reaches the witness ${name}, which has ${listed([...new Set(own)].filter(one => !isLinkLocal(one)))}\nWrite "ucast INTERFACE ADDRESS" for each host, on the network over which the nodes reach ${name}. Nothing was changed.`,
  )
}

const meaning = (haCf: string): string =>
  wordsByLine(haCf, 'comma')
    .flatMap(words => words.map(({ text }) => text).join(' ') || [])
    .join('\n')

/** Whether the ha.cf of the witness has nothing of its own. Its version cannot tell, because no node has had that. */
export function followsNodes(witness: Member, members: readonly Member[]): boolean {
  // An unfinished change may have reached all nodes, but not the witness.
  if (witness.hasChange && witness.past['ha.cf']?.[0] === versionOf(witness.files['ha.cf'])) return true
  // A witness that was set up before 0.5.0 may still have all lines, or those for fencing.
  const withoutFences = (haCf: string): string => meaning(withoutLines(haCf, ['fence', 'failed_stop']))
  const own = withoutFences(textOf(witness.files['ha.cf']))
  return members.some(node => {
    const whole = withOwnLinks(witness, textOf(node.files['ha.cf']), members)
    return node !== witness && [whole, linesForWitness(whole)].map(withoutFences).includes(own)
  })
}

async function routeTo(remote: Remote, address: string) {
  const [route = ''] = await printedLines(remote, 'ip -o route get "$1"', [address]).catch(orElse([]))
  const [, device, source] = / dev (\S+).* src (\S+)/.exec(route) ?? []
  return { device, source: isIP(source ?? '') === 0 || source!.includes('%') ? undefined : source }
}

/**
 * The addresses of a new witness, under the interfaces of the `ucast` lines that lead to them. Only the routes can tell: the witness
 * may be behind a router, and may use the name of an interface for another network.
 */
export async function addressesOnLinks(
  witness: Member,
  remote: Remote,
  links: readonly Link[],
  nodes: readonly Member[],
): Promise<Addresses> {
  const all = Object.values(witness.addresses).flat()
  const found: Record<string, readonly string[]> = {}
  let misnamed: Failure | undefined
  for (const link of links) {
    if (link.kind !== 'ucast' || link.own) continue
    const [peer, written] = [unscoped(link.peer), link.name.split(' ')[1]!]
    // A link-local address has no route, so here the name must do.
    if (isLinkLocal(peer)) {
      found[written] ??= witness.addresses[written] ?? []
      continue
    }
    const { source } = await routeTo(remote, peer)
    if (source === undefined || (await routeTo(thisHost(), source)).device !== link.device) continue
    const other = nodes.flatMap(({ name, addresses }) => {
      const device = Object.keys(addresses).find(one => addresses[one]!.includes(peer))
      return device === undefined || addresses[written]?.includes(peer) ? [] : { name, device }
    })[0]
    // The other addresses follow, because ha.cf may name one of them already.
    if (other === undefined) found[written] = [source, ...all]
    else
      misnamed ??= new Failure(
        `both nodes read the "ucast" line to the witness, so their interface needs one name, but ${written} is called ${other.device} on ${other.name}\nType on ${other.name}: ip link property add dev ${other.device} altname ${written}\nAlternativeName= in systemd.link(5) keeps that name after a boot.`,
      )
  }
  if (misnamed !== undefined && Object.keys(found).length === 0) throw misnamed
  return found
}
