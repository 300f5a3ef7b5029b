/** Mistakes of an administrator on one node. They must not stop the service. */

/** `guests` comes from openGuests, `scene` from test/install/deb.suite.mjs. */
export async function mistakes(guests, scene) {
  const { sh, web, until, bothUp, runsOn, restarted, must } = guests
  const { check } = scene
  const mistaken = [
    ['a misspelt word in ha.cf', "sed -i 's/^deadtime/deadtme/' ha.cf", /ha\.cf:\d+:1: /],
    ['haresources is missing', 'rm haresources', /haresources: the file does not exist/],
  ]
  for (const [name, mistake, place] of mistaken)
    await check(`${name}, and systemctl restart: the service continues, and status says what to do`, async () => {
      const before = await web('alpha')
      await sh('alpha', `cd /etc/ha.d; cp -a ha.cf haresources /root; ${mistake}`)
      await restarted('alpha', 'tandemd', () => sh('alpha', 'systemctl restart tandemd'))
      await until('the service on alpha', runsOn('alpha'))
      const text = (await sh('alpha', 'tandem status', { allow: true })).replace(/\s+/g, ' ')
      must(
        /an older copy of its configuration files/.test(text) && place.test(text) && /tandem reload/.test(text),
        text,
      )
      await sh('alpha', 'cd /root; cp -a ha.cf haresources /etc/ha.d; tandem reload')
      await until('both nodes up', bothUp('beta'))
      await until('the service on alpha', runsOn('alpha'))
      must((await web('alpha')) === before, 'the resource was restarted')
    })
}
