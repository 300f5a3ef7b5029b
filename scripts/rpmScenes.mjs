/** The life of the RPM on the machines of scripts/rpmMachines.mjs: `tandem setup`, an upgrade, a fail-over, and the removal. */

const setup = 'tandem setup beta --yes --address 10.77.0.100 --service httpd --ping none --fence none'

/** `guests` comes from openGuests. The usual package must not need the repository with Node.js 26. */
export async function onMachines(guests, check, hasOwnNode) {
  const { sh, pid, until, bothUp, runsOn, must } = guests
  const slow = (node, command) => sh(node, command, { timeout: 900_000 })
  const shows = (said, ...patterns) => {
    for (const pattern of patterns) must(pattern.test(said), `the output lacks ${pattern}:\n${said}`)
    return said
  }
  const ended = (node, command) => slow(node, `${command} 2>&1; echo "exit $?"`)
  /** firewall-cmd waits 25 s for the end of a reload. A busy machine needs longer, and firewalld goes on. */
  async function changeFirewall(command) {
    shows(await ended('beta', command), /(exit 0|Did not receive a reply.*\sexit 254)$/s)
    await slow('beta', 'until firewall-cmd --state; do sleep 1; done')
  }
  const enableNewer = node => sh(node, 'sed -i s/enabled=0/enabled=1/ /etc/yum.repos.d/newer.repo')
  const traces = () =>
    sh('beta', 'rpm -qa | sort; ls -d /etc/ha.d /var/lib/tandem /usr/lib/tandem /var/tmp/tmp.*', { allow: true })

  await check('the package refuses to replace a release before 0.5.0', async () => {
    await sh('alpha', 'rpm -i /lab/share/old/noarch/tandem-0.4.0-1.noarch.rpm')
    shows(await ended('alpha', 'rpm -U --nodeps /lab/share/tandem.rpm'), /Nothing was changed. Tandem 0.4.0/, /exit 1$/)
    shows(await sh('alpha', 'rpm -q tandem && rpm -e tandem'), /^tandem-0.4.0-1.noarch$/m)
  })
  await check('dnf installs the package, but not with Node.js 16; nothing is started', async () => {
    const install = 'dnf install -y /lab/share/tandem.rpm'
    if (!hasOwnNode) {
      shows(await ended('alpha', install), /nothing provides nodejs >= 1:26/, /exit 1$/)
      await enableNewer('alpha')
    }
    shows(await slow('alpha', install), /idle until \/etc\/ha\.d has/)
    shows(await ended('alpha', 'rpm -V tandem'), /^exit 0$/)
    shows(await ended('alpha', 'systemctl is-enabled tandemd; systemctl is-active tandemd'), /^disabled\ninactive\n/)
  })
  await check('setup says how to open firewalld, and that works', async () => {
    await changeFirewall('systemctl start firewalld')
    const said = shows(await ended('alpha', setup), /do not reach beta/, /beta runs firewalld/, /exit 4$/)
    await changeFirewall(/firewall-cmd --permanent.*/.exec(said)[0])
  })
  if (!hasOwnNode)
    await check('setup says how to get a newer Node.js, and changes nothing', async () => {
      const before = await traces()
      shows(await ended('alpha', setup), /Install Node.js 26 on beta/, /exit 4$/)
      must((await traces()) === before, await traces())
      await enableNewer('beta')
    })
  await check('setup removes its packages again if a later step fails', async () => {
    const before = await traces()
    await sh('beta', 'systemctl mask tandemd')
    shows(
      await ended('alpha', setup),
      /beta: undo: install tandem \S+ and httpd with dnf/,
      /All changes were undone/,
      /exit 1$/,
    )
    await sh('beta', 'systemctl unmask tandemd')
    must((await traces()) === before, `${before}\nbecame\n${await traces()}`)
  })
  await check('setup gives the other machine the installed package, and makes a pair', async () => {
    shows(await ended('alpha', setup), /The pair runs/, /exit 0$/)
    await until('the service on alpha', runsOn('alpha'), 300)
    shows(await ended('beta', 'rpm -V tandem'), /^exit 0$/)
  })
  await check('the firewalld service opens the port of the heartbeats', async () => {
    const rule = await slow('beta', 'firewall-cmd --list-rich-rules')
    await slow(
      'beta',
      `firewall-cmd --permanent --add-service=tandem && firewall-cmd --permanent --remove-rich-rule='${rule}'`,
    )
    // firewalld drops packets while it reloads.
    await changeFirewall('systemctl stop tandemd && firewall-cmd --check-config && firewall-cmd --reload')
    await slow('beta', 'systemctl start tandemd')
    shows(await sh('beta', 'iptables -S'), /^-A IN_public_allow -p udp -m udp --dport 694 .*ACCEPT/m)
    await until('both nodes up', bothUp('beta'), 300)
  })
  await check('the other node gets a package in the version of this one, from its repository', async () => {
    const enable = name =>
      `printf '[${name}]\\nname=${name}\\nbaseurl=file:///lab/share/${name}\\ngpgcheck=0\\n' >/etc/yum.repos.d/${name}.repo`
    await slow('alpha', `${enable('vendor')}; dnf install -y reports`)
    await sh('beta', enable('later'))
    await until('the service on alpha', runsOn('alpha'), 300)
    shows(await ended('alpha', 'tandem add --with reports --yes'), /exit 0$/)
    shows(await sh('beta', 'rpm -q reports; rm /etc/yum.repos.d/later.repo'), /^reports-1-1/)
  })
  await check('patch updates both nodes with dnf', async () => {
    for (const node of ['alpha', 'beta']) await sh(node, 'sed -i s/enabled=0/enabled=1/ /etc/yum.repos.d/updates.repo')
    await until('the service on alpha', runsOn('alpha'), 300)
    await changeFirewall('firewall-cmd --add-service=http')
    shows(await ended('alpha', 'tandem patch --yes'), /\(httpd\)/, /beta and alpha are up to date/, /exit 0$/)
    for (const node of ['alpha', 'beta']) shows(await sh(node, 'rpm -q httpd'), /^httpd-2-1/)
    await slow('beta', 'tandem move web --to alpha')
    await until('the service on alpha', runsOn('alpha'), 300)
    shows(await ended('alpha', 'tandem patch --yes'), /Nothing to do/, /exit 0$/)
  })
  await check('an upgrade stops neither the daemon nor the service', async () => {
    await until('the service on alpha', runsOn('alpha'), 300)
    const processes = async () => `${await pid('alpha', 'tandemd')} ${await pid('alpha', 'httpd')}`
    const [before, service] = [await processes(), await pid('alpha', 'httpd')]
    shows(await slow('alpha', 'dnf install -y /lab/share/next.rpm'), /the daemons still run the old version/)
    must((await processes()) === before, `processes ${before}, then ${await processes()}`)
    shows(await sh('alpha', 'tandem --version; systemctl is-enabled tandemd'), /99\.0\.0~next.*\nenabled$/s)
    await slow('alpha', 'systemctl restart tandemd && systemctl restart tandem-beat')
    await until('the service on alpha', runsOn('alpha'), 300)
    await until('both nodes up', bothUp('alpha'), 300)
    must((await pid('alpha', 'httpd')) === service, 'the service was restarted')
  })
  if (!hasOwnNode)
    await check('the commands of Heartbeat work', async () => {
      await slow('beta', 'dnf install -y /lab/share/commands.rpm')
      shows(await sh('beta', 'cl_status hbstatus'), /running/)
    })
  await check('a removal moves the service to the other node, and keeps the configuration', async () => {
    shows(await slow('alpha', 'dnf remove -y tandem'), /not deleted.*\/etc\/ha\.d \/var\/lib\/tandem/)
    shows(await ended('alpha', 'systemctl is-active tandemd tandem-beat tandem-lease httpd'), /^(inactive\n){4}/)
    await until('the service on beta', runsOn('beta'), 300)
    const left = await sh('alpha', "find /etc /usr /run/systemd/system -iname '*tandem*'; ls /etc/ha.d/ha.cf")
    must(left === '/etc/ha.d/ha.cf', `files remain: ${left}`)
  })
  await check('after a removal, the configuration of firewalld is still valid', async () => {
    shows(await slow('beta', 'dnf remove -y tandem'), /firewalld still uses the service tandem/)
    await slow('beta', 'firewall-offline-cmd --check-config')
  })
}
