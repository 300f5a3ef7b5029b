/** People who know other files write `=` or `:` after a directive of ha.cf. */
import { describe, expect, test } from 'vitest'
import { type Directive, directives } from '../../src/config/directives.ts'
import { checkSettings } from '../../src/config/readSettings.ts'
import { anyHost, briefly, filesOf, goodHaCf, haCfWith, read } from './reading.ts'

const checked = (haCf: string) => checkSettings(filesOf({ haCf }), anyHost)

describe.each([' = ', '=', '= ', ' =', ': ', ':', ' : ', ' := ', '\t=\t'])('with %j', between => {
  test('each directive gets a message that names the sign, and the other messages of a line without it', () => {
    for (const name of [...Object.keys(directives), 'udp', 'UCAST']) {
      const { problems } = checked(`${goodHaCf}${name}${between}eth0 10.0.0.2\n`)
      const directive = name === 'udp' ? 'bcast' : (name.toLowerCase() as Directive)
      const [sign, others] = [
        problems.filter(one => one.code === 'HA107'),
        problems.filter(one => one.code !== 'HA107'),
      ]
      expect(sign, name).toMatchObject([
        {
          text: `"${between.trim()}" between ${directive} and its value`,
          line: 7,
          column: name.length + 1 + between.search(/\S/),
        },
      ])
      const without = checked(`${goodHaCf}${name} eth0 10.0.0.2\n`).problems
      if (sign[0]!.level === 'error')
        expect(
          others.map(one => one.text),
          name,
        ).toEqual(without.map(one => one.text))
    }
  })

  test('the only link gets one error, with the right line', () => {
    const { problems } = checked(goodHaCf.replace('bcast eth0 eth1', `ucast${between}eth0 10.0.0.2 # beta`))
    expect(problems).toMatchObject([{ level: 'error', fix: 'write ucast eth0 10.0.0.2' }])
  })
})

test('the advice repeats no password', () => {
  const { problems } = checked(`${goodHaCf}fence = alpha /a --key SECRET\n`)
  expect(problems.find(({ code }) => code === 'HA107')?.fix).toBe('remove the "="')
})

test.each(['ping ::1', 'ping ::ffff:10.0.0.254', 'env A=b', '# deadtime = 5', 'cluster a=b'])(
  '%s has no such sign',
  line => expect(briefly(checked(haCfWith(line))).join()).not.toContain('HA107'),
)

test.each([
  ['respawn = nobody /usr/bin/thing', 'error', { respawn: [] }],
  ['logfile : /var/log/ha-log', 'error', { logging: { logfile: undefined } }],
  ['ucast = 10.0.0.2', 'error', { links: [{}, {}, { device: '=' }] }],
  ['status_group =nagios', 'error', { statusGroup: '=nagios' }],
  ['status_group : nagios', 'warning', { statusGroup: 'nagios' }],
  ['cluster =shop', 'warning', { clusterName: '=shop' }],
  ['debug = 1', 'warning', {}],
  ['env = A=b', 'warning', {}],
])('%s starts the daemon as it always did; for a check it is an %s', (line, level, settings) => {
  const haCf = `${goodHaCf}${line}\n`
  expect(read({ haCf }).settings).toMatchObject(settings)
  expect(read({ haCf }).problems).toContainEqual(expect.objectContaining({ code: 'HA107', level: 'warning' }))
  expect(checked(haCf).problems).toContainEqual(expect.objectContaining({ code: 'HA107', level }))
})
