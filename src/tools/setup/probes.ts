/** Tries the network before Tandem is installed. On the other machine the probes use only what every system of its kind has. */

import { randomUUID } from 'node:crypto'
import { createSocket } from 'node:dgram'
import { allInOrder, Failure } from '../../common/failure.ts'
import { shellWord } from '../../common/shellWord.ts'
import { heartbeatPort } from '../../config/links.ts'
import { failureOf, notFinished, type Remote, type Result } from '../../remote/remote.ts'
import exchange from './exchange.pl' with { type: 'text' }
import type { Machine } from './machine.ts'
import type { Network, Pair, ServiceAddress } from './networks.ts'
import sendPacket from './sendPacket.pl' with { type: 'text' }
import { resultIfReached, type WhyNot } from './steps.ts'

/** Exit codes of the two ends of the exchange. */
const [heard, notHeard, cannotListen] = [0, 3, 4]

/** exchange.pl for a small RHEL, which has no Perl. It has Python, because dnf needs that. */
const exchangeInPython = `import socket, sys, time
own, other, port, token = sys.argv[1:]
family = socket.AF_INET6 if ":" in own else socket.AF_INET
listener, sender = (socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK) for _ in "12")
try: listener.bind((own, int(port)))
except OSError as error: print(error.strerror, file=sys.stderr); sys.exit(${cannotListen})
sender.bind((own, 0))
heard = False
for round in range(1, 31):
  try: sender.sendto(token.encode(), (other, int(port)))
  except OSError: pass
  time.sleep(0.2)
  try:
    while True: heard |= listener.recv(99) == token.encode()
  except BlockingIOError: pass
  if heard and round >= 5: break
sys.exit(${heard} if heard else ${notHeard})`

const exchangeInEither = `perl=$1 python=$2; shift 2
if perl -MIO::Socket::IP -e 1 2>/dev/null; then exec perl -e "$perl" "$@"; else exec python3 -c "$python" "$@"; fi`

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
  const program = ['sh', '-c', exchangeInEither, 'sh', exchange, exchangeInPython]
  const there = await remote.run([...program, theirs.address, mine.address, `${heartbeatPort}`, token])
  clearInterval(timer)
  for (const socket of [listener, sender]) socket.close()
  if (there.code === notFinished.lost) throw new Failure(failureOf(there))
  return [here, there]
}

/** Checks that UDP packets to the heartbeat port pass in both directions. */
export async function whyNoHeartbeats(pair: Pair, network: Network): Promise<WhyNot> {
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
  const texts = await Promise.all(deaf.map(({ machine, own, other }) => sayDeaf(machine, own, other)))
  return texts.join('\n') || undefined
}

/** Prints the zone of an interface if firewalld runs. */
const zoneOf = `systemctl -q is-active firewalld || exit
zone=$(firewall-cmd --get-zone-of-interface="$1") || zone=$(firewall-cmd --get-default-zone); echo "$zone"`

async function sayDeaf({ name, remote }: Machine, own: Network[number], other: string): Promise<string> {
  const zone = (await resultIfReached(remote, ['sh', '-c', zoneOf, 'sh', own.device])).stdout.trim()
  // With the port, because firewalld knows the service tandem only when the package is installed.
  const rule = `rule family=ipv${own.family} source address=${other} port port=${heartbeatPort} protocol=udp accept`
  const withFirewalld = [
    `Open that port in each firewall on the way. ${name} runs firewalld; type there:`,
    `  firewall-cmd --permanent --zone=${shellWord(zone)} --add-rich-rule='${rule}' && firewall-cmd --reload`,
  ]
  const without = [
    `Open that port in each firewall on the way. On ${name}, type one of these and make it permanent:`,
    `  ufw allow from ${other} to any port ${heartbeatPort} proto udp`,
    `  nft insert rule inet filter input udp dport ${heartbeatPort} accept`,
    `  ip${own.family === 6 ? '6' : ''}tables -I INPUT -s ${other} -p udp --dport ${heartbeatPort} -j ACCEPT`,
  ]
  const what = `heartbeats from ${other} do not reach ${name} on ${own.device}, UDP port ${heartbeatPort}`
  return [what, ...(zone === '' ? without : withFirewalld)].join('\n')
}

/** A packet to the address makes the kernel ask for its MAC address. A host answers that even if its firewall drops all. */
const neighbour = `ip neigh flush to "$1"
perl -e "$2" "$1"
sleep 2; ip neigh show to "$1"`

export async function whyNotUnused([here]: Pair, { address }: ServiceAddress): Promise<WhyNot> {
  const { stdout } = await resultIfReached(here.remote, ['sh', '-c', neighbour, 'sh', address, sendPacket])
  const mac = /lladdr (\S+)/.exec(stdout)?.[1]
  return mac && `another host has the address ${address} (its MAC address is ${mac}); write an unused address`
}

/** A machine without the program ping is not asked. A later step installs the program, and `tandem status` shows the result. */
export async function whyNoPing(pair: Pair, address: string): Promise<WhyNot> {
  const results = await allInOrder(
    pair.map(({ remote }) => resultIfReached(remote, ['ping', '-n', '-c1', '-w3', '--', address])),
  )
  const deaf = pair.find((_, at) => ![0, 127].includes(results[at]!.code))
  return deaf && `${address} does not answer a ping from ${deaf.name}; write a router that does, or none`
}

/** Where nothing listens yet, an open port refuses the connection. A firewall answers otherwise, or not at all. */
export async function whyPortIsClosed(pair: Pair, network: Network, port: number, user: string): Promise<WhyNot> {
  for (const [at, { remote, name }] of pair.entries()) {
    const [from, to] = [network[at]!.address, network[1 - at]!.address]
    const { code, stderr } = await resultIfReached(remote, ['bash', '-c', 'exec 3<>"/dev/tcp/$0/$1"', to, `${port}`], {
      timeoutMs: 8_000,
    })
    if (code !== 0 && !stderr.includes('Connection refused'))
      return `${name} does not reach TCP port ${port} of ${to}, which ${user} needs\nOpen that port for ${from} in the firewall of ${pair[1 - at]!.name}, and in each one on the way.`
  }
  return undefined
}
