/** Makes a third host the witness of the new pair. */
import { join } from 'node:path'
import { failIf, failure } from '../../common/failure.ts'
import { usualFolders } from '../../common/folders.ts'
import { interfaceNamed } from '../../common/hostNetwork.ts'
import { linesForWitness } from '../../config/witnessLines.ts'
import { witnessAuthKeys } from '../../files/witnessKeys.ts'
import type { SetupAnswers } from './answers.ts'
import { filesFor, type Storage } from './files.ts'
import type { Machine } from './machine.ts'
import type { Network, Pair } from './networks.ts'
import { type PrepareFlags, planInstall } from './prepare.ts'
import { whyNoHeartbeats } from './probes.ts'
import { startStep } from './start.ts'
import { filesStep, type NewFile, printedLines, type Step } from './steps.ts'
import type { ProtectionLines } from './texts.ts'
import type { Pace } from './times.ts'
import { instanceFolders, listInstances, newInstance } from './witnessHost.ts'

type WitnessLink = NonNullable<ProtectionLines['witness']> & {
  /** The interface of the witness that has its address. */
  readonly ownDevice: string
  /** For this pair, if the host is the witness of others already. */
  readonly instance: string | undefined
}

/** Returns how the nodes reach the witness from `network`. */
export async function findWitnessLink(pair: Pair, network: Network, witness: Machine): Promise<WitnessLink> {
  const [own, other] = network
  if (pair.some(({ name }) => name === witness.name))
    throw failure`--witness: ${witness.name} is a node of the pair; name a third host`
  const route = await printedLines(witness.remote, 'ip -o route get "$1" || :', [own.address])
  const source = / src (\S+)/.exec(route[0] ?? '')?.[1]
  const theirs = witness.interfaces.flatMap(({ addresses }) => addresses).find(({ address }) => address === source)
  if (theirs === undefined)
    throw failure`${witness.name} has no route to ${own.address}, the address of ${pair[0].name}`
  // Both nodes read the ucast line to the witness.
  if (interfaceNamed(own.device, pair[1].interfaces)?.device !== other.device)
    throw failure`with a witness, the interface for heartbeats needs one name on both nodes, but it is ${own.device} on ${pair[0].name} and ${other.device} on ${pair[1].name}\nType on ${pair[1].name}: ip link property add dev ${other.device} altname ${own.device}\nAlternativeName= in systemd.link(5) keeps that name after a boot.`
  const taken = await listInstances(witness.remote)
  const instance =
    taken.length === 0
      ? undefined
      : newInstance(
          pair.map(({ name }) => name),
          taken,
        )
  // The instances for other clusters have the port, so the probe could not listen on it.
  if (instance === undefined) failIf(await whyNoHeartbeats([pair[0], witness], [own, theirs]))
  return { name: witness.name, device: own.device, address: theirs.address, ownDevice: theirs.device, instance }
}

/** ha.cf and a key of its own. The witness gets only its own link, with the name that it has for the interface. */
export function filesForWitness(
  pair: Pair,
  answers: SetupAnswers,
  [own, other]: Network,
  key: Buffer,
  storage: Storage,
  link: WitnessLink,
  pace?: Pace,
): NewFile[] {
  const { ownDevice: device, instance } = link
  const network: Network = [
    { ...own, device },
    { ...other, device },
  ]
  const protection = { ...storage.protection, witness: { ...link, device }, ...(instance && { watchdog: undefined }) }
  const { configDir } = instance === undefined ? usualFolders : instanceFolders(instance)
  const [haCf] = filesFor(pair, answers, [network], key, pace, { ...storage, protection })
  const authKeys = witnessAuthKeys({ send: 1, secrets: new Map([[1, key]]) }, link.name)
  return [
    { path: join(configDir, 'ha.cf'), text: linesForWitness(haCf!.text), mode: '644' },
    { path: join(configDir, 'authkeys'), text: authKeys, mode: '600' },
  ]
}

/** Returns the steps that give the witness Tandem and its files, and start it. */
export async function witnessSteps(
  here: Machine,
  witness: Machine,
  flags: PrepareFlags,
  files: () => readonly NewFile[],
  instance: string | undefined,
): Promise<Step[]> {
  const install = await planInstall(here, witness, flags, [])
  return [...install, await filesStep(witness, files), startStep(witness.remote, instance)]
}
