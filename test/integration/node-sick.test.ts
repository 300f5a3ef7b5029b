/** What people see of sick nodes, with real daemons: the status on both nodes, the plugin, the metrics and an alert. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { metricsText } from '../../src/views/metrics.ts'
import { group, leased, startNodes, type TestNode, type, untilStatus, well } from './nodeTestbed.ts'
import { alpha, beta, testbed, useNodes } from './useNodes.ts'

useNodes()

const sickFile = ({ name }: TestNode) => join(testbed.dir, `${name}.sick`)
const fallIll = (node: TestNode) => writeFileSync(sickFile(node), '')
const recover = (node: TestNode) => rmSync(sickFile(node))

function script(name: string, text: string): string {
  writeFileSync(join(testbed.dir, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 })
  return join(testbed.dir, name)
}

async function said(node: TestNode, ...words: string[]) {
  const { code, out } = await type(node, 'status', ...words)
  return { code, out: out.replace(/\s+/g, ' ') }
}

const untilSick = (node: TestNode, ...names: string[]) =>
  untilStatus(node, `sick: ${names}`, status => {
    const { sickOn, healthyOn, state } = group(status, 'lb')
    return `${sickOn}` === `${names}` && healthyOn?.length === 2 - names.length && state === 'alone'
  })

test('the waiting node is sick, then both are, then only the active one, and at last none', async () => {
  const check = script(
    'check',
    `[ ! -e ${testbed.dir}/$(uname -n).sick ] || { echo 'no <b>backend</b> | 503'; exit 1; }`,
  )
  const inbox = join(testbed.dir, 'inbox')
  writeFileSync(inbox, '')
  const tell = script('tell', `cat >${inbox}.$$ && cat ${inbox}.$$ >>${inbox}`)
  await startNodes(testbed, [alpha, beta], {
    haCf: `${leased}bcast eth0\nauto_failback off\nnode alpha beta\nalert program ${tell}\n`,
    haresources: 'alpha name=lb 10.77.0.100/24/eth0 healthy::proxy\n',
    agentsIni: `[healthy::proxy]\ncheck = command ${check}\nmonitor_interval = 300ms\nfall = 2\ncheck_timeout = 10s\n`,
  })

  fallIll(beta)
  for (const node of [alpha, beta]) {
    const status = await untilSick(node, 'beta')
    expect(group(status, 'lb')).toMatchObject({ on: ['alpha'], takeover: { promised: false } })
    expect(group(status, 'lb').couldStartOn).not.toContain('beta')
    expect(metricsText(status)).toMatch(/^tandem_group_healthy\{.*node="beta"\} 0$/m)
    const { code, out } = await said(node)
    expect(code).toBe(6)
    expect(out).toContain('if alpha dies now: lb would start on beta, but might NOT work (beta is sick)')
    expect(out).toContain('beta is sick: healthy::proxy')
    expect(out).not.toContain('tandem clear')
    expect(status.problems.find(({ code }) => code === 'SICK')?.text).toMatch(
      node === beta ? /no <b>backend/ : /healthy::proxy fails there/,
    )
    // What the check has found reaches the other node a moment after the verdict.
    await expect.poll(async () => (await said(node)).out).toMatch(/beta is sick: healthy::proxy.*no <b>backend/)
  }
  expect(await said(beta, '--plugin')).toMatchObject({
    code: 1,
    out: expect.stringMatching(/^TANDEM WARNING - beta is sick: [^|]*\/ 503[^|]* \| [^|]*nodes_sick=1[^|]*$/),
  })

  fallIll(alpha)
  await untilSick(beta, 'alpha', 'beta')
  expect(await said(beta, '--plugin')).toMatchObject({ code: 2, out: expect.stringContaining('all nodes are sick') })

  recover(beta)
  await untilStatus(alpha, 'the move', status => `${group(status, 'lb').on}` === 'beta')
  expect(await untilSick(alpha, 'alpha')).toMatchObject({ state: 'degraded', lastFailover: { from: 'alpha' } })
  await expect.poll(() => readFileSync(inbox, 'utf8')).toMatch(/^ {2}alpha is sick: healthy::proxy.*no <b>backend/m)

  recover(alpha)
  for (const node of [alpha, beta]) await untilStatus(node, 'all well', well)
})
