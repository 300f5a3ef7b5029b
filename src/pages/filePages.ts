/** The manual pages ha.cf(5), haresources(5), authkeys(5) and agents.ini(5), from the tables that the parsers use. */
import { builtins } from '../agents/resolve.ts'
import { type Directive, type DirectiveRule, directives } from '../config/directives.ts'
import { type AgentKey, operationKeys } from '../config/operations.ts'
import { bold, page, paragraph, roff, section, seeAlso, tagged, verbatim } from './roff.ts'

const checkText =
  'To check the file, type "tandem check". For each mistake it shows the line, the reason, and how to correct it.'
const example = (name: string, text: string): string =>
  section('EXAMPLE', paragraph(`This is /usr/share/doc/tandem/examples/${name}:`), verbatim(text.trimEnd()))
const rules = Object.entries(directives) as readonly (readonly [Directive, DirectiveRule])[]
const supportedAs = (is: DirectiveRule['support']['is']) => rules.filter(([, rule]) => rule.support.is === is)
/** A refused directive with one allowed value is shown as `crm (except "crm no")`. */
const term = ([name, { usage, support }]: readonly [Directive, DirectiveRule]): string =>
  `${bold(name)} ${roff(support.is === 'refused' && support.unless ? `(except "${name} ${usage}")` : usage)}`
const because = ([, { support: why }]: readonly [Directive, DirectiveRule]): string =>
  why.is === 'supported' ? '' : `${why.because}${'fix' in why ? `; ${why.fix}` : ''}`

export function haCfPage(version: string, sample: string): string {
  return page(
    { name: 'ha.cf', section: '5', about: 'the nodes, heartbeat links and timeouts of the cluster', version },
    section(
      'DESCRIPTION',
      paragraph(
        'This file has the same format as in Linux-HA Heartbeat, so Tandem can read the ha.cf of an existing Heartbeat cluster. The file must be the same on all nodes. Each line has one directive with its values. The order of the lines matters only for udpport. Text after a # is a comment. Times are in seconds, such as 1 or 1.5, or have a unit, such as 500ms, 2s or 5m.',
      ),
      paragraph(checkText),
    ),
    section('DIRECTIVES', ...supportedAs('supported').map(one => tagged(term(one), directiveTexts[one[0]] ?? ''))),
    section(
      'NOT YET SUPPORTED',
      paragraph('Tandem ignores these directives, and prints a warning.'),
      ...supportedAs('ignored').map(one => tagged(term(one), because(one))),
    ),
    section(
      'REFUSED',
      paragraph(
        'Tandem does not start if ha.cf has one of these directives, because you may rely on a function that Tandem does not have. Three lines are allowed, because they switch such a function off: "crm no", "pacemaker no" and "autojoin none".',
      ),
      ...supportedAs('refused').map(one => tagged(term(one), because(one))),
    ),
    section(
      'NOT NEEDED',
      paragraph('Tandem accepts these directives, but they have no effect. You can remove them.'),
      ...supportedAs('unneeded').map(one => tagged(bold(one[0]), because(one))),
    ),
    example('ha.cf', sample),
    seeAlso('haresources(5)', 'authkeys(5)', 'agents.ini(5)', 'tandem(8)', 'tandemd(8)'),
  )
}

export function haResourcesPage(version: string, sample: string): string {
  return page(
    {
      name: 'haresources',
      section: '5',
      about: 'the resources of the cluster, and the node on which each group normally runs',
      version,
    },
    section('SYNOPSIS', `${roff('NODE [name=GROUP] RESOURCE ...')}\n`),
    section(
      'DESCRIPTION',
      paragraph(
        'This file has the same format as in Linux-HA Heartbeat, so Tandem can read the haresources of an existing Heartbeat cluster. The file must be the same on all nodes. Each line defines a group. It begins with the home of the group, which is the node on which the group normally runs. The resources of the group follow. With name=web the group gets the name web; without name=, it has the name of its first resource. The resources of a group always run together on one node. They start from left to right, and stop from right to left. A backslash at the end of a line continues the line.',
      ),
      paragraph(
        'A resource is an IP address, or the name of an agent with its arguments, separated by "::". An agent is a program that starts and stops a resource. Tandem looks for the name in this order: the built-in agents below, scripts in /etc/ha.d/resource.d, OCF agents with the name of a resource script of Heartbeat (such as apache or LVM), systemd units, and init scripts. For example, nginx usually means the systemd unit nginx.service. To choose a unit or an OCF agent yourself, write systemd::UNIT or ocf::PROVIDER:TYPE::NAME=VALUE.',
      ),
      paragraph(checkText),
    ),
    section(
      'BUILT-IN AGENTS',
      ...builtins.map(({ meta }) => {
        const also = meta.aliases === undefined ? '' : ` Other names: ${meta.aliases.join(', ')}.`
        return tagged(bold(meta.usage), `${meta.summary}.${also}`)
      }),
    ),
    example('haresources', sample),
    seeAlso('ha.cf(5)', 'agents.ini(5)', 'tandem(8)'),
  )
}

export function authKeysPage(version: string, sample: string): string {
  return page(
    { name: 'authkeys', section: '5', about: 'the keys that authenticate heartbeats', version },
    section('SYNOPSIS', `${roff('auth NUMBER')}\n.br\n${roff('NUMBER METHOD KEY')}\n`),
    section(
      'DESCRIPTION',
      paragraph(
        'This file has the keys with which the nodes sign their heartbeats. It must be the same on all nodes, belong to root, and have mode 0600. Create the file on one node, and copy it to the other nodes. To create it, type: tandem key new | install -m 600 /dev/stdin /etc/ha.d/authkeys',
      ),
      tagged(
        bold('auth NUMBER'),
        'this node signs its heartbeats with key NUMBER; it accepts heartbeats signed with any key of the file',
      ),
      tagged(bold('NUMBER sha256 KEY'), 'defines a key. KEY has 64 hexadecimal digits; NUMBER is from 0 to 15'),
      tagged(
        bold('NUMBER sha1|md5 TEXT'),
        'defines a key, as in Heartbeat. TEXT must have at least 16 bytes. Tandem does not use SHA1 or MD5: it prints a warning, and uses TEXT as the key for HMAC-SHA256',
      ),
      tagged(
        bold('NUMBER crc'),
        'defines no key, so any host can forge heartbeats. Tandem accepts this line only with "allow_insecure_auth yes" in ha.cf. Otherwise it ignores the line, or reports an error if the auth line selects it',
      ),
    ),
    example('authkeys', sample.replace(/\b[0-9a-f]{64}\b/g, '(64 hexadecimal digits)')),
    seeAlso('ha.cf(5)', 'tandem(8)'),
  )
}

const keyItem = ({ name, kind, summary, default: usual }: AgentKey): string =>
  tagged(`${bold(name)} (${roff(kind)}${usual === undefined ? '' : `, default: ${roff(usual)}`})`, summary)

export function agentsIniPage(version: string, sample: string): string {
  const own = builtins.filter(({ meta }) => (meta.keys ?? []).length > 0)
  return page(
    { name: 'agents.ini', section: '5', about: 'settings of resources: time limits, checks and restarts', version },
    section(
      'DESCRIPTION',
      paragraph(
        'This file is optional. Its sections have settings for resources: [default] for all resources, [Filesystem] for all file systems, and [Filesystem::/dev/drbd0] only for the file system on that device. So the name of a section is a resource as written in haresources, or the beginning of one. If several sections set the same key for a resource, the section with the longest name takes effect. If the file contains a password, it must belong to root and have mode 0600.',
      ),
      paragraph(checkText),
    ),
    section(
      'KEYS FOR ALL RESOURCES',
      paragraph(
        'The defaults of monitor_timeout, start_timeout and stop_timeout depend on the agent, which is the program that starts and stops the resource. For example, to see the defaults for file systems, type: tandem agent describe Filesystem',
      ),
      ...operationKeys.map(keyItem),
    ),
    section(
      'KEYS FOR SOME AGENTS',
      ...own.flatMap(({ meta }) => [paragraph(`${meta.name}:`), ...(meta.keys ?? []).map(keyItem)]),
    ),
    example('agents.ini', sample),
    seeAlso('haresources(5)', 'tandem(8)'),
  )
}

/** What each supported directive does, and its default. */
export const directiveTexts: Readonly<Partial<Record<Directive, string>>> = {
  keepalive: 'time between two heartbeats of a node; deadtime should be at least five times as long; default: 1 s',
  deadtime:
    'if no heartbeat of a node arrives on any link for this time, the node counts as dead, and other nodes start its groups; default: 30 s',
  warntime:
    'if no heartbeat of a node arrives for this time, the other nodes log a warning. With a ping line, or with three or more nodes, a node that is cut off from the cluster stops its groups after the same time. Default: half of deadtime',
  initdead:
    'after its start, a node waits at most this long for the first heartbeat of another node, and then treats that node as dead. Default: if deadtime is 10 s or less, twice deadtime, but at least 12 s; otherwise the same as deadtime',
  udpport:
    'UDP port for the heartbeats of bcast and ucast; write this line above all bcast and ucast lines; default: 694',
  bcast: 'send heartbeats as broadcasts on these interfaces',
  ucast:
    'send heartbeats to this address; write one line for each node, so that all nodes can have the same file: a node ignores the line with its own address',
  ucast6: 'like ucast, for an IPv6 address; a link-local address may end with the interface, such as fe80::2%eth1',
  mcast:
    'send heartbeats to this multicast group. With TTL 1 they stay in the local network. With LOOP 0 the sender does not receive its own heartbeats',
  mcast6: 'like mcast, for an IPv6 group',
  node: 'the nodes of the cluster, with the names that "uname -n" prints on them',
  auto_failback:
    'where a group runs after a fail-over. on: it returns to the first node of its line in haresources when that node has been up for deadtime. off: it stays on the new node until you move it. legacy: the same as on. Default: off',
  nice_failback: 'a directive of old versions of Heartbeat; it has no effect: write auto_failback instead',
  logfile:
    'write the log, with the decisions of Tandem and their reasons, to this file; under systemd, the journal has the log even without this line',
  debugfile: 'write the log, with additional debug messages, to this file',
  logfacility: 'write the log to syslog too, with this facility, such as local0; default: none, which means no syslog',
  cluster: 'name of the cluster; nodes that have different cluster names ignore each other; default: linux-ha',
  realtime:
    'on: the heartbeat process has real-time priority, so that a busy host still sends heartbeats in time; default: on',
  respawn:
    'run this program as USER while tandemd runs, and start it again if it ends. Exception: if the program is ipfail of Heartbeat, Tandem does not run it, because that function is built in. Tandem then moves groups away from a node that reaches fewer ping nodes than another node',
  alert:
    'send messages to people, for example when a group is down or has moved because of a failure. mail: send a mail to these addresses through the mail server of this host, or through RELAY if the line ends with "via RELAY". program: run this program as root; its standard input has the subject, then the message. mon: run an alert script that was written for the monitoring tool mon. Tandem sends each message through all alert lines at once, and tries again until one of them succeeds. One node sends a message for the whole cluster. If that node dies within 10 minutes, another node sends the message again, because it may not have been delivered. To send a test message, type: tandem alert test',
  fence:
    'how Tandem switches off NODE when it is dead. Other nodes take over its groups only when its power switch has confirmed that it is off. Write at least one line for each node; without fence lines there is no fencing. PROGRAM is a program of the package fence-agents, such as fence_redfish or fence_ipmilan for management boards, or the path of another program with the same protocol. "man fence_redfish" lists the parameters. A value @FILE means the first line of that file: write passwords there, with mode 0600. If a node has several lines, Tandem tries them in this order. If a server gets power from two sockets, put both on one line: PROGRAM PARAMETERS + PROGRAM PARAMETERS. The node is off only when both report "off". Example: fence alpha fence_redfish ip=10.1.0.11 username=ha password=@/etc/ha.d/fence.key',
  failed_stop:
    'what happens when a running node cannot stop a group. block: no node starts the group until you type "tandem clear" or "tandem fence off". fence: after deadtime, another node switches that node off, and all its groups move. This needs fence lines. The group stays blocked if one of these groups could not run elsewhere, a node is away or has other files, a power switch is faulty, stops have failed on two nodes, or an operator has stopped the group or suspended fail-over. Default: block',
  watchdog:
    'the watchdog device of this host, usually /dev/watchdog. If the host hangs for half of deadtime, the device resets it before another node takes over. The service tandem-watchdog also resets the host if this node is cut off or tandemd has ended, and the groups could not be stopped before another node may start them. The line may differ between the nodes. After you have changed DEVICE, type: systemctl restart tandem-watchdog. Default: no watchdog',
  allow_insecure_auth:
    'yes: accept insecure keys in authkeys, which are crc and keys of less than 16 bytes, with a warning; default: no',
  split_policy:
    'only with two nodes: what a node does when it has received no heartbeat of the other node for deadtime. take: it takes over the groups of the other node. ask: it first checks the network, and takes over only if it reaches a ping node but not the other node. wait: it does not take over until you order it; "tandem status" then shows the command to type. Default: ask if ha.cf has ping nodes, otherwise take',
  unfenced_takeover:
    'only without fence lines: what happens to groups with a disk, a file system, DRBD or a replicated database when their node is silent. no: no other node takes them over until you order it, because the silent node may still write to the same data; "tandem status" then shows the command to type. Other groups still move. yes: they move like other groups. Default: yes, with a warning',
  ping: 'ping nodes: hosts outside the cluster that are always up, such as the router of the clients. In a cluster of two nodes, a node that reaches neither the other node nor a ping node stops its groups, and takes over no groups',
  ping_group: 'several addresses that together count as one ping node: it is reachable if at least one of them answers',
  deadping:
    'a ping node that does not answer for this time counts as dead. This matters only with a respawn line for ipfail, which moves groups to the node that reaches more ping nodes. Default: deadtime',
  status_group: 'members of this Unix group may read the status, for example for monitoring; default: only root',
  metrics:
    'write metrics for Prometheus to this file every 15 s; the textfile collector of node_exporter reads the file; the file name must end in .prom; default: no file',
  witness:
    'only with two other nodes: a third host that votes on which node is dead, and never runs groups. A node that hears neither the other node nor the witness stops its groups, and the other node takes them over. The witness needs only ha.cf and authkeys, the same as on the nodes',
  spare:
    'only with three or more nodes: the nodes that take over the groups of a dead node, the first choice first. If no spare can run a group, or there is no spare line, the group moves to a node on which other groups normally run. If the cluster has neither spares nor such nodes, the group can move to any node',
}
