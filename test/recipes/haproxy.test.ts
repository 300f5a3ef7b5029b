/** The recipe haproxy-pair, typed from its README on two containers with systemd, the package, and the HAProxy of their Debian. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { commandsIn } from '../docs/page.ts'
import { adapt } from '../docs/terminal.ts'
import { type Holders, holdersIn, silences, unanswered, watchHolders, withTwoHolders } from '../hosts/holders.ts'
import { nowMs, sleep } from '../hosts/shell.ts'
import { servingProxy, startWebServers } from '../hosts/web.ts'
import { type GuestName, guests, other } from '../lab/lab.ts'
import { until } from '../lab/pair.ts'
import { needs } from '../needs.ts'
import type { Containers } from './containers.ts'
import { forRecipes } from './debian.ts'
import { hostnames, openServers, pageOn } from './servers.ts'
import { numbers, patienceMs, report } from './site.ts'

const folder = 'etc-examples/haproxy-pair'
const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
const asked = ['IPv4', 'ARP'] as const

describe('the recipe haproxy-pair', { ...needs(...forRecipes, 'systemd-container'), timeout: patienceMs }, () => {
  let containers: Containers
  let holders: Holders
  let endWebServers: () => Promise<void>

  /** Returns the active node, when both say "all well" and its HAProxy serves the clients. */
  async function untilWell(): Promise<GuestName> {
    const activeIfWell = async (): Promise<GuestName | undefined> => {
      const said = await Promise.all(
        guests.map(guest => containers.sh(guest, 'tandem status --json').catch(() => '{}')),
      )
      const on = said.map(text => JSON.parse(text)).map(({ state, groups }) => state === 'ok' && groups[0].on.join())
      const serving = await servingProxy(containers.lan)
      return guests.find(guest => on.every(name => name === hostnames[guest]) && serving === `10.77.0.${guest[1]}`)
    }
    return until('"all well" on both nodes', 60_000, activeIfWell, 500)
  }

  beforeAll(async () => {
    containers = await openServers(['haproxy'])
    const macs = await Promise.all(
      guests.map(async guest => [guest, await containers.sh(guest, 'cat /sys/class/net/eth0/address')]),
    )
    holders = await watchHolders(containers.lan, Object.fromEntries(macs))
    endWebServers = await startWebServers(containers.lan)
    for (const name of ['60-haproxy.conf', 'haproxy.cfg'])
      writeFileSync(join(containers.share, name), adapt(read(name)))
    report(await containers.sh('n1', 'haproxy -v | head -n 1; nft -v; systemctl --version | head -n 1; node -v'))
  }, 3 * patienceMs)

  beforeEach(({ onTestFailed }) =>
    onTestFailed(async () => {
      const command =
        'tandem status -v; journalctl -n 150 -o short-precise -u "tandem*" -u haproxy -u nftables | cut -c8-260'
      for (const guest of guests) report(`--- ${guest}\n${await containers.sh(guest, command)}`)
    }, patienceMs),
  )

  afterAll(async () => {
    await endWebServers?.()
    await holders?.close()
    await containers?.close()
  })

  test('the frontend that it shows is that of its haproxy.cfg', () => {
    const [frontend] = /^frontend health.*/ms.exec(read('haproxy.cfg'))!
    expect(read('README.md')).toContain(frontend.replace(/^(?=.)/gm, '    '))
  })

  test('its commands print what it shows, and Tandem has no warning', async () => {
    const page = pageOn(containers, join(folder, 'README.md'))
    for (const { command } of commandsIn(read('README.md')).filter(({ section }) => section === 'Prepare HAProxy')) {
      await page.play(`alpha# ${command}`)
      await containers.sh('n2', `cd /share; ${command}`)
    }
    await page.play('alpha# apt install')
    await page.play('alpha# tandem setup')
    await page.until('alpha# tandem status')
    expect(await untilWell()).toBe('n1')
    for (const guest of guests) await containers.sh(guest, 'tandem check --live') // ends with 6 after a warning
    await page.play('alpha# systemctl kill -s STOP')
    await page.until('alpha# tandem status', 6)
    await page.play('alpha# systemctl kill -s CONT')
    expect(await untilWell()).toBe('n2')
    page.expectAllPlayed()
  })

  test.each([
    'systemctl reload tandemd',
    'echo "# $(date +%N)" >>/etc/ha.d/ha.cf; tandem reload',
    'systemctl restart tandemd',
    'systemctl restart tandem-beat',
    'systemctl restart tandemd && systemctl restart tandem-beat',
    'systemctl start nftables; systemctl reload nftables',
    'systemctl reload haproxy',
  ])('"%s" on each node moves nothing, and drops no packet', async command => {
    const active = await untilWell()
    const beganMs = await holders.untilOnly(active, asked)
    for (const _ of numbers(1, 10))
      for (const guest of guests) {
        await containers.sh(guest, command)
        await sleep(2_000)
        expect(await untilWell()).toBe(active)
      }
    const rounds = await holders.since(beganMs)
    const figures = {
      unanswered: unanswered(rounds, active, asked),
      answeredByOther: rounds.filter(round => holdersIn(round).includes(other(active))).length,
    }
    report(`${command}: ${rounds.length * asked.length} questions, ${JSON.stringify(figures)}`)
    expect(figures, silences(rounds, active).join(', ')).toEqual({ unanswered: 0, answeredByOther: 0 })
  })

  test.each([
    ['systemctl kill -s STOP haproxy', 'systemctl kill -s CONT haproxy'],
    ['systemctl stop haproxy', 'systemctl start haproxy'],
    ['systemctl stop tandemd', 'systemctl start tandemd'],
    ['tandem standby', 'tandem unstandby'],
  ])('"%s" moves the address, there and back', async (fault, repair) => {
    const beganMs = nowMs()
    for (const _ of guests) {
      const from = await untilWell()
      await containers.sh(from, fault)
      await holders.untilOnly(other(from), asked)
      await containers.sh(from, repair)
      expect(await untilWell()).toBe(other(from))
    }
    expect(withTwoHolders(await holders.since(beganMs))).toEqual([])
  })

  test('the other node serves after a power loss, and the first one is ready again after its boot', async () => {
    const from = await untilWell()
    await containers.crash(from)
    await holders.untilOnly(other(from), asked)
    await containers.boot(from)
    expect(await untilWell()).toBe(other(from))
  })
})
