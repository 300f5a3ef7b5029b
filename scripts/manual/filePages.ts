/** The manual pages ha.cf(5), haresources(5), authkeys(5) and agents.ini(5), from the tables that the parsers use. */
import { builtins } from '../../src/agents/builtins.ts'
import { type Directive, type DirectiveRule, directives } from '../../src/config/directives.ts'
import { type AgentKey, checkKeys, compareKey, nameKey, operationKeys } from '../../src/config/operations.ts'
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
const manualText = ([, { support: why }]: readonly [Directive, DirectiveRule]): string =>
  why.is === 'supported' ? why.manual : `${why.because}${'fix' in why ? `; ${why.fix}` : ''}`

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
    section('DIRECTIVES', ...supportedAs('supported').map(one => tagged(term(one), manualText(one)))),
    section(
      'NOT YET SUPPORTED',
      paragraph('Tandem ignores these directives, and prints a warning.'),
      ...supportedAs('ignored').map(one => tagged(term(one), manualText(one))),
    ),
    section(
      'REFUSED',
      paragraph(
        'These directives switch on functions of Heartbeat that Tandem does not have. Tandem refuses to start with them, so that you do not rely on a function that is missing. Three lines are allowed, because they switch such a function off: "crm no", "pacemaker no" and "autojoin none".',
      ),
      ...supportedAs('refused').map(one => tagged(term(one), manualText(one))),
    ),
    section(
      'NOT NEEDED',
      paragraph('Tandem accepts these directives, but they have no effect. You can remove them.'),
      ...supportedAs('unneeded').map(one => tagged(bold(one[0]), manualText(one))),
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
    section('SYNOPSIS', `${roff('NODE [name=GROUP] [data=none] RESOURCE ...')}\n`),
    section(
      'DESCRIPTION',
      paragraph(
        'This file has the same format as in Linux-HA Heartbeat, so Tandem can read the haresources of an existing Heartbeat cluster. The file must be the same on all nodes.',
      ),
      paragraph(
        'Each line defines a group: resources that always run together on one node. They start from left to right, and stop from right to left. NODE is the home of the group: the node on which it normally runs. GROUP is its name in commands and messages; without name=, the group has the name of its first resource. A backslash at the end of a line continues the line.',
      ),
      paragraph(
        'The word data=none says that the group has no data that could be newer on another node. A node that boots alone then starts it after initdead. The word counts only if all nodes have it, and is an error beside storage or keep. A group of only addresses and healthy:: checks does not need it.',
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
        'Exception: a script in resource.d with the name Filesystem, healthy, keep, nagios, naemon, icinga, notify or webui is used instead of the built-in agent. To choose a systemd unit or an OCF agent yourself, write systemd::UNIT or ocf::PROVIDER:TYPE::NAME=VALUE.',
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
        'This file has the keys with which the nodes sign their heartbeats. It must be the same on all nodes but a witness, belong to root, and have mode 0600. Create the file on one node, and copy it to the other nodes. To create it, type: tandem key new | install -m 600 /dev/stdin /etc/ha.d/authkeys',
      ),
      tagged(
        bold('auth NUMBER'),
        'this node signs its heartbeats with key NUMBER; it accepts heartbeats signed with any key of the file',
      ),
      tagged(bold('NUMBER sha256 KEY'), 'defines a key. KEY has 64 hexadecimal digits; NUMBER is from 0 to 15'),
      tagged(
        bold('NUMBER witness KEY'),
        'only on a witness: a key that does not sign for a node. The command "tandem key witness NAME" computes it from key NUMBER of the nodes',
      ),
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
        'To change the key without an outage, edit the file on all nodes in three steps. After each step, type "tandem reload" on all nodes. If a witness has a key of its own, type "tandem key rotate" instead.',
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
      ...[nameKey, ...operationKeys, compareKey].map(keyItem),
    ),
    section(
      'CHECKS',
      paragraph(
        'Any resource can have a check. Its start is complete when the check has passed, which must happen within start_timeout. When the check fails later, the resource is restarted like any that has failed. A failed check never counts as a stop.',
      ),
      paragraph(
        'The resource healthy::NAME must have a check. That runs on every node all the time, every 2s unless monitor_interval is written. The group leaves a node where it fails for one where it passes, or else for one where only some of the same checks fail. The check must ask its own node, such as 127.0.0.1: tandem check refuses a service address or another node.',
      ),
      ...checkKeys.map(keyItem),
    ),
    section(
      'KEYS FOR SOME AGENTS',
      ...own.flatMap(({ meta }) => [paragraph(`${meta.name}:`), ...(meta.keys ?? []).map(keyItem)]),
    ),
    example('agents.ini', sample),
    seeAlso('haresources(5)', 'tandem(8)'),
  )
}
