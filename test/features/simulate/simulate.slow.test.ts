/** `tandem simulate`: the output in docs/tasks/rehearse.md, the examples, mistakes, and where the model comes from. */
import { randomBytes } from 'node:crypto'
import { mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import type { Model } from '../../../src/common/model.ts'
import { firstNodeOf, modelFromText } from '../../../src/forecast/modelFromText.ts'
import { says, type, withDaemon } from '../../cli/fake.ts'
import { presentOf } from '../../forecast/models.ts'
import { installed } from '../../madeUpHost/host.ts'

installed({})

const page = readFileSync('docs/tasks/rehearse.md', 'utf8')
const blockAfter = (words: string): string =>
  RegExp(`${words}:\n\n((?: {4}.*\n)+)`).exec(page)![1]!.replace(/^ {4}/gm, '')
const [haCf, haResources] = [blockAfter('this `ha.cf`'), blockAfter('this `haresources`')]

const root = mkdtempSync(join(tmpdir(), 'tandem-simulate-'))
afterAll(() => rmSync(root, { recursive: true }))

function folderWith(files: Readonly<Record<string, string>>): string {
  const dir = mkdtempSync(join(root, 'ha.d-'))
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text)
  return dir
}

const pair = folderWith({ 'ha.cf': haCf, haresources: haResources })
const simulate = (words: string, configDir = pair, runDir = root) =>
  type(['tandem', '--run-dir', runDir, 'simulate', '--config-dir', configDir, ...words.split(' ').filter(Boolean)], {
    columns: 100,
  })
const json = async (...args: Parameters<typeof simulate>) =>
  JSON.parse((await simulate(`${args[0]} --json`, args[1], args[2])).out)

test('docs/tasks/rehearse.md shows the real output; RETELL=1 writes it', async () => {
  const blocks = [...page.matchAll(/^ {4}\$ tandem simulate (.*)\n(?:\n* {4}.*\n)*/gm)]
  expect(blocks.map(([, words]) => words)).toEqual(['--kill alpha', '--matrix'])
  // The name of the folder is in the output. It must be as long as /etc/ha.d, or the lines would break elsewhere.
  const likeEtc = `/tmp/${randomBytes(2).toString('hex')}`
  symlinkSync(pair, likeEtc)
  onTestFinished(() => rmSync(likeEtc))
  let written = page
  for (const [block, words] of blocks) {
    const whole = (await simulate(words!, likeEtc)).out.replace(likeEtc, '/etc/ha.d')
    // A block may leave out the last paragraph, which is much the same in each.
    const shown = block.endsWith('    ...\n') ? whole.replace(/^The settings are those in .*/ms, '...\n') : whole
    written = written.replace(block, () => `$ tandem simulate ${words}\n${shown}`.replace(/^(?=.)/gm, '    '))
  }
  if (process.env['RETELL']) writeFileSync('docs/tasks/rehearse.md', written)
  else expect(page).toBe(written)
})

test('the output says what it assumes about a resource that fails', async () => {
  const ofCheck = '- A check finds a failed resource after half its monitor_interval, the average.'
  const { out } = await simulate('--matrix')
  expect(out).toContain(`${ofCheck}\n  - A start or stop that fails takes as long as one that succeeds.`)
  expect((await simulate('--fail nginx')).out).toContain(ofCheck)
})

const examples = readdirSync('etc-examples', { recursive: true, encoding: 'utf8' })
  .filter(path => path.endsWith('ha.cf'))
  .map(path => join('etc-examples', dirname(path)))

test.each(examples)('%s: the first node loses power, and every group runs in the end', async dir => {
  const node = firstNodeOf(readFileSync(join(dir, 'ha.cf'), 'utf8'))
  const { answers } = await json(`--kill ${node}`, dir)
  expect(answers).toContainEqual(expect.objectContaining({ outcome: 'moves', because: 'owner-dead' }))
  for (const { nodes } of answers) expect(nodes).toEqual([expect.not.stringMatching(`^${node}$`)])
})

test.each([
  ['--cut', 'cut-heartbeats'],
  ['--cut ALPHA', 'isolate-alpha'],
  ['--cut alpha:eth0', 'cut-eth0-alpha'],
  ['--cut alpha:eth1', 'cut-eth1'],
  ['--fail web --how hangs', 'hang-nginx'],
  ['--fail 10.0.0.100', 'fail-10.0.0.100/24/eth0'],
  ['--kill alpha --freeze beta', 'freeze-beta+off-alpha'],
])('%s is the case %s', async (words, id) =>
  expect(await json(words)).toMatchObject({ schema: 'tandem/simulate/v1', id }),
)

test.each([
  ['--kill alpah', 'there is no node "alpah"; did you mean "alpha"?'],
  ['--kill db7', 'the nodes are alpha and beta'],
  ['--cut eth2', 'did you mean "eth0"?'],
  ['--cut beta:bond0', 'the cluster uses eth0 and eth1 of beta'],
  ['--fail ngnix', 'did you mean "nginx"?'],
  ['--break-fence alpha', 'ha.cf has no fence line for alpha'],
  ['--degraded', 'type: tandem simulate --matrix --degraded'],
  ['--matrix --kill alpha', 'cannot be used with'],
  ['', 'name a failure'],
])('"%s" is wrong usage', async (words, message) =>
  expect(await simulate(words)).toEqual({ code: 2, out: '', err: expect.stringContaining(message) }),
)

test('an error in a file is shown with its line', async () => {
  const { code, err } = await simulate(
    '--cut',
    folderWith({ 'ha.cf': `${haCf}deadtime soon\n`, haresources: haResources }),
  )
  expect(code).toBe(1)
  expect(err).toMatch(/ha\.cf:8.*HA103.*nothing was simulated/s)
})

describe('with a running daemon', () => {
  const well = modelFromText(
    { haCf, haResources },
    { jobMs: (resource, op) => (resource === 'nginx' && op === 'start' ? 4_000 : undefined) },
  )
  const model: Model = { ...well, present: presentOf({}, { owner: 'beta' }) }
  const withModel = <T>(body: (runDir: string) => Promise<T>): Promise<T> =>
    withDaemon(says({ done: true, model }), ({ runDir }) => body(runDir))

  test('its state and its measured times are used', async () => {
    const { basis, answers } = await withModel(runDir => json('--kill beta', pair, runDir))
    expect(basis).toMatchObject({
      settings: 'files',
      state: 'present',
      text: expect.not.stringContaining('other settings'),
    })
    expect(answers[0].sentence).toBe('web is out for 13.5 s, then runs on alpha, with no node to take over.')
  })

  test('--no-state begins with the group on its home', async () => {
    const { basis, answers } = await withModel(runDir => json('--kill beta --no-state', pair, runDir))
    expect([basis.state, answers[0].outageMs]).toEqual(['all-well', 0])
  })

  test('a draft of the files is simulated in the present state', async () => {
    const draft = folderWith({ 'ha.cf': haCf.replace('deadtime 10', 'deadtime 20'), haresources: haResources })
    const { basis, answers } = await withModel(runDir => json('--kill beta', draft, runDir))
    expect(basis.text).toContain('The daemon uses other settings')
    expect(answers[0].sentence).toContain('out for 23.5 s')
  })

  test('with --run-dir alone, the settings are those of that daemon', async () => {
    const { out } = await withModel(runDir =>
      type(['tandem', '--run-dir', runDir, 'simulate', '--kill', 'beta', '--json']),
    )
    expect(JSON.parse(out).basis).toMatchObject({ settings: 'daemon', state: 'present' })
  })
})
