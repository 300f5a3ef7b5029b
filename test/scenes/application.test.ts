/** An application that serves with its own data becomes a pair by one command, and the second server stays like the first. */

import { copyFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { needs } from '../needs.ts'
import { report, seconds } from '../recipes/site.ts'
import { history, packageOf } from '../released/releases.ts'
import { openCluster } from '../rig/cluster.ts'
import { openRepository } from '../rig/repository.ts'
import { forScenes, openHosts } from '../rig/scene.ts'
import { address, aptInstall } from '../rig/service.ts'
import { services } from '../rig/services/all.ts'
import { curl, renewCertificate } from '../rig/services/wordpress.ts'

const recipe = 'etc-examples/web-application/README.md'

const open = async service => openCluster(await openHosts(), service)

describe('an application', forScenes, () => {
  test.for(Object.keys(services))('%s serves its client after a power cut', async name => {
    const cluster = await open(services[name])
    const { alpha, beta } = cluster
    expect(await cluster.must(alpha, `${cluster.setupLine} --prove`)).not.toContain('would NOT')
    await cluster.write()
    await cluster.untilCompared(beta)
    await cluster.untilWell(alpha)
    expect(await cluster.must(alpha, 'tandem sync --dry-run')).toBe('main: beta has all that alpha has.\n')
    await alpha.crash()
    await cluster.expectWords()
    await cluster.write()
    await cluster.expectWords()
  })

  test('the homes of the users of a service are its data, also that of a later user', async () => {
    const cluster = await open(services.ftp)
    const { alpha, beta, must } = cluster
    expect(await must(alpha, `tandem setup beta --address ${address} --service vsftpd --yes`, 4)).toContain(
      'can write to /home/anna',
    )
    await alpha.run('install -d -o anna /home/anna/.ssh')
    expect(await must(alpha, cluster.setupLine, 4)).toContain('--without /home/anna')
    await must(alpha, `${cluster.setupLine} --mount /home/anna`)
    await cluster.expectWords()
    await alpha.run('useradd -m bob; echo bob:other | chpasswd; install -d -o bob /home/bob/.ssh')
    expect(await must(alpha, 'tandem sync --yes')).toMatch(/can write to \/home\/bob, which\s+nothing\s+replicates/)
    expect(await beta.run('ls -A /home/bob')).not.toContain('.ssh')
    await cluster.untilWell(alpha)
    await alpha.run('echo letter >/home/bob/letter')
    await cluster.untilStatus(
      beta,
      'the letter',
      ({ causes }) => causes.some(({ text }) => text.includes('/home/bob/letter')),
      90_000,
    )
  })

  test(
    'a pair of release 0.5.0 gets the rest by a sync, and unattended-upgrades updates its waiting node',
    needs(history('48f47f51')),
    async () => {
      const hosts = await openHosts()
      copyFileSync(packageOf('48f47f51'), `${hosts.share}/old.deb`)
      const cluster = await openCluster(hosts, services.mariadb, '/share/old.deb')
      const { alpha, beta, gamma, must } = cluster
      await must(alpha, `${cluster.setupLine} --package /share/old.deb`)
      for (const host of [gamma, beta, alpha])
        await host.run(`dpkg --install ${hosts.deb}; systemctl restart tandemd; systemctl restart tandem-beat`)
      await cluster.untilStatus(alpha, 'the end of the upgrade', ({ groups }) => groups[0].takeover?.promised)
      await must(alpha, 'tandem sync --yes')
      await (await openRepository(hosts))('mariadb-server')
      await beta.run(`${aptInstall(['unattended-upgrades'])}; apt-get -qq update 2>/dev/null
      echo 'Unattended-Upgrade::Origins-Pattern { "site="; };' >/etc/apt/apt.conf.d/90test`)
      await must(beta, 'unattended-upgrade -v')
      expect(
        await beta.run('dpkg-query -W mariadb-server; dpkg --audit; pgrep -l mariadbd || :; ls -A /var/lib/mysql/'),
      ).toMatch(/^mariadb-server\s\S+test1$/)
      await cluster.write()
      await cluster.untilStatus(alpha, 'the promise', ({ groups }) => groups[0].takeover?.promised)
      await alpha.crash()
      await cluster.expectWords()
    },
  )

  test('the second server keeps its own things, and stays like the first through changes, updates and its replacement', async () => {
    const cluster = await open(services.wordpress)
    const { alpha, beta, gamma, must } = cluster
    const shop = () => gamma.run(`server=${address}; ${curl} http://shop.test/`)
    const certificate = () =>
      gamma.run(`openssl s_client -connect ${address}:443 </dev/null 2>/dev/null | openssl x509`)
    const ownThings = () =>
      beta.run(`cat /etc/hostname /etc/ssh/sshd_config /etc/ssh/*.pub /etc/sudoers.d/* /etc/network/own; getent shadow bert
        dpkg-query -W redis-tools; ip -o -4 addr show dev ens9; getent passwd bert; head -n1 /root/.ssh/authorized_keys`)
    const unequal = ({ causes }) => causes.flatMap(({ code, text }) => (code === 'UNEQUAL' ? text : [])).join('\n')

    await alpha.run(
      'mkdir -p /etc/network /etc/sudoers.d /opt/reports; echo alpha | tee /etc/network/own >/etc/sudoers.d/own',
    )
    const taken = await alpha.run('id -u mysql')
    await beta.run(`useradd --system -u ${taken} early; useradd -m bert; echo bert:other | chpasswd; ${aptInstall(['redis-tools'])}
      mkdir -p /etc/network /etc/sudoers.d; echo beta | tee /etc/network/own >/etc/sudoers.d/own
      ip link set eth1 down; ip link set eth1 name ens9; ip link set ens9 up`)
    const before = await ownThings()
    const plan = await must(alpha, `${cluster.setupLine} --dry-run`)
    report(`the plan has ${plan.split('\n').length} lines`)
    expect(plan.split('\n').length).toBeLessThanOrEqual(50)
    expect(plan.replace(/\s+/g, ' ')).toMatch(/stay only on alpha: .*\/opt\/reports/)
    await cluster.follow(recipe, 'Make the pair')
    expect(await ownThings()).toBe(before)
    await cluster.untilCompared(beta)
    await cluster.untilWell(alpha)

    await alpha.run(`${aptInstall(['php-zip'])}; sed -i 's/^upload_max_filesize.*/upload_max_filesize = 99M/' /etc/php/8.4/fpm/php.ini
      sed -i s/first/second/ /var/www/shop/index.php; ${renewCertificate}; systemctl reload php8.4-fpm nginx`)
    const beganMs = performance.now()
    await cluster.untilStatus(beta, 'the differences', now => /php8.4-zip.*\/etc\/php/s.test(unequal(now)), 60_000)
    report(`the status has shown both differences after ${seconds(performance.now() - beganMs)}`)
    expect(await must(alpha, 'tandem move main --to beta', 4)).toContain('tandem sync')
    const pids = 'systemctl show -p MainPID mariadb php8.4-fpm nginx'
    const serving = await alpha.run(pids)
    const { changed, groups } = JSON.parse(await must(beta, 'tandem sync --dry-run --json', 6))
    expect([changed, groups[0].packages]).toEqual([false, expect.arrayContaining(['php8.4-zip'])])
    await cluster.follow(recipe, 'After a change')
    expect(await must(alpha, 'tandem sync --yes')).toBe('main: beta has all that alpha has.\n')
    expect(await alpha.run(pids)).toBe(serving)
    await cluster.untilWell(alpha)
    expect(await must(alpha, 'tandem status')).toMatch(/not\s+tried/)

    await beta.run('echo "max_input_vars = 5" >>/etc/php/8.4/fpm/php.ini')
    expect(await must(alpha, 'tandem sync --yes', 4)).toContain('changed on beta')
    await beta.run('grep -q "^max_input_vars = 5" /etc/php/8.4/fpm/php.ini')
    await must(alpha, 'tandem sync --yes --overwrite')
    await beta.run('grep -q "^max_input_vars = 5" /etc/php.before-tandem-*/8.4/fpm/php.ini')

    await must(
      beta,
      `DEBIAN_FRONTEND=noninteractive apt-get -qy install --reinstall mariadb-server wordpress nginx php8.4-fpm`,
    )
    expect(
      await beta.run('ls -A /srv/main-disk; dpkg --audit; readlink /var/lib/mysql; pgrep -l "mariadbd|nginx|php" || :'),
    ).toBe('/srv/main-disk/var-lib-mysql')
    await cluster.untilWell(alpha)
    await beta.run('test ! -e /tmp/job-has-run')

    const [page, renewed] = [await shop(), await certificate()]
    expect(page).toBe('second edition, uploads up to 99M with zip')
    await cluster.write()
    await alpha.crash()
    await cluster.expectWords()
    expect([await shop(), await certificate()]).toEqual([page, renewed])

    await alpha.reinstall()
    await must(
      beta,
      `ssh-keygen -R alpha; ssh -o StrictHostKeyChecking=accept-new alpha true; tandem node replace alpha --yes --disk ${cluster.disk} --erase`,
    )
    await cluster.write()
    await cluster.untilWell(beta)
    await beta.crash()
    await cluster.expectWords()
    expect([await shop(), await certificate()]).toEqual([page, renewed])
  })
})
