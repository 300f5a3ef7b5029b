/** Upgrades one node after the other to the next version, and tries to go back. The client must not lose answers. */
import { stateFormat, wireFormat } from '../nextVersion.mjs'

/** Prints the protocol versions in the heartbeats of both nodes during three seconds. */
const listener = `use Socket; socket(S, AF_INET, SOCK_DGRAM, 0); bind(S, sockaddr_in(694, INADDR_ANY)) or die "$!"; my %last;
alarm 3; $SIG{ALRM} = sub { print join ", ", map { "$_ reads " . ($last{$_} >> 4) . " writes " . $last{$_} % 16 } sort keys %last; exit };
while (1) { my $from = recv(S, my $b, 2000, 0); $last{inet_ntoa((sockaddr_in($from))[1])} = ord substr $b, 3, 1 }`

/** `guests` comes from openGuests, `scene` from test/install/deb.suite.mjs. */
export async function upgrading(guests, scene) {
  const { sh, pid, until, status, bothUp, uninterrupted, run, program, must } = guests
  const { check, deb, former, next } = scene
  const protocol = async () => run(program, ['net', 'perl', '-e', listener]).trim()
  const { now: older, next: newer } = wireFormat
  for (const [node, spoken] of [
    ['beta', `10.77.0.1 reads ${older} writes ${older}, 10.77.0.2 reads ${newer} writes ${older}`],
    ['alpha', `10.77.0.1 reads ${newer} writes ${newer}, 10.77.0.2 reads ${newer} writes ${newer}`],
  ])
    await check(`upgrade of ${node} does not interrupt the service`, () =>
      uninterrupted('alpha', async () => {
        const [daemon, beat] = [await pid(node, 'tandemd'), await pid(node, 'tandem-beat')]
        const lease = await pid(node, 'tandem-lease')
        const text = await sh(node, `dpkg -i ${deb}`)
        must(/systemctl restart tandemd && systemctl restart tandem-beat/.test(text), text)
        must(
          (await pid(node, 'tandemd')) === daemon && (await pid(node, 'tandem-beat')) === beat,
          'the package restarted it',
        )
        await sh(node, 'systemctl restart tandemd && systemctl restart tandem-beat')
        await until('a new tandem-lease', async () => (await pid(node, 'tandem-lease')) !== lease || 'the old one')
        const { version } = await status(node)
        must(version === next, `it runs ${version}`)
        const kept = JSON.parse(await sh(node, 'cat /var/lib/tandem/state.json'))
        must((await protocol()) === spoken, `protocol versions: ${await protocol()} instead of ${spoken}`)
        must(
          kept.version === stateFormat.next && kept.generation > 1,
          `the state was not read or not saved: ${JSON.stringify(kept)}`,
        )
      }),
    )
  await check('an old version that cannot read the state does not start, and does not change the state', () =>
    uninterrupted('alpha', async () => {
      const kept = async () => JSON.parse(await sh('beta', 'cat /var/lib/tandem/state.json'))
      const before = await kept()
      await sh('beta', `dpkg -i ${former}; systemctl --no-block restart tandemd`)
      await until('the reason in the log', async () => {
        const log = await sh('beta', 'journalctl -u tandemd --no-pager -o cat --since=-20s')
        const reason = `has format version ${stateFormat.next}, but this tandem reads only versions up to ${stateFormat.now}`
        return new RegExp(`not started: .*state\\.json ${reason}: install the later tandem`).test(log) || log
      })
      await sh('beta', `dpkg -i ${deb}; systemctl restart tandemd tandem-beat`)
      await until('beta up', bothUp('beta'))
      const { version, generation, epochCeiling } = await kept()
      const isContinued = generation > before.generation && epochCeiling >= before.epochCeiling
      must(
        version === before.version && isContinued,
        `the state was overwritten: version ${version}, generation ${generation}, ceiling ${epochCeiling}`,
      )
    }),
  )
}
