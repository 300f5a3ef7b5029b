/** Finds what would start a unit without Tandem: the boot, other units, sockets, timers, paths and D-Bus. */
import { type Advised, advise, adviseIn, justType } from '../../common/advice.ts'
import { shellWord } from '../../common/shellWord.ts'
import { ownInstaller } from '../../system/installAdvice.ts'
import type { BindContext } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { type Hindrance, mightWith, startsAtBoot } from '../base/results.ts'
import { type Family, ownUnit, startsWith } from './family.ts'
import { typeOf, unitName } from './lookup.ts'
import { type Asker, isDown, isUnknown, listed, show, type Unit } from './show.ts'

/** The properties that name the units which start a unit. */
const pulledBy = ['WantedBy', 'RequiredBy', 'BoundBy', 'UpheldBy', 'TriggeredBy']
export const starterProperties = [...pulledBy, 'UnitFileState', 'FragmentPath', 'SourcePath', 'BusName']

const bootTargets: ReadonlySet<string> = new Set(
  'default graphical multi-user basic sysinit sockets timers paths local-fs remote-fs swap'
    .split(' ')
    .map(name => `${name}.target`),
)
const stepsMax = 6

/** A way down to a member of the family: each unit starts the next. */
interface Chain {
  /** The target of the boot that starts the first unit; empty if it is not known; undefined if there is none. */
  readonly target: string | undefined
  readonly units: readonly Unit[]
}

const onlyTandem = 'but only Tandem may start it'

/** @param written the name in haresources, which may be an alias. */
export async function starters(asker: Asker, written: string, family: Family): Promise<readonly Hindrance[]> {
  const chains = await findChains(asker, family)
  const isAtBoot = (id: string): boolean =>
    chains.some(({ target, units }) => target !== undefined && units.some(unit => unit.id === id))
  const found: Hindrance[] = []
  for (const { target, units } of chains) {
    const [first = '', ...others] = units.map(({ id }) => id)
    const started = others.join(', which starts ')
    const armed = armedIn(units, family)
    if (target !== undefined) {
      const cure = await cureOf(target, units, { asker, written, family, armed })
      const through = started && `, and that starts ${started}`
      found.push(startsAtBoot(`systemd starts ${first} at boot${through}, ${onlyTandem}`, cure))
    } else if (armed.includes(first) && !isAtBoot(first))
      found.push(
        mightWith(
          `${first} is active and starts ${started}, ${onlyTandem}`,
          justType(`systemctl stop ${shellWord(first)}`),
        ),
      )
  }
  found.push(...family.all.flatMap(unit => byBus(unit, asker.host)))
  return [...new Map(found.map(one => [one.text, one])).values()]
}

/** The start of this family would start a unit of another group, also while that runs on another node. */
export function startsOtherGroups({ all }: Family, { resource, ofOtherGroups }: BindContext): readonly Hindrance[] {
  return [...(ofOtherGroups?.() ?? [])].flatMap(([name, group]) => {
    const other = unitName(name)
    const starter = all.find(unit => typeof other === 'string' && listed(unit, ...startsWith).includes(other))
    if (starter === undefined) return []
    const text = `${starter.id} starts ${other} of the group ${group}, which may then run on two nodes`
    return startsAtBoot(
      text,
      advise(`write ${name} and ${resource} into one line of haresources, or remove that dependency`),
    )
  })
}

/** The units of a chain that may start the next one at any moment. While the family runs, its own triggers stop with it. */
function armedIn(units: readonly Unit[], { all }: Family): readonly string[] {
  return units.slice(0, -1).flatMap((unit, at) => {
    const next = units[at + 1]!
    const isOwn = all.includes(next) && !all.every(isDown)
    return !isDown(unit) && listed(next, 'UpheldBy', ...(isOwn ? [] : ['TriggeredBy'])).includes(unit.id) ? unit.id : []
  })
}

async function findChains(asker: Asker, { all }: Family): Promise<readonly Chain[]> {
  const chains: Chain[] = []
  const seen = new Set(all.map(({ id }) => id))
  let ways: readonly (readonly Unit[])[] = all.map(unit => [unit])
  for (let step = 0; step < stepsMax && ways.length > 0; step++) {
    const above = new Map<string, readonly Unit[]>()
    for (const units of ways) {
      const names = listed(units[0]!, ...pulledBy)
      const targets = names.filter(name => bootTargets.has(name))
      const isPart = step === 0 && units[0] !== all[0]
      const otherwise = !isPart && isEnabledUnseen(units[0]!, asker.host) ? '' : undefined
      for (const target of targets.length > 0 ? targets : [otherwise]) chains.push({ target, units })
      for (const name of names.filter(one => !bootTargets.has(one) && !seen.has(one) && !one.startsWith('-'))) {
        above.set(name, units)
        seen.add(name)
      }
    }
    const found = await show(asker, starterProperties, [...above.keys()])
    if (isUnknown(found)) break
    ways = [...above.values()].map((units, at) => [found[at]!, ...units]).filter(([top]) => top!.load === 'loaded')
  }
  return chains
}

/** Whether a unit is enabled for the boot, although systemd names nothing that wants it: it may not have read the link yet. */
function isEnabledUnseen(unit: Unit, host: Host): boolean {
  if (unit.has['UnitFileState'] !== 'enabled' || listed(unit, 'WantedBy', 'RequiredBy').length > 0) return false
  // An alias makes a unit `enabled` too, and so does a link from a target that is not in use.
  const isKnown = Boolean(unit.has['FragmentPath']) && host.exists(unit.has['FragmentPath']!)
  return !isKnown || [...bootTargets].some(target => linksTo(unit, target, lasting).some(path => isLink(path, host)))
}

interface Around {
  readonly asker: Asker
  readonly written: string
  readonly family: Family
  /** See `armedIn`. */
  readonly armed: readonly string[]
}

const lasting = '/etc/systemd/system'

/** Cuts the link of the chain that is nearest to the resource, so that as little else as possible changes. */
async function cureOf(target: string, units: readonly Unit[], around: Around): Promise<Advised> {
  const { armed } = around
  const { host } = around.asker
  const stops = armed.map(id => `systemctl stop ${shellWord(id)}`)
  const type = (...commands: readonly string[]): Advised => justType([...commands, ...stops].join(' && '))
  const reload = 'systemctl daemon-reload'
  const links = units.map((unit, at) => ({ unit, parent: units[at - 1]?.id ?? target })).reverse()
  const linkIn = (folder: string, { unit, parent }: (typeof links)[number]): string | undefined =>
    linksTo(unit, parent, folder).find(path => isLink(path, host))
  const disable = ({ id }: Unit): Advised =>
    armed.join() === id
      ? justType(`systemctl disable --now ${shellWord(id)}`)
      : type(`systemctl disable ${shellWord(id)}`)
  const top = units[0]!
  const { UnitFileState: state, SourcePath: source = '' } = top.has
  if (target === '') return disable(top)
  for (const link of links) {
    const [kept, runtime] = [linkIn(lasting, link), linkIn('/run/systemd/system', link)]
    const isEnabled = link.unit.has['UnitFileState'] === 'enabled'
    if (kept !== undefined && isEnabled && !(await losesMore(link.unit, around))) return disable(link.unit)
    if ((kept ?? runtime) !== undefined) return type(`rm ${shellWord((kept ?? runtime)!)}`, reload)
  }
  if (top.id !== ownUnit && (state === 'enabled' || source.startsWith('/etc/init.d/'))) return disable(top)
  if (source === '/etc/fstab') {
    const option = typeOf(top.id) === 'automount' ? 'remove x-systemd.automount from' : 'add noauto to'
    return adviseIn`${option} its options in /etc/fstab, then ${type(reload)}`
  }
  // A quadlet of Podman.
  if (/\.(container|pod|kube)$/.test(source))
    return adviseIn`remove the section [Install] from ${source}, then ${type(reload)}`
  // A package or a generator has made the link. One of the same name in /etc that leads to /dev/null overrides it.
  const made = links.flatMap(link => madeFolders.flatMap(folder => linkIn(folder, link)?.slice(folder.length) ?? []))[0]
  if (made === undefined) {
    const { unit, parent } = links.find(({ unit }) => !listed(unit, 'TriggeredBy').length) ?? links.at(-1)!
    return advise({
      text: `remove ${unit.id} from the dependencies of ${parent}, which this shows`,
      command: `systemctl cat ${shellWord(parent)}`,
    })
  }
  const path = `${lasting}${made}`
  const folder = path.slice(0, path.lastIndexOf('/'))
  return type(`mkdir -p ${shellWord(folder)}`, `ln -s /dev/null ${shellWord(path)}`, reload)
}

const madeFolders = [
  '/run/systemd/generator',
  '/usr/local/lib/systemd/system',
  '/usr/lib/systemd/system',
  '/lib/systemd/system',
  '/run/systemd/generator.late',
]

/** A link to /dev/null cancels a dependency. */
const isLink = (path: string, host: Host): boolean => host.exists(path) && host.read(path) !== ''

const linksTo = ({ id }: Unit, parent: string, folder: string): readonly string[] =>
  ['wants', 'requires', 'upholds'].map(kind => `${folder}/${parent}.${kind}/${id}`)

/** `systemctl disable` removes every link to a unit: also its aliases, its place in a shell, and the link to a file elsewhere. */
async function losesMore(unit: Unit, { asker, written, family }: Around): Promise<boolean> {
  const { host } = asker
  const isAlias = unit === family.main && written !== unit.id && host.exists(`${lasting}/${written}`)
  const isPart = family.all.some(({ id }) => linksTo(unit, id, lasting).some(path => isLink(path, host)))
  if (isAlias || isPart) return true
  const { resource, action, timeoutMs } = asker
  const path = unit.has['FragmentPath'] ?? ''
  return (
    path.startsWith(lasting) && (await host.run({ resource, action, timeoutMs, file: 'test', args: ['-L', path] })).ok
  )
}

/** D-Bus starts a unit at the first message for its name, if a file in one of these folders says so. */
const busFolders = ['/usr/local/share', '/usr/share', '/lib'].map(folder => `${folder}/dbus-1/system-services`)

function byBus(unit: Unit, host: Host): readonly Hindrance[] {
  const name = unit.has['BusName']
  if (!name) return []
  return busFolders.flatMap(folder => {
    const path = `${folder}/${name}.service`
    const asked = /^SystemdService=(\S+)/m.exec(host.read(path) ?? '')?.[1]
    if (asked === undefined || ![unit.id, ...listed(unit, 'Names')].includes(asked)) return []
    // rpm has no diversions: an upgrade brings the file back, and this check finds it again.
    const move =
      ownInstaller() === 'dnf'
        ? `mv ${shellWord(path)} ${shellWord(`${path}.off`)}`
        : `dpkg-divert --local --rename ${shellWord(path)}`
    const cure = `${move} && systemctl reload dbus`
    return startsAtBoot(`D-Bus starts ${unit.id} at the first message for ${name}, ${onlyTandem}`, justType(cure))
  })
}
