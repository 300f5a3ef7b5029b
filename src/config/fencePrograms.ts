/**
 * What Tandem knows about the programs of Debian's fence-agents (4.12 and 4.16): which ones are unsafe, which parameters they take,
 * and which of them replace the `stonith` and `stonith_host` lines of old files.
 */
import type { MetaData, Parameter } from './inputs.ts'
import type { Word } from './lines.ts'
import { closestWord, type Diagnostics } from './problem.ts'

/** The file that messages and documentation suggest for the password of the power switches. */
export const usualKeyFile = '/etc/ha.d/fence.key'

const cutsOff = 'it only cuts the node off from a disk or network, and Tandem does not undo this later'
const provesNothing = 'its answer does not prove that the node is off'

/** Fence programs that Tandem refuses because they cannot prove that a node is off, each with the reason for the error message. */
export const notForPower: ReadonlyMap<string, string> = new Map([
  ...['scsi', 'mpath', 'brocade', 'sanbox2', 'cisco_mds', 'ifmib', 'vmware_network'].map(of(cutsOff)),
  ...['sbd', 'kdump', 'crosslink', 'heuristics_ping', 'ack_manual', 'compute', 'evacuate'].map(of(provesNothing)),
  ...['ovh', 'rcd_serial'].map(of('it only restarts the node, and cannot tell whether the node is off')),
])

function of(why: string): (name: string) => readonly [string, string] {
  return name => [`fence_${name}`, why]
}

/** Fence programs whose "off" is unreliable: they also report it for a suspended machine, or for a state that they do not know. */
export const unclearAboutOff: ReadonlySet<string> = new Set(
  [
    'virsh',
    'virt',
    'xvm',
    'vbox',
    'vmware',
    'vmware_rest',
    'vmware_soap',
    'vmware_vcloud',
    'lpar',
    'skalar',
    'amt',
  ].map(name => `fence_${name}`),
)

/** The Debian packages to install for this fence program, including tools that its own package does not pull in. */
export function packagesOf(program: string): readonly string[] {
  if (/^fence_(virt|xvm)$/.test(program)) return ['fence-virt']
  return needsIpmitool(program) ? ['fence-agents', 'ipmitool'] : ['fence-agents']
}

export const needsIpmitool = (program: string): boolean => /^fence_(ipmilan(plus)?|ilo[345]|idrac|imm)$/.test(program)

/**
 * Whether the program talks to the management board of a server (IPMI, Redfish). When the heartbeats of a node are late, Tandem
 * asks its board at once whether the node is off. It does not ask a hypervisor so early: a live migration also delays heartbeats,
 * and the former host of the virtual machine might then report "off" although the machine runs.
 */
export const isForBoard = (program: string): boolean => {
  const name = program.slice(program.lastIndexOf('/') + 1)
  return name === 'fence_redfish' || needsIpmitool(name)
}

const ownAction = 'Tandem itself tells the program what to do'

/** Parameters that must not be in ha.cf, with the reason. */
export const refusedParameters: ReadonlyMap<string, string> = new Map([
  ['action', ownAction],
  ['method', ownAction],
  ['delay', 'Tandem itself decides how long to wait, so that the nodes do not switch off each other'],
  ['missing_as_off', 'a node that the power switch does not know would count as off'],
])

/**
 * A fencing plugin of Heartbeat (Debian's package cluster-glue), as named in a `stonith` or `stonith_host` line of an old ha.cf.
 */
interface Plugin {
  /** The parameters in the order of a `stonith_host` line. */
  readonly takes: readonly string[]
  /**
   * Returns the advice on what to write in place of the old line.
   * @param v returns the value of a parameter in the old line, or a placeholder such as IPADDR if the value is not known.
   */
  readonly instead: (v: (name: string) => string) => string
}

const password = `password=@${usualKeyFile}`
const notFencing = 'remove the line: this plugin does not prove that a node is off, so it gave no protection'
/**
 * Returns a fence line for each pair of node and virtual machine in a list such as `alpha:vm1,beta:vm2` or `alpha=vm1;beta=vm2`.
 */
const forEach = (nodes: string, rest: string): string =>
  nodes
    .split(/[,;]+/)
    .map(one => one.split(/[:=]/))
    .map(([node, machine = node]) => `fence ${node} ${rest} plug=${machine}`)
    .join(', and ')

const plugins: Readonly<Record<string, Plugin>> = {
  'external/ipmi': {
    takes: ['hostname', 'ipaddr', 'userid', 'passwd', 'interface'],
    instead: v =>
      `write fence ${v('hostname')} fence_ipmilan ip=${v('ipaddr')} username=${v('userid')} ${password}${v('interface') === 'lanplus' ? ' lanplus=1' : ''}`,
  },
  'external/drac5': {
    takes: ['hostname', 'ipaddr', 'userid'],
    instead: v => `write fence ${v('hostname')} fence_drac5 ip=${v('ipaddr')} username=${v('userid')} ${password}`,
  },
  'external/riloe': {
    takes: ['hostlist', 'ilo_hostname', 'ilo_user', 'ilo_password'],
    instead: v =>
      `write fence ${v('hostlist')} fence_ilo ip=${v('ilo_hostname')} username=${v('ilo_user')} ${password}`,
  },
  'external/libvirt': {
    takes: ['hostlist', 'hypervisor_uri'],
    instead(v) {
      const [, host = 'HYPERVISOR'] = /:\/\/(?:[^/@]*@)?([^/:?]+)/.exec(v('hypervisor_uri')) ?? []
      const rest = `fence_virsh ip=${host} username=root identity_file=/root/.ssh/id_rsa`
      return `write ${forEach(v('hostlist'), rest)}`
    },
  },
  'external/vcenter': {
    takes: ['vi_server', 'vi_portnumber', 'vi_protocol', 'vi_servicepath', 'vi_credstore', 'hostlist'],
    instead: v => `write ${forEach(v('hostlist'), `fence_vmware_rest ip=${v('vi_server')} username=USER ${password}`)}`,
  },
  apcmaster: {
    takes: ['ipaddr', 'login', 'password'],
    instead: v =>
      `write for each node: fence NODE fence_apc ip=${v('ipaddr')} username=${v('login')} ${password} plug=NUMBER`,
  },
  apcmastersnmp: {
    takes: ['ipaddr', 'port', 'community'],
    instead: v =>
      `write for each node: fence NODE fence_apc_snmp ip=${v('ipaddr')} ipport=${v('port')} community=@${usualKeyFile} plug=NUMBER`,
  },
  wti_nps: {
    takes: ['ipaddr', 'password'],
    instead: v => `write for each node: fence NODE fence_wti ip=${v('ipaddr')} ${password} plug=NUMBER`,
  },
  meatware: {
    takes: [],
    instead: () =>
      'remove the line, and write "split_policy wait": then a node takes over only when an operator orders it (only with two nodes)',
  },
  null: { takes: [], instead: () => notFencing },
  ssh: { takes: [], instead: () => notFencing },
  'external/ssh': { takes: [], instead: () => notFencing },
  suicide: { takes: [], instead: () => notFencing },
}

/** The general advice for a `stonith` line whose plugin is not in `plugins`. */
export const fenceInstead = `write fence NODE PROGRAM ip=ADDRESS username=USER ${password}; the package fence-agents has a PROGRAM for most devices`

/**
 * What to write in place of `stonith TYPE FILE`.
 *
 * @param words the values of the line.
 */
export const insteadOfStonith = ([type = '']: readonly string[]): string => adviceFor(type, [])

/**
 * What to write in place of `stonith_host FROM TYPE PARAMETER ...`. FROM, the node that operates the power switch, is not needed.
 */
export const insteadOfStonithHost = ([, type = '', ...values]: readonly string[]): string => adviceFor(type, values)

function adviceFor(type: string, values: readonly string[]): string {
  const plugin = Object.hasOwn(plugins, type) ? plugins[type] : undefined
  if (plugin === undefined) return fenceInstead
  // Only its position tells which value is the password. If the old line lacks a value, any might be the password, so show none.
  const isComplete = values.length >= plugin.takes.length
  const advice = plugin.instead(name => (isComplete ? values[plugin.takes.indexOf(name)]! : name.toUpperCase()))
  return isComplete ? advice : `${advice}, with your values for the words in capital letters`
}

/** Normalizes the name of a parameter: fence programs treat "-" and "_" alike. */
export const parameterName = (written: string): string => written.replaceAll('-', '_')

/** Returns the reason if the metadata of a fence program show that Tandem cannot use it. */
export function whyUnfit({ actions, needsUnfencing }: MetaData): string | undefined {
  if (needsUnfencing) return 'its metadata say that it only cuts the node off from a disk or network'
  const missing = ['off', 'status'].find(action => !actions.includes(action))
  return missing && `its metadata do not list the action "${missing}"`
}

/** The tool, if any, that the fence program calls with the password on the command line, where other users can see it. */
export const toolWithPassword = ({ parameters }: MetaData): string | undefined =>
  ['ipmitool', 'snmpget'].find(tool => parameters.some(({ name }) => name === `${tool}_path`))

/**
 * Compares a `fence` line with the metadata of its program. Mistakes are only warnings, because metadata can be incomplete.
 * Messages never repeat a value: it may be a password.
 *
 * @param words the words PARAMETER=VALUE after the program.
 */
export function checkParameters(program: Word, words: readonly Word[], meta: MetaData, diagnostics: Diagnostics): void {
  const known = byName(meta.parameters)
  const given = new Map<Parameter, string>()
  const misspelt = new Set<Parameter | undefined>()
  const warn = (at: Word, text: string, why: string, fix: string): void =>
    diagnostics.warning('HA176', at, { text, why, fix })
  for (const word of words) {
    const [, written = '', value = ''] = /^([\w-]+)=(.+)/.exec(word.text) ?? []
    const name = parameterName(written)
    if (name === '' || refusedParameters.has(name)) continue // `readDevice` has reported it
    const parameter = known.get(name)
    if (parameter === undefined) {
      const meant = closestWord(name, [...known.keys()])
      if (meant) misspelt.add(known.get(meant))
      const fix = meant
        ? `did you mean "${meant}"?`
        : `remove it; to list the parameters, type: echo action=metadata | ${program.text}`
      warn(word, `${program.text} has no parameter ${written}`, 'the program ignores it', fix)
      continue
    }
    const first = given.get(parameter) ?? name
    if (first !== name)
      warn(word, `${first} and ${name} are the same parameter`, 'only one value can count', 'remove one')
    given.set(parameter, name)
    const wanted = value.startsWith('@') ? undefined : wantedInstead(value.replace(/^"(.*)"$/, '$1'), parameter)
    if (wanted) warn(word, `wrong value for ${written}`, `${program.text} does not accept it`, `write ${wanted}`)
  }
  // Programs with the parameter `port_as_ip` list `ip` as optional, but need it unless the line has `port_as_ip` or `target`.
  const needsIp = known.has('port_as_ip') && !['port_as_ip', 'target'].some(name => given.has(known.get(name)!))
  for (const parameter of new Set(known.values())) {
    const { name, required, summary } = parameter
    const isNeeded = (required || (name === 'ip' && needsIp)) && parameter.default === undefined && name !== 'action'
    if (!isNeeded || given.has(parameter) || misspelt.has(parameter)) continue
    if (name === 'plug' && program.text.endsWith('fence_drac5')) continue // wrong metadata: only blade servers need `plug`
    const fix = `add ${name}=VALUE${summary && ` (${summary})`}`
    warn(program, `${program.text} needs the parameter ${name}`, 'it cannot switch off the node without it', fix)
  }
}

/** The parameters by name. An old name such as `ipaddr` maps to the parameter that has replaced it. */
const byName = (parameters: readonly Parameter[]): ReadonlyMap<string, Parameter> =>
  new Map(
    parameters.map(one => [parameterName(one.name), parameters.find(({ obsoletes }) => obsoletes === one.name) ?? one]),
  )

/** If the value is invalid for the parameter, returns what is allowed. The rules are those of fencing.py in fence-agents. */
function wantedInstead(value: string, { type, choices }: Parameter): string | undefined {
  if (choices?.every(choice => choice.toLowerCase() !== value.toLowerCase())) return `one of ${choices.join(', ')}`
  if (type === 'boolean' && !/^(1|yes|on|true|0|no|off|false)$/i.test(value)) return '1 or 0'
  if (/^[+-]?\d+$/.test(value)) return undefined
  if (type === 'second') return 'a whole number of seconds, without a unit'
  return type === 'integer' ? 'a whole number' : undefined
}
