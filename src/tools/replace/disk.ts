/** Gives the machine its copy of one DRBD resource: a disk with new meta data, and its name and address in the file on both nodes. */
import { comparable } from '../../common/addresses.ts'
import { exit } from '../../common/exitCodes.ts'
import { allInOrder, Failure, failIf, failure, reworded } from '../../common/failure.ts'
import { isMine } from '../../common/hostNetwork.ts'
import { listed } from '../../common/words.ts'
import type { Status } from '../../protocol/status.ts'
import { takeDiskStep } from '../setup/diskSteps.ts'
import { checkFit, type Disk, inspectDisk, sayNotEmpty } from '../setup/disks.ts'
import { compareModules, loadModule } from '../setup/drbdResource.ts'
import { diskSyncStep, peerIn } from '../setup/firstSync.ts'
import type { Machine } from '../setup/machine.ts'
import { type Network, sayNoNetwork, sharedNetworks } from '../setup/networks.ts'
import { whyPortIsClosed } from '../setup/probes.ts'
import { shell } from '../setup/shell.ts'
import { filesStep, patient, printedLines, readTexts, type Step, script, valuesOf } from '../setup/steps.ts'
import { generationOf, groupIn, isAncestor, justCreated } from './proof.ts'
import { type HostInFile, hostIn, withHost } from './resourceFile.ts'
import { type CopyPlan, mayErase, type Site } from './site.ts'

export type Replicated = NonNullable<Status['drbd']>[number]

/** What a machine has of the resource, by its own files. */
async function lookAtCopy({ remote }: Machine, resource: string) {
  const lines = await printedLines(remote, shell('look-at-copy'), [resource])
  const told = (key: string): string[] => valuesOf(lines, key)
  const [bytes, sectorBytes, real] = told('size')[0]?.split(' ') ?? []
  return {
    host: told('host')[0]!,
    file: told('file')[0],
    /** Of the device of DRBD, on a primary. */
    dataBytes: told('bytes').reduce((sum, text) => sum + Number(text), 0),
    disks: told('disk'),
    first: { device: told('disk')[0] ?? '', bytes: Number(bytes), sectorBytes: Number(sectorBytes), real },
    /** None if the meta data cannot be read. */
    lines: told('generations'),
  }
}

type Copy = Awaited<ReturnType<typeof lookAtCopy>>

const generationsOf = ({ lines }: Copy): string[] => lines.map(line => generationOf(line.slice(0, 16)))

/** After the four generations, `drbdadm get-gi` prints whether the copy is consistent. */
const isConsistent = ({ lines }: Copy): boolean => lines.some(line => line.split(':')[4] !== '0')

/** For a machine without the programs or the file. Internal meta data are in the last 4 kB, with the generation in their second field. */
async function generationOn({ remote }: Machine, { device, bytes }: Disk): Promise<string> {
  const at = bytes - (bytes % 4096) - 4096 + 8
  const lines = await printedLines(remote, 'od -An -tx1 -N8 -j "$2" "$1"', [device, `${at}`])
  return generationOf(lines.join('').replaceAll(' ', '') || '0')
}

/** The device that `--disk` names for each resource. */
export function namedDisks(
  { pair, flags: { disk = [], erase = [] } }: Site,
  resources: readonly string[],
): Map<string, string> {
  const node = pair[1].name
  const usage = (why: string): Failure => new Failure(why, exit.usage)
  const named = disk.map(word => {
    const [, key = node, device = ''] = /^(?:([^=/]+)=)?(.*)$/s.exec(word)!
    const resource = resources.length === 1 && key === node ? resources[0]! : key
    if (resources.length === 0) throw usage(`--disk ${word}: no group of ${node} has a disk that DRBD replicates`)
    if (resources.includes(resource) && /^\/dev\/[\w./:+@-]+$/.test(device)) return [resource, device] as const
    const forms = resources.map(one => `--disk ${resources.length > 1 ? `${one}=` : ''}DEVICE`)
    throw usage(`--disk ${word}: write ${forms.join(' ')}, with a device such as /dev/vdb`)
  })
  if ([0, 1].some(at => new Set(named.map(one => one[at])).size < named.length))
    throw usage('--disk: each resource has one disk, and each disk one resource')
  const erasable = [...named.map(([, device]) => device), 'databases'].map(what => `${node}=${what}`)
  const stray = erase.find(word => word !== '' && !erasable.includes(word))
  if (stray !== undefined) throw usage(`--erase ${stray}: this command can erase only ${listed(erasable)}`)
  return new Map(named)
}

interface Found {
  readonly site: Site
  readonly report: Replicated
  readonly own: Copy
  readonly theirs: Copy
  readonly file: string
  readonly inFile: HostInFile | undefined
  /** The nodes replicate now. */
  readonly isLinked: boolean
}

/** @param texts by file, with the edits for the resources so far. One file may have several. */
export async function planDisk(
  site: Site,
  report: Replicated,
  named: string | undefined,
  texts: Map<string, string>,
): Promise<CopyPlan> {
  const { pair, tools } = site
  const [here, there] = pair
  const { resource } = report
  const [own, theirs] = await allInOrder([lookAtCopy(here, resource), lookAtCopy(there, resource)])
  const { file } = own
  if (file === undefined)
    throw failure`drbdadm on ${here.name} finds no file for ${resource}; to see why, type there: drbdadm dump ${resource}`
  const text = texts.get(file) ?? (await readTexts(here.remote, [file]))[0] ?? ''
  const inFile = hostIn(text, resource, there.name)
  const peer = peerIn(report, there.name)
  const isLinked = peer !== undefined && peer.role !== 'Unknown'
  const found = { site, report, own, theirs, file, inFile, isLinked }
  const hasDisk = (theirs.disks[0] ?? inFile?.disks[0]) !== 'none'
  const { steps, path, loss, isNew } = hasDisk ? await chooseCopy(found, named) : { steps: [] }
  const addresses = await newAddresses(found, text)
  const edited = withHost(text, resource, there.name, { host: theirs.host, disk: path, addresses })
  texts.set(file, edited)
  const isChanged = edited !== text || theirs.file === undefined
  const copy = hasDisk ? [diskSyncStep(pair, { resource, bytes: own.dataBytes }, tools.bar)] : []
  // A file that names a disk by another link, or that a person keeps for each node, is no reason to disturb a copy that works.
  if (isLinked && !isNew && site.theirStatus)
    return { early: [], prepare: [], copy: peer.disk === 'UpToDate' ? [] : copy, isUnsure: false }
  const newFile = () => ({ path: file, text: texts.get(file)!, mode: '600' })
  const common = theirs.file === undefined ? await commonFiles(here, file) : []
  const writes = await allInOrder([filesStep(there, () => [...common, newFile()]), filesStep(here, () => [newFile()])])
  return {
    early: [{ node: there.name, says: 'load the module drbd', run: () => loadModule(there) }],
    prepare: [
      ...(theirs.file === undefined ? [] : [downStep(found, loss === undefined && isNew === 'in place')]),
      ...(isChanged || path !== theirs.disks[0] ? [writes[0]] : []),
      ...steps,
      ...(edited === text ? [] : [writes[1]]),
      listenStep(here, there, resource),
    ],
    copy,
    isUnsure: hasDisk && !isNew && generationsOf(theirs).some(one => one !== justCreated),
    loss,
  }
}

/** A person may have put the handler or the protocol there. */
async function commonFiles({ remote }: Machine, file: string) {
  const paths = ['/etc/drbd.conf', '/etc/drbd.d/global_common.conf'].filter(path => path !== file)
  const [texts, modes] = await allInOrder([
    readTexts(remote, paths),
    printedLines(remote, 'for path; do stat -Lc %a -- "$path" 2>/dev/null || echo 600; done', paths),
  ])
  return paths.flatMap((path, at) => (texts[at] === undefined ? [] : { path, text: texts[at], mode: modes[at]! }))
}

interface Choice {
  readonly steps: readonly Step[]
  /** For the file; undefined: it stays as it is. */
  readonly path?: string | undefined
  /** The meta data are made anew. */
  readonly isNew?: 'in place' | 'on a disk' | undefined
  readonly loss?: string | undefined
}

async function chooseCopy(found: Found, named: string | undefined): Promise<Choice> {
  const { site, theirs, inFile, report, file } = found
  const [, there] = site.pair
  const [real] = named === undefined ? [] : await printedLines(there.remote, 'readlink -m -- "$1"', [named])
  const isSame = named === undefined || real === theirs.first.real
  const isPlain = inFile?.disks.length === 1 && inFile.hasInternalMetaData
  if (isSame && theirs.lines.length > 0)
    return { ...renewInPlace(found, isPlain, named), path: isPlain ? theirs.disks[0] : undefined }
  if (isPlain) return takeDisk(found, named, theirs.disks[0] ?? inFile.disks[0]!, isSame)
  const { resource } = report
  const what = inFile ? 'several volumes, or meta data on another disk' : `no section "on ${there.name}"`
  throw failure`${resource} has ${what}, so this command cannot prepare its disks\nCopy ${file} to ${there.name} with scp -p, and write the new disks into it on both nodes. Type on ${there.name}: drbdadm create-md ${resource}\nThen type this command again, without --disk.`
}

function isInvalid({ site, report }: Found): boolean {
  return groupIn(site.status, report.group)?.invalidOn?.includes(site.pair[1].name) === true
}

/** The generations do not show what an invalid copy has. The core knows it. */
function lossOf(found: Found, generations: readonly string[]): string | undefined {
  const { site, report, own } = found
  const [here, there] = site.pair
  const copy = `the copy of ${report.resource} on ${there.name}`
  if (isInvalid(found))
    return groupIn(site.status, report.group)?.surplusOn?.includes(there.name)
      ? `${copy} is invalid, and may have served without ${here.name}`
      : undefined
  return generations.every(one => isAncestor(one, own.lines))
    ? undefined
    : `${copy} has a history of its own, as after a split brain, or with the disk of another pair`
}

/** The machine has the resource, with meta data that DRBD can read. */
function renewInPlace(found: Found, isPlain: boolean, named: string | undefined): Choice {
  const { site, report, own, theirs, isLinked } = found
  const [, { remote, name }] = site.pair
  const generations = generationsOf(theirs)
  if (generations.every(one => one === justCreated)) return { steps: [] }
  const isRelated = isLinked || generations.every(one => isAncestor(one, own.lines))
  const isOrdered = named === undefined && site.flags.erase?.includes('') && isConsistent(theirs)
  const isDisputed = [site.status, site.theirStatus].some(status =>
    status?.drbd?.some(one => one.resource === report.resource && one.splitBrain),
  )
  const hasFailed = peerIn(report, name)?.disk === 'Diskless'
  if (isRelated && site.hasState && !(isInvalid(found) || isOrdered || isDisputed || hasFailed)) return { steps: [] }
  const peers = isPlain ? peersFor(found, theirs.first.bytes) : ''
  const step: Step = {
    node: name,
    says: `give up its copy of ${report.resource} on ${listed(theirs.disks)}, for a new one`,
    run: () => script(remote, shell('make-resource'), [report.resource, peers], patient),
  }
  const mayHaveMore = isConsistent(theirs) && !isLinked
  return { steps: [step], isNew: 'in place', loss: mayHaveMore ? lossOf(found, generations) : undefined }
}

/** The room that internal meta data take: the activity log, and for each peer a bit for each 4 kB. */
const metaBytes = (diskBytes: number, peers: number): number =>
  36 * 1024 + Math.ceil(diskBytes / 2 ** 27) * 4096 * peers + (diskBytes % 4096)

/** The argument of make-resource.sh. A pair that was made by hand may have no room for a second peer. */
const peersFor = ({ own, inFile }: Found, diskBytes: number): string =>
  inFile?.hosts === 2 && diskBytes >= own.dataBytes + metaBytes(diskBytes, 2) ? '2' : ''

async function takeDisk(found: Found, named: string | undefined, usual: string, isSame: boolean): Promise<Choice> {
  const { site, report, own, theirs, file, inFile } = found
  const { pair } = site
  const [, there] = pair
  const { resource } = report
  const toName = `To name the disk for ${resource}, add the option: --disk ${site.status.drbd!.length > 1 ? `${resource}=` : ''}DEVICE`
  const disk = await inspectDisk(there, named ?? usual, file).catch(
    reworded(why => (named === undefined ? `${why}\n${toName}` : why)),
  )
  const generation = disk.signatures.includes('drbd') ? await generationOn(there, disk) : undefined
  const isOurs = generation !== undefined && generation !== justCreated && isAncestor(generation, own.lines)
  const isFree = disk.signatures.length === 0 || (named === undefined ? isOurs : mayErase(site, named))
  if (!isFree) throw new Failure(`${sayNotEmpty(there, disk)}${named === undefined ? ` --disk ${usual}` : ''}`)
  // A repeated command checks no names of disks, and a boot may have given that of the new disk to another one.
  if (named !== undefined && disk.signatures.length > 0 && theirs.lines.length > 0 && !isConsistent(theirs) && !isSame)
    throw failure`a copy of ${resource} has begun on ${theirs.disks[0]} of ${there.name}, and ${named} is another disk, which is not empty\nTo finish that copy, leave out --disk and --erase. To begin anew on ${named}, check its name with lsblk, and empty it with wipefs.`
  const { isNine } = await compareModules(pair)
  // The disk that has the data may be larger than DRBD needs.
  const needed = own.dataBytes + metaBytes(disk.bytes, isNine ? Math.max(2, inFile!.hosts - 1) : 1)
  checkFit(pair, own.dataBytes > 0 && disk.bytes >= needed ? { ...own.first, bytes: needed } : own.first, disk)
  const make = () => script(there.remote, shell('make-resource'), [resource, peersFor(found, disk.bytes)], patient)
  return {
    steps: [takeDiskStep(there, disk, resource, make, file)],
    path: named === undefined ? usual : disk.path,
    isNew: 'on a disk',
    loss: generation === undefined ? undefined : lossOf(found, [generation]),
  }
}

/** For each address that the file has for the machine, but the machine has not: its address in the same network as the other node. */
async function newAddresses(
  { site: { pair }, inFile, file, report, isLinked }: Found,
  text: string,
): Promise<Map<string, string>> {
  const [here, there] = pair
  const ownAddresses = hostIn(text, report.resource, here.name)?.addresses ?? []
  const networkOf = (at: number): Network | undefined =>
    sharedNetworks(pair).find(([mine]) => comparable(mine.address) === comparable(ownAddresses[at] ?? ''))
  const moved = new Map<string, string>()
  for (const [at, old] of isLinked ? [] : (inFile?.addresses ?? []).entries()) {
    const network = networkOf(at)
    if (isMine(old, there.interfaces)) continue
    if (network === undefined)
      throw failure`${file} has the address ${old} for ${there.name}, which that machine has not; write its new one there, or give it one beside ${ownAddresses[at]}\n${sharedNetworks(pair).length === 0 ? sayNoNetwork(pair) : 'Then type this command again.'}`
    moved.set(old, network[1].address)
  }
  const first = networkOf(0)
  if (!isLinked && first && inFile?.port) failIf(await whyPortIsClosed(pair, first, inFile.port, 'DRBD'))
  return moved
}

/** With fencing, the primary of DRBD 9 refuses to let a node go whose disk it cannot mark as outdated. */
const takeDown = `[ -e /proc/drbd ] || exit 0
if drbdadm dstate "$1" 2>/dev/null | grep -q ^Diskless; then drbdadm disconnect --force "$1" || :; fi
drbdadm down "$1"`

/** @param mustBeAncestor the question before the steps may have waited for hours, in which that copy may have served. */
function downStep(found: Found, mustBeAncestor: boolean): Step {
  const [here, there] = found.site.pair
  const { resource } = found.report
  return {
    node: there.name,
    says: `take ${resource} down; tandemd brings it up again`,
    async run() {
      await script(there.remote, takeDown, [resource], patient)
      if (!mustBeAncestor) return
      const [own, theirs] = await allInOrder([lookAtCopy(here, resource), lookAtCopy(there, resource)])
      if (isConsistent(theirs)) failIf(lossOf({ ...found, own }, generationsOf(theirs)))
    },
  }
}

/** After a refused connection, DRBD waits for no peer. A file that differs from the running resource could take its disk away. */
const listenStep = ({ remote, name }: Machine, there: Machine, resource: string): Step => ({
  node: name,
  says: `let ${resource} wait for ${there.name}`,
  run: () => script(remote, shell('listen-again'), [resource], patient),
})
