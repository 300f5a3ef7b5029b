/** Makes a third host the witness of the new pair. */
import { interfaceNamed } from '../../common/hostNetwork.ts'
import type { Machine } from './machine.ts'
import type { Network, Pair } from './networks.ts'
import { type PrepareFlags, planInstall } from './prepare.ts'
import { whyNoHeartbeats } from './probes.ts'
import { startStep } from './start.ts'
import { filesStep, type NewFile, printedLines, type Step } from './steps.ts'
import type { ProtectionLines } from './texts.ts'

/** Returns how the nodes reach the witness from `network`, or the problem. */
export async function findWitnessLink(
  pair: Pair,
  network: Network,
  witness: Machine,
): Promise<NonNullable<ProtectionLines['witness']> | string> {
  const [own, other] = network
  if (pair.some(({ name }) => name === witness.name))
    return `--witness: ${witness.name} is a node of the pair; name a third host`
  const route = await printedLines(witness.remote, 'ip -o route get "$1"', [own.address])
  const source = typeof route === 'string' ? undefined : / src (\S+)/.exec(route[0] ?? '')?.[1]
  const theirs = witness.interfaces.flatMap(({ addresses }) => addresses).find(({ address }) => address === source)
  if (theirs === undefined) return `${witness.name} has no route to ${own.address}, the address of ${pair[0].name}`
  // All three hosts read the same ucast lines.
  for (const [{ name, interfaces }, { device }] of [
    [pair[1], other],
    [witness, theirs],
  ] as const)
    if (interfaceNamed(own.device, interfaces)?.device !== device)
      return `with a witness, the interface for heartbeats needs one name on all hosts, but it is ${own.device} on ${pair[0].name} and ${device} on ${name}\nType on ${name}: ip link property add dev ${device} altname ${own.device}\nAlternativeName= in systemd.link(5) keeps that name after a boot.`
  return (
    (await whyNoHeartbeats([pair[0], witness], [own, theirs])) ?? {
      name: witness.name,
      device: own.device,
      address: theirs.address,
    }
  )
}

/** Returns the steps that give the witness Tandem, ha.cf and the key, and start it; or the problem. */
export async function witnessSteps(
  here: Machine,
  witness: Machine,
  flags: PrepareFlags,
  files: readonly NewFile[],
): Promise<Step[] | string> {
  const install = await planInstall(here, witness, flags, [])
  if (typeof install === 'string') return install
  const write = await filesStep(witness, () => files.filter(({ path }) => /\/(ha\.cf|authkeys)$/.test(path)))
  if (typeof write === 'string') return write
  return [...install, write, { ...startStep(witness.remote), undoScript: 'systemctl -q disable --now tandemd' }]
}
