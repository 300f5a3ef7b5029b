/** Restarts, crashes and hanging processes of the daemons. They must not interrupt the service. */

/** `guests` comes from openGuests, `scene` from test/install/deb.suite.mjs. */
export async function faults(guests, scene) {
  const { sh, until, events, uninterrupted, restarted, startClient, must, sleep } = guests
  const { check, always, figures } = scene
  startClient()
  await always('the client gets answers', async () => {
    await until('an answer', () => events.some(line => line.startsWith('first')) || events.at(-1))
    await sleep(1_500)
    events.length = 0 // ignore requests from before the first answer
  })
  await check('systemctl restart does not interrupt the service', () =>
    uninterrupted('alpha', () => restarted('alpha', 'tandemd', () => sh('alpha', 'systemctl restart tandemd'))),
  )
  await check('kill -9 of the daemon does not interrupt the service', () =>
    uninterrupted('alpha', () => restarted('alpha', 'tandemd', at => sh('alpha', `kill -9 ${at}`))),
  )
  await check('a pid file that Heartbeat has left does not prevent the restart of the daemon', () =>
    uninterrupted('alpha', async () => {
      await sh('alpha', 'echo 1 >/run/heartbeat.pid')
      await restarted('alpha', 'tandemd', at => sh('alpha', `kill -9 ${at}`))
      await sh('alpha', 'rm /run/heartbeat.pid')
    }),
  )
  await check('kill -9 of the heartbeat process does not interrupt the service', () =>
    uninterrupted('alpha', () => restarted('alpha', 'tandem-beat', at => sh('alpha', `kill -9 ${at}`))),
  )
  await check('kill -9 of tandem-lease does not interrupt the service', () =>
    uninterrupted('alpha', () => restarted('alpha', 'tandem-lease', at => sh('alpha', `kill -9 ${at}`))),
  )
  await check('systemctl stop of only the heartbeat process does not interrupt the service: it is started again', () =>
    uninterrupted('alpha', () => restarted('alpha', 'tandem-beat', () => sh('alpha', 'systemctl stop tandem-beat'))),
  )
  await check('the watchdog kills a hanging daemon without interrupting the service', async () => {
    const begun = Date.now()
    // At deadtime 10, the watchdog leaves 3 s of the grace. The start can take longer.
    const stopping = () => restarted('alpha', 'tandemd', at => sh('alpha', `kill -STOP ${at}`))
    const text = await uninterrupted('alpha', stopping, { mayExpire: true })
    must(
      /Watchdog timeout/.test(await sh('alpha', 'journalctl -u tandemd --no-pager -o cat')),
      'the watchdog did not kill it',
    )
    figures.set(
      'SIGSTOP to running again, with the watchdog',
      `${((Date.now() - begun - 1_500) / 1000).toFixed(1)} s at most, ${text}`,
    )
    return text
  })
  await check('the watchdog kills a hanging heartbeat process without interrupting the service', async () => {
    await uninterrupted('alpha', () => restarted('alpha', 'tandem-beat', at => sh('alpha', `kill -STOP ${at}`)))
    must(
      /Watchdog timeout/.test(await sh('alpha', 'journalctl -u tandem-beat --no-pager -o cat')),
      'the watchdog did not kill it',
    )
  })
}
