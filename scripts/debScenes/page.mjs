/** The web page under systemd: started on demand, without rights, and ended when idle. */

/** `guests` comes from openGuests, `scene` from test/install/deb.suite.mjs. */
export async function page(guests, scene) {
  const { sh, pid, until, bothUp, must } = guests
  const { check, figures } = scene
  /** The minimal Debian has no curl. */
  const get = (node, address, path, host = address) =>
    sh(
      node,
      `bash -c 'exec 3<>/dev/tcp/${address}/8694; printf "GET ${path} HTTP/1.0\\r\\nHost: ${host}\\r\\n\\r\\n" >&3; cat <&3'`,
      {
        allow: true,
      },
    )
  const state = unit => sh('alpha', `systemctl is-active tandem-page.${unit}`, { allow: true })

  await check('the web page is off until it is enabled, and its server starts with the first request', async () => {
    must((await state('socket')) === 'inactive', 'the package has opened the port')
    await sh('alpha', 'systemctl enable --now tandem-page.socket')
    must((await state('service')) === 'inactive', 'the server runs without a client')
    const status = await get('alpha', '127.0.0.1', '/status.json')
    must(/^HTTP\/1.1 200.*"node": "alpha"/s.test(status), status)
    must(/^HTTP\/1.1 200.*<\/html>$/s.test(await get('alpha', '127.0.0.1', '/')), 'the page is incomplete')
    must(/^HTTP\/1.1 200/.test(await get('alpha', '127.0.0.1', '/model.json')), 'there is no model')
    must(/refused/.test(await get('beta', '10.77.0.1', '/')), 'another host can read the page')
  })
  await check('the server of the web page has no rights, sees only its own socket, and ends when idle', async () => {
    await get('alpha', '127.0.0.1', '/metrics')
    const at = `/proc/${await pid('alpha', 'tandem-page')}`
    const text = await sh(
      'alpha',
      `grep -E '^(Uid|CapEff|NoNewPrivs):' ${at}/status; ls -A ${at}/root/run/tandem ${at}/root/etc/ha.d`,
    )
    must(!/^Uid:\s+0\s/m.test(text) && /^CapEff:\s+0+$/m.test(text) && /^NoNewPrivs:\s+1$/m.test(text), text)
    must(/ha\.d:\n\n\S+tandem:\nmonitor\.sock$/.test(text), text)
    const memory = await sh('alpha', `awk '/^(Rss|Pss):/ {printf "%s %.0f MiB ", $1, $2 / 1024}' ${at}/smaps_rollup`)
    figures.set('memory of tandem-page', memory)
    await until('the end of the server', async () => (await state('service')) === 'inactive' || state('service'))
  })
  await check(
    'the web page gets another address as docs/tasks/watch.md says, and survives a restart of tandemd',
    async () => {
      const edit = (unit, text) =>
        sh(
          'alpha',
          `d=/run/systemd/system/tandem-page.${unit}.d; mkdir $d; printf '${text}' >$d/override.conf; systemctl daemon-reload`,
        )
      await edit('socket', '[Socket]\\nListenStream=10.77.0.1:8694\\n')
      await edit('service', '[Service]\\nEnvironment="OPTIONS=--allow-host alpha.example.com"\\n')
      await sh('alpha', 'systemctl restart tandem-page.socket')
      must(
        /^HTTP\/1.1 421/.test(await get('beta', '10.77.0.1', '/metrics', 'other.example.com')),
        'any name is accepted',
      )
      await sh('alpha', 'systemctl restart tandemd')
      await until('the metrics', async () => {
        const metrics = await get('beta', '10.77.0.1', '/metrics', 'alpha.example.com')
        return /^tandem_up 1$/m.test(metrics) || metrics
      })
      await until('both nodes up', bothUp('alpha'))
    },
  )
}
