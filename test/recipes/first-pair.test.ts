/** A pair without data, as the manual's first example makes it: with Debian's nginx and a site of the user's own, in containers. */
import { copyFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, describe, expect, inject, test } from 'vitest'
import { inNetwork } from '../hosts/place.ts'
import { run, until } from '../hosts/shell.ts'
import { needs } from '../needs.ts'
import { endAtFirstFailure } from '../suite.ts'
import { type Containers, type Host, openContainers } from './containers.ts'
import { debianWith, forRecipes } from './debian.ts'
import { patienceMs, report, seconds } from './site.ts'

const site = `mkdir -p /srv/shop /etc/shop; echo 'our shop' >/srv/shop/index.html; echo 'anna:x' >/etc/shop/users
rm /etc/nginx/sites-enabled/default
echo 'server { listen 80; root /srv/shop/; location /admin { auth_basic_user_file /etc/shop/users; } }' >/etc/nginx/conf.d/shop.conf
systemctl restart nginx`

/** Its worker outlives SIGTERM, and its stop has no limit. */
const stubborn = `cat >/etc/systemd/system/stubborn.service <<'END'
[Service]
TimeoutSec=infinity
ExecStart=/bin/sh -c "(trap '' TERM; exec sleep 2d) & exec sleep 1d"
END
systemctl daemon-reload`

/** A script whose stop fails if its daemon is dead, and a unit that takes a while to start. */
const oldService = `cp /bin/sleep /usr/local/bin/oldd; cd /etc/ha.d/resource.d; cat >oldd <<'END'
#!/bin/sh
daemon='--pidfile /run/oldd.pid --exec /usr/local/bin/oldd'
case $1 in
start) start-stop-daemon --start --background --make-pidfile $daemon -- 1d ;;
stop) start-stop-daemon --stop --retry 5 $daemon ;;
status) start-stop-daemon --status $daemon && echo running || echo not running ;;
esac
END
chmod +x oldd; printf '[Service]\\nExecStartPre=/bin/sleep 4\\nExecStart=/bin/sleep 1d\\n' >/etc/systemd/system/slow.service`

describe('nginx without a disk', { ...needs(...forRecipes, 'systemd-container'), timeout: 3 * patienceMs }, () => {
  let containers: Containers
  endAtFirstFailure(async () => {
    for (const host of ['n1', 'n2'] as const)
      report(await type(host, 'tandem status -v; journalctl -n 30 -u tandemd | cut -c8-200').catch(String))
  }, patienceMs)
  afterAll(() => containers?.close())

  async function type(host: Host, line: string): Promise<string> {
    const output = await containers.sh(host, `(${line}) 2>&1; echo "exit $?"`)
    if (process.env.TANDEM_SHOW) report(`${host}# ${line}\n${output}`)
    return output.replace(/\s+/g, ' ')
  }
  const says = (host: Host, line: string, wanted: RegExp) =>
    expect
      .poll(() => containers.sh(host, `${line} | xargs -0 | tr -s ' \\n' ' '`), {
        timeout: patienceMs,
        interval: 1_000,
      })
      .toMatch(wanted)
  const page = () =>
    run(inNetwork(containers.lan, ['curl', '-sS', '--noproxy', '*', '--max-time', '0.3', 'http://10.77.0.100/'])).catch(
      () => '',
    )

  test('setup copies the settings and the site, and proposes a check', async () => {
    containers = await openContainers(debianWith(['nginx']))
    copyFileSync(inject('deb'), join(containers.share, 'tandem.deb'))
    await containers.sh('n1', `set -e; echo 10.77.0.2 n2 >>/etc/hosts; ${site}; dpkg --install /share/tandem.deb`)
    const setup = 'tandem setup n2 --address 10.77.0.100 --ping 10.77.0.254 --service nginx --data none'
    expect(await type('n1', `${setup} --yes --dry-run --copy-config no`)).toMatch(
      /differ on n2.*shop\.conf.*index\.html.* exit 0$/,
    )
    expect(await type('n1', `${setup} --yes --check http://127.0.0.1:81/`)).toMatch(
      /this step has failed.*127\.0\.0\.1:81.*All changes were undone\. exit 1$/,
    )
    expect(await type('n1', `${setup} --yes`)).toMatch(/copy .*\/srv\/shop.* from n1.* exit 0$/)
    expect(await containers.sh('n2', 'cat /etc/shop/users /etc/ha.d/agents.ini')).toMatch(
      /^anna:x\n\[nginx\]\ncheck = http:\/\/127.0.0.1\/\n/,
    )
    expect((await containers.sh('n2', 'tandem status')).split('\n').length).toBeLessThanOrEqual(8)
    expect(await type('n1', 'tandem move web --to n2')).toMatch(/exit 0$/)
    expect(await page()).toContain('our shop')
    await type('n1', 'tandem move web --to n1')
  })

  test('the drill asks the service; it is refused while the other node lacks the site, which sync brings', async () => {
    await says('n1', 'tandem status', /all well/)
    expect(await type('n1', 'tandem drill --yes')).toMatch(/probe \(http:\/\/10.77.0.100\/\).*drill passed/)
    await containers.sh('n2', 'mv /srv/shop/index.html /srv/')
    await says('n1', 'tandem status', /\/srv\/shop exists on n1 but not on n2/)
    expect(await type('n1', 'tandem drill move --yes')).toMatch(/shop exists on n1 but not on n2.* exit 4$/)
    expect(await type('n1', 'tandem sync --yes')).toMatch(/copy \/srv\/shop from n1.* exit 0$/)
    await says('n1', 'tandem status', /all well.*web runs on n1/)
  })

  test('push does not call the files the same while agents.ini differs', async () => {
    await containers.sh('n2', "echo '# of n2' >>/etc/ha.d/agents.ini; tandem reload")
    expect(await type('n1', 'tandem push --yes')).toMatch(/but agents.ini differs on n2\. exit 0$/)
  })

  test('after a power cut, a node that boots alone does not wait for initdead', async () => {
    await Promise.all([containers.crash('n1'), containers.crash('n2')])
    const beganMs = performance.now()
    await containers.boot('n2')
    await until('the site', patienceMs, async () => (await page()).includes('our shop'), 100)
    report(`a lone boot serves after ${seconds(performance.now() - beganMs)}`)
    expect(await type('n2', 'tandem history')).not.toMatch(/silent for (\d\d\d|[6-9]\d) s/)
    expect(await type('n2', 'tandem status')).toMatch(/n1 is dead.*fix: switch n1 on/)
    await containers.boot('n1')
    await says('n1', 'tandem status', /all well.*web runs on n2/)
  })

  test('the remains of a dead service are killed, whatever the limit of its unit', async () => {
    for (const host of ['n1', 'n2'] as const) await containers.sh(host, stubborn)
    const push = "echo 'n1 name=odd data=none stubborn' >>/etc/ha.d/haresources; tandem push --yes"
    expect(await type('n1', push)).toMatch(/exit 0$/)
    await says('n1', 'systemctl is-active stubborn', /^active/)
    expect(await type('n1', 'tandem check --live --no-ssh')).toContain(
      'stubborn.service has no time limit for its stop',
    )
    await containers.sh('n1', 'kill -KILL $(systemctl show --value -p MainPID stubborn)')
    await says('n1', 'journalctl -u tandemd', /other processes of it have not; they get SIGKILL/)
    await says('n1', 'systemctl is-active stubborn', /^active/)
  })

  describe('an old script', () => {
    const pids = (host: Host) => containers.sh(host, 'pidof /usr/local/bin/oldd || :')
    async function expectOneNewDaemonAfter(fault: string): Promise<void> {
      const before = await pids('n1')
      await containers.sh('n1', fault)
      await expect.poll(() => pids('n1'), { timeout: 60_000, interval: 500 }).toMatch(RegExp(`^(?!${before}$)\\d+$`))
      await says('n1', 'tandem status old', /old runs on n1/)
    }

    test('is restarted although its stop fails for a dead daemon', async () => {
      for (const host of ['n1', 'n2'] as const)
        await containers.sh(host, `mkdir -p /etc/ha.d/resource.d; ${oldService}`)
      const lines = 'n1 name=old data=none oldd\nn1 name=slow data=none slow'
      expect(await type('n1', `echo '${lines}' >>/etc/ha.d/haresources; tandem push --yes`)).toMatch(/exit 0$/)
      await says('n1', 'tandem status old', /old runs on n1/)
      await expectOneNewDaemonAfter('kill -KILL $(cat /run/oldd.pid)')
    })

    test('does not run twice after the loss of its pid file, also with a new tandemd', () =>
      expectOneNewDaemonAfter('systemctl restart tandemd; sleep 3; rm /run/oldd.pid'))
  })

  test('a start that fails leaves no daemon behind', async () => {
    // Its stop succeeds, or the group would rightly be blocked.
    const failing =
      "sed -i 's,-- 1d ;;,-- 1d; sleep 1; rm /run/oldd.pid; exit 1 ;;,; s/--stop/& --oknodo/' /etc/ha.d/resource.d/oldd"
    await containers.sh('n2', failing)
    expect(await type('n1', 'tandem move old --to n2')).toMatch(/failed to start on n2/)
    await says('n1', 'tandem status old', /old runs on n1/)
    expect(await containers.sh('n2', 'pidof /usr/local/bin/oldd || :')).toBe('')
  })

  test('orderly starts that have used up the start limit of a unit fail no move', async () => {
    const limited =
      "printf '[Unit]\\nStartLimitBurst=1\\nStartLimitIntervalSec=1h\\n[Service]\\nExecStart=/bin/sleep 1d\\n' >/etc/systemd/system/limited.service"
    for (const host of ['n1', 'n2'] as const) await containers.sh(host, limited)
    const push = "echo 'n1 name=lim data=none limited' >>/etc/ha.d/haresources; tandem push --yes --overwrite"
    expect(await type('n1', push)).toMatch(/exit 0$/)
    for (const to of ['n2', 'n1']) expect(await type('n1', `tandem move lim --to ${to}`)).toMatch(/exit 0$/)
  })

  test('a daemon-reexec of systemd fails no start', async () => {
    const reexec =
      'until systemctl is-active slow | grep -q activating; do sleep 0.2; done; sleep 1; systemctl daemon-reexec'
    const [moved] = await Promise.all([type('n1', 'tandem move slow --to n2'), containers.sh('n2', reexec)])
    expect(moved).toMatch(/exit 0$/)
    expect(await containers.sh('n2', 'systemctl is-active slow')).toBe('active')
  })
})
