/** Whatever one node finds, both nodes and all displays give the same verdict. */
import { expect, test } from 'vitest'
import { pluginOutput } from '../../src/cli/status/plugin.ts'
import { renderBrief } from '../../src/cli/status/renderStatus.ts'
import { advise, toType } from '../../src/common/advice.ts'
import { rowOf, rows } from '../../src/protocol/findings.ts'
import { withVerdict } from '../../src/views/causes.ts'
import { metricsText } from '../../src/views/metrics.ts'
import { causesOf, commonCauses, duringPatch, verdictOf } from '../../src/views/verdict.ts'
import { bandOf } from '../../src/web/browser/status/band.ts'
import { says, type, withDaemon } from '../cli/fake.ts'
import { overviewOf, story } from '../page/fakeDaemon.ts'

const well = story('all-well')

/** The status of each node, when they have told each other what they see. */
function statuses(seen, knows = {}) {
  const alone = Object.entries(seen).map(([node, part]) => withVerdict({ ...well, node, ...part }, knows[node]))
  const lists = new Map(alone.map(({ node, causes }) => [node, causes]))
  return alone.map(status => ({ ...status, ...verdictOf(commonCauses(status.node, lists)) }))
}

/** The same on each node. */
function said(seen, knows = {}) {
  const [first, ...others] = statuses(seen, knows).map(status => causesOf(status).map(({ text, fix }) => [text, fix]))
  for (const other of others) expect(other).toEqual(first)
  return first
}

async function displays(status) {
  let code: unknown
  await withDaemon(says({ done: true, status }), async ({ runDir }) => {
    code = (await type(['tandem', 'status', '--run-dir', runDir])).code
  })
  return {
    headline: status.headline,
    code,
    plugin: pluginOutput(status)[0],
    metric: /^tandem_state\S+ (\d)$/m.exec(metricsText(status))[1],
    band: bandOf({ overview: overviewOf(status) }).sign,
  }
}

const error = (code, text, more = {}) => ({ level: 'error', code, text, ...more })

test.for(Object.keys(rows).flatMap(code => ['alpha', 'beta'].map(node => [code, node])))(
  '%s on %s',
  async ([code, node]) => {
    const { severity, isCommon, isOrder } = rowOf(code)
    const found = { problems: [error(code, 'the text', severity === 'notice' && { level: 'warning' })] }
    const both = statuses({ alpha: {}, beta: {}, ...(isCommon && { alpha: found, beta: found }), [node]: found })
    const [onAlpha, onBeta] = [await displays(both[0]), await displays(both[1])]
    expect(onAlpha).toEqual(onBeta)
    expect(onAlpha).toMatchObject(
      {
        notice: { headline: 'all well', code: 0, plugin: 'OK', metric: '0', band: 'ok' },
        warning: { code: 6, plugin: 'WARNING', metric: '1', band: isOrder ? 'pause' : 'soon' },
        critical: { code: 6, plugin: 'CRITICAL', metric: '2', band: 'now' },
      }[severity],
    )
    const teller = both.find(one => one.node === node)
    expect(metricsText(teller)).toContain(`code="${code}",severity="${severity}"`)
    for (const { causes } of both)
      expect(causes.map(({ fix }) => typeof fix)).toEqual(severity === 'notice' ? [] : ['string'])
  },
)

const withMail = mail => ({ groups: well.groups.map(one => (one.name === 'mail' ? { ...one, ...mail } : one)) })
const failing = failed => ({ runOf: name => ({ waits: '', failed: name === 'mail' ? failed : undefined }) })

test('the node on which a group has failed says why, also with names that lie within each other', () => {
  const seen = withMail({ failedOn: ['db1'], ...advise(toType('then', 'tandem clear mail', 'db1')) })
  expect(said({ db1: seen, db10: seen }, { db1: failing('db10 is down') })).toEqual([
    ['mail has failed on db1: db10 is down', 'then type on db1: tandem clear mail'],
  ])
})

test('an error about db10 does not explain db1', () => {
  const nodes = ['db1', 'db10'].map(name => ({ ...well.nodes[1], name, state: 'dead', why: 'no heartbeat' }))
  const problems = [error('SILENT', 'db10 is silent', { about: 'db10' })]
  expect(said({ alpha: { nodes, problems } }).map(([text]) => text)).toEqual([
    'db1 is dead: no heartbeat',
    'db10 is silent',
  ])
})

test('what a node says of itself names that node, and so does its advice', () =>
  expect(
    said({ is: { problems: [error('BEAT', 'this node is slow', advise(toType('to see', 'top')))] }, on: {} }),
  ).toEqual([['on is, this node is slow', 'on is, to see, type: top']]))

test('an order stands once, with the reason that only one node knows', () => {
  const order = text => ({ problems: [error('MAINTENANCE', text, { about: 'beta', fix: 'end it' })] })
  expect(said({ alpha: order('in maintenance'), beta: order('in maintenance: upgrade') })).toEqual([
    ['in maintenance: upgrade', 'end it'],
  ])
})

test('a state that the other node had a moment ago does not count', () => {
  const [, onBeta] = statuses({ alpha: withMail({ state: 'starting' }), beta: {} })
  expect([onBeta.headline, onBeta.causes]).toEqual(['all well', []])
})

test('an exposure hides neither an outage nor the lack of a successor, and no command waits for it', () => {
  const problems = [error('OPEN', 'it is open')]
  const alone = withMail({ state: 'alone', takeover: { promised: false, why: 'alpha has old data' } })
  expect(statuses({ alpha: { problems }, beta: {} })[1]).toMatchObject({ state: 'degraded', ready: true })
  expect(said({ alpha: { problems, ...alone } }).map(([text]) => text)).toEqual(['alpha has old data', 'it is open'])
  expect(statuses({ alpha: { problems, ...withMail({ state: 'stopped', on: [] }) } })[0]).toMatchObject({
    headline: 'DOWN: mail is stopped',
    ready: false,
  })
})

test('the causes of a node with 0.5.0 are shown as they come', () => {
  const lists = new Map([
    ['alpha', []],
    ['beta', [{ code: 'NEW', node: 'beta', text: 'it creaks' }]],
  ])
  expect(verdictOf(commonCauses('alpha', lists))).toMatchObject({
    severity: 'warning',
    headline: 'DEGRADED: on beta, it creaks',
  })
})

test('a restart after a failure is no move that needs nobody', () => {
  const seen = withMail({ state: 'starting', because: 'an operator moved it to beta' })
  for (const status of statuses({ alpha: seen, beta: seen }, { beta: failing('svc has ended') })) {
    expect(bandOf({ overview: overviewOf(status) })).toMatchObject({
      sign: 'now',
      reasons: ['mail has failed on beta: svc has ended'],
    })
    expect(renderBrief(status, { width: 100, height: 24, color: false })).toContain('cause: mail has failed on beta')
  }
})

test('a log is to be read on the node where the start has failed, not on the one that has the group now', () => {
  const seen = { failedOn: ['alpha'], state: 'alone' }
  const clear = toType('then', 'tandem clear mail', 'alpha')
  const alpha = withMail({ ...seen, ...advise(toType('to see why', 'journalctl -u broken'), clear) })
  for (const status of statuses({ alpha, beta: withMail({ ...seen, ...advise(clear) }) }, { alpha: failing('broken') }))
    expect(bandOf({ overview: overviewOf(status) }).fixes.map(({ command, on }) => `${on}: ${command}`)).toEqual([
      'alpha: journalctl -u broken',
      'alpha: tandem clear mail',
    ])
})

test('the band says once that a node is sick, and has the command of a maintenance once', () => {
  const end = advise(toType('to end it', 'tandem maintenance off'))
  const problems = [
    error('SICK', 'beta is sick: its check fails', { about: 'beta', summary: 'beta is sick', ...advise('repair it') }),
    error('MAINTENANCE', 'db is in maintenance', { about: 'alpha', ...end }),
  ]
  const seen = { problems, groups: well.groups.map(one => ({ ...one, state: 'alone', ...end })) }
  for (const status of statuses({ alpha: seen, beta: seen })) {
    const { title, reasons, fixes } = bandOf({ overview: overviewOf(status) })
    expect([title, ...reasons].join().match(/is sick/g)).toHaveLength(1)
    expect(fixes.flatMap(({ command }) => command ?? [])).toEqual(['tandem maintenance off'])
  }
})

test('each group stays a cause, in the same order on both nodes, and the same words stand once', () => {
  const alone = { state: 'alone', takeover: { promised: false, why: 'the other node lacks a program' } }
  const seen = { groups: well.groups.map(one => ({ ...one, ...alone })) }
  for (const status of statuses({ beta: seen, alpha: seen })) {
    expect(status.causes.map(({ group }) => group)).toEqual(well.groups.map(({ name }) => name))
    expect(causesOf(status)).toHaveLength(1)
  }
})

test('no cause sends the reader to a dead node', () => {
  const nodes = well.nodes.map(one => (one.name === 'beta' ? { ...one, state: 'dead' } : one))
  const [status] = statuses({ alpha: { nodes, ...withMail({ on: ['alpha'], owner: 'alpha', failedOn: ['beta'] }) } })
  expect(status.causes.map(({ code }) => code)).toEqual(['NODE'])
})

test('the witness says on each display that it does not know the groups', () => {
  const nodes = well.nodes.map(one => (one.here ? { ...one, witness: true } : one))
  const [status] = statuses({ alpha: { nodes, groups: [] } })
  expect(pluginOutput(status)[1]).toMatch(/^TANDEM OK - all well: the witness does not know the groups/)
  expect(bandOf({ overview: overviewOf(status) }).reasons).toEqual(['the witness does not know the groups'])
})

test('during a round of patch nobody is told to end a standby, or to wait for a round that has stopped', () => {
  const nodes = well.nodes.map(node => ({ ...node, standby: node.name === 'beta' }))
  const problems = [
    error('PATCH', 'it updates', { about: 'alpha' }),
    error('PATCH-FAILED', 'it has stopped', { about: 'alpha' }),
  ]
  const status = withVerdict({ ...well, nodes, problems })
  expect(JSON.stringify(status.causes)).toContain('tandem unstandby')
  const causes = duringPatch(status.causes, status)
  expect(causesOf({ ...status, causes }).map(({ text }) => text)).toEqual(['it has stopped'])
  expect(causes.map(({ code }) => code)).toContain('NODE')
})
