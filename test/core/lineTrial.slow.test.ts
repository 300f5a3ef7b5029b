/** The trial of a changed line on a pair in virtual time, judged by what runs on the hosts. */
import { expect, test, vi } from 'vitest'
import type { Fault, Name } from '../generatedChanges/generate.ts'
import type { Pair } from '../generatedChanges/pair.ts'
import { withSimulatedPair } from '../generatedChanges/simulatedPair.ts'

// The scripts are in memory.
vi.mock(import('../../src/system/programFault.ts'), async real => ({
  ...(await real()),
  programFault: () => undefined,
}))
vi.mock(import('../../src/system/program.ts'), async real => ({ ...(await real()), beginningOf: () => '' }))

const both = ['alpha', 'beta'] as const
const web = (rest: string, name = 'web') => `alpha name=${name} 10.77.0.100/24/eth0 ${rest}\n`
const services = (pair: Pair, node: Name) => pair.running(node).services.map(({ service }) => service)
const lineOn = async (pair: Pair, node: Name) => (await pair.status(node))!.groups[0]!.line.slice(1).join(' ')
const fault = (how: Fault['how'], service: string): Fault => ({ how, service, on: both })

/** Seed 3: a silent node is taken over without fencing. */
function scene(title: string, before: string, play: (pair: Pair) => Promise<void>, firstFault?: Fault): void {
  test(title, () =>
    withSimulatedPair(3, async pair => {
      pair.write(before)
      pair.setFault(firstFault)
      for (const node of both) await pair.boot(node)
      await pair.wait(20_000)
      for (const node of both) pair.takeCalls(node)
      await play(pair)
      expect(pair.doubles()).toEqual([])
    }),
  )
}

/** Returns the answer of alpha, which comes last. */
async function change(pair: Pair, text: string) {
  pair.write(text)
  await pair.type('beta', 'reload')
  return pair.type('alpha', 'reload')
}

for (const ms of [1_000, 4_500])
  scene(`a new service that ends after ${ms} ms is taken back on both nodes`, web('svc::s1::1'), async pair => {
    const answer = change(pair, web('svc::s1::1 svc::s2::1'))
    while (!services(pair, 'alpha').includes('s2')) await pair.wait(50)
    await pair.wait(ms)
    pair.stopByHand('alpha', 's2')
    expect(await answer).toMatchObject({ code: 1, text: expect.stringMatching(/s2::1 has started, but did not keep/) })
    await pair.wait(3_000)
    expect(await Promise.all(both.map(node => lineOn(pair, node)))).toEqual(['svc::s1::1', 'svc::s1::1'])
    expect([pair.takeCalls('alpha'), pair.takeCalls('beta')]).toEqual([['start s2', 'stop s2'], []])
  })

scene('a line that fails after a maintenance is taken back on both nodes', web('svc::s1::1'), async pair => {
  await pair.type('alpha', 'maintenance-on web --for 600')
  pair.setFault(fault('start-fails', 's2'))
  for (const more of ['svc::s2::1', 'svc::s2::1 svc::s3::1']) await change(pair, web(`svc::s1::1 ${more}`))
  await pair.type('beta', 'reload')
  await pair.type('alpha', 'maintenance-off web')
  await pair.wait(5_000)
  expect(await lineOn(pair, 'beta')).toBe('svc::s1::1')
  await pair.cutPower('alpha')
  await pair.wait(10_000)
  expect(pair.takeCalls('beta')).toEqual(['start s1'])
})

scene('the other node follows when the same files are tried again', web('svc::s1::1'), async pair => {
  pair.setFault(fault('start-fails', 's2'))
  await change(pair, web('svc::s1::1 svc::s2::1'))
  await pair.wait(3_000)
  pair.setFault(undefined)
  expect(await pair.type('alpha', 'reload')).toMatchObject({ code: 0 })
  await pair.wait(5_000)
  expect(await pair.status('beta')).toMatchObject({ state: 'ok', problems: [] })
})

scene(
  'a service that the change has not touched fails in a maintenance: the change stays',
  web('svc::s1::1'),
  async pair => {
    await pair.type('alpha', 'maintenance-on web --for 600')
    pair.stopByHand('alpha', 's1')
    pair.write(web('svc::s1::1 10.77.0.101/24/eth0'))
    pair.setFault({ ...fault('start-fails', 's1'), on: ['alpha'] })
    // The node has not seen the stop, so the group still counts as running.
    for (const node of both) await pair.type(node, 'reload')
    await pair.type('alpha', 'maintenance-off web')
    await pair.wait(15_000)
    expect(await lineOn(pair, 'alpha')).toContain('10.77.0.101')
    expect(pair.running('beta')).toMatchObject({
      addresses: ['10.77.0.100', '10.77.0.101'],
      services: [{ service: 's1' }],
    })
  },
)

scene('one that fails while a new service is slow to come up is restarted at once', web('svc::s1::1'), async pair => {
  pair.setFault(fault('start-lies', 's2'))
  const answer = change(pair, web('svc::s1::1 svc::s2::1'))
  await pair.wait(2_000)
  pair.setFault(undefined)
  pair.stopByHand('alpha', 's1')
  await pair.wait(3_000)
  expect(services(pair, 'alpha')).toEqual(['s1', 's2'])
  expect(await answer).toMatchObject({ code: 0, text: expect.stringMatching(/\nreloaded$/) })
})

scene(
  'if the node dies before its trial, the other one takes over, and takes the change back',
  web('svc::s1::1'),
  async pair => {
    await pair.type('alpha', 'maintenance-on web --for 10')
    pair.setFault(fault('start-fails', 's2'))
    await change(pair, web('svc::s2::1 svc::s1::1'))
    await pair.cutPower('alpha')
    await pair.wait(25_000)
    expect(pair.running('beta')).toMatchObject({ addresses: ['10.77.0.100'], services: [{ service: 's1' }] })
  },
)

scene(
  'a line that has passed is not taken back by a later failure on the other node',
  web('svc::s1::1'),
  async pair => {
    expect(await change(pair, web('svc::s1::1 svc::s2::1'))).toMatchObject({ code: 0 })
    await pair.wait(25_000)
    pair.setFault(fault('start-fails', 's2'))
    await pair.cutPower('alpha')
    await pair.wait(15_000)
    expect(await lineOn(pair, 'beta')).toBe('svc::s1::1 svc::s2::1')
  },
)

const db = (storage: string) => `beta name=db LVM::${storage}::1 svc::s5::1\n`

scene(
  'no node returns to former storage because another group has failed',
  web('svc::s1::1') + db('s8'),
  async pair => {
    pair.setFault(fault('start-fails', 's2'))
    const { text } = await change(pair, web('svc::s1::1 svc::s2::1') + db('s9'))
    expect(text).toContain('svc::s5::1 has already run on other storage')
    await pair.cutPower('beta')
    await pair.wait(60_000)
    expect(pair.takeCalls('alpha')).not.toContain('start s8')
  },
)

scene(
  'a renamed group does not forget a killed start of its storage',
  'alpha name=web LVM::s1::1 10.77.0.100/24/eth0\n',
  async pair => {
    pair.setFault(undefined)
    expect(await change(pair, 'alpha name=shop LVM::s1::1 10.77.0.100/24/eth0\n')).toMatchObject({ code: 0 })
    await pair.wait(120_000)
    expect(both.flatMap(pair.takeCalls)).toEqual([])
  },
  fault('start-hangs', 's1'),
)

const webAndDb = (one: string, other: string) => `${web(`svc::s1::1 ${one}`)}beta name=db svc::s2::1 ${other}\n`

scene(
  'a group that arrives while a reload stops resources leaves nothing behind',
  webAndDb('svc::s3::1 svc::s5::1 svc::s6::1 svc::s7::1', 'svc::s4::1'),
  async pair => {
    pair.write(webAndDb('', ''))
    await Promise.all([pair.type('beta', 'move db --to alpha'), pair.type('alpha', 'reload')])
    expect(pair.takeCalls('alpha')).toContain('start s4')
    for (const node of both) await pair.type(node, 'reload')
    await pair.wait(10_000)
    expect(both.flatMap(node => services(pair, node)).toSorted()).toEqual(['s1', 's2'])
  },
)
