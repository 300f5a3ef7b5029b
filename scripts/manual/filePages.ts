/** The manual pages ha.cf(5), haresources(5), authkeys(5) and agents.ini(5), from the tables that the parsers use. */
import { builtins } from '../../src/agents/builtins.ts'
import { type Directive, type DirectiveRule, directives } from '../../src/config/directives.ts'
import { type AgentKey, nameKey, operationKeys } from '../../src/config/operations.ts'
import { bold, page, paragraph, prose, roff, section, seeAlso, tagged, verbatim } from './roff.ts'

const checkText =
  'To check the file, type "tandem check". For each mistake it shows the line, the reason, and how to correct it.'
/** The section EXAMPLE of a manual page: a sample file without its comments, which would only repeat the page. */
const example = (name: string, text: string): string =>
  section(
    'EXAMPLE',
    verbatim(
      text
        .split('\n')
        .filter(line => /^[^#]/.test(line))
        .join('\n'),
    ),
    paragraph(`The file /usr/share/doc/tandem/examples/${name} has this example with comments.`),
  )
const rules = Object.entries(directives) as readonly (readonly [Directive, DirectiveRule])[]
const supportedAs = (is: DirectiveRule['support']['is']) => rules.filter(([, rule]) => rule.support.is === is)
/** The heading for a directive of ha.cf. If Tandem refuses all its values but one, the heading is like `crm (except "crm no")`. */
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
        'This file has the same format as in Linux-HA Heartbeat, so Tandem can read the ha.cf of an existing Heartbeat cluster. The file must be the same on all nodes. Each line has one directive with its values. The order of the lines matters only for udpport. Directives may be in capitals. Text after a # is a comment, also inside a word. Times are in seconds, such as 1 or 1.5, or have a unit, such as 500ms, 2s or 5m.',
      ),
      paragraph('The four times must be in this order: keepalive < warntime < deadtime <= initdead.'),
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
        'These directives switch on functions of Heartbeat that Tandem does not have. Tandem refuses to start with them, so that you do not rely on a function that is missing. Three lines are allowed, because they switch such a function off: "crm no", "pacemaker no" and "autojoin none".',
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
        'This file has the same format as in Linux-HA Heartbeat, so Tandem can read the haresources of an existing Heartbeat cluster. The file must be the same on all nodes.',
      ),
      paragraph(
        'Each line defines a group: resources that always run together on one node. They start from left to right, and stop from right to left. NODE is the home of the group: the node on which it normally runs. GROUP is its name in commands and messages; without name=, the group has the name of its first resource. A backslash at the end of a line continues the line.',
      ),
      paragraph(
        'A resource is an IP address, or the name of an agent with its arguments, separated by "::". An agent is a program that starts and stops a resource. Tandem looks for an agent of that name in this order:',
      ),
      prose(`
  1. the built-in agents below
  2. scripts in /etc/ha.d/resource.d
  3. OCF agents that replace a script of Heartbeat, such as apache or LVM
  4. systemd units: nginx means nginx.service
  5. init scripts in /etc/init.d`),
      paragraph(
        'Exception: a script in resource.d with the name Filesystem, keep, nagios, naemon, icinga or webui is used instead of the built-in agent. To choose a systemd unit or an OCF agent yourself, write systemd::UNIT or ocf::PROVIDER:TYPE::NAME=VALUE.',
      ),
      paragraph(
        'Write an address with its mask and interface, as in 10.0.0.100/24/eth0 or [2001:db8::10]/64/eth0. It moves between the nodes, so it must not be the permanent address of a node. Arguments cannot contain blanks, quotes or variables.',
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
    section(
      'NOTIFICATIONS OF NAGIOS',
      paragraph(
        'Write "&& /usr/lib/tandem/told" at the end of each notification command of Nagios or Naemon. This program makes the daemon save its state, so that the next node does not repeat the notification after a crash. "tandem check --live" names the other settings that are needed.',
      ),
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
        'signs without a secret key, so any host can forge heartbeats. This works only with "allow_insecure_auth yes" in ha.cf. Without that setting, the line is an error if the auth line selects it, and is ignored otherwise',
      ),
    ),
    section(
      'CHANGING THE KEY',
      paragraph(
        'To change the key without an outage, edit the file on all nodes in three steps. After each step, type "tandem reload" on all nodes.',
      ),
      prose(
        '  1. Type "tandem key new" once, and add the new key as a line "2 sha256 KEY".\n  2. Replace "auth 1" by "auth 2".\n  3. Remove the line of key 1.',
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
        'This file is optional. It sets time limits, checks and other options of the resources in haresources. If it contains a password, it must belong to root and have mode 0600.',
      ),
      paragraph(
        'The name of a section says to which resources it applies: [default] to all, [Filesystem] to all file systems, and [Filesystem::/dev/drbd0] only to the file system on that device. In general, write a resource as in haresources, or only its beginning. If several sections set the same key for a resource, the section with the longest name takes effect.',
      ),
      paragraph(
        'The keys retries, failover_limit and forget_after must have the same values on all nodes, because they decide when a group moves. Other keys may differ.',
      ),
      paragraph(
        'A "#" or ";" at the start of a line or after a blank starts a comment, but not inside quotes. Write passwords in straight quotes; a backslash is an ordinary character. Keys may be in upper or lower case. Times are in seconds, or have a unit, such as 500ms, 2s, 5m or 1h.',
      ),
      paragraph(checkText),
    ),
    section(
      'KEYS FOR ALL RESOURCES',
      paragraph(
        'The defaults of monitor_timeout, start_timeout and stop_timeout depend on the agent, which is the program that starts and stops the resource. For example, to see the defaults for file systems, type: tandem agent describe Filesystem',
      ),
      ...[nameKey, ...operationKeys].map(keyItem),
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
    'if no heartbeat of a node arrives for this time, the other nodes log a warning. Default: half of deadtime\n\nIt has a second effect if ha.cf has a ping line, or three or more nodes: a node that has been cut off from the cluster for this time stops its groups',
  initdead:
    'after its start, a node waits at most this long for the first heartbeat of another node, and then treats that node as dead. The default depends on deadtime: 12 s for a deadtime of up to 6 s, twice deadtime for one of up to 10 s, and otherwise the same as deadtime',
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
    'whether a group returns to its home, the first node of its line in haresources, after a fail-over. Default: off\n\non: the group returns when its home has been up for deadtime. legacy means the same.\n\noff: the group stays on the new node until you move it.',
  nice_failback: 'a directive of old versions of Heartbeat; it has no effect: write auto_failback instead',
  logfile:
    'write the log, with the decisions of Tandem and their reasons, to this file; under systemd, the journal has the log even without this line',
  debugfile: 'write the log, with additional debug messages, to this file',
  logfacility: 'write the log to syslog too, with this facility, such as local0; default: none, which means no syslog',
  cluster: 'name of the cluster; nodes that have different cluster names ignore each other; default: linux-ha',
  realtime:
    'on: the heartbeat process has real-time priority, so that a busy host still sends heartbeats in time; default: on',
  respawn:
    'run this program as USER while tandemd runs, and start it again if it ends.\n\nIf the program is ipfail of Heartbeat, Tandem does not run it, but does its work itself: it moves groups away from a node that reaches fewer ping nodes than another node.',
  alert:
    'send messages to people, for example when a group is down or has moved because of a failure.\n\nmail: send a mail to these addresses through the mail server of this host, or through RELAY if the line ends with "via RELAY".\n\nprogram: run this program as root. It gets the subject and then the message on its standard input.\n\nmon: run an alert script that was written for the monitoring tool mon.\n\nTandem sends each message through all alert lines at once, and tries again until one of them succeeds. Only one node sends each message. If that node dies within 10 minutes, another node sends it again, in case it was not delivered. To send a test message, type: tandem alert test',
  fence:
    'how Tandem switches off NODE when it is dead. Other nodes take over its groups only when its power switch has confirmed that it is off. Write at least one line for each node; without fence lines, Tandem never switches a node off.\n\nPROGRAM is a program of the package fence-agents, such as fence_redfish or fence_ipmilan for management boards, or the path of another program with the same protocol. "man fence_redfish" lists the parameters. In place of a password, write @FILE: Tandem then reads the password from the first line of that file, which must have mode 0600.\n\nIf a node has several fence lines, Tandem tries them from top to bottom. If a server gets power from two sockets, put both on one line: PROGRAM PARAMETERS + PROGRAM PARAMETERS. The node is off only when both report "off".\n\nExample: fence alpha fence_redfish ip=10.1.0.11 username=ha password=@/etc/ha.d/fence.key',
  failed_stop:
    'what happens when a running node cannot stop a group. Default: block\n\nblock: no node starts the group until a repetition of the stop succeeds, or you type "tandem clear" or "tandem fence off".\n\nfence: after deadtime, another node switches that node off and takes over all its groups. This needs fence lines.\n\nEven with fence, the node stays on and the group stays blocked in these cases: one of its groups could not run on another node; a node is down or has different configuration files; a power switch is faulty; stops have failed on two nodes; an operator has stopped the group or suspended fail-over.',
  watchdog:
    'the watchdog device of this host, usually /dev/watchdog. If the host hangs for half of deadtime, the device resets it before another node takes over. Default: no watchdog\n\nThe host is also reset if it cannot stop its groups before another node takes them over, after it was cut off or tandemd has ended.\n\nThis line may differ between the nodes. After you have changed DEVICE, type: systemctl restart tandem-watchdog',
  allow_insecure_auth:
    'yes: accept the method crc and keys of less than 16 bytes in authkeys, with a warning. Other hosts can then forge heartbeats. Default: no',
  split_policy:
    'only with two nodes: what a node does when it has received no heartbeat of the other node for deadtime. With fence lines it switches the other node off instead, whatever this line says. Default: ask if ha.cf has a ping line, otherwise take\n\ntake: it takes over the groups of the other node.\n\nask: it first checks the network, and takes over only if it reaches a ping node but not the other node.\n\nwait: it does not take over until you order it; "tandem status" then shows the command to type.',
  unfenced_takeover:
    'only without fence lines: whether groups with data (a disk, a file system, DRBD or a replicated database) move automatically when their node stops sending heartbeats. That node may still be writing to the data. Default: yes, with a warning\n\nyes: they move like other groups.\n\nno: they move only when you order it; "tandem status" then shows the command to type. Groups without data still move automatically.',
  ping: 'ping nodes: hosts outside the cluster that are always up, such as the router of the clients. In a cluster of two nodes, a node that reaches neither the other node nor a ping node stops its groups, and takes over no groups',
  ping_group: 'several addresses that together count as one ping node: it is reachable if at least one of them answers',
  deadping:
    'a ping node that does not answer for this time counts as dead. This matters only with a respawn line for ipfail, which moves groups to the node that reaches more ping nodes. Default: deadtime',
  status_group: 'members of this Unix group may read the status, for example for monitoring; default: only root',
  metrics:
    'write metrics for Prometheus to this file every 15 s; the textfile collector of node_exporter reads the file; the file name must end in .prom; default: no file',
  witness:
    'only with two other nodes: a third host that helps to decide which node is dead, and never runs groups. A node that receives heartbeats from neither the other node nor the witness stops its groups, and the other node takes them over. The witness needs only ha.cf and authkeys, the same as on the nodes',
  spare:
    'only with three or more nodes: the nodes that take over the groups of a dead node, in the order of preference.\n\nIf no spare can run a group, it moves to another node that begins a line in haresources. If there are neither spares nor such nodes, it can move to any node.',
}
