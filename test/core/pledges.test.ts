/** One test for each arrow of the diagram in `pledges.ts`, and for what keeps a pledge from following it. */
import { describe, expect, test } from 'vitest'
import type { LinkName, NodeId } from '../../src/common/types.ts'
import { updatePledges } from '../../src/core/pledges.ts'
import { newCore } from '../daemon/cores.ts'
import { alpha, beta } from './config.ts'
import { gamma, type Host, threeHosts } from './threeHosts.ts'

const stateOn = ({ c }: Host, node: NodeId = alpha): string => c.pledges.get(node)?.is ?? 'none'
const listedBy = ({ c }: Host): readonly NodeId[] => c.lastReport!.pledgedTo ?? []

/** beta is dead, and the witness has given its pledge to alpha. */
function given() {
  const hosts = threeHosts()
  hosts.pass(12, hosts.primary, hosts.witness)
  expect(stateOn(hosts.witness)).toBe('given')
  return hosts
}

/** The witness has heard beta again. alpha does not know that yet. */
function withdrawn() {
  const hosts = given()
  hosts.witness.hear(hosts.secondary)
  expect(stateOn(hosts.witness)).toBe('withdrawn')
  return hosts
}

describe('none', () => {
  test('stays while all hosts hear each other', () => {
    const { primary, secondary, witness } = threeHosts()
    expect([primary, secondary, witness].map(({ c }) => c.pledges.size)).toEqual([0, 0, 0])
  })

  test('becomes given when the witness hears only that node, which then saves the pledge too', () => {
    const { primary, witness } = given()
    expect([listedBy(witness), primary.onDisk.pledgedBy]).toEqual([[alpha], [gamma]])
  })

  test('becomes given on a node that hears only its partner, but never towards the witness', () => {
    const { primary, secondary, pass } = threeHosts()
    pass(12, primary, secondary)
    expect(stateOn(secondary)).toBe('given')
    expect(stateOn(given().primary, gamma)).toBe('none')
  })

  test('becomes given when a node writes alone and calls its partner dead, although the witness hears both', () => {
    const { primary, witness } = threeHosts()
    witness.hear(primary, { unreplicated: true })
    expect(stateOn(witness)).toBe('none')
    witness.hear(primary, { unreplicated: true, dead: new Set([beta]) })
    expect(stateOn(witness)).toBe('given')
  })

  test('stays for a node that runs a group while its partner has the pledge', () => {
    const { primary, secondary, witness } = threeHosts()
    witness.hear(secondary, { unreplicated: true, dead: new Set([alpha]) })
    witness.hear(primary, { unreplicated: true, dead: new Set([beta]) })
    expect([stateOn(witness, beta), stateOn(witness)]).toEqual(['given', 'none'])
  })

  test('stays for a node that runs nothing and that the record leaves out', () => {
    const { primary, secondary, witness, talk, pass } = threeHosts()
    primary.goAlone()
    talk(primary, secondary, witness)
    pass(12, secondary, witness)
    expect([witness.c.members.peers.get(alpha)!.health, stateOn(witness, beta)]).toEqual(['dead', 'none'])
  })
})

describe('given', () => {
  test('is listed in the heartbeats only once it is on disk', () => {
    const { primary, witness, pass } = threeHosts()
    witness.disk = 'hangs'
    pass(12, primary, witness)
    expect([stateOn(witness), listedBy(witness)]).toEqual(['given', []])
    witness.disk = 'works'
    witness.save()
    expect(listedBy(witness)).toEqual([alpha])
  })

  test('becomes withdrawn when the other node is back, and stays on disk', () => {
    const { witness } = withdrawn()
    expect([listedBy(witness), witness.onDisk.pledgedTo]).toEqual([[], [alpha]])
  })

  test('becomes withdrawn when ha.cf no longer names a witness', () => {
    const { c } = given().witness
    const { pledges } = updatePledges({ ...c, config: { ...c.config, witness: undefined } }, 7)
    expect(pledges.get(alpha)).toEqual({ is: 'withdrawn', atMs: 7 })
  })

  test('stays if the node is dead when the other one is back', () => {
    const { secondary, witness, pass } = given()
    pass(12, witness)
    witness.hear(secondary)
    expect(stateOn(witness)).toBe('given')
  })

  test('stays until the node replicates again', () => {
    const { primary, secondary, witness } = given()
    witness.hear(primary, { unreplicated: true })
    witness.hear(secondary)
    expect(stateOn(witness)).toBe('given')
    witness.hear(primary)
    expect(stateOn(witness)).toBe('withdrawn')
  })
})

describe('withdrawn', () => {
  test('becomes none when the node has heard that, and has removed the pledge from its disk', () => {
    const { primary, secondary, witness, pass } = withdrawn()
    pass(3, primary, secondary, witness)
    expect([stateOn(witness), primary.onDisk.pledgedBy]).toEqual(['withdrawn', undefined])
    pass(2, primary, secondary, witness)
    expect([stateOn(witness), witness.onDisk.pledgedTo]).toEqual(['none', []])
  })

  test('stays while the node has the pledge on its disk', () => {
    const { primary, secondary, witness, pass } = withdrawn()
    primary.disk = 'hangs'
    pass(8, primary, secondary, witness)
    expect(stateOn(witness)).toBe('withdrawn')
  })

  test('becomes given when the node needs the pledge again', () => {
    const { secondary, witness } = withdrawn()
    witness.hear(secondary, { leaving: true })
    expect(stateOn(witness)).toBe('given')
  })

  test('becomes given when the node dies before it has heard that', () => {
    const { secondary, witness, pass } = withdrawn()
    pass(12, secondary, witness)
    expect(stateOn(witness)).toBe('given')
  })

  test('becomes given at a restart', () => {
    const { witness, restarted } = withdrawn()
    expect(stateOn(restarted(witness))).toBe('given')
  })
})

describe('any state', () => {
  const states = Object.entries({ none: threeHosts, given, withdrawn })
  const shutdown = { leaving: true, left: true, claims: new Map() }

  test.each(states)('becomes none when the node has shut down: %s', (_, scene) => {
    const { primary, witness } = scene()
    witness.hear(primary, shutdown)
    expect(stateOn(witness)).toBe('none')
  })

  test.each(states)('becomes given if that node has a record that the witness has dropped: %s', (_, scene) => {
    const { primary, secondary, witness } = scene()
    const records = primary.c.lastReport!.records!.map(one => ({ ...one, only: alpha }))
    witness.hear(secondary, { keepsRecords: false, records: undefined })
    witness.hear(primary, { ...shutdown, records })
    expect(stateOn(witness)).toBe('given')
  })

  test('becomes given if that node has written alone without a record', () => {
    const { primary, witness } = threeHosts()
    witness.hear(primary, { ...shutdown, unreplicated: true })
    expect(stateOn(witness)).toBe('given')
  })

  test('becomes given to both nodes on a rebuilt witness that hears of records', () => {
    const { primary, witness, rebuilt } = threeHosts()
    const next = rebuilt(witness)
    next.hear(primary)
    expect([stateOn(next), stateOn(next, beta)]).toEqual(['given', 'given'])
  })
})

test('the pledge to a node with unreplicated data is given at the heartbeat that calls the other node dead', () => {
  const nodes = [alpha, beta, gamma]
  const core = newCore([], { nodes, witness: alpha, groups: [] })
  for (let times = 0; times < 2; times++) core.hear({}, { nodes, unreplicated: true })
  expect([...core.cluster().pledges.keys()]).toEqual([])
  const { report, boot, gen, deadtimeMs, keepaliveMs, realtime } = core.cluster().members.peers.get(beta)!
  const atMs = core.nowMs()
  const times = { atMs, saidAtMs: atMs, echoedSentAtMs: atMs, managerAgeMs: 0, deadtimeMs, keepaliveMs }
  const heard = { from: beta, boot, gen, seq: 9, link: 'eth0' as LinkName, realtime, ...times }
  core.post({ type: 'heard', heard: { ...heard, report: { ...report!, dead: new Set([gamma]) } } })
  expect([...core.cluster().pledges.keys()]).toEqual([beta])
})
