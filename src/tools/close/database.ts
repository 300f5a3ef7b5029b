/**
 * Closes a replicating pair: the replica restarts with its addresses and the certificate, takes the group, and the other server
 * follows. The accounts come last, through the replication, which is encrypted by then.
 */
import { isProblem } from '../../agents/base/results.ts'
import { type MysqlSettings, readMysqlSettings } from '../../agents/mysql/config/settings.ts'
import { quotedText } from '../../agents/mysql/sql/statements.ts'
import { allInOrder, failIf, failure } from '../../common/failure.ts'
import { isMine } from '../../common/hostNetwork.ts'
import { shellWord } from '../../common/shellWord.ts'
import type { Resource } from '../../common/types.ts'
import { listed } from '../../common/words.ts'
import type { Operations } from '../../config/operations.ts'
import { serverUnit } from '../setup/database.ts'
import {
  type Account,
  accountName,
  hostsOf,
  passwordsIn,
  readAccounts,
  toChangeAccounts,
  wantedAccounts,
} from '../setup/databaseAccounts.ts'
import { certificateSteps, hasOwnCertificate, hasPairCertificate, tlsFiles, tlsLines } from '../setup/databaseTls.ts'
import { freeBindSteps } from '../setup/freeBind.ts'
import type { Machine } from '../setup/machine.ts'
import {
  askServer,
  bindLine,
  linesNotIn,
  query,
  type RunningServer,
  variablesOf,
  whyOverridden,
} from '../setup/mariadb.ts'
import { shell, withTrust } from '../setup/shell.ts'
import { untilStatus } from '../setup/start.ts'
import { patient, readTexts, restoreLine, type Step, script, undoneBy, withArgs, writeFiles } from '../setup/steps.ts'
import { aboutListening, type ClosePlan, handOver, isSameList, type Site } from './site.ts'

interface Change {
  readonly path: string
  readonly before: string | undefined
  readonly text: string
  readonly mode: string
}

/** The lines come into the section with that header, in the place of those with the same names. */
export function withLines(text: string, header: string, lines: readonly string[]): string {
  const nameOf = (line: string): string =>
    line
      .replace(/\s*=.*/, '')
      .trim()
      .replaceAll('-', '_')
  const kept = text
    .trimEnd()
    .split('\n')
    .filter(line => !lines.map(nameOf).includes(nameOf(line)))
  const at = kept.findLastIndex(line => line.trim() === header)
  const all = at < 0 ? [...kept, header, ...lines] : kept.toSpliced(at + 1, 0, ...lines)
  return `${all.join('\n').trimStart()}\n`
}

async function changeOf({ remote }: Machine, path: string, mode: string, header: string, lines: readonly string[]) {
  const [before] = await readTexts(remote, [path])
  const isThere = lines.every(line => before?.split('\n').includes(line))
  return isThere ? [] : [{ path, mode, before, text: withLines(before ?? '', header, lines) }]
}

const restoring = (changes: readonly Change[]): string =>
  withTrust(changes.map(({ path, before }) => restoreLine(path, before)).join('\n'))

interface Side {
  readonly server: RunningServer
  readonly list: readonly string[]
  readonly lines: readonly string[]
  readonly settings: readonly Change[]
  readonly credentials: readonly Change[]
  readonly needsRestart: boolean
}

async function sideOf(
  server: RunningServer,
  known: MysqlSettings,
  needed: readonly string[],
  getsCertificate: boolean,
): Promise<Side> {
  const { machine, listener, lastFile, variables, include } = server
  const list = await listener.widened(await listener.chosen(), needed)
  const isListening = isSameList(await listener.widened(listener.running, []), list)
  const ofTls = getsCertificate ? tlsLines('_') : []
  const lines = [bindLine(list), ...ofTls]
  const needsRestart = !isListening || linesNotIn(variables, ofTls).length > 0
  failIf(needsRestart ? whyOverridden(server, lines) : undefined)
  const [text] = await readTexts(machine.remote, [lastFile])
  if (needsRestart && include.length > 0 && text === undefined)
    throw failure`the database server of ${machine.name} must read ${lastFile} last\nMake that file, and ${include[0]!.says} ${listed(include[0]!.files)}.`
  const settings = needsRestart ? await changeOf(machine, lastFile, '644', '[mysqld]', lines) : []
  const credentials = getsCertificate ? await changeOf(machine, known.place, '600', '[client]', tlsLines('-')) : []
  return { server, list, lines, settings, credentials, needsRestart }
}

function restartStep({ group, pair }: Site, { server, lines }: Side, changes: readonly Change[]): Step {
  const { machine, unit } = server
  const { remote, name } = machine
  const leave = handOver(group, pair.find(one => one !== machine)!)
  const restart = withArgs(shell('restart-replica'), [unit])
  return {
    node: name,
    says: `${changes.length > 0 ? `change ${listed(changes.map(({ path }) => path))}, and ` : ''}restart ${unit} as the replica; tandemd is stopped meanwhile`,
    async run() {
      await writeFiles(remote, changes)
      await script(remote, restart, [], patient)
      const wrong = linesNotIn(await variablesOf(machine), lines)
      if (wrong.length > 0)
        throw failure`the server runs without ${listed(wrong)}; another option file overrides ${server.lastFile}`
    },
    ...undoneBy(remote, `${leave}\n(${restoring(changes)}\n)\n${restart}`),
  }
}

const asPrimary = (statements: string): string =>
  `${shell('lib-mariadb')}
case $(sql -e 'SELECT @@read_only' </dev/null) in 0 | OFF) printf %s ${shellWord(`SET NAMES utf8mb4; ${statements}`)} | sql ;; esac`

/** Both nodes have the undo, because either may have the primary by then. */
async function accountsSteps(
  [primary, replica]: readonly [RunningServer, RunningServer],
  known: MysqlSettings,
  wanted: readonly Account[],
): Promise<Step[]> {
  const passwords = passwordsIn(known)
  const present = await readAccounts(primary.machine.remote, passwords)
  if ((await toChangeAccounts(primary, passwords, present, wanted)) === '') return []
  const undo = asPrimary(await toChangeAccounts(primary, passwords, wanted, present))
  const names = (some: readonly Account[]): string => listed([...new Set(some.map(({ user }) => user))])
  const hosts = listed([...new Set(wanted.map(({ host }) => host))])
  const isThere = async ({ machine }: RunningServer): Promise<boolean> =>
    isSameList((await readAccounts(machine.remote, passwords)).map(accountName), wanted.map(accountName))
  const [own, theirs] = [primary.machine, replica.machine]
  return [
    {
      node: own.name,
      says: `let ${names(wanted)} log in only from ${hosts}; over the network only with TLS, and without the right to write rows`,
      async run() {
        const now = await readAccounts(own.remote, passwords)
        await query(own.remote, `SET NAMES utf8mb4; ${await toChangeAccounts(primary, passwords, now, wanted)}`)
      },
      ...undoneBy(own.remote, undo),
    },
    {
      node: theirs.name,
      says: 'get those accounts through the replication',
      run: interrupt =>
        untilStatus(theirs.remote, async () => ((await isThere(replica)) ? 'done' : 'not yet'), interrupt),
      ...undoneBy(theirs.remote, undo),
    },
  ]
}

/** Other hosts that are logged in with an account of Tandem. */
async function strangersOn(
  { machine }: RunningServer,
  wanted: readonly Account[],
  names: readonly string[],
): Promise<string[]> {
  const users = [...new Set(wanted.map(({ user }) => quotedText(user)))].join()
  const rows = await query(
    machine.remote,
    `SELECT DISTINCT USER, HOST FROM information_schema.PROCESSLIST WHERE USER IN (${users})`,
  )
  return rows.flatMap(row => {
    const [user, host = ''] = row.replace(/:\d+$/, '').split('\t')
    const isOurs = names.includes(host.split('.')[0]!) || wanted.some(one => one.host === host)
    return isOurs ? [] : `This shuts out ${host}, which logs in as ${user}; give it an account of its own first.`
  })
}

export async function planDatabase(site: Site, resource: Resource, operations: Operations): Promise<ClosePlan> {
  const { pair, group } = site
  const [holder, other] = pair
  const known = readMysqlSettings(resource.args, resource.name, holder.name, operations)
  if (isProblem(known)) throw failure`${known.problem}`
  const places = pair.map(({ name }) => known.addresses.get(name)?.host ?? '')
  const stray = pair.find(({ interfaces }, at) => !isMine(places[at]!, interfaces))
  if (stray || known.addresses.size > 2 || !known.place.startsWith('/'))
    throw failure`agents.ini must give ${resource.name} the key credentials, and in databases one address of each of two nodes; close another pair by hand`
  const servers = await allInOrder(pair.map(async one => askServer(one, (await serverUnit(one)) ?? 'mariadb')))
  const [first, second] = servers as [RunningServer, RunningServer]
  const keepsOwn = (await allInOrder(servers.map(hasOwnCertificate))).includes(true)
  const needed = [...places, ...site.needed]
  const [primary, replica] = [
    await sideOf(first, known, needed, !keepsOwn),
    await sideOf(second, known, needed, !keepsOwn),
  ]
  const inUse = servers.filter(hasPairCertificate).map(({ machine }) => machine)
  // After a break, the certificate that a server shows must stay.
  const withCertificate = inUse.includes(other) && !inUse.includes(holder) ? ([other, holder] as const) : pair
  const certificate = keepsOwn ? [] : await certificateSteps(withCertificate, first, places, inUse, site.needed)
  const binds = await allInOrder(
    [replica, primary].map(({ server, list }) =>
      freeBindSteps(server.machine, server.listener.bindsFreely ? [] : list),
    ),
  )
  const moves = primary.needsRestart
  const [last, follower] = moves ? [replica, primary] : [primary, replica]
  // A node may demand the certificate only when the other server shows it.
  const ofReplica = [...replica.settings, ...(moves ? [] : replica.credentials)]
  const move: Step = {
    node: other.name,
    says: `take ${group.name} over`,
    run: () => script(other.remote, handOver(group, other), [], patient),
  }
  const { remote, name } = last.server.machine
  const reload: Step = {
    node: name,
    says: last.credentials.length > 0 ? `add the certificate to ${known.place}, and reload` : 'reload',
    run: () => writeFiles(remote, last.credentials).then(() => script(remote, 'tandem reload', [], patient)),
    ...undoneBy(remote, `(${restoring(last.credentials)}\n)\ntandem reload`),
  }
  const requires = !keepsOwn || (known.tls?.cert !== undefined && known.tls.cert !== tlsFiles.cert) ? 'X509' : 'SSL'
  const wanted = wantedAccounts(passwordsIn(known), await hostsOf(pair, places), requires)
  const accounts = await accountsSteps([last.server, follower.server], known, wanted)
  const steps = [
    ...binds.flat(),
    ...certificate,
    ...(replica.needsRestart || ofReplica.length > 0 ? [restartStep(site, replica, ofReplica)] : []),
    ...(moves ? [move, restartStep(site, primary, [...primary.settings, ...primary.credentials])] : []),
    // A break may have come between the change and the reload.
    ...(last.credentials.length > 0 || (accounts.length > 0 && !keepsOwn) ? [reload] : []),
    ...accounts,
  ]
  const nodes = pair.map(one => one.name.split('.')[0]!)
  const about = [
    ...(await aboutListening(pair, first.listener, [primary.list, replica.list])),
    ...new Set((await allInOrder(servers.map(one => strangersOn(one, wanted, nodes)))).flat()),
    ...(moves ? [`Clients lose ${group.name} once, for as long as a move takes. It stays on ${other.name}.`] : []),
    ...(moves || replica.needsRestart ? ['While a server restarts, the data are on one node only.'] : []),
  ]
  return { steps, about: steps.length === 0 ? [] : about }
}
