/** Stops, removes and purges the package, and tests the commands of Heartbeat. */

/** `guests` comes from openGuests, `scene` from test/install/deb.suite.mjs. */
export async function leaving(guests, scene) {
  const { sh, until, bothUp, runsOn, events, must } = guests
  const { check, figures, commands } = scene
  await check('systemctl stop moves the service to the other node', async () => {
    const from = events.length
    await sh('beta', 'systemctl stop tandemd')
    must((await sh('beta', 'cat /run/web.pid', { allow: true })).includes('No such file'), 'the resource still runs')
    await until('the service on alpha', runsOn('alpha'))
    await until(
      'the helpers stopped',
      async () =>
        (await sh('beta', 'systemctl is-active tandem-beat tandem-lease', { allow: true })) === 'inactive\ninactive',
    )
    const moved = events.slice(from).find(line => line.startsWith('moved alpha'))
    figures.set('systemctl stop of the owner: client without service', `${Number(moved?.split(' ')[3]) / 1000} s`)
    await sh('beta', 'systemctl start tandemd')
    await until('both nodes up', bothUp('alpha'))
  })
  await check('the commands of Heartbeat work at their old paths', async () => {
    await sh('beta', `dpkg -i ${commands}`)
    must(/running/.test(await sh('beta', 'cl_status hbstatus')), 'cl_status')
    await sh('beta', '/usr/share/heartbeat/hb_takeover')
    await until('the service on beta', runsOn('beta'))
    await sh('beta', 'hb_standby')
    await until('the service on alpha', runsOn('alpha'))
    await sh('beta', 'dpkg -r tandem-heartbeat-commands')
  })
  await check('removed: the service moves; purged: only files of the administrator remain', async () => {
    await sh('alpha', 'dpkg -r tandem')
    await until('the service on beta', runsOn('beta'))
    const text = await sh('alpha', 'dpkg -P tandem')
    const kept = ['ha.cf', 'haresources', 'authkeys', 'agents.ini', 'resource.d/web']
    const [line, ...more] = text.split('\n').filter(one => one.includes('did not install them'))
    must(more.length === 0 && kept.every(name => line?.includes(`/etc/ha.d/${name}`)), text)
    const left = await sh(
      'alpha',
      "find / -xdev -path /lab -prune -o -path /root -prune -o -iname '*tandem*' -print | grep -vE '^/(proc|sys|run/systemd/(units|transient)|var/log|tmp/systemd-private|var/tmp/systemd-private)' || true",
    )
    must(left === '', `files remain: ${left}`)
  })
}
