/** Recognizes in the text of a script what matters under Tandem. These are patterns: a script can hide anything from them. */

const word = String.raw`(?<![\w.-])keepalived(?:\.service)?(?![\w./-])`
/** The program, and not a user, a tag for the log, or what grep leaves out. */
const name = String.raw`${word}(?<!(?:\s-[tuU]|--user|--tag|grep -v\w?)[ =]{1,3}keepalived)`
const pidFile = String.raw`keepalived[\w/]{0,20}\.pid`
/** More of the same command, before its redirections. */
const near = '[^;&|>]{0,200}'
const isNoProbe = String.raw`(?!${near}\s-(?:s ?|-signal[ =])?0\b)`

/** Both `systemctl stop keepalived` and `service keepalived stop`. */
const orders = (verbs: string): readonly string[] => [
  String.raw`\b(?:systemctl|initctl|supervisorctl|docker|podman|monit|sv)\b${near}\s(?:${verbs})\s${near}${name}`,
  String.raw`${name}(?<!\b(?:echo|logger)\s${near})\s+(?:${verbs})\b`,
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
  reloadsKeepalived: anyOf(...orders('restart|reload|reload-or-restart')),
  asksKeepalived: anyOf(
    String.raw`\b(?:pidof|pgrep|ps|killall|pkill|systemctl|supervisorctl|monit|sv|inspect)\s(?:[^;&|>]|\|(?!\|)){0,200}${name}`,
    ...orders('status'),
    pidFile,
    String.raw`keepalived\.(?:data|json|stats)\b|org\.keepalived\.`,
  ),
  mentionsKeepalived: anyOf(String.raw`(?<!\w/)${word}`),
  /** Only in a shell script. */
  leavesChild:
    /^(?!.*\bsetsid\b|.*\bsleep \S+ ?(?:;|&&) ?kill\b).*(?:\bnohup\b.*(?<![&|<>])&(?![&>])|(?<![&|<>])&\s*(?:$|[)}]|.{0,40}\$!|(?:sleep|disown|fi|done|exit)\b))/,
  /** Likewise. */
  hasAmpersand: /(?<![&|<>])&\s(?<!(?:\(\(|\b(?:sed|awk|setsid|kill)\b)[^;|]{0,200})/,
  mayLeaveChild: anyOf(
    String.raw`\b(?:service|init\.d/\S{1,60}|\w+ctl(?<!systemctl|supervisorctl)|\S{1,60}\.sh)\s(?:[^;&|]{0,80}\s)?(?:re)?start\b`,
    String.raw`\b(?:re)?start[\w-]{0,40}\.sh\b|\b(?:nohup|Popen|fork|spawn\w*)\b(?<!setsid.{0,40})`,
    String.raw`\b(?:pgrep|pidof|killall)\s[^;|]{0,100}\|\|\s*(?!\S*/(?:false|echo|logger|systemctl|p?kill|killall)\b)/`,
  ),
  changesAddress: /\bip\s+(?:-\w+\s+){0,4}(?:a\w*\s+(?:add|del|flush)|l\w*\s+set)|\bifdown\b|\bifconfig\b.*\bdown\b/,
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
      .replace(/(?<=[\w})])"(?=\/)/g, '')
      .replace(/["',]/g, ' '),
  )
}

/** The line between two searches for a process in which a script waits: it has started the process in between. 0 if there is none. */
export function waitForStartIn(lines: readonly string[]): number {
  const searches = lines.map(line => /\b(?:pgrep|pidof|ps)\s|killall -0/.test(line))
  const [first, last] = [searches.indexOf(true), searches.lastIndexOf(true)]
  if (lines.some(line => /\b(?:systemctl|supervisorctl|docker|setsid)\b/.test(line))) return 0
  return lines.findIndex((line, at) => first < at && at < last && /\bsleep\b/.test(line)) + 1
}

export interface Call {
  /** Relative to the calling script, unless it begins with a slash. */
  readonly path: string
  /** False for an argument that may as well be data. */
  readonly isSure: boolean
}

const runsOthers = anyOf(
  String.raw`^((ba|da|k|z|a)?sh|python[\d.]*|perl|ruby|php|node|lua|busybox)$`,
  '^(env|sudo|doas|su|runuser|sg|setpriv|setsid|nohup|timeout|time|nice|ionice|chrt|taskset|prlimit|stdbuf)$',
  '^(flock|chroot|unshare|nsenter|systemd-run|systemd-cat|xargs|netns|vrf)$',
)
const onlyReads =
  /^(?:test|\[\[?|[ef]?grep|pgrep|pkill|pidof|killall|fuser|ls|stat|cat|curl|wget|touch|rm|echo|logger)$/
const leadsCommand = /^(?:if|then|elif|else|while|until|do|exec|source|[.!{]|\w+=.*)$/
const scriptEnding = /\.(?:sh|bash|py|pl|rb|php)$/
const data =
  /^\/(?:dev|proc|sys|run|var\/(?:run|lock|log))\/|\/logs?\/|(?:\/|\.(?:lock|pid|sock|log|out|err|co?nf|cfg|ini|json|ya?ml|xml|txt|pem|crt|key))$/

/** The files that these lines may run. A folder in a variable is taken for that of the script. */
export function callsIn(lines: readonly string[]): readonly Call[] {
  const calls: Call[] = []
  let folder = ''
  const commands = lines.flatMap(line =>
    line
      .replace(/(?:\$\([^/]{0,100}\)|`[^`]{0,100}`|\$\{[^}]{0,40}\}|\$\w+)\/(?=\S*\.(?:sh|bash|py|pl)\b)/g, './')
      .replace(/>+&?\s*[^\s;&|)]+/g, ' ')
      .split(/[;|&()`]/),
  )
  for (const command of commands) {
    const words = command.match(/[^\s<]+/g) ?? []
    const first = words.findIndex(one => !leadsCommand.test(one))
    let isRun = false
    for (const [at, written] of words.entries()) {
      const [path, program] = [written.replace(/^[\w-]+=/, ''), written.replace(/.*\//, '')]
      if (written === 'cd' && words[at + 1]?.startsWith('/')) folder = `${words[at + 1]}/`
      if (written === 'cd' || (onlyReads.test(program) && (at === first || isRun))) break
      const isScript = scriptEnding.test(path)
      const isPath = /^\.{0,2}\/[\w/.+@-]{1,200}$/.test(path) || (isRun && isScript && /^[\w/.-]+$/.test(path))
      if (isPath && (isScript || at === first || !data.test(path)))
        calls.push({
          path: path.startsWith('/') ? path : folder + path,
          isSure: isScript || ((at === first || isRun) && !data.test(path)),
        })
      isRun ||= runsOthers.test(program)
    }
  }
  return calls
}
