/**
 * Makes this host look switched off to the other nodes, with rules of nftables. The rules drop its heartbeats, and the three checks
 * that a node makes before it takes over (`network/questions.ts`): ARP probes, ping, and new connections to ssh.
 *
 * Nothing else is dropped: open ssh sessions and the replication of data go on, and this node still hears the others. So it does
 * not find them dead, and sees how they take over. Each rule depends on an element with a timeout, so the kernel ends the silence
 * even if tandemd has died.
 */
import { toInstall } from '../../system/installAdvice.ts'
import { sshPort } from '../../system/probe.ts'
import { findProgram, runBriefly } from '../../system/program.ts'

/** `add` before `delete`, because nft cannot delete a table that does not exist. */
const removal = ['inet', 'arp']
  .map(family => `add table ${family} tandem_drill\ndelete table ${family} tandem_drill\n`)
  .join('')

/** @param ports the UDP ports of the heartbeats. */
function rules(ports: readonly number[], forMs: number): string {
  const set = (name: string, type: string, elements: readonly (string | number)[]): string => {
    const expiring = [...new Set(elements)].map(element => `${element} timeout ${Math.ceil(forMs / 1000)}s`)
    return `set ${name} { type ${type}; flags timeout; elements = { ${expiring.join(', ')} }; }`
  }
  return `${removal}
    table inet tandem_drill {
      ${set('heartbeats', 'inet_service', ports)}
      ${set('logins', 'inet_service', [sshPort])}
      ${set('pings', 'icmp_type', ['echo-request'])}
      ${set('pings6', 'icmpv6_type', ['echo-request'])}
      chain output {
        type filter hook output priority -10;
        udp dport @heartbeats drop
      }
      chain input {
        type filter hook input priority -10;
        iif lo accept
        icmp type @pings drop
        icmpv6 type @pings6 drop
        tcp dport @logins tcp flags & (syn | ack) == syn drop
      }
    }
    table arp tandem_drill {
      ${set('probes', 'ipv4_addr', ['0.0.0.0'])}
      chain input {
        type filter hook input priority -10;
        arp saddr ip @probes drop
      }
    }\n`
}

/** Runs nft, which applies all of the text or nothing. Returns the reason if it has failed. */
async function nft(input: string, ...options: readonly string[]): Promise<string | undefined> {
  const program = findProgram('nft')
  if (program === undefined) return `the program nft is missing (to install it, type: ${toInstall('nftables')})`
  const { failure } = await runBriefly(program, [...options, '-f', '-'], { input, limitMs: 10_000 })
  return failure === undefined ? undefined : `nft has failed (${failure.split('\n')[0]})`
}

/** Why this host cannot go silent; undefined: it can. Changes nothing. */
export const whyNoSilence = (ports: readonly number[]) => nft(rules(ports, 1_000), '--check')
export const beginSilence = (ports: readonly number[], forMs: number) => nft(rules(ports, forMs))
export const endSilence = () => nft(removal)
