/** Stand-ins for the APIs of Hetzner Cloud and DigitalOcean, as their documents describe them. No real answer was compared. */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'

export const providers = ['hetzner-cloud', 'digitalocean'] as const
export type Provider = (typeof providers)[number]
export const address = '203.0.113.10'
export const token = 't0ken-of-the-stand-in'
export const ids = { alpha: 4711, beta: 4712 }

type Answer = readonly [status: number, body: unknown, headers?: Record<string, string>]
type Outcome = 'busy' | 'done' | 'failed'

const firstAction = 591_234_567_890_123

export function standIn(provider: Provider) {
  const isHetzner = provider === 'hetzner-cloud'
  const cloud = {
    holder: ids.beta as number | null,
    /** By an action of somebody else. */
    isLocked: false,
    /** The Floating IPs of the project. The last one is that of the cluster. */
    listed: [`${address}1`, address],
    /** The server of each accepted request. */
    actions: [] as number[],
    requests: [] as { line: string; atMs: number }[],
    /** What a look at an action finds. */
    outcome: (_action: number): Outcome => 'done',
    /** Replaces the answer to a request. */
    fault: (_line: string): Answer | undefined => undefined,
    error: (status: number, code: string, message = 'no', headers = {}): Answer => [
      status,
      isHetzner ? { error: { code, message } } : { id: code, message },
      headers,
    ],
  }
  const words = isHetzner
    ? { busy: 'running', done: 'success', failed: 'error' }
    : { busy: 'in-progress', done: 'completed', failed: 'errored' }

  function assign(server: number): Answer {
    if (!Object.values(ids).includes(server)) return cloud.error(404, 'not_found')
    if (cloud.isLocked)
      return isHetzner ? cloud.error(423, 'locked') : cloud.error(422, 'unprocessable_entity', 'pending event')
    return [201, { action: { id: firstAction + cloud.actions.push(server) - 1, status: words.busy } }]
  }

  function action(line: string, before: string): Answer {
    const at = cloud.actions.findIndex((_, at) => line === `${before}/${firstAction + at}`)
    if (at < 0) return cloud.error(404, 'not_found')
    const outcome = cloud.outcome(at)
    if (outcome === 'done') cloud.holder = cloud.actions[at]!
    const error = outcome === 'failed' ? { code: 'action_failed', message: 'no' } : null
    return [200, { action: { id: firstAction + at, status: words[outcome], ...(isHetzner && { error }) } }]
  }

  function hetzner(line: string, body: { server: number }): Answer {
    const count = cloud.listed.length
    if (line === `POST /v1/floating_ips/${count}/actions/assign`) return assign(body.server)
    if (line === `GET /v1/floating_ips/${count}/actions?status=running`)
      return [200, { actions: cloud.isLocked ? [{ id: 1, status: 'running' }] : [] }]
    const [path, query] = line.split('?')
    if (path !== 'GET /v1/floating_ips') return action(line, 'GET /v1/actions')
    const asked = new URLSearchParams(query)
    const [page, size] = [Number(asked.get('page') ?? 1), Math.min(50, Number(asked.get('per_page') ?? 25))]
    const all = cloud.listed.map((ip, at) => ({ id: at + 1, ip, server: at + 1 === count ? cloud.holder : ids.alpha }))
    const pagination = { page, next_page: page * size < count ? page + 1 : null }
    return [200, { floating_ips: all.slice((page - 1) * size, page * size), meta: { pagination } }]
  }

  function digitalOcean(line: string, body: { type: string; droplet_id: number }): Answer {
    const path = `/v2/reserved_ips/${address}`
    if (line === `POST ${path}/actions` && body.type === 'assign') return assign(body.droplet_id)
    if (line !== `GET ${path}`) return action(line, `GET ${path}/actions`)
    const droplet = cloud.holder && { id: cloud.holder, name: 'alpha' } // names of Droplets need not differ
    return [200, { reserved_ip: { ip: address, droplet, locked: cloud.isLocked } }]
  }

  const server = createServer(async (request, response) => {
    const line = `${request.method} ${request.url}`
    const sent = request.headers['content-type'] === 'application/json' ? JSON.parse(await text(request)) : {}
    cloud.requests.push({ line, atMs: performance.now() })
    const [status, body, headers] =
      request.headers.authorization === `Bearer ${token}`
        ? (cloud.fault(line) ?? (isHetzner ? hetzner : digitalOcean)(line, sent))
        : cloud.error(401, 'unauthorized')
    response.writeHead(status, headers).end(typeof body === 'string' ? body : JSON.stringify(body))
  })
  return { cloud, server }
}

const page = readFileSync('docs/tasks/rented-machines.md', 'utf8')

/** The indented blocks of the page that begin with this text. */
export const blocks = (first: string): string[] =>
  page
    .match(/(^ {4}.*\n)+/gm)!
    .map(block => block.replace(/^ {4}/gm, ''))
    .filter(block => block.startsWith(first))

/** Installs the files as the page says. Of the provider's URL only the path is kept, so no request can leave loopback. */
export function install(dir: string, provider: Provider, port: number, more = ''): void {
  for (const line of blocks('apt install')[0]!.match(/(?<=^install ).*/gm)!)
    execFileSync('install', line.replace('/etc/ha.d', dir).split(' '), { cwd: 'etc-examples/routed-address' })
  const { pathname } = new URL(page.match(/(?<=\| `)https:[^`]+/g)![providers.indexOf(provider)]!)
  const settings = blocks('provider=')[0]!
    .replace(/^api=.*\n/m, '')
    .replace('hetzner-cloud', provider)
    .replace('SECRET', token)
  writeFileSync(join(dir, 'routed-address.conf'), `${settings}${more}\napi=http://127.0.0.1:${port}${pathname}\n`)
}
