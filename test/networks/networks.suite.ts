/** Plays many generated networks, several at once, and prints what is needed to understand a failure. */
import { expect, test } from 'vitest'
import { runIn } from '../hosts/host.ts'
import { nowMs, peek, run, sleep } from '../hosts/shell.ts'
import { chosen, has, needs, ofHost } from '../needs.ts'
import { seed as usualSeed } from '../seed.ts'
import { options, root } from '../suite.ts'
import { shortSeeds } from './features.ts'
import { filesOf } from './files.ts'
import { generate, type Network, nodeNames, summaryOf } from './generate.ts'
import { promiseIn, type Scene } from './laws.ts'
import { type Played, play } from './play.ts'
import { openSite, type Site } from './site.ts'
import { bootCommands, wiringOf } from './wiring.ts'

const section = (title: string, text: string): string => `  --- ${title}\n${text.trimEnd().replace(/^/gm, '    ')}\n`

const works = (commands: string): Promise<boolean> =>
  run(['unshare', '--net', 'sh', '-ec', commands]).then(
    () => true,
    () => false,
  )

const hasTables = !has('nftables') || (await works('nft add table inet test'))
const wanted = [chosen(!options.show), 'nftables', ofHost(hasTables, 'nftables in the kernel')]
const hasVlans = await works('ip link add e0 type veth peer name e1; ip link add link e0 name e0.7 type vlan id 7')

/** Each seed of the tests has a hundred networks of its own. The numbers stay short enough for `--only`. */
const usualFirst = (Math.abs(usualSeed - 1) % 1_000_000) * 100 + 1
const { first = usualFirst, seeds = 100, product = root } = options
const chosenSeeds: readonly number[] =
  options.only ?? (options.short ? shortSeeds : Array.from({ length: seeds }, (_, at) => first + at))

/** Networks that begin together would also start and take over together, and compete for the processors. */
const staggerMs = 2000
let lastStartMs = Number.NEGATIVE_INFINITY

// Without VLANs, macvlans take their place. This test makes the last line say so.
test('the networks are built with VLANs', needs(...wanted, ofHost(hasVlans, 'VLANs in the kernel')), () => {
  const commands = shortSeeds.flatMap(seed => wiringOf(generate(seed, hasVlans)).flat(2))
  expect(commands.join('\n')).toContain('type vlan')
})

for (const seed of chosenSeeds) {
  const network = generate(seed, hasVlans)
  const title = `seed ${seed}: ${summaryOf(network)}`
  if (options.show) console.log(`${title}\n${descriptionOf(network)}`)
  test.concurrent(title, needs(...wanted), async () => {
    lastStartMs = Math.max(nowMs(), lastStartMs + staggerMs)
    await sleep(lastStartMs - nowMs())
    const site = await openSite(network, { root, product })
    try {
      const played = await play(network, site)
      console.log(`seed ${seed}: ${played.scenes.map(sceneText).join('; ')}`)
      if (played.violations.length > 0) console.log(await failureText(network, site, played))
      expect(played.violations).toEqual([])
    } finally {
      await site.close()
    }
  })
}

function sceneText(scene: Scene): string {
  if (scene.kind === 'cut') return `cut: ${scene.onBoth.length === 0 ? 'held' : `${scene.onBoth.join(', ')} on both`}`
  if (scene.kind === 'change') return `change: ${scene.moved.length + scene.down.length === 0 ? 'served' : 'disturbed'}`
  if (scene.kind === 'flaw') return `flaw: ${scene.down.length === 0 ? 'served' : 'not served'}`
  if (scene.kind !== 'power loss') {
    const faults = [...scene.down.map(name => `${name} down`), ...scene.onBoth.map(name => `${name} on both`)]
    return `${scene.kind} (${scene.what}): ${faults.join(', ') || 'served'}`
  }
  const results = scene.groups.map(({ name, served }) => {
    const isPromised = scene.said.some(status => promiseIn(status, name) !== undefined)
    return `${name} ${served ? `after ${served.afterS.toFixed(1)} s` : 'down'}${isPromised ? '' : ' (not promised)'}`
  })
  return `${scene.victim} off: ${results.join(', ')}`
}

function descriptionOf(network: Network): string {
  const wiring = wiringOf(network).map(([place, commands]) => section(place, commands.join('\n')))
  const nodes = nodeNames.flatMap(node => [
    section(`${node}, at each boot`, bootCommands(network, node).join('\n')),
    ...Object.entries(filesOf(network, node)).map(([name, text]) => section(`${node}: ${name}`, text)),
  ])
  return [...wiring, ...nodes].join('')
}

async function failureText(network: Network, site: Site, { scenes, violations }: Played): Promise<string> {
  const last = scenes.at(-1)
  const before = (last?.said ?? []).map(({ node, headline, groups, problems }) => {
    const lines = [
      headline,
      ...groups.flatMap(({ ifDies, cutWarning }) => [ifDies, cutWarning ?? []].flat()),
      ...problems.map(({ text }) => text),
    ]
    return section(`${node}: status before the ${last?.kind}`, lines.join('\n'))
  })
  const now: string[] = []
  for (const host of Object.values(site.hosts)) {
    const commands = '"$0" --run-dir /run/tandem status 2>&1; ip -brief address'
    if (host.power)
      now.push(section(`${host.name}: now`, await runIn(host, ['sh', '-c', commands, site.command]).catch(String)))
    const log = (peek(`${host.dir}/tandemd.log`) ?? '').trimEnd().split('\n')
    now.push(section(`${host.name}: end of the log`, log.slice(-25).join('\n')))
  }
  return [
    ...violations.map(text => `  ! ${text}\n`),
    descriptionOf(network),
    ...before,
    ...now,
    `  to repeat: npm run suite -- networks --only ${network.seed}\n`,
  ].join('')
}
