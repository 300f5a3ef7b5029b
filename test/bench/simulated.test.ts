/** The hosted peers in virtual time: they are nodes of Tandem, and only what they do to a machine is pretended. */

import { describe, expect, test } from 'vitest'
import { addressOf, clusterOf } from '../../bench/scale.ts'
import { perform, tookMs } from '../../bench/simulated/agents.ts'
import { type Peer, startPeer } from '../../bench/simulated/peer.ts'
import { agentFacts } from '../../src/agents/builtins.ts'
import type { Group, GroupName, Job } from '../../src/common/types.ts'
import { readSettings } from '../../src/config/readSettings.ts'
import type { Settings } from '../../src/config/settings.ts'
import type { Saved } from '../../src/core/events.ts'
import { nothingSaved } from '../../src/core/state.ts'
import type { Datagram } from '../../src/membership/datagram.ts'

const address = { name: 'IPaddr2::10.0.0.1', agent: 'IPaddr2', args: ['10.0.0.1'], address: true }
const script = { name: 'unit::1', agent: 'unit', args: ['1'], address: false }
const group: Group = { name: 'g' as GroupName, homes: [], resources: [address, script] }
const job = (op: Job['op'], first: number, last: number): Job => ({
  id: 1,
  group: group.name,
  op,
  first,
  last,
  holdUntilMs: undefined,
})

describe('simulated agents', () => {
  test('remember what runs', () => {
    const pretended = new Map<GroupName, number>()
    const look = () => perform(pretended, job('probe', 0, 1), group)
    expect(look()).toEqual({ ok: true, statuses: ['stopped', 'stopped'] })
    perform(pretended, job('start', 0, 0), group)
    expect(look()).toEqual({ ok: true, statuses: ['running', 'stopped'] })
    perform(pretended, job('start', 1, 1), group)
    expect(look()).toEqual({ ok: true, statuses: ['running', 'running'] })
    perform(pretended, job('stop', 1, 1), group)
    expect(look()).toEqual({ ok: true, statuses: ['running', 'stopped'] })
  })

  test('a script takes longer than an address', () => {
    expect(tookMs(job('start', 1, 1), group)).toBeGreaterThan(tookMs(job('start', 0, 0), group))
  })
})

describe('three peers', () => {
  test('find each other, share the groups, and survive the loss of one peer', () => {
    const world = newWorld(3, 6)
    world.runMs(8_000)
    expect(world.peers.map(peer => peer.pendingWork())).toEqual([undefined, undefined, undefined])
    expect(world.troubles).toEqual([])
    world.off('n02')
    world.runMs(9_000)
    expect(world.votes).toEqual([])
    world.runMs(5_000)
    expect(world.votes.map(({ by, dead }) => `${by} ${dead}`).sort()).toEqual(['n01 n02', 'n03 n02'])
    expect(world.peer('n01').pendingWork()).toBe('n02 is dead')
    world.on('n02')
    world.runMs(5_000)
    expect(world.peers.map(peer => peer.pendingWork())).toEqual([undefined, undefined, undefined])
    const owners = () => [...world.said.get('n01')!.report!.claims.values()].map(({ assignment }) => assignment.owner)
    expect(owners()).not.toContain('n02')
    expect(world.agreed).toEqual(['n01', 'n03', 'n02']) // who takes over first, who comes back last
    world.peer('n02').order({ verb: 'takeover', scope: 'local' })
    world.runMs(2_000)
    expect(owners().filter(owner => owner === 'n02').length).toBe(2)
    expect(world.peer('n02').pendingWork()).toBeUndefined()
  })

  test('have the address of each group that they run, until it moves or they lose their power', () => {
    const world = newWorld(3, 3)
    const holders = () => [0, 1, 2].map(group => world.holders.get(addressOf(group)))
    world.runMs(8_000)
    expect(holders()).toEqual(['n01', 'n02', 'n03'])
    world.off('n02')
    expect(holders()).toEqual(['n01', undefined, 'n03'])
    world.runMs(14_000)
    expect(holders()).toEqual(['n01', 'n01', 'n03'])
    world.on('n02')
    world.runMs(5_000)
    world.peer('n02').order({ verb: 'takeover', scope: 'local' })
    world.runMs(2_000)
    expect(holders()).toEqual(['n01', 'n02', 'n03'])
  })

  test('send their first heartbeat without waiting for the managers of the others', () => {
    expect([...newWorld(3, 6).said.keys()]).toEqual(['n01', 'n02', 'n03'])
  })

  test('report a problem if their files differ', () => {
    const world = newWorld(3, 6, settings => (settings.self === 'n03' ? { ...settings, configDigest: 1 } : settings))
    world.runMs(4_000)
    expect(world.troubles).toContain('n01: the settings of n03 differ')
  })
})

function settingsFor(nodes: number, groups: number, self: string): Settings {
  const { haCf, haresources } = clusterOf(nodes, groups, 'shared', 'n01').files
  const file = (name: string, text: string) => ({ name, text, mode: 0o600, uid: 0 })
  const key = `auth 1\n1 sha256 ${'6b'.repeat(32)}\n`
  const files = {
    haCf: file('ha.cf', haCf),
    haResources: file('haresources', haresources),
    authKeys: file('authkeys', key),
  }
  const { settings, problems } = readSettings(files, {
    nodeName: self,
    hasScript: () => true,
    factsOf: agentFacts.factsOf,
    interfaces: ['eth0'],
  })
  if (settings === undefined) throw new Error(JSON.stringify(problems))
  return settings
}

function newWorld(nodes: number, groups: number, change = (settings: Settings): Settings => settings) {
  let atMs = 1e6
  let later: { atMs: number; call: () => void }[] = []
  const live = new Map<string, Peer>()
  const disks = new Map<string, Saved>()
  const gens = new Map<string, number>()
  const said = new Map<string, Datagram>()
  const votes: { by: string; dead: string }[] = []
  const agreed: string[] = []
  const troubles: string[] = []
  const holders = new Map<string, string>()
  const after = (ms: number, call: () => void): void => void later.push({ atMs: atMs + ms, call })

  function on(name: string): void {
    const gen = (gens.get(name) ?? 0) + 1
    gens.set(name, gen)
    const settings = change(settingsFor(nodes, groups, name))
    const send = (datagram: Datagram): void => {
      said.set(name, datagram)
      after(0.1, () => {
        for (const peer of live.values()) peer.receive(datagram, settings.links[0]!.name)
      })
    }
    const around = {
      nowMs: () => atMs,
      after,
      afterInput: (call: () => void): void => after(0, call),
      send,
      configure(verb: string, address: string): void {
        expect(holders.get(address)).toBe(verb === 'add' ? undefined : name)
        if (verb === 'add') holders.set(address, name)
        else holders.delete(address)
      },
      voted: (dead: string): void => void votes.push({ by: name, dead }),
      agreed: (): void => void agreed.push(name),
      trouble: (text: string): void => void troubles.push(text),
    }
    const bootId = `${gen}${name.slice(1)}`.padEnd(32, '0')
    const disk = disks.get(name) ?? nothingSaved
    live.set(name, startPeer(around, settings, gen, bootId, disk))
  }

  function runMs(ms: number): void {
    const endMs = atMs + ms
    for (;;) {
      const dueMs = Math.min(...[...live.values()].map(peer => peer.nextMs()), ...later.map(one => one.atMs))
      if (dueMs > endMs) break
      atMs = Math.max(atMs, dueMs)
      const due = later.filter(one => one.atMs <= atMs)
      later = later.filter(one => one.atMs > atMs)
      for (const { call } of due) call()
      for (const peer of live.values()) if (peer.nextMs() <= atMs) peer.runDueWork()
    }
    atMs = endMs
  }

  for (let i = 1; i <= nodes; i++) on(`n0${i}`)
  return {
    runMs,
    holders,
    on,
    off(name: string): void {
      disks.set(name, live.get(name)!.powerOff())
      live.delete(name)
    },
    peer: (name: string): Peer => live.get(name)!,
    get peers(): readonly Peer[] {
      return [...live.values()]
    },
    votes,
    agreed,
    said,
    troubles,
  }
}
