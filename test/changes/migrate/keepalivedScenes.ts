/** The tests of `tandem migrate` with keepalived, for hosts with systemd and without. `TANDEM_SHOW=1` prints the output of each command. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { pick, randomFor } from '../../../src/forecast/hosts/random.ts'
import type { Status } from '../../../src/protocol/status.ts'
import { wayBackByHand } from '../../../src/system/otherManagers.ts'
import { until } from '../../hosts/shell.ts'
import { chosen, needs, needsNow } from '../../needs.ts'
import { rounds } from '../../size.ts'
import {
  type KeepalivedPair,
  type Layout,
  layouts,
  onBoth,
  openPair,
  put,
  type Side,
  type Site,
  sides,
} from './keepalived.ts'

type Manager = 'Tandem' | 'keepalived'
const other = (side: Side): Side => (side === 0 ? 1 : 0)
const commandTo = { Tandem: 'migrate --yes', keepalived: 'migrate --back --yes' } as const
const long = needs('long form')

/** The points at which a fault comes: the orders of each way. */
const points = [
  ...['prepare', 'end-keepalived', 'start-tandem', 'verify', 'set-times', 'finish'].map(step => ({
    to: 'Tandem' as const,
    step,
  })),
  ...['prepare', 'stand-in', 'resume-keepalived', 'finish'].map(step => ({ to: 'keepalived' as const, step })),
]

/** @param open makes the hosts, and returns them with the function that removes them. */
export function keepalivedScenes(open: () => Promise<readonly [Site, () => Promise<void>]>): void {
  let site: Site
  let pair: KeepalivedPair
  let closeSite: (() => Promise<void>) | undefined
  /** The addresses as keepalived itself has added them. */
  let ownForms: readonly (readonly string[])[] = []
  /** Undefined before the first test, and after one that has failed. */
  let state: { readonly layout: Layout; manager?: Manager } | undefined
  const totals = new Map<string, { runs: number; probes: number }>()

  beforeAll(async () => {
    ;[site, closeSite] = await open()
    pair = await openPair(site)
  }, 900_000)

  afterAll(async () => {
    for (const [name, { runs, probes }] of totals)
      process.stdout.write(`${name}: ${runs} runs, ${probes} probes, all answered by the holder\n`)
    pair?.close()
    await closeSite?.()
  }, 300_000)

  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      state = undefined
      const logs = site.hasSystemd
        ? 'journalctl -n 50 -o short-precise -u "tandem*" -u keepalived | cut -c8-220'
        : 'grep -v debug: /var/log/tandemd.log | tail -n 30'
      for (const side of sides)
        console.error(
          `--- ${site.names[side]}\n${await site.sh(side, `(tail -n 15 /run/typed.out; tail -n 20 /var/log/tandem-migrate.log; ${logs}; ip -br addr) 2>&1 || :`)}`,
        )
    }, 60_000),
  )

  const untilHelpersEnd = () =>
    until(
      'the end of the helpers',
      300_000,
      async () => (await onBoth(site, 'pgrep -f "[m]igrate-node serve" || :')).join('') === '',
      500,
    )

  /** Brings the pair to the manager that `to` replaces. It goes on with the pair of the last test, if it can. */
  async function before(to: Manager, layout: Layout): Promise<void> {
    await onBoth(site, 'rm -f /usr/local/sbin/perl; nft delete table inet test 2>/dev/null || :')
    await untilHelpersEnd()
    if (state?.layout !== layout || state.manager === undefined) {
      await pair.begin(layout)
      ownForms = await Promise.all(sides.map(pair.formsOn))
      state = { layout, manager: 'keepalived' }
    }
    if (state.manager === to) {
      const from = to === 'Tandem' ? 'keepalived' : 'Tandem'
      await change(from, 0)
      await expectUndisturbed(`to ${from}`)
    }
    await onBoth(site, ': >/run/notified')
  }

  async function expectUndisturbed(name: string): Promise<void> {
    const { probes, ...faults } = await pair.seen()
    expect(faults).toEqual({ lost: {}, strangers: [] })
    const before = totals.get(name) ?? { runs: 0, probes: 0 }
    totals.set(name, { runs: before.runs + 1, probes: before.probes + probes })
  }

  /** The programs that run, those that start at boot, and all that a change might leave behind. */
  async function traces(side: Side): Promise<readonly string[]> {
    const atBoot = site.hasSystemd
      ? 'for one in keepalived tandemd; do systemctl -q is-enabled $one && echo "boot $one"; done; systemctl --failed --plain --no-legend "tandem*" keepalived.service'
      : 'ls /etc/rc2.d | grep -q "^S.*keepalived" && echo "boot keepalived"'
    const script = `set +e; pgrep -x keepalived >/dev/null && echo keepalived
      for one in tandemd tandem-beat; do pgrep -f "^([^ ]*node .*/)?$one(.cjs|$| )" >/dev/null && echo $one; done
      ${atBoot}; nft list tables | grep tandem; grep -sh migrate /etc/ha.d/ha.cf /etc/keepalived/keepalived.conf
      ls -d /run/systemd/system/*/zz-tandem* /etc/keepalived/.*.real /tmp/keepalived*.data 2>/dev/null; :`
    return (await site.sh(side, script)).split('\n').filter(Boolean)
  }

  async function expectOnly(manager: Manager): Promise<void> {
    await untilHelpersEnd()
    state!.manager = manager
    for (const side of sides) {
      if (manager === 'keepalived') {
        expect(await traces(side)).toEqual(['keepalived', 'boot keepalived'])
        expect(await pair.formsOn(side)).toEqual(ownForms[side])
        continue
      }
      let status: Status | undefined
      const isWell = async () => {
        status = JSON.parse(await site.sh(side, 'tandem status --json || :')) as Status
        return (
          status.groups.every(({ takeover }) => takeover?.promised) &&
          status.problems.every(({ code }) => code === 'LATE')
        )
      }
      await until('a promised take-over', 30_000, isWell, 500).catch(() => expect(status).toBe('well'))
      expect([status?.timing.deadtimeS, status?.lease.kind]).toEqual([1, 'exact'])
      // The exact lease needs the priority of tandemd, which counts only with that of its session.
      const weight = 'cat /proc/$(pgrep -of "^[^ ]*node .*tandemd.cjs")/autogroup 2>/dev/null || echo nice -10'
      expect(await site.sh(side, weight)).toContain('nice -10')
      const found = (await traces(side)).filter(line => !line.startsWith('table'))
      expect(found).toEqual(['tandemd', 'tandem-beat', ...(site.hasSystemd ? ['boot tandemd'] : [])])
    }
  }

  async function change(to: Manager, side: Side): Promise<string> {
    const { code, output } = await pair.tandem(side, commandTo[to])
    expect(code, output).toBe(0)
    await expectOnly(to)
    return output
  }

  /** Runs `script` on the node in place of passing it this order, once. In the script, `pass` passes the order. */
  const intercept = (side: Side, step: string, script: string) =>
    put(
      site,
      side,
      '/usr/local/sbin/perl',
      `#!/bin/bash
[[ $3 = */migrate.sock ]] || exec /usr/bin/perl "$@"
read -r order; args=("$@")
pass() { /usr/bin/perl "\${args[@]}" <<<"$order"; }
if [[ $order = *'"${step}"'* ]]; then rm "$0"; ${script}; else pass; fi
`,
      '755',
    )
  const wasIntercepted = (side: Side) => site.sh(side, 'test ! -e /usr/local/sbin/perl')
  const session = '$(pgrep -f "^sshd(-session)?: root")'

  test('one command changes to Tandem, a drill passes, and one command goes back; then keepalived owns the addresses', async () => {
    await before('Tandem', 'one instance')
    const output = await change('Tandem', 0)
    expect(output).toMatch(/type: tandem drill ?$/)
    expect(output).not.toContain('cret')
    await expectUndisturbed('to Tandem')
    expect(await site.sh(0, 'cat /run/notified')).toBe('')
    const keys = await onBoth(site, 'stat -c %a /etc/ha.d/authkeys; cat /etc/ha.d/authkeys')
    expect(keys).toEqual([expect.stringMatching(/^600\nauth 1\n1 sha256 \w{64}/), keys[0]])
    expect(await pair.tandem(1, commandTo.Tandem)).toEqual({
      code: 0,
      output: expect.stringContaining('Tandem already runs'),
    })
    expect(await pair.tandem(0, 'drill --yes')).toEqual({ code: 0, output: expect.stringContaining('drill passed') })
    await expectOnly('Tandem')
    await pair.seen()

    await onBoth(site, ': >/run/notified')
    await change('keepalived', 1)
    await expectUndisturbed('to keepalived')
    expect(await onBoth(site, 'cat /run/notified')).toEqual(['', ''])
    state = undefined
    await pair.stopKeepalived(0)
    await until('the fail-over', 30_000, async () => (await pair.formsOn(1)).length === ownForms[0]!.length, 200)
    expect(await pair.formsOn(0)).toEqual([])
  })

  const all = Object.keys(layouts) as Layout[]
  const count = rounds({ short: 0, long: 21 })
  for (let round = 0; round < count; round++) {
    const [layout, side] = [all[Math.floor((round * all.length) / count)]!, (round % 2) as Side]
    test(`round ${round + 1}, ${layout}: no probe is lost, there and back`, async () => {
      await before('Tandem', layout)
      for (const to of ['Tandem', 'keepalived'] as const) {
        await change(to, side)
        await expectUndisturbed(`to ${to}`)
      }
      expect((await onBoth(site, 'cat /run/notified')).join()).not.toMatch(/MASTER|FAULT/)
    })
  }

  /** The start of the manager that does not run is refused, says why, and disturbs no client. */
  async function startOther(manager: Manager, side: Side): Promise<void> {
    const unit = manager === 'Tandem' ? 'keepalived' : 'tandemd'
    const start = `systemctl restart ${unit}; sleep 1; journalctl -n 20 -u ${unit}; systemctl reset-failed ${unit}`
    if (manager === 'keepalived') expect((await pair.tandem(side, 'status')).output).toContain('type: tandem migrate')
    if (manager === 'keepalived' && !site.hasSystemd) return
    const said = await site.sh(side, `set +e; ${site.hasSystemd ? start : '/etc/init.d/keepalived restart'}; :`)
    expect(said).toMatch(/not started: .*type: tandem migrate/s)
    await expectOnly(manager)
  }

  const orders = rounds({ short: 1, long: 20 })
  test(`${orders} random orders of changes, failed changes and starts of the other manager, with a slow tandemd`, async () => {
    const tandemd = '/usr/lib/tandem/bin/tandemd'
    const random = randomFor(1, 'orders')
    await before('keepalived', 'one instance')
    await onBoth(site, `cp -p ${tandemd} /run/tandemd.real; sed -i '1a sleep 2' ${tandemd}`)
    try {
      for (let order = 0; order < orders; order++) {
        const drawn = Array.from({ length: 3 }, () => pick(random, ['change', 'change', 'fail', 'start']))
        for (const step of order === 0 ? ['start', 'change', 'start', 'change'] : drawn) {
          const [manager, side] = [state!.manager!, pick(random, sides)]
          const to = manager === 'Tandem' ? 'keepalived' : 'Tandem'
          if (step === 'start') await startOther(manager, side)
          else if (step === 'change') await change(to, side)
          else {
            await intercept(
              side,
              to === 'Tandem' ? 'start-tandem' : 'stand-in',
              `pass | sed 's/^{/{"failure":"no luck",/'`,
            )
            const { code, output } = await pair.tandem(side, commandTo[to])
            await expectOnly(code === 0 ? to : (/(Tandem|keepalived) serves the addresses/.exec(output)![1] as Manager))
          }
          await expectUndisturbed('random orders')
        }
      }
    } finally {
      await onBoth(site, `cat /run/tandemd.real >${tandemd}`)
    }
  }, 7_200_000)

  test('the way back by hand works without the other node', async context => {
    needsNow(context, chosen(site.hasSystemd)) // the advice is for systemd
    await before('keepalived', 'one instance')
    state = undefined
    await site.sh(0, 'systemctl -q disable --now tandemd')
    await site.sh(1, wayBackByHand)
    const isServed = async () => (await pair.formsOn(1)).join() === ownForms[0]!.join()
    await until('the addresses of keepalived', 30_000, isServed, 200)
    await site.sh(0, 'systemctl start keepalived')
  })

  test('refuses, and changes nothing', long, async () => {
    await before('Tandem', 'one instance')
    const conf = '/etc/keepalived/conf.d/vrrp.conf'
    const stopper = `printf '#!/bin/sh\\ntouch /run/ran\\nsystemctl stop keepalived\\n' >/etc/keepalived/stop.sh; chmod +x /etc/keepalived/stop.sh`
    const closed = `nft 'add table inet test; add chain inet test in { type filter hook input priority 0; }; add rule inet test in udp dport 694 drop'`
    const mistakes = [
      [`sed -i 's/priority 100/priority 9/' ${conf}`, 'runs with the priority 100, but the file has 9'],
      [`sed -i 's/10.77.0.141/10.77.0.142/' ${conf}`, 'runs with the addresses'],
      [`${stopper}; sed -i 's,script ".*",script /etc/keepalived/stop.sh,' ${conf}`, 'stops keepalived'],
      [`sed -i 's,! -e /run/sick,-e /run/sick,' ${conf}`, `fails on ${site.names[0]}`],
      [`sed -i 's,advert_int 1,virtual_routes {\\n10.9.0.0/24 dev eth0\\n},' ${conf}`, 'not carried over'],
      ['touch /etc/ha.d/resource.d/notify', 'in place of the built-in agent notify::'],
      ['touch /etc/ha.d/resource.d/healthy', 'in place of the built-in agent healthy::'],
      [closed, 'UDP port 694'],
    ] as const
    await onBoth(site, `cp ${conf} /run/vrrp.conf; mkdir -p /etc/ha.d/resource.d; rm -f /etc/ha.d/ha.cf`)
    for (const [make, text] of mistakes) {
      await onBoth(site, make)
      expect(await pair.tandem(0, commandTo.Tandem)).toEqual({ code: 4, output: expect.stringContaining(text) })
      await onBoth(
        site,
        `cp /run/vrrp.conf ${conf}; rm -f /etc/ha.d/resource.d/notify /etc/ha.d/resource.d/healthy; nft delete table inet test 2>/dev/null || :`,
      )
    }
    expect(await pair.tandem(0, 'migrate')).toEqual({
      code: 4,
      output: expect.stringContaining('type: tandem migrate --yes'),
    })
    expect((await pair.tandem(1, 'migrate --dry-run --yes')).code).toBe(0)
    await onBoth(site, 'test ! -e /etc/ha.d/ha.cf && test ! -e /run/ran')
    await expectOnly('keepalived')
    await expectUndisturbed('refused')

    await change('Tandem', 0)
    const additions = [
      ['haresources', `${site.names[0]} 10.77.0.199/24/eth0`, 'haresources has 10.77.0.199/24/eth0'],
      ['ha.cf', site.names.map(name => `fence ${name} /bin/true plug=${name}`).join('\\n'), 'fence lines'],
    ] as const
    for (const [file, line, text] of additions) {
      await site.sh(1, `cp /etc/ha.d/${file} /run/before; printf '${line}\\n' >>/etc/ha.d/${file}`)
      expect(await pair.tandem(0, commandTo.keepalived)).toEqual({ code: 4, output: expect.stringContaining(text) })
      await site.sh(1, `cp /run/before /etc/ha.d/${file}`)
    }
    await expectUndisturbed('refused')
  })

  test('keepalived goes on with virtual_server alone, until the way back', long, async () => {
    await before('Tandem', 'one instance')
    state = undefined
    // Without real servers, so that the kernel needs no IPVS.
    const add = "printf 'virtual_server 10.77.0.100 80 {\\nprotocol TCP\\n}\\n' >>/etc/keepalived/keepalived.conf"
    await onBoth(site, `${add}; kill -HUP $(cat /run/keepalived.pid)`)
    const starts = site.hasSystemd
      ? 'systemctl is-enabled keepalived; systemctl cat keepalived'
      : 'ls /etc/rc2.d; cat /etc/default/keepalived'
    for (const to of ['Tandem', 'keepalived'] as const) {
      const { code, output } = await pair.tandem(0, commandTo[to])
      expect(code, output).toBe(0)
      for (const side of sides) {
        const [now, later] = [await site.sh(side, 'pgrep -aox keepalived'), await site.sh(side, starts)]
        expect([now, later].map(text => text.includes('--check'))).toEqual([to === 'Tandem', to === 'Tandem'])
        expect(later).toMatch(/^(enabled|S\d+keepalived)$/m)
      }
      await expectUndisturbed('virtual_server')
    }
    expect(await site.sh(0, 'cat /etc/ha.d/haresources')).toContain('healthy::keepalived')
    expect(await Promise.all(sides.map(pair.formsOn))).toEqual(ownForms)
  })

  describe('a fault', long, () => {
    const layout: Layout = 'an instance on each node'

    // The first change brings Tandem to the second node, on which half of these tests type their command.
    beforeAll(async () => {
      if (state === undefined) await before('keepalived', layout)
    }, 600_000)

    /** The command has said which program serves, and both nodes come to that one. */
    async function expectTruth(
      to: Manager,
      { code, output }: { code: number; output: string },
      name: string,
    ): Promise<void> {
      const said =
        code === 0
          ? to
          : (/(Tandem|keepalived) serves the addresses.* type again: tandem migrate/.exec(output)?.[1] as
              | Manager
              | undefined)
      expect([code < 2, said], output).toEqual([true, expect.any(String)])
      await expectOnly(said!)
      await expectUndisturbed(name)
    }

    for (const [at, { to, step }] of points.entries()) {
      const side = (at % 2) as Side
      test(`Ctrl-C, a lost terminal and a lost answer at ${step}, on the way to ${to}`, async () => {
        await before(to, layout)
        await intercept(side, step, 'kill -INT $(</run/migrate.pid); kill -HUP $(</run/migrate.pid); pass')
        await intercept(other(side), step, `pass >/dev/null; kill ${session}`)
        const ran = await pair.tandem(side, commandTo[to])
        await Promise.all(sides.map(wasIntercepted))
        expect(ran.code).toBe(['prepare', 'stand-in'].includes(step) ? 1 : 0)
        await expectTruth(to, ran, 'Ctrl-C')
      })

      for (const on of sides) {
        test(`${step} fails on node ${on + 1}, on the way to ${to}`, async () => {
          await before(to, layout)
          await intercept(on, step, `pass | sed 's/^{/{"failure":"no luck",/'`)
          const ran = await pair.tandem(side, commandTo[to])
          await wasIntercepted(on)
          await expectTruth(to, ran, 'a failing step')
        })

        test(`the login to node ${on + 1} is lost for good at ${step}, on the way to ${to}`, async () => {
          await before(to, layout)
          const refuse = `nft 'add table inet test; add chain inet test in { type filter hook input priority 0; }; add rule inet test in tcp dport 22 reject'`
          await intercept(on, step, `${(at + on) % 2 === 0 ? 'pass >/dev/null; ' : ''}${refuse}; kill ${session}`)
          const ran = await pair.tandem(other(on), commandTo[to])
          await wasIntercepted(on)
          await expectTruth(to, ran, 'a lost login')
        })
      }
    }

    /** Runs `use` while the program ends at once with the exit code 6. */
    async function whileBroken<T>(side: Side, path: string, use: () => Promise<T>): Promise<T> {
      await site.sh(side, `mv ${path} ${path}.real; printf '#!/bin/sh\\nexit 6\\n' >${path}; chmod +x ${path}`)
      return use().finally(() => site.sh(side, `mv ${path}.real ${path}`))
    }

    for (const side of sides) {
      test(`tandemd does not start on node ${side + 1}: keepalived comes back`, async () => {
        await before('Tandem', layout)
        const ran = await whileBroken(side, '/usr/lib/tandem/bin/tandemd', () => pair.tandem(0, commandTo.Tandem))
        expect(ran.output).toContain('keepalived serves')
        await expectTruth('Tandem', ran, 'a broken program')
      })

      test(`keepalived does not start on node ${side + 1}: Tandem stays`, async () => {
        await before('keepalived', layout)
        const ran = await whileBroken(side, '/usr/sbin/keepalived', () => pair.tandem(0, commandTo.keepalived))
        expect(ran.output).toContain('Tandem serves')
        await expectTruth('keepalived', ran, 'a broken program')
      })
    }

    test('the heartbeats do not pass after all: keepalived comes back', async () => {
      await before('Tandem', layout)
      await intercept(
        0,
        'prepare',
        `nft 'add table inet test; add chain inet test in { type filter hook input priority 0; }; add rule inet test in udp dport 694 drop'; pass`,
      )
      const ran = await pair.tandem(0, commandTo.Tandem)
      expect(ran.output).toContain('keepalived serves')
      await expectTruth('Tandem', ran, 'no heartbeats')
    })

    test('the command and its helpers are killed halfway: the way back repairs that', async () => {
      await before('Tandem', layout)
      const killHelper = 'kill -KILL $(pgrep -f "[m]igrate-node serve")'
      await intercept(0, 'end-keepalived', `pass; ${killHelper} $(</run/migrate.pid)`)
      await pair.tandem(0, commandTo.Tandem)
      await site.sh(1, killHelper)
      expect(await pair.tandem(0, commandTo.Tandem)).toEqual({
        code: 4,
        output: expect.stringContaining('type: tandem migrate --back'),
      })
      await change('keepalived', 0)
      await expectUndisturbed('killed')
    })
  })
}
