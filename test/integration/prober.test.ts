/** The prober against the kernel of another host. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type LinkProbe, openProber, type Prober, type Reply } from '../../src/daemon/network/prober.ts'
import { monotonicClock } from '../../src/system/clock.ts'
import { realChild } from '../../src/system/longLived.ts'
import { inNetwork, newPlace, type Place } from '../hosts/place.ts'
import { nowMs, run } from '../hosts/shell.ts'
import { needs } from '../needs.ts'

const hardware = '02:00:00:00:00:02'

describe('the prober', needs('root'), () => {
  let here: Place
  let there: Place
  let prober: Prober
  const addresses = (n: number): string =>
    `ip addr add 10.9.0.${n}/24 dev eth0; for a in fd09 fe80; do ip addr add $a::${n}/64 dev eth0 nodad; done; ip link set eth0 up`
  const cable = (): string => `ip link add eth0 type veth peer name eth0 address ${hardware} netns ${there.pid}`
  beforeAll(async () => {
    ;[here, there] = await Promise.all([newPlace(), newPlace()])
    await run(inNetwork(here, ['sh', '-ec', `${cable()}; ${addresses(1)}`]))
    const proxy =
      'cd /proc/sys/net/ipv6/conf; echo 1 | tee all/forwarding eth0/proxy_ndp; ip neigh add proxy fd09::7 dev eth0'
    await run(
      inNetwork(there, ['sh', '-ec', `${addresses(2)}; echo 0 >/proc/sys/net/ipv4/neigh/eth0/proxy_delay; ${proxy}`]),
    )
    prober = openProber(monotonicClock, (file, args, events) =>
      realChild('nsenter', inNetwork(here, [file, ...args]).slice(1), events),
    )
    // The kernel needs a moment until a new interface sends IPv6.
    await run(inNetwork(here, ['ping', '-c1', '-w10', 'fd09::2']))
  })
  afterAll(async () => {
    prober?.close()
    await Promise.all([here?.close(), there?.close()])
  })

  const ask = (probe: Omit<LinkProbe, 'how' | 'device'>, device = 'eth0'): Promise<Reply | string> =>
    new Promise(resolve => prober.once({ how: 'link', ...probe, device }, { answered: resolve, unsent: resolve }))
  const echo = (address: string, device?: string): Promise<Reply | string> =>
    new Promise(resolve => prober.once({ how: 'echo', address, device }, { answered: resolve, unsent: resolve }))
  const shell = (place: Place, commands: string) => run(inNetwork(place, ['sh', '-ec', commands]))

  test.each([
    ['10.9.0.2', 64],
    ['fd09::2', 0],
    ['fe80::2%eth0', 0],
  ])('gets an echo from %s', async (address, ttl) => {
    const beforeMs = Math.floor(nowMs())
    expect(await echo(address)).toMatchObject({
      ttl,
      sentAtMs: expect.toSatisfy(ms => ms >= beforeMs && ms <= nowMs()),
    })
  })

  test.each([
    [{ address: '10.9.0.2' }, hardware],
    [{ address: '10.9.0.2', from: '10.9.0.1' }, hardware],
    [{ address: '10.9.0.2', from: '10.9.0.1', to: hardware }, hardware],
    [{ address: 'fd09::2' }, hardware],
    [{ address: 'fe80::2%eth0' }, hardware],
    [{ address: 'fd09::2', to: hardware }, ''],
  ])('gets an answer to %j', async (probe, hardware) => {
    expect(await ask(probe)).toMatchObject({ hardware, isByOther: false })
  })

  test('gets all answers of a full round, also if one of its probes cannot be sent', async () => {
    const addresses = Array.from({ length: 64 }, (_, n) => `10.9.0.${100 + n}`)
    await run(inNetwork(there, ['sh', '-ec', addresses.map(one => `ip addr add ${one}/32 dev eth0`).join(';')]))
    const unsent = ask({ address: '10.9.0.2' }, 'eth9')
    const links = addresses.map(address => ask({ address }))
    const echoes = addresses.map(address => echo(address))
    expect(await unsent).toBe('No such device')
    expect(await Promise.all(links)).toMatchObject(addresses.map(() => ({ hardware })))
    expect(await Promise.all(echoes)).toMatchObject(addresses.map(() => ({ ttl: 64 })))
  })

  test('knows the answer of a proxy for neighbour discovery', async () => {
    expect(await ask({ address: 'fd09::7' })).toMatchObject({ isByOther: true })
  })

  test.each(['10.9.0.2', 'fd09::2'])('says why it cannot ask for %s, and goes on', async address => {
    expect(await ask({ address }, 'eth9')).toBe('No such device')
    expect(await ask({ address })).toMatchObject({ hardware })
  })

  test.each([
    ['10.9.0.2', 3, undefined],
    ['10.9.0.77', 0, undefined],
    ['192.0.2.1', 0, 'Network is unreachable'],
  ])('a series of three pings to %s gets %i answers before it is over', async (address, count, why) => {
    const replies: Reply[] = []
    const answered = (reply: Reply) => void replies.push(reply)
    const ended = new Promise(over =>
      prober.repeat({ how: 'echo', address }, { count: 3, everyMs: 100 }, { answered, over }),
    )
    expect([await ended, replies.length]).toEqual([why, count])
  })

  const everything = () =>
    Promise.all(['10.9.0.2', 'fd09::2'].flatMap(address => [echo(address), echo(address, 'eth0'), ask({ address })]))
  const answers = Array(6).fill({ isByOther: false })

  test('gets its answers after this host was renumbered', async () => {
    expect(await everything()).toMatchObject(answers)
    await shell(here, 'ip addr del 10.9.0.1/24 dev eth0; ip addr add 10.9.0.11/24 dev eth0')
    await shell(here, 'ip addr add fd09::11/64 dev eth0 nodad; ip addr del fd09::1/64 dev eth0')
    expect(await everything()).toMatchObject(answers)
  })

  test('gets its answers after the interface was made anew', async () => {
    await shell(here, `ip link del eth0; ${cable()}; ${addresses(1)}`)
    await shell(there, addresses(2))
    await shell(here, 'ping -c1 -w10 fd09::2')
    expect(await everything()).toMatchObject(answers)
  })
})
