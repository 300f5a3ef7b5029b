/** The view "What if?" with the clusters of etc-examples/, and with clusters that are hard to draw. */

import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { agentFacts } from '../../src/agents/builtins.ts'
import type { Model } from '../../src/common/model.ts'
import { forecast } from '../../src/forecast/forecast.ts'
import { modelFromText } from '../../src/forecast/modelFromText.ts'
import { needs } from '../needs.ts'
import { isLong } from '../size.ts'
import { expectAccessible, forPages, looks, useChromium } from './chromium.ts'
import { answered, seek, seekEnd, textOf, useModelServer } from './whatIf.ts'

const examples = readdirSync('etc-examples', { recursive: true, encoding: 'utf8' })
  .filter(path => path.endsWith('ha.cf'))
  .map(path => join('etc-examples', dirname(path)))
  .map(folder => {
    const read = (name: string): string => readFileSync(join(folder, name), 'utf8')
    const [haCf, haResources] = [read('ha.cf'), read('haresources')]
    // agents.ini only where the checks need it: only the agents on a host know which other keys it may have.
    const checks = haResources.includes('healthy::') && { agentsIni: read('agents.ini') }
    const model = modelFromText({ haCf, haResources, ...checks }, {}, agentFacts.factsOf)
    return [folder.replaceAll('/', '-'), model] as const
  })

const times = 'keepalive 1\nwarntime 3\ndeadtime 10\nauto_failback off'
const long = ['a', 'b'].map(end => `monitoring-frankfurt-${end}.datacenter.example.org`)
const five = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
const fenced = (nodes: readonly string[]): string =>
  nodes.map((node, at) => `fence ${node} fence_apc_snmp ip=10.0.0.20 plug=${at + 1}`).join('\n')

const hard = Object.entries({
  'five-nodes': {
    haCf: `node ${five.join(' ')}\n${times}\nbcast eth0 eth1\n${fenced(five)}`,
    haResources: Array.from({ length: 12 }, (_, n) => `${five[n % 5]} name=shop${n} 10.0.0.${100 + n} shop${n}`).join(
      '\n',
    ),
  },
  'long-names': {
    haCf: `node ${long.join(' ')}\n${times}\nbcast enp129s0f0np0 enp129s0f1np1 bond0\nping 10.0.0.254 2001:db8:1234:5678::254\n${fenced(long)}`,
    haResources: `${long[0]} IPaddr2::10.0.0.9/24/enp129s0f0np0 Filesystem::/dev/disk/by-label/monitoring::/srv/monitoring::ext4 MailTo::<b>root</b>`,
  },
  witness: {
    haCf: `node alpha gamma\nwitness beta\n${times}\nbcast eth0 eth1`,
    haResources: 'alpha name=web 10.0.0.100/24/eth0 nginx',
  },
}).map(([name, files]) => [name, modelFromText(files, {}, agentFacts.factsOf)] as const)

describe('the view shows what the simulator says', needs(forPages), () => {
  const open = useChromium()
  const serve = useModelServer()

  /** Opens the link of the status view for the home of the first group. */
  async function expectForecast(model: Model) {
    const node = model.groups[0]!.homes[0]!
    const url = serve(model)
    const { page, requests, errors } = await open(`${url}#what-if/off-${node}`)
    await answered(page, `What if ${node} loses power?`)
    await seek(page, model.timing.deadtimeMs)
    for (const { group, nodes, sentence } of forecast(model, [{ verb: 'off', node, atMs: 0 }]).answers) {
      const row = `.outcome [data-group="${group}"][data-nodes="${nodes.join(' ')}"]`
      expect(await textOf(page, `${row} [data-sentence]`)).toBe(sentence)
    }
    expect((await page.locator('.host .head b').allTextContents()).sort()).toEqual(model.nodes)
    expect(requests.filter(one => !one.startsWith(url))).toEqual([])
    expect(errors).toEqual([])
    return page
  }

  test('etc-examples/ has clusters', () => expect(examples.length).toBeGreaterThan(8))

  test.each(examples)('%s', needs('long form'), async (name, model) => {
    const page = await expectForecast(model)
    await expectAccessible(page, name, [looks[0]!, looks[3]!])
    await page.close()
  })

  test.each(isLong ? hard : hard.slice(1, 2))('%s', { timeout: 180_000 }, async (name, model) => {
    const page = await expectForecast(model)
    await expectAccessible(page, name, isLong ? looks : [looks[2]!])
    await page.close()
  })

  test('a node whose health check fails is shown as sick, not as failed', async () => {
    const files = {
      haCf: `node alpha beta\n${times}\nbcast eth0`,
      haResources: 'alpha name=lb 10.0.0.100/24/eth0 healthy::proxy',
      agentsIni: '[healthy::proxy]\ncheck = tcp://127.0.0.1:80',
    }
    const url = serve(modelFromText(files, {}, agentFacts.factsOf))
    const { page } = await open(`${url}#what-if/sicken-healthy::proxy-alpha+sicken-healthy::proxy-beta`)
    await answered(page, 'healthy::proxy fails on beta')
    await seekEnd(page)
    await expect
      .poll(() => page.locator('.host .block').allTextContents())
      .toEqual(['lb on alpha: sick', 'lb on beta: runs here, sick'])
    if (isLong) await expectAccessible(page, 'sick-nodes')
    await page.close()
  })

  test('without a model it says why, and offers the lessons', async () => {
    const { page } = await open(`${serve(undefined)}#what-if`)
    expect(await textOf(page, 'main [role=alert]')).toMatch(/tandemd does not answer.*tandem status/)
    await page.getByRole('link', { name: 'Three nodes' }).click()
    await answered(page, 'one of three nodes')
  })
})
