/** Tries the network before Tandem is installed. On the other machine the probes use only perl-base, which every Debian has. */
import { randomUUID } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { heartbeatPort } from '../../config/links.ts'
import { failureOf, type Remote, type Result } from '../remote/remote.ts'
import type { Network, Pair, ServiceAddress } from './networks.ts'
import type { Problem } from './steps.ts'

/** Exit codes of the two ends of the exchange. */
const [heard, notHeard, cannotListen] = [0, 3, 4]

/**
 * The end on the other machine. It listens on the heartbeat port, and sends to ours until it has heard us, or for 6 s. Both ends
 * send from another port, because a firewall would otherwise let in the packets of the other end as replies.
 */
const exchange = `use IO::Socket::IP; my ($own, $other, $port, $token) = @ARGV;
my $in = IO::Socket::IP->new(Proto => "udp", LocalHost => $own, LocalPort => $port) or do { warn "$!\\n"; exit ${cannotListen} };
my $out = IO::Socket::IP->new(Proto => "udp", LocalHost => $own, PeerHost => $other, PeerPort => $port) or die "$!\\n";
my $heard = 0;
for my $round (1 .. 30) {
  $out->send($token);
  select undef, undef, undef, 0.2;
  while (defined $in->recv(my $got, 99, Socket::MSG_DONTWAIT())) { $heard = 1 if $got eq $token }
  last if $heard && $round >= 5;
}
exit($heard ? ${heard} : ${notHeard})`

/** Returns the results of this host and of the other machine. This end runs as long as that one, which may be slow to start. */
async function exchangeWith(remote: Remote, [mine, theirs]: Network): Promise<readonly [Result, Result]> {
  const token = randomUUID()
  const [listener, sender] = [createSocket(`udp${mine.family}`), createSocket(`udp${mine.family}`)]
  let here: Result = { code: notHeard, stdout: '', stderr: '' }
  listener.on('error', ({ message }) => {
    here = { ...here, code: cannotListen, stderr: message }
  })
  listener.on('message', data => {
    if (data.toString() === token) here = { ...here, code: heard }
  })
  listener.bind(heartbeatPort, mine.address)
  sender.on('error', () => {}).bind(0, mine.address)
  const timer = setInterval(() => sender.send(token, heartbeatPort, theirs.address, () => {}), 200)
  const there = await remote.run(['perl', '-e', exchange, theirs.address, mine.address, `${heartbeatPort}`, token])
  clearInterval(timer)
  for (const socket of [listener, sender]) socket.close()
  return [here, there]
}

/** Checks that UDP packets to the heartbeat port pass in both directions. */
export async function whyNoHeartbeats(pair: Pair, network: Network): Promise<Problem> {
  const results = (await exchangeWith(pair[1].remote, network)).map((result, at) => ({
    machine: pair[at]!,
    own: network[at]!,
    other: network[1 - at]!.address,
    result,
  }))
  const broken = results.find(({ result }) => result.code !== heard && result.code !== notHeard)
  if (broken)
    return `${broken.machine.name} cannot use UDP port ${heartbeatPort}: ${failureOf(broken.result)}\nTo see which program has it, type on ${broken.machine.name}: ss -ulpn sport = ${heartbeatPort}`
  const deaf = results.filter(({ result }) => result.code === notHeard)
  const sayDeaf = ({ machine: { name }, own, other }: (typeof results)[number]): string =>
    [
      `heartbeats from ${other} do not reach ${name} on ${own.device}, UDP port ${heartbeatPort}`,
      `Open that port in each firewall on the way. On ${name}, type one of these and make it permanent:`,
      `  ufw allow from ${other} to any port ${heartbeatPort} proto udp`,
      `  nft insert rule inet filter input udp dport ${heartbeatPort} accept`,
      `  ip${own.family === 6 ? '6' : ''}tables -I INPUT -s ${other} -p udp --dport ${heartbeatPort} -j ACCEPT`,
    ].join('\n')
  return deaf.map(sayDeaf).join('\n') || undefined
}

/** A packet to the address makes the kernel ask for its MAC address. A host answers that even if its firewall drops all. */
const neighbour = `ip neigh flush to "$1"
perl -MIO::Socket::IP -e 'IO::Socket::IP->new(Proto => "udp", PeerHost => $ARGV[0], PeerPort => 9)->send(".")' "$1"
sleep 2; ip neigh show to "$1"`

export async function whyNotUnused([here]: Pair, { address }: ServiceAddress): Promise<Problem> {
  const { stdout } = await here.remote.run(['sh', '-c', neighbour, 'sh', address])
  const mac = /lladdr (\S+)/.exec(stdout)?.[1]
  return mac && `another host has the address ${address} (its MAC address is ${mac}); write an unused address`
}

/** A machine without the program ping is not asked. The package brings the program, and `tandem status` shows the result. */
export async function whyNoPing(pair: Pair, address: string): Promise<Problem> {
  const results = await Promise.all(pair.map(({ remote }) => remote.run(['ping', '-n', '-c1', '-w3', '--', address])))
  const deaf = pair.find((_, at) => ![0, 127].includes(results[at]!.code))
  return deaf && `${address} does not answer a ping from ${deaf.name}; write a router that does, or none`
}
