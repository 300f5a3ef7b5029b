/** If the daemons cannot be started again, the node releases its resources before the peer takes them over. */

/** The clocks of two guests differ a little, and journald stamps a line only when it reads it. The stops take over two seconds. */
const stampErrorS = 0.05

/** `guests` comes from openGuests, `scene` from test/install/deb.suite.mjs. */
export async function lastResort(guests, scene) {
  const { sh, pid, until, bothUp, runsOn, instant, must } = guests
  const { check, figures } = scene
  await check(
    'if both daemons cannot be started again, all resources are released before the peer takes over',
    async () => {
      await sh('alpha', 'mv /usr/lib/tandem/node/node /usr/lib/tandem/node/node.away')
      const begunS = Number(await sh('alpha', 'date +%s.%N'))
      await sh('alpha', `kill -9 ${await pid('alpha', 'tandemd')} ${await pid('alpha', 'tandem-beat')}`)
      const log = 'journalctl -u tandem-last-resort --no-pager -o short-unix'
      await until('the stop', async () => /all resources are stopped/.test(await sh('alpha', log)) || 'not yet', 120)
      must((await sh('alpha', 'ls /run/web.pid', { allow: true })).includes('No such file'), 'the resource still runs')
      await until('the service on beta', runsOn('beta'))
      const released = await instant('alpha', 'tandem-last-resort', begunS, /all resources are stopped/)
      const taken = await instant('beta', 'tandemd', begunS, /Running .* start/)
      must(released < taken, `released at ${released}, taken over at ${taken}`)
      figures.set(
        'kill -9 of both daemons without Node.js: released after',
        `${(released - begunS).toFixed(1)} s, taken over after ${(taken - begunS).toFixed(1)} s`,
      )
      // systemd still tries, and "start" would wait for an attempt that has found only the Node.js of Debian.
      await sh(
        'alpha',
        'mv /usr/lib/tandem/node/node.away /usr/lib/tandem/node/node; systemctl reset-failed tandemd tandem-beat; systemctl restart tandemd',
      )
      await until('both nodes up', bothUp('beta'), 90)
    },
  )
  await check(
    'if only tandemd cannot be started again, its resources are released, and the peer takes over at once',
    async () => {
      await sh('beta', 'tandem takeover', { allow: true })
      await until('the service on beta', runsOn('beta'))
      await sh('beta', 'mv /usr/lib/tandem/dist/tandemd.cjs /root')
      const begunS = Number(await sh('beta', 'date +%s.%N'))
      await sh('beta', `kill -9 ${await pid('beta', 'tandemd')}`)
      await until('the service on alpha', runsOn('alpha'), 150)
      const released = await instant('beta', 'tandem-last-resort', begunS, /all resources are stopped/)
      const taken = await instant('alpha', 'tandemd', begunS, /Running .* start/)
      // The heartbeats report the release, so the peer does not wait for a deadtime.
      must(released - stampErrorS < taken && taken < released + 5, `released at ${released}, taken over at ${taken}`)
      must((await sh('beta', 'cat /run/web.pid', { allow: true })).includes('No such file'), 'the resource still runs')
      figures.set(
        'kill -9 of tandemd without a restart: released after',
        `${(released - begunS).toFixed(1)} s, taken over after ${(taken - begunS).toFixed(1)} s`,
      )
      await sh(
        'beta',
        'mv /root/tandemd.cjs /usr/lib/tandem/dist; systemctl reset-failed tandemd; systemctl start tandemd',
      )
      await until('both nodes up', bothUp('alpha'), 90)
      await sh('beta', 'tandem takeover')
      await until('the service on beta', runsOn('beta'))
    },
  )
}
