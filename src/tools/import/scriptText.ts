/** Recognizes in the text of a script what matters under Tandem. These are patterns: a script can hide anything from them. */

const name = String.raw`(?<![\w.-])keepalived(?:\.service)?(?![\w./-])`
const pidFile = String.raw`keepalived[\w/]{0,20}\.pid`
/** More of the same command, before its redirections. */
const near = '[^;&|>]{0,200}'
const isNoProbe = String.raw`(?!${near}\s-(?:s ?|-signal[ =])?0\b)`

/** Both `systemctl stop keepalived` and `service keepalived stop`. */
const orders = (verbs: string): readonly string[] => [
  String.raw`\b(?:systemctl|supervisorctl|docker|podman|monit|sv)\b${near}\s(?:${verbs})\s${near}${name}`,
  String.raw`${name}\s+(?:${verbs})\b`,
]
const anyOf = (...forms: readonly string[]): RegExp => new RegExp(forms.join('|'))

export const signs = {
  stopsKeepalived: anyOf(
    ...orders('stop|kill|down'),
    String.raw`\bsystemctl\b(?=${near}--now)${near}\s(?:disable|mask)\s${near}${name}`,
    String.raw`\b(?:killall|pkill|killproc)\b${isNoProbe}${near}(?:${name}|${pidFile})`,
    String.raw`\bkill\b${isNoProbe}[^;&>]{0,200}(?:${name}|${pidFile})`,
    String.raw`(?:${name}|${pidFile})[^;&]{0,200}xargs[ \w-]{0,20} kill\b${isNoProbe}`,
  ),
  startsKeepalived: anyOf(...orders('start|restart|reload-or-restart')),
  namesKeepalived: anyOf(String.raw`(?<!\w/)${name}`, pidFile, String.raw`keepalived\.data`),
  seeksAddress: /\bip\s+(?:-\w+\s+){0,4}a(?:d|dd|ddr|ddress)?\b|\bifconfig\b|\bhostname\s+-I/,
  startsService: /\b(?:systemctl|service|docker|supervisorctl|init\.d\/\S{1,60})\s(?:[^;&|]{0,80}\s)?(?:re)?start\b/,
  changesRole:
    /\b(?:slaveof|replicaof|read_only|(?:stop|start|reset) (?:slave|replica)|change master|pg_promote|pg_ctl\w*|repmgr|conntrackd|drbdadm|u?mount)\b/i,
} as const

/** A text that is only printed, and not piped into a shell. */
const printed =
  /\b(?:echo|logger|printf?|log)\b[ (\w.-]{0,40}(?:"(?:[^"`$]|\$(?!\()){0,500}"|'[^']*')(?!\s*\|\s*(?:\w*sh|at)\b)/g

/**
 * The lines without comments and printed texts. A variable that stands for keepalived is replaced, and a list of words in Python
 * reads like a command.
 */
export function codeOf(text: string): readonly string[] {
  const variables = new Set(
    [...text.matchAll(/\b(\w{1,40})=["']?keepalived(?:\.service)?\b(?![./-])/g)].map(([, one]) => one),
  )
  return text.split('\n').map(line =>
    line
      .slice(0, 1_000)
      .replace(printed, '')
      .replace(/(?<!\S)#.*/s, '')
      .replace(/\$\{?(\w+)\}?/g, (all, variable) => (variables.has(variable) ? 'keepalived' : all))
      .replace(/["',]/g, ' '),
  )
}

/** The other scripts that these lines name by their whole path. */
export const scriptsIn = (lines: readonly string[]): readonly string[] =>
  lines.flatMap(line => line.match(/(?<![\w}/.)-])\/[\w/.-]{1,200}\.(?:sh|bash|py|pl)(?![\w.])/g) ?? [])
