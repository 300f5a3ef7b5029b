/**
 * Operates the devices of one `fence` line of ha.cf: asks them whether the node is on, and switches it off or on. Their "off" is
 * believed only if they have said "on" since the node started, because a device with a wrong plug number might always say "off".
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as v from 'valibot'
import type { GroupName, NodeId } from '../../common/types.ts'
import type { FenceDevice, FenceWay } from '../../config/settings.ts'
import type { Clock } from '../../system/clock.ts'
import { writeDurably } from '../../system/durableFiles.ts'
import { parseJson, readStored } from '../../system/storedFile.ts'
import { type CallDevice, type Called, sayDevice } from './fenceProgram.ts'

export type Power = 'on' | 'off' | 'unknown'

export interface DeviceAnswer {
  readonly device: string
  readonly power: Power
  /** Why `power` is unknown. */
  readonly text: string
  readonly tookMs: number
  /** See `Called`. */
  readonly isStranger?: boolean
}

export interface PowerAnswer {
  /** `on` or `off` if all devices say so. */
  readonly power: Power
  /** The node is off for certain. */
  readonly isProof: boolean
  /** For operators: why this answer does not prove that the node is off. */
  readonly why: string
  readonly devices: readonly DeviceAnswer[]
}

export interface CallLimits {
  /** The deadline for all fence programs of this call. Without it, only the time limit of each status query applies. */
  readonly untilMs?: number
  readonly cancel: AbortSignal
}

export interface PowerSwitch {
  /** Asks the devices for the state. @param boot the boot ID in the last heartbeat of the node; empty if none has arrived. */
  ask(boot: string, limits: CallLimits): Promise<PowerAnswer>
  /**
   * Call this if a device has said "off" for a running node. "Off" is then not believed until all devices have said "on" again.
   * If they have done so since their last "off", nothing changes.
   */
  distrust(): void
  /** Orders the devices to switch the node off. Returns the reason if one of them reports a failure. */
  switchOff(limits: CallLimits): Promise<string | undefined>
  switchOn(limits: CallLimits): Promise<string | undefined>
}

export interface PowerSwitchTools {
  readonly call: CallDevice
  readonly proven: Promise<ProvenFile>
  readonly clock: Clock
}

/** On a host that has just booted and is busy, programs of fence-agents may need more than 10 s to start. */
const statusLimitMs = 20_000

/** The devices of the line are called one after the other, because many devices allow only one login at a time. */
export function openPowerSwitch(node: NodeId, way: FenceWay, { call, proven, clock }: PowerSwitchTools): PowerSwitch {
  const line = `${node} ${way.map(sayDevice).join(' + ')}`
  /** When a device last answered "off"; undefined: a query that began later was answered with "on". */
  let offAtMs: number | undefined

  /** Runs the fence program with the time that is left until the deadline. If less than a second is left, it is not started. */
  async function callWithin(device: FenceDevice, action: 'status' | 'off' | 'on', limits: CallLimits): Promise<Called> {
    const { untilMs = Number.POSITIVE_INFINITY, cancel } = limits
    const leftMs = Math.floor((untilMs - clock.nowMs()) / 1000) * 1000
    const timeoutMs = action === 'status' ? Math.min(statusLimitMs, leftMs) : leftMs
    if (timeoutMs <= 0) return { code: undefined, text: `${sayDevice(device)}: there was no time left` }
    // A turn ends even while this process stands still. A test of the switch has no deadline.
    return call(device, action, { timeoutMs, isDeadline: Number.isFinite(untilMs), cancel })
  }

  async function askAll(limits: CallLimits): Promise<readonly DeviceAnswer[]> {
    const answers: DeviceAnswer[] = []
    for (const device of way) {
      const startMs = clock.nowMs()
      const { code, ...said } = await callWithin(device, 'status', limits)
      const power = code === 0 ? 'on' : code === 2 ? 'off' : 'unknown' // rule: only-exit-2-is-off
      answers.push({ device: sayDevice(device), power, ...said, tookMs: clock.nowMs() - startMs })
    }
    return answers
  }

  async function order(action: 'off' | 'on', limits: CallLimits): Promise<string | undefined> {
    const failures: string[] = []
    for (const device of way) {
      const { code, text } = await callWithin(device, action, limits)
      if (code !== 0) failures.push(text)
    }
    return failures.length === 0 ? undefined : failures.join('; ')
  }

  return {
    async ask(boot, limits) {
      const known = await proven
      // A saved "on" counts only for the boot of the node in which the devices gave it. After a reboot of the node, delete it at
      // once: a restarted tandemd that has not heard the node would not know its boot ID, and would trust the old "on".
      if (boot !== '' && boot !== known.bootOf(line)) known.save(line, undefined) // rule: new-boot-ends-trust
      const askedAtMs = clock.nowMs()
      const devices = await askAll(limits)
      const [{ power: first } = { power: 'unknown' as const }] = devices
      const power = devices.every(device => device.power === first) ? first : 'unknown' // rule: all-devices-agree
      if (power === 'on') known.save(line, boot)
      if (devices.some(device => device.power === 'off')) offAtMs = clock.nowMs()
      else if (power === 'on' && askedAtMs > (offAtMs ?? 0)) offAtMs = undefined
      const before = known.bootOf(line)
      const isProof = power === 'off' && before !== undefined && (boot === '' || boot === before) // rule: off-needs-earlier-on
      return { power, isProof, why: whyNot(node, power, devices), devices }
    },
    distrust: () => void proven.then(known => offAtMs === undefined || known.save(line, undefined)),
    switchOff: limits => order('off', limits),
    switchOn: limits => order('on', limits),
  }
}

function whyNot(node: NodeId, power: Power, devices: readonly DeviceAnswer[]): string {
  const names = devices.map(({ device }) => device).join(' + ')
  if (power === 'on') return `${names} says that ${node} is still on`
  if (power === 'off')
    return `${names} says that ${node} is off, but it has not said "on" since ${node} started, so its answer is not trusted`
  const silent = devices.filter(device => device.power === 'unknown').map(({ text }) => text)
  return silent.length > 0
    ? silent.join('; ')
    : `only some of the devices say off: ${devices.map(({ device, power: is }) => `${device} says ${is}`).join(', ')}`
}

/** The evidence on whether the present `fence` lines of a node really switch it off. */
export interface Proof {
  /** When this host last switched the node off, in milliseconds since 1970, and how long that and the earlier times took. */
  readonly off?:
    | { readonly atMs: number; readonly tookMs: number; readonly earlierMs?: readonly number[] | undefined }
    | undefined
  /** Why the last `tandem fence prove` has failed. */
  readonly why?: string | undefined
  readonly unfinished?: ProofProgress | undefined
}

/** How many times of a real "off" are kept. So one that was slow for a reason that is gone does not count for ever. */
const keptOffs = 10

/** The field `off` of a proof, after the node has been switched off once more. */
export const nextOff = ({ off }: Proof, atMs: number, tookMs: number): Proof['off'] => ({
  atMs,
  tookMs,
  ...(off && { earlierMs: [off.tookMs, ...(off.earlierMs ?? [])].slice(0, keptOffs - 1) }),
})

/** The fence lines of a node, without passwords. */
export const sayLines = (ways: readonly FenceWay[] = []): readonly string[] =>
  ways.map(way => way.map(sayDevice).join(' + '))

/** The key for `proofOf`. */
export const proofKey = (node: NodeId, ways?: readonly FenceWay[]): string => [node, ...sayLines(ways)].join(' | ')

/**
 * The step that a `tandem fence prove` has reached. It is saved so that a restarted tandemd can switch the tested node on again.
 */
export interface ProofProgress {
  /** The step that has begun: to move the groups away, to switch the node off, or to switch it on. */
  readonly step: 'move' | 'off' | 'on'
  /** The groups that ran on the tested node before the test. They are moved back at the end. */
  readonly groups: readonly GroupName[]
  /** The boot ID of this host when the step began. `wallMs` is that moment, in milliseconds since 1970. */
  readonly boot: string
  readonly wallMs: number
}

/**
 * The file fencing.json in the state folder. It records which power switches have said that their node is on, which nodes are off,
 * and when each node was last switched off successfully.
 */
export interface ProvenFile {
  /**
   * The boot ID that the node had when this fence line last said "on". Undefined: it never did, or that answer no longer counts.
   */
  bootOf(line: string): string | undefined
  save(line: string, boot: string | undefined): void
  /** The boot ID that the node had when it was fenced. Undefined: it was not fenced, or it is up again. */
  offBootOf(node: NodeId): string | undefined
  saveOff(node: NodeId, boot: string | undefined): void
  /**
   * The saved evidence on whether fencing of a node works.
   * @param lines the node and all its fence lines. They are the key, so that the evidence no longer counts when the lines change.
   */
  proofOf(lines: string): Proof
  /** Resolves when the proof is on disk, or cannot be written. */
  saveProof(lines: string, proof: Proof): Promise<void>
}

const StoredProof = v.object({
  off: v.optional(v.object({ atMs: v.number(), tookMs: v.number(), earlierMs: v.optional(v.array(v.number())) })),
  why: v.optional(v.string()),
  unfinished: v.optional(
    v.object({
      step: v.picklist(['move', 'off', 'on']),
      groups: v.array(v.custom<GroupName>(name => typeof name === 'string')),
      boot: v.string(),
      wallMs: v.number(),
    }),
  ),
})
const Stored = v.object({
  version: v.literal(1),
  on: v.record(v.string(), v.string()),
  off: v.optional(v.record(v.string(), v.string()), {}),
  proofs: v.optional(v.record(v.string(), StoredProof), {}),
})

export const provenPath = (stateDir: string): string => join(stateDir, 'fencing.json')

/** The proofs by `proofKey`, for a command that must change nothing. A file that it cannot read has none. */
export const readProofs = (stateDir: string): Promise<Readonly<Record<string, Proof>>> =>
  readFile(provenPath(stateDir), 'utf8')
    .then(text => parseJson(Stored, text)?.proofs ?? {})
    .catch(() => ({}))

/** A missing or damaged file means that no power switch has ever said "on". */
export async function openProvenFile(path: string, say: (text: string) => void): Promise<ProvenFile> {
  const loss = 'this node no longer knows that the power switches have worked'
  const read = (await readStored(path, Stored, loss, say)) ?? { on: {}, off: {}, proofs: {} }
  const boots = new Map<string, string>(Object.entries(read.on))
  const offBoots = new Map<string, string>(Object.entries(read.off))
  const proofs = new Map<string, Proof>(Object.entries(read.proofs))
  let changed = false
  let writing: Promise<void> | undefined

  /** Runs only one write at a time, so that a hanging disk blocks only one of the threads that Node.js has for files. */
  async function write(): Promise<void> {
    while (changed) {
      changed = false
      const [on, off] = [Object.fromEntries(boots), Object.fromEntries(offBoots)]
      const text = JSON.stringify({
        version: 1,
        on,
        ...(offBoots.size > 0 && { off }),
        proofs: Object.fromEntries(proofs),
      })
      await writeDurably(path, `${text}\n`).catch((error: Error) =>
        say(
          `${path} cannot be written (${error.message}): after a restart, tandemd does not know that the power switches work`,
        ),
      )
    }
    writing = undefined
  }

  function saveAll(): Promise<void> {
    changed = true
    writing ??= write()
    return writing
  }

  function saveIn(map: Map<string, string>, key: string, boot: string | undefined): void {
    if (map.get(key) === boot) return
    if (boot === undefined) map.delete(key)
    else map.set(key, boot)
    void saveAll()
  }

  return {
    bootOf: line => boots.get(line),
    save: (line, boot) => saveIn(boots, line, boot),
    offBootOf: node => offBoots.get(node),
    saveOff: (node, boot) => saveIn(offBoots, node, boot),
    proofOf: lines => proofs.get(lines) ?? {},
    saveProof(lines, proof) {
      proofs.set(lines, proof)
      return saveAll()
    },
  }
}
