/** The systemd settings of both services, and what resources inherit from them. */

/** `guests` comes from openGuests, `scene` from test/install/deb.suite.mjs. */
export async function protection(guests, scene) {
  const { sh, pid, web, until, status, bothUp, restarted, must } = guests
  const { check, figures } = scene
  await check('the heartbeat process has its own user, and no rights except for its port', async () => {
    const beat = await pid('alpha', 'tandem-beat')
    const text = await sh(
      'alpha',
      `grep -E '^(Uid|CapEff|NoNewPrivs|Seccomp):' /proc/${beat}/status; chrt -p ${beat} | head -1`,
    )
    must(
      !/^Uid:\s+0\s/m.test(text) && /^CapEff:\s+0000000000000400$/m.test(text) && /^NoNewPrivs:\s+1$/m.test(text),
      text,
    )
    must(/SCHED_RR\|SCHED_RESET_ON_FORK/.test(text), text)
    const rss = async unit =>
      Number(await sh('alpha', `awk '/^VmRSS/ {print $2}' /proc/${await pid('alpha', unit)}/status`))
    figures.set(
      'memory (RSS), tandemd + tandem-beat',
      `${((await rss('tandemd')) / 1024).toFixed(0)} + ${((await rss('tandem-beat')) / 1024).toFixed(0)} MiB`,
    )
  })
  await check(
    'if real-time priority is not allowed, the heartbeat process runs without it, and status shows that',
    async () => {
      const folder = '/run/systemd/system/tandem-beat.service.d'
      await sh(
        'beta',
        `mkdir ${folder}; printf '[Service]\\nLimitRTPRIO=0\\n' >${folder}/50-test.conf; systemctl daemon-reload`,
      )
      await restarted('beta', 'tandem-beat', () => sh('beta', 'systemctl restart tandem-beat'))
      await until('both nodes up', bothUp('beta'))
      must(
        /SCHED_OTHER/.test(await sh('beta', `chrt -p ${await pid('beta', 'tandem-beat')}`)),
        'it has real-time priority',
      )
      const { beat } = await status('beta')
      must(beat.realtime === false, JSON.stringify(beat))
      await sh('beta', `rm -r ${folder}; systemctl daemon-reload`)
      await restarted('beta', 'tandem-beat', () => sh('beta', 'systemctl restart tandem-beat'))
      await until('both nodes up', bothUp('beta'))
    },
  )
  await check('systemd monitors and protects both services, with times that fit the deadtime', async () => {
    const deadtimeS = Number(await sh('alpha', 'awk \'$1 == "deadtime" {print $2}\' /etc/ha.d/ha.cf'))
    const [daemonLimit, beatLimit] = deadtimeS === 10 ? ['11s', '2.7s'] : ['19s', '7.2s']
    const ofDaemon = { WatchdogUSec: daemonLimit, WatchdogSignal: '9', TimeoutAbortUSec: '1s' }
    // SIGTERM comes 0.3 s before the kill, so that a process that was only paused can prolong the lease.
    const ofBeat = { WatchdogUSec: beatLimit, WatchdogSignal: '15', TimeoutAbortUSec: '300ms' }
    const wanted = {
      RestartUSec: '100ms',
      OnFailure: 'tandem-last-resort.service',
      MemoryMin: String(64 * 1024 * 1024),
    }
    for (const [unit, more] of [
      ['tandemd', { ...ofDaemon, KillMode: 'process', OOMScoreAdjust: '-900' }],
      ['tandem-beat', { ...ofBeat, OOMScoreAdjust: '-1000', LimitRTTIME: '10000000', LimitCORE: '0' }],
    ]) {
      // Debian 12 prints 7.200000s.
      const shown = (await sh('alpha', `systemctl show ${unit}`))
        .split('\n')
        .map(line => line.replace(/(\.\d+?)0+s$/, '$1s'))
      const lacking = Object.entries({ ...wanted, ...more }).filter(
        ([name, value]) => !shown.includes(`${name}=${value}`),
      )
      const names = lacking.map(([name]) => name)
      must(names.length === 0, `${unit}: ${shown.filter(line => names.includes(line.split('=')[0])).join(', ')}`)
    }
  })
  await check('a resource inherits no environment, priority or open files of tandemd', async () => {
    const at = `/proc/${await web('alpha')}`
    const inherited = await sh(
      'alpha',
      `tr '\\0' '\\n' <${at}/environ; cat ${at}/oom_score_adj; grep Umask ${at}/status; ls ${at}/fd`,
    )
    must(!/NOTIFY|WATCHDOG|INVOCATION|JOURNAL|LISTEN|NODE_|MALLOC/.test(inherited), inherited)
    must(/^0\nUmask:\t0022\n0\n1\n2\n3$/m.test(inherited), inherited) // 3 is its own socket
  })
}
