import { setImmediate } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import {
  type Case,
  counted,
  hasNeverAnswered,
  isUnclear,
  mostMisses,
  noMemory,
  noMisses,
  type Returns,
  remembered,
  silenceOf,
} from '../../../src/daemon/network/addressAnswers.ts'
import { foundIn, lookAtOwnAddresses } from '../../../src/daemon/network/ownLook.ts'
import { groups, web, wellCore } from '../cores.ts'

describe('the asking node', () => {
  const all = { link: true, packet: true, host: true }
  const nothing = { link: false, packet: false, host: false }
  const fresh: Case = { memory: noMemory, misses: noMisses, owner: 'alpha', ownerGotAnswers: false }
  const asked = (was: Case, returns: Returns, times = 1): Case =>
    Array.from({ length: times }).reduce<Case>(
      now => ({ ...now, memory: remembered(now.memory, now.owner, returns), misses: counted(now.misses, returns) }),
      was,
    )
  const known = asked(fresh, all)

  test('calls an address silent after twelve misses in a row, and hurries from the first', () => {
    expect([isUnclear(known), isUnclear(asked(known, nothing))]).toEqual([false, true])
    const nearly = asked(known, nothing, mostMisses - 1)
    expect([silenceOf(nearly), silenceOf(asked(nearly, nothing))]).toEqual([undefined, 'link'])
    expect(silenceOf(asked(asked(nearly, all), nothing, mostMisses - 1))).toBeUndefined()
  })

  test('expects no answer that has never come, unless the owner got it from this node', () => {
    expect(silenceOf(asked(fresh, nothing, 100))).toBeUndefined()
    expect(silenceOf(asked({ ...fresh, ownerGotAnswers: true }, nothing, mostMisses))).toBe('link')
  })

  test('believes an operator who calls it a filter, until the address answers again', () => {
    const excused: Case = { ...fresh, memory: { link: 'filtered', pingsOn: [] }, ownerGotAnswers: true }
    expect(silenceOf(asked(excused, nothing, 100))).toBeUndefined()
    expect(silenceOf(asked(asked(excused, all), nothing, mostMisses))).toBe('link')
  })

  test('counts lost pings only while the owner answers pings to its own address', () => {
    expect(silenceOf(asked(known, { ...all, packet: false }, mostMisses))).toBe('packet')
    const filtered = asked(known, { ...nothing, link: true }, mostMisses)
    expect([silenceOf(filtered), isUnclear(filtered)]).toEqual([undefined, false])
  })

  test.each([
    ['nothing answers', nothing, {}, true],
    ['only ARP and the own address of the owner answer', { ...all, packet: false }, {}, true],
    ['only ARP answers, and the owner answers no pings at all', { ...nothing, link: true }, {}, false],
    ['only ARP answers, and no address of the owner is known', { ...nothing, link: true }, { lacksHost: true }, true],
    ['only packets pass, through a router', { ...all, link: false }, {}, false],
  ])('says after twelve quick questions whether an address has never answered: %s', (_, returns, more, is) => {
    const nearly = asked({ ...fresh, ...more }, returns, mostMisses - 1)
    expect([hasNeverAnswered(nearly), isUnclear(nearly)]).toEqual([false, !returns.packet])
    const later = asked(nearly, returns, 2)
    expect([hasNeverAnswered(later), isUnclear(later)]).toEqual([is, false])
  })

  test('expects pings only from a node that has answered them', () => {
    expect(silenceOf(asked({ ...known, owner: 'gamma' }, { ...all, packet: false }, 100))).toBeUndefined()
  })
})

describe('the owner', () => {
  const [service, own, asker] = ['0a000009', '0a000001', '0a000002']
  const [broadcast, toThisHost, toOtherHost, outgoing] = [1, 0, 3, 4]
  const arp = (kind: number, operation: number, from: string, to: string): string =>
    `${kind} 806 000108000604000${operation}020000000001${from}020000000002${to}`
  const icmp = (kind: number, type: string, from: string, to: string): string =>
    `${kind} 800 450000540000400040010000${from}${to}${type}00`
  const thrice = (line: string): string[] => [line, line, line]
  const requests = thrice(arp(broadcast, 1, asker, service))
  const answer = arp(outgoing, 2, service, asker)
  const pings = thrice(icmp(toThisHost, '08', asker, service))

  test.each([
    ['answered', 'requests and an answer', [...requests, answer]],
    ['ignored', 'requests without an answer', requests],
    ['ignored', 'requests, and only its own announcement', [...requests, arp(outgoing, 2, service, service)]],
    ['answered', 'too few requests to tell', requests.slice(1)],
    ['unasked', 'no request', []],
    ['unasked', 'requests for other hosts', [...thrice(arp(toOtherHost, 1, asker, service)), arp(1, 1, asker, own)]],
    ['ignored', 'pings that only its own address answers', [...requests, answer, ...pings, icmp(4, '00', own, asker)]],
    ['answered', 'a firewall that drops all pings', [...requests, answer, ...pings]],
  ])('finds "%s" for %s', (found, _, lines) => {
    expect(foundIn([...lines, 'end 0\n'].join('\n'), ['10.0.0.9'])).toBe(found)
  })

  test('concludes nothing if the look was cut short, or has missed packets', () => {
    for (const end of ['', 'end 7\n']) expect(foundIn([...requests, end].join('\n'), ['10.0.0.9'])).toBeUndefined()
  })

  test('counts no look that began in maintenance, when an operator may have removed the address', async () => {
    const core = wellCore()
    core.hear({ web: { answered: true, unanswered: true } })
    const usual = core.cluster()
    const maintained = { ...usual, standing: { ...usual.standing, maintained: new Set([web]) } }
    const address = { name: '10.0.0.9', agent: 'IPaddr2', args: ['10.0.0.9'], address: true }
    const found = []
    const ownLook = lookAtOwnAddresses({
      groups: [{ ...groups[0], resources: groups[0].resources.with(0, address) }],
      clock: { nowMs: () => 0 },
      startProbe(_file, _args, { ended }) {
        void setImmediate().then(() => ended([...requests, 'end 0'].join('\n')))
        return { kill() {} }
      },
      deviceOf: () => 'eth0',
      post: event => found.push(event.found),
      announce() {},
    })
    const seen = []
    for (const cluster of [maintained, maintained, usual, usual]) {
      ownLook.look(cluster)
      await setImmediate()
      seen.push(found.splice(0))
    }
    expect(seen).toEqual([[], [], [], ['ignored']])
  })
})
