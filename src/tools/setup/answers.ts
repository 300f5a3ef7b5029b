/** The questions of `tandem setup`. Each answer comes from an option, from the terminal, or from what the machines have. */

import { existsSync, readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { tenths } from '../../common/duration.ts'
import { allInOrder, failIf, failure } from '../../common/failure.ts'
import { isMine } from '../../common/hostNetwork.ts'
import { suitsPingGap } from '../../common/pingRule.ts'
import { unitsOf } from '../../common/serviceFiles.ts'
import { readCheck } from '../../config/check.ts'
import { usualKeyFile } from '../../config/fencePrograms.ts'
import { askPassword } from '../../remote/questions.ts'
import type { Terminal } from '../../system/terminal.ts'
import {
  askForData,
  type DataAnswers,
  type DataFlags,
  type Protection,
  usualGroup,
  wantsData,
  wantsDisk,
  whyNotForData,
  whyTwice,
} from './dataAnswers.ts'
import { type Pair, readServiceAddress, type ServiceAddress, sayNetwork, sharedNetworks } from './networks.ts'
import { pingGapMs } from './pingNode.ts'
import { whyNoPing, whyNotUnused } from './probes.ts'
import { proposedCheck, whyCheckFails } from './proposedCheck.ts'
import { type Ask, asker, matching } from './questions.ts'
import { wordsOnDisk } from './recipes.ts'
import { findInstalled, isService, readServices, type Services, suggestServices } from './services.ts'
import type { Wishes } from './texts.ts'
import { timingOf } from './times.ts'
import { findKeepers, namesFolder, whyUnplaced } from './unplacedData.ts'

export interface AnswerFlags extends DataFlags {
  readonly address?: string
  readonly service: readonly string[]
  readonly check?: string
  readonly data?: string
  readonly with?: readonly string[]
  readonly without?: readonly string[]
  readonly keep?: readonly string[]
  readonly deployToBoth?: boolean
  readonly ping?: string
  readonly fence: readonly string[]
  readonly fenceUser?: string
  readonly fencePasswordFile?: string
  readonly yes?: boolean | undefined
}

interface Fencing {
  /** For each machine of the pair, its fence line after the name of the node. Empty without fencing. */
  readonly devices: readonly string[]
  readonly password?: string
}

export interface SetupAnswers {
  readonly address: ServiceAddress
  readonly services: Services
  readonly group: string
  readonly check?: Wishes['check']
  /** The operator has declared that the services have no data. */
  readonly hasNoData?: boolean
  readonly ping: string | undefined
  /** The measured gap between its answers. */
  readonly pingGapMs?: number | undefined
  readonly fencing: Fencing
  /** Only with a disk or a database. */
  readonly data?: DataAnswers | undefined
}

/** What a running pair has, so that `tandem add` does not ask for it. */
export interface Present {
  /** Of the group that is extended. */
  readonly address: ServiceAddress | undefined
  readonly ping: string | undefined
  readonly protection: Protection | undefined
  /** The resource of that group which gets a check that comes without a service. */
  readonly checked: string | undefined
}

export async function collectAnswers(
  pair: Pair,
  flags: AnswerFlags,
  terminal: Terminal,
  present?: Present,
): Promise<SetupAnswers> {
  failIf(whyNotForData(flags))
  const ask = asker(terminal, flags.yes === true)
  const hasDisk = wantsDisk(flags)
  const installed = await allInOrder(pair.map(findInstalled))
  const address =
    (flags.address === undefined ? present?.address : undefined) ??
    (await ask<ServiceAddress>({
      about: `Clients use an extra address, which moves with the services. Choose an unused one in\n${sharedNetworks(pair).map(sayNetwork).join(', or in ')}.`,
      text: 'Service address',
      option: '--address ADDRESS',
      given: flags.address,
      async read(text) {
        const found = readServiceAddress(text, pair)
        failIf(await whyNotUnused(pair, found))
        return found
      },
    }))
  const services = await ask<Services>({
    about:
      'Name the systemd services that move with the address, in the order of their start.\nIf the service is to run on both machines all the time, as a proxy can, write none.',
    text: 'Services',
    option: '--service NAME',
    given: flags.service.join(' ') || (present && 'none'),
    // A check without services is that of a service which runs on both machines.
    // With data, nothing is guessed: a service that is left out would go on using its folder.
    ...(!hasDisk && {
      usual: (flags.check ?? 'none') === 'none' && !flags.database ? suggestServices(installed[0]!) : 'none',
    }),
    read: text => readServices(hasDisk ? wordsOnDisk(text, pair[0].installer) : text, pair, installed),
  })
  const keepers = await findKeepers(pair[0], services)
  const kept = (flags.keep ?? []).map(path => `keep::${path}`)
  if (
    !hasDisk &&
    !namesFolder({ ...services, words: [...services.words, ...kept] }, keepers) &&
    !/^n/i.test(flags.data ?? '')
  )
    failIf(whyTwice(services, flags) ?? whyUnplaced(keepers, pair[1].name, flags.database === true))
  const isWeb = !wantsData(flags) && services.units.some(unit => unitsOf.web.test(unit))
  const group = flags.name ?? (isWeb ? 'web' : usualGroup)
  // Other words may name an agent that has a check of its own.
  const last = services.units.find(unit => unit === services.words.findLast(isService))
  // With data, the recipes bring their checks. A web server has none.
  const web = services.units.findLast(unit => unitsOf.web.test(unit) && services.words.includes(unit))
  const checked = flags.check === undefined ? (web ?? (wantsData(flags) ? undefined : last)) : undefined
  const proposal = checked && (await proposedCheck(pair[0], checked, !installed[0]!.units.has(checked)))
  const givenCheck = flags.check ?? ((present || wantsData(flags)) && proposal === undefined ? 'none' : undefined)
  const words = services.words.length === 0 && flags.check && present?.checked ? [present.checked] : services.words
  const check = await askCheck(words, proposal && checked, group, givenCheck, proposal, ask)
  // A pair with data cannot be undone when the check fails later, and a running one would be interrupted.
  const canBeTried = check && (services.units.includes(check.resource) || !services.words.some(isService))
  if (canBeTried && check.text !== proposal && (present || wantsData(flags))) {
    const coming = address === present?.address ? undefined : address.address
    failIf(await whyCheckFails(pair[0], check, services.units, coming))
  }
  const hasNoData = !wantsData(flags) && /^n/i.test(await askData(services.words, flags.data, ask))
  const ping: PingNode = present
    ? { address: present.ping }
    : await ask<PingNode>({
        about:
          'A node that reaches neither the other node nor the ping node is cut off, and stops its services.\nName a router that is always up, or none.',
        text: 'Ping node',
        option: '--ping ADDRESS',
        given: flags.ping,
        usual: pair[0].gateways.find(one => !one.startsWith('fe80:') && pair[1].gateways.includes(one)) ?? 'none',
        read: text => readPing(text, pair, address),
      })
  const data = wantsData(flags) ? await askForData(pair, services, flags, ask, keepers, present?.protection) : undefined
  const isUnasked = data?.hasSwitches === false || (present && (present.protection || !data))
  const fencing = isUnasked ? { devices: [] } : await askFencing(pair, flags, ask, terminal)
  return { address, services, group, check, hasNoData, ping: ping.address, pingGapMs: ping.gapMs, fencing, data }
}

const aboutCheck = `A health check keeps the address on a machine where the service works. Write tcp://127.0.0.1:80,
http://127.0.0.1/health, command PROGRAM ARGUMENTS, or none.`

/** The check belongs to the `healthy::` among the words, or else to the service for which it is proposed, or to the last one. Without either it gets a `healthy::`. */
async function askCheck(
  words: readonly string[],
  proposedFor: string | undefined,
  group: string,
  given: string | undefined,
  proposal: string | undefined,
  ask: Ask,
): Promise<Wishes['check']> {
  const [named, second] = words.filter(word => word.startsWith('healthy::'))
  if (second !== undefined)
    throw failure`this command writes one health check; leave out ${second}, and add it to haresources and agents.ini later`
  const service = named === undefined ? (proposedFor ?? words.findLast(isService)) : undefined
  const resource = named ?? service ?? `healthy::${group}`
  return ask({
    about: aboutCheck,
    text: 'Health check',
    option: '--check CHECK',
    given: given ?? (proposal === undefined ? service && 'none' : undefined),
    ...(named === undefined && { usual: proposal ?? 'none' }),
    read(text) {
      if (text === 'none' && named !== undefined) throw failure`${named} needs a check`
      if (text === 'none') return undefined
      const read = readCheck(text)
      if ('bad' in read) throw failure`${read.bad.text}: ${read.bad.why}; ${read.bad.fix.replaceAll('check = ', '')}`
      if (/[\r\n]/.test(text)) throw failure`a check is one line`
      // An error page shows that the server works. A move would not mend a site or a backend.
      return { resource, text, ...(text === proposal && text.startsWith('http') && { anyStatus: true as const }) }
    },
  })
}

const aboutData = `Services without data, such as a proxy, can be taken over sooner, and start on a machine that boots
alone. Write none only if they write nothing that the other machine would miss; otherwise yes.
Nothing copies these data; for that, call this command with --disk.`

const askData = (words: readonly string[], given: string | undefined, ask: Ask) =>
  ask({
    about: aboutData,
    text: 'Data of the services',
    option: '--data none',
    given: given ?? (words.some(isService) ? undefined : 'yes'),
    usual: 'yes',
    read: matching(/^(none|no|n|yes|y)$/i, 'write none or yes'),
  })

interface PingNode {
  readonly address?: string | undefined
  readonly gapMs?: number
}

async function readPing(text: string, pair: Pair, service: ServiceAddress): Promise<PingNode> {
  if (text === 'none') return {}
  if (isIP(text) === 0) throw failure`"${text}" is not an IP address; write the address of a router, or none`
  const owner = pair.find(({ interfaces }) => isMine(text, interfaces))
  if (owner) throw failure`${text} is ${owner.name} itself; write a host outside the cluster, or none`
  failIf(await whyNoPing(pair, text))
  const gapMs = await pingGapMs(pair, text, service.address)
  if (suitsPingGap(timingOf('usual'), gapMs)) return { address: text, gapMs }
  throw failure`the answers of ${text} have gaps of ${tenths(gapMs / 1_000)}, too long for a ping node; write a host on the network of both machines, or none`
}

const aboutFencing = `Fencing protects data: a node switches the other one off before it takes over. Name the address of
the management board (Redfish), or a fence program with its parameters (see man ha.cf), or none.`

async function askFencing(pair: Pair, flags: AnswerFlags, ask: Ask, terminal: Terminal): Promise<Fencing> {
  if (flags.fence.join() === 'none') return { devices: [] }
  const mayBeNone = !wantsData(flags)
  const optionOf = (node: string) => flags.fence.find(one => one.startsWith(`${node}=`))?.slice(node.length + 1)
  if (flags.fence.length > 0 && (flags.fence.length !== 2 || pair.some(({ name }) => optionOf(name) === undefined)))
    throw failure`--fence: each node needs a power switch; write ${pair.map(({ name }) => `--fence ${name}=ADDRESS`).join(' ')}, or --fence none`
  const typed: string[] = []
  for (const { name } of pair) {
    const isFirst = typed.length === 0
    const answer = await ask({
      ...(isFirst && mayBeNone && { about: aboutFencing, usual: 'none' }),
      text: `Power switch of ${name}`,
      option: `--fence ${name}=ADDRESS`,
      given: optionOf(name),
      read(text) {
        if (text === 'none' ? isFirst && mayBeNone : isProgram(text) || /^[\w.:-]+$/.test(text)) return text
        throw failure`write an address, or a program with its parameters, as in: fence_ipmilan ip=10.1.0.11 lanplus=1 ...`
      },
    })
    if (answer === 'none') return { devices: [] }
    typed.push(answer)
  }
  const user = typed.every(isProgram)
    ? ''
    : await ask({
        text: 'User on the management boards',
        option: '--fence-user NAME',
        given: flags.fenceUser,
        read: matching(/^[^\s#]+$/, 'write a name without blanks'),
      })
  const board = (ip: string) => `fence_redfish ip=${ip} username=${user} password=@${usualKeyFile}`
  const devices = typed.map(text => (isProgram(text) ? text : board(text)))
  if (devices.every(device => !device.includes(`=@${usualKeyFile}`))) return { devices }
  const password = await findPassword(flags, terminal)
  if (password) return { devices, password }
  throw failure`the power switches need a password; type it on a terminal, or name a file that has it: --fence-password-file FILE`
}

const isProgram = (text: string): boolean => /^(fence_|\/)/.test(text)

async function findPassword({ fencePasswordFile }: AnswerFlags, terminal: Terminal): Promise<string | undefined> {
  const file = fencePasswordFile ?? (existsSync(usualKeyFile) ? usualKeyFile : undefined)
  if (file === undefined) return askPassword(terminal, 'Password of the power switches')
  return existsSync(file) ? readFileSync(file, 'utf8').split('\n')[0] : undefined
}
