/** The protocol versions that a node writes and reads. */
import { expect, test } from 'vitest'
import { versionByte, versionsOf, wire } from '../../src/membership/datagram.ts'
import { newWorld } from './beat-world.ts'

test('the version of a heartbeat fits into one byte with the newest one that the sender reads', () => {
  expect(wire.newest).toBeLessThan(16)
  for (let reads = 1; reads < 16; reads++)
    for (let version = 1; version <= reads; version++)
      expect(versionsOf(versionByte(reads, version))).toEqual({ reads, version })
})

test('a node writes the newest version, also before it has heard a peer', () => {
  const world = newWorld()
  world.start('alice')
  world.run(1_000)
  expect(world.machine('alice').sent[0]!.datagram).toMatchObject({ version: 3, reads: 3 })
})

test('it reads version 1, which 0.5.0 writes after each boot', () => expect(wire.oldest).toBe(1))
