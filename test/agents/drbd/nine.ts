/**
 * States of DRBD 9 of which there is no recording, such as those with three disks. recorded.test.ts compares their form with the
 * recordings. Configurations go through the real drbdadm.
 */

import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished, type TestOptions } from 'vitest'
import { drbdEvents } from '../../../src/agents/drbd/events.ts'
import type { DrbdState } from '../../../src/agents/drbd/state.ts'
import { findProgram } from '../../../src/system/program.ts'
import { needs, ofHost, program } from '../../needs.ts'
import { type FakeHost, fakeHost } from './fakeDrbd.ts'
import { statesAfter } from './recordings.ts'

export interface Peer {
  readonly connection?: string
  readonly role?: string
  /** For each volume; `none` stands for `disk none`. */
  readonly disks?: readonly string[]
}

export interface Sample {
  readonly role?: string
  readonly suspended?: string
  readonly disks?: readonly string[]
  readonly quorum?: boolean
  /** By name. The first has the node id 1. */
  readonly peers: Readonly<Record<string, Peer>>
}

export const away = { connection: 'Connecting' } as const
export const none = { disks: ['none'] } as const

const yesNo = (is: boolean): string => (is ? 'yes' : 'no')

/** What `drbdsetup events2 --now r0` prints. */
export function events({
  role = 'Primary',
  suspended = 'no',
  disks = ['UpToDate'],
  quorum = true,
  peers,
}: Sample): string {
  const devices = disks.map(
    (disk, volume) =>
      `exists device name:r0 volume:${volume} minor:${volume} backing_dev:${disk === 'none' ? 'none' : '/dev/sdb'} disk:${disk === 'none' ? 'Diskless' : disk} client:${yesNo(disk === 'none')} quorum:${yesNo(quorum)}`,
  )
  const connections = Object.entries(peers).flatMap(([name, peer], nth) => {
    const { connection = 'Connected', role = 'Secondary', disks = ['UpToDate'] } = peer
    const id = `name:r0 peer-node-id:${nth + 1} conn-name:${name}`
    const isThere = connection === 'Connected'
    const shown = (disk: string): string =>
      isThere || disk === 'Outdated' ? disk.replace('none', 'Diskless') : 'DUnknown'
    return [
      `exists connection ${id} connection:${connection} role:${isThere ? role : 'Unknown'}`,
      ...disks.map(
        (disk, volume) =>
          `exists peer-device ${id} volume:${volume} replication:${isThere ? 'Established' : 'Off'} peer-disk:${shown(disk)} peer-client:${yesNo(disk === 'none')} resync-suspended:no`,
      ),
    ]
  })
  const resource = `exists resource name:r0 role:${role} suspended:${suspended} force-io-failures:no may_promote:no promotion_score:10102`
  return [resource, ...devices, ...connections, 'exists -', ''].join('\n')
}

export const stateOf = (sample: Sample, ...later: readonly string[]): DrbdState =>
  statesAfter([events(sample), ...later].join('\n')).get('r0')!

/** A host whose DRBD is in this state, or prints these events, until `now` is changed. */
export function nineHost(sample: Sample | string): FakeHost & { readonly shown: { now: Sample | string } } {
  const fake = fakeHost({ version: 9 })
  const shown = { now: sample }
  const printed = (): string => (typeof shown.now === 'string' ? shown.now : events(shown.now))
  fake.drbd.answers.set('drbdsetup events2', () => ({ code: 0, output: printed() }))
  fake.host.use(drbdEvents).states = () => statesAfter(printed())
  return { ...fake, shown }
}

/** TANDEM_DRBDADM names another drbdadm than the installed one. */
const drbdadm = (): string => process.env['TANDEM_DRBDADM'] ?? findProgram('drbdadm') ?? ''
/** With the module 8.4 installed, drbdadm reads only the configuration of that version. */
export function needsDrbdadm(): TestOptions {
  const version = drbdadm() && spawnSync(drbdadm(), ['--version'], { encoding: 'utf8' }).stdout
  return needs(program(drbdadm(), 'drbd-utils'), ofHost(!/KERNEL_VERSION=8/.test(version), 'kernel without DRBD 8.4'))
}

export function testFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'tandem-drbd-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

export function configFile(text: string): string {
  const file = join(testFolder(), 'drbd.conf')
  writeFileSync(file, `global { usage-count no; }\n${text}\n`)
  return file
}

/** Runs the real drbdadm as the host alpha. The output includes its warnings, as for the agent. */
export function runDrbdadm(
  file: string,
  args: readonly string[],
  more: Readonly<Record<string, string>> = {},
): { code: number; output: string } {
  const env = { ...process.env, __DRBD_NODE__: 'alpha', ...more }
  const { status, stdout, stderr } = spawnSync(drbdadm(), ['-c', file, ...args], { encoding: 'utf8', env })
  return { code: status ?? -1, output: stderr + stdout }
}

export const oneVolume = 'device minor 0; disk /dev/sdb; meta-disk internal;'
export const mesh = 'connection-mesh { hosts alpha beta gamma; }'

/** The three hosts, with these further lines for gamma. */
export const threeHosts = (gamma = 'disk none;'): string => `
  on alpha { node-id 0; address 127.0.0.1:7788; }
  on beta { node-id 1; address 127.0.0.2:7788; }
  on gamma { node-id 2; address 127.0.0.3:7788; ${gamma} }`
