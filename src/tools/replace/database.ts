/** Gives the machine its replica of one `mysqlrole` resource: a server that fits the primary, and a copy of the databases. */

import { serviceAddresses } from '../../agents/address/serviceAddress.ts'
import { isProblem } from '../../agents/base/results.ts'
import { type MysqlSettings, readMysqlSettings } from '../../agents/mysql/config/settings.ts'
import { allInOrder, failIf, failure, orElse } from '../../common/failure.ts'
import { canonical, isMine } from '../../common/hostNetwork.ts'
import { isWildcard } from '../../common/listening.ts'
import type { Group, Resource } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import { usualOperations } from '../../config/operations.ts'
import { isAddress } from '../../config/pings.ts'
import type { Status } from '../../protocol/status.ts'
import {
  accountsStep,
  awaitCopyStep,
  firstSettingsSteps,
  hasDebianPassword,
  hasRootPassword,
  inspectServer,
  loginFiles,
  loginFilesStep,
  ownFilesStep,
  restartStep,
  type Server,
  serverUnit,
  startServerStep,
} from '../setup/database.ts'
import { accountName, hostsOf, passwordsIn, readAccounts } from '../setup/databaseAccounts.ts'
import { certificateSteps, hasPairCertificate } from '../setup/databaseTls.ts'
import { databaseCopyStep } from '../setup/firstSync.ts'
import { freeBindSteps } from '../setup/freeBind.ts'
import type { Machine } from '../setup/machine.ts'
import { askServer, query } from '../setup/mariadb.ts'
import { type Pair, sharedNetworks } from '../setup/networks.ts'
import { whyPortIsClosed } from '../setup/probes.ts'
import { mariadb } from '../setup/recipes.ts'
import { ownDataOn } from '../setup/secondNode.ts'
import { editSteps, missingOn } from '../setup/serviceSettings.ts'
import { shell, withTrust } from '../setup/shell.ts'
import { patient, printedLines, type Step, script, valuesOf, type WhyNot } from '../setup/steps.ts'
import { wayOfCopyStep } from '../setup/wayOfCopy.ts'
import { groupIn } from './proof.ts'
import { type CopyPlan, mayErase, type Site } from './site.ts'

export interface DatabasePlan {
  /** Only if the machine needs a server. One that is in the pair keeps its settings, which have its own server_id. */
  readonly server: Server | undefined
  /** The former and the new address of its database, for agents.ini. */
  readonly moved: readonly [string, string] | undefined
  /** @param folders the real paths of the data of `server`. */
  plan(folders: readonly string[]): Promise<CopyPlan>
}

async function lookAt({ remote }: Machine, name: string) {
  const lines = await printedLines(remote, shell('look-at-database'), [name], patient)
  return { id: valuesOf(lines, 'id')[0] ?? '', has: valuesOf(lines, 'has'), record: valuesOf(lines, 'record') }
}

/** The agent knows best whether its replica can follow. */
export const advisesReseed = (status: Status | undefined): boolean =>
  status?.problems.some(({ text, fix }) => `${text} ${fix}`.includes('tandem mysql reseed')) === true

export async function inspectDatabase(site: Site, group: Group, resource: Resource): Promise<DatabasePlan> {
  const { pair, settings, flags, tools } = site
  const [here, there] = pair
  const operations = settings.operations.get(resource.name) ?? usualOperations
  const read = readMysqlSettings(resource.args, resource.name, here.name, operations)
  if (isProblem(read)) throw failure`${read.problem}`
  const known = read
  const { name } = known
  const [unit, theirUnit, own, theirs] = await allInOrder([
    serverUnit(here),
    serverUnit(there),
    lookAt(here, name),
    lookAt(there, name),
  ])
  if (theirUnit !== undefined && unit !== undefined && theirUnit !== unit)
    throw failure`${here.name} has the database server ${unit}, but ${there.name} has ${theirUnit}; install the same on both`
  const has = (what: string): boolean => theirs.has.includes(what)
  const erases = mayErase(site, 'databases')
  const isDamaged = erases && has('record') && !has('process')
  // The last step that prepares a server writes the record. A server without Tandem's file is the work of a person.
  const isPrepared =
    unit === undefined ||
    (has('files') && !['', own.id].includes(theirs.id) && (has('record') || !has('our settings')) && !isDamaged)
  const ownData = erases || (isPrepared && has('record')) ? [] : await ownDataOn(there, [mariadb])
  if (ownData.length > 0)
    throw failure`${there.name} has databases of its own: ${listed(ownData.slice(0, 5))}\nThe data of ${here.name} would take their place. To give them up, add the option: --erase ${there.name}=databases`
  const moved = await newAddress(site, known)
  const places = await allInOrder(pair.map(one => addressOf(here, known.addresses.get(one.name)?.host ?? one.name)))
  if (moved) places[1] = moved[1]
  const needed = [...places, ...serviceAddresses(group).map(({ address }) => address)]
  const server = isPrepared
    ? undefined
    : await inspectServer(here, unit, flags.roundFloats === true, needed, { isInPair: true })
  const hosts = server ? await hostsOf(pair, places) : []
  const move = moved && unit ? await planMove(pair, unit, known, moved, needed, server === undefined) : undefined
  const { invalidOn, surplusOn } = groupIn(site.status, group.name) ?? {}
  const isInvalid = invalidOn?.includes(there.name) === true
  const isBegun = theirs.record.includes('rebuilding')
  const isRefused = theirs.record.length > 0 || advisesReseed(site.theirStatus)
  const isNew = server !== undefined || isInvalid || isRefused || erases || !site.hasState
  const lossReason = flags.acceptDataLoss ? flags.reason : undefined
  // A copy that has begun may still run, and then needs no second one.
  const order = { name, roundFloats: flags.roundFloats, always: server === undefined && !isBegun, lossReason }
  const mayHaveMore = isInvalid ? surplusOn?.includes(there.name) : theirs.record.includes('errant')

  async function plan(folders: readonly string[]): Promise<CopyPlan> {
    // The copy brings the passwords of the primary.
    const needsLogins = unit !== undefined && own.has.includes('login') && (isNew || (has('process') && !has('login')))
    const logins = needsLogins ? loginFiles(await hasDebianPassword(here), await hasRootPassword(here)) : []
    const start: Step = {
      node: there.name,
      says: `start ${unit}`,
      run: () => script(there.remote, 'systemctl start "$1" || { echo "$2" >&2; exit 1; }', [unit!, toRenew], patient),
    }
    const toRenew = `${unit} does not start. To give it new files, and keep the old ones beside them, add the option: --erase`
    const ofPrepared = unit === undefined || has('process') ? [] : [start]
    return {
      early: server ? [startServerStep(there, server, has('process'))] : ofPrepared,
      prepare: [
        ...(move?.before ?? []),
        ...(server ? await serverSteps(site, server, known, hosts, folders, isDamaged) : []),
        ...(move?.after ?? []),
      ],
      copy: [
        ...(isNew ? [databaseCopyStep(pair, order, tools.bar)] : []),
        ...(logins.length > 0 ? [loginFilesStep(pair, logins)] : []),
      ],
      isUnsure: !isNew && (ofPrepared.length > 0 || site.theirStatus === undefined || moved !== undefined),
      loss:
        mayHaveMore && !isBegun && has('files')
          ? `the database of ${there.name} ${isInvalid ? `is invalid, and may have served without ${here.name}` : `has transactions that ${here.name} lacks`}`
          : undefined,
    }
  }
  return { server, moved, plan }
}

async function serverSteps(
  site: Site,
  found: Server,
  known: MysqlSettings,
  hosts: readonly string[],
  folders: readonly string[],
  isDamaged: boolean,
): Promise<Step[]> {
  const { pair, ending } = site
  const [, there] = pair
  // The first setup has given a server without a binary log one more line, which its replica needs too.
  const server = { ...found, hasBinlog: found.variables.get('log_bin_trust_function_creators') !== 'ON' }
  // The settings that the machine gets include Tandem's file already, if the other node has one.
  const isIncluded = (await missingOn(pair[0], [server.lastFile])).length === 0
  const includes = await allInOrder(
    (isIncluded ? [] : server.include).map(edit => editSteps([there], pair[0], edit, ending)),
  )
  const aside: Step = {
    node: there.name,
    says: `move ${listed(folders)} aside, with the ending ${ending}.damaged`,
    run: () =>
      script(
        there.remote,
        shell('mariadb-new-folders'),
        [server.unit, `${ending}.damaged`, server.user, ...folders],
        patient,
      ),
  }
  return [
    ...(server.listener.bindsFreely ? [] : await freeBindSteps(there, server.addresses)),
    ...firstSettingsSteps(there, server, 1),
    ...includes.flat(),
    ...(isDamaged ? [aside] : []),
    ownFilesStep(there, server, folders, ending),
    accountsStep(there, server, passwordsIn(known), hosts),
    restartStep(there, server, 1),
    wayOfCopyStep(pair, server.version, site.flags.roundFloats === true, site.tools.warn),
    awaitCopyStep(there, server, mayErase(site, 'databases'), known.name),
  ]
}

async function addressOf({ remote }: Machine, host: string): Promise<string> {
  const [found] = await printedLines(remote, 'getent ahosts "$1" | cut -d " " -f 1', [host])
  if (isAddress(host) || found !== undefined) return isAddress(host) ? host : found!
  throw failure`${remote.name} does not know the host ${host} of agents.ini; write its address there`
}

/**
 * Lets the machine in at its new address: the certificate names it, its accounts come from there, and its server listens there.
 * @param keepsServer its server stays, with its settings.
 */
async function planMove(
  pair: Pair,
  unit: string,
  known: MysqlSettings,
  [old, now]: readonly [string, string],
  needed: readonly string[],
  keepsServer: boolean,
): Promise<{ readonly before: Step[]; readonly after: Step[] }> {
  const [here, there] = pair
  const primary = await askServer(here, unit)
  const accounts = await readAccounts(here.remote, passwordsIn(known))
  const renames = accounts.flatMap(one =>
    one.host === canonical(old) && !accounts.some(({ user, host }) => user === one.user && host === canonical(now))
      ? `${accountName(one)} TO ${accountName({ ...one, host: canonical(now) })}`
      : [],
  )
  const rename: Step = {
    node: here.name,
    says: `let the accounts of Tandem come from ${now}, and no longer from ${old}`,
    run: async () => void (await query(here.remote, `SET NAMES utf8mb4; RENAME USER ${renames.join(', ')}`)),
  }
  const isOurs = hasPairCertificate(primary)
  const list = await primary.listener.widened(primary.listener.running, needed)
  const { sed } = primary.listener.edit(list)
  const listen: Step = {
    node: there.name,
    says: `let ${unit} listen on ${now}, and restart it`,
    run: () =>
      script(
        there.remote,
        withTrust(`filter_file "$1" '' sed -e "$2"; systemctl restart "$3"`),
        [primary.lastFile, sed, unit],
        patient,
      ),
  }
  return {
    before: [
      ...(isOurs ? await certificateSteps(pair, primary, needed, [here]) : []),
      ...(renames.length > 0 ? [rename] : []),
    ],
    after: keepsServer && (isOurs || !list.some(isWildcard)) ? [listen] : [],
  }
}

/** Undefined if agents.ini has a name, or the right address. An address outside the common networks may be translated. */
async function newAddress({ pair }: Site, { addresses }: MysqlSettings): Promise<DatabasePlan['moved']> {
  const [own, theirs] = pair.map(({ name }) => addresses.get(name))
  const network = sharedNetworks(pair).find(([mine]) => mine.address === own?.host)
  if (theirs === undefined || network === undefined) return undefined
  if (own!.port === theirs.port) failIf(await whyPortIsClosed(pair, network, theirs.port, 'the database'))
  return isAddress(theirs.host) && !isMine(theirs.host, pair[1].interfaces)
    ? [theirs.host, network[1].address]
    : undefined
}

/** Asks the running servers, which need not come from a package. Undefined also if root cannot log in. */
export async function whyOtherSeries(pair: Pair): Promise<WhyNot> {
  const versionOn = async ({ remote }: Machine) => (await query(remote, 'SELECT @@version').catch(orElse([])))[0]
  const [own, theirs] = await allInOrder(pair.map(versionOn))
  const seriesOf = (version: string): string => version.split('.', 2).join('.')
  return own && theirs && seriesOf(own) !== seriesOf(theirs)
    ? `the database server has version ${own} on ${pair[0].name}, and ${theirs} on ${pair[1].name}`
    : undefined
}

/** Changes the address of a node in the keys `databases`. */
export const withDatabaseAt = (agentsIni: string, node: string, [old, now]: readonly [string, string]): string =>
  agentsIni.replace(/(?<=[\s,="'])([^\s,="']+)=(\[[^\]\s]+\]|[\d.]+)/g, (word, name: string, place: string) =>
    name.toLowerCase() === node && place.replace(/^\[|\]$/g, '') === old
      ? `${name}=${now.includes(':') ? `[${now}]` : now}`
      : word,
  )
