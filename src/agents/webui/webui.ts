/** The agent for a web server: its systemd unit must run, and it must answer a request for one URL as expected. */
import type { Agent, BindContext } from '../base/agent.ts'
import type { Host } from '../base/host.ts'
import { cannot, type Hindrance, isProblem, type ResourceProblem, type Seen } from '../base/results.ts'
import { type WebAnswer, webClient } from '../check/network.ts'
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
  inPacemaker: ({ args: [unit = '', ...url] }) => ({
    parts: [{ unit }],
    note: `Pacemaker checks only the unit, not whether ${url.join('::')} answers.`,
  }),
  bind(args, context) {
    const settings = readSettings(args, context)
    if (isProblem(settings)) return settings
    const { unit, url, expected, timeoutMs, certificate } = settings
    const bound = systemd(unit, context)
    return {
      ...bound,
      async monitor(host) {
        const seen = await bound.monitor(host)
        if (seen.status !== 'running') return seen
        return judgeAnswer(await host.use(webClient)({ url, timeoutMs, certificate }), expected)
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
  const url = URL.canParse(text) ? new URL(text) : undefined
  if (url === undefined || !/^https?:$/.test(url.protocol))
    return problem(`${resource}: "${text}" is not a URL; write a complete one, such as http://127.0.0.1/nagios/`)
  const own = (key: string) => operations?.own.get(key)
  const textOf = (key: string): string | undefined => (own(key) === undefined ? undefined : String(own(key)))
  const status = textOf('status')
  if (status !== undefined && !isStatusList(status))
    return problem(`agents.ini, [${resource}], status: "${status}" is not a status; write 200, 2xx or 200,301`)
  const within = own('within')
  return {
    unit,
    url,
    expected: { url: text, status, text: textOf('text') },
    timeoutMs: typeof within === 'number' ? within : defaultWithinMs,
    certificate: own('certificate') !== false,
  }
}

const problem = (text: string): ResourceProblem => ({ problem: text })

export const isStatusList = (text: string): boolean => text.split(',').every(one => /^\s*[1-5](\d\d|xx)\s*$/i.test(one))

export interface Expected {
  /** The URL as written in haresources, for messages. */
  readonly url: string
  /**
   * The expected HTTP status: `200`, `2xx` or `200,301`. undefined: any below 500, because even 401 shows that the server works.
   */
  readonly status: string | undefined
  readonly text: string | undefined
}

/**
 * Turns the answer of the web server into a status. A wrong answer gives `unknown`, not `stopped`, because the server still runs.
 * The manager treats the second `unknown` in a row as a failure of the resource.
 */
export function judgeAnswer(answer: WebAnswer, { url, status, text }: Expected): Seen {
  const bad = (why: string): Seen => ({ status: 'unknown', why: `${url}: ${why}` })
  if ('failure' in answer) return bad(answer.failure)
  if (!isExpected(answer.status, status)) return bad(`answers ${answer.status}${status ? `, not ${status}` : ''}`)
  if (text !== undefined && !answer.text.includes(text)) return bad(`the page does not contain "${text}"`)
  return { status: 'running' }
}

const isExpected = (status: number, expected: string | undefined): boolean =>
  expected === undefined
    ? status < 500
    : expected.split(',').some(one => new RegExp(`^${one.trim().replace(/x/gi, '\\d')}$`).test(String(status)))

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
