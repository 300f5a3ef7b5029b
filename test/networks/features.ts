/** What the generated networks must contain, and the seeds of the short form, which contain all of it. */
import { filesOf } from './files.ts'
import { hasCable, hasPoorPing, isOrdinary, type Network, type ServiceAddress } from './generate.ts'

type Feature = (network: Network) => boolean

const address =
  (matches: (one: ServiceAddress) => boolean): Feature =>
  ({ groups }) =>
    groups.some(({ addresses }) => addresses.some(matches))
const link =
  (kind: string): Feature =>
  ({ links }) =>
    links.some(one => one.kind === kind)
const hasScript: Feature = ({ groups }) => groups.some(group => group.hasScript)
const differs: Feature = ({ interfaces }) => interfaces.n1.lan !== interfaces.n2.lan
const sharesFile: Feature = network => network.ucastLines === 'both' && link('ucast')(network)

/** Without a ping line a node takes over without a probe, so many traps need one. */
const probed =
  (...all: readonly Feature[]): Feature =>
  network =>
    network.hasPing && all.every(feature => feature(network))
const ordinary = (...all: readonly Feature[]): Feature => probed(isOrdinary, ...all)

export const features: Readonly<Record<string, Feature>> = {
  'the own address on a direct cable, in the first ucast line': ordinary(
    hasScript,
    ({ hosts }) => hosts === 'lan',
    network => /^ucast \S+ 10\.1\.0\./.test(filesOf(network, 'n1')['ha.cf'].match(/^ucast.*/m)?.[0] ?? ''),
    sharesFile,
  ),
  'only an address outside the subnets, without an interface': ordinary(({ groups }) =>
    groups.every(({ addresses }) => addresses.every(one => one.kind === 'outside' && one.names === 'nothing')),
  ),
  'one ha.cf for interfaces with different names': ordinary(differs, sharesFile, network => !network.usesAltnames),
  'a router that answers ARP between isolated ports': probed(
    ({ router, hosts }) => router === 'isolating' && hosts === 'lan',
    address(({ kind, address }) => kind === 'subnet' && address.startsWith('10.')),
  ),
  'the own public address behind NAT, in a ucast line': probed(
    ({ router }) => router === 'nat',
    sharesFile,
    hasScript,
    network => !hasCable(network) && network.hosts !== 'lan',
  ),
  'a peer without a name in /etc/hosts or a ucast line': ordinary(
    hasScript,
    ({ hosts, links }) => hosts === 'none' && links.every(({ kind }) => !kind.startsWith('ucast')),
  ),
  'alternative names': ordinary(({ usesAltnames }) => usesAltnames),
  'an own address with a label': ordinary(({ own }) => own === 'label'),
  'an own address with /32': ordinary(({ own }) => own === 'single'),
  'an own address on lo': ordinary(({ hosts }) => hosts === 'lo'),
  'a service address on lo': ordinary(address(({ kind }) => kind === 'lo')),
  'a service address behind a load balancer': ordinary(address(({ kind }) => kind === 'balanced')),
  'a service address in a foreign subnet': ordinary(address(({ kind }) => kind === 'foreign')),
  'a service address with a label': address(({ names }) => names === 'label'),
  'IPv6 only': ordinary(({ families }) => families === 'ipv6'),
  'a bridge': ({ stack }) => stack === 'bridge',
  'a VLAN': ({ stack }) => stack === 'vlan',
  'a macvlan': ({ stack }) => stack === 'macvlan',
  bcast: link('bcast'),
  mcast: link('mcast'),
  'no ping line': ({ hasPing }) => !hasPing,
  'a group without a script': ({ groups }) => groups.some(group => !group.hasScript),
  'a router with a ping node only outside, and heartbeats only inside': probed(
    ({ pingSides }) => pingSides.join() === 'wan',
    ({ links }) => links.every(({ over }) => over === 'lan'),
  ),
  'a limited ping node at deadtime 1': probed(
    network => network.isFast && network.manner === 'limited' && !hasPoorPing(network),
  ),
  'a lossy ping node at deadtime 1': probed(({ isFast, manner }) => isFast && manner === 'lossy'),
  'a ping node that is too poor': hasPoorPing,
  'a large rule set at deadtime 1': ({ isFast, hasLargeRuleSet }) => isFast && hasLargeRuleSet,
  'a slow name server, and no names in /etc/hosts': probed(
    ({ hasSlowNameServer, hosts }) => hasSlowNameServer && hosts === 'none',
  ),
  'the longer times': ({ isFast }) => !isFast,
  ...Object.fromEntries(
    ['rename', 'bridge', 'anew', 'renumber'].map(act => [
      `the change: ${act}`,
      ({ change }: Network) => change?.act === act,
    ]),
  ),
  'a flaw from the start': ({ flaw }) => flaw !== undefined,
  'two groups': ({ groups }) => groups.length === 2,
}

export const shortSeeds: readonly number[] = [3, 4, 5, 33, 46, 81, 365, 1094, 1425, 2327]
