/**
 * The recipe containers, on two hosts with systemd, the package, and the Docker and Podman of their Debian; and what `tandem check --live`
 * says there about units that people write instead. The image is made of busybox. Processes and a client judge, not the engines.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { adapt } from '../docs/terminal.ts'
import { inNetwork } from '../hosts/place.ts'
import { run } from '../hosts/shell.ts'
import { type GuestName, guests, other } from '../lab/lab.ts'
import { until } from '../lab/pair.ts'
import { needs } from '../needs.ts'
import type { Containers } from './containers.ts'
import { forRecipes } from './debian.ts'
import { hostnames, openServers } from './servers.ts'
import { patienceMs, report } from './site.ts'

const folder = 'etc-examples/containers'
const packages = ['docker.io', 'docker-cli', 'docker-compose', 'podman', 'busybox-static']
/** runc needs these system calls, which systemd-nspawn withholds by default. */
const forEngines = { more: () => ['--system-call-filter=add_key keyctl bpf'] }

/** The hosts are on an overlay themselves, and may have no controller for the number of processes. */
const prepare = String.raw`set -e
printf '[storage]\ndriver="vfs"\ngraphroot="/var/lib/containers/storage"\nrunroot="/run/containers/storage"\n' >/etc/containers/storage.conf
printf '[containers]\npids_limit=0\n' >/etc/containers/containers.conf
mkdir -p /root/image/bin; cd /root/image; cp /bin/busybox bin; ln -s busybox bin/sh; ln -s busybox bin/httpd
hostname >index.html; printf '#!/bin/sh\ntrap "exit 0" TERM\nhttpd -f -h / &\nwait\n' >serve; chmod +x serve; tar -cf ../image.tar .
for engine in docker podman; do $engine import --change 'CMD ["/serve"]' ../image.tar localhost/app; done
dpkg -i /share/tandem_*.deb
printf 'auth 1\n1 sha256 ${'5'.repeat(64)}\n' >/etc/ha.d/authkeys; chmod 600 /etc/ha.d/authkeys`

let containers: Containers
const onBoth = (command: string): Promise<string[]> => Promise.all(guests.map(guest => containers.sh(guest, command)))
const serversOn = async (guest: GuestName): Promise<number> =>
  Number(await containers.sh(guest, 'pgrep -cx httpd || true'))

async function findings(guest: GuestName, options = ''): Promise<string[]> {
  const { live } = JSON.parse(
    await containers.sh(guest, `tandem check --live --no-ssh --format json ${options} || true`),
  )
  return live.resources.flatMap(({ findings }: { findings: { text: string }[] }) => findings.map(({ text }) => text))
}

describe('containers', { ...needs(...forRecipes, 'systemd-container'), timeout: patienceMs }, () => {
  beforeAll(async () => {
    containers = await openServers(packages, [], false, forEngines)
    await onBoth(prepare)
    for (const name of readdirSync(folder).filter(one => one !== 'README.md')) {
      const text = readFileSync(join(folder, name), 'utf8')
      writeFileSync(join(containers.share, name), adapt(text))
      await onBoth(`install -D -m 644 /share/${name} ${/^# (\/\S+) on both/.exec(text)![1]}`)
    }
    await onBoth('systemctl daemon-reload')
    report(await containers.sh('n1', 'docker -v; docker compose version; podman -v'))
  }, 3 * patienceMs)

  afterAll(() => containers?.close())

  describe('tandem check --live', () => {
    const oneshot = (...lines: string[]): string =>
      ['[Service]', 'Type=oneshot', 'RemainAfterExit=yes', ...lines].join('\n')
    const write = (path: string, text: string): Promise<string> =>
      containers.sh('n1', `mkdir -p "$(dirname ${path})"; cat >${path} <<'END'\n${text}\nEND\nsystemctl daemon-reload`)
    async function adviceOn(unit: string): Promise<string[]> {
      await containers.sh(
        'n1',
        `cp -aT /etc/ha.d /root/ha.d; echo 'alpha ${unit} 10.77.0.101/24/eth0' >/root/ha.d/haresources`,
      )
      return findings('n1', '--config-dir /root/ha.d')
    }
    async function typeCures(texts: readonly string[]): Promise<void> {
      for (const text of texts) await containers.sh('n1', /type: (.*)/.exec(text)?.[1] ?? 'true')
    }
    const untilDown = (unit: string): Promise<unknown> =>
      expect.poll(() => containers.sh('n1', `systemctl is-active ${unit} || true`)).toMatch(/^(inactive|failed)$/)
    const texts = (...parts: string[]) => parts.map(part => expect.stringContaining(part))

    test('names a unit that only starts a container, and its restart policy; the cures work', async () => {
      await containers.sh('n1', 'docker create --name old --restart unless-stopped localhost/app')
      await write('/etc/systemd/system/old.service', oneshot('ExecStart=/usr/bin/docker start old'))
      await containers.sh('n1', 'systemctl start old')
      const found = await adviceOn('old')
      expect(found).toEqual(texts('old.service only calls "docker start"', 'the container old (policy unless-stopped)'))
      await typeCures(found)
      expect(await adviceOn('old')).toEqual([])
      await expect.poll(() => serversOn('n1')).toBe(1)
      await containers.sh('n1', 'docker kill old')
      await untilDown('old')
    })

    test('names the policies in a compose file and in its stopped containers; the cures work', async () => {
      const project = (line: string): string =>
        `services:\n  one:\n    image: localhost/app\n    ${line}\n  two:\n    image: localhost/app\n    restart: "no"`
      await write('/srv/blog/blog.yaml', project('restart: always'))
      const start = 'ExecStart=/usr/bin/docker compose -f blog.yaml up -d'
      await write('/etc/systemd/system/blog.service', oneshot('WorkingDirectory=/srv/blog', start))
      await containers.sh('n1', 'docker compose -f /srv/blog/blog.yaml create')
      const found = await adviceOn('blog')
      expect(found).toEqual(
        texts('blog.service only calls', 'remove its "restart: always"', 'blog-one-1 (policy always)'),
      )
      await write('/srv/blog/blog.yaml', project(''))
      await typeCures(found)
      expect(await adviceOn('blog')).toEqual([])
      await containers.sh('n1', 'systemctl start blog')
      await expect.poll(() => serversOn('n1')).toBe(2)
      await containers.sh('n1', 'docker kill blog-two-1')
      await untilDown('blog')
      expect(await serversOn('n1')).toBe(0)
    })

    test('names podman-restart and the section [Install] of a quadlet; the cures work', async () => {
      await containers.sh('n1', 'podman create --name pod --restart always localhost/app')
      await write('/usr/local/sbin/pod', '#!/bin/sh\npodman start pod >/dev/null')
      await write('/etc/systemd/system/pod.service', oneshot('ExecStart=/bin/sh /usr/local/sbin/pod'))
      expect(await adviceOn('pod')).toEqual(texts('pod.service only calls "podman start"'))
      await containers.sh('n1', 'systemctl enable podman-restart')
      const found = await adviceOn('pod')
      expect(found).toEqual(texts('only calls', 'podman-restart.service starts the container pod (policy always)'))
      await typeCures(found)
      expect(await adviceOn('pod')).toEqual(texts('only calls'))

      const [path, quadlet] = ['/etc/containers/systemd/quad.container', '[Container]\nImage=localhost/app']
      await write(path, `${quadlet}\n[Install]\nWantedBy=default.target`)
      expect(await adviceOn('quad')).toEqual(texts(`remove the section [Install] from ${path}`))
      await write(path, quadlet)
      expect(await adviceOn('quad')).toEqual([])
    })

    test('names a timer that catches up; after the cure it does not', async () => {
      await write(
        '/etc/systemd/system/job.service',
        '[Service]\nType=oneshot\nExecStart=/bin/sh -c "echo run >>/run/job"',
      )
      await write('/etc/systemd/system/job.timer', '[Timer]\nOnCalendar=yearly\nOnCalendar=*-07-01\nPersistent=true')
      const isRunAtReturn = async (): Promise<boolean> => {
        const stamp = '/var/lib/systemd/timers/stamp-job.timer'
        await containers.sh(
          'n1',
          `systemctl stop job.timer; touch -d '2 years ago' ${stamp}; systemctl start job.timer`,
        )
        return (await containers.sh('n1', 'systemctl show --value -p LastTriggerUSec job.timer')) !== ''
      }
      expect(await isRunAtReturn()).toBe(true)
      await expect.poll(() => containers.sh('n1', 'cat /run/job || true')).toBe('run')
      const found = await adviceOn('job.timer')
      expect(found).toEqual(texts('job.timer has Persistent=true'))
      await typeCures(found)
      expect(await isRunAtReturn()).toBe(false)
      expect(await adviceOn('job.timer')).toEqual([])
    })

    test('names the UDP ports of a service that are open on all addresses', async () => {
      const binds = [`53`, `54, '127.0.0.1'`, `40000`].map(to => `dgram.createSocket('udp4').bind(${to})`)
      await write('/etc/systemd/system/dns.service', `[Service]\nExecStart=/usr/bin/node -e "${binds.join('; ')}"`)
      await containers.sh('n1', 'systemctl start dns')
      await expect.poll(() => containers.sh('n1', 'ss -uln')).toContain(':40000')
      expect(await adviceOn('dns')).toEqual(texts('dns.service listens on all addresses at UDP port 53, so'))
    })
  })

  describe('the recipe', () => {
    const pageAt = (port: number): Promise<string> => {
      const get = `exec 3<>/dev/tcp/10.77.0.100/${port}; printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; tail -n 1 <&3`
      return run(inNetwork(containers.lan, ['timeout', '2', 'bash', '--norc', '-c', get])).catch(() => '')
    }

    /** Returns the node that serves the client at each port, when it has all four containers. */
    function untilServed(among = guests): Promise<GuestName> {
      return until('three pages', 120_000, async () => {
        // Docker would drop the packets for Podman.
        await Promise.all(among.map(guest => containers.sh(guest, 'iptables -P FORWARD ACCEPT')))
        const pages = await Promise.all([8080, 8081, 8082].map(pageAt))
        const active = among.find(guest => pages.every(page => page.trim() === hostnames[guest]))
        return active !== undefined && (await serversOn(active)) === 4 && active
      })
    }
    const untilWell = (): Promise<unknown> =>
      until('"all well"', 120_000, () => onBoth('tandem status').catch(() => undefined), 1_000)

    /** Looks at the next node first, so that a move between the two looks cannot seem an overlap. */
    async function moveAway(from: GuestName): Promise<void> {
      const moved = containers.sh(from, `tandem move apps --to ${hostnames[other(from)]}`)
      await until('the first container on the next node', 120_000, async () => (await serversOn(other(from))) > 0, 50)
      expect(await serversOn(from)).toBe(0)
      await moved
      await untilServed([other(from)])
    }

    let active: GuestName
    beforeAll(() => onBoth('systemctl enable --now tandemd').then(() => {}))
    beforeEach(async ({ onTestFailed }) => {
      onTestFailed(async () => {
        const command = 'tandem status -v; journalctl -n 60 -u tandemd -u web -u shop -u wiki | cut -c8-260'
        for (const guest of guests) report(`--- ${guest}\n${await containers.sh(guest, command)}`)
      })
      active = await untilServed()
      await untilWell()
    }, patienceMs)

    test('has no warning, and moves', async () => {
      for (const guest of guests) expect(await findings(guest)).toEqual([])
      await moveAway(active)
      const asCron = 'env -i PATH=/usr/bin:/bin /usr/sbin/tandem status apps --here 2>&1; echo $?'
      expect([await containers.sh(active, asCron), await containers.sh(other(active), asCron)]).toEqual(['7', '0'])
    })

    test.each(['docker stop web', 'docker kill shop-back-1', 'podman stop wiki'])('notices "%s"', async command => {
      await containers.sh(active, command)
      expect(await serversOn(active)).toBeLessThan(4)
      await untilServed([active])
    })

    test('moves while Docker hangs, and only after the end of its containers', async () => {
      await containers.sh(
        active,
        `cd /etc/systemd/system; sed -i 's/^TimeoutStopSec=.*/TimeoutStopSec=3/' web.service shop.service
        systemctl daemon-reload; systemctl kill --kill-whom=main -s STOP docker`,
      )
      await moveAway(active)
      await containers.sh(active, 'systemctl kill --kill-whom=main -s CONT docker')
    })
  })
})
