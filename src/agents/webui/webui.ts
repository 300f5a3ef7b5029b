/** The agent for a web server: its systemd unit must run, and it must answer a request for one URL as expected. */
import { isStatusList } from '../../config/check.ts'
import { shownValue } from '../../config/secretParts.ts'
import type { Agent, BindContext } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { cannot, type Hindrance, isProblem, type ResourceProblem, turnedAway } from '../base/results.ts'
import { askPage, letInAdvice, notLetIn } from '../check/page.ts'
import { unitTimeouts } from '../systemd/limits.ts'
import { unitName } from '../systemd/lookup.ts'
import { systemd } from '../systemd/systemd.ts'

const usage = 'webui::UNIT::URL'
const defaultWithinMs = 10_000

export const webui: Agent = {
  meta: {
    name: 'webui',
    summary: 'A web server: its systemd unit must run, and it must answer a request for the given URL',
    usage,
    timeouts: unitTimeouts,
    holdsData: false,
    yieldsToScript: true,
    keys: [
      {
        name: 'status',
        kind: 'text',
        default: undefined,
        summary:
          'the HTTP status that the web server must return: one (200), a class (2xx) or a list (200,301); default: any status below 500',
      },
      { name: 'text', kind: 'text', default: undefined, summary: 'text that the page must contain' },
      { name: 'within', kind: 'time', default: '10s', summary: 'time limit for loading the whole page' },
      {
        name: 'certificate',
        kind: 'switch',
        default: 'on',
        summary: 'on: the https certificate must be valid; off: any certificate is accepted',
      },
    ],
  },
  compared: { accounts: ['www-data', 'apache', 'nginx'], packages: ['apache2', 'nginx'], rpmPackages: ['httpd'] },
  service: { usual: {}, unitOf: (_, [unit = '']) => unit.replace(/\.service$/, '') },
  inPacemaker: ({ args: [unit = '', ...url] }) => ({
    parts: [{ unit }],
    note: `Pacemaker checks only the unit, not whether ${shownValue(url.join('::'))} answers.`,
  }),
  bind(args, context) {
    const settings = readSettings(args, context)
    if (isProblem(settings)) return settings
    const { unit, url, shown, expected, timeoutMs, certificate } = settings
    const bound = systemd(unit, context)
    return {
      ...bound,
      async monitor(host, purpose) {
        const seen = await bound.monitor(host, purpose)
        if (seen.status !== 'running') return seen
        const fault = await askPage(host, { url, timeoutMs, certificate }, expected, true)
        if (fault === undefined) return { status: 'running' }
        const why = `${shown}: ${fault.failure}`
        if (fault.isRefusal) return turnedAway(why, letInAdvice('haresources'), 'running')
        // Not `stopped`, because the server still runs. The manager treats the second `unknown` in a row as a failure.
        return { status: 'unknown', why }
      },
      ready: async host => [...((await bound.ready?.(host)) ?? []), ...(await checkPort(host, context.resource, url))],
    }
  },
}

function readSettings(args: readonly string[], { resource, operations }: BindContext) {
  // haresources separates arguments by `::`, which an IPv6 address in the URL may contain.
  const [word = '', ...rest] = args
  const text = rest.join('::')
  if (word === '' || text === '') return problem(`${resource} needs a unit and a URL; write ${usage}`)
  const unit = unitName(word)
  if (isProblem(unit)) return unit
  const shown = shownValue(text)
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url === undefined || !/^https?:$/.test(url.protocol))
    return problem(`${resource}: "${shown}" is not a URL; write a complete one, such as http://127.0.0.1/nagios/`)
  const own = (key: string) => operations?.own.get(key)
  const textOf = (key: string): string | undefined => (own(key) === undefined ? undefined : String(own(key)))
  const status = textOf('status')
  if (status !== undefined && !isStatusList(status))
    return problem(`agents.ini, [${resource}], status: "${status}" is not a status; write 200, 2xx or 200,301`)
  const within = own('within')
  return {
    unit,
    url,
    shown,
    expected: { status, below: 500, text: textOf('text'), refusals: [...notLetIn, 429] }, // even 401 shows that the server works
    timeoutMs: typeof within === 'number' ? within : defaultWithinMs,
    certificate: own('certificate') !== false,
  }
}

const problem = (text: string): ResourceProblem => ({ problem: text })

/** Checks, while the unit is stopped, that no other program uses its port. Reports nothing if `ss` fails. */
export async function checkPort(host: Host, resource: string, url: URL): Promise<readonly Hindrance[]> {
  const port = url.port || (url.protocol === 'https:' ? '443' : '80')
  const args = ['-Hltnp', `sport = :${port}`]
  const { ok, output } = await host.run({ resource, action: 'ready', file: 'ss', args, timeoutMs: 5_000 })
  const user = ok ? findListener(output) : undefined
  return user === undefined
    ? []
    : [cannot(`port ${port} is used by ${user}; stop that program, or give it another port`)]
}

/** Names the program in output of ss(8) such as `LISTEN 0 511 0.0.0.0:80 0.0.0.0:* users:(("nginx",pid=71,fd=6))`. */
function findListener(output: string): string | undefined {
  const line = /^LISTEN\s+\S+\s+\S+\s+(\S+)(.*)/m.exec(output)
  if (line === null) return undefined
  const user = /\("([^"]+)",pid=(\d+)/.exec(line[2]!)
  return user === null ? `an unknown program at ${line[1]}` : `${user[1]} (process ${user[2]})`
}
