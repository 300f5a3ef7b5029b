/** The functions of etc-examples/routed-address for real providers, with the real curl and stand-ins on loopback. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, type TestContext, test } from 'vitest'
import { needs } from '../needs.ts'
import { address, ids, install, type Provider, providers, standIn, token } from './cloudStandIns.ts'

async function rent(provider: Provider, { onTestFinished }: TestContext, settings = '') {
  const dir = mkdtempSync(join(tmpdir(), 'tandem-rented-'))
  const { cloud, server } = standIn(provider)
  onTestFinished(() => {
    server.close()
    rmSync(dir, { recursive: true })
  })
  for (const folder of ['run', 'resource.d', 'bin']) mkdirSync(join(dir, folder))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  install(dir, provider, (server.address() as AddressInfo).port, `patience=40\n${settings}`)
  const env = { PATH: `${dir}/bin:/usr/bin:/bin`, HA_DIR: dir, HA_RSCTMP: join(dir, 'run'), HA_CURHOST: 'alpha' }
  /** Returns the output, and then the exit code in brackets. */
  const call = (action: string, argument = address): Promise<string> =>
    new Promise(resolve =>
      execFile(
        join(dir, 'resource.d/routed-address'),
        [argument, action],
        { env, timeout: 80_000 },
        (error, out, err) => resolve(`${out}${err}(${error ? error.code : 0})`.replaceAll('\n', ' ')),
      ),
    )
  const posts = () => cloud.requests.filter(({ line }) => line.startsWith('POST'))
  return { dir, cloud, call, posts }
}

const options = { ...needs('curl', 'jq'), timeout: 90_000, concurrent: true }

describe.each(providers)('%s', options, provider => {
  test.for([
    ['beta', ids.beta],
    ['nobody', null],
    ['server 471', 471],
  ] as const)(
    'a check sees that the address was moved to %s, and a start takes it back',
    async ([name, id], context) => {
      const { cloud, call } = await rent(provider, context)
      cloud.holder = ids.alpha
      expect([await call('start'), await call('status')]).toEqual(['(0)', 'running (0)'])
      // Hetzner tells of a move that is under way only in further answers.
      expect(cloud.requests).toHaveLength(provider === 'hetzner-cloud' ? 5 : 2)
      cloud.holder = id
      expect(await call('status')).toBe(`not running: ${address} is routed to ${name} (0)`)
      expect([await call('start'), await call('where'), cloud.actions]).toEqual(['(0)', 'alpha (0)', [ids.alpha]])
    },
  )

  test('a start waits for a slow action, although the API names the new server already', async context => {
    const { cloud, call, posts } = await rent(provider, context)
    let looks = 0
    cloud.outcome = () => {
      cloud.holder = ids.alpha
      return ++looks < 3 ? 'busy' : 'done'
    }
    expect([await call('start'), looks, posts().length]).toEqual(['(0)', 3, 1])
  })

  test('a failed action is named, and repeated after 3 s or more', async context => {
    const { cloud, call, posts } = await rent(provider, context)
    cloud.outcome = at => (at === 0 ? 'failed' : 'done')
    expect(await call('start')).toMatch(/^action \d+ of the provider has failed.*\(0\)$/)
    expect(posts()[1]!.atMs - posts()[0]!.atMs).toBeGreaterThan(3_000)
  })

  test.for(['busy', 'failed'] as const)('a start fails if its actions are always %s', async (outcome, context) => {
    const { cloud, call } = await rent(provider, context, 'patience=3')
    cloud.outcome = () => outcome
    expect(await call('start')).toMatch(/has not confirmed within 3 s.*\(1\)$/)
    expect(await call('status')).toBe('stopped (0)')
  })

  test('a start asks again if somebody moves the address right after its action', async context => {
    const { cloud, call } = await rent(provider, context)
    cloud.fault = () => {
      if (cloud.actions.length === 1) cloud.holder = ids.beta
      return undefined
    }
    expect([await call('start'), cloud.actions.length, cloud.holder]).toEqual(['(0)', 2, ids.alpha])
  })

  test('the route decides if the action cannot be read', async context => {
    const { cloud, call } = await rent(provider, context)
    cloud.fault = line => {
      if (!/actions\/\d/.test(line)) return undefined
      cloud.holder = ids.alpha
      return [502, '<html>']
    }
    expect(await call('start')).toMatch(/502.*\(0\)$/)
  })

  test('a start names the lock of another action, and outlasts it', async context => {
    const { cloud, call, posts } = await rent(provider, context)
    cloud.fault = () => {
      cloud.isLocked = posts().length < 2
      return undefined
    }
    expect(await call('start')).toMatch(/the provider says: (locked|\w+: pending event).*\(0\)$/)
    expect(cloud.holder).toBe(ids.alpha)
  })

  test('a wrong token is sent once', async context => {
    const { cloud, call } = await rent(provider, context, 'token=wrong')
    for (const action of ['start', 'where']) expect(await call(action)).toMatch(/refused the login \(401\).*\(1\)$/)
    expect(cloud.requests).toHaveLength(1)
  })

  test('a token that may not write ends the start after one attempt', async context => {
    const { cloud, call, posts } = await rent(provider, context)
    cloud.fault = line => (line.startsWith('POST') ? cloud.error(403, 'forbidden') : undefined)
    expect(await call('start')).toMatch(/forbidden.*refused the login \(403\).*\(1\)$/)
    expect(posts()).toHaveLength(1)
  })

  // At Hetzner, that header says when all requests of the hour are available again. The next one is after a second.
  test.for([/^POST/, /actions\/\d/])(
    '429 for %s delays by 4 s or more, not until RateLimit-Reset',
    async (limited, context) => {
      const { cloud, call } = await rent(provider, context)
      const first = () => cloud.requests.findIndex(({ line }) => limited.test(line))
      const headers = { 'RateLimit-Remaining': '0', 'RateLimit-Reset': `${Math.round(Date.now() / 1000) + 3600}` }
      cloud.fault = () => (first() === cloud.requests.length - 1 ? cloud.error(429, 'limit', 'no', headers) : undefined)
      expect(await call('start')).toMatch(/too many requests.*\(0\)$/)
      expect(cloud.requests[first() + 1]!.atMs - cloud.requests[first()]!.atMs).toBeGreaterThan(4_000)
      expect(cloud.actions).toEqual([ids.alpha])
    },
  )

  test.for([
    '<html>',
    '',
    '{}',
    { floating_ips: [{ ip: address }], reserved_ip: { ip: address } },
    { floating_ips: [{ ip: address, server: 'OK' }], reserved_ip: { droplet: { id: 'OK' } } },
  ])('the answer %j neither ends a running resource nor confirms a start', async (body, context) => {
    const { cloud, call } = await rent(provider, context, 'patience=0')
    await call('start')
    cloud.fault = () => [200, body]
    expect([await call('status'), await call('stop')]).toEqual(['running (0)', '(0)'])
    for (const action of ['where', 'start']) expect(await call(action)).toMatch(/^unexpected answer.*\(1\)$/)
  })

  test('an address of another account is not taken for a free one', async context => {
    const { cloud, call } = await rent(provider, context)
    expect(await call('where', '203.0.113.1')).toMatch(/(no Floating IP|not_found).*\(1\)$/)
    expect(cloud.requests).toHaveLength(1)
  })

  test.for([
    ['servers=alpha2=4711', /has no ID for alpha.*\(1\)$/],
    ['servers=alpha=web1', /has no ID for alpha.*\(1\)$/],
    ['provider=other', /routed-address\.other.*\([12]\)$/],
  ] as const)('%s fails before any request, and blocks no stop', async ([settings, says], context) => {
    const { cloud, call } = await rent(provider, context, settings)
    for (const action of ['where', 'start']) expect(await call(action)).toMatch(says)
    expect([await call('stop'), cloud.requests]).toEqual(['(0)', []])
  })

  test('the token is in no command line, output or file, even if an error quotes it', async context => {
    const { dir, cloud, call } = await rent(provider, context)
    const spy =
      '#!/bin/sh\necho "$0 $* $(env)" >>"$HA_RSCTMP/calls"\nPATH=/usr/bin:/bin\nexec "$(basename "$0")" "$@"\n'
    for (const name of ['curl', 'jq', 'grep', 'sed']) writeFileSync(join(dir, 'bin', name), spy, { mode: 0o755 })
    const start = await call('start')
    cloud.fault = () => cloud.error(401, 'unauthorized', `bad token ${token}`)
    const where = await call('where')
    const files = readdirSync(join(dir, 'run')).map(name => readFileSync(join(dir, 'run', name), 'utf8'))
    expect(files.join()).toMatch(/curl .*--data/)
    expect([start, where, ...files].join()).not.toContain(token)
  })
})

describe('only hetzner-cloud', options, () => {
  test.for([address, '2001:db8:0:1::/64'])('%s is found on the second page of the list', async (ip, context) => {
    const { cloud, call } = await rent('hetzner-cloud', context)
    cloud.listed = [...Array.from({ length: 60 }, (_, at) => `198.51.100.${at}`), ip]
    expect([await call('start', ip), cloud.holder]).toEqual(['(0)', ids.alpha])
  })

  test('an address that may be on its way to another server confirms no start', async context => {
    const { cloud, call } = await rent('hetzner-cloud', context, 'patience=0')
    Object.assign(cloud, { holder: ids.alpha, isLocked: true })
    expect(await call('start')).toMatch(/locked.*\(1\)$/s)
  })

  test('maintenance is not taken for a refused login', async context => {
    const { cloud, call } = await rent('hetzner-cloud', context)
    cloud.fault = () => (cloud.requests.length === 1 ? cloud.error(403, 'maintenance') : undefined)
    expect(await call('start')).toMatch(/maintenance.*\(0\)$/)
  })
})

describe('only digitalocean', options, () => {
  test('an address that may be on its way to another server confirms no start', async context => {
    const { cloud, call } = await rent('digitalocean', context, 'patience=0')
    Object.assign(cloud, { holder: ids.alpha, isLocked: true })
    expect(await call('start')).toMatch(/still working.*\(1\)$/)
  })

  test('IPv6 is refused before any request', async context => {
    const { cloud, call } = await rent('digitalocean', context)
    expect(await call('start', '2001:db8::10')).toMatch(/write an IPv4 address.*\(1\)$/)
    expect(cloud.requests).toEqual([])
  })
})
