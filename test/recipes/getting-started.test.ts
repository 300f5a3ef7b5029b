/**
 * Types the pages for a start on two containers with systemd, and with the keepalived and the Heartbeat of their Debian. The suite
 * `firsthour` types all of new-pair.md, with its power switches.
 */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, test } from 'vitest'
import { authkeys } from '../changes/migrate/heartbeat.ts'
import { adapt } from '../docs/terminal.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { guests } from '../lab/lab.ts'
import { needs } from '../needs.ts'
import type { Containers } from './containers.ts'
import { forRecipes } from './debian.ts'
import { openServers, pageOn } from './servers.ts'
import { patienceMs, report } from './site.ts'

const heartbeatFiles = {
  'ha.cf': `node alpha beta
keepalive 1
warntime 3
deadtime 10
initdead 60
ucast eth0 10.77.0.1
ucast eth0 10.77.0.2
ping 10.77.0.254
auto_failback off
`,
  haresources: 'alpha IPaddr2::10.77.0.100/24/eth0 apache2\n',
  authkeys,
}

const webServer = `systemd-run node -e 'http.createServer((_, response) => response.end(os.hostname())).listen(80)'`
const patiently = { timeout: patienceMs / 2, interval: 500 }

describe('each command prints its sample', {
  ...needs(...forRecipes, 'systemd-container'),
  timeout: 3 * patienceMs,
}, () => {
  let containers: Containers
  const onBoth = (script: string) => Promise.all(guests.map(guest => containers.sh(guest, `set -e; ${script}`)))
  const untilOnBoth = (script: string, ...outputs: string[]) =>
    expect.poll(() => onBoth(script), patiently).toEqual(outputs)

  /** Only alpha has the address and answers a client, and only this manager runs. */
  async function untilServedWith(manager: string): Promise<void> {
    const client = ['curl', '-fsS', '--noproxy', '*', '--max-time', '2', 'http://10.77.0.100/']
    await expect.poll(() => run(inNetwork(containers.lan, client)), patiently).toContain('alpha')
    await untilOnBoth('ip -o addr show to 10.77.0.100 | wc -l', '1', '0')
    const managers = 'for unit in heartbeat keepalived tandemd; do ! systemctl -q is-active $unit || echo $unit; done'
    expect(await onBoth(managers)).toEqual([manager, manager])
  }

  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail')
      for (const guest of guests) report(await containers?.sh(guest, 'journalctl -n 60 | cut -c8-260').catch(String))
    await containers?.close()
  })

  test('new-pair.md, up to its status', async () => {
    containers = await openServers(['nginx'])
    await containers.sh('n1', 'dpkg --install /share/tandem_*.deb; uname -n >/var/www/html/index.html')
    const sections = ['Set up the pair', 'Prove a fail-over', 'Read the status']
    const page = pageOn(containers, 'docs/getting-started/new-pair.md', sections)
    await page.play('alpha# tandem setup')
    await page.play('alpha# tandem drill')
    await page.until('alpha# tandem status')
    await untilServedWith('tandemd')
    page.expectAllPlayed()
  })

  test('from-keepalived.md, with the keepalived.conf that it shows', async () => {
    const path = 'docs/getting-started/from-keepalived.md'
    const [conf] = /^ {4}vrrp_script.*?\n\n/ms.exec(readFileSync(path, 'utf8'))!
    containers = await openServers(['keepalived', 'curl'])
    writeFileSync(join(containers.share, 'alpha.conf'), adapt(conf))
    writeFileSync(join(containers.share, 'beta.conf'), adapt(conf).replace('priority 150', 'priority 100'))
    await onBoth(`${webServer}; cp /share/$(uname -n).conf /etc/keepalived/keepalived.conf`)
    await untilOnBoth('curl -fs http://127.0.0.1/health', 'alpha', 'beta')
    await onBoth('systemctl enable --now keepalived')
    await untilServedWith('keepalived')

    const page = pageOn(containers, path)
    await page.play('alpha# apt install')
    await page.play('alpha# tandem migrate')
    await page.until('alpha# tandem status')
    await page.play('alpha# tandem drill')
    await untilServedWith('tandemd')
    await page.play('alpha# tandem migrate --back')
    await untilServedWith('keepalived')
    page.expectAllPlayed()
  })

  test('from-heartbeat.md', async () => {
    containers = await openServers(['heartbeat', 'apache2'])
    for (const [name, text] of Object.entries(heartbeatFiles)) {
      writeFileSync(join(containers.share, name), text)
      await onBoth(`install -m ${name === 'authkeys' ? 600 : 644} /share/${name} /etc/ha.d`)
    }
    await onBoth('uname -n >/var/www/html/index.html; systemctl disable --now apache2')
    await onBoth('systemctl enable heartbeat; systemctl reset-failed; systemctl restart heartbeat')
    await untilServedWith('heartbeat')
    await untilOnBoth('cl_status rscstatus | grep -cE "^(all|local|none)$"', '1', '1')
    const apacheProcess = () => containers.sh('n1', 'systemctl show -p MainPID apache2')
    const before = await apacheProcess()

    const page = pageOn(containers, 'docs/getting-started/from-heartbeat.md')
    for (const host of ['alpha', 'beta']) await page.play(`${host}# apt install`)
    const printed = await page.play('alpha# tandem migrate')
    await page.until('alpha# tandem status')
    expect(await apacheProcess()).toBe(before)
    await page.play('alpha# tandem drill')
    await untilServedWith('tandemd')
    // The way back on the page must be the one that the command has printed.
    for (const [, host, command] of printed.matchAll(/^ {2}(alpha|beta)# +(.+)$/gm))
      await page.play(`${host}# ${command}`)
    page.expectAllPlayed()
    await untilServedWith('heartbeat')
  })

  test('the recipe address-only', async () => {
    containers = await openServers(['keepalived', 'curl']) // this system is made already; keepalived has no file, and does not run
    await onBoth(webServer)
    await containers.sh('n1', 'dpkg --install /share/tandem_*.deb')
    const page = pageOn(containers, 'etc-examples/address-only/README.md')
    await page.play('alpha# tandem setup')
    await page.play('alpha# tandem drill')
    await untilServedWith('tandemd')
    page.expectAllPlayed()
  })
})
